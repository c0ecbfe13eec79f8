package service_test

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/service"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

func visit(m *Member, token session.Token) error {
	_, err := m.Get(context.Background(), token, session.Client{}, true, session.Consistency{})
	return err
}

func idleFor(idle time.Duration) func(*Config) {
	return func(c *Config) { c.Policy.IdleTimeout = idle }
}

func TestTouch_ActivityIsKept(t *testing.T) {
	save := func(m *Member, token session.Token, active bool) error {
		actor := Holder(token)
		actor.Active = active
		_, err := m.Patch(context.Background(), session.Patch{Actor: actor, Patch: []byte(`{"a":1}`)})
		return err
	}
	for name, c := range map[string]struct {
		use  func(*Log, *Member, session.Token) error
		kept bool
	}{
		"a save":         {func(_ *Log, m *Member, token session.Token) error { return save(m, token, true) }, true},
		"a passive save": {func(_ *Log, m *Member, token session.Token) error { return save(m, token, false) }, false},
		"a read during an election": {func(l *Log, m *Member, token session.Token) error {
			l.Set(func() { l.Leaderless = true })
			defer l.Set(func() { l.Leaderless = false })
			defer Pass(20 * time.Second)
			return visit(m, token)
		}, true},
		"a read before a restart": {func(_ *Log, m *Member, token session.Token) error {
			defer m.Reopen()
			return errors.Join(visit(m, token), m.FlushTouches(context.Background()))
		}, true},
	} {
		InBubble(t, 1, func(t *testing.T, l *Log) {
			m := l.Members[0]
			token := m.Login("alice", "").Token
			Pass(time.Minute)
			must.Do(t, c.use(l, m, token))
			Pass(90 * time.Second)
			if _, err := m.Lookup(token); (err == nil) != c.kept {
				t.Errorf("after %s: %v", name, err)
			}
		}, idleFor(2*time.Minute))
	}
}

// heldLog calls a function before each proposal.
type heldLog struct {
	service.Log
	before func()
}

func (h heldLog) Propose(ctx context.Context, command []byte) ([]byte, uint64, error) {
	h.before()
	return h.Log.Propose(ctx, command)
}

func (h heldLog) ProposeAll(ctx context.Context, commands [][]byte) ([][]byte, []uint64, []error) {
	h.before()
	return h.Log.ProposeAll(ctx, commands)
}

func TestTouch_LastMomentWaitsForItsRecord(t *testing.T) {
	introspect := func(m *Member, token session.Token) error {
		got, err := m.Introspect(context.Background(), session.Introspect{Tokens: []*session.Token{&token}, Touch: true})
		if err == nil && !got.Results[0].Active {
			return session.ErrSessionInvalid
		}
		return err
	}
	for want, before := range map[session.Code]func(*Log){
		"":                         func(*Log) {},
		session.CodeNoLeader:       func(l *Log) { l.Set(func() { l.Leaderless = true }) },
		session.CodeSessionInvalid: func(l *Log) { l.Advance(time.Second) },
	} {
		for _, read := range []func(*Member, session.Token) error{visit, introspect} {
			l := NewLog(t, 1)
			m := l.Members[0]
			token := m.Login("alice", "").Token
			m.ReopenOn(heldLog{m, func() { before(l) }})
			l.Advance(time.Hour - time.Second)
			m.MustLive(token) // a passive read proposes nothing
			WantCode(t, read(m, token), want)
			l.Set(func() { l.Leaderless = false })
			m.Reopen()
			l.Advance(time.Minute)
			_, err := m.Lookup(token)
			WantCode(t, err, CodeIf(want != "", session.CodeSessionInvalid))
		}
	}
}

func TestTouch_UrgentPassesABacklog(t *testing.T) {
	InBubble(t, 1, func(t *testing.T, l *Log) {
		m := l.Members[0]
		urgent := m.Login("alice", "").Token
		Pass(40 * time.Second)
		ordinary := m.Login("bob", "").Token
		var held atomic.Bool
		m.ReopenOn(heldLog{m, func() {
			if !held.Swap(true) {
				time.Sleep(25 * time.Second)
			}
		}})
		Pass(time.Minute)
		must.Do(t, visit(m, ordinary))
		Pass(2 * service.TouchSendInterval)
		must.Do(t, visit(m, urgent))
		Pass(30 * time.Second)
		m.MustLive(urgent)
	}, idleFor(2*time.Minute), func(c *Config) { c.SweepInterval = time.Hour })
}
