package sessionops

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/session"
)

// eventView holds the fields of the API's event object that are printed.
type eventView struct {
	ID        string    `json:"id"`
	Type      string    `json:"type"`
	Time      time.Time `json:"time"`
	SessionID string    `json:"session_id"`
	UserID    string    `json:"user_id"`
	Reason    string    `json:"reason"`
	Key       string    `json:"key"`
}

// Events holds the flags of `holdfast events` and `holdfast events tail`.
type Events struct {
	remote.Remote
	user, session, what, key, since string
}

func (e *Events) Flags(f *settings.Flags) {
	e.Remote.Flags(f)
	f.LimitVar(&e.user, "user-id", "only events of this user")
	f.StringVar(&e.session, "session-id", "", "only events of this session")
	f.WordVar(&e.what, "type", "", "only events of this type: created, updated, refreshed, rotated, revoked, expired, evicted, suspicious or refused")
	f.StringVar(&e.key, "by-key", "", "only events that the API key with this name caused")
	f.StringVar(&e.since, "since", "", "begin after the event with this ID; 0-0 begins with the oldest stored event")
	f.MarkLimits("session-id", "type", "by-key")
	f.AllowEmptyLimits(func([]string) bool { return CleanName(e.user) != "" || e.session != "" })
}

func (e *Events) Check() error {
	faults := []error{e.Remote.Check(), noCredential("user-id", e.user)}
	if e.what != "" {
		_, err := session.ParseEventType(e.what)
		faults = append(faults, named("type", err))
	}
	if e.since != "" {
		if _, err := session.ParseEventID(e.since); err != nil {
			faults = append(faults, errors.New("since: must be the ID of an event, such as 4711-0, as holdfast events prints it"))
		}
	}
	if e.session != "" {
		id, err := session.FindID(e.session)
		faults = append(faults, named("session-id", err))
		e.session = id.String() // if the operator gave a token, only its id is sent
	}
	return errors.Join(faults...)
}

// named adds the name of a flag to the error that package session returned for its value.
func named(flag string, err error) error {
	if fault, ok := errors.AsType[*session.Error](err); ok {
		return fmt.Errorf("%s: %s", flag, fault.Detail)
	}
	return err
}

// path returns the request path for the events that the flags select. The caller can add query parameters.
func (e *Events) path(more url.Values) string {
	if more == nil {
		more = url.Values{}
	}
	for name, value := range map[string]string{"user_id": CleanName(e.user), "session_id": e.session, "type": e.what, "key": e.key} {
		if value != "" {
			more.Set(name, value)
		}
	}
	return "/api/events/?" + more.Encode()
}

// List prints the stored events page by page, the oldest first.
func (e *Events) List(ctx context.Context, c output.Console) error {
	found := false
	for after := e.since; ; {
		query := url.Values{"limit": {"1000"}}
		if after != "" {
			query.Set("after", after)
		}
		var page struct {
			Events []json.RawMessage `json:"events"`
			Next   string            `json:"next"`
		}
		if err := e.Ask(ctx, http.MethodGet, e.path(query), &page); err != nil {
			return err
		}
		for _, raw := range page.Events {
			if _, err := printEvent(c.Out, e.Output, raw); err != nil {
				return err
			}
		}
		found = found || len(page.Events) > 0
		if page.Next == "" {
			if !found && e.user != "" {
				return hintAtUser(ctx, &e.Remote, c, "events", target{User: CleanName(e.user)})
			}
			if !found {
				sayNone(c, "events")
			}
			return nil
		}
		after = page.Next
	}
}

// printEvent prints an event in one line and returns its id. With JSON it prints the object that the node has sent.
func printEvent(stdout io.Writer, format string, raw []byte) (id string, err error) {
	var e eventView
	if err := json.Unmarshal(raw, &e); err != nil {
		return "", fmt.Errorf("cannot decode an event: %w", err)
	}
	if format == output.JSON {
		var line bytes.Buffer
		if err := json.Compact(&line, raw); err != nil {
			return "", err
		}
		_, err = fmt.Fprintf(output.JSONEscaper{W: stdout}, "%s\n", line.Bytes())
		return e.ID, err
	}
	why := e.Reason
	if e.Key != "" {
		why = strings.TrimSpace(why + "  key=" + e.Key)
	}
	_, err = fmt.Fprintf(stdout, "%s  %-12s %-10s %s  %s  %s\n", e.Time.Format("2006-01-02T15:04:05.000Z"), output.Printable(e.ID),
		output.Printable(e.Type), output.Printable(e.SessionID), output.Printable(cmp.Or(e.UserID, "-")), output.Printable(why))
	return e.ID, err
}
