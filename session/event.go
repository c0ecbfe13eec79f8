package session

import (
	"cmp"
	"strconv"
	"strings"
	"time"
)

// EventType is the kind of an event. The numbers are stored, so add new types only at
// the end.
type EventType uint8

// The types of events.
const (
	EventCreated EventType = 1 + iota
	EventUpdated
	EventRefreshed
	EventRotated
	EventRevoked
	EventExpired
	EventEvicted
	EventSuspicious
	EventRefused // a login was rejected, so there is no session
)

var eventTypeNames = [...]string{
	EventCreated: "created", EventUpdated: "updated", EventRefreshed: "refreshed", EventRotated: "rotated",
	EventRevoked: "revoked", EventExpired: "expired", EventEvicted: "evicted", EventSuspicious: "suspicious",
	EventRefused: "refused",
}

// String returns the lower-case name.
func (t EventType) String() string {
	if t == 0 || int(t) >= len(eventTypeNames) {
		return "unknown"
	}
	return eventTypeNames[t]
}

// ParseEventType returns the event type with the given lower-case name. It returns
// ErrInvalidRequest for any other text.
func ParseEventType(s string) (EventType, error) {
	for t, name := range eventTypeNames {
		if t > 0 && name == s {
			return EventType(t), nil
		}
	}
	return 0, ErrInvalidRequest.With("unknown event type %q: must be one of %s", trimmed(s, 32), strings.Join(eventTypeNames[1:], ", "))
}

// EventID identifies an event within one cluster, and orders all events. It consists of
// the index of the log entry that caused the event, and the position among the events of
// this log entry.
type EventID struct {
	Index   uint64
	Ordinal uint32
}

// String returns "<index>-<ordinal>".
func (id EventID) String() string {
	return strconv.FormatUint(id.Index, 10) + "-" + strconv.FormatUint(uint64(id.Ordinal), 10)
}

// Compare returns -1 if id is the older one of the two events, 0 if they are equal, and 1
// otherwise.
func (id EventID) Compare(other EventID) int {
	return cmp.Or(cmp.Compare(id.Index, other.Index), cmp.Compare(id.Ordinal, other.Ordinal))
}

// ParseEventID parses the result of EventID.String. It returns ErrInvalidRequest for
// any other text.
func ParseEventID(s string) (EventID, error) {
	index, ordinal, _ := strings.Cut(s, "-")
	i, ok := parseDecimal(index, 64)
	o, also := parseDecimal(ordinal, 32)
	if !ok || !also {
		return EventID{}, ErrInvalidRequest.With("an event ID is two decimal numbers joined by a dash, from an earlier response")
	}
	return EventID{Index: i, Ordinal: uint32(o)}, nil
}

// Event records one change of one session.
type Event struct {
	ID        EventID
	Time      Time
	Type      EventType
	SessionID ID
	UserID    string
	TenantID  string
	Version   uint64 // the session's version after the change
	Reason    string // set for events of the types revoked, evicted, suspicious and refused, and for some others
	// Impersonator is the user id of the member of the staff who acts for the user in this
	// session, or empty.
	Impersonator string
	// Key is the name of the API key whose request caused the event, or empty.
	Key string
	// Store is the namespace of a linked session's item, or empty.
	Store string
	// Device is set for the events of histories. It is that of the session, or the client of a
	// rejected login. FirstUserAgent is always empty.
	Device Device
	// Previous is the event before this one in the history of the user, or zero.
	Previous EventID
}

// DefaultEventRetention is how long events and histories are kept, unless the operator chooses another time.
const DefaultEventRetention = 30 * 24 * time.Hour

// Matches reports whether an event passes the filters.
func (q *ListEvents) Matches(e *Event) bool {
	return (q.UserID == "" || q.UserID == e.UserID) && InTenant(q.TenantID, e.TenantID) && (q.Session.IsZero() || q.Session == e.SessionID) &&
		(q.Type == 0 || q.Type == e.Type) && (q.Key == "" || q.Key == e.Key)
}
