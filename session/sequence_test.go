package session

import (
	"bytes"
	"crypto/rand"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestSequence_IDsAscendWithinMillisecond(t *testing.T) {
	var s Sequence
	var last ID
	for i := range sequenceRange {
		token := must.Get(Mint(rand.Reader, 1_700_000_000_123))(t)
		id := s.Order(token.ID)
		if bytes.Compare(id[:], last[:]) <= 0 {
			t.Fatalf("the %dth: %v follows %v", i, id, last)
		}
		if parsed, err := ParseID(id.String()); err != nil || parsed != id || !bytes.Equal(id[8:], token.ID[8:]) {
			t.Fatalf("%v became %v: %v", token.ID, id, err)
		}
		last = id
	}
}

func TestSequence_LateIDKeepsOrder(t *testing.T) {
	var s Sequence
	order := func(random byte, at Time) ID {
		token := must.Get(Mint(bytes.NewReader(bytes.Repeat([]byte{random}, 42)), at))(t)
		return s.Order(token.ID)
	}
	first := order(0xff, 1003)
	order(0, 1000) // took its time 3 ms earlier than the first one
	if next := order(0, 1003); bytes.Compare(next[:], first[:]) <= 0 {
		t.Errorf("%v follows %v", next, first)
	}
}

func TestSequence_IDKeepsItsTime(t *testing.T) {
	var s Sequence
	for _, at := range []Time{1000, 1002, 5, 1_700_000_000_123, 1_700_000_000_100} {
		token := must.Get(Mint(bytes.NewReader(make([]byte, 42)), at))(t)
		if id := s.Order(token.ID); id != token.ID {
			t.Errorf("at %d: %v became %v", at, token.ID, id)
		}
	}
}
