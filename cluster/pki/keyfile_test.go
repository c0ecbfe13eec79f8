package pki

import (
	"strings"
	"testing"
)

func TestParseKeys_NamesKeyInComment(t *testing.T) {
	comment := "# old: " + strings.Repeat("ab", KeyBytes) + "\n"
	if _, err := ParseKeys("\n" + comment); err == nil || !strings.Contains(err.Error(), "line 2: the key is in a comment") {
		t.Errorf("only a comment: %v", err)
	}
	if keys, err := ParseKeys(comment + strings.Repeat("cd", KeyBytes)); err != nil || len(keys) != 1 {
		t.Errorf("a comment and a key: %d keys, %v", len(keys), err)
	}
}
