package format

import (
	"fmt"
	"time"

	"github.com/holdfastdb/holdfast/session"
)

// ItemRecord is an item as the table stores it.
type ItemRecord struct {
	session.Item
	// QueuedAt is the time in the item's key in the expiry index. The item may expire later,
	// but never earlier, so the sweep cannot miss it.
	QueuedAt session.Time
	// Born is the version with which the item was created. If an item is deleted and
	// created again with the same name, the new item has another value here. A restore
	// does not change this field.
	Born uint64

	// The following fields are set only in items that are values of the Redis port.
	Kind    session.ValueKind
	Sealed  []byte // the encrypted key of the value; see session.Blinder
	Emptied bool   // see session.Value

	// TakenFrom is the namespace in the copy of a taken item. It's empty before level 7.
	TakenFrom string
}

func (i *ItemRecord) fields(f *form) {
	f.uint(1, &i.Version)
	f.time(2, &i.ExpiresAt)
	f.time(3, &i.QueuedAt)
	f.text(4, &i.Owner)
	f.text(5, &i.ContentType)
	f.bytes(6, &i.Value)
	f.uint(7, &i.Born)
	small(f, 8, &i.Kind)
	f.bytes(9, &i.Sealed)
	f.bool(10, &i.Emptied)
	f.text(11, &i.TakenFrom)
	f.id(12, &i.Session)
}

// EncodeItem encodes an item. The name is only in the key.
func EncodeItem(i *ItemRecord) []byte {
	f := writeForm(make([]byte, 0, 80+len(i.Owner)+len(i.ContentType)+len(i.Value)+len(i.Sealed)))
	i.fields(&f)
	return f.encoded()
}

// DecodeItem decodes an item. The item's value points into raw and must not be changed.
func DecodeItem(raw []byte) (i ItemRecord, err error) {
	f := readForm(raw)
	if i.fields(&f); f.end() != nil {
		return ItemRecord{}, fmt.Errorf("item: %w", errMalformed)
	}
	return i, nil
}

// ItemBody is the body of all commands for items. Key is empty in a command for all
// items of an owner.
type ItemBody struct {
	Namespace   string
	Key         string
	Owner       string
	Value       []byte
	ContentType string
	TTLMillis   int64
	By          int64
	IfAbsent    bool
	IfPresent   bool
	IfVersion   uint64
	// Counted is used by version 2 of CmdDeleteItems. It is how many items the proposing
	// node has counted. If the items are too many for one entry, the reply contains this
	// number.
	Counted uint64
	// These fields are used by CmdLinkItem, and by version 2 of CmdPutItem. Login describes the session to create if the item has
	// none for that user. Replaces is the key whose session moves to this item.
	Login    *CreateBody
	Replaces string
	// These fields are used by version 3 of CmdPutItem, and the second also by version 2 of CmdLinkItem. Continues is the session
	// that Replaces had. HasProfile says that Login.Profile replaces the session's.
	Continues  session.ID
	HasProfile bool
}

func (b *ItemBody) fields(f *form) {
	f.always().text(1, &b.Namespace)
	f.text(2, &b.Key)
	f.text(3, &b.Owner)
	f.bytes(4, &b.Value)
	f.text(5, &b.ContentType)
	f.int(6, &b.TTLMillis)
	f.int(7, &b.By)
	f.bool(8, &b.IfAbsent)
	f.bool(9, &b.IfPresent)
	f.uint(10, &b.IfVersion)
	f.uint(11, &b.Counted)
	if login, ok := f.open(12, b.Login != nil); ok {
		if f.reads {
			b.Login = &CreateBody{}
		}
		b.Login.fields(&login)
		f.close(&login)
	}
	f.text(13, &b.Replaces)
	f.id(14, &b.Continues)
	f.bool(15, &b.HasProfile)
}

// TTL returns the item's time to live.
func (b *ItemBody) TTL() time.Duration { return time.Duration(b.TTLMillis) * time.Millisecond }
