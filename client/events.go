package holdfast

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"iter"
	"net/http"
	"slices"
	"strings"
	"time"
)

// EventType is the kind of an event.
type EventType string

// The event types.
const (
	EventCreated    EventType = "created"
	EventUpdated    EventType = "updated"
	EventRefreshed  EventType = "refreshed"
	EventRotated    EventType = "rotated"
	EventRevoked    EventType = "revoked"
	EventExpired    EventType = "expired"
	EventEvicted    EventType = "evicted"
	EventSuspicious EventType = "suspicious"
	EventRefused    EventType = "refused" // a login; there is no session
)

// Event is a change of a session.
type Event struct {
	ID        string    `json:"id"` // unique and ascending; pass it to After to get the events that follow
	Type      EventType `json:"type"`
	Time      time.Time `json:"time"`
	SessionID string    `json:"session_id"`
	UserID    string    `json:"user_id"`
	TenantID  string    `json:"tenant_id"`
	Version   uint64    `json:"version"` // version of the session's data after the change
	Reason    string    `json:"reason"`  // why the session was revoked or evicted or looks suspicious, or why the login was refused

	Impersonator *Impersonator `json:"act,omitempty"`    // the staff member who acts for the user, or nil
	Store        string        `json:"store,omitempty"`  // for a linked session, the namespace of its item
	Device       *Device       `json:"device,omitempty"` // nil for updates and refreshes, and if it is unknown
	Key          string        `json:"key,omitempty"`    // the name of the API key that caused the event, or ""
}

// EventPage is a page of events, oldest first. If there may be more events, Next is the position to pass to After.
type EventPage struct {
	Events []Event `json:"events"`
	Next   string  `json:"next"`
}

// EventFilter selects events. The zero value matches all events. To show visitors their own events, use
// UserSession.History.
type EventFilter struct {
	Type EventType // empty: all types

	user, session string
	err           error // set by an empty ID, which would otherwise match everybody's events
}

// ForUser returns a filter that also requires this user. Calls with it fail if the ID is empty, as a guest's is.
func (f EventFilter) ForUser(id string) EventFilter {
	if id == "" {
		f.err = &Error{Code: CodeInvalidRequest, Detail: "the user ID is empty: check that the user is logged in"}
	}
	f.user = id
	return f
}

// ForSession returns a filter that also requires this session. Calls with it fail if the ID is empty.
func (f EventFilter) ForSession(id string) EventFilter {
	if id == "" {
		f.err = &Error{Code: CodeInvalidRequest, Detail: "the session ID is empty: omit ForSession to get the events of all sessions"}
	}
	f.session = pastedID(id)
	return f
}

func (f EventFilter) pairs() []string {
	return []string{"user_id", f.user, "session_id", f.session, "type", string(f.Type)}
}

// History returns the past events of all sessions. It needs a service key.
func (c *Client) History(ctx context.Context, filter EventFilter, options ...Option) (*EventPage, error) {
	if filter.err != nil {
		return nil, filter.err
	}
	asker := c.service(options)
	return decode[EventPage](asker.read(ctx, "", asker.terms.page("/api/events/", "after", filter.pairs()...), asker.terms))
}

// Events follows the events of all sessions, from now on or from the position that the option After gives. If a node
// fails, the client continues on another node without missing or repeating an event. The iteration ends when ctx ends,
// or after an error that is not temporary. It needs a service key.
func (c *Client) Events(ctx context.Context, filter EventFilter, options ...Option) iter.Seq2[Event, error] {
	if filter.err != nil {
		return func(yield func(Event, error) bool) { yield(Event{}, filter.err) }
	}
	asker := c.service(options)
	return asker.follow(ctx, query("/api/events/", filter.pairs()...), asker.terms)
}

// History returns the past events of all sessions of the same user.
func (s *UserSession) History(ctx context.Context, options ...Option) (*EventPage, error) {
	t := s.caller.terms.with(options)
	return decode[EventPage](s.caller.read(ctx, "", t.page("/api/sessions/events/", "after"), t))
}

// Events follows the events of this session. It starts with the events after the latest answer that this UserSession
// has received, so that no event after a Get is missed. It returns EventUpdated and EventRefreshed, and ends after
// EventRevoked or EventExpired. For a session that has ended it returns nothing.
//
// If another UserSession rotates the token, the events end when the connection to the node breaks. Then call Events
// with the new token.
func (s *UserSession) Events(ctx context.Context, options ...Option) iter.Seq2[Event, error] {
	t := s.caller.terms.with(options)
	s.caller.mu.Lock()
	t.after = cmp.Or(t.after, s.caller.seen)
	s.caller.mu.Unlock()
	return s.caller.follow(ctx, "/api/sessions/current/events/", t, EventRevoked, EventExpired)
}

const (
	streamStartTimeout = 6 * time.Second // maximum time until a node answers
	streamResetTime    = 5 * time.Second // if a stream lasted longer, earlier failures do not delay the next attempt

	// streamIdleTimeout is the maximum silence on a stream. Nodes send a comment every 15 s. A frozen node reports no
	// rotation, so the stream must reconnect within the old token's 30 s of grace.
	streamIdleTimeout = 20 * time.Second
)

// errStopped is returned by caller.stream if the iteration was stopped.
var errStopped = errors.New("enough")

func (c *caller) follow(ctx context.Context, path string, t terms, last ...EventType) iter.Seq2[Event, error] {
	return func(yield func(Event, error) bool) {
		sender := c.client.transport
		silence := time.AfterFunc(silentTime, sender.nodes.reportSilence)
		defer silence.Stop()
		rotated := ""
		for failures := 0; ctx.Err() == nil; {
			sender.nodes.checkFailed(sender.ready)
			node, began, token := sender.nodes.next(), time.Now(), c.sentToken()
			err := c.stream(ctx, node, path, &t, silence, func(event Event, serviceType EventType) bool {
				if serviceType == EventRotated {
					rotated = token
				}
				return yield(event, nil) && !slices.Contains(last, event.Type)
			})
			switch {
			case errors.Is(err, errStopped), errors.Is(err, ErrSessionInvalid), ctx.Err() != nil:
				return
			case !errors.Is(err, ErrUnavailable):
				yield(Event{}, err)
				return
			case rotated != "" && rotated == c.sentToken():
				return // another client has replaced the token, so this one is about to become invalid
			}
			sender.nodes.fail(node, err)
			if failures++; time.Since(began) > streamResetTime {
				failures = 1
			}
			pause(ctx, sender.backoff(failures))
		}
	}
}

// stream reads events from one node until the connection ends, and updates t.after. It always returns an error. It stops
// the timer "silence" while it is connected.
//
// It calls the function "tell" for each event, and stops if the result is false. The argument "serviceType" is the type
// that callers with a service key see. It differs from event.Type after a rotation: users see EventRefreshed, and
// callers with a service key see EventRotated.
func (c *caller) stream(ctx context.Context, node *node, path string, t *terms, silence *time.Timer, tell func(event Event, serviceType EventType) bool) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	idle := time.AfterFunc(streamStartTimeout, cancel)
	defer idle.Stop()

	header := c.consistencyHeader("", *t)
	header.Set("Accept", "text/event-stream")
	set(header, "Last-Event-ID", t.after)
	c.identify(header, *t)
	response, err := c.client.transport.send(ctx, node, &request{method: http.MethodGet, path: path, header: header}, http.NoBody)
	if err != nil {
		return explain(ctx, node, err)
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		a, err := readAnswer(response)
		if err != nil {
			return explain(ctx, node, err)
		}
		return c.refusal(a)
	}
	c.client.transport.nodes.answered(node)
	silence.Stop()
	defer silence.Reset(silentTime)
	lines := bufio.NewScanner(response.Body)
	for fields := map[string]string{}; lines.Scan(); {
		idle.Reset(streamIdleTimeout)
		// The lines have the event stream format of the HTML Standard, section 9.2. Nodes write the data of an event in one
		// line. A message counts only after its empty line, because the connection may break anywhere.
		if line := lines.Text(); line != "" {
			name, value, _ := strings.Cut(line, ": ")
			fields[name] = value
			continue
		}
		t.after = cmp.Or(fields["id"], t.after)
		if data := fields["data"]; data != "" {
			var event Event
			if err := json.Unmarshal([]byte(data), &event); err != nil {
				return &Error{Code: CodeUnexpectedAnswer, Detail: "an event is malformed", cause: err}
			}
			serviceType := event.Type
			event.Type = EventType(fields["event"])
			if !tell(event, serviceType) {
				return errStopped
			}
		}
		clear(fields)
	}
	return explain(ctx, node, cmp.Or(lines.Err(), io.ErrUnexpectedEOF))
}
