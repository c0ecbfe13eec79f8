package sessionops

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/output"
)

// historyPage is a page of a user's history.
type historyPage struct {
	Events []json.RawMessage `json:"events"`
	Next   string            `json:"next"`
	Since  time.Time         `json:"complete_since"`
	Keyed  []string          `json:"keyed_tenants"` // nil without tenant keys
}

// historyEvent holds the fields of an event that the table shows.
type historyEvent struct {
	eventView
	TenantID string `json:"tenant_id"`
	Device   struct {
		IP    string `json:"ip"`
		Name  string `json:"name"`
		Label string `json:"label"`
	} `json:"device"`
}

// History prints the logins of a user and their ends, the newest first, in one tenant or in all. It prints each page before it
// asks for the next one.
func History(ctx context.Context, r *remote.Remote, c output.Console, user string, scope Scope) error {
	list, table := &output.ListWriter{W: c.Out}, &output.TableWriter{W: c.Out}
	write := func(page historyPage) error { return writeHistory(table, page) }
	if r.Output == output.JSON {
		write = func(page historyPage) error { return list.Write(page.Events) }
	}
	who := scope.target(user)
	for found, cursor := false, ""; ; {
		page, err := who.history(ctx, r, cursor)
		if err != nil {
			return err
		}
		if err := write(page); err != nil {
			return err
		}
		found, cursor = found || len(page.Events) > 0, page.Next
		if cursor != "" {
			continue
		}
		if !found && bareAddress.MatchString(user) { // the person with this address may have a history
			fmt.Fprintln(c.Err, notAnAddress)
		} else {
			fmt.Fprintf(c.Err, "holdfast: the history is complete since %s\n", page.Since.Format(output.TimeFormat))
		}
		if r.Output == output.JSON {
			if err := list.End(); err != nil {
				return err
			}
		}
		if !found {
			return hintAtNearby(ctx, r, c, "events", who)
		}
		return nil
	}
}

// HistoryByEmail prints the history of the only person who is logged in with an address.
func HistoryByEmail(ctx context.Context, r *remote.Remote, c output.Console, address string, scope Scope) error {
	who, err := readingHistory.findByEmail(ctx, r, c, address, scope)
	if err != nil {
		return err
	}
	return History(ctx, r, c, who.User, Scope{who.Tenant, who.Keyless})
}

// history returns the next page that has events of the target, or else the last page.
func (t target) history(ctx context.Context, r *remote.Remote, cursor string) (historyPage, error) {
	query := t.addTo(url.Values{"limit": {"1000"}})
	for {
		if cursor != "" {
			query.Set("cursor", cursor)
		}
		var page historyPage
		if err := r.Ask(ctx, http.MethodGet, "/api/history/?"+query.Encode(), &page); err != nil {
			return page, err
		}
		cursor = page.Next
		if cursor == "" || len(page.Events) > 0 {
			return page, nil
		}
	}
}

func (t target) hasHistory(ctx context.Context, r *remote.Remote) (bool, error) {
	page, err := t.history(ctx, r, "")
	return len(page.Events) > 0, err
}

// writeHistory prints a page. The first page decides whether the table shows tenants: it does if the cluster has tenant keys.
func writeHistory(to *output.TableWriter, page historyPage) error {
	header := []any{"time", "event", "reason", "device", "ip", "session", "tenant"}
	if page.Keyed == nil {
		header = header[:len(header)-1]
	}
	rows := make([][]any, 0, len(page.Events))
	for _, raw := range page.Events {
		var e historyEvent
		if err := json.Unmarshal(raw, &e); err != nil {
			return fmt.Errorf("cannot decode an event: %w", err)
		}
		device := cmp.Or(e.Device.Label, e.Device.Name)
		rows = append(rows, []any{e.Time.Format(output.TimeFormat), e.Type, e.Reason, device, e.Device.IP, e.SessionID, e.TenantID})
	}
	if to.Header == nil {
		to.Header = header
	}
	for i := range rows {
		rows[i] = rows[i][:len(to.Header)]
	}
	return to.Write(rows)
}
