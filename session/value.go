package session

import (
	"slices"
	"time"
)

// A Value is what a client of the Redis port stores under a key: a string, a hash, or a set. The
// cluster stores it as an item, in a namespace that the HTTP interface cannot name.
type Value struct {
	Kind   ValueKind
	Data   []byte       // of a string; never modified in place
	Fields []ValueField // of a hash, or the members of a set without data; in ascending order of their names
	// ExpiresAt is 0 if the value never expires.
	ExpiresAt Time
	// Revision changes with each change of the value or its expiry, and is unique in the
	// cluster. It is 0 if there is no value.
	Revision uint64
	// Emptied marks a FinallyDeleted value that revoke-all deleted along with its whole namespace. The state machine
	// can't match blinded keys against patterns, so it blocks a later write only if that write has ValueOp.Guarded set.
	Emptied bool
	// Omitted counts the bytes of a string, or the fields, that a read has left out; see ValuePart.
	Omitted int
}

// Len returns the length of a string, or the number of fields or members.
func (v *Value) Len() int { return len(v.Data) + len(v.Fields) + v.Omitted }

// ValueKind is the type of a value. Kinds are stored and append-only.
type ValueKind uint8

const (
	NoValue     ValueKind = 0 // there is no such key
	StringValue ValueKind = 1
	HashValue   ValueKind = 2
	// FinallyDeleted is what a final deletion leaves; see ValueOp.Final. Readers see NoValue.
	FinallyDeleted ValueKind = 3
	MembersValue   ValueKind = 4 // a set, from feature level 6
)

// Conflicts reports whether a command for the wanted kind finds a value of another kind. A missing value fits every command.
func (k ValueKind) Conflicts(wanted ValueKind) bool { return k != NoValue && k != wanted }

// ValueField is a field of a hash.
type ValueField struct {
	Name string
	Data []byte
}

// Limits of values.
const (
	MaxValueKeyBytes = 1 << 10
	MaxValueBytes    = 512 << 10 // of a string, or of all fields of a hash with their names
	MaxValueFields   = 4096      // of a hash, and of all operations in one ChangeValues
	// MaxValueChangeBytes limits all keys, field names and data in one ChangeValues. The largest value fits with a key that
	// occurs four times, in conditions and operations.
	MaxValueChangeBytes = MaxValueBytes + 4*MaxValueKeyBytes
	MaxValueOps         = 1024 // in one ChangeValues; it may have as many guards
	MaxValueReads       = 1024 // keys in one ReadValues
	// MaxValueReadBytes limits the memory for the values of a ReadValues that has a Limit; see ReadSize.
	MaxValueReadBytes = 64 << 20
)

// ErrReadTooLarge is the error of a read that exceeds its Limit. Compare it with ==, because errors.Is compares only codes.
var ErrReadTooLarge = ErrPayloadTooLarge.With("a transaction or script can read at most 64 MiB of values, so use fewer keys")

// ReadSize returns about how much memory a decoded value takes.
func (v *Value) ReadSize() int { return v.Size() + 64*len(v.Fields) }

// ValuePart says what to read of a value, besides its kind, expiry, revision, and length.
type ValuePart struct {
	Whole           ValueKinds   // a value of these kinds is read completely
	Fields, Members []ValueField // otherwise, only those with these names are read of a hash or a set
}

// ValueKinds is a set of kinds.
type ValueKinds uint8

// Sets of kinds.
const (
	Strings  ValueKinds = 1 << StringValue
	Hashes   ValueKinds = 1 << HashValue
	Sets     ValueKinds = 1 << MembersValue
	AllKinds            = Strings | Hashes | Sets
)

// Has reports whether the set contains a kind.
func (s ValueKinds) Has(k ValueKind) bool { return s&(1<<k) != 0 }

// ReadValues requests the values of several keys, all from the same state.
type ReadValues struct {
	Namespace string
	Keys      []string    // a repeated key is read and decoded again
	Parts     []ValuePart // one for each key; nil reads whole values
	// Limit, unless it's 0, makes the read fail with ErrReadTooLarge if the values' ReadSize is larger.
	Limit int
	// Strong requires that the response includes every write that was acknowledged before.
	// Without it, only those that this node has acknowledged are certain to be included.
	Strong bool
	// Hint asks for what this node's copy says, at once and without a confirmation, even if the
	// copy is outdated. The caller only decides with it which request to make next.
	Hint bool
}

// ValuesRead is the result of ReadValues. Values has the order of the keys. An expired
// value counts as none. Now is the time by which expiries are judged.
type ValuesRead struct {
	Values []Value
	Now    Time
}

// ValueOpKind says what a ValueOp does. Kinds are stored in the log and append-only.
type ValueOpKind uint8

const (
	// SetValue replaces the value by the string Data. The result is 1.
	SetValue ValueOpKind = 1
	// SetFields sets fields of a hash, and creates the hash if there is none. The result is
	// the number of fields that are new.
	SetFields ValueOpKind = 2
	// AddToValue adds By to an integer, which is a string, or to the only field in Fields, of
	// a hash. What does not exist counts as 0. The result is the sum. Expiry applies only to a
	// value that the operation creates.
	AddToValue ValueOpKind = 3
	// ExpireValue changes only the expiry. If the new expiry is in the past, it deletes the
	// value. The result is 1, or 0 if there is no value or the condition does not hold.
	ExpireValue ValueOpKind = 4
	// DeleteValue deletes the value. The result is 1, or 0 if there was none.
	DeleteValue ValueOpKind = 5
	// DeleteFields deletes the named fields of a hash, and the hash with its last field. The
	// result is the number of fields that existed.
	DeleteFields ValueOpKind = 6
	// PutValue replaces the value by the hash Fields, or by the string Data if Fields is nil.
	// Unlike SetValue, it is not stopped by Final, because it renames values or copies them
	// from a Redis server. The result is 1.
	PutValue ValueOpKind = 7
	// AddMembers, RemoveMembers, and PutMembers do for a set what SetFields, DeleteFields, and PutValue do for a hash. The members
	// are the names of Fields.
	AddMembers    ValueOpKind = 8
	RemoveMembers ValueOpKind = 9
	PutMembers    ValueOpKind = 10
)

// OnMembers reports whether an operation of this kind is for sets.
func (k ValueOpKind) OnMembers() bool { return k >= AddMembers }

// Puts reports whether an operation of this kind replaces a whole value, also after a final deletion.
func (k ValueOpKind) Puts() bool { return k == PutValue || k == PutMembers }

// container returns the kind of value whose fields an operation of this kind changes.
func (k ValueOpKind) container() ValueKind {
	if k.OnMembers() {
		return MembersValue
	}
	return HashValue
}

// Creates reports whether an operation of this kind can create a value.
func (k ValueOpKind) Creates() bool {
	return k == SetValue || k == SetFields || k == AddToValue || k == AddMembers || k.Puts()
}

// ValuesGrow reports whether one of the operations can increase the amount of stored data.
func ValuesGrow(ops []ValueOp) bool {
	return slices.ContainsFunc(ops, func(op ValueOp) bool { return op.Kind.Creates() })
}

// ValueOp changes one value. If its condition does not hold, the result is 0 and nothing
// changes.
type ValueOp struct {
	Kind   ValueOpKind
	Key    string
	Data   []byte
	Fields []ValueField
	By     int64
	Expiry ValueExpiry // for SetValue, AddToValue, ExpireValue and PutValue
	If     ValueCondition
	// Final, in an operation that deletes the value, makes later SetValue, SetFields and
	// AddToValue of the key change nothing, although they report success. It ends when the
	// deleted value would have expired, but not before FinalDeleteKept and not after MaxTTL.
	Final bool
	// Guarded is set if deletions of this key are final.
	Guarded bool
	// Sealed is set if the members are those of Blinder.SealMembers, which are longer than what the limits apply to.
	Sealed bool
}

// FinalDeleteKept is how long a final deletion is remembered at least.
const FinalDeleteKept = time.Hour

// ValueExpiry says when a value expires after a change.
type ValueExpiry struct {
	Mode ValueExpiryMode
	TTL  time.Duration // for ExpiresAfter, in whole milliseconds
	At   Time          // for ExpiresAt
}

// ValueExpiryMode says what a change does to the expiry. Modes are stored in the log and
// append-only.
type ValueExpiryMode uint8

const (
	KeepsExpiry  ValueExpiryMode = 0 // the expiry stays; a new value never expires
	NeverExpires ValueExpiryMode = 1
	ExpiresAfter ValueExpiryMode = 2 // a TTL from the time of the log entry on
	ExpiresAt    ValueExpiryMode = 3 // a time
)

// ValueCondition is what must be true before an operation changes a value. Conditions are
// stored in the log and append-only.
type ValueCondition uint8

const (
	Always        ValueCondition = 0
	IfNoValue     ValueCondition = 1 // NX of SET; in SetFields it is about the only field, as in HSETNX
	IfValue       ValueCondition = 2 // XX of SET
	IfNeverExpire ValueCondition = 3 // NX of EXPIRE
	IfExpires     ValueCondition = 4 // XX of EXPIRE
	IfLater       ValueCondition = 5 // GT of EXPIRE; a value that never expires has the latest expiry
	IfEarlier     ValueCondition = 6 // LT of EXPIRE
)

// ValueGuard says which revision a value must have; 0 means that there must be none.
type ValueGuard struct {
	Key      string
	Revision uint64
}

// ChangeValues changes several values at once: all of its operations take effect in their
// order, or none does because a guard does not hold. An operation fails if the value is of
// the wrong kind, is not an integer, or would exceed a limit. The others take effect
// nevertheless, as in a transaction of Redis.
type ChangeValues struct {
	Namespace string
	Guards    []ValueGuard // if one does not hold, nothing changes, and the error is ErrVersionConflict
	Ops       []ValueOp
}

// ValueResult is the result of one operation.
type ValueResult struct {
	Fault  ValueFault
	Number int64 // see ValueOpKind
}

// ValueFault says why an operation has failed. Faults are stored and append-only.
type ValueFault uint8

const (
	NoFault        ValueFault = 0
	WrongKind      ValueFault = 1 // WRONGTYPE
	NotInteger     ValueFault = 2 // the value is not an integer or out of range
	NumberOverflow ValueFault = 3 // increment or decrement would overflow
	ValueTooLarge  ValueFault = 4
)

// ScanValues requests a page of the keys in a namespace, in an order that is the same on
// every node and reveals nothing about the keys. Cursor is 0 for the first page.
type ScanValues struct {
	Namespace string
	Cursor    uint64
	Limit     int // of the keys that are read, not of those that are returned; default 10, at most 1000
	Strong    bool
}

// ValuesScanned is the result of ScanValues. Next is 0 after the last page.
type ValuesScanned struct {
	Keys []ScannedValue
	Next uint64
}

// ScannedValue is a key with the kind of its value.
type ScannedValue struct {
	Key  string
	Kind ValueKind
}
