package health

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/service/webhooks"
)

// webhooksFound reports the webhooks that deliver nothing, or not everything. It returns nothing if there are no webhooks.
func webhooksFound(all []webhooks.Webhook) []Finding {
	var found []Finding
	conditions := map[string]int{}
	for _, w := range all {
		if w.Status != nil {
			found = append(found, webhookFound(&w)...)
			conditions[w.Status.Shown()]++
		}
	}
	if found == nil && len(all) > 0 {
		found = append(found, Well("webhooks", "%s", countWebhooks(conditions)))
	}
	return found
}

// webhookFound reports the problems of one webhook.
func webhookFound(w *webhooks.Webhook) (found []Finding) {
	warn := func(remedy, format string, args ...any) {
		f := Warning("webhooks", remedy, "the webhook %s %s", nameWebhook(w), fmt.Sprintf(format, args...))
		f.Webhook = w.ID
		found = append(found, f)
	}
	id, problem := output.Printable(w.ID), cmp.Or(w.Status.LastProblem, "unknown")
	switch w.Status.Shown() {
	case webhooks.StateLastFailed:
		if w.Status.FailedEvents == 0 {
			warn("run holdfast webhooks test "+id+"; this warning ends once the receiver accepts an event",
				"failed to deliver its last event: %s", problem)
		}
	case webhooks.StateDown:
		warn("repair the receiver, and run holdfast webhooks test "+id, "is failing, and all its events are waiting: %s", problem)
	case webhooks.StateRetrying:
		remedy := "repair the receiver, and run holdfast webhooks redeliver " + id
		if n := w.Status.WaitingUsers; n >= webhooks.MaxWaiting {
			warn(remedy, "can't deliver some events, and %d users are waiting, which is the limit, "+
				"so new events of all users wait: %s", n, problem)
			break
		}
		warn(remedy+"; after 24 hours, an event is given up", "can't deliver some events: %s", problem)
	case webhooks.StateNoSecret:
		warn("run holdfast webhooks rotate-secret "+id, "delivers nothing: %s", problem)
	case webhooks.StateDisabled:
		if w.DisabledReason != "" {
			warn("run holdfast webhooks update "+id+" --enable, or delete it", "is disabled: %s", w.DisabledReason)
		}
	}
	if n := w.Status.FailedEvents; n > 0 {
		warn("run holdfast webhooks failed "+id+", repair the receiver, and run holdfast webhooks redeliver "+id,
			"gave up on %d %s", n, output.Plural(n, "event"))
	}
	return found
}

// nameWebhook returns a webhook's description, or else its URL. It omits the query, which may contain a credential,
// because people paste findings into tickets.
func nameWebhook(w *webhooks.Webhook) string {
	if w.Description != "" {
		return `"` + output.Printable(w.Description) + `"`
	}
	url, _, _ := strings.Cut(w.URL, "?")
	return output.Printable(url)
}

// countWebhooks describes webhooks that have no problem, given their number in each condition.
func countWebhooks(conditions map[string]int) string {
	var texts []string
	add := func(condition, one, several string) {
		if n := conditions[condition]; n == 1 {
			texts = append(texts, "1 webhook "+one)
		} else if n > 1 {
			texts = append(texts, fmt.Sprintf("%d webhooks %s", n, several))
		}
	}
	add(webhooks.StateOK, "works", "work")
	add(webhooks.StateAwaiting, "is waiting for the first response", "are waiting for the first response")
	add(webhooks.StateUntried, "has sent no events yet", "have sent no events yet")
	add(webhooks.StateDisabled, "is disabled", "are disabled")
	return strings.Join(texts, ", ")
}
