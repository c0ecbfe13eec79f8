package session

import (
	"bytes"
	"encoding/json"
	"slices"
	"sync"
	"unicode/utf8"
)

// CanonicalObject returns the canonical form of a JSON object. Data is stored only in
// this form: no white space, keys sorted by their bytes, strings with the fewest and
// shortest escapes, numbers with unchanged digits (1, 1.0 and 1e0 remain different). The
// result is never longer than the input and shares no memory with it.
//
// The error is ErrPayloadTooLarge if the input has more than MaxDataBytes. It is
// ErrInvalidRequest if the input is not an object, if RFC 8259 does not allow it, or if
// it has duplicate keys, invalid UTF-8, unpaired surrogates or nesting deeper than
// MaxDepth.
//
// The state machine uses CanonicalObject, so its result must never change. That is why it uses
// no library: another escaping in a new version would make the states of the nodes differ. Text
// from clients goes through ReceivedObject first.
func CanonicalObject(raw []byte) ([]byte, error) {
	if _, err := checkSize(raw); err != nil {
		return nil, err
	}
	return canonicalObject(raw)
}

// ReceivedObject returns the canonical form of a JSON object that a client has sent. It
// differs from CanonicalObject in one point: MaxDataBytes limits the result and not the
// input, so white space and escapes do not count.
func ReceivedObject(raw []byte) ([]byte, error) {
	text, err := canonicalObject(raw)
	if err != nil {
		return nil, err
	}
	return checkSize(text)
}

// EachMember calls a function for each member of a JSON object, sorted by name, with the
// canonical form of the value. An empty text counts as an object without members. EachMember
// rejects what CanonicalObject rejects, except that the object may be larger, and one level
// deeper, so that it can contain data.
func EachMember(raw []byte, each func(name string, value json.RawMessage) error) error {
	return EachCanonical(raw, func(name string, value Canonical) error { return each(name, value.text) })
}

// Canonical is a JSON value in canonical form, or nothing. Only the parser makes one, because replicas store the data of a
// new session without checking it.
type Canonical struct{ text []byte }

// ParseCanonical is like ReceivedObject, but turns an empty text into nothing.
func ParseCanonical(raw []byte) (c Canonical, err error) {
	if len(raw) > 0 {
		c.text, err = ReceivedObject(raw)
	}
	return c, err
}

// Bytes returns the text, which the caller must not modify.
func (c Canonical) Bytes() []byte { return c.text }

// EachCanonical is like EachMember, but passes on the proof that each value is canonical.
func EachCanonical(raw []byte, each func(name string, value Canonical) error) error {
	if len(raw) == 0 {
		return nil
	}
	p, err := parse(raw, 0)
	if err != nil {
		return err
	}
	defer p.release()
	if p.out[0] != '{' {
		return ErrInvalidRequest.With("the JSON must be an object")
	}
	for _, m := range p.closed {
		if err := each(string(m.key), Canonical{p.out[m.value:m.to:m.to]}); err != nil {
			return err
		}
	}
	return nil
}

func canonicalObject(raw []byte) ([]byte, error) {
	text, err := canonical(raw)
	if err != nil {
		return nil, err
	}
	if text[0] != '{' {
		return nil, errNoObject
	}
	return text, nil
}

var errNoObject = ErrInvalidRequest.With("data must be a JSON object")

// checkSize returns the data unchanged, or an error if it is longer than MaxDataBytes.
func checkSize(data []byte) ([]byte, error) {
	if len(data) > MaxDataBytes {
		return nil, ErrPayloadTooLarge.With("data is %d bytes long; the limit is %d", len(data), MaxDataBytes)
	}
	return data, nil
}

// canonical returns the canonical form of any JSON value.
func canonical(raw []byte) ([]byte, error) {
	p, err := parse(raw, 1)
	if err != nil {
		return nil, err
	}
	defer p.release()
	return p.out, nil
}

// parse parses any JSON value. An outermost object or array has the given depth. The caller releases the parser.
func parse(raw []byte, depth int) (*parser, error) {
	if !utf8.Valid(raw) {
		return nil, ErrInvalidRequest.With("the JSON is not valid UTF-8")
	}
	p := parsers.Get().(*parser)
	p.in, p.out = raw, make([]byte, 0, len(raw))
	if err := p.value(depth); err != nil {
		return nil, err
	}
	if p.next() != 0 || p.pos < len(p.in) {
		return nil, p.fault("there is more text after the JSON value")
	}
	return p, nil
}

// parser reads one JSON text (RFC 8259) and writes its canonical form in the same
// pass. It builds no tree, so its memory is proportional to the length of the text,
// even if a hostile client sends thirty thousand numbers.
type parser struct {
	in      []byte
	pos     int
	out     []byte
	members []member // members of all open objects; those of the innermost object are last
	closed  []member // members of the object that was closed last
	spare   []byte   // a buffer for sorting the members of an object
}

// member is one member of an object: its unescaped key, its range in parser.out, and where its
// value begins there.
type member struct {
	key             []byte
	from, value, to int
}

var parsers = sync.Pool{New: func() any { return new(parser) }}

// release lets another call of parse use the parser's buffers, except for the output. Large buffers aren't kept.
func (p *parser) release() {
	if cap(p.members) > 64 || cap(p.spare) > 8<<10 {
		return
	}
	clear(p.members[:cap(p.members)]) // they point into the input
	*p = parser{members: p.members[:0], spare: p.spare}
	parsers.Put(p)
}

func (p *parser) fault(what string) error {
	return ErrInvalidRequest.With("JSON: %s at byte %d", what, p.pos)
}

// next skips white space and returns the next byte without consuming it, or 0 at
// the end.
func (p *parser) next() byte {
	for p.pos < len(p.in) {
		switch c := p.in[p.pos]; c {
		case ' ', '\t', '\n', '\r':
			p.pos++
		default:
			return c
		}
	}
	return 0
}

// emit writes the input between the given and the current position to the output.
func (p *parser) emit(start int) { p.out = append(p.out, p.in[start:p.pos]...) }

func (p *parser) value(depth int) error {
	c := p.next()
	switch {
	case (c == '{' || c == '[') && depth > MaxDepth:
		return ErrInvalidRequest.With("JSON: nested deeper than %d", MaxDepth)
	case c == '{':
		return p.object(depth)
	case c == '[':
		return p.array(depth)
	case c == '"':
		_, err := p.string()
		return err
	case c == '-' || (c >= '0' && c <= '9'):
		return p.number()
	}
	for _, literal := range [...]string{"true", "false", "null"} {
		if bytes.HasPrefix(p.in[p.pos:], []byte(literal)) {
			p.pos += len(literal)
			p.out = append(p.out, literal...)
			return nil
		}
	}
	return p.fault("a value is missing")
}

func (p *parser) array(depth int) error {
	for more := p.enter(); more; {
		if err := p.value(depth + 1); err != nil {
			return err
		}
		var err error
		if more, err = p.more(']'); err != nil {
			return err
		}
	}
	p.out = append(p.out, ']')
	return nil
}

func (p *parser) object(depth int) error {
	start, base, ascending := len(p.out)+1, len(p.members), true
	for more := p.enter(); more; {
		m := member{from: len(p.out)}
		if p.next() != '"' {
			return p.fault("a key in quotes is missing")
		}
		var err error
		if m.key, err = p.string(); err != nil {
			return err
		}
		if p.next() != ':' {
			return p.fault("a colon is missing")
		}
		p.pos++
		p.out = append(p.out, ':')
		m.value = len(p.out)
		if err := p.value(depth + 1); err != nil {
			return err
		}
		m.to = len(p.out)
		if n := len(p.members); n > base && bytes.Compare(p.members[n-1].key, m.key) >= 0 {
			ascending = false
		}
		p.members = append(p.members, m)
		if more, err = p.more('}'); err != nil {
			return err
		}
	}
	if !ascending {
		if err := p.sortMembers(p.members[base:], start); err != nil {
			return err
		}
	}
	p.closed, p.members = p.members[base:], p.members[:base]
	p.out = append(p.out, '}')
	return nil
}

// sortMembers sorts the members of an object by key, and returns an error if a key
// appears twice. The first member begins at p.out[start]. Nesting is limited, so each
// byte is copied at most MaxDepth times.
func (p *parser) sortMembers(members []member, start int) error {
	slices.SortFunc(members, func(a, b member) int { return bytes.Compare(a.key, b.key) })
	for i := 1; i < len(members); i++ {
		if key := members[i].key; bytes.Equal(key, members[i-1].key) {
			return ErrInvalidRequest.With("JSON: the key %q appears twice in one object", trimmed(string(key), 64))
		}
	}
	p.spare = append(p.spare[:0], p.out[start:]...)
	p.out = p.out[:start]
	for i, m := range members {
		if i > 0 {
			p.out = append(p.out, ',')
		}
		moved := len(p.out) - m.from
		p.out = append(p.out, p.spare[m.from-start:m.to-start]...)
		members[i] = member{m.key, m.from + moved, m.value + moved, m.to + moved}
	}
	return nil
}

// enter consumes an opening bracket. If the matching bracket follows, it consumes
// that too and returns false.
func (p *parser) enter() bool {
	closing := p.in[p.pos] + 2 // in ASCII '}' is '{'+2, and ']' is '['+2
	p.out = append(p.out, p.in[p.pos])
	p.pos++
	if p.next() != closing {
		return true
	}
	p.pos++
	return false
}

// more consumes the comma or the closing bracket after an element. It returns true for a
// comma, which means that another element follows.
func (p *parser) more(closing byte) (bool, error) {
	switch p.next() {
	case ',':
		p.pos++
		p.out = append(p.out, ',')
		return true, nil
	case closing:
		p.pos++
		return false, nil
	}
	return false, p.fault("a comma or a closing bracket is missing")
}

// number copies a number without converting it: a float64 would lose digits beyond
// 2^53.
func (p *parser) number() error {
	start := p.pos
	p.skip('-', '-')
	first := p.pos
	if !p.digits() || (p.in[first] == '0' && p.pos > first+1) {
		return p.fault("a number is not well-formed")
	}
	if p.skip('.', '.') && !p.digits() {
		return p.fault("a digit is missing after a decimal point")
	}
	if p.skip('e', 'E') {
		p.skip('+', '-')
		if !p.digits() {
			return p.fault("a number's exponent is missing")
		}
	}
	p.emit(start)
	return nil
}

// skip consumes the next byte if it is one of the two given bytes, and reports whether it
// did.
func (p *parser) skip(a, b byte) bool {
	if p.pos < len(p.in) && (p.in[p.pos] == a || p.in[p.pos] == b) {
		p.pos++
		return true
	}
	return false
}

func (p *parser) digits() bool {
	start := p.pos
	for p.pos < len(p.in) && p.in[p.pos] >= '0' && p.in[p.pos] <= '9' {
		p.pos++
	}
	return p.pos > start
}
