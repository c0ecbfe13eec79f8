package fsm_test

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

func TestImpersonate_EndsAtStaffAbsoluteExpiry(t *testing.T) {
	l := NewLog(t, 1).Deferring(DirectSessions)
	m := l.Members[0]
	staff := m.Created(session.Create{Actor: Service(), UserID: "staff", AbsoluteTimeout: 10 * time.Minute}).Token
	l.Advance(time.Minute)
	made := m.Impersonated(staff, "alice")
	l.Advance(9*time.Minute - time.Millisecond)
	m.MustLive(made.Token)
	l.Advance(time.Millisecond)
	m.MustDead(made.Token) // no sweep has removed the staff member's session yet
}

func TestImpersonate_EndsWithLogoutOrExpiry(t *testing.T) {
	for name, c := range map[string]struct {
		budget uint64
		end    func(m *Member, staff session.Token) error
	}{
		"the staff member logs out": {DirectSessions, func(m *Member, staff session.Token) error {
			_, err := m.Revoke(t.Context(), session.Revoke{Actor: Holder(staff)})
			return err
		}},
		"the staff member logs out everywhere": {DirectSessions, func(m *Member, staff session.Token) error {
			_, err := m.RevokeUser(t.Context(), session.RevokeUser{Actor: Holder(staff)})
			return err
		}},
		"the staff member logs out everywhere, by a bulk change": {0, func(m *Member, staff session.Token) error {
			if _, err := m.RevokeUser(t.Context(), session.RevokeUser{Actor: Holder(staff)}); err != nil {
				return err
			}
			_, err := m.Sweep(t.Context())
			return err
		}},
		"the staff member's session expires": {DirectSessions, func(m *Member, _ session.Token) error {
			m.Log.Advance(59 * time.Minute)
			_, err := m.Sweep(t.Context())
			return err
		}},
		"the staff member is logged out between the expiry and the sweep": {DirectSessions, func(m *Member, _ session.Token) error {
			m.Log.Advance(59 * time.Minute)
			_, err := m.RevokeUser(t.Context(), session.RevokeUser{Actor: Service(), UserID: "staff"})
			return err
		}},
		"the user logs out everywhere": {DirectSessions, func(m *Member, _ session.Token) error {
			_, err := m.RevokeUser(t.Context(), session.RevokeUser{Actor: LoginOf("alice", m.Log.Now)})
			return err
		}},
		"the user logs out everywhere, by a bulk change": {0, func(m *Member, _ session.Token) error {
			_, err := m.RevokeUser(t.Context(), session.RevokeUser{Actor: LoginOf("alice", m.Log.Now)})
			return err
		}},
	} {
		t.Run(name, func(t *testing.T) {
			l := NewLog(t, 1).Deferring(c.budget)
			m := l.Members[0]
			staff := m.Login("staff", "").Token
			l.Advance(time.Minute)
			made := m.Impersonated(staff, "alice").Token
			m.MustLive(made)
			must.Do(t, c.end(m, staff))
			m.MustDead(made)
		})
	}
}

func TestImpersonate_RejectsSensitiveCommands(t *testing.T) {
	l := NewLog(t, 1, func(c *Config) { c.Policy.ProtectedKeys = []string{"role"} }).Deferring(DirectSessions)
	m, ctx := l.Members[0], t.Context()
	staff, other := m.Login("staff", "").Token, m.Login("alice", "").Token
	made := m.Impersonated(staff, "alice").Token
	for name, try := range map[string]func(session.Actor) error{
		"end another session": func(a session.Actor) error {
			_, err := m.Revoke(ctx, session.Revoke{Actor: a, Target: other.ID})
			return err
		},
		"end all other sessions": func(a session.Actor) error {
			_, err := m.RevokeUser(ctx, session.RevokeUser{Actor: a, KeepCurrent: true})
			return err
		},
		"step up": func(a session.Actor) error {
			ask := renewal(made, "alice", "aal2", l.Now)
			a.Login = ask.Actor.Login
			ask.Actor = a
			_, err := m.StepUp(ctx, ask)
			return err
		},
		"impersonate": func(a session.Actor) error {
			a.Service = true
			_, err := m.Impersonate(ctx, session.Impersonate{Actor: a, UserID: "bob", Reason: "ticket 2"})
			return err
		},
		"change protected data": func(a session.Actor) error {
			a.Service = true
			_, err := m.Patch(ctx, session.Patch{Actor: a, Patch: []byte(`{"role":"admin"}`)})
			return err
		},
		"change protected data of all sessions": func(a session.Actor) error {
			a.Service = true
			_, err := m.PatchUser(ctx, session.PatchUser{Actor: a, UserID: "alice", Patch: []byte(`{"role":"admin"}`)})
			return err
		},
		"become an ordinary session": func(a session.Actor) error {
			a.Service = true
			_, err := m.Create(ctx, session.Create{Actor: a, UserID: "alice"})
			return err
		},
	} {
		for _, a := range []session.Actor{Holder(made), BackendOf(made)} {
			if err := try(a); session.CodeOf(err) != session.CodeImpersonated {
				t.Errorf("%s, as a service %v: %v", name, a.Service, err)
			}
		}
	}
	m.MustLive(other)
	for _, patch := range []session.Patch{
		{Actor: BackendOf(made), Patch: []byte(`{"cart":1}`)}, {Actor: BackendOf(staff), Patch: []byte(`{"role":"admin"}`)},
	} {
		if _, err := m.Patch(ctx, patch); err != nil {
			t.Errorf("patch %s: %v", patch.Patch, err)
		}
	}
	must.Get(m.Revoke(ctx, session.Revoke{Actor: Holder(made)}))(t)
	m.MustLive(staff)
}

func TestImpersonate_ValidatesRequest(t *testing.T) {
	l := NewLog(t, 1).Deferring(DirectSessions)
	m := l.Members[0]
	staff, anonymous := m.Login("staff", "").Token, m.Login("", "").Token
	good := session.Impersonate{Actor: BackendOf(staff), UserID: "alice", Reason: "ticket 1"}
	for name, c := range map[string]struct {
		change func(*session.Impersonate)
		want   session.Code
	}{
		"without a service key":         {func(c *session.Impersonate) { c.Actor = Holder(staff) }, session.CodeForbidden},
		"without the staff's session":   {func(c *session.Impersonate) { c.Actor = Service() }, session.CodeSessionInvalid},
		"from an anonymous session":     {func(c *session.Impersonate) { c.Actor = BackendOf(anonymous) }, session.CodeInvalidRequest},
		"for nobody":                    {func(c *session.Impersonate) { c.UserID = "" }, session.CodeInvalidRequest},
		"for the staff member":          {func(c *session.Impersonate) { c.UserID = "staff" }, session.CodeInvalidRequest},
		"without a reason":              {func(c *session.Impersonate) { c.Reason = "" }, session.CodeInvalidRequest},
		"for a long reason":             {func(c *session.Impersonate) { c.Reason = strings.Repeat("x", session.MaxReasonBytes+1) }, session.CodeInvalidRequest},
		"for longer than an hour":       {func(c *session.Impersonate) { c.Lifetime = time.Hour + 1 }, session.CodeInvalidRequest},
		"for a moment":                  {func(c *session.Impersonate) { c.Lifetime = time.Millisecond }, session.CodeInvalidRequest},
		"with data that are no object":  {func(c *session.Impersonate) { c.Data = []byte("1") }, session.CodeInvalidRequest},
		"with a tenant id of two lines": {func(c *session.Impersonate) { c.TenantID = "a\nb" }, session.CodeInvalidRequest},
	} {
		ask := good
		c.change(&ask)
		if _, err := m.Impersonate(t.Context(), ask); session.CodeOf(err) != c.want {
			t.Errorf("%s: %v, want %s", name, err, c.want)
		}
	}
	good.Idempotency, good.TenantID, good.Data, good.Lifetime = Idem(1, 1), "acme", []byte(`{"role":"user"}`), time.Minute
	var last session.Created
	for range 2 { // the client has lost the first response
		made, err := m.Impersonate(t.Context(), good)
		if err != nil || last.Session.ID != (session.ID{}) && made.Session.ID != last.Session.ID {
			t.Fatal(made.Session.ID, err)
		}
		last = made
	}
	if s := m.MustLive(last.Token).Session; s.TenantID != "acme" || string(s.Data) != `{"role":"user"}` || s.ExpiresAt() != l.Now.Add(time.Minute) {
		t.Errorf("the session is %+v", s)
	}
}

func TestImpersonate_ExemptFromSessionLimit(t *testing.T) {
	for _, budget := range []uint64{DirectSessions, 0} { // 0: the node that creates the session chooses the sessions to evict
		l := NewLog(t, 1, func(c *Config) { c.Policy.MaxPerUser = 2 }).Deferring(budget)
		m := l.Members[0]
		staff := m.Login("staff", "").Token
		acting := m.Impersonated(staff, "alice").Token
		var own []session.Token
		for range 3 {
			l.Advance(time.Second)
			own = append(own, m.Login("alice", "").Token)
		}
		m.MustLive(acting)
		m.MustDead(own[0])
		m.Impersonated(staff, "alice")
		m.MustLive(own[1])
		m.MustLive(own[2])
	}
}

func TestImpersonate_LimitPerStaffAndUser(t *testing.T) {
	l := NewLog(t, 1).Deferring(DirectSessions)
	m := l.Members[0]
	full := func(staff session.Token, user string) {
		t.Helper()
		_, err := m.Impersonate(t.Context(), session.Impersonate{Actor: BackendOf(staff), UserID: user, Reason: "ticket 1"})
		WantCode(t, err, session.CodeSessionLimit)
	}
	var first, last session.Created
	staff := m.Login("staff", "").Token
	for i := range session.MaxImpersonations {
		if last = m.Impersonated(staff, "alice"); i == 0 {
			first = last
			l.Advance(30 * time.Minute)
		}
	}
	full(staff, "bob")
	full(m.Login("another", "").Token, "alice")
	must.Get(m.Revoke(t.Context(), session.Revoke{Actor: Holder(last.Token)}))(t)
	m.Impersonated(staff, "alice")
	full(staff, "alice")
	must.Get(m.Refresh(t.Context(), session.Refresh{Actor: Holder(staff)}))(t)
	l.Advance(30 * time.Minute) // ends the first one, which no sweep has removed yet
	m.MustDead(first.Token)
	m.Impersonated(staff, "alice")
	full(staff, "alice")
}

// An archive is older than the present, so it brings back no impersonation.
func TestRestore_OmitsImpersonations(t *testing.T) {
	l := NewLog(t, 1).Deferring(DirectSessions)
	m := l.Members[0]
	old := m.Login("staff", "").Token
	acting := m.Impersonated(old, "alice").Token
	staff := m.SteppedUp(renewal(old, "staff", "aal2", l.Now)).Token
	archive := m.Saved()
	if done := m.MustRestore(archive, ""); done.Unchanged != 2 {
		t.Errorf("into the same cluster: %+v", done)
	}
	m.MustLive(acting)
	next := NewLog(t, 1).Deferring(DirectSessions)
	m = next.Members[0]
	if done := m.MustRestore(archive, "all"); done.Restored != 1 || done.Dead != 1 {
		t.Errorf("into an empty cluster: %+v", done)
	}
	if s := m.MustLive(*staff).Session; s.Auth.Level != "aal2" || len(s.Impersonations) != 0 {
		t.Errorf("the session is %+v", s)
	}
	m.MustDead(acting)
	m.MustDead(old)
}
