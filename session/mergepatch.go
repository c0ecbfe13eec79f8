package session

import (
	"bytes"
	"slices"
)

// mergePatch applies a merge patch (RFC 7396) to the target, a canonical JSON object. The
// patch must be an object too. The result is canonical and shares no memory with target or
// patch. Errors are those of CanonicalObject. If the result is too large, the error is
// ErrPayloadTooLarge.
func mergePatch(target, patch []byte) ([]byte, error) {
	p, err := CanonicalObject(patch)
	if err != nil {
		return nil, err
	}
	return checkSize(merge(make([]byte, 0, len(target)+len(p)), &cursor{in: target}, &cursor{in: p}))
}

// PatchKeys returns the sorted top-level keys that a patch sets or removes.
func PatchKeys(patch []byte) ([]string, error) {
	text, err := CanonicalObject(patch)
	if err != nil {
		return nil, err
	}
	return topLevelKeys(text), nil
}

// topLevelKeys returns the keys of a canonical object.
func topLevelKeys(object []byte) []string {
	keys := []string{}
	c := &cursor{in: object}
	for key := c.key(); key != nil; key = c.key() {
		keys = append(keys, string(unquoted(key)))
		c.value()
	}
	return keys
}

// Overwritten returns a top-level key that the data has, and to which a patch gives another value.
// Both must be canonical objects. The key is cut to a length that a message can quote.
func Overwritten(data, patch []byte) (key string, ok bool) {
	d, p := &cursor{in: data}, &cursor{in: patch}
	old := d.key()
	for next := p.key(); next != nil; next = p.key() {
		for ; old != nil && compareKeys(old, next) < 0; old = d.key() {
			d.value()
		}
		value := p.value()
		if old == nil || compareKeys(old, next) != 0 {
			continue
		}
		if !bytes.Equal(d.value(), value) {
			return trimmed(string(unquoted(next)), maxQuotedKey), true
		}
		old = d.key()
	}
	return "", false
}

// Pick returns a canonical object with the given top-level keys of a JSON object, and
// their values. Keys that the object does not have are ignored.
func Pick(data []byte, keys []string) ([]byte, error) {
	text, err := CanonicalObject(data)
	if err != nil {
		return nil, err
	}
	out := writer{'{'}
	c := &cursor{in: text}
	for key := c.key(); key != nil; key = c.key() {
		value := c.value()
		if slices.Contains(keys, string(unquoted(key))) {
			out.key(key)
			out = append(out, value...)
		}
	}
	return append(out, '}'), nil
}

// merge applies the patch to the target (RFC 7396, section 2), appends the result to dst,
// and moves both cursors past their values. The members of both objects are sorted, so
// merge reads each byte only once, however deeply the objects are nested.
func merge(dst []byte, target, patch *cursor) []byte {
	if !patch.atObject() {
		target.value()
		return append(dst, patch.value()...)
	}
	if !target.atObject() {
		target.value()
		target = emptyObject()
	}
	out := writer(append(dst, '{'))
	t, p := target.key(), patch.key()
	for t != nil || p != nil {
		order := 1
		switch {
		case p == nil:
			order = -1
		case t != nil:
			order = compareKeys(t, p)
		}
		if order < 0 { // the key is only in the target
			out.key(t)
			out = append(out, target.value()...)
			t = target.key()
			continue
		}
		old := target
		if order > 0 { // the key is only in the patch
			old = emptyObject()
		}
		if patch.atNull() {
			old.value()
			patch.value()
		} else {
			out.key(p)
			out = merge(out, old, patch)
		}
		if order == 0 {
			t = target.key()
		}
		p = patch.key()
	}
	return append(out, '}')
}

// emptyObject returns an empty target. It is used for an object that exists only in the
// patch, because merging also removes the nulls in that object.
func emptyObject() *cursor { return &cursor{in: []byte("{}")} }

// writer builds the text of a canonical object.
type writer []byte

// key appends the key of the next member, with a comma if it is not the first one.
func (w *writer) key(text []byte) {
	if (*w)[len(*w)-1] != '{' {
		*w = append(*w, ',')
	}
	*w = append(append(*w, text...), ':')
}
