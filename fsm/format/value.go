package format

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"strings"

	"github.com/holdfastdb/holdfast/session"
)

// The values of the Redis port are items. Their namespaces begin with ValueNamespacePrefix,
// which session.ValidNamespace rejects, so no other request can name them. The rest of an
// item's name is the blinded key (session/blinding.go).
const ValueNamespacePrefix = ":"

// ValueNamespace returns the namespace of the items in which the values of a namespace are
// stored.
func ValueNamespace(namespace string) string { return ValueNamespacePrefix + namespace }

// neverExpires is the stored expiry of values that never expire. All other expiries are
// earlier.
const neverExpires = session.Time(1 << 62)

// ValueKey returns the key of the table under which a value is stored. The namespace is that
// of the item.
func ValueKey(namespace string, key session.BlindedKey) []byte {
	return append(ValuePrefix(namespace), key[:]...)
}

// ValuePrefix returns the common beginning of the keys of all values in a namespace.
func ValuePrefix(namespace string) []byte {
	return appendText(append(make([]byte, 0, 3+len(namespace)+len(session.BlindedKey{})), PrefixItem), namespace)
}

// DecodeValue returns the value that an item holds. Its data point into the item.
func (i *ItemRecord) DecodeValue() (v session.Value, err error) {
	v = i.emptyValue()
	switch i.Kind {
	case session.StringValue:
		v.Data = i.Value
	case session.HashValue, session.MembersValue:
		if v.Fields, err = DecodeValueFields(i.Value); err != nil {
			return session.Value{}, fmt.Errorf("value: %w", err)
		}
	}
	return v, nil
}

func (i *ItemRecord) emptyValue() session.Value {
	v := session.Value{Kind: i.Kind, Revision: i.Version, ExpiresAt: i.ExpiresAt, Emptied: i.Emptied}
	if v.ExpiresAt == neverExpires {
		v.ExpiresAt = 0
	}
	return v
}

// DecodeValuePart returns the value that an item holds, with no data and only the wanted fields, which must be ordered. The
// result doesn't point into the item.
func (i *ItemRecord) DecodeValuePart(wanted []session.ValueField) (session.Value, error) {
	v := i.emptyValue()
	if i.Kind == session.StringValue {
		v.Omitted = len(i.Value)
		return v, nil
	}
	n, length := binary.Uvarint(i.Value)
	if length <= 0 || n > session.MaxValueFields {
		return session.Value{}, fmt.Errorf("value: %w", errMalformed)
	}
	for raw := i.Value[length:]; len(raw) > 0 && len(wanted) > 0; {
		name, rest, _ := cutPart(raw)
		data, rest, ok := cutPart(rest)
		if !ok {
			return session.Value{}, fmt.Errorf("value: %w", errMalformed)
		}
		for len(wanted) > 0 && wanted[0].Name < string(name) {
			wanted = wanted[1:]
		}
		if len(wanted) > 0 && wanted[0].Name == string(name) {
			v.Fields = append(v.Fields, session.ValueField{Name: wanted[0].Name, Data: bytes.Clone(data)})
		}
		raw = rest
	}
	v.Omitted = int(n) - len(v.Fields)
	return v, nil
}

// SetValue stores a value in the item. It does not change the item's version.
func (i *ItemRecord) SetValue(v *session.Value) {
	i.Kind, i.Value, i.Emptied = v.Kind, v.Data, v.Emptied && v.Kind == session.FinallyDeleted
	if v.Kind == session.HashValue || v.Kind == session.MembersValue {
		i.Value = EncodeValueFields(v.Fields)
	}
	if i.ExpiresAt = min(v.ExpiresAt, neverExpires-1); v.ExpiresAt == 0 {
		i.ExpiresAt = neverExpires
	}
}

// EncodeValueFields encodes the fields of a hash: their number, and for each field the length
// of its name, the name, the length of its data, and the data. Numbers are uvarints.
func EncodeValueFields(fields []session.ValueField) []byte {
	size := binary.MaxVarintLen32
	for i := range fields {
		size += 2*binary.MaxVarintLen32 + len(fields[i].Name) + len(fields[i].Data)
	}
	raw := binary.AppendUvarint(make([]byte, 0, size), uint64(len(fields)))
	for i := range fields {
		raw = append(binary.AppendUvarint(raw, uint64(len(fields[i].Name))), fields[i].Name...)
		raw = append(binary.AppendUvarint(raw, uint64(len(fields[i].Data))), fields[i].Data...)
	}
	return raw
}

// DecodeValueFields decodes the fields of a hash. Their data point into raw. The names must be
// in ascending order, and none may occur twice.
func DecodeValueFields(raw []byte) ([]session.ValueField, error) {
	n, length := binary.Uvarint(raw)
	if length <= 0 || n > session.MaxValueFields {
		return nil, errMalformed
	}
	raw = raw[length:]
	size := 0 // of all names, which share one allocation
	for rest, i := raw, uint64(0); i < 2*n; i++ {
		part, after, ok := cutPart(rest)
		if !ok {
			return nil, errMalformed
		}
		if rest = after; i%2 == 0 {
			size += len(part)
		}
	}
	var names strings.Builder
	names.Grow(size)
	fields := make([]session.ValueField, n)
	for i := range fields {
		name, rest, _ := cutPart(raw)
		names.Write(name)
		fields[i].Name = names.String()[names.Len()-len(name):]
		fields[i].Data, raw, _ = cutPart(rest)
		if i > 0 && fields[i-1].Name >= fields[i].Name {
			return nil, errMalformed
		}
	}
	if len(raw) > 0 {
		return nil, errMalformed
	}
	return fields, nil
}

// cutPart returns the byte string at the beginning of raw, which follows its length, and the
// rest.
func cutPart(raw []byte) (part, rest []byte, ok bool) {
	n, length := binary.Uvarint(raw)
	if length <= 0 || n > uint64(len(raw)-length) {
		return nil, nil, false
	}
	raw = raw[length:]
	return raw[:n:n], raw[n:], true
}

// IsValue reports whether readers see a value of this kind.
func IsValue(kind session.ValueKind) bool {
	return kind == session.StringValue || kind == session.HashValue || kind == session.MembersValue
}

// EncodeBlinding encodes the value of MetaBlindingKey. Its argument is the result of
// session.BlindingKey.Seal.
func EncodeBlinding(sealed []byte) []byte {
	f := writeForm(make([]byte, 0, 4+len(sealed)))
	f.bytes(1, &sealed)
	return f.encoded()
}

// DecodeBlinding returns the argument of EncodeBlinding. It points into the argument "raw".
func DecodeBlinding(raw []byte) (sealed []byte, err error) {
	f := readForm(raw)
	if f.bytes(1, &sealed); f.end() != nil {
		return nil, fmt.Errorf("blinding key: %w", errMalformed)
	}
	return sealed, nil
}

// EncodeValueCount encodes the number of values in a namespace.
func EncodeValueCount(n uint64) []byte {
	f := writeForm(make([]byte, 0, 12))
	f.uint(1, &n)
	return f.encoded()
}

// DecodeValueCount decodes the number of values in a namespace.
func DecodeValueCount(raw []byte) (n uint64, err error) {
	f := readForm(raw)
	if f.uint(1, &n); f.end() != nil {
		return 0, fmt.Errorf("number of values: %w", errMalformed)
	}
	return n, nil
}
