package service_test

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

func retryable(key byte) *session.Idempotency {
	id := Idem(key, 1)
	id.Secret = Fixed[session.Secret](key)
	return id
}

func TestCreate_RetryReturnsTheSameToken(t *testing.T) {
	keys := [][]byte{bytes.Repeat([]byte{1}, session.SealKeyLen)}
	l := NewLog(t, 2, func(c *Config) { c.SealKeys = func() [][]byte { return keys } }).Deferring(DirectSessions)
	create := session.Create{Actor: Service(), UserID: "staff", Idempotency: retryable(1)}
	first := l.Members[0].Created(create)
	impersonate := session.Impersonate{Actor: BackendOf(first.Token), UserID: "alice", Reason: "ticket", Idempotency: retryable(2)}
	acting := must.Get(l.Members[0].Impersonate(t.Context(), impersonate))(t)

	keys = slices.Insert(keys, 0, bytes.Repeat([]byte{2}, session.SealKeyLen)) // as during a rotation of the cluster key
	m := l.Members[1]
	if m.Created(create).Token != first.Token || must.Get(m.Impersonate(t.Context(), impersonate))(t).Token != acting.Token {
		t.Error("a retry has returned another token")
	}
	m.MustLive(first.Token)
	m.MustLive(acting.Token)
	for _, entry := range l.Entries {
		if all := bytes.Join(entry.Commands, nil); bytes.Contains(all, first.Token.Secret[:]) || bytes.Contains(all, create.Idempotency.Secret[:]) {
			t.Error("the log contains the token, or what decrypts it")
		}
	}

	create.Idempotency = Idem(1, 1) // all that the table reveals about the request
	_, err := m.Create(t.Context(), create)
	WantCode(t, err, session.CodeIdempotencyConflict)
}

func TestCreate_RetryWithAnotherLogin(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*session.Create)
		want   session.Code
	}{
		"a renewed JWT":  {func(c *session.Create) { c.Auth.Time++ }, ""},
		"an older JWT":   {func(c *session.Create) { c.Auth.Time-- }, session.CodeIdempotencyConflict},
		"another tenant": {func(c *session.Create) { c.TenantID = "globex" }, session.CodeIdempotencyConflict},
		"another sid":    {func(c *session.Create) { c.Auth.SID = "s2" }, session.CodeIdempotencyConflict},
		"another level":  {func(c *session.Create) { c.Auth.Level = "aal1" }, session.CodeIdempotencyConflict},
		"other methods":  {func(c *session.Create) { c.Auth.Methods = "pwd" }, session.CodeIdempotencyConflict},
	} {
		t.Run(name, func(t *testing.T) {
			l := NewLog(t, 1).Deferring(DirectSessions)
			m := l.Members[0]
			create := session.Create{
				Actor: LoginOf("alice", l.Now), UserID: "alice", TenantID: "acme", Idempotency: retryable(1),
				Auth: session.Auth{Issuer: "iss", Subject: "alice", SID: "s1", Level: "aal2", Methods: "pwd otp", Time: l.Now},
			}
			first := m.Created(create)
			c.change(&create)
			_, err := m.Create(t.Context(), create)
			WantCode(t, err, c.want)
			m.MustLive(first.Token)
		})
	}
}

func TestRetry_WritesOfSeveralSessionsApplyOnce(t *testing.T) {
	acme := LoginIn("acme").Actor
	for name, write := range map[string]func(m *Member, own session.Token, idem *session.Idempotency) (session.Outcome, error){
		"a tenant key logs out": func(m *Member, _ session.Token, idem *session.Idempotency) (session.Outcome, error) {
			return m.RevokeUser(t.Context(), session.RevokeUser{Actor: acme, UserID: "1", Idempotency: idem})
		},
		"a confined token logs out": func(m *Member, own session.Token, idem *session.Idempotency) (session.Outcome, error) {
			return m.RevokeUser(t.Context(), session.RevokeUser{Actor: Holder(own), Idempotency: idem})
		},
		"a tenant key patches": func(m *Member, _ session.Token, idem *session.Idempotency) (session.Outcome, error) {
			return m.PatchUser(t.Context(), session.PatchUser{Actor: acme, UserID: "1", Patch: []byte(`{"a":1}`), Idempotency: idem})
		},
		"an operator logs everyone out": func(m *Member, _ session.Token, idem *session.Idempotency) (session.Outcome, error) {
			done, err := m.RevokeAll(t.Context(), session.RevokeAll{Idempotency: idem})
			return done.Outcome, err
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := NewLog(t, 2).Deferring(DirectSessions)
			own := l.Members[0].LoginsIn("acme", 2)[0]
			must.Get(write(l.Members[0], own, retryable(1)))(t)
			m := l.Members[1]
			later := m.LoginsIn("acme", 1)[0]
			if again := must.Get(write(m, own, retryable(1)))(t); again.Count != 2 {
				t.Errorf("the retry counts %d sessions, want 2", again.Count)
			}
			if data := m.MustLive(later).Session.Data; string(data) != "{}" {
				t.Errorf("the retry has changed a later session: %s", data)
			}
			_, err := write(m, own, Idem(1, 2))
			WantCode(t, err, session.CodeIdempotencyConflict)
		})
	}
}

func TestRetry_ContinuesAnUnfinishedWrite(t *testing.T) {
	l := NewLog(t, 1).Deferring(DirectSessions)
	runs := 0
	write := func() (session.Outcome, error) {
		if runs++; runs == 1 {
			return session.Outcome{Count: 1}, session.ErrOutcomeUnknown
		}
		return session.Outcome{Count: runs}, nil
	}
	_, err := l.Members[0].Once(t.Context(), retryable(1), write)
	WantCode(t, err, session.CodeOutcomeUnknown)
	for i, want := range []int{2, 2, 3} {
		if done := must.Get(l.Members[0].Once(t.Context(), retryable(1), write))(t); done.Count != want {
			t.Errorf("retry %d has the result of run %d, want %d", i+1, done.Count, want)
		}
		l.Advance(format.IdempotencyKept/2 + time.Second)
	}
}
