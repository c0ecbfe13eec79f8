package config

import (
	"strings"
	"testing"
)

func TestDoubtSecret_NamesTheCause(t *testing.T) {
	for secret, want := range map[string]string{
		"c2VjcmV0==":                    "",
		"a8Q~b.c_d-#e":                  "",
		"":                              "is empty",
		"# wiki\nabc":                   "comment",
		"abc # wiki":                    "comment",
		`export CLIENT_SECRET="abc"`:    "begins with a name",
		"client-secret: abc":            "begins with a name",
		`"abc"`:                         "quotes",
		`{"web":{"client_secret":"a"}}`: "braces",
	} {
		if got := DoubtSecret("file", secret); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%q: %q, want %q", secret, got, want)
		}
	}
}
