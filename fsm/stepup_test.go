package fsm

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/scripts/harness/must"
	"github.com/holdfastdb/holdfast/session"
)

// renewal returns a request with a new login of the user.
func renewal(token session.Token, user, level string, at session.Time) session.StepUp {
	a := holder(token)
	a.Login = &session.Login{UserID: user, IssuedAt: at / 1000 * 1000}
	auth := session.Auth{Issuer: "iss", Subject: user, SID: "sid-" + level, Level: level, Methods: "pwd otp", Time: at}
	return session.StepUp{Actor: a, Token: token, Auth: auth}
}

func (m *member) steppedUp(c session.StepUp) session.Refreshed {
	m.log.t.Helper()
	r, err := m.StepUp(m.log.t.(*testing.T).Context(), c)
	if err != nil || r.Token == nil {
		m.log.t.Fatalf("step up: %v, %v", r.Token, err)
	}
	return r
}

// Requests under way keep working, but only the client with the new token has the new
// level.
func TestAnOldTokenNeverReadsTheLevelOfAStepUp(t *testing.T) {
	l := newTestLog(t, 3).deferring(directSessions)
	m := l.members[0]
	old := m.login("alice", `{"n":1}`)
	l.advance(time.Minute)
	ask := renewal(old.Token, "alice", "aal2", l.now)
	next := m.steppedUp(ask)
	if next.Session.Auth != ask.Auth || next.Session.ID != old.Session.ID || next.Session.AbsoluteExpiresAt != old.Session.AbsoluteExpiresAt ||
		string(next.Session.Data) != `{"n":1}` {
		t.Errorf("the session is %+v", next.Session)
	}
	for i, m := range l.members {
		if v := m.mustLive(*next.Token); v.Session.Auth != ask.Auth {
			t.Errorf("member %d: the new token reads %+v", i, v.Session.Auth)
		}
		level := map[string]session.Auth{"get": m.mustLive(old.Token).Session.Auth}
		p, err := m.Patch(t.Context(), session.Patch{Actor: holder(old.Token), Patch: []byte(`{"a":1}`)})
		level["patch"] = p.Session.Auth
		wantCode(t, err, "")
		for name, rotate := range map[string]bool{"refresh": false, "rotate": true} {
			r, err := m.Refresh(t.Context(), session.Refresh{Actor: holder(old.Token), Rotate: rotate, Token: old.Token})
			if wantCode(t, err, ""); r.Token != nil {
				t.Errorf("%s has exchanged the old token for the new one", name)
			}
			level[name] = r.Session.Auth
		}
		all := must.Get(m.Introspect(t.Context(), session.Introspect{Tokens: []*session.Token{&old.Token}}))(t)
		level["introspect"] = all.Results[0].Session.Auth
		for name, auth := range level {
			if auth != old.Session.Auth {
				t.Errorf("member %d: %s shows the old token %+v", i, name, auth)
			}
		}
	}
	l.advance(session.RotationGrace)
	must.Get(m.Sweep(t.Context()))(t)
	m.mustLive(*next.Token)
	m.mustDead(old.Token)
}

func TestAStepUpWhoseAnswerWasLostIsRepeated(t *testing.T) {
	l := newTestLog(t, 2).deferring(directSessions)
	old := l.members[0].login("alice", "").Token
	ask := renewal(old, "alice", "aal2", l.now)
	first := l.members[0].steppedUp(ask)
	ask.Idempotency = idem(1, 1)
	for range 2 {
		if again := l.members[1].steppedUp(ask); *again.Token != *first.Token || again.Session.Auth != ask.Auth {
			t.Errorf("a repetition has got %v and %+v, the first attempt %v", again.Token, again.Session.Auth, first.Token)
		}
	}
}

// Two tabs have the tokens from before and after a rotation, and step up with the same login.
func TestTheTokenOfAStepUpIsNotForHoldersOfOtherTokens(t *testing.T) {
	l := newTestLog(t, 2).deferring(directSessions)
	m := l.members[0]
	old := m.login("alice", "").Token
	l.advance(session.RotationGrace)
	rotated := must.Get(m.Refresh(t.Context(), session.Refresh{Actor: holder(old), Rotate: true, Token: old}))(t)
	m.steppedUp(renewal(*rotated.Token, "alice", "aal2", l.now))
	_, err := m.StepUp(t.Context(), renewal(old, "alice", "aal2", l.now))
	wantCode(t, err, session.CodeLoginInvalid) // no other node could answer, so it is not stale_node
	l.advance(time.Second)
	if next := m.steppedUp(renewal(old, "alice", "aal2", l.now)); next.Token.Secret == old.Secret {
		t.Error("a newer login has not renewed the session")
	}
}

func TestWhoMayStepUp(t *testing.T) {
	l := newTestLog(t, 1).deferring(directSessions)
	m := l.members[0]
	l.advance(time.Minute)
	anonymous := m.login("", "").Token
	token := m.created(session.Create{Actor: service(), UserID: "alice", Auth: session.Auth{Time: l.now}}).Token
	later := l.now + 1
	backend := renewal(token, "alice", "aal2", later)
	backend.Actor = backendOf(token)
	bare := backend
	bare.Actor = holder(token)
	nobody := backend
	nobody.Actor, nobody.Token = backendOf(anonymous), anonymous
	long := backend
	long.Auth.Level = strings.Repeat("x", session.MaxLevelBytes+1)
	for name, c := range map[string]struct {
		ask  session.StepUp
		want session.Code
	}{
		"another user's login":        {renewal(token, "bob", "aal2", later), session.CodeLoginInvalid},
		"the login of the session":    {renewal(token, "alice", "aal2", later-1), session.CodeLoginInvalid},
		"a login of unknown time":     {session.StepUp{Actor: backend.Actor, Token: token}, session.CodeLoginInvalid},
		"a login in the future":       {renewal(token, "alice", "aal2", later.Add(time.Hour)), session.CodeLoginInvalid},
		"no login":                    {bare, session.CodeForbidden},
		"an anonymous session":        {nobody, session.CodeInvalidRequest},
		"a level that is too long":    {long, session.CodeInvalidRequest},
		"a token that was never made": {renewal(session.Token{ID: token.ID}, "alice", "aal2", later), session.CodeSessionInvalid},
	} {
		_, err := m.StepUp(t.Context(), c.ask)
		if session.CodeOf(err) != c.want {
			t.Errorf("%s: %v, want %s", name, err, c.want)
		}
	}
	if r := m.steppedUp(backend); r.Session.Auth.Level != "aal2" {
		t.Errorf("a backend has set %+v", r.Session.Auth)
	}
}

// The identity provider ends a session by the login that it has now.
func TestAProviderEndsASessionByItsNewLogin(t *testing.T) {
	l := newTestLog(t, 1).deferring(directSessions)
	m := l.members[0]
	old := m.created(session.Create{Actor: service(), UserID: "alice", Auth: session.Auth{Issuer: "iss", SID: "first"}}).Token
	token := *m.steppedUp(renewal(old, "alice", "aal2", l.now)).Token
	for _, c := range []struct {
		sid   string
		ended int
	}{{"first", 0}, {"sid-aal2", 1}} {
		out, err := m.RevokeLogin(t.Context(), session.RevokeLogin{Issuer: "iss", SID: c.sid, TokenID: [32]byte{byte(c.ended + 1)}})
		if err != nil || out.Count != c.ended {
			t.Errorf("a logout of %s has ended %d sessions, %v", c.sid, out.Count, err)
		}
	}
	m.mustDead(token)
}

// A login that has ended, or that is older than a "log out everywhere", proves nothing.
func TestALoginFromBeforeALogoutDoesNotStepUp(t *testing.T) {
	for name, logout := range map[string]func(*member, session.Token) error{
		"of the provider's session": func(m *member, _ session.Token) error {
			_, err := m.RevokeLogin(t.Context(), session.RevokeLogin{Issuer: "iss", SID: "sid-aal2", TokenID: [32]byte{1}})
			return err
		},
		"of all other sessions": func(m *member, token session.Token) error {
			_, err := m.RevokeUser(t.Context(), session.RevokeUser{Actor: holder(token), KeepCurrent: true})
			return err
		},
	} {
		l := newTestLog(t, 1).deferring(directSessions)
		m := l.members[0]
		token := m.login("alice", "").Token
		l.advance(time.Second)
		early := renewal(token, "alice", "aal2", l.now)
		must.Do(t, logout(m, token))
		if _, err := m.StepUp(t.Context(), early); session.CodeOf(err) != session.CodeLoginInvalid {
			t.Errorf("%s: %v", name, err)
		}
		l.advance(time.Second)
		m.steppedUp(renewal(token, "alice", "aal2", l.now))
	}
}

func TestStepUp_KeepsTheLimitsOfALoginJWT(t *testing.T) {
	l := newTestLog(t, 1).deferring(directSessions)
	m := l.members[0]
	token := m.created(session.Create{Actor: loginOf("alice", l.now), UserID: "alice", Auth: session.Auth{Issuer: "iss", Method: session.MethodJWT}}).Token
	m.cfg.Policy.LoginWritable = []string{"theme"} // as after a restart with the flag
	for range 2 {
		l.advance(time.Minute)
		token = *m.steppedUp(session.StepUp{Actor: backendOf(token), Token: token, Auth: session.Auth{Method: "otp", Time: l.now}}).Token
		_, err := m.Patch(t.Context(), session.Patch{Actor: holder(token), Patch: []byte(`{"role":"admin"}`)})
		wantCode(t, err, session.CodeProtectedKey)
	}
}
