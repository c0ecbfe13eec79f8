package fsm_test

import (
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

// twoPeople has the sessions of two people with the user ID 1. One of them has logged in through the key of the tenant shop.
type twoPeople struct {
	*Member
	own, branch, shop session.Token
	jwt               session.Actor // a login of the first person
}

func newTwoPeople(t *testing.T) twoPeople {
	m := NewMember(t)
	return twoPeople{
		Member: m, own: m.CreateIn("", "1"), branch: m.CreateIn("branch", "1"), shop: m.LoginsIn("shop", 1)[0],
		jwt: session.Actor{Login: &session.Login{UserID: "1", IssuedAt: m.Log.Clock().Add(-time.Second)}},
	}
}

func (p twoPeople) logIn(t *testing.T) (session.Created, error) {
	return p.Sessions.Create(t.Context(), session.Create{Actor: p.jwt, UserID: "1"})
}

func TestRevokeUser_SparesOtherTenantAndRejectsLogins(t *testing.T) {
	for name, actor := range map[string]func(twoPeople) session.Actor{
		"token":                func(p twoPeople) session.Actor { return Holder(p.own) },
		"backend with a token": func(p twoPeople) session.Actor { return BackendOf(p.own) },
		"login JWT":            func(p twoPeople) session.Actor { return p.jwt },
	} {
		t.Run(name, func(t *testing.T) {
			p := newTwoPeople(t)
			for range 2 { // the client has lost the first response
				out, err := p.RevokeUser(t.Context(), session.RevokeUser{Actor: actor(p), Idempotency: Idem(1, 1)})
				if out.Count != 2 || err != nil {
					t.Errorf("%d sessions have ended, want 2: %v", out.Count, err)
				}
			}
			p.MustDead(p.own)
			p.MustDead(p.branch)
			p.MustLiveAll([]session.Token{p.shop})
			_, err := p.logIn(t)
			WantCode(t, err, session.CodeLoginInvalid)
		})
	}
}

func TestRevokeUser_PlainKeyEndsEveryTenantsSessions(t *testing.T) {
	p := newTwoPeople(t)
	must.Get(p.RevokeUser(t.Context(), session.RevokeUser{Actor: Service(), UserID: "1"}))(t)
	p.MustDead(p.shop)
	_, err := p.logIn(t)
	WantCode(t, err, session.CodeLoginInvalid)
}

// A logout that spares another tenant's user takes several commands, and a login can get in before the one that rejects it.
func TestRevokeUser_EndsLoginBetweenItsCommands(t *testing.T) {
	p := newTwoPeople(t)
	must.Get(p.Revoke(t.Context(), session.Revoke{Actor: Holder(p.branch)}))(t)
	var late session.Token
	commands := 0
	p.ReopenOn(DelayedLog{Member: p.Member, Delay: func() {
		if commands++; commands == 1 {
			late = must.Get(p.logIn(t))(t).Token
		}
	}})
	out := must.Get(p.RevokeUser(t.Context(), session.RevokeUser{Actor: Holder(p.own), KeepCurrent: true}))(t)
	if out.Count != 1 {
		t.Errorf("%d sessions have ended, want 1", out.Count)
	}
	p.MustDead(late)
	p.MustLiveAll([]session.Token{p.own, p.shop})
}

func TestPatchUser_SparesOtherTenant(t *testing.T) {
	p := newTwoPeople(t)
	out, err := p.PatchUser(t.Context(), session.PatchUser{Actor: BackendOf(p.own), UserID: "1", Patch: []byte(`{"plan":"pro"}`)})
	shop := must.Get(p.ByID(t.Context(), p.shop.ID, session.Consistency{}))(t)
	if out.Count != 2 || err != nil || shop.Session.Version != 1 {
		t.Errorf("%d sessions were changed, and the shop's has %s: %v", out.Count, shop.Session.Data, err)
	}
}

func TestRevokeUser_ForOnePersonRejectsLogins(t *testing.T) {
	p := newTwoPeople(t)
	out := must.Get(p.RevokeUser(t.Context(), session.RevokeUser{Actor: Service(), UserID: "1", Person: session.Person{TenantID: "shop"}}))(t)
	if out.Count != 1 {
		t.Errorf("%d sessions have ended, want 1", out.Count)
	}
	p.MustDead(p.shop)
	p.MustLiveAll([]session.Token{p.own, p.branch})
	_, err := p.logIn(t)
	WantCode(t, err, session.CodeLoginInvalid)
}
