package clusterops

import (
	"strings"
	"testing"
)

func TestWrapped_BreaksBetweenWords(t *testing.T) {
	sentence := strings.TrimSpace(strings.Repeat("leader ", 20))
	if got, want := wrapped(sentence), strings.TrimSpace(strings.Repeat("leader ", 11))+"\n"+strings.TrimSpace(strings.Repeat("leader ", 9)); got != want {
		t.Errorf("%q, want %q", got, want)
	}
}
