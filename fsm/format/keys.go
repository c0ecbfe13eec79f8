package format

import (
	"encoding/binary"
	"errors"
	"fmt"
	"iter"

	"github.com/cespare/xxhash/v2"

	"github.com/holdfastdb/holdfast/session"
)

// The first byte of a key is its type. Types are append-only. Keys with PrefixMeta must
// sort first, because an archive begins with a header that is computed from their values.
const (
	PrefixMeta        = 0x01 // + name
	PrefixIncarnation = 0x02 // + incarnation, 8 bytes
	PrefixSession     = 0x10 // + id
	PrefixUser        = 0x11 // + length-prefixed user + inverted session id: newest first
	PrefixTenant      = 0x12 // + length-prefixed tenant + inverted session id: newest first
	PrefixSID         = 0x13 // + length-prefixed issuer and sid + session id
	PrefixSubject     = 0x14 // + length-prefixed issuer and subject + session id
	PrefixExpiry      = 0x15 // + time + id
	PrefixGrace       = 0x16 // + time when the previous secret becomes invalid + session id
	PrefixOperation   = 0x17 // + number, 8 bytes
	PrefixProgress    = 0x18 // + 8 bytes that identify a bulk change
	PrefixTokens      = 0x19 // + session id
	PrefixAccount     = 0x20 // + user
	PrefixNotBefore   = 0x21 // + time of deletion + user
	PrefixCutoff      = 0x22 // + tenant; or nothing, for all tenants
	PrefixTally       = 0x23 // + length-prefixed user + tenant
	PrefixEvent       = 0x30 // + index, 8 bytes + ordinal, 4 bytes
	PrefixIdempotency = 0x40 // + scope
	PrefixForget      = 0x41 // + time of deletion + scope
	PrefixLogoutEnd   = 0x42 // as PrefixForget, for a provider's logouts, which are never deleted early
	PrefixItem        = 0x50 // + name
	PrefixItemOwner   = 0x51 // + text(owner) + name
	PrefixItemExpiry  = 0x52 // + time + name
	PrefixTaken       = 0x53 // + version, 8 bytes
	PrefixValueCount  = 0x54 // + namespace of items that are values
	PrefixDocument    = 0x60 // + name
	PrefixAudit       = 0x61 // + id, 8 bytes
	PrefixStoredKey   = 0x62 // + SHA-256 of the key; or nothing, for the nodes that know of such pairs
)

// In the list above, a length has 2 bytes. Times are milliseconds in 8 bytes. All numbers
// are big-endian. The name of an item is the length-prefixed namespace + the item's key.

const (
	idLen       = len(session.ID{})
	scopeLen    = 32
	timeLen     = 8
	eventKeyLen = 13
)

var (
	MetaStateKey = []byte{PrefixMeta, 's'}
	// MetaHashKey holds the state hash, which covers all other pairs of the table.
	MetaHashKey = []byte{PrefixMeta, 'h'}
	// MetaRestoreKey holds the state of the last restore.
	MetaRestoreKey = []byte{PrefixMeta, 'r'}
	// MetaBlindingKey holds the encrypted key with which the keys of values are blinded.
	MetaBlindingKey = []byte{PrefixMeta, 'v'}

	// IndexValue is the value of every index key. Only the keys of an index have a meaning.
	IndexValue = []byte{0xf5}
)

// ScatteredKey reports whether keys of this type arrive in random order and have small
// values: the indexes by user and the like. It is the value of storage.Options.Scattered.
func ScatteredKey(key []byte) bool {
	switch key[0] {
	case PrefixUser, PrefixTenant, PrefixSID, PrefixSubject, PrefixAccount, PrefixTally, PrefixIdempotency, PrefixItemOwner:
		return true
	}
	return false
}

func appendText(dst []byte, s string) []byte {
	return append(binary.BigEndian.AppendUint16(dst, uint16(len(s))), s...)
}

func appendTime(dst []byte, t session.Time) []byte {
	return binary.BigEndian.AppendUint64(dst, uint64(max(t, 0)))
}

// AppendComplement appends a session id with all bits inverted, so that newer sessions sort first.
func AppendComplement(dst []byte, id session.ID) []byte {
	for _, b := range id {
		dst = append(dst, ^b)
	}
	return dst
}

// IncarnationKey returns the key of the outcomes of the commands that one process has proposed.
func IncarnationKey(incarnation uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{PrefixIncarnation}, incarnation)
}

// SessionKey returns the key of a session.
func SessionKey(id session.ID) []byte { return AppendSessionKey(make([]byte, 0, 1+idLen), id) }

// AppendSessionKey appends the result of SessionKey.
func AppendSessionKey(dst []byte, id session.ID) []byte {
	return append(append(dst, PrefixSession), id[:]...)
}

// UserPrefix returns the prefix of the index keys of a user's sessions.
func UserPrefix(user string) []byte {
	return appendText(append(make([]byte, 0, 3+len(user)+idLen), PrefixUser), user)
}

// UserKey returns the key of a session in the index by user.
func UserKey(user string, id session.ID) []byte { return AppendComplement(UserPrefix(user), id) }

// TenantPrefix returns the prefix of the index keys of a tenant's sessions.
func TenantPrefix(tenant string) []byte {
	return appendText(append(make([]byte, 0, 3+len(tenant)+idLen), PrefixTenant), tenant)
}

// TenantKey returns the key of a session in the index by tenant.
func TenantKey(tenant string, id session.ID) []byte {
	return AppendComplement(TenantPrefix(tenant), id)
}

// ParseTenant returns the tenant of a key in the index by tenant.
func ParseTenant(key []byte) string { return string(key[3 : 3+binary.BigEndian.Uint16(key[1:])]) }

// TenantFrom returns where the tenants begin whose ids have the given length and are not less than the text.
func TenantFrom(length int, text string) []byte {
	return append(binary.BigEndian.AppendUint16([]byte{PrefixTenant}, uint16(length)), text...)
}

// IssuerPrefix returns the prefix of the keys of an issuer's sessions in the index by sid
// (PrefixSID) or by subject (PrefixSubject).
func IssuerPrefix(index byte, issuer string) []byte { return appendText([]byte{index}, issuer) }

// sidPrefix returns the prefix of the index keys of the sessions with this sid.
func sidPrefix(issuer, sid string) []byte {
	return appendText(IssuerPrefix(PrefixSID, issuer), sid)
}

func sidKey(issuer, sid string, id session.ID) []byte {
	return append(sidPrefix(issuer, sid), id[:]...)
}

// subjectPrefix returns the prefix of the index keys of a subject's sessions.
func subjectPrefix(issuer, subject string) []byte {
	return appendText(IssuerPrefix(PrefixSubject, issuer), subject)
}

func subjectKey(issuer, subject string, id session.ID) []byte {
	return append(subjectPrefix(issuer, subject), id[:]...)
}

// QueueKey returns a key of a time-ordered index. The argument "tail" identifies the
// session or other thing that is due at that time.
func QueueKey[T ~[]byte | ~string](prefix byte, at session.Time, tail T) []byte {
	return append(appendTime(append(make([]byte, 0, 1+timeLen+len(tail)), prefix), at), tail...)
}

func expiryKey(at session.Time, id session.ID) []byte { return QueueKey(PrefixExpiry, at, id[:]) }

// GraceKey returns the key of a session in the index of grace periods.
func GraceKey(at session.Time, id session.ID) []byte { return QueueKey(PrefixGrace, at, id[:]) }

// OperationKey returns the key of a bulk change.
func OperationKey(number uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{PrefixOperation}, number)
}

// OperationNumber returns the number of the bulk change with this key, or with this key of its
// progress.
func OperationNumber(key []byte) uint64 { return binary.BigEndian.Uint64(key[1:]) }

// ProgressKey returns the key for the progress of a bulk change.
func ProgressKey(number uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{PrefixProgress}, number)
}

// AccountKey returns the key of the record about a user.
func AccountKey(user string) []byte { return AppendAccountKey(make([]byte, 0, 1+len(user)), user) }

// AppendAccountKey appends the result of AccountKey.
func AppendAccountKey(dst []byte, user string) []byte {
	return append(append(dst, PrefixAccount), user...)
}

// NotBeforeKey returns the key of a user in the index of "log out everywhere" times that must be
// deleted.
func NotBeforeKey(until session.Time, user string) []byte {
	return QueueKey(PrefixNotBefore, until, user)
}

// CutoffKey returns the key of the time at which an operator last logged out everyone in a tenant, or in the cluster if the
// tenant is empty. Login JWTs from that time or before are rejected.
func CutoffKey(tenant string) []byte { return append([]byte{PrefixCutoff}, tenant...) }

// EncodeCutoff encodes the value of a CutoffKey.
func EncodeCutoff(at session.Time) []byte {
	f := writeForm(nil)
	f.time(1, &at)
	return f.encoded()
}

// DecodeCutoff returns the argument of EncodeCutoff.
func DecodeCutoff(raw []byte) (at session.Time, err error) {
	f := readForm(raw)
	if f.time(1, &at); f.end() != nil || at <= 0 {
		return 0, fmt.Errorf("cutoff: %w", errMalformed)
	}
	return at, nil
}

// EventKey returns the key of an event. Events sort in the order in which they happened.
func EventKey(id session.EventID) []byte {
	key := binary.BigEndian.AppendUint64(append(make([]byte, 0, eventKeyLen), PrefixEvent), id.Index)
	return binary.BigEndian.AppendUint32(key, id.Ordinal)
}

// ParseEventKey returns the argument of EventKey.
func ParseEventKey(key []byte) session.EventID {
	return session.EventID{Index: binary.BigEndian.Uint64(key[1:]), Ordinal: binary.BigEndian.Uint32(key[9:])}
}

// IdempotencyKey returns the key of the outcome of a request with an Idempotency-Key.
func IdempotencyKey(scope [32]byte) []byte {
	return append([]byte{PrefixIdempotency}, scope[:]...)
}

// ForgetKey returns the key of that outcome in the index of outcomes that must be deleted.
func ForgetKey(at session.Time, scope [32]byte) []byte {
	return QueueKey(PrefixForget, at, scope[:])
}

// LogoutEndKey returns the key that a provider's logout has instead of its ForgetKey, once there were
// too many idempotency keys.
func LogoutEndKey(at session.Time, scope [32]byte) []byte {
	return QueueKey(PrefixLogoutEnd, at, scope[:])
}

// ItemName returns the name of an item: the length-prefixed namespace, followed by the
// argument "key". Without a key, it returns the common beginning of all names in the
// namespace.
func ItemName(namespace, key string) string { return string(appendText(nil, namespace)) + key }

// ParseItemName returns the name of the item that is stored under this key.
func ParseItemName(key []byte) (session.ItemName, bool) {
	if len(key) < 3 || len(key) < 3+int(binary.BigEndian.Uint16(key[1:])) {
		return session.ItemName{}, false
	}
	end := 3 + int(binary.BigEndian.Uint16(key[1:]))
	return session.ItemName{Namespace: string(key[3:end]), Key: string(key[end:])}, true
}

// ItemKey returns the key of an item. The argument is the result of ItemName.
func ItemKey(name string) []byte { return append([]byte{PrefixItem}, name...) }

// OwnerKey returns the key of an item in the index by owner. If the argument "name" is
// only the beginning of an item's name, the result is a prefix of several keys.
func OwnerKey(owner, name string) []byte {
	return append(appendText([]byte{PrefixItemOwner}, owner), name...)
}

// TakenKey returns the key of the copy of a taken item.
func TakenKey(version uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{PrefixTaken}, version)
}

// ValueCountKey returns the key of the number of values in a namespace of items.
func ValueCountKey(namespace string) []byte { return append([]byte{PrefixValueCount}, namespace...) }

// PrefixEnd returns the first key after all keys with this prefix.
func PrefixEnd(prefix []byte) []byte {
	end := append([]byte(nil), prefix...)
	for i := len(end) - 1; i >= 0; i-- {
		if end[i]++; end[i] != 0 {
			return end[:i+1]
		}
	}
	return nil
}

// DueEnd returns the end of a key range in a time-ordered index. The range holds all keys
// with the time "now" or an earlier one.
func DueEnd(prefix byte, now session.Time) []byte { return appendTime([]byte{prefix}, now+1) }

// TailID returns the session id at the end of a key.
func TailID(key []byte) session.ID { return session.ID(key[len(key)-idLen:]) }

// TailComplement returns a session id that is stored at the end of a key with all bits
// inverted.
func TailComplement(key []byte) session.ID {
	id := TailID(key)
	for i := range id {
		id[i] = ^id[i]
	}
	return id
}

// KeyTime returns the time of a key in a time-ordered index.
func KeyTime(key []byte) session.Time { return session.Time(binary.BigEndian.Uint64(key[1:])) }

// KeyTail returns what follows the time in such a key, for example a session id.
func KeyTail(key []byte) []byte { return key[1+timeLen:] }

var errHashPair = errors.New("the pair that holds the state hash is malformed")

// EncodeHash encodes the state hash, and the index of the entry after which it was computed.
func EncodeHash(index, hash uint64) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(make([]byte, 0, 16), index), hash)
}

// DecodeHash returns the arguments of EncodeHash.
func DecodeHash(raw []byte) (index, hash uint64, err error) {
	if len(raw) != 16 {
		return 0, 0, errHashPair
	}
	return binary.BigEndian.Uint64(raw), binary.BigEndian.Uint64(raw[8:]), nil
}

// PairHash returns the share of one pair in the state hash. It is the xxHash64 of the
// key's length, the key and the value. The state hash is the sum of all shares, so it
// does not depend on the order of the writes.
func PairHash(key, value []byte) uint64 {
	var length [4]byte
	binary.BigEndian.PutUint32(length[:], uint32(len(key)))
	var d xxhash.Digest
	d.Reset()
	_, _ = d.Write(length[:])
	_, _ = d.Write(key)
	_, _ = d.Write(value)
	return d.Sum64()
}

// IndexKeys yields all index keys of a session.
func IndexKeys(rec *SessionRecord) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		_ = yield(expiryKey(rec.QueuedAt, rec.ID)) &&
			(rec.Rotation.GraceUntil == 0 || yield(GraceKey(rec.Rotation.GraceUntil, rec.ID))) &&
			(rec.UserID == "" || yield(UserKey(rec.UserID, rec.ID))) &&
			(rec.TenantID == "" || yield(TenantKey(rec.TenantID, rec.ID))) &&
			eachLoginKey(rec, yield)
	}
}

// LoginKeys yields the keys of a session in the indexes by login.
func LoginKeys(rec *SessionRecord) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) { eachLoginKey(rec, yield) }
}

func eachLoginKey(rec *SessionRecord, yield func([]byte) bool) bool {
	a := &rec.Auth
	return (a.SID == "" || yield(sidKey(a.Issuer, a.SID, rec.ID))) &&
		(a.Subject == "" || yield(subjectKey(a.Issuer, a.Subject, rec.ID)))
}

// IndexKeys yields the item's keys in the expiry index and in the index by owner.
func (i *ItemRecord) IndexKeys(name string) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		_ = yield(QueueKey(PrefixItemExpiry, i.QueuedAt, name)) && (i.Owner == "" || yield(OwnerKey(i.Owner, name)))
	}
}
