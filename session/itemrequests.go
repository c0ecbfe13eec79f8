package session

import (
	"time"
)

// WriteItem has the fields that all writes to one item share.
type WriteItem struct {
	Actor       Actor // must have a service key
	Name        ItemName
	If          Condition
	Idempotency *Idempotency
}

// PutItem creates an item or replaces it completely.
type PutItem struct {
	WriteItem
	Content
	Login *ItemLogin // nil unless the item is to be linked to a session
}

// PutResult is the result for one item of a request that puts several.
type PutResult struct {
	View ItemView
	Err  error
}

// TouchItem sets a new TTL for an item and leaves its value unchanged.
type TouchItem struct {
	WriteItem
	TTL time.Duration
}

// IncrementItem adds By to an item whose value is an integer. If the item does not exist,
// it creates one with Owner, TTL and the value By.
type IncrementItem struct {
	WriteItem
	By    int64
	Owner string
	TTL   time.Duration
}

// ItemView is the state of an item on one node. Now and Index say at which time and at
// which log index it had this state. The response to a write may omit the value.
type ItemView struct {
	Item  Item
	New   bool // the put has created the item, or the adoption its session
	Moved bool // the put has continued the session that ItemLogin.Session names
	Now   Time
	Index Index
}

// ListItems requests the keys of live items of a namespace in ascending order. If Owner
// is set, only the items of that owner are listed. A Limit of 0 means DefaultListLimit;
// the maximum is MaxListLimit.
type ListItems struct {
	Namespace   string
	Owner       string
	Limit       int
	Cursor      string // only keys after this one
	Values      bool   // also return the items
	Consistency Consistency
}

// ItemPage is the result of ListItems. To request the next page, set ListItems.Cursor to
// the value of Next. On the last page, Next is empty.
type ItemPage struct {
	Keys  []string
	Items []Item // with ListItems.Values, the item of each key
	Now   Time
	Next  string
	Index Index
}

// DeleteItems deletes all items of an owner in a namespace.
type DeleteItems struct {
	Actor       Actor
	Namespace   string
	Owner       string
	Idempotency *Idempotency
}
