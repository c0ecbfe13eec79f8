package fsm

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// maxValueWork limits the work of one log entry for values and large items. It is measured in bytes that are
// read or written, so that the largest entry takes about 20 ms. A field of a hash counts as
// fieldWork bytes in addition.
const (
	maxValueWork = 16 << 20
	fieldWork    = 64
)

var (
	errValueOther  = session.ErrVersionConflict.With("a value has changed since it was read: read it and try again")
	errValuesLarge = session.ErrPayloadTooLarge.With("the values that this command changes are too large for one command: change fewer of them at once")
	errEntryFull   = session.ErrOverloaded.With("other changes of large values came first: try again")
)

// chargeItem subtracts a large item's size from the entry's budget (maxValueWork), and reports whether it did. Small items are free,
// because even an entry with the maximum of 512 commands can't exceed the budget with them.
func (e *entry) chargeItem(h *storedItem) bool {
	if len(h.raw) <= maxValueWork/512 || !e.reached(format.LevelOutages) {
		return false
	}
	e.valueWork -= len(h.raw)
	return true
}

// full reports whether earlier commands in this log entry have used up its budget (maxValueWork).
func (e *entry) full() bool { return e.valueWork < 0 && e.reached(format.LevelOutages) }

// valueChange executes one command that changes values. It stores nothing before all
// operations have been executed.
type valueChange struct {
	*entry
	namespace string // of the items
	values    map[session.BlindedKey]*changingValue
	order     []*changingValue // in the order in which they were read
	work      int
	knowsSets bool // from version 2 of the command
}

type changingValue struct {
	session.Value
	stored  *storedItem
	born    uint64 // of the item; 0 if the value did not exist, or was deleted by this command
	sealed  []byte
	changed bool
}

// changeValues executes the operations of a command in their order. If one of its guards does
// not hold, it changes nothing.
func (e *entry) changeValues(env *format.Envelope) format.Reply {
	b := bodyOf[format.ChangeValuesBody](e, env)
	c := valueChange{entry: e, namespace: b.Namespace, knowsSets: env.Version > format.FirstVersion, values: make(map[session.BlindedKey]*changingValue, len(b.Ops))}
	results, err := c.execute(&b)
	if err != nil {
		return rejectError(err)
	}
	c.store()
	return format.ResultsReply(results)
}

func (c *valueChange) execute(b *format.ChangeValuesBody) ([]session.ValueResult, error) {
	for i := range b.Guards {
		v, err := c.value(b.Guards[i].Key)
		if err != nil {
			return nil, err
		}
		if v.Revision != b.Guards[i].Revision {
			return nil, errValueOther
		}
	}
	results := make([]session.ValueResult, len(b.Ops))
	for i := range b.Ops {
		v, err := c.value(b.Ops[i].Key)
		if err == nil {
			results[i], err = c.change(v, &b.Ops[i])
		}
		if err != nil {
			return nil, err
		}
	}
	for _, v := range c.order {
		if v.changed {
			if err := c.spend(v.Size()); err != nil {
				return nil, err
			}
		}
	}
	return results, nil
}

// value returns a value with the changes that earlier operations of this command have made.
func (c *valueChange) value(key session.BlindedKey) (*changingValue, error) {
	if v := c.values[key]; v != nil {
		return v, nil
	}
	if err := c.spend(0); err != nil {
		return nil, err
	}
	v := &changingValue{stored: c.item(format.ItemName(c.namespace, string(key[:])))}
	var err error
	if v.Value, err = v.stored.DecodeValue(); err != nil {
		panic(fmt.Sprintf("fsm: %x: %v", v.stored.name, err))
	}
	if v.sealed = v.stored.Sealed; !v.LiveAt(c.now) {
		v.Value = session.Value{}
	}
	if v.Kind == session.FinallyDeleted {
		v.Revision = 0
	}
	if format.IsValue(v.Kind) {
		v.born = v.stored.Born
	}
	c.values[key] = v
	c.order = append(c.order, v)
	return v, c.spend(len(v.stored.raw) + fieldWork*len(v.Fields))
}

// spend adds to the work of this command and of its entry. It returns an error if either of
// them is too much.
func (c *valueChange) spend(work int) error {
	c.work += work
	c.valueWork -= work
	switch {
	case c.work > c.m.Limits.ValueWork:
		return errValuesLarge
	case c.valueWork < 0:
		return errEntryFull
	}
	return nil
}

func (c *valueChange) change(v *changingValue, o *format.ValueOp) (session.ValueResult, error) {
	op := session.ValueOp{
		Kind: session.ValueOpKind(o.Kind), Data: o.Data, By: o.By, If: session.ValueCondition(o.If), Final: o.Final, Guarded: o.Guarded,
		Expiry: session.ValueExpiry{Mode: session.ValueExpiryMode(o.ExpiryMode)},
	}
	switch op.Expiry.Mode {
	case session.ExpiresAfter:
		op.Expiry.TTL = time.Duration(o.Expiry) * time.Millisecond
	case session.ExpiresAt:
		op.Expiry.At = session.Time(o.Expiry)
	}
	if len(o.Fields) > 0 {
		var err error
		if op.Fields, err = format.DecodeValueFields(o.Fields); err != nil {
			return session.ValueResult{}, session.ErrInvalidRequest
		}
	}
	if op.Sealed = op.Kind.OnMembers(); op.Sealed && !c.knowsSets {
		return session.ValueResult{}, nil // as for any unknown kind
	}
	result, changed := v.Change(&op, c.now)
	if !changed {
		return result, nil
	}
	v.changed = true
	if len(v.sealed) == 0 {
		v.sealed = o.Sealed
	}
	if !format.IsValue(v.Kind) {
		v.born = 0
	}
	return result, nil
}

func (c *valueChange) store() {
	for _, v := range c.order {
		switch {
		case !v.changed:
		case v.Kind != session.NoValue:
			next := format.ItemRecord{Born: v.born, Sealed: v.sealed}
			next.SetValue(&v.Value)
			next.Version = c.nextItemVersion()
			c.saveItem(v.stored, next)
		case v.stored.raw != nil:
			c.removeItem(v.stored)
		}
	}
}

// flushValues deletes all values of a namespace at once. Readers do not see them any more, and
// later entries remove them from the table. The count of the reply is their number.
func (e *entry) flushValues(env *format.Envelope) format.Reply {
	b := bodyOf[format.FlushValuesBody](e, env)
	return countReply(e.emptyNamespace(b.Namespace, false))
}

// emptyNamespace deletes all items of a namespace, and returns how many of them were values. If "final" is
// set, each value leaves the mark of a final deletion.
func (e *entry) emptyNamespace(namespace string, final bool) (values uint64) {
	prefix := format.ValuePrefix(namespace)
	if len(e.scanKeys(prefix, format.PrefixEnd(prefix), 1)) == 0 {
		return 0
	}
	for _, o := range e.m.ops.All() {
		if o.Kind == format.OperationDelete && o.Owner == "" && o.Namespace == namespace && o.Until == 0 && (final || !o.MakesFinal) {
			e.dropOperation(o) // the new bulk change includes it
		}
	}
	e.beginOperation(format.Operation{
		Kind: format.OperationDelete, Scope: format.Scope{Namespace: namespace}, Version: e.nextItemVersion(),
		KeepsFinal: e.reached(format.LevelRetention), MakesFinal: final,
	})
	count := e.valueCount(namespace)
	values = count.n
	count.set(0)
	return values
}

// removeEmptied removes an item that a bulk change has deleted, and returns what is left of it.
func (e *entry) removeEmptied(h *storedItem, o *format.Operation) *storedItem {
	h.Kind = session.NoValue // the number of values excludes it already
	mark, marked := finalMark(&h.ItemRecord, o, e.now)
	if !marked {
		e.endItemFor(h, o)
		return &storedItem{name: h.name}
	}
	e.saveItem(h, mark)
	return e.item(h.name)
}

// finalMark returns the mark of a final deletion that a bulk change leaves of an item, if it leaves one.
func finalMark(is *format.ItemRecord, o *format.Operation, now session.Time) (next format.ItemRecord, marked bool) {
	mark := (&session.Value{ExpiresAt: is.ExpiresAt}).AfterFinalDelete(o.At)
	if !o.MakesFinal || !is.LiveAt(o.At) || !mark.LiveAt(now) {
		return next, false
	}
	mark.Emptied = true
	next = format.ItemRecord{Born: is.Born, Sealed: is.Sealed}
	next.SetValue(&mark)
	next.Version = is.Version
	return next, true
}

// valueCount is the number of values in one namespace. It includes expired values that no
// sweep has removed yet. An entry reads it once, and stores it at its end.
type valueCount struct {
	n       uint64
	stored  []byte // nil if the table holds no number, which means 0
	changed bool
}

func (c *valueCount) set(n uint64) { c.n, c.changed = n, true }

// valueCount returns the number of values in a namespace, which the caller may change.
func (e *entry) valueCount(namespace string) *valueCount {
	if c := e.valueCounts[namespace]; c != nil {
		return c
	}
	c := &valueCount{}
	if raw, ok := e.get(format.ValueCountKey(namespace)); ok {
		var err error
		if c.n, err = format.DecodeValueCount(raw); err != nil {
			panic("fsm: " + err.Error())
		}
		c.stored = raw
	}
	if e.valueCounts == nil {
		e.valueCounts = make(map[string]*valueCount)
	}
	e.valueCounts[namespace] = c
	return c
}

// recount updates the number of values after the item with this name has changed its kind.
func (e *entry) recount(name string, before, after session.ValueKind) {
	if format.IsValue(before) == format.IsValue(after) {
		return
	}
	of, _ := format.ParseItemName(format.ItemKey(name))
	if c := e.valueCount(of.Namespace); format.IsValue(after) {
		c.set(c.n + 1)
	} else {
		c.set(c.n - 1)
	}
}

// keepValueCounts stores the numbers that the entry has changed.
func (e *entry) keepValueCounts() {
	for _, namespace := range slices.Sorted(maps.Keys(e.valueCounts)) {
		c, key := e.valueCounts[namespace], format.ValueCountKey(namespace)
		switch {
		case !c.changed:
		case c.n > 0 && c.stored != nil:
			e.replace(key, c.stored, format.EncodeValueCount(c.n))
		case c.n > 0:
			e.insert(key, format.EncodeValueCount(c.n))
		case c.stored != nil:
			e.remove(key, c.stored)
		}
	}
}

// setBlinding stores the encrypted blinding key, unless another command has stored one since
// the proposing node looked. The count of the reply is 1 if it was stored.
func (e *entry) setBlinding(env *format.Envelope) format.Reply {
	b := bodyOf[format.BlindingBody](e, env)
	raw, ok := e.get(format.MetaBlindingKey)
	var old []byte
	if ok {
		var err error
		if old, err = format.DecodeBlinding(raw); err != nil {
			panic("fsm: " + err.Error())
		}
	}
	switch {
	case !bytes.Equal(old, b.Old):
		return format.Reply{}
	case ok:
		e.replace(format.MetaBlindingKey, raw, format.EncodeBlinding(b.Sealed))
	default:
		e.insert(format.MetaBlindingKey, format.EncodeBlinding(b.Sealed))
	}
	return countReply(1)
}

// Blinding returns the encrypted blinding key, or nil if there is none.
func (m *Machine) Blinding() (sealed []byte, err error) {
	raw, ok, _, err := m.Get(format.MetaBlindingKey)
	if err != nil || !ok {
		return nil, err
	}
	return format.DecodeBlinding(raw)
}
