package format

import (
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/session"
)

// CommandBody is the body of a command: a pointer to one of the types whose names end in Body.
type CommandBody interface {
	// fields lists the fields for encoding and decoding.
	fields(f *form)
}

// DecodeBody decodes the body of a command. The argument "body" must be empty.
func DecodeBody(e *Envelope, body CommandBody) error {
	f := readBody(e.Body)
	if body.fields(&f); f.end() != nil {
		return fmt.Errorf("body of command %d: %w", e.Type, errMalformed)
	}
	return nil
}

// TouchBody is the body of the command that records when and by which clients sessions were used.
type TouchBody struct {
	Touches []Touch
	// Change is the session.ClientChange policy for suspicious clients. GapMillis is the
	// shortest time between two events about suspicious clients of the same session.
	Change    uint8
	GapMillis int64
}

// LevelBody is the body of the command that raises the feature level.
type LevelBody struct {
	Level uint16
}

// Touch records that a session was used. IP and UserAgent are empty if the client is still the
// same.
type Touch struct {
	ID        session.ID
	Active    session.Time
	IP        string
	UserAgent string
}

// SweepBody is the body of the command that removes what has expired.
type SweepBody struct {
	Limit           uint64 // the sweep removes at most this many sessions, this many items, and so on
	EventMillis     int64  // delete events that are older than this; from version 3 on, also those in histories
	EventCount      uint64 // delete the oldest events if there are more than this
	IdempotencyKeys uint64 // delete the oldest idempotency keys if there are more than this
	// Hold leaves the sessions that CmdRevokeAll has ended to a later sweep. It is new in version 2.
	Hold bool
	// Operation is the number of a bulk change that the sweep continues, ahead of older ones. It does nothing else then.
	// It is new in version 3.
	Operation uint64
}

// EventsKept returns EventMillis as a duration.
func (b *SweepBody) EventsKept() time.Duration {
	return time.Duration(b.EventMillis) * time.Millisecond
}

// RevokeAllBody is the body of the command that ends the sessions of all users.
type RevokeAllBody struct {
	session.Selection
	Empty session.Namespaces
	// These fields are used by version 2.
	Final   bool   // the emptied values leave a mark; see session.Value.Emptied
	Counted uint64 // the sessions that the proposing node has counted, for the reply
}

// RememberBody is the body of the command that stores the outcome of its envelope's Idempotency-Key.
type RememberBody struct {
	Count  uint64
	Sealed []byte // see IdempotencyRecord
}

// EraseEventsBody is the body of the command that deletes events of one user. Histories link each event to the one before, so
// the oldest events must be deleted first.
type EraseEventsBody struct {
	UserID string
	Keys   [][]byte // results of EventKey
}

// EraseBody is the body of the command that deletes what is left of a person. It has only keys, so that the log doesn't name the person.
type EraseBody struct {
	Sessions [][]byte // results of SessionKey; only sessions that have ended or expired are removed
	Taken    [][]byte // results of TakenKey
	Events   [][]byte // results of EventLink, the oldest first
	Devices  [][]byte // results of EventKey; these events stay, but lose their device
}

// EventLink encodes the ID of an event and that of the next one in its history, which is zero if there is none.
func EventLink(id, next session.EventID) []byte { return append(EventKey(id), EventKey(next)...) }

// ParseEventLink returns the arguments of EventLink.
func ParseEventLink(link []byte) (id, next session.EventID) {
	return ParseEventKey(link), ParseEventKey(link[eventKeyLen:])
}

func (b *TouchBody) fields(f *form) {
	if n, ok := f.arrayOrNull(1, len(b.Touches), b.Touches == nil); ok {
		if f.reads {
			b.Touches = make([]Touch, n)
		}
		for i := range b.Touches {
			b.Touches[i].element(f)
		}
		f.closeArray()
	}
	small(f, 2, &b.Change)
	f.int(3, &b.GapMillis)
}

// element is an array with the four fields.
func (t *Touch) element(f *form) {
	if f.reads {
		f.reject(f.readArray() != 4)
		f.readFixed(t.ID[:])
		t.Active = session.Time(f.readInt())
	} else {
		f.buf = appendHead(f.buf, majorArray, 4)
		f.buf = append(appendHead(f.buf, majorBytes, uint64(len(t.ID))), t.ID[:]...)
		f.buf = appendInt(f.buf, int64(t.Active))
	}
	f.textElement(&t.IP)
	f.textElement(&t.UserAgent)
}

func (b *LevelBody) fields(f *form) { small(f.always(), 1, &b.Level) }

func (b *SweepBody) fields(f *form) {
	f.always().uint(1, &b.Limit)
	f.always().int(2, &b.EventMillis)
	f.always().uint(3, &b.EventCount)
	f.always().uint(4, &b.IdempotencyKeys)
	f.bool(5, &b.Hold)
	f.uint(6, &b.Operation)
}

func (b *RevokeAllBody) fields(f *form) {
	f.text(1, &b.TenantID)
	f.time(2, &b.CreatedAfter)
	f.time(3, &b.CreatedBefore)
	texts(f, 4, &b.Empty.Items)
	texts(f, 5, &b.Empty.Redis)
	f.bool(6, &b.Final)
	f.uint(7, &b.Counted)
}

func (b *RememberBody) fields(f *form) {
	f.uint(1, &b.Count)
	f.bytes(2, &b.Sealed)
}

func (b *EraseEventsBody) fields(f *form) {
	f.text(1, &b.UserID)
	byteStrings(f, 2, &b.Keys, eventKeyLen)
}

func (b *EraseBody) fields(f *form) {
	byteStrings(f, 1, &b.Sessions, 1+idLen)
	byteStrings(f, 2, &b.Taken, len(TakenKey(0)))
	byteStrings(f, 3, &b.Events, 2*eventKeyLen)
	byteStrings(f, 4, &b.Devices, eventKeyLen)
}
