package sessionops

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/holdfastdb/holdfast/cmd/internal/cli/remote"
	"github.com/holdfastdb/holdfast/cmd/internal/output"
)

// History prints the logins of a user and their ends, the newest first. It prints each page before it asks for the
// next one.
func History(ctx context.Context, r *remote.Remote, c output.Console, user string) error {
	list, table := &output.ListWriter{W: c.Out}, &output.TableWriter{W: c.Out, Header: []any{"time", "event", "reason", "device", "ip", "session"}}
	query := url.Values{"user_id": {user}, "limit": {"1000"}}
	for found := false; ; {
		var page struct {
			Events []json.RawMessage `json:"events"`
			Next   string            `json:"next"`
			Since  time.Time         `json:"complete_since"`
		}
		if err := r.Ask(ctx, http.MethodGet, "/api/history/?"+query.Encode(), &page); err != nil {
			return err
		}
		write := func(page []json.RawMessage) error { return writeHistory(table, page) }
		if r.Output == output.JSON {
			write = list.Write
		}
		if err := write(page.Events); err != nil {
			return err
		}
		found = found || len(page.Events) > 0
		if query.Set("cursor", page.Next); page.Next != "" {
			continue
		}
		fmt.Fprintf(c.Err, "holdfast: the history is complete since %s\n", page.Since.Format(output.TimeFormat))
		if r.Output == output.JSON {
			if err := list.End(); err != nil {
				return err
			}
		}
		if !found {
			return hintAtUser(ctx, r, c, "events", user)
		}
		return nil
	}
}

func writeHistory(to *output.TableWriter, events []json.RawMessage) error {
	rows := make([][]any, 0, len(events))
	for _, raw := range events {
		var e struct {
			eventView
			Device struct {
				IP    string `json:"ip"`
				Name  string `json:"name"`
				Label string `json:"label"`
			} `json:"device"`
		}
		if err := json.Unmarshal(raw, &e); err != nil {
			return fmt.Errorf("cannot decode an event: %w", err)
		}
		rows = append(rows, []any{e.Time.Format(output.TimeFormat), e.Type, e.Reason, cmp.Or(e.Device.Label, e.Device.Name), e.Device.IP, e.SessionID})
	}
	return to.Write(rows)
}
