package service_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/service"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

func TestRead_ConfirmsMissWithBarrier(t *testing.T) {
	for name, read := range map[string]func(m *Member, token session.Token) error{
		"get": func(m *Member, token session.Token) error {
			_, err := m.Lookup(token)
			return err
		},
		"by id": func(m *Member, token session.Token) error {
			_, err := m.ByID(context.Background(), token.ID, session.Consistency{})
			return err
		},
		"a command": func(m *Member, token session.Token) error {
			_, err := m.Refresh(context.Background(), session.Refresh{Actor: Holder(token)})
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := NewLog(t, 2)
			leader, follower := l.Members[0], l.Members[1]
			follower.Behind = true
			token := leader.Login("alice", "").Token
			l.Leaderless = true
			WantCode(t, read(follower, token), session.CodeNoLeader) // never a 401
			l.Leaderless = false
			WantCode(t, read(follower, token), "")
		})
	}
}

func TestRead_LaggingNodeAcceptsNewSecret(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := NewLog(t, 2)
		leader, follower := l.Members[0], l.Members[1]
		create := session.Create{Actor: Service(), UserID: "alice", Idempotency: Idem(1, 1)}
		leader.Created(create)
		follower.Behind = true
		again := leader.Created(create).Token
		follower.MustLive(again)
	})
}

func TestRead_LaggingNodeFindsExtendedSession(t *testing.T) {
	l := NewLog(t, 2)
	leader, follower := l.Members[0], l.Members[1]
	token := leader.Login("alice", "").Token
	follower.Behind = true
	l.Advance(50 * time.Minute)
	must.Get(leader.Refresh(t.Context(), session.Refresh{Actor: Holder(token)}))(t)
	l.Advance(50 * time.Minute)
	n := l.Counted()
	follower.MustLive(token)
	if l.Counted() != n {
		t.Error("a tick was committed for a session that lives")
	}
}

func TestRead_FailsOnStaleNode(t *testing.T) {
	l := NewLog(t, 2)
	m := l.Members[1]
	token := m.Login("alice", "").Token
	m.Stale, l.Leaderless = true, true
	for name, err := range map[string]error{
		"get":   func() error { _, err := m.Lookup(token); return err }(),
		"list":  func() error { _, err := m.List(t.Context(), session.List{UserID: "alice"}); return err }(),
		"stats": func() error { _, err := m.Stats(t.Context(), session.Consistency{}); return err }(),
		"login": m.CheckLogin(t.Context(), session.Login{UserID: "alice"}, session.Consistency{}),
	} {
		t.Run(name, func(t *testing.T) { WantCode(t, err, session.CodeStaleNode) })
	}
	l.Leaderless = false
	m.MustLive(token)
}

func TestCreate_NeverFreshNodeFetchesTime(t *testing.T) {
	l := NewLog(t, 2)
	m := l.Members[1]
	m.Newborn = true
	created := m.Login("alice", "")
	if created.Session.CreatedAt != Midnight {
		t.Errorf("created at %v", created.Session.CreatedAt)
	}
	m.Newborn, l.Leaderless = true, true
	_, err := m.Create(t.Context(), session.Create{Actor: Service(), UserID: "alice"})
	WantCode(t, err, session.CodeStaleNode)
	l.Leaderless = false
}

// The log of this test always waits. TestRead_WaitsForRequestedIndex (package cluster)
// checks that the real one does.
func TestRead_RequestsClientIndex(t *testing.T) {
	l := NewLog(t, 2)
	leader, follower := l.Members[0], l.Members[1]
	token := leader.Login("alice", `{"n":1}`).Token
	follower.Behind = true
	written := must.Get(leader.Patch(t.Context(), session.Patch{Actor: Holder(token), Patch: []byte(`{"n":2}`)}))(t)
	get := func(at session.Consistency) session.View {
		t.Helper()
		v := must.Get(follower.Get(t.Context(), token, session.Client{}, false, at))(t)
		return v
	}
	if v := get(session.Consistency{}); string(v.Session.Data) != `{"n":1}` || v.Index.Index != 3 {
		t.Errorf("a local read found %s at %v", v.Session.Data, v.Index)
	}
	if v := get(session.Consistency{AtLeast: written.Index}); string(v.Session.Data) != `{"n":2}` || v.Index != written.Index {
		t.Errorf("a read at %v found %s at %v", written.Index, v.Session.Data, v.Index)
	}
	must.Get(leader.Patch(t.Context(), session.Patch{Actor: Holder(token), Patch: []byte(`{"n":3}`)}))(t)
	if v := get(session.Consistency{Strong: true}); string(v.Session.Data) != `{"n":3}` {
		t.Errorf("a strong read found %s", v.Session.Data)
	}
}

// A follower may receive the rejection of a write before it has applied the entry that
// has caused the rejection. With the index in the error, the client's next read waits for
// that entry.
func TestIndex_IncludedInRejectedWrite(t *testing.T) {
	l := NewLog(t, 2)
	leader, follower := l.Members[0], l.Members[1]
	token := leader.Login("alice", `{"n":1}`).Token
	follower.Behind = true
	must.Get(leader.Patch(t.Context(), session.Patch{Actor: Holder(token), Patch: []byte(`{"n":2}`)}))(t)
	_, conflict := follower.Patch(t.Context(), session.Patch{Actor: Holder(token), Patch: []byte(`{"n":3}`), IfVersion: 1})
	WantCode(t, conflict, session.CodeVersionConflict)
	if v, err := follower.Get(t.Context(), token, session.Client{}, false, session.Consistency{AtLeast: session.IndexOf(conflict)}); err != nil || v.Session.Version != 2 {
		t.Errorf("version %d is read at the index of a conflict with version 2: %v", v.Session.Version, err)
	}

	must.Get(leader.Revoke(t.Context(), session.Revoke{Actor: Holder(token)}))(t)
	_, again := follower.Revoke(t.Context(), session.Revoke{Actor: Holder(token)})
	WantCode(t, again, session.CodeSessionInvalid)
	_, err := follower.Get(t.Context(), token, session.Client{}, false, session.Consistency{AtLeast: session.IndexOf(again)})
	WantCode(t, err, session.CodeSessionInvalid)
}

func TestIndex_IncludedInEndedSessionErrors(t *testing.T) {
	m := NewMember(t)
	token := m.Login("alice", "").Token
	out := must.Get(m.Revoke(t.Context(), session.Revoke{Actor: Holder(token)}))(t)
	_, byToken := m.Get(t.Context(), token, session.Client{}, false, session.Consistency{})
	_, byID := m.ByID(t.Context(), token.ID, session.Consistency{})
	_, write := m.Patch(t.Context(), session.Patch{Actor: Holder(token), Patch: []byte(`{"n":1}`)})
	for what, err := range map[string]error{"by token": byToken, "by id": byID, "a write": write} {
		if got := session.IndexOf(err); got != out.Index || session.CodeOf(err) == "" {
			t.Errorf("%s: %v as of %v, and the session ended at %v", what, err, got, out.Index)
		}
	}
}

func TestRead_IgnoresForeignIndexAfterBarrier(t *testing.T) {
	l := NewLog(t, 1)
	m := l.Members[0]
	token := m.Login("alice", "").Token
	foreign := session.Consistency{AtLeast: session.Index{Cluster: 99, Index: 1 << 40}}
	n := l.Barriers
	must.Get(m.Get(t.Context(), token, session.Client{}, false, foreign))(t)
	if l.Barriers != n+1 {
		t.Errorf("the leader was asked %d times", l.Barriers-n)
	}
	l.Leaderless = true
	_, err := m.Get(t.Context(), token, session.Client{}, false, foreign)
	WantCode(t, err, session.CodeNoLeader)
	l.Leaderless = false
}

func TestIndex_UnchangedByRestart(t *testing.T) {
	l := NewLog(t, 1)
	m := l.Members[0]
	m.Login("alice", "")
	want := m.Index()
	// Flush moves the position to entry 40, as if the entries before it had no commands.
	// The restarted node continues after that position.
	must.Do(t, m.Machine.Flush(40, 2))
	m.Crash()
	s := must.Get(service.Open(m.Config.Config, m, m.Machine))(t)
	defer s.Close()
	l.Leaderless = true // the node must respond from its own table
	defer func() { l.Leaderless = false }()
	page := must.Get(s.List(t.Context(), session.List{UserID: "alice"}))(t)
	if at := s.Index(); at != want || page.Index != at || len(page.Sessions) != 1 {
		t.Errorf("the node tells %v and lists %d sessions as of %v, want %v", at, len(page.Sessions), page.Index, want)
	}
	l.Entries = append(l.Entries, make([]Entry, 40-len(l.Entries))...) // fills the log up to the flushed position
}

// The number of invalid tokens from one client is limited, because the node must ask the
// leader about each of them. Valid tokens do not count towards the limit.
func TestRead_RateLimitsOnlyInvalidTokens(t *testing.T) {
	l := NewLog(t, 2)
	m := l.Members[1]
	good := l.Members[0].Login("alice", "").Token
	bad := good
	bad.Secret[0] ^= 1
	left, counted := 2, 0
	limiter := session.InvalidTokenLimiter(func(invalid bool) error {
		switch {
		case invalid:
			left, counted = left-1, counted+1
		case left <= 0:
			return session.ErrRateLimited
		}
		return nil
	})
	get := func(token session.Token, strong bool) session.Code {
		_, err := m.Get(t.Context(), token, session.Client{}, false, session.Consistency{Strong: strong, InvalidTokens: limiter})
		return session.CodeOf(err)
	}
	for _, strong := range []bool{false, true} {
		if code := get(bad, strong); code != session.CodeSessionInvalid {
			t.Errorf("strong %v: %s", strong, code)
		}
	}
	l.Set(func() { l.Barriers = 0 })
	for _, strong := range []bool{false, true} {
		if code := get(bad, strong); code != session.CodeRateLimited {
			t.Errorf("one too many, strong %v: %s", strong, code)
		}
	}
	if l.Barriers != 0 {
		t.Errorf("%d barriers for tokens that were not paid for", l.Barriers)
	}
	for _, strong := range []bool{false, true} {
		if code := get(good, strong); code != "" {
			t.Errorf("a good token, strong %v: %s", strong, code)
		}
	}
	if counted != 2 {
		t.Errorf("%d tokens were counted", counted)
	}
	// A valid token that this node does not know yet does not count as invalid.
	left, counted = 1, 0
	l.Set(func() { m.Behind = true })
	fresh := l.Members[0].Login("alice", "").Token
	if code := get(fresh, false); code != "" || counted != 0 {
		t.Errorf("a fresh token: %q, counted %d", code, counted)
	}
	l.Set(func() { m.Behind = false })
}
