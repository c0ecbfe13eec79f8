package textfile_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/storage/textfile"
	"github.com/holdfastdb/holdfast/storage/textfile/textfiletest"
)

func TestDecode_HandlesAnyTextEncoding(t *testing.T) {
	const want = "# Schlüssel 🔑\nabc\n\n{}"
	trailing := regexp.MustCompile(`[ \t]+(\n|$)`) // these blanks do not matter, because callers trim each line
	for name, saved := range textfiletest.SavedForms(want + "\n") {
		got := trailing.ReplaceAllString(string(must.Get(textfile.Decode(saved))(t)), "$1")
		if strings.TrimSuffix(got, "\n") != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

func TestDecode_RemovesBOMBetweenJoinedFiles(t *testing.T) {
	if got := string(must.Get(textfile.Decode([]byte("\uFEFFa\r\n\uFEFFb\r\n")))(t)); got != "a\nb\n" {
		t.Errorf("got %q", got)
	}
}

func TestDecode_KeepsOtherBytes(t *testing.T) {
	for _, text := range []string{"", "a", "# Schl\xFCssel\n", "\xEF\xBB"} {
		if got := string(must.Get(textfile.Decode([]byte(text)))(t)); got != text {
			t.Errorf("got %q, want %q", got, text)
		}
	}
}

func TestDecode_RejectsUTF16WithoutBOM(t *testing.T) {
	for _, text := range []string{"a\x00\n\x00", "\x00a\x00\n"} {
		if _, err := textfile.Decode([]byte(text)); err == nil || !strings.Contains(err.Error(), "UTF-16") {
			t.Errorf("%q: %v", text, err)
		}
	}
}

func TestRead_EnforcesSizeLimit(t *testing.T) {
	path := filepath.Join(t.TempDir(), "key")
	must.Do(t, os.WriteFile(path, []byte("\uFEFFabc\r\n"), 0o600))
	if got, err := textfile.Read(path, 8); string(got) != "abc\n" || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
	if _, err := textfile.Read(path, 7); err == nil || err.Error() != path+" is larger than 7 bytes" {
		t.Errorf("beyond the limit: %v", err)
	}
	if _, err := textfile.Read(path+".none", 7); !os.IsNotExist(err) {
		t.Errorf("a file that is not there: %v", err)
	}
}
