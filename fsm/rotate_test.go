package fsm_test

import (
	"sync"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

func TestRotate_ConcurrentCallersGetSameToken(t *testing.T) {
	const racers = 50
	l := NewLog(t, 3)
	old := l.Members[0].Login("alice", "").Token
	l.Advance(session.RotationGrace)
	got := make([]*session.Token, racers)
	var all sync.WaitGroup
	for i := range racers {
		all.Go(func() {
			r, err := l.Members[i%3].Refresh(t.Context(), session.Refresh{Actor: Holder(old), Rotate: true, Token: old})
			if err != nil {
				t.Error(err)
			}
			got[i] = r.Token
		})
	}
	all.Wait()
	for i, token := range got {
		if token == nil || *token != *got[0] {
			t.Fatalf("racer %d got %v, the first %v", i, token, got[0])
		}
	}
	if *got[0] == old {
		t.Fatal("nothing was rotated")
	}
	for _, m := range l.Members {
		m.MustLive(*got[0])
		m.MustLive(old) // still valid, because its grace period is not over
	}
	if said := l.Members[0].Happened(1); len(said) != 1 {
		t.Errorf("%d racers have made the events %v", racers, said)
	}
	l.Advance(session.RotationGrace)
	for _, m := range l.Members {
		m.MustLive(*got[0])
	}
}

// While the cluster key is being changed, some nodes encrypt new secrets with the old key
// and others with the new one. Every node must be able to decrypt them.
func TestRotate_WorksDuringClusterKeyChange(t *testing.T) {
	keys := [][]byte{make([]byte, session.SealKeyLen), make([]byte, session.SealKeyLen)}
	keys[1][0] = 1
	first := true
	l := NewLog(t, 2, func(c *Config) {
		mine := [][]byte{keys[0], keys[1]}
		if !first {
			mine[0], mine[1] = keys[1], keys[0]
		}
		first = false
		c.SealKeys = func() [][]byte { return mine }
	})
	old := l.Members[0].Login("alice", "").Token
	l.Advance(session.RotationGrace)
	var tokens []session.Token
	for _, m := range l.Members {
		r := must.Get(m.Refresh(t.Context(), session.Refresh{Actor: Holder(old), Rotate: true, Token: old}))(t)
		tokens = append(tokens, *r.Token)
	}
	if tokens[0] != tokens[1] {
		t.Error("two nodes have read different successors")
	}
}

// A client that got no response can repeat the rotation, with or without the same
// Idempotency-Key. It gets the token that the first attempt has created.
func TestRotate_RetryReturnsSameToken(t *testing.T) {
	l := NewLog(t, 1)
	m := l.Members[0]
	old := m.Login("alice", "").Token
	l.Advance(session.RotationGrace)
	ask := session.Refresh{Actor: Holder(old), Rotate: true, Token: old, Idempotency: Idem(1, 1)}
	l.Set(func() { l.ResponsesLost = 1 })
	first, err := m.Refresh(t.Context(), ask)
	if err != nil || first.Token == nil {
		t.Fatal(first, err)
	}
	for name, again := range map[string]session.Refresh{"same key": ask, "no key": {Actor: ask.Actor, Rotate: true, Token: old}} {
		r, err := m.Refresh(t.Context(), again)
		if err != nil || r.Token == nil || *r.Token != *first.Token {
			t.Errorf("%s: %v, %v", name, r.Token, err)
		}
	}
	l.AdvanceHealthy(session.RotationGrace)
	_, err = m.Refresh(t.Context(), ask)
	WantCode(t, err, session.CodeSessionInvalid)
	m.MustDead(*first.Token) // the request above has presented the old token after its grace period, which ends the session
}
