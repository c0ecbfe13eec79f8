package format

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/session"
)

// MaxOutstanding limits how many outcomes are kept for the commands of one process.
const MaxOutstanding = 8192

// Incarnation holds the stored outcomes of the commands that one process has proposed.
type Incarnation struct {
	Lowest   uint64 // the process no longer waits for commands with lower numbers
	LastSeen session.Time
	Replies  []numberedReply // ascending by sequence
	Stored   []byte          // encoded value in the table; nil if there is none
	Dirty    bool
}

// numberedReply is the reply to the command with this number.
type numberedReply struct {
	Sequence uint64
	StoredReply
}

// replyItems is the number of elements that each outcome takes in the array: sequence, code, id
// (empty if none), version, index and count.
const replyItems = 6

func (inc *Incarnation) fields(f *form) {
	f.uint(1, &inc.Lowest)
	f.time(2, &inc.LastSeen)
	if f.has(3) {
		inc.decodeReplies(f)
		f.next()
	} else if !f.reads {
		f.buf = f.begin(3)
		inc.appendReplies(f)
	}
}

// Encode encodes the outcomes.
func (inc *Incarnation) Encode() []byte {
	f := writeForm(make([]byte, 0, 32+40*len(inc.Replies)))
	inc.fields(&f)
	return f.encoded()
}

// DecodeIncarnation decodes the stored outcomes of one process, and keeps the argument as the
// stored value.
func DecodeIncarnation(raw []byte) (*Incarnation, error) {
	inc := &Incarnation{Stored: raw}
	f := readForm(raw)
	if inc.fields(&f); f.end() != nil {
		return nil, fmt.Errorf("incarnation: %w", errMalformed)
	}
	return inc, nil
}

func (inc *Incarnation) appendReplies(f *form) {
	f.buf = appendHead(f.buf, majorArray, uint64(replyItems*len(inc.Replies)))
	for i := range inc.Replies {
		o := &inc.Replies[i]
		f.buf = appendHead(f.buf, majorUint, o.Sequence)
		f.buf = appendHead(f.buf, majorUint, uint64(o.Code))
		if o.ID.IsZero() {
			f.buf = appendHead(f.buf, majorBytes, 0)
		} else {
			f.buf = append(appendHead(f.buf, majorBytes, uint64(idLen)), o.ID[:]...)
		}
		f.buf = appendHead(f.buf, majorUint, o.Version)
		f.buf = appendHead(f.buf, majorUint, o.Index)
		f.buf = appendHead(f.buf, majorUint, o.Count)
	}
}

func (inc *Incarnation) decodeReplies(f *form) {
	major, n := f.readHead()
	if major != majorArray || n%replyItems != 0 || n > replyItems*MaxOutstanding {
		f.bad = true
		return
	}
	for range n / replyItems {
		var o numberedReply
		o.Sequence = f.readUint()
		o.Code = Code(min(f.readUint(), 255))
		if id := f.readBytes(); len(id) == idLen {
			o.ID = session.ID(id)
		} else {
			f.bad = f.bad || len(id) != 0
		}
		o.Version, o.Index, o.Count = f.readUint(), f.readUint(), f.readUint()
		if k := len(inc.Replies); f.bad || (k > 0 && inc.Replies[k-1].Sequence >= o.Sequence) {
			f.bad = true
			return
		}
		inc.Replies = append(inc.Replies, o)
	}
}

// ParseIncarnation decodes a pair of the table with the outcomes of one process.
func ParseIncarnation(key, value []byte) (id uint64, inc *Incarnation, err error) {
	if len(key) != len(IncarnationKey(0)) {
		return 0, nil, fmt.Errorf("incarnation: the key %x: %w", key, errMalformed)
	}
	inc, err = DecodeIncarnation(value)
	return binary.BigEndian.Uint64(key[1:]), inc, err
}

// StoredReply returns the stored reply to a command.
func (inc *Incarnation) StoredReply(sequence uint64) (StoredReply, bool) {
	at, found := inc.find(sequence)
	if !found {
		return StoredReply{}, false
	}
	return inc.Replies[at].StoredReply, true
}

// Add stores the outcome of a command that has none yet.
func (inc *Incarnation) Add(sequence uint64, o StoredReply) {
	at, _ := inc.find(sequence)
	inc.Replies = slices.Insert(inc.Replies, at, numberedReply{sequence, o})
}

// find returns the position of a command's outcome, or the position where it belongs.
func (inc *Incarnation) find(sequence uint64) (at int, found bool) {
	// Commands usually arrive in order, so the new number is usually the highest.
	if n := len(inc.Replies); n == 0 || inc.Replies[n-1].Sequence < sequence {
		return n, false
	}
	return slices.BinarySearchFunc(inc.Replies, sequence, func(n numberedReply, s uint64) int {
		switch {
		case n.Sequence < s:
			return -1
		case n.Sequence > s:
			return 1
		}
		return 0
	})
}

// Rise removes the outcomes of commands for which the process no longer waits.
func (inc *Incarnation) Rise(lowest uint64) {
	if lowest <= inc.Lowest {
		return
	}
	inc.Lowest = lowest
	at, _ := inc.find(lowest)
	inc.Replies = slices.Delete(inc.Replies, 0, at)
}

// IdempotencyKept is how long the outcome of a request with an Idempotency-Key is
// stored. All nodes store it, so the client can repeat the request at any of them.
const IdempotencyKept = 24 * time.Hour

// IdempotencyRecord is the stored outcome of a command with an Idempotency-Key. Only successful
// commands are stored, so that a rejected request can be repeated. The table also stores
// in this form which logins an identity provider has ended, and which logout tokens were
// used.
type IdempotencyRecord struct {
	Body    [32]byte
	Command CommandType
	At      session.Time
	StoredReply
	// Hash is the secret hash that the last create command with this Idempotency-Key has
	// set. If the session now has another hash, its secret was replaced since.
	Hash session.SecretHash
	// Sealed is that secret, or the response that CmdRemember has stored. It's encrypted with the cluster key and
	// session.Idempotency.Secret, and empty before level 7.
	Sealed []byte
	// KeepMillis is how long a logout by an identity provider is stored. It matters only
	// if it is longer than IdempotencyKept.
	KeepMillis int64
}

// Until returns the time at which the record expires.
func (m *IdempotencyRecord) Until() session.Time {
	return m.At.Add(max(IdempotencyKept, time.Duration(m.KeepMillis)*time.Millisecond))
}

func (m *IdempotencyRecord) fields(f *form) {
	f.fixed(1, m.Body[:])
	small(f, 2, &m.Command)
	f.time(3, &m.At)
	f.id(4, &m.StoredReply.ID)
	f.uint(5, &m.StoredReply.Version)
	f.uint(6, &m.StoredReply.Index)
	f.uint(7, &m.StoredReply.Count)
	if f.reads || m.Command == CmdCreate {
		f.fixed(8, m.Hash[:])
	}
	f.int(9, &m.KeepMillis)
	f.bytes(10, &m.Sealed)
}

// EncodeIdempotency encodes the outcome of a request with an Idempotency-Key.
func EncodeIdempotency(m *IdempotencyRecord) []byte {
	f := writeForm(make([]byte, 0, 128))
	m.fields(&f)
	return f.encoded()
}

// DecodeIdempotency decodes the outcome of a request with an Idempotency-Key.
func DecodeIdempotency(raw []byte) (m IdempotencyRecord, err error) {
	f := readForm(raw)
	if m.fields(&f); f.end() != nil {
		return IdempotencyRecord{}, fmt.Errorf("idempotency key: %w", errMalformed)
	}
	return m, nil
}

// LogoutAt returns the time of the provider's logout that a record stands for, or 0 if the record has
// expired by "now".
func (m *IdempotencyRecord) LogoutAt(now session.Time) session.Time {
	if now >= m.Until() {
		return 0
	}
	return m.At
}

// LogoutKey returns the key of the record about the provider's logout of a login.
func LogoutKey(issuer, sid, subject string) []byte {
	if sid == "" {
		return IdempotencyKey(EndedSubject(issuer, subject))
	}
	return IdempotencyKey(EndedLogin(issuer, sid))
}

// EndedLogin returns the key of the record which says that the identity provider has
// ended the login with this sid. The record is stored among the idempotency keys.
func EndedLogin(issuer, sid string) [32]byte {
	return sha256.Sum256(appendText(appendText([]byte("holdfast ended login"), issuer), sid))
}

// EndedSubject returns the key of the record which says that the identity provider has
// ended those logins of a subject that have no sid. The record is stored among the
// idempotency keys.
func EndedSubject(issuer, subject string) [32]byte {
	return sha256.Sum256(appendText(appendText([]byte("holdfast ended subject"), issuer), subject))
}
