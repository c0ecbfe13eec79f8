package clusterops

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/service/webhooks"
)

const webhooksPath = "/cluster/webhooks/"

// webhookPath returns the path of a webhook. All ids are in lower case.
func webhookPath(id, rest string) string {
	return webhooksPath + url.PathEscape(strings.ToLower(CleanWebhook(id))) + "/" + rest
}

// CleanWebhook removes white space, byte-order marks and quotes around a URL or an id, which may come from a file or a
// document.
func CleanWebhook(text string) string { return strings.Trim(text, " \t\r\n\uFEFF\"'“”„‘’") }

// ListWebhooks prints all webhooks.
func ListWebhooks(ctx context.Context, r *remote.Remote, c output.Console) error {
	var list struct {
		Webhooks []webhooks.Webhook `json:"webhooks"`
	}
	if err := r.Ask(ctx, http.MethodGet, webhooksPath, &list); err != nil {
		return err
	}
	if r.Output == output.JSON {
		return output.WriteJSON(c.Out, list.Webhooks)
	}
	rows := make([][]any, 0, len(list.Webhooks))
	for _, w := range list.Webhooks {
		rows = append(rows, []any{w.ID, describeState(w.Status), waitingUsers(w.Status), w.Status.FailedEvents, w.URL, w.Description})
	}
	output.WriteTable(c.Out, []any{"id", "state", "users waiting", "given up", "url", "description"}, rows)
	c.SayIfNone(len(rows), "there are no webhooks")
	return nil
}

// describeState returns the condition of a webhook in words.
func describeState(s *webhooks.Status) string {
	if s.Shown() == webhooks.StateNoSecret {
		return webhooks.StateNoSecret // scripts may look for this spelling
	}
	return strings.ReplaceAll(s.Shown(), "_", " ")
}

// waitingUsers returns the number of users whose events wait. Nobody counts them while a webhook is stopped.
func waitingUsers(s *webhooks.Status) string {
	if s.Stopped() && (s.OldestWaiting != nil || s.OldestUnknown) {
		return "unknown"
	}
	return fmt.Sprint(s.WaitingUsers)
}

// whyStopped says why a stopped webhook sends nothing, and what to do.
func whyStopped(w *webhooks.Webhook) string {
	if w.Status.State == webhooks.StateNoSecret {
		return "its secret is lost: run holdfast webhooks rotate-secret " + w.ID
	}
	then := "to resume where it stopped"
	if w.Status.SkipsEvents {
		then = "to start with the next event and discard all earlier ones"
	}
	return "it's disabled: " + then + ", run holdfast webhooks update " + w.ID + " --enable"
}

// GetWebhook prints one webhook and the state of its deliveries.
func GetWebhook(ctx context.Context, r *remote.Remote, stdout io.Writer, id string) error {
	var w webhooks.Webhook
	if err := r.Ask(ctx, http.MethodGet, webhookPath(id, ""), &w); err != nil {
		return err
	}
	return printWebhook(r, stdout, &w)
}

// UpdateWebhook changes the given settings, which are the members of a request's body.
func UpdateWebhook(ctx context.Context, r *remote.Remote, stdout io.Writer, id string, changes map[string]any) error {
	var w webhooks.Webhook
	if err := r.Send(ctx, http.MethodPatch, webhookPath(id, ""), changes, &w); err != nil {
		return err
	}
	return printWebhook(r, stdout, &w)
}

func optional(text *string) string {
	if text == nil {
		return "-"
	}
	return *text
}

func printWebhook(r *remote.Remote, stdout io.Writer, w *webhooks.Webhook) error {
	if r.Output == output.JSON {
		return output.WriteJSON(stdout, w)
	}
	oldest := optional(w.Status.OldestWaiting)
	if w.Status.OldestUnknown {
		oldest = "unknown"
	}
	for _, line := range [][2]string{
		{"id", w.ID},
		{"url", w.URL},
		{"events", strings.Join(w.Events, ", ")},
		{"tenant", optional(w.TenantID)},
		{"description", cmp.Or(w.Description, "-")},
		{"created", w.CreatedAt},
		{"state", describeState(w.Status)},
		{"disabled", cmp.Or(w.DisabledReason, "-")},
		{"users waiting", waitingUsers(w.Status)},
		{"given up", fmt.Sprint(w.Status.FailedEvents)},
		{"oldest waits", oldest},
		{"last success", optional(w.Status.LastSuccess)},
		{"last failure", optional(w.Status.LastFailure)},
		{"last problem", cmp.Or(w.Status.LastProblem, "-")},
	} {
		fmt.Fprintf(stdout, "%-14s %s\n", line[0], output.Printable(line[1]))
	}
	if w.Status.Stopped() {
		fmt.Fprintf(stdout, "\nthe webhook sends nothing, because %s\n", output.Printable(whyStopped(w)))
	}
	return nil
}

// CreateWebhook adds a webhook with the given settings, and prints its secret.
func CreateWebhook(ctx context.Context, r *remote.Remote, c output.Console, settings map[string]any) error {
	body, err := json.Marshal(settings)
	if err != nil {
		return err
	}
	return sendForSecret(ctx, r, c, webhooksPath, body, "was created")
}

// RotateWebhookSecret gives a webhook a new secret, and prints it. It also says which former secrets end now.
func RotateWebhookSecret(ctx context.Context, r *remote.Remote, c output.Console, id string) error {
	older := fmt.Sprintf("Of the earlier secrets, the last %d keep their 24 hours, and any others stop working now", webhooks.FormerSecrets-1)
	return sendForSecret(ctx, r, c, webhookPath(id, "rotate-secret/"), nil,
		"has a new secret; for 24 hours its requests are signed with the old one too. "+older)
}

// sendForSecret sends a request that must not be repeated, and prints the secret in its response: only the secret on stdout,
// so that a script can read it.
func sendForSecret(ctx context.Context, r *remote.Remote, c output.Console, path string, body []byte, done string) error {
	var w webhooks.Webhook
	var err error
	for _, addr := range r.Addrs {
		err = r.SendOne(ctx, addr, http.MethodPost, path, body, &w)
		if dial, ok := errors.AsType[*net.OpError](err); !ok || dial.Op != "dial" {
			break // the node may have executed the request
		}
	}
	if err != nil {
		return err
	}
	if r.Output == output.JSON {
		return output.WriteJSON(c.Out, w)
	}
	fmt.Fprintf(c.Err, "The webhook %s %s. The secret is shown only once; the receiver checks the signatures with it.\n", w.ID, done)
	_, err = fmt.Fprintln(c.Out, w.Secret)
	return err
}

// DeleteWebhook deletes a webhook.
func DeleteWebhook(ctx context.Context, r *remote.Remote, stdout io.Writer, id string) error {
	if err := r.Ask(ctx, http.MethodDelete, webhookPath(id, ""), nil); err != nil {
		return err
	}
	if r.Output == output.JSON {
		return output.WriteJSON(stdout, map[string]string{"deleted": id})
	}
	_, err := fmt.Fprintf(stdout, "deleted %s\n", output.Printable(id))
	return err
}

// TestWebhook sends a test event. It returns output.ErrReported if the receiver does not accept it.
func TestWebhook(ctx context.Context, r *remote.Remote, stdout io.Writer, id string) error {
	longer := *r
	longer.ExtraTime = webhooks.SendTimeout
	var tested webhooks.Tested
	if err := longer.Ask(ctx, http.MethodPost, webhookPath(id, "test/"), &tested); err != nil {
		return err
	}
	if r.Output == output.JSON {
		if err := output.WriteJSON(stdout, tested); err != nil {
			return err
		}
	} else if tested.OK {
		fmt.Fprintf(stdout, "the receiver accepted a test event after %d ms (status %d)\n", tested.Millis, tested.Status)
	} else {
		fmt.Fprintf(stdout, "the test failed: %s\n", output.Printable(tested.Problem))
	}
	if !tested.OK {
		return output.ErrReported
	}
	return nil
}

// ListFailedEvents prints the events that a webhook's receiver has not accepted for a day.
func ListFailedEvents(ctx context.Context, r *remote.Remote, c output.Console, id string) error {
	var list struct {
		Events []webhooks.FailedEvent `json:"events"`
	}
	if err := r.Ask(ctx, http.MethodGet, webhookPath(id, "failed/"), &list); err != nil {
		return err
	}
	if r.Output == output.JSON {
		return output.WriteJSON(c.Out, list.Events)
	}
	rows := make([][]any, 0, len(list.Events))
	for _, e := range list.Events {
		rows = append(rows, []any{e.EventID, cmp.Or(e.Type, "no longer kept"), cmp.Or(e.UserID, "-"), optional(e.TenantID), e.FailedAt, e.Attempts, e.Problem})
	}
	output.WriteTable(c.Out, []any{"event", "type", "user", "tenant", "given up at", "attempts", "problem"}, rows)
	c.SayIfNone(len(rows), "no events were given up; holdfast webhooks get shows whether some are waiting")
	return nil
}

// RedeliverEvents delivers failed events again: the given ones, or all.
func RedeliverEvents(ctx context.Context, r *remote.Remote, stdout io.Writer, id string, events []string) error {
	var w webhooks.Webhook
	if err := r.Ask(ctx, http.MethodGet, webhookPath(id, ""), &w); err != nil {
		return err
	}
	body := map[string][]string{}
	for _, event := range events {
		body["event_ids"] = append(body["event_ids"], CleanWebhook(event))
	}
	var response struct {
		Redelivered int `json:"redelivered"`
	}
	if err := r.Send(ctx, http.MethodPost, webhookPath(id, "redeliver/"), body, &response); err != nil {
		return err
	}
	if r.Output == output.JSON {
		return output.WriteJSON(stdout, response)
	}
	asked := cmp.Or(len(slices.Compact(slices.Sorted(slices.Values(body["event_ids"])))), w.Status.FailedEvents)
	_, err := fmt.Fprintln(stdout, strings.Join(describeRedelivery(&w, asked, response.Redelivered), "\n"))
	return err
}

// describeRedelivery says what becomes of the given-up events that an operator asked for, and of the waiting ones.
func describeRedelivery(w *webhooks.Webhook, asked, queued int) (lines []string) {
	if queued > 0 {
		lines = append(lines, fmt.Sprintf("queued %d given-up %s", queued, output.Plural(queued, "event")))
	}
	if lost := asked - queued; lost > 0 && !w.Status.SkipsEvents {
		lines = append(lines, fmt.Sprintf("can't send %d given-up %s: no longer kept", lost, output.Plural(lost, "event")))
	}
	switch {
	case w.Status.Stopped():
		return append(lines, "the webhook sends nothing, because "+output.Printable(whyStopped(w)))
	case w.Status.State == webhooks.StateDown:
		return append(lines, "the receiver is failing, so one event is tried first: if it's accepted, the others follow")
	case w.Status.State == webhooks.StateRetrying:
		return append(lines, "waiting events are being retried now")
	case w.Status.OldestWaiting != nil:
		return append(lines, "waiting events are already being sent")
	case asked == 0 && queued == 0:
		return []string{"no events are waiting or were given up"}
	}
	return lines
}
