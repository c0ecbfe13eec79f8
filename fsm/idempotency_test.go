package fsm

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/scripts/harness/must"
	"github.com/holdfastdb/holdfast/session"
)

func TestARepeatedRequestHasTheSameOutcome(t *testing.T) {
	for name, do := range map[string]func(m *member, token session.Token, i *session.Idempotency) (string, error){
		"patch": func(m *member, token session.Token, i *session.Idempotency) (string, error) {
			v, err := m.Patch(context.Background(), session.Patch{Actor: holder(token), Patch: []byte(`{"n":1}`), IfVersion: 1, Idempotency: i})
			return fmt.Sprint(v.Session.Version, v.Index), err
		},
		"patch a user": func(m *member, _ session.Token, i *session.Idempotency) (string, error) {
			out, err := m.PatchUser(context.Background(), session.PatchUser{Actor: service(), UserID: "alice", Patch: []byte(`{"n":1}`), Idempotency: i})
			return fmt.Sprint(out), err
		},
		"revoke": func(m *member, token session.Token, i *session.Idempotency) (string, error) {
			out, err := m.Revoke(context.Background(), session.Revoke{Actor: holder(token), Idempotency: i})
			return fmt.Sprint(out), err
		},
		"log out everywhere": func(m *member, token session.Token, i *session.Idempotency) (string, error) {
			out, err := m.RevokeUser(context.Background(), session.RevokeUser{Actor: holder(token), Idempotency: i})
			return fmt.Sprint(out), err
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := newTestLog(t, 1)
			m := l.members[0]
			token := m.login("alice", "").Token
			m.login("alice", "")
			first := must.Get(do(m, token, idem(1, 1)))(t)
			n := len(m.events())
			l.advance(format.IdempotencyKept - 23*time.Hour - 30*time.Minute) // half an hour, so that the sessions have not expired

			again := must.Get(do(m, token, idem(1, 1)))(t)
			if name == "patch" {
				first, again = first[:1], again[:1] // compare only the session's version, because the log index differs
			}
			if again != first {
				t.Errorf("first %s, again %s", first, again)
			}
			if got := m.happened(n); len(got) != 0 {
				t.Errorf("the repetition has done %v", got)
			}
			_, err := do(m, token, idem(1, 2))
			wantCode(t, err, session.CodeIdempotencyConflict)
		})
	}
}

func TestAKeyOfOneCommandIsNotAnothers(t *testing.T) {
	m := newTestMember(t)
	token := m.login("alice", "").Token
	must.Get(m.Refresh(t.Context(), session.Refresh{Actor: holder(token), Idempotency: idem(1, 1)}))(t)
	_, err := m.Revoke(t.Context(), session.Revoke{Actor: holder(token), Idempotency: idem(1, 1)})
	wantCode(t, err, session.CodeIdempotencyConflict)
	m.mustLive(token)
}

func TestACreateMayBeRepeatedForAMinute(t *testing.T) {
	for name, c := range map[string]struct {
		between func(l *memLog, m *member, first session.Created)
		body    byte
		want    session.Code
	}{
		"at once":           {func(*memLog, *member, session.Created) {}, 1, ""},
		"after a minute":    {func(l *memLog, _ *member, _ session.Created) { l.advance(time.Minute) }, 1, ""},
		"after more":        {func(l *memLog, _ *member, _ session.Created) { l.advance(time.Minute + time.Millisecond) }, 1, session.CodeIdempotencyConflict},
		"with another body": {func(*memLog, *member, session.Created) {}, 2, session.CodeIdempotencyConflict},
		"of a changed session": {func(_ *memLog, m *member, f session.Created) {
			_, _ = m.Patch(context.Background(), session.Patch{Actor: holder(f.Token), Patch: []byte(`{"x":1}`)})
		}, 1, ""},
		"of a revoked session": {func(_ *memLog, m *member, f session.Created) {
			_, _ = m.Revoke(context.Background(), session.Revoke{Actor: holder(f.Token)})
		}, 1, session.CodeIdempotencyConflict},
		"of a rotated session": {func(l *memLog, m *member, f session.Created) {
			l.advance(session.RotationGrace)
			_, _ = m.Refresh(context.Background(), session.Refresh{Actor: holder(f.Token), Rotate: true, Token: f.Token})
		}, 1, session.CodeIdempotencyConflict},
		"after a day": {func(l *memLog, _ *member, _ session.Created) { l.advance(format.IdempotencyKept) }, 1, ""},
		"after a day and a sweep": {func(l *memLog, m *member, _ session.Created) {
			l.advance(format.IdempotencyKept)
			_, _ = m.Sweep(context.Background())
		}, 2, ""},
	} {
		t.Run(name, func(t *testing.T) {
			l := newTestLog(t, 1)
			m := l.members[0]
			create := session.Create{Actor: service(), UserID: "alice", Data: canonical(`{"a":1}`), Idempotency: idem(1, 1)}
			first := m.created(create)
			c.between(l, m, first)
			create.Idempotency = idem(1, c.body)
			again, err := m.Create(t.Context(), create)
			wantCode(t, err, c.want)
			if err != nil {
				return
			}
			if l.now >= midnight.Add(format.IdempotencyKept) {
				if again.Token.ID == first.Token.ID {
					t.Error("a forgotten key brought a session back")
				}
				return
			}
			if again.Token.ID != first.Token.ID || again.Token.Secret == first.Token.Secret {
				t.Errorf("first %v, again %v: want the same session and another secret", first.Token, again.Token)
			}
			m.mustLive(again.Token)
			m.mustDead(first.Token) // its secret was replaced, but the session is still live
			third := m.created(create)
			m.mustDead(again.Token)
			m.mustLive(third.Token)
		})
	}
}

func TestARepeatedCreateCannotGoAroundALogOutEverywhere(t *testing.T) {
	m := newTestMember(t)
	login := loginOf("alice", midnight)
	create := session.Create{Actor: login, UserID: "alice", Idempotency: idem(1, 1)}
	kept := m.created(create)
	must.Get(m.RevokeUser(t.Context(), session.RevokeUser{Actor: holder(kept.Token), KeepCurrent: true}))(t)
	// The user has logged out everywhere except in this session. An attacker who has copied
	// the login JWT and the first request must not get a token for the session.
	_, err := m.Create(t.Context(), create)
	wantCode(t, err, session.CodeLoginInvalid)
	m.mustLive(kept.Token)
}

func TestARepetitionShowsNoSessionToADeadToken(t *testing.T) {
	label := "phone"
	t.Run("of a session that has ended", func(t *testing.T) {
		m := newTestMember(t)
		token, sister := m.login("alice", "").Token, m.login("alice", `{"secret":1}`).Token
		patch := session.Patch{Actor: holder(token), Target: sister.ID, Label: &label, Idempotency: idem(1, 1)}
		must.Get(m.Patch(t.Context(), patch))(t)
		must.Get(m.Patch(t.Context(), patch))(t)
		must.Get(m.Revoke(t.Context(), session.Revoke{Actor: holder(token)}))(t)
		v, err := m.Patch(t.Context(), patch)
		wantCode(t, err, session.CodeSessionInvalid)
		if v.Session.Data != nil {
			t.Errorf("a dead token was shown %s", v.Session.Data)
		}
	})
	t.Run("whose secret is wrong by now", func(t *testing.T) {
		m := newTestMember(t)
		create := session.Create{Actor: service(), UserID: "alice", Data: canonical(`{"secret":1}`), Idempotency: idem(1, 1)}
		wrong := m.created(create).Token
		patch := session.Patch{Actor: holder(wrong), Label: &label, Idempotency: idem(2, 1)}
		must.Get(m.Patch(t.Context(), patch))(t)
		good := m.created(create).Token
		_, err := m.Patch(t.Context(), patch)
		wantCode(t, err, session.CodeSessionInvalid)
		m.mustLive(good)
	})
}

func TestIdempotencyKeysAreBounded(t *testing.T) {
	l := newTestLog(t, 1, func(c *Config) { c.MaxIdempotencyKeys = 3 })
	m := l.members[0]
	token := m.login("alice", "").Token
	refresh := func(key byte) session.Index {
		t.Helper()
		v := must.Get(m.Refresh(t.Context(), session.Refresh{Actor: holder(token), Idempotency: idem(key, 1)}))(t)
		return v.Index
	}
	for key := range byte(5) {
		l.advance(time.Second)
		refresh(key)
	}
	n := len(m.events())
	must.Get(m.Sweep(t.Context()))(t)
	refresh(4)
	if got := m.happened(n); len(got) != 0 {
		t.Errorf("the youngest key was forgotten: %v", got)
	}
	refresh(0)
	if got := m.happened(n); len(got) != 1 {
		t.Errorf("the oldest key was not forgotten: %v", got)
	}
}
