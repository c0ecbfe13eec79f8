package sessionops

import "testing"

func TestTyped_QuotesIDForShell(t *testing.T) {
	for id, want := range map[string]string{
		"Ada@Example.com": "Ada@Example.com",
		" a da":           "' a da'",
		"jos\u00e9":       "'jos\u00e9'",
		"jose\u0301":      `$'jose\u0301'`,
		"o'\u00a0ada":     `$'o\'\u00a0ada'`,
		"\U000e0001":      `$'\U000e0001'`,
	} {
		if got := typed(id); got != want {
			t.Errorf("%+q: got %s, want %s", id, got, want)
		}
	}
}
