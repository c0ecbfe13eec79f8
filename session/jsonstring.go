package session

import (
	"encoding/binary"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"
)

const hexDigits = "0123456789abcdef"

// plain reports whether a byte needs no escape in a string.
func plain(c byte) bool { return c >= 0x20 && c != '"' && c != '\\' }

// plainPrefix returns how many bytes at the beginning of a text need no escape.
func plainPrefix(text []byte) int {
	const ones, highs = 0x0101010101010101, 0x8080808080808080
	n := 0
	for ; n+8 <= len(text); n += 8 {
		// Test eight bytes at once. The expression (w - ones*k) &^ w has a high bit if and only if a byte of w is less than k.
		w := binary.LittleEndian.Uint64(text[n:])
		quotes, backslashes := w^(ones*'"'), w^(ones*'\\')
		if ((w-ones*0x20)&^w|(quotes-ones)&^quotes|(backslashes-ones)&^backslashes)&highs != 0 {
			break
		}
	}
	for n < len(text) && plain(text[n]) {
		n++
	}
	return n
}

// string reads a quoted string, writes its canonical form and returns its unescaped
// content. Without an escape, the result shares memory with the input.
func (p *parser) string() ([]byte, error) {
	start := p.pos
	p.pos++
	p.pos += plainPrefix(p.in[p.pos:])
	// The capacity is limited so that an append copies s and does not overwrite the
	// input.
	s := p.in[start+1 : p.pos : p.pos]
	for p.pos < len(p.in) {
		switch c := p.in[p.pos]; {
		case c == '"':
			p.pos++
			if p.pos-start == len(s)+2 { // there was no escape, because every escape is longer than its character
				p.emit(start)
			} else {
				p.out = AppendString(p.out, s)
			}
			return s, nil
		case c == '\\':
			var err error
			if s, err = p.escape(s); err != nil {
				return nil, err
			}
		case c < 0x20:
			return nil, p.fault("a string contains a control character")
		default:
			s = append(s, c)
			p.pos++
		}
	}
	return nil, p.fault("a string is not closed")
}

// escape reads one escape sequence, or both sequences of a surrogate pair, and appends
// the character to s.
func (p *parser) escape(s []byte) ([]byte, error) {
	if p.pos+1 >= len(p.in) {
		return nil, p.fault("an escape is cut short")
	}
	c := p.in[p.pos+1]
	if c == 'u' {
		r, ok := p.unicode()
		if !ok {
			return nil, p.fault("a \\u escape is not a character")
		}
		return utf8.AppendRune(s, r), nil
	}
	switch c {
	case '"', '\\', '/':
	case 'b':
		c = '\b'
	case 'f':
		c = '\f'
	case 'n':
		c = '\n'
	case 'r':
		c = '\r'
	case 't':
		c = '\t'
	default:
		return nil, p.fault("an escape is unknown")
	}
	p.pos += 2
	return append(s, c), nil
}

// unicode reads \uXXXX, or the two escapes of a surrogate pair. It returns false
// for an unpaired surrogate.
func (p *parser) unicode() (rune, bool) {
	high, ok := p.hex4()
	if !ok || !utf16.IsSurrogate(high) {
		return high, ok
	}
	low, ok := p.hex4()
	r := utf16.DecodeRune(high, low)
	return r, ok && r != utf8.RuneError
}

// hex4 reads \uXXXX.
func (p *parser) hex4() (rune, bool) {
	if p.pos+6 > len(p.in) || p.in[p.pos] != '\\' || p.in[p.pos+1] != 'u' {
		return 0, false
	}
	r, err := strconv.ParseUint(string(p.in[p.pos+2:p.pos+6]), 16, 16)
	if err != nil {
		return 0, false
	}
	p.pos += 6
	return rune(r), true
}

// AppendString appends a text in quotes, with only the escapes that RFC 8259 requires, in
// their shortest form (as RFC 8785 does). The text must be valid UTF-8. Stored data must have
// exactly this form in every release. No library is used, because its output could change.
func AppendString[T string | []byte](dst []byte, s T) []byte {
	dst = append(dst, '"')
	done := 0
	for i := range len(s) {
		c := s[i]
		if plain(c) {
			continue
		}
		dst = append(dst, s[done:i]...)
		done = i + 1
		switch c {
		case '"', '\\':
			dst = append(dst, '\\', c)
		case '\b':
			dst = append(dst, '\\', 'b')
		case '\t':
			dst = append(dst, '\\', 't')
		case '\n':
			dst = append(dst, '\\', 'n')
		case '\f':
			dst = append(dst, '\\', 'f')
		case '\r':
			dst = append(dst, '\\', 'r')
		default:
			dst = append(dst, '\\', 'u', '0', '0', hexDigits[c>>4], hexDigits[c&15])
		}
	}
	return append(append(dst, s[done:]...), '"')
}
