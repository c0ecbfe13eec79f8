package twin

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"

	holdfast "github.com/holdfastdb/holdfast/client"
)

// eventRoutes has the handlers for the API calls about events and statistics. docs/openapi.yaml describes these calls.
var eventRoutes = map[string]handler{
	"GET /api/sessions/current/events/{$}": (*call).followCurrent,
	"GET /api/sessions/events/{$}":         (*call).ownEvents,
	"GET /api/events/{$}":                  (*call).allEvents,
	"GET /api/history/{$}":                 (*call).history,
	"GET /api/stats/{$}":                   (*call).stats,
}

func (c *call) followCurrent() (reply, error) {
	if _, usedUp := c.twin.sessions.lookup(c.token); usedUp {
		return reply{}, sessionInvalid() // without revoking the session
	}
	found, err := c.session()
	if err != nil {
		return reply{}, err
	}
	return c.follow(eventFilter{SessionID: found.ID}, nameForOwner)
}

func (c *call) ownEvents() (reply, error) {
	found, err := c.session()
	if err != nil {
		return reply{}, err
	}
	if found.UserID == "" {
		return c.events(eventFilter{SessionID: found.ID})
	}
	return c.events(eventFilter{UserID: found.UserID})
}

func (c *call) allEvents() (reply, error) {
	if err := c.needService(); err != nil {
		return reply{}, err
	}
	want := eventFilter{UserID: c.FormValue("user_id"), SessionID: c.FormValue("session_id"), Type: holdfast.EventType(c.FormValue("type"))}
	if c.Header.Get("Accept") == "text/event-stream" {
		return c.follow(want, func(is holdfast.EventType) holdfast.EventType { return is })
	}
	return c.events(want)
}

func (c *call) history() (reply, error) {
	limit, err := c.limit(100, 1000)
	_, noCaller := c.own()
	user, _, _, foreign := c.selectSessions(c.FormValue("user_id"))
	if err := cmp.Or(err, noCaller, foreign); err != nil {
		return reply{}, err
	}
	var shown holdfast.UserHistory
	for _, e := range slices.Backward(c.twin.log.events) {
		if e.UserID == user && isInHistory(user, e.Type, e.Reason) {
			shown.Events = append(shown.Events, e.Event)
		}
	}
	shown.Events, shown.Next = page(c, shown.Events, limit, func(e holdfast.Event) string { return e.ID })
	return reply{body: shown}, nil
}

func (c *call) events(want eventFilter) (reply, error) {
	var after place
	if text := c.FormValue("after"); text != "" {
		var err error
		if after, err = parsePlace(text); err != nil {
			return reply{}, err
		}
	}
	limit, err := c.limit(100, 1000)
	if err != nil {
		return reply{}, err
	}
	part, next := page(c, c.twin.log.after(after, want), limit, func(e event) string { return e.ID })
	shown := holdfast.EventPage{Events: make([]holdfast.Event, len(part)), Next: next}
	for i, e := range part {
		shown.Events[i] = e.Event
	}
	return reply{body: shown}, nil
}

// nameForOwner converts the type of an event to the type that the owner of the session sees. It returns "" if the owner
// does not see such an event.
func nameForOwner(what holdfast.EventType) holdfast.EventType {
	switch what {
	case holdfast.EventRotated:
		return holdfast.EventRefreshed
	case holdfast.EventEvicted:
		return holdfast.EventRevoked
	case holdfast.EventCreated, holdfast.EventSuspicious:
		return ""
	}
	return what
}

// eventSender writes the messages of an event stream.
type eventSender struct {
	http.ResponseWriter
	*http.ResponseController
}

func (s eventSender) send(format string, args ...any) error {
	if _, err := fmt.Fprintf(s, format+"\n\n", args...); err != nil {
		return err
	}
	return s.Flush()
}

// follow sends Server-Sent Events until the client disconnects.
func (c *call) follow(want eventFilter, name func(holdfast.EventType) holdfast.EventType) (reply, error) {
	after := c.twin.log.end()
	if text := cmp.Or(c.Header.Get("Last-Event-ID"), c.FormValue("after")); text != "" {
		var err error
		if after, err = parsePlace(text); err != nil {
			return reply{}, err
		}
	}
	stream := func(to eventSender) error {
		if err := to.send("id: %s", after); err != nil {
			return err
		}
		for {
			c.twin.mu.Lock()
			found, news := c.twin.log.after(after, want), c.twin.log.news
			c.twin.mu.Unlock()
			for _, e := range found {
				after = e.place
				if as := name(e.Type); as != "" {
					data, _ := json.Marshal(e.Event) // cannot fail: this package has created the event
					if err := to.send("id: %s\nevent: %s\ndata: %s", e.ID, as, data); err != nil {
						return err
					}
				}
			}
			select {
			case <-news:
			case <-c.Context().Done():
				return c.Context().Err()
			}
		}
	}
	return reply{header: map[string]string{"Content-Type": "text/event-stream"}, stream: stream}, nil
}

func (c *call) stats() (reply, error) {
	if err := c.needService(); err != nil {
		return reply{}, err
	}
	counts := c.twin.sessions.counts
	users := map[string]bool{"": true}
	for _, each := range c.twin.sessions.live() {
		counts.Sessions++
		users[each.UserID] = true
	}
	counts.Users = int64(len(users) - 1)
	counts.Events = int64(len(c.twin.log.events))
	for name := range c.twin.items {
		if c.twin.item(name) != nil {
			counts.Items++
		}
	}
	return reply{body: counts}, nil
}
