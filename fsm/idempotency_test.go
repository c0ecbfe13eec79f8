package fsm_test

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

func TestIdempotency_RetryGetsFirstResult(t *testing.T) {
	for name, do := range map[string]func(m *Member, token session.Token, i *session.Idempotency) (string, error){
		"patch": func(m *Member, token session.Token, i *session.Idempotency) (string, error) {
			v, err := m.Patch(context.Background(), session.Patch{Actor: Holder(token), Patch: []byte(`{"n":1}`), IfVersion: 1, Idempotency: i})
			return fmt.Sprint(v.Session.Version, v.Index), err
		},
		"patch a user": func(m *Member, _ session.Token, i *session.Idempotency) (string, error) {
			out, err := m.PatchUser(context.Background(), session.PatchUser{Actor: Service(), UserID: "alice", Patch: []byte(`{"n":1}`), Idempotency: i})
			return fmt.Sprint(out), err
		},
		"revoke": func(m *Member, token session.Token, i *session.Idempotency) (string, error) {
			out, err := m.Revoke(context.Background(), session.Revoke{Actor: Holder(token), Idempotency: i})
			return fmt.Sprint(out), err
		},
		"log out everywhere": func(m *Member, token session.Token, i *session.Idempotency) (string, error) {
			out, err := m.RevokeUser(context.Background(), session.RevokeUser{Actor: Holder(token), Idempotency: i})
			return fmt.Sprint(out), err
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := NewLog(t, 1)
			m := l.Members[0]
			token := m.Login("alice", "").Token
			m.Login("alice", "")
			first := must.Get(do(m, token, Idem(1, 1)))(t)
			n := len(m.AllEvents())
			l.Advance(format.IdempotencyKept - 23*time.Hour - 30*time.Minute) // half an hour, so that the sessions have not expired

			again := must.Get(do(m, token, Idem(1, 1)))(t)
			if name == "patch" {
				first, again = first[:1], again[:1] // compare only the session's version, because the log index differs
			}
			if again != first {
				t.Errorf("first %s, again %s", first, again)
			}
			if got := m.Happened(n); len(got) != 0 {
				t.Errorf("the repetition has done %v", got)
			}
			_, err := do(m, token, Idem(1, 2))
			WantCode(t, err, session.CodeIdempotencyConflict)
		})
	}
}

func TestIdempotency_KeyConflictsAcrossCommands(t *testing.T) {
	m := NewMember(t)
	token := m.Login("alice", "").Token
	must.Get(m.Refresh(t.Context(), session.Refresh{Actor: Holder(token), Idempotency: Idem(1, 1)}))(t)
	_, err := m.Revoke(t.Context(), session.Revoke{Actor: Holder(token), Idempotency: Idem(1, 1)})
	WantCode(t, err, session.CodeIdempotencyConflict)
	m.MustLive(token)
}

func TestCreate_RetryWorksForOneMinute(t *testing.T) {
	for name, c := range map[string]struct {
		between func(l *Log, m *Member, first session.Created)
		body    byte
		want    session.Code
	}{
		"at once":           {func(*Log, *Member, session.Created) {}, 1, ""},
		"after a minute":    {func(l *Log, _ *Member, _ session.Created) { l.Advance(time.Minute) }, 1, ""},
		"after more":        {func(l *Log, _ *Member, _ session.Created) { l.Advance(time.Minute + time.Millisecond) }, 1, session.CodeIdempotencyConflict},
		"with another body": {func(*Log, *Member, session.Created) {}, 2, session.CodeIdempotencyConflict},
		"of a changed session": {func(_ *Log, m *Member, f session.Created) {
			_, _ = m.Patch(context.Background(), session.Patch{Actor: Holder(f.Token), Patch: []byte(`{"x":1}`)})
		}, 1, ""},
		"of a revoked session": {func(_ *Log, m *Member, f session.Created) {
			_, _ = m.Revoke(context.Background(), session.Revoke{Actor: Holder(f.Token)})
		}, 1, session.CodeIdempotencyConflict},
		"of a rotated session": {func(l *Log, m *Member, f session.Created) {
			l.Advance(session.RotationGrace)
			_, _ = m.Refresh(context.Background(), session.Refresh{Actor: Holder(f.Token), Rotate: true, Token: f.Token})
		}, 1, session.CodeIdempotencyConflict},
		"after a day": {func(l *Log, _ *Member, _ session.Created) { l.Advance(format.IdempotencyKept) }, 1, ""},
		"after a day and a sweep": {func(l *Log, m *Member, _ session.Created) {
			l.Advance(format.IdempotencyKept)
			_, _ = m.Sweep(context.Background())
		}, 2, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := NewLog(t, 1)
				m := l.Members[0]
				create := session.Create{Actor: Service(), UserID: "alice", Data: Canonical(`{"a":1}`), Idempotency: Idem(1, 1)}
				first := m.Created(create)
				c.between(l, m, first)
				create.Idempotency = Idem(1, c.body)
				again, err := m.Create(t.Context(), create)
				WantCode(t, err, c.want)
				if err != nil {
					return
				}
				if l.Now >= Midnight.Add(format.IdempotencyKept) {
					if again.Token.ID == first.Token.ID {
						t.Error("a forgotten key brought a session back")
					}
					return
				}
				if again.Token != first.Token {
					t.Errorf("first %v, again %v: want the same token", first.Token, again.Token)
				}
				m.MustLive(again.Token)
			})
		})
	}
}

// newMemberThatReplacesSecrets writes logins as below format.LevelRetention: without a sealed secret for retries.
func newMemberThatReplacesSecrets(t *testing.T) *Member {
	return NewMember(t, AtLevel(format.LevelAccess), func(c *Config) { c.SealKeys = func() [][]byte { return nil } })
}

func TestCreate_RetryInOldLogReplacesSecret(t *testing.T) {
	m := newMemberThatReplacesSecrets(t)
	create := session.Create{Actor: Service(), UserID: "alice", Idempotency: Idem(1, 1)}
	first, again := m.Created(create).Token, m.Created(create).Token
	if again.ID != first.ID || again.Secret == first.Secret {
		t.Errorf("first %v, again %v: want the same session and another secret", first, again)
	}
	m.MustDead(first) // its secret was replaced, but the session is still live
	m.MustLive(again)
}

func TestCreate_RetryCannotBypassRevokeUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewMember(t)
		login := LoginOf("alice", Midnight)
		create := session.Create{Actor: login, UserID: "alice", Idempotency: Idem(1, 1)}
		kept := m.Created(create)
		must.Get(m.RevokeUser(t.Context(), session.RevokeUser{Actor: Holder(kept.Token), KeepCurrent: true}))(t)
		// The user has logged out everywhere except in this session. An attacker who has copied
		// the login JWT and the first request must not get a token for the session.
		_, err := m.Create(t.Context(), create)
		WantCode(t, err, session.CodeLoginInvalid)
		m.MustLive(kept.Token)
	})
}

func TestIdempotency_InvalidTokenGetsNoSession(t *testing.T) {
	label := "phone"
	t.Run("of a session that has ended", func(t *testing.T) {
		m := NewMember(t)
		token, sister := m.Login("alice", "").Token, m.Login("alice", `{"secret":1}`).Token
		patch := session.Patch{Actor: Holder(token), Target: sister.ID, Label: &label, Idempotency: Idem(1, 1)}
		must.Get(m.Patch(t.Context(), patch))(t)
		must.Get(m.Patch(t.Context(), patch))(t)
		must.Get(m.Revoke(t.Context(), session.Revoke{Actor: Holder(token)}))(t)
		v, err := m.Patch(t.Context(), patch)
		WantCode(t, err, session.CodeSessionInvalid)
		if v.Session.Data != nil {
			t.Errorf("a dead token was shown %s", v.Session.Data)
		}
	})
	t.Run("whose secret is wrong by now", func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			m := newMemberThatReplacesSecrets(t)
			create := session.Create{Actor: Service(), UserID: "alice", Data: Canonical(`{"secret":1}`), Idempotency: Idem(1, 1)}
			wrong := m.Created(create).Token
			patch := session.Patch{Actor: Holder(wrong), Label: &label, Idempotency: Idem(2, 1)}
			must.Get(m.Patch(t.Context(), patch))(t)
			good := m.Created(create).Token
			_, err := m.Patch(t.Context(), patch)
			WantCode(t, err, session.CodeSessionInvalid)
			m.MustLive(good)
		})
	})
}

func TestIdempotency_KeysAreBounded(t *testing.T) {
	l := NewLog(t, 1, func(c *Config) { c.MaxIdempotencyKeys = 3 })
	m := l.Members[0]
	token := m.Login("alice", "").Token
	refresh := func(key byte) session.Index {
		t.Helper()
		v := must.Get(m.Refresh(t.Context(), session.Refresh{Actor: Holder(token), Idempotency: Idem(key, 1)}))(t)
		return v.Index
	}
	for key := range byte(5) {
		l.Advance(time.Second)
		refresh(key)
	}
	l.Advance(time.Minute) // younger keys are never dropped
	n := len(m.AllEvents())
	must.Get(m.Sweep(t.Context()))(t)
	refresh(4)
	if got := m.Happened(n); len(got) != 0 {
		t.Errorf("the youngest key was forgotten: %v", got)
	}
	refresh(0)
	if got := m.Happened(n); len(got) != 1 {
		t.Errorf("the oldest key was not forgotten: %v", got)
	}
}

func TestIdempotency_KeysLastAMinuteUnderAnyLoad(t *testing.T) {
	m := NewDeferringMember(t, func(c *Config) { c.MaxIdempotencyKeys = 2 })
	login := func(key byte) session.Token {
		return m.Created(session.Create{Actor: Service(), Idempotency: Idem(key, 1)}).Token
	}
	first := login(0)
	for key := range byte(5) {
		login(key + 1)
	}
	m.Log.Advance(time.Minute)
	must.Get(m.Sweep(t.Context()))(t)
	if login(0) != first {
		t.Error("the retry created another session")
	}
	m.Log.Advance(time.Millisecond)
	must.Get(m.Sweep(t.Context()))(t)
	if n := m.Meta().Idempotencies; n != 2 {
		t.Errorf("%d keys are left after their minute", n)
	}
}
