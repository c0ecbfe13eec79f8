// Package textfile reads text files that people write: keys, key sets, certificates and
// settings. Editors, shells and spreadsheets save the same text in different encodings.
// This package converts it to UTF-8 with line feeds. Read every such file through it,
// so that byte-order marks, UTF-16 and CRLF work the same everywhere.
//
// It knows encodings, line ends, and what people paste around a key, but not what a file means.
package textfile

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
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
	text, err := Decode(raw)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file.Name(), err)
	}
	return text, nil
}

// Decode returns the text in UTF-8 with line feeds and without byte-order marks. It
// converts UTF-16 that begins with a byte-order mark, and no other encoding.
func Decode(raw []byte) ([]byte, error) {
	raw, _, err := transform.Bytes(unicode.BOMOverride(transform.Nop), raw)
	if err != nil {
		return nil, err
	}
	if bytes.IndexByte(raw[:min(2, len(raw))], 0) >= 0 {
		return nil, errors.New("it has NUL bytes, so it's damaged, or UTF-16 without a byte-order mark: save it as UTF-8")
	}
	// A file that was joined from several files may also have byte-order marks in the
	// middle.
	raw = bytes.ReplaceAll(raw, byteOrderMark, nil)
	raw = bytes.ReplaceAll(raw, []byte("\r\n"), []byte("\n"))
	return bytes.ReplaceAll(raw, []byte("\r"), []byte("\n")), nil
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

// OnlyInComment returns an error that names the line if a text has nothing but comments, and one of them contains a key. Such a key
// isn't used, because somebody may have disabled it on purpose.
func OnlyInComment(text []byte, key *regexp.Regexp) (err error) {
	for i, line := range bytes.Split(text, []byte("\n")) {
		line = bytes.TrimSpace(line)
		if len(line) > 0 && line[0] != '#' {
			return nil
		}
		if key.Match(line) {
			err = fmt.Errorf("line %d: the key is in a comment: to use it, put it on a line of its own, without #", i+1)
		}
	}
	return err
}
