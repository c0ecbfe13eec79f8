package blinding_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

func TestReseal_FollowsTheClusterKey(t *testing.T) {
	var keys atomic.Pointer[[][]byte]
	InBubble(t, 2, func(t *testing.T, l *Log) {
		l.Deferring(DirectSessions)
		m := l.Members[1]
		m.Change(SetOp("a", "text", 0))
		Pass(2 * time.Second)
		if !m.KnowsKey() || !l.Members[0].KnowsKey() {
			t.Error("a node does not know the blinding key")
		}
		SetKeys(&keys, 2, 1)
		Pass(2 * time.Second)
		SetKeys(&keys, 2)
		m.Reopen()
		if v := m.Value("a"); string(v.Data) != "text" {
			t.Errorf("after the rotation, a is %+v", v)
		}
		n := l.Counted()
		Pass(2 * time.Second)
		if l.Counted() != n {
			t.Error("the leader encrypts a key that is encrypted already")
		}
	}, ClusterKeys(&keys, 1))
}

func TestPrepareKeyRemoval_KeepsValuesReadable(t *testing.T) {
	var keys atomic.Pointer[[][]byte]
	l := NewValueLog(t, ClusterKeys(&keys, 1))
	m := l.Members[1]
	if err := m.PrepareKeyRemoval([][]byte{make([]byte, session.SealKeyLen)}); err != nil {
		t.Errorf("without a value: %v", err)
	}
	m.Change(SetOp("a", "text", 0))
	SetKeys(&keys, 2, 1)
	remaining := (*keys.Load())[:1]
	l.Set(func() { l.Leaderless = true })
	if err := m.PrepareKeyRemoval(remaining); err == nil {
		t.Error("a key is removed that encrypts the blinding key")
	}
	l.Set(func() { l.Leaderless = false })
	for range 2 {
		must.Do(t, m.PrepareKeyRemoval(remaining))
	}
	SetKeys(&keys, 2)
	m.Reopen()
	if v := m.Value("a"); string(v.Data) != "text" {
		t.Errorf("after the rotation, a is %+v", v)
	}
	// A node that lacks the key says so, until it gets the key.
	SetKeys(&keys, 3)
	m.Reopen()
	_, err := m.ReadValues(t.Context(), session.ReadValues{Namespace: "app", Keys: []string{"a"}})
	WantCode(t, err, session.CodeStaleNode)
}

func TestStore_FirstKeyWins(t *testing.T) {
	l := NewValueLog(t)
	one, other := l.Members[0], l.Members[1]
	// The other node draws a key, too, because it does not know yet that there is one.
	must.Do(t, one.StoreBlinding(t.Context(), session.BlindingKey{1}, one.Config.SealKeys(), nil))
	must.Do(t, other.StoreBlinding(t.Context(), session.BlindingKey{2}, one.Config.SealKeys(), nil))
	for _, m := range l.Members {
		if b, err := m.Blinder(); err != nil || b.Key != (session.BlindingKey{1}) {
			t.Errorf("the key is %x, %v", b.Key, err)
		}
	}
}
