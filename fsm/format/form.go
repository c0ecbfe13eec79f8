package format

import (
	"math"
	"time"
	"unicode/utf8"

	"github.com/holdfastdb/holdfast/session"
)

// form encodes or decodes one map. The fields of a map are listed once, in the ascending order
// of their keys, by a function that works in both directions:
//
//	func (a *account) fields(f *form) {
//		f.uint(1, &a.live)
//		f.time(2, &a.notBefore)
//	}
//
// Fields with a zero value are omitted, unless the function calls f.always().uint(1, &a.live).
type form struct {
	reads bool // the function decodes
	bad   bool // the input or output is malformed
	utf8  bool // text that is not UTF-8 is an error

	// These fields are for encoding.
	buf   []byte
	start int  // position of the map's head in buf
	count int  // number of fields
	zero  bool // the next field is written even if its value is zero

	// These fields are for decoding.
	raw    []byte // the rest of the input
	left   uint64 // number of fields that were not read yet
	key    uint64 // the key of the next field, or noKey
	last   uint64 // previous key + 1
	strict bool   // a field that is not listed is an error
}

const noKey = math.MaxUint64

func writeForm(dst []byte) form { return form{buf: append(dst, 0), start: len(dst), key: noKey} }

// readForm returns a form that decodes a stored value, and skips fields that are not listed.
func readForm(raw []byte) form {
	f := form{reads: true, raw: raw}
	major, n := f.readHead()
	f.left = n
	f.reject(major != majorMap)
	f.next()
	return f
}

// readBody returns a form that decodes the body of a command. It rejects fields that are not
// listed: a node that ignored one would compute another state than the other nodes.
func readBody(raw []byte) form {
	f := readForm(raw)
	f.strict, f.utf8 = true, true
	return f
}

// next reads the key of the next field.
func (f *form) next() {
	f.key = noKey
	if f.bad || f.left == 0 {
		return
	}
	major, key := f.readHead()
	if f.reject(major != majorUint || key < f.last || key == noKey); f.bad {
		return
	}
	f.left--
	f.last, f.key = key+1, key
}

// has reports whether the input has this field. It returns false if the function encodes.
func (f *form) has(key uint64) bool {
	if f.key < key {
		f.skipTo(key)
	}
	return f.key == key
}

func (f *form) skipTo(key uint64) {
	for f.key < key {
		if f.strict {
			f.bad = true
		} else {
			f.skip(0)
		}
		f.next()
	}
}

// end returns an error if the input was malformed.
func (f *form) end() error {
	f.skipTo(noKey)
	if f.bad || f.left != 0 || len(f.raw) != 0 {
		return errMalformed
	}
	return nil
}

// reject marks the map as malformed if a field has an impossible value. For a command's field, call it in both
// directions, so that EncodeChecked rejects whatever the decoder would.
func (f *form) reject(impossible bool) { f.bad = f.bad || impossible }

// always makes the next field appear in the map even if its value is zero.
func (f *form) always() *form {
	f.zero = true
	return f
}

// omits reports whether a field is not encoded: because the function decodes, or because the value is
// zero.
func (f *form) omits(zero bool) bool { return f.reads || zero && !f.zero }

// begin encodes the key of a field and returns the buffer, to which the caller appends the value.
func (f *form) begin(key uint64) []byte {
	f.zero = false
	f.count++
	return appendHead(f.buf, majorUint, key)
}

func (f *form) uint(key uint64, v *uint64) {
	if f.has(key) {
		*v = f.readUint()
		f.next()
	} else if !f.omits(*v == 0) {
		f.buf = appendHead(f.begin(key), majorUint, *v)
	}
}

// uintOrAbsent omits the field if *v is nil, and writes it even if it is 0.
func (f *form) uintOrAbsent(key uint64, v **uint64) {
	if f.has(key) {
		*v = new(uint64)
	}
	if *v != nil {
		f.always().uint(key, *v)
	}
}

func (f *form) int(key uint64, v *int64) {
	if f.has(key) {
		*v = f.readInt()
		f.next()
	} else if !f.omits(*v == 0) {
		f.buf = appendInt(f.begin(key), *v)
	}
}

func (f *form) time(key uint64, v *session.Time) { f.int(key, (*int64)(v)) }

// millis is a duration in milliseconds.
func (f *form) millis(key uint64, v *time.Duration) {
	n := v.Milliseconds()
	if f.int(key, &n); f.reads {
		*v = time.Duration(n) * time.Millisecond
	}
}

func (f *form) remember(key uint64, v *session.Remember) {
	n := uint64(*v)
	f.uint(key, &n)
	if f.reads {
		*v = session.Remember(n)
	}
	f.reject(n > uint64(session.RememberNo))
}

func (f *form) bool(key uint64, v *bool) {
	if f.has(key) {
		*v = f.readBool()
		f.next()
	} else if !f.omits(!*v) {
		f.buf = append(f.begin(key), majorSimple<<5|simpleTrue)
	}
}

// bytes is a byte string. After decoding, it points into the input.
func (f *form) bytes(key uint64, v *[]byte) {
	if f.has(key) {
		*v = f.readBytes()
		f.next()
	} else if !f.omits(len(*v) == 0) {
		f.buf = appendString(f.begin(key), majorBytes, *v)
	}
}

// bytesOrNull writes null for nil.
func (f *form) bytesOrNull(key uint64, v *[]byte) {
	if !f.null(key, *v == nil) {
		f.always().bytes(key, v)
	}
}

// null writes null if the second argument is true. When decoding, it reports whether the field is
// null.
func (f *form) null(key uint64, missing bool) bool {
	switch {
	case f.reads:
		if missing = f.has(key) && f.readNull(); missing {
			f.next()
		}
	case missing:
		f.buf = append(f.begin(key), majorSimple<<5|simpleNull)
	}
	return missing
}

// fixed is a byte string of the length of v. It is always written.
func (f *form) fixed(key uint64, v []byte) {
	if f.has(key) {
		f.readFixed(v)
		f.next()
	} else if !f.reads {
		f.buf = appendString(f.begin(key), majorBytes, v)
	}
}

// id is the id of a session. It is omitted if it is zero.
func (f *form) id(key uint64, v *session.ID) {
	if f.reads || !v.IsZero() {
		f.fixed(key, v[:])
	}
}

func (f *form) text(key uint64, v *string) {
	if f.has(key) {
		*v = f.readText()
		f.next()
	} else if !f.omits(*v == "") {
		f.buf = f.begin(key)
		f.textElement(v)
	}
}

// small is a number of a type that is smaller than uint64.
func small[T ~uint8 | ~uint16 | ~uint32](f *form, key uint64, v *T) {
	n := uint64(*v)
	if f.uint(key, &n); f.reads {
		*v = T(n)
		f.reject(uint64(*v) != n)
	}
}

// textsOrAbsent omits the field if *v is nil, and writes it even if the list is empty.
func (f *form) textsOrAbsent(key uint64, v *[]string) {
	if !f.reads && *v == nil {
		return
	}
	n, ok := f.always().array(key, len(*v))
	if !ok {
		return
	}
	if f.reads {
		*v = make([]string, n)
	}
	for i := range *v {
		f.textElement(&(*v)[i])
	}
	f.closeArray()
}

// textElement is a text in an array.
func (f *form) textElement(v *string) {
	if f.reads {
		*v = f.readText()
	} else {
		f.reject(f.utf8 && !utf8.ValidString(*v))
		f.buf = appendString(f.buf, majorText, *v)
	}
}

// bytesElement is a byte string in an array. After decoding, it points into the input.
func (f *form) bytesElement(v *[]byte) {
	if f.reads {
		*v = f.readBytes()
	} else {
		f.buf = appendString(f.buf, majorBytes, *v)
	}
}

// array begins an array with n elements, which the caller must then encode or decode before it calls
// closeArray. It returns the number of elements in the input, and false if there is no such field.
// An empty array is omitted.
func (f *form) array(key uint64, n int) (length int, ok bool) {
	switch {
	case f.has(key):
		return int(f.readArray()), true
	case !f.omits(n == 0):
		f.reject(n > MaxElements)
		f.buf = appendHead(f.begin(key), majorArray, uint64(n))
		return n, true
	}
	return 0, false
}

// arrayOrNull is like array, but it writes null for a missing array, and also an empty one.
func (f *form) arrayOrNull(key uint64, n int, missing bool) (length int, ok bool) {
	if f.null(key, missing) {
		return 0, false
	}
	return f.always().array(key, n)
}

func (f *form) closeArray() {
	if f.reads {
		f.next()
	}
}

// open begins a map within the map. The second argument says whether there is one to encode. The
// caller lists the fields of the inner map and then calls close.
func (f *form) open(key uint64, there bool) (inner form, ok bool) {
	switch {
	case f.has(key):
	case !f.omits(!there):
		f.buf = f.begin(key)
	default:
		return inner, false
	}
	return f.element(), true
}

func (f *form) close(inner *form) {
	if f.closeElement(inner); f.reads {
		f.next()
	}
}

// element begins a map that is an element of an array.
func (f *form) element() form {
	if !f.reads {
		inner := writeForm(f.buf)
		inner.utf8 = f.utf8
		return inner
	}
	inner := readForm(f.raw)
	inner.strict, inner.utf8 = f.strict, f.utf8
	return inner
}

func (f *form) closeElement(inner *form) {
	if !f.reads {
		f.buf = inner.encoded()
		f.reject(inner.bad)
		return
	}
	inner.skipTo(noKey)
	f.raw = inner.raw
	f.reject(inner.bad || inner.left != 0)
}
