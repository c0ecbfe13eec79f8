package settings_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/storage/textfile/textfiletest"
)

func TestFile_AcceptsAnyEncoding(t *testing.T) {
	const text = "# Schlüssel\nnode-id: n1\n\njoin:\n  - a:1\n  - b:2\n"
	for name, saved := range textfiletest.SavedForms(text) {
		s, _, faults := read(t, string(saved), nil)
		if s.NodeID != "n1" || !cmp.Equal(s.Join, []string{"a:1", "b:2"}) || faults != nil {
			t.Errorf("%s: %+v %q", name, s, faults)
		}
	}
}

func TestFile_ReadsYAMLVariants(t *testing.T) {
	home := t.TempDir()
	must.Do(t, os.WriteFile(filepath.Join(home, "n1.yaml"), []byte("node-id: n1\n"), 0o600))
	for content, want := range map[string]string{ // node-id, role, join and protected-keys, and a warning
		"node-id:\u00A0n1\nprotected-keys:\n\u00A0 -\u00A0a\u00A0b\n\u00A0\u00A0- c\n\u00A0\nrole: reader\n": "n1 reader [] [a\u00A0b c] ", // spaces from a web page
		"<<: {node-id: n1}\nprotected-keys: &a [a, b]\njoin: [*a, c]\nrole: &role reader\n":                  "n1 reader [a b c] [a b] ",
		"node-id: n1\n---\nrole: reader\n":              "n1 voter [] [] only the first YAML document",
		"---\n# holdfast\n---\nnode-id: n1\n---\n---\n": "n1 voter [] [] ",
		"node-id: n1\n---\n---\nrole: reader\n":         "n1 voter [] [] only the first YAML document",
		"\n":                                            " voter [] [] ", "# nothing\n": " voter [] [] ", "---\n": " voter [] [] ",
		"": "n1 voter [] [] ", // HOLDFAST_CONFIG alone
	} {
		s, r, faults := read(t, content, []string{"HOME=" + home, "HOLDFAST_CONFIG=~/n1.yaml"})
		got := fmt.Sprint(s.NodeID, " ", s.Role, " ", s.Join, " ", s.Keys, " ")
		for _, warning := range r.Warnings {
			_, text, _ := strings.Cut(warning.Text, "holdfast.yaml: ")
			got += text
		}
		if !strings.HasPrefix(got, want) || faults != nil || len(r.Warnings) > 0 && strings.HasSuffix(want, " ") {
			t.Errorf("%q: %q %q, want %q", content, got, faults, want)
		}
	}
	for _, text := range []string{"007", "010", "1.10", "1e3", "0x10", "1_000", "2024-01-01", "True", "no", "12e03"} {
		s, _, faults := read(t, "node-id: "+text+"\njoin: ["+text+", x]\n", nil)
		if s.NodeID != text || s.Join[0] != text || faults != nil {
			t.Errorf("%s is read as %q and %q: %q", text, s.NodeID, s.Join, faults)
		}
	}
}

func TestFile_RejectsMalformedContent(t *testing.T) {
	for content, want := range map[string]string{
		"# a\nnode-id: K\xf6ln\n":         "line 2 is not valid UTF-8",
		"node-id: [":                      "yaml: line 2",
		"node-id: a\nnode-id: b\n":        `mapping key "node-id" already defined`,
		"node-id = n1\n":                  `write one on each line, as in "node-id: n1"`,
		"node-id:n1\n":                    `write one on each line, as in "node-id: n1"`,
		"- node-id\n":                     `write one on each line, as in "node-id: n1"`,
		"join: &a [*a]\n":                 "join in ",
		strings.Repeat("# x\n", 1e6):      "is larger than 1048576 bytes",
		"role: [[a: b]]\nnode-id: n1":     "not a map",
		"role: {{ role }}\n":              "not a map",
		"HOLDFAST_IDLE_TIMEOUT: 5m\n":     `line 1: unknown key "HOLDFAST_IDLE_TIMEOUT": did you mean idle-timeout?`,
		"holdfast:\n  node-id: n1\n":      `the settings below "holdfast" must be at the top level`,
		"role: voter\njoin: [::1]:7101\n": "needs quotes",
	} {
		if _, _, faults := read(t, content, nil); len(faults) != 1 || !strings.Contains(faults[0], want) {
			t.Errorf("%.20q: %q, want %q", content, faults, want)
		}
	}
}
