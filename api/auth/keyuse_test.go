package auth

import (
	"slices"
	"testing"

	"github.com/holdfastdb/holdfast/session"
)

func TestKeyUse_RecordsEachUsedKey(t *testing.T) {
	var u keyUse
	a, b := session.KeyHash{1}, session.KeyHash{2}
	for _, used := range [][]session.KeyHash{{a}, {}, {a, b}, {b}, {b, b, a}} {
		for _, hash := range used {
			u.note(hash)
		}
		got := u.take()
		slices.SortFunc(got, func(a, b session.KeyHash) int { return int(a[0]) - int(b[0]) })
		slices.SortFunc(used, func(a, b session.KeyHash) int { return int(a[0]) - int(b[0]) })
		if !slices.Equal(got, slices.Compact(used)) {
			t.Errorf("noted %v, used %v", got, used)
		}
	}
}
