package session

import (
	"cmp"
	"slices"
	"strings"
)

// ValidValueKeys returns an error if the namespace or one of the keys cannot be used.
func ValidValueKeys(namespace string, keys []string) error {
	if len(keys) > MaxValueReads {
		return ErrInvalidRequest.With("%d keys are requested at once; the limit is %d", len(keys), MaxValueReads)
	}
	for _, key := range keys {
		if len(key) > MaxValueKeyBytes {
			return errLongValueKey(key)
		}
	}
	return ValidNamespace(namespace)
}

func errLongValueKey(key string) error {
	return ErrInvalidRequest.With("a key has %d bytes; the limit is %d", len(key), MaxValueKeyBytes)
}

// Validate returns an error if the change exceeds a limit.
func (c *ChangeValues) Validate() error {
	if len(c.Ops) > MaxValueOps || len(c.Guards) > MaxValueOps {
		return ErrPayloadTooLarge.With("%d changes of values with %d conditions are requested at once; the limit of each is %d",
			len(c.Ops), len(c.Guards), MaxValueOps)
	}
	size, fields := 0, 0
	for i := range c.Guards {
		size += len(c.Guards[i].Key)
		if len(c.Guards[i].Key) > MaxValueKeyBytes {
			return errLongValueKey(c.Guards[i].Key)
		}
	}
	for i := range c.Ops {
		op := &c.Ops[i]
		size += len(op.Key) + len(op.Data)
		fields += len(op.Fields)
		for k := range op.Fields {
			size += len(op.Fields[k].Name) + len(op.Fields[k].Data)
		}
		if len(op.Key) > MaxValueKeyBytes {
			return errLongValueKey(op.Key)
		}
		if op.Kind < SetValue || op.Kind > PutMembers || op.Expiry.Mode > ExpiresAt || op.If > IfEarlier {
			return ErrInvalidRequest.With("change %d of a value is of an unknown kind", i+1)
		}
		if op.needsFields() && len(op.Fields) == 0 {
			return ErrInvalidRequest.With("change %d of a hash names no field", i+1)
		}
		if op.usesFirstField() && len(op.Fields) > 1 {
			return ErrInvalidRequest.With("change %d of a hash names %d fields, and can use only one", i+1, len(op.Fields))
		}
	}
	switch {
	case size > MaxValueChangeBytes:
		return ErrPayloadTooLarge.With("the changes of values have %d bytes; the limit is %d", size, MaxValueChangeBytes)
	case fields > MaxValueFields:
		return ErrPayloadTooLarge.With("the changes of values have %d fields; the limit is %d", fields, MaxValueFields)
	}
	return ValidNamespace(c.Namespace)
}

func (op *ValueOp) needsFields() bool {
	return op.Kind == SetFields || op.Kind == DeleteFields || op.Kind.OnMembers() || op.Kind == PutValue && op.Fields != nil
}

func (op *ValueOp) usesFirstField() bool {
	return op.Kind == AddToValue || op.Kind == SetFields && op.If == IfNoValue
}

// OrderedFields returns the fields in ascending order of their names. If a name occurs more
// than once, only its last field remains.
func OrderedFields(fields []ValueField) []ValueField {
	if slices.IsSortedFunc(fields, func(a, b ValueField) int { return cmp.Or(strings.Compare(a.Name, b.Name), -1) }) {
		return fields
	}
	ordered := slices.Clone(fields)
	slices.SortStableFunc(ordered, func(a, b ValueField) int { return strings.Compare(a.Name, b.Name) })
	kept := ordered[:0]
	for i, f := range ordered {
		if i+1 == len(ordered) || ordered[i+1].Name != f.Name {
			kept = append(kept, f)
		}
	}
	return kept
}
