package session

import (
	"encoding/binary"
	"encoding/hex"
	"io"
	"strings"
)

// ID identifies a session. It is a UUID of version 7 (RFC 9562): 48 bits of time in
// milliseconds, so that newer sessions have greater IDs, and 74 random bits, of which a
// Sequence may change the first 12. Because new IDs are greater, a create appends to the end of
// the table's B+tree. An ID is public: it gives no access to the session.
type ID [16]byte

const idTextLen = 36

// IsZero reports whether id is the zero ID, which no session has.
func (id ID) IsZero() bool { return id == ID{} }

// Time returns the time that the ID contains: when the session began.
func (id ID) Time() Time { return Time(binary.BigEndian.Uint64(id[:8]) >> 16) }

// String returns the canonical form: 36 characters in lower case.
func (id ID) String() string { return string(id.append(make([]byte, 0, idTextLen))) }

// AppendText appends the canonical form; the error is always nil.
func (id ID) AppendText(dst []byte) ([]byte, error) { return id.append(dst), nil }

// MarshalText returns the canonical form; the error is always nil.
func (id ID) MarshalText() ([]byte, error) { return id.append(nil), nil }

func (id ID) append(dst []byte) []byte {
	var text [idTextLen]byte
	at := 0
	for i, b := range id {
		if i == 4 || i == 6 || i == 8 || i == 10 {
			text[at] = '-'
			at++
		}
		text[at], text[at+1] = hexDigits[b>>4], hexDigits[b&15]
		at += 2
	}
	return append(dst, text[:]...)
}

// ParseID parses the canonical form of an ID. It returns ErrInvalidRequest for any
// other text.
func ParseID(s string) (ID, error) {
	id, ok := parseID(s)
	if !ok {
		return ID{}, ErrInvalidRequest.With("a session ID is a lowercase UUID of version 7, 36 characters long")
	}
	return id, nil
}

// FindID parses an ID that a person has typed or pasted. It also accepts upper case, a
// whole token, and white space or quotes around the text. It returns ErrInvalidRequest
// for any other text.
func FindID(text string) (ID, error) {
	text = strings.ToLower(strings.TrimFunc(text, func(r rune) bool {
		return (r < '0' || r > '9') && (r < 'A' || r > 'Z') && (r < 'a' || r > 'z')
	}))
	if rest, isToken := strings.CutPrefix(text, tokenPrefix); isToken {
		text, _, _ = strings.Cut(rest, ".")
	}
	return ParseID(text)
}

// parseID accepts only the canonical form, so that each ID has one text.
func parseID(s string) (id ID, ok bool) {
	if len(s) != idTextLen {
		return ID{}, false
	}
	_, err := hex.Decode(id[:], []byte(s[:8]+s[9:13]+s[14:18]+s[19:23]+s[24:]))
	var canonical [idTextLen]byte
	ok = err == nil && string(id.append(canonical[:0])) == s && id[6]>>4 == 7 && id[8]>>6 == 2
	return id, ok
}

// newID returns a random ID that contains the given time.
func newID(rand io.Reader, at Time) (ID, error) {
	var id ID
	if _, err := io.ReadFull(rand, id[6:]); err != nil {
		return ID{}, err
	}
	for i := range 6 {
		id[i] = byte(uint64(at) >> (40 - 8*i))
	}
	id[6] = id[6]&0x0f | 0x70
	id[8] = id[8]&0x3f | 0x80
	return id, nil
}
