// Package textfile reads text files that people write: keys, key sets, certificates and
// settings. Editors, shells and spreadsheets save the same text in different encodings.
// This package converts it to UTF-8 with line feeds. Read every such file through it,
// so that byte-order marks, UTF-16 and CRLF work the same everywhere.
//
// It knows encodings, line ends, and what people paste around a key, but not what a file means.
package textfile

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"regexp"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
)

// byteOrderMark is the Unicode byte-order mark, encoded in UTF-8.
var byteOrderMark = []byte("\uFEFF")

// Read returns the text of the file at path, converted to UTF-8 with line feeds. It returns
// an error if the file has more than limit bytes.
func Read(path string, limit int64) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return ReadFrom(file, limit)
}

// ReadFrom returns the text of an open file, converted to UTF-8 with line feeds. It returns
// an error if the file has more than limit bytes.
func ReadFrom(file *os.File, limit int64) ([]byte, error) {
	raw, err := io.ReadAll(io.LimitReader(file, limit+1))
	if err != nil {
		return nil, err
	}
	if int64(len(raw)) > limit {
		return nil, fmt.Errorf("%s is larger than %d bytes", file.Name(), limit)
	}
	return Decode(raw), nil
}

// Decode returns the text in UTF-8 with line feeds and without byte-order marks. It
// recognizes UTF-16 by a byte-order mark or by an ASCII character at the beginning. It does
// not convert other encodings.
func Decode(raw []byte) []byte {
	if utf16 := utf16Of(raw); utf16 != nil {
		// The decoder replaces bytes that it cannot decode by U+FFFD and returns no
		// error.
		raw, _ = utf16.NewDecoder().Bytes(raw)
	}
	// A file that was joined from several files may also have byte-order marks in the
	// middle.
	raw = bytes.ReplaceAll(raw, byteOrderMark, nil)
	raw = bytes.ReplaceAll(raw, []byte("\r\n"), []byte("\n"))
	return bytes.ReplaceAll(raw, []byte("\r"), []byte("\n"))
}

// pastedKey matches a line with one key, as in an env file, in YAML, or in a list: export NAME="key", # comment
var pastedKey = regexp.MustCompile(`^(?:- +)?(?:[\w .-]+[=:]\s*)?["'“‘]?([\w+-]+)["'”’]?[,;]?(?:\s+#.*)?$`)

// BareKeys removes what people paste around keys that consist of letters, digits, and hyphens: spaces, quotes, a name before the
// key, and a comment after it. Other lines only lose their spaces, and all lines keep their numbers.
func BareKeys(text []byte) []byte {
	lines := bytes.Split(text, []byte("\n"))
	for i, line := range lines {
		lines[i] = pastedKey.ReplaceAll(bytes.TrimSpace(line), []byte("$1"))
	}
	return bytes.Join(lines, []byte("\n"))
}

// utf16Of returns the kind of UTF-16 (little-endian or big-endian) in which the text is
// encoded, or nil if it is not UTF-16.
func utf16Of(raw []byte) encoding.Encoding {
	if len(raw) < 2 {
		return nil
	}
	switch first, second := raw[0], raw[1]; {
	case first == 0xFF && second == 0xFE, first != 0 && second == 0:
		return unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM)
	case first == 0xFE && second == 0xFF, first == 0 && second != 0:
		return unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM)
	}
	return nil
}
