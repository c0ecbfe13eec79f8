package webhooks

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/internal/device"
	"github.com/holdfastdb/holdfast/session"
)

// The types of events that a webhook can choose.
const (
	SessionCreated    = "session.created"
	SessionRevoked    = "session.revoked"
	SessionExpired    = "session.expired"
	SessionSuspicious = "session.suspicious"
)

// EventTypes lists the types that a webhook can choose.
func EventTypes() []string {
	return []string{SessionCreated, SessionRevoked, SessionExpired, SessionSuspicious}
}

// The types that every webhook gets.
const (
	eventsMissed = "events.missed"
	webhookTest  = "webhook.test"
)

// typeOf returns the type under which receivers get an event, or "" if they never get it. An eviction is a revocation:
// its reason is session_limit.
func typeOf(e *session.Event) string {
	switch e.Type {
	case session.EventCreated:
		return SessionCreated
	case session.EventRevoked, session.EventEvicted:
		return SessionRevoked
	case session.EventExpired:
		return SessionExpired
	case session.EventSuspicious:
		return SessionSuspicious
	default:
		return ""
	}
}

// message is what a receiver gets. Its id is the same in every attempt.
type message struct {
	id    string
	index uint64 // log index of the event, or 0
	body  []byte
}

// named returns the message as receivers get it: if the event is later than the given log index, its id begins with the cluster.
// Without that, two clusters would use the same ids, and a receiver of both would take one event for a repetition. Earlier events
// keep their ids, because nodes of older releases may have delivered them.
func (m message) named(cluster, after uint64) message {
	if after > 0 && m.index > after {
		m.id = fmt.Sprintf("%016x-%s", cluster, m.id)
	}
	return m
}

type envelope struct {
	Type      string `json:"type"`
	Timestamp string `json:"timestamp"`
	Data      any    `json:"data"`
}

type eventData struct {
	SessionID string  `json:"session_id"`
	UserID    string  `json:"user_id,omitempty"`
	TenantID  string  `json:"tenant_id,omitempty"`
	Reason    string  `json:"reason,omitempty"`
	Act       *actor  `json:"act,omitempty"`
	Key       string  `json:"key,omitempty"`
	Store     string  `json:"store,omitempty"`
	Device    *client `json:"device,omitempty"`
}

// actor is the member of the staff who acts for the user of the session.
type actor struct {
	Sub string `json:"sub"`
}

// client is the device of the session, in the same form as in responses.
type client struct {
	IP        *string `json:"ip"`
	UserAgent *string `json:"user_agent"`
	Name      *string `json:"name"`
	FirstIP   *string `json:"first_ip"`
	Label     *string `json:"label"`
}

func clientOf(d *session.Device) *client {
	optional := func(text string) *string {
		if text == "" {
			return nil
		}
		return &text
	}
	return &client{optional(d.IP), optional(d.UserAgent), optional(device.Name(d.UserAgent)), optional(d.FirstIP), optional(d.Label)}
}

func newMessage(id, kind string, at session.Time, data any) message {
	body, err := json.Marshal(envelope{Type: kind, Timestamp: at.String(), Data: data})
	if err != nil {
		panic("message of a webhook: " + err.Error()) // impossible: the data consist of strings
	}
	return message{id: id, body: body}
}

func eventMessage(e *session.Event) message {
	data := eventData{SessionID: e.SessionID.String(), UserID: e.UserID, TenantID: e.TenantID, Reason: e.Reason, Key: e.Key, Store: e.Store}
	if e.Impersonator != "" {
		data.Act = &actor{Sub: e.Impersonator}
	}
	if e.Device != (session.Device{}) {
		data.Device = clientOf(&e.Device)
	}
	m := newMessage(e.ID.String(), typeOf(e), e.Time, data)
	m.index = e.ID.Index
	return m
}

// gap is a range of events of which some were deleted before they were delivered.
type gap struct {
	From string    `json:"from"`
	To   string    `json:"to"`
	At   time.Time `json:"at"` // when it was noticed
}

func (g *gap) message() message {
	m := newMessage("missed-"+g.From+"-"+g.To, eventsMissed, session.FromStd(g.At), struct {
		From string `json:"from"`
		To   string `json:"to"`
	}{g.From, g.To})
	if to, err := session.ParseEventID(g.To); err == nil {
		m.index = to.Index
	}
	return m
}

func testMessage(id string, now time.Time) message {
	return newMessage(id, webhookTest, session.FromStd(now), struct{}{})
}

// wants reports whether the webhook gets this event.
func (h *record) wants(e *session.Event) bool {
	kind := typeOf(e)
	return kind != "" && (h.TenantID == "" || h.TenantID == e.TenantID) && slices.Contains(h.Events, kind)
}
