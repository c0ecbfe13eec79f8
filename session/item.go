package session

import (
	"bytes"
	"cmp"
	"strconv"
	"time"
)

// Item is a value that a web framework stores under a key of its choice, such as the
// session data of Django. It expires at ExpiresAt. Reading an item does not extend its
// life.
type Item struct {
	Value       []byte // at most MaxItemBytes; never modified in place
	ContentType string // as the client sent it; may be empty
	Owner       string // all items of one owner can be listed or deleted together; may be empty
	// Version changes with each change of the value, and is unique in the cluster. If an
	// item is deleted and created again, it never has one of its old versions.
	Version   uint64
	ExpiresAt Time
	Session   ID // the session that is linked to the item, or zero
}

// ItemName identifies an item: a key within a namespace.
type ItemName struct{ Namespace, Key string }

// Content holds the fields of an item that a put sets.
type Content struct {
	Value       []byte
	ContentType string
	Owner       string
	TTL         time.Duration
}

// NewItem returns an item that is created at the given time. Its version is not set. The
// error is ErrPayloadTooLarge if the value is too large, and ErrInvalidRequest if another
// field is not valid.
func NewItem(c Content, at Time) (Item, error) {
	if len(c.Value) > MaxItemBytes {
		return Item{}, ItemTooLarge(len(c.Value), MaxItemBytes)
	}
	err := cmp.Or(ValidOwner(c.Owner), validName("Content-Type", c.ContentType, MaxContentTypeBytes), ValidTTL(c.TTL))
	if err != nil {
		return Item{}, err
	}
	return Item{Value: c.Value, ContentType: c.ContentType, Owner: c.Owner, ExpiresAt: at.Add(c.TTL)}, nil
}

// ItemTooLarge returns the error for a value that exceeds a limit.
func ItemTooLarge(size, limit int) error {
	return ErrPayloadTooLarge.With("an item has %d bytes; the limit is %d", size, limit)
}

// NewCounter returns a new item with the value 0, to which Incremented can add.
func NewCounter(owner string, ttl time.Duration, at Time) (Item, error) {
	return NewItem(Content{Value: []byte("0"), ContentType: "application/json", Owner: owner, TTL: ttl}, at)
}

// LiveAt reports whether the item has not expired at the given time.
func (i *Item) LiveAt(now Time) bool { return now < i.ExpiresAt }

// Extended returns the item with a new TTL that begins at the given time.
func (i Item) Extended(ttl time.Duration, at Time) (Item, error) {
	if err := ValidTTL(ttl); err != nil {
		return i, err
	}
	i.ExpiresAt = at.Add(ttl)
	return i, nil
}

// Incremented adds a number to the value of the item, which must be a decimal integer. It
// returns the changed item and the sum. The expiry does not change.
func (i Item) Incremented(by int64) (Item, int64, error) {
	n, err := strconv.ParseInt(string(i.Value), 10, 64)
	if err != nil || strconv.FormatInt(n, 10) != string(i.Value) || !countable(n) {
		return i, 0, ErrInvalidRequest.With("the item's value is not a whole number, so it cannot be incremented")
	}
	if n += by; !countable(by) || !countable(n) {
		return i, 0, ErrInvalidRequest.With("a count must be between -%d and %d", MaxCount, MaxCount)
	}
	i.Value = strconv.AppendInt(nil, n, 10)
	return i, n, nil
}

func countable(n int64) bool { return -MaxCount <= n && n <= MaxCount }

// Restored returns the item with the value and the content type of its copy in an
// archive, and reports whether that changed anything. The expiry and the owner stay as
// they are.
func (i Item) Restored(from *Item) (Item, bool) {
	if bytes.Equal(i.Value, from.Value) && i.ContentType == from.ContentType {
		return i, false
	}
	i.Value, i.ContentType = from.Value, from.ContentType
	return i, true
}

// Condition is what must be true of an item before a write changes it, as in the
// headers If-Match and If-None-Match (RFC 9110, section 13.1). The zero Condition
// is always true.
type Condition struct {
	Absent  bool   // the item does not exist
	Present bool   // the item exists
	Version uint64 // the item has this version; 0 means any
}

// Holds reports whether the condition is true of an item with this version. Version 0
// means that there is no item.
func (c Condition) Holds(version uint64) bool {
	return !(c.Absent && version != 0) && !(c.Present && version == 0) && (c.Version == 0 || c.Version == version)
}

// ValidItemName returns an error if n cannot be the name of an item.
func ValidItemName(n ItemName) error {
	if err := ValidNamespace(n.Namespace); err != nil {
		return err
	}
	switch n.Key {
	case "":
		return ErrInvalidRequest.With("an item needs a key")
	case ".", "..":
		return ErrInvalidRequest.With("the key %q is not allowed, because many clients and proxies remove it from the path: choose another", n.Key)
	}
	return validName("the key", n.Key, MaxItemKeyBytes)
}

// ValidNamespace returns an error if s cannot be a namespace.
func ValidNamespace(s string) error {
	valid := s != "" && len(s) <= MaxNamespaceBytes
	for i := range len(s) {
		switch c := s[i]; {
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9':
		case i == 0, c != '.' && c != '_' && c != '-':
			valid = false
		}
	}
	if !valid {
		return ErrInvalidRequest.With("a namespace is 1 to %d of A-Z a-z 0-9 . _ -, and begins with a letter or a digit", MaxNamespaceBytes)
	}
	return nil
}

// ValidOwner returns an error if s cannot be the owner of an item. An empty owner
// is valid.
func ValidOwner(s string) error { return validName("the owner", s, MaxOwnerBytes) }

// ValidTTL returns an error if d is not between MinTTL and MaxTTL.
func ValidTTL(d time.Duration) error {
	if d < MinTTL || d > MaxTTL {
		return ErrInvalidRequest.With("an item lives for %d to %d seconds", MinTTL/time.Second, MaxTTL/time.Second)
	}
	return nil
}
