package storage

import "testing"

func TestFilter_MatchesAllKeysAndFewOthers(t *testing.T) {
	const keys = 20_000
	f := newFilter(keys)
	for i := range uint64(keys) {
		f.add(hashOf(scattered('k', i)))
	}
	wrong := 0
	for i := range uint64(keys) {
		if !f.mayHave(hashOf(scattered('k', i))) {
			t.Fatalf("key %d was added and is not known", i)
		}
		if f.mayHave(hashOf(scattered('o', i))) {
			wrong++
		}
	}
	if wrong > keys/50 {
		t.Errorf("%d of %d others are taken for known", wrong, keys)
	}
}
