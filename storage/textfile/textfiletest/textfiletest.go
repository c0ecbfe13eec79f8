// Package textfiletest helps to test programs that read text files. It returns a text in the
// forms in which different editors save it, and a directory that is open to all users.
package textfiletest

import (
	"os"
	"strings"
	"testing"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
)

// SavedForms returns a text in the forms in which different editors and shells save it. The
// argument must be in UTF-8 with line feeds. The keys of the map describe the forms.
func SavedForms(text string) map[string][]byte {
	windows := strings.ReplaceAll(text, "\n", "\r\n")
	return map[string][]byte{
		"UTF-8":                         []byte(text),
		"UTF-8 with a mark":             []byte("\uFEFF" + text),
		"CRLF":                          []byte(windows),
		"CR":                            []byte(strings.ReplaceAll(text, "\n", "\r")),
		"trailing spaces":               []byte(strings.ReplaceAll(text, "\n", " \t\n")),
		"Notepad, UTF-8 with a mark":    []byte("\uFEFF" + windows),
		"Notepad, UTF-16 LE":            encode(unicode.UTF16(unicode.LittleEndian, unicode.UseBOM), windows),
		"Notepad, UTF-16 BE":            encode(unicode.UTF16(unicode.BigEndian, unicode.UseBOM), windows),
		"UTF-8, no line end at the end": []byte(strings.TrimSuffix(text, "\n")),
	}
}

func encode(to encoding.Encoding, text string) []byte {
	raw, err := to.NewEncoder().Bytes([]byte(text))
	if err != nil {
		panic("textfiletest: " + err.Error()) // happens only if the text is not UTF-8
	}
	return raw
}

// OpenDir returns a new directory that every user of the machine can enter, unlike that of T.TempDir.
func OpenDir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("/tmp", "open-*") // os.TempDir is private on some systems
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	if err := os.Chmod(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	return dir
}
