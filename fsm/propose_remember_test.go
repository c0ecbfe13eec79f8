package fsm

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/scripts/harness/must"
	"github.com/holdfastdb/holdfast/session"
)

func retryable(key byte) *session.Idempotency {
	id := idem(key, 1)
	id.Secret = fixed[session.Secret](key)
	return id
}

func TestCreate_RetryReturnsTheSameToken(t *testing.T) {
	keys := [][]byte{bytes.Repeat([]byte{1}, session.SealKeyLen)}
	l := newTestLog(t, 2, func(c *Config) { c.SealKeys = func() [][]byte { return keys } }).deferring(directSessions)
	create := session.Create{Actor: service(), UserID: "staff", Idempotency: retryable(1)}
	first := l.members[0].created(create)
	impersonate := session.Impersonate{Actor: backendOf(first.Token), UserID: "alice", Reason: "ticket", Idempotency: retryable(2)}
	acting := must.Get(l.members[0].Impersonate(t.Context(), impersonate))(t)

	keys = slices.Insert(keys, 0, bytes.Repeat([]byte{2}, session.SealKeyLen)) // as during a rotation of the cluster key
	m := l.members[1]
	if m.created(create).Token != first.Token || must.Get(m.Impersonate(t.Context(), impersonate))(t).Token != acting.Token {
		t.Error("a retry has returned another token")
	}
	m.mustLive(first.Token)
	m.mustLive(acting.Token)
	for _, entry := range l.entries {
		if all := bytes.Join(entry.commands, nil); bytes.Contains(all, first.Token.Secret[:]) || bytes.Contains(all, create.Idempotency.Secret[:]) {
			t.Error("the log contains the token, or what decrypts it")
		}
	}

	create.Idempotency = idem(1, 1) // all that the table reveals about the request
	_, err := m.Create(t.Context(), create)
	wantCode(t, err, session.CodeIdempotencyConflict)
}

func TestCreate_RetryAcrossTheUpgradeToLevel7(t *testing.T) {
	l := newTestLog(t, 1)
	m, create := l.members[0], session.Create{Actor: service(), UserID: "alice", Idempotency: retryable(1)}
	first := m.created(create)
	l.deferring(directSessions)
	second := m.created(create)
	if second.Token.ID != first.Token.ID || m.created(create).Token != second.Token {
		t.Error("the retries have returned different sessions or tokens")
	}
	m.mustLive(second.Token)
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
			l := newTestLog(t, 1).deferring(directSessions)
			m := l.members[0]
			create := session.Create{
				Actor: loginOf("alice", l.now), UserID: "alice", TenantID: "acme", Idempotency: retryable(1),
				Auth: session.Auth{Issuer: "iss", Subject: "alice", SID: "s1", Level: "aal2", Methods: "pwd otp", Time: l.now},
			}
			first := m.created(create)
			c.change(&create)
			_, err := m.Create(t.Context(), create)
			wantCode(t, err, c.want)
			m.mustLive(first.Token)
		})
	}
}

func TestRetry_WritesOfSeveralSessionsApplyOnce(t *testing.T) {
	acme := loginIn("acme").Actor
	for name, write := range map[string]func(m *member, own session.Token, idem *session.Idempotency) (session.Outcome, error){
		"a tenant key logs out": func(m *member, _ session.Token, idem *session.Idempotency) (session.Outcome, error) {
			return m.RevokeUser(t.Context(), session.RevokeUser{Actor: acme, UserID: "1", Idempotency: idem})
		},
		"a confined token logs out": func(m *member, own session.Token, idem *session.Idempotency) (session.Outcome, error) {
			return m.RevokeUser(t.Context(), session.RevokeUser{Actor: holder(own), Idempotency: idem})
		},
		"a tenant key patches": func(m *member, _ session.Token, idem *session.Idempotency) (session.Outcome, error) {
			return m.PatchUser(t.Context(), session.PatchUser{Actor: acme, UserID: "1", Patch: []byte(`{"a":1}`), Idempotency: idem})
		},
		"an operator logs everyone out": func(m *member, _ session.Token, idem *session.Idempotency) (session.Outcome, error) {
			done, err := m.RevokeAll(t.Context(), session.RevokeAll{Idempotency: idem})
			return done.Outcome, err
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := newTestLog(t, 2).deferring(directSessions)
			own := l.members[0].loginsIn("acme", 2)[0]
			must.Get(write(l.members[0], own, retryable(1)))(t)
			m := l.members[1]
			later := m.loginsIn("acme", 1)[0]
			if again := must.Get(write(m, own, retryable(1)))(t); again.Count != 2 {
				t.Errorf("the retry counts %d sessions, want 2", again.Count)
			}
			if data := m.mustLive(later).Session.Data; string(data) != "{}" {
				t.Errorf("the retry has changed a later session: %s", data)
			}
			_, err := write(m, own, idem(1, 2))
			wantCode(t, err, session.CodeIdempotencyConflict)
		})
	}
}

func TestRetry_ContinuesAnUnfinishedWrite(t *testing.T) {
	l := newTestLog(t, 1).deferring(directSessions)
	runs := 0
	write := func() (session.Outcome, error) {
		if runs++; runs == 1 {
			return session.Outcome{Count: 1}, session.ErrOutcomeUnknown
		}
		return session.Outcome{Count: runs}, nil
	}
	_, err := l.members[0].once(t.Context(), retryable(1), write)
	wantCode(t, err, session.CodeOutcomeUnknown)
	for i, want := range []int{2, 2, 3} {
		if done := must.Get(l.members[0].once(t.Context(), retryable(1), write))(t); done.Count != want {
			t.Errorf("retry %d has the result of run %d, want %d", i+1, done.Count, want)
		}
		l.advance(format.IdempotencyKept/2 + time.Second)
	}
}
