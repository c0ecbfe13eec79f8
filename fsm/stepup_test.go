package fsm_test

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

// renewal returns a request with a new login of the user.
func renewal(token session.Token, user, level string, at session.Time) session.StepUp {
	a := Holder(token)
	a.Login = &session.Login{UserID: user, IssuedAt: at / 1000 * 1000}
	auth := session.Auth{Issuer: "iss", Subject: user, SID: "sid-" + level, Level: level, Methods: "pwd otp", Time: at}
	return session.StepUp{Actor: a, Token: token, Auth: auth}
}

// Requests under way keep working, but only the client with the new token has the new
// level.
func TestStepUp_OldTokenKeepsOldLevel(t *testing.T) {
	l := NewLog(t, 3).Deferring(DirectSessions)
	m := l.Members[0]
	old := m.Login("alice", `{"n":1}`)
	l.Advance(time.Minute)
	ask := renewal(old.Token, "alice", "aal2", l.Now)
	next := m.SteppedUp(ask)
	if next.Session.Auth != ask.Auth || next.Session.ID != old.Session.ID || next.Session.AbsoluteExpiresAt != old.Session.AbsoluteExpiresAt ||
		string(next.Session.Data) != `{"n":1}` {
		t.Errorf("the session is %+v", next.Session)
	}
	for i, m := range l.Members {
		if v := m.MustLive(*next.Token); v.Session.Auth != ask.Auth {
			t.Errorf("member %d: the new token reads %+v", i, v.Session.Auth)
		}
		level := map[string]session.Auth{"get": m.MustLive(old.Token).Session.Auth}
		p, err := m.Patch(t.Context(), session.Patch{Actor: Holder(old.Token), Patch: []byte(`{"a":1}`)})
		level["patch"] = p.Session.Auth
		WantCode(t, err, "")
		for name, rotate := range map[string]bool{"refresh": false, "rotate": true} {
			r, err := m.Refresh(t.Context(), session.Refresh{Actor: Holder(old.Token), Rotate: rotate, Token: old.Token})
			if WantCode(t, err, ""); r.Token != nil {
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
	for range session.RotationGrace / time.Second {
		l.Advance(time.Second)
		l.Tick()
	}
	must.Get(m.Sweep(t.Context()))(t)
	m.MustLive(*next.Token)
	m.MustDead(old.Token)
}

func TestStepUp_RetryReturnsSameToken(t *testing.T) {
	l := NewLog(t, 2).Deferring(DirectSessions)
	old := l.Members[0].Login("alice", "").Token
	ask := renewal(old, "alice", "aal2", l.Now)
	first := l.Members[0].SteppedUp(ask)
	ask.Idempotency = Idem(1, 1)
	for range 2 {
		if again := l.Members[1].SteppedUp(ask); *again.Token != *first.Token || again.Session.Auth != ask.Auth {
			t.Errorf("a repetition has got %v and %+v, the first attempt %v", again.Token, again.Session.Auth, first.Token)
		}
	}
}

// Two tabs have the tokens from before and after a rotation, and step up with the same login.
func TestStepUp_OlderTokenNeedsNewerLogin(t *testing.T) {
	l := NewLog(t, 2).Deferring(DirectSessions)
	m := l.Members[0]
	old := m.Login("alice", "").Token
	l.Advance(session.RotationGrace)
	rotated := must.Get(m.Refresh(t.Context(), session.Refresh{Actor: Holder(old), Rotate: true, Token: old}))(t)
	m.SteppedUp(renewal(*rotated.Token, "alice", "aal2", l.Now))
	_, err := m.StepUp(t.Context(), renewal(old, "alice", "aal2", l.Now))
	WantCode(t, err, session.CodeLoginInvalid) // no other node could do better, so it is not stale_node
	l.Advance(time.Second)
	if next := m.SteppedUp(renewal(old, "alice", "aal2", l.Now)); next.Token.Secret == old.Secret {
		t.Error("a newer login has not renewed the session")
	}
}

func TestStepUp_ValidatesRequest(t *testing.T) {
	l := NewLog(t, 1).Deferring(DirectSessions)
	m := l.Members[0]
	l.Advance(time.Minute)
	anonymous := m.Login("", "").Token
	token := m.Created(session.Create{Actor: Service(), UserID: "alice", Auth: session.Auth{Time: l.Now}}).Token
	later := l.Now + 1
	backend := renewal(token, "alice", "aal2", later)
	backend.Actor = BackendOf(token)
	bare := backend
	bare.Actor = Holder(token)
	nobody := backend
	nobody.Actor, nobody.Token = BackendOf(anonymous), anonymous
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
	if r := m.SteppedUp(backend); r.Session.Auth.Level != "aal2" {
		t.Errorf("a backend has set %+v", r.Session.Auth)
	}
}

// The identity provider ends a session by the login that it has now.
func TestStepUp_ProviderLogoutUsesNewSID(t *testing.T) {
	l := NewLog(t, 1).Deferring(DirectSessions)
	m := l.Members[0]
	old := m.Created(session.Create{Actor: Service(), UserID: "alice", Auth: session.Auth{Issuer: "iss", SID: "first"}}).Token
	token := *m.SteppedUp(renewal(old, "alice", "aal2", l.Now)).Token
	for _, c := range []struct {
		sid   string
		ended int
	}{{"first", 0}, {"sid-aal2", 1}} {
		out, err := m.RevokeLogin(t.Context(), session.RevokeLogin{Issuer: "iss", SID: c.sid, TokenID: [32]byte{byte(c.ended + 1)}})
		if err != nil || out.Count != c.ended {
			t.Errorf("a logout of %s has ended %d sessions, %v", c.sid, out.Count, err)
		}
	}
	m.MustDead(token)
}

// A login that has ended, or that is older than a "log out everywhere", proves nothing.
func TestStepUp_RejectsLoginFromBeforeLogout(t *testing.T) {
	for name, logout := range map[string]func(*Member, session.Token) error{
		"of the provider's session": func(m *Member, _ session.Token) error {
			_, err := m.RevokeLogin(t.Context(), session.RevokeLogin{Issuer: "iss", SID: "sid-aal2", TokenID: [32]byte{1}})
			return err
		},
		"of all other sessions": func(m *Member, token session.Token) error {
			_, err := m.RevokeUser(t.Context(), session.RevokeUser{Actor: Holder(token), KeepCurrent: true})
			return err
		},
	} {
		l := NewLog(t, 1).Deferring(DirectSessions)
		m := l.Members[0]
		token := m.Login("alice", "").Token
		l.Advance(time.Second)
		early := renewal(token, "alice", "aal2", l.Now)
		must.Do(t, logout(m, token))
		if _, err := m.StepUp(t.Context(), early); session.CodeOf(err) != session.CodeLoginInvalid {
			t.Errorf("%s: %v", name, err)
		}
		l.Advance(time.Second)
		m.SteppedUp(renewal(token, "alice", "aal2", l.Now))
	}
}

func TestStepUp_KeepsTheLimitsOfALoginJWT(t *testing.T) {
	l := NewLog(t, 1).Deferring(DirectSessions)
	m := l.Members[0]
	token := m.Created(session.Create{Actor: LoginOf("alice", l.Now), UserID: "alice", Auth: session.Auth{Issuer: "iss", Method: session.MethodJWT}}).Token
	m.Config.Policy.LoginWritable = []string{"theme"}
	m.Reopen()
	for range 2 {
		l.Advance(time.Minute)
		token = *m.SteppedUp(session.StepUp{Actor: BackendOf(token), Token: token, Auth: session.Auth{Method: "otp", Time: l.Now}}).Token
		_, err := m.Patch(t.Context(), session.Patch{Actor: Holder(token), Patch: []byte(`{"role":"admin"}`)})
		WantCode(t, err, session.CodeProtectedKey)
	}
}
