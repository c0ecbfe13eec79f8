package session

import (
	"slices"
	"strconv"
	"strings"
)

// LiveAt reports whether the value exists and has not expired at the given time.
func (v *Value) LiveAt(now Time) bool {
	return v.Kind != NoValue && (v.ExpiresAt == 0 || now < v.ExpiresAt)
}

// Change applies an operation at the given time, and reports whether the value has changed.
// The caller sets the new revision. Change may modify the elements of v.Fields in place, but
// not their data: clone v.Fields first if others use it.
func (v *Value) Change(op *ValueOp, now Time) (result ValueResult, changed bool) {
	if !v.LiveAt(now) {
		*v = Value{}
	}
	if v.Kind == FinallyDeleted {
		return v.changeDeleted(op, now)
	}
	before, expiry := *v, op.Expiry.at(v.ExpiresAt, now)
	switch op.Kind {
	case SetValue:
		result, changed = v.replace(op, Value{Kind: StringValue, Data: op.Data, ExpiresAt: expiry})
	case PutValue, PutMembers:
		next := Value{Kind: StringValue, Data: op.Data, ExpiresAt: expiry}
		if op.Fields != nil {
			next = Value{Kind: op.Kind.container(), Fields: slices.Clone(OrderedFields(op.Fields)), ExpiresAt: expiry}
		}
		result, changed = v.replace(op, next)
	case SetFields, AddMembers:
		result, changed = v.setFields(op)
	case AddToValue:
		if result, changed = v.add(op); changed && before.Kind == NoValue {
			v.ExpiresAt = expiry
		}
	case ExpireValue:
		if changed = v.Kind != NoValue && op.If.allows(v, expiry); changed {
			v.ExpiresAt, result.Number = expiry, 1
		}
	case DeleteFields, RemoveMembers:
		result, changed = v.deleteFields(op)
	case DeleteValue:
		if changed = v.Kind != NoValue && op.If.allows(v, 0); changed {
			*v, result.Number = Value{}, 1
		}
	}
	if changed && !v.LiveAt(now) {
		*v = Value{}
		if op.Final && before.Kind != NoValue {
			*v = before.AfterFinalDelete(now)
		}
	}
	return result, changed
}

// changeDeleted is Change for a key whose value was deleted finally. An operation has the
// result that it has without a value. Only PutValue takes effect, unless the deletion turns out not to be final.
func (v *Value) changeDeleted(op *ValueOp, now Time) (result ValueResult, changed bool) {
	var next Value
	result, changed = next.Change(op, now)
	if changed = changed && (op.Kind.Puts() || v.Emptied && !op.Guarded); changed {
		*v = next
	}
	return result, changed
}

// AfterFinalDelete returns what is left of the value after a final deletion.
func (v *Value) AfterFinalDelete(now Time) Value {
	until := now.Add(MaxTTL)
	if v.ExpiresAt != 0 {
		until = min(until, max(v.ExpiresAt, now.Add(FinalDeleteKept)))
	}
	return Value{Kind: FinallyDeleted, ExpiresAt: until}
}

// at returns the expiry after a change. The first argument is the expiry before it.
func (x ValueExpiry) at(before, now Time) Time {
	switch x.Mode {
	case NeverExpires:
		return 0
	case ExpiresAfter:
		return max(now.Add(x.TTL), 1) // 0 would mean that the value never expires
	case ExpiresAt:
		return max(x.At, 1)
	}
	return before
}

// allows reports whether the condition holds. The argument "expiry" is the new expiry.
func (c ValueCondition) allows(v *Value, expiry Time) bool {
	switch c {
	case IfNoValue:
		return v.Kind == NoValue
	case IfValue:
		return v.Kind != NoValue
	case IfNeverExpire:
		return v.Kind != NoValue && v.ExpiresAt == 0
	case IfExpires:
		return v.ExpiresAt != 0
	case IfLater:
		return v.ExpiresAt != 0 && (expiry == 0 || expiry > v.ExpiresAt)
	case IfEarlier:
		return v.Kind != NoValue && expiry != 0 && (v.ExpiresAt == 0 || expiry < v.ExpiresAt)
	}
	return true
}

func (v *Value) replace(op *ValueOp, next Value) (ValueResult, bool) {
	switch {
	case !op.If.allows(v, next.ExpiresAt):
		return ValueResult{}, false
	case op.exceeds(next.Size(), len(next.Fields)):
		return ValueResult{Fault: ValueTooLarge}, false
	}
	*v = next
	return ValueResult{Number: 1}, true
}

// exceeds reports whether the value that the operation would leave, with this size and number of fields, is too large.
func (op *ValueOp) exceeds(size, fields int) bool {
	if op.Sealed {
		size -= fields * MemberOverhead
	}
	return size > MaxValueBytes || fields > MaxValueFields
}

// Size returns the number of bytes that MaxValueBytes limits.
func (v *Value) Size() int {
	size := len(v.Data)
	for i := range v.Fields {
		size += len(v.Fields[i].Name) + len(v.Fields[i].Data)
	}
	return size
}

// Field returns the position of a hash's field, or the position at which it would have to be
// inserted.
func (v *Value) Field(name string) (at int, found bool) {
	return slices.BinarySearchFunc(v.Fields, name, func(f ValueField, name string) int { return strings.Compare(f.Name, name) })
}

func (v *Value) setFields(op *ValueOp) (ValueResult, bool) {
	switch {
	case v.Kind.Conflicts(op.Kind.container()):
		return ValueResult{Fault: WrongKind}, false
	case len(op.Fields) == 0:
		return ValueResult{}, false
	case op.If == IfNoValue:
		if _, found := v.Field(op.Fields[0].Name); found {
			return ValueResult{}, false
		}
	case !op.If.allows(v, v.ExpiresAt):
		return ValueResult{}, false
	}
	fields := OrderedFields(op.Fields)
	size, added := v.Size(), make([]ValueField, 0, len(fields))
	for _, f := range fields {
		size += len(f.Data)
		if at, found := v.Field(f.Name); found {
			size -= len(v.Fields[at].Data)
		} else {
			size += len(f.Name)
			added = append(added, f)
		}
	}
	if op.exceeds(size, len(v.Fields)+len(added)) {
		return ValueResult{Fault: ValueTooLarge}, false
	}
	for _, f := range fields {
		if at, found := v.Field(f.Name); found {
			v.Fields[at] = f
		}
	}
	v.insert(added)
	v.Kind = op.Kind.container()
	return ValueResult{Number: int64(len(added))}, true
}

// insert adds new fields, which are ordered by their names. It moves each existing field at
// most once.
func (v *Value) insert(added []ValueField) {
	end := len(v.Fields)
	v.Fields = append(v.Fields, added...)
	for i := len(added) - 1; i >= 0; i-- {
		at, _ := (&Value{Fields: v.Fields[:end]}).Field(added[i].Name)
		copy(v.Fields[at+i+1:], v.Fields[at:end])
		v.Fields[at+i] = added[i]
		end = at
	}
}

func (v *Value) add(op *ValueOp) (ValueResult, bool) {
	if !op.If.allows(v, v.ExpiresAt) {
		return ValueResult{}, false
	}
	if len(op.Fields) == 0 {
		if v.Kind.Conflicts(StringValue) {
			return ValueResult{Fault: WrongKind}, false
		}
		sum, fault := addTo(v.Data, v.Kind == NoValue, op.By)
		if fault != NoFault {
			return ValueResult{Fault: fault}, false
		}
		v.Kind, v.Data = StringValue, strconv.AppendInt(nil, sum, 10)
		return ValueResult{Number: sum}, true
	}
	if v.Kind.Conflicts(HashValue) {
		return ValueResult{Fault: WrongKind}, false
	}
	field := ValueField{Name: op.Fields[0].Name}
	at, found := v.Field(field.Name)
	if found {
		field = v.Fields[at]
	}
	sum, fault := addTo(field.Data, !found, op.By)
	if fault != NoFault {
		return ValueResult{Fault: fault}, false
	}
	field.Data = strconv.AppendInt(nil, sum, 10)
	result, changed := v.setFields(&ValueOp{Fields: []ValueField{field}})
	if changed {
		result.Number = sum
	}
	return result, changed
}

// addTo adds a number to an integer in its shortest decimal form.
func addTo(text []byte, absent bool, by int64) (sum int64, fault ValueFault) {
	var n int64
	if !absent {
		var err error
		if n, err = strconv.ParseInt(string(text), 10, 64); err != nil || strconv.FormatInt(n, 10) != string(text) {
			return 0, NotInteger
		}
	}
	if sum = n + by; (sum > n) != (by > 0) {
		return 0, NumberOverflow
	}
	return sum, NoFault
}

func (v *Value) deleteFields(op *ValueOp) (ValueResult, bool) {
	if v.Kind.Conflicts(op.Kind.container()) {
		return ValueResult{Fault: WrongKind}, false
	}
	if !op.If.allows(v, v.ExpiresAt) {
		return ValueResult{}, false
	}
	var gone []int // positions
	for _, f := range OrderedFields(op.Fields) {
		if at, found := v.Field(f.Name); found {
			gone = append(gone, at)
		}
	}
	if len(gone) == 0 {
		return ValueResult{}, false
	}
	left := v.Fields[:gone[0]]
	for i, at := range gone {
		next := len(v.Fields)
		if i+1 < len(gone) {
			next = gone[i+1]
		}
		left = append(left, v.Fields[at+1:next]...)
	}
	if v.Fields = left; len(left) == 0 {
		*v = Value{}
	}
	return ValueResult{Number: int64(len(gone))}, true
}
