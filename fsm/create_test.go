package fsm_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

func TestCreate_ReplacesPreviousSession(t *testing.T) {
	for name, c := range map[string]struct {
		user, data, carry, brings string // user and data of the old session; key to copy from it; data sent with the login
		want                      string
	}{
		"an anonymous cart is carried":           {"", `{"cart":[1],"x":2}`, "cart", ``, `{"cart":[1]}`},
		"what the login brings counts":           {"", `{"cart":[1],"x":2}`, "cart", `{"cart":[2]}`, `{"cart":[2]}`},
		"both are joined":                        {"", `{"cart":[1],"x":2}`, "cart", `{"a":1}`, `{"a":1,"cart":[1]}`},
		"both are joined, beside an empty login": {"", `{"cart":[1],"x":2}`, "cart", `{}`, `{"cart":[1]}`},
		"a key that is not there is passed over": {"", `{"x":2}`, "cart", `{"a":1}`, `{"a":1}`},
		"nothing is carried unless it is named":  {"", `{"cart":[1]}`, "", ``, `{}`},
		"nothing is carried from a user's":       {"alice", `{"cart":[1]}`, "cart", ``, `{}`},
	} {
		t.Run(name, func(t *testing.T) {
			m := NewMember(t)
			shown := m.Login(c.user, c.data).Token
			n := len(m.AllEvents())
			a := LoginOf("alice", Midnight)
			a.Session = Holder(shown).Session
			create := session.Create{Actor: a, UserID: "alice", Data: Canonical(c.brings)}
			if c.carry != "" {
				create.Carry = []string{c.carry}
			}
			created := m.Created(create)
			if created.Token.ID == shown.ID || created.Token.Secret == shown.Secret || string(created.Session.Data) != c.want {
				t.Errorf("the new session %v holds %s, want %s", created.Token, created.Session.Data, c.want)
			}
			m.MustDead(shown)
			m.MustLive(created.Token)
			if got := m.Happened(n); !slices.Equal(got, []string{"revoked replaced", "created"}) {
				t.Errorf("events %v", got)
			}
		})
	}
}

func TestCreate_IgnoresWrongPreviousToken(t *testing.T) {
	m := NewMember(t)
	victim := m.Login("", `{"cart":[1]}`).Token
	wrong := victim
	wrong.Secret[0] ^= 1
	a := LoginOf("alice", Midnight)
	a.Session = Holder(wrong).Session
	created := m.Created(session.Create{Actor: a, UserID: "alice", Carry: []string{"cart"}})
	if string(created.Session.Data) != "{}" {
		t.Errorf("a wrong secret carried %s", created.Session.Data)
	}
	m.MustLive(victim)
}

func TestPatchUser_ChangesAllOrNone(t *testing.T) {
	m := NewMember(t)
	full := `{"big":"` + strings.Repeat("x", session.MaxDataBytes-30) + `"}`
	small, big := m.Login("alice", `{}`).Token, m.Login("alice", full).Token
	other := m.Login("bob", `{}`).Token
	patch := func(data string) (session.Outcome, error) {
		return m.PatchUser(t.Context(), session.PatchUser{Actor: Service(), UserID: "alice", Patch: []byte(data)})
	}
	_, err := patch(`{"subscription":"professional, for ever"}`)
	WantCode(t, err, session.CodePayloadTooLarge)
	if v := m.MustLive(small); v.Session.Version != 1 {
		t.Error("one of the sessions was changed though another could not be")
	}
	n := len(m.AllEvents())
	out := must.Get(patch(`{"x":1}`))(t)
	if out.Count != 2 || m.MustLive(small).Session.Version != 2 || m.MustLive(big).Session.Version != 2 || m.MustLive(other).Session.Version != 1 {
		t.Errorf("%d were patched", out.Count)
	}
	out = must.Get(patch(`{"x":1}`))(t)
	if got := m.Happened(n); out.Count != 2 || !slices.Equal(got, []string{"updated", "updated"}) {
		t.Errorf("the same patch again: count %d, events %v", out.Count, got)
	}
}

// The second node does not know the first patch yet. It sends only its own patch to the log, and the
// machine merges both.
func TestPatch_MergesWritesFromDifferentNodes(t *testing.T) {
	l := NewLog(t, 2)
	leader, follower := l.Members[0], l.Members[1]
	token := leader.Login("alice", `{"a":1}`).Token
	follower.Behind = true
	for _, write := range []struct {
		through *Member
		patch   string
	}{{leader, `{"b":2}`}, {follower, `{"c":3}`}} {
		must.Get(write.through.Patch(t.Context(), session.Patch{Actor: Holder(token), Patch: []byte(write.patch)}))(t)
	}
	if v := leader.MustLive(token); string(v.Session.Data) != `{"a":1,"b":2,"c":3}` || v.Session.Version != 3 {
		t.Errorf("version %d holds %s", v.Session.Version, v.Session.Data)
	}
}

func TestSessionLimit_EnforcedDuringLogin(t *testing.T) {
	t.Run("a login is refused", func(t *testing.T) {
		l := NewLog(t, 1, func(c *Config) { c.Policy.MaxPerUser, c.Policy.RejectOverLimit = 1, true })
		m := l.Members[0]
		first := m.Login("alice", "").Token
		a := Service()
		_, err := m.Create(t.Context(), session.Create{Actor: a, UserID: "alice"})
		WantCode(t, err, session.CodeSessionLimit)
		m.MustLive(first)
		// A login with the token of a live session replaces that session, so the user
		// stays within the limit.
		a.Session = Holder(first).Session
		m.Created(session.Create{Actor: a, UserID: "alice"})
		m.MustDead(first)
		// Expired sessions do not count towards the limit, even before a sweep removes
		// them.
		l.Advance(2 * time.Hour)
		m.Login("alice", "")
	})
	t.Run("a lower limit evicts several at once", func(t *testing.T) {
		m := NewMember(t)
		for range 5 {
			m.Login("alice", "")
		}
		m.Config.Policy.MaxPerUser = 2
		m.Reopen()
		n := len(m.AllEvents())
		m.Login("alice", "")
		if got := m.Happened(n); len(got) != 5 {
			t.Errorf("events %v", got)
		}
		m.Login("", "") // the limit does not apply to anonymous sessions
		m.Login("", "")
		m.Login("", "")
	})
}

func TestSessionLimit_TenantKeySparesOtherTenants(t *testing.T) {
	for _, budget := range []uint64{DirectSessions, 0} { // 0: the user has too many sessions for one entry
		l := NewLog(t, 1, func(c *Config) { c.Policy.MaxPerUser = 2 }).Deferring(budget)
		m := l.Members[0]
		login := func(tenant string) session.Token {
			l.Advance(time.Second)
			actor := Service()
			if tenant == "acme" {
				actor.TenantID = tenant
			}
			return m.Created(session.Create{Actor: actor, UserID: "alice", TenantID: tenant}).Token
		}
		others := []session.Token{login("globex"), login("globex")}
		first := login("acme")
		login("acme")
		login("acme")
		for _, token := range others {
			m.MustLive(token)
		}
		m.MustDead(first)
	}
}
