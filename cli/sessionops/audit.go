package sessionops

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/session/spelling"
)

// AuditTrail holds the flags of `holdfast audit`.
type AuditTrail struct {
	remote.Remote
	since                     time.Duration
	action, key, user, target string
}

func (a *AuditTrail) Flags(f *settings.Flags) {
	a.Remote.Flags(f)
	f.DurationVar(&a.since, "since", 7*24*time.Hour, "show entries from this long ago; 0: from the oldest entry")
	f.StringVar(&a.action, "action", "", "only this action, such as node.remove, or a group of actions, such as node.")
	f.StringVar(&a.key, "by-key", "", "only changes made with the key of this name")
	f.LimitVar(&a.user, "by-user", "only changes by this user, whose session was sent with the key")
	f.LimitVar(&a.target, "target", "only changes to this node, session, or user, including the user's sessions")
	f.MarkLimits("action", "by-key")
}

func (a *AuditTrail) Check() error {
	return errors.Join(a.Remote.Check(), settings.Check(a.since >= 0, "since must not be negative"), noCredential("by-user", a.user), noCredential("target", a.target))
}

// auditEntry holds the fields of the API's audit entry that the table shows.
type auditEntry struct {
	Time   time.Time `json:"time"`
	Action string    `json:"action"`
	Target string    `json:"target"`
	Actor  struct {
		Key    string `json:"key"`
		UserID string `json:"user_id"`
	} `json:"actor"`
	Details json.RawMessage `json:"details"`
	Failure string          `json:"failure"`
	IP      string          `json:"ip"`
	Node    string          `json:"node"`
}

// Print prints the entries page by page.
func (a *AuditTrail) Print(ctx context.Context, c output.Console) error {
	list := &output.ListWriter{W: c.Out}
	table := &output.TableWriter{W: c.Out, Header: []any{"time", "action", "target", "key", "person", "address", "node", "result", "details"}}
	found := false
	err := a.eachPage(ctx, map[string]string{"key": a.key, "user_id": a.user, "target": a.target}, func(entries []json.RawMessage) error {
		found = found || len(entries) > 0
		if a.Output == output.JSON {
			return list.Write(entries)
		}
		return writeAudit(table, entries)
	})
	if err == nil && a.Output == output.JSON {
		err = list.End()
	}
	if err != nil || found {
		return err
	}
	if err := a.meant(ctx); err != nil {
		return err
	}
	sayNone(c, "audit entries")
	return nil
}

// eachPage reads the entries that the flags and the filter select, and passes each page to a callback.
func (a *AuditTrail) eachPage(ctx context.Context, filter map[string]string, use func([]json.RawMessage) error) error {
	query := url.Values{"limit": {strconv.Itoa(session.MaxEventLimit)}}
	if a.action != "" {
		query.Set("action", CleanName(a.action))
	}
	for name, value := range filter {
		if value != "" {
			query.Set(name, CleanName(value))
		}
	}
	if a.since > 0 {
		query.Set("after", session.AuditAfter(time.Now().Add(-a.since)).String())
	}
	for {
		var page struct {
			Entries []json.RawMessage `json:"entries"`
			Next    string            `json:"next"`
		}
		if err := a.Ask(ctx, http.MethodGet, "/api/audit/?"+query.Encode(), &page); err != nil {
			return err
		}
		if err := use(page.Entries); err != nil || page.Next == "" {
			return err
		}
		query.Set("after", page.Next)
	}
}

// meant returns an error if the trail has names that look like those in the flags.
func (a *AuditTrail) meant(ctx context.Context) error {
	wanted := []string{CleanName(a.key), CleanName(a.user), CleanName(a.target)}
	if strings.Join(wanted, "") == "" {
		return nil
	}
	names := make([][]string, len(wanted)) // in the trail, for each flag
	err := a.eachPage(ctx, nil, func(entries []json.RawMessage) error {
		for _, raw := range entries {
			var e auditEntry
			if err := json.Unmarshal(raw, &e); err != nil {
				return err
			}
			owner := (&session.AuditEntry{Details: e.Details}).Owner()
			for i, ofFlag := range [][]string{{e.Actor.Key}, {e.Actor.UserID}, {e.Target, owner}} {
				for _, name := range ofFlag {
					if !slices.Contains(names[i], name) && len(spelling.Alike(wanted[i], []string{name})) > 0 {
						names[i] = append(names[i], name)
					}
				}
			}
		}
		return nil
	})
	faults := []error{err}
	for i, alike := range names {
		faults = append(faults, didYouMean(wanted[i], alike))
	}
	return errors.Join(faults...)
}

func writeAudit(to *output.TableWriter, entries []json.RawMessage) error {
	rows := make([][]any, 0, len(entries))
	for _, raw := range entries {
		var e auditEntry
		if err := json.Unmarshal(raw, &e); err != nil {
			return fmt.Errorf("the response contains an audit entry that cannot be decoded: %w", err)
		}
		details := string(e.Details)
		if details == "null" {
			details = ""
		}
		rows = append(rows, []any{
			e.Time.Format(output.TimeFormat), e.Action, e.Target, e.Actor.Key, e.Actor.UserID, e.IP, e.Node, e.Failure, details,
		})
	}
	return to.Write(rows)
}
