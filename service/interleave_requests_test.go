package service_test

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

// arguments are the random values for one request of TestInterleavedRequests, and the member that gets it.
type arguments struct {
	*Member
	s *shuffler

	user, tenant string
	yes, rarely  bool
	token        session.Token
	other        session.ID
	key, actor   session.Actor
	idem         *session.Idempotency
	patch, data  []byte
	ttl          time.Duration
	auth         session.Auth
	client       session.Client
	tokenID      [32]byte
	sweep        *format.SweepBody
	archive      []byte

	name    string
	item    session.WriteItem
	content session.Content
	link    session.ItemLogin
	ops     []session.ValueOp
}

func (s *shuffler) draw() *arguments {
	s.mu.Lock()
	defer s.mu.Unlock()
	recent := append([]session.Token{{}}, s.tokens...)
	recent = recent[max(0, len(recent)-6):]
	a := &arguments{
		Member: pick(s, s.log.Members...), s: s, archive: s.archive,
		user: pick(s, s.users...), tenant: pick(s, "", "", "acme"), yes: s.r.IntN(2) == 0, rarely: s.r.IntN(5) == 0,
		token: pick(s, recent...), other: pick(s, recent...).ID,
		idem:    pick(s, nil, nil, nil, Idem(byte(s.r.IntN(20)), 0)),
		patch:   []byte(pick(s, `{"n":1}`, `{"n":2}`, `{"role":"administrator"}`, `{"role":null}`, `{"note":null}`)),
		data:    []byte(`{}`),
		ttl:     pick(s, 5*time.Minute, 5*time.Minute, time.Hour),
		client:  session.Client{IP: fmt.Sprintf("198.51.%d.1", s.r.IntN(12)), UserAgent: pick(s, "a", "a", "b\xff")},
		tokenID: [32]byte{1, byte(1 + s.r.IntN(50))},
		sweep:   &format.SweepBody{Limit: pick[uint64](s, 1, 2, 50), EventMillis: 600_000, EventCount: pick[uint64](s, 0, 20), IdempotencyKeys: 2},
	}
	if s.r.IntN(s.large) == 0 {
		a.data = []byte(`{"note":"` + strings.Repeat("x", session.MaxDataBytes-s.room) + `"}`)
	}
	a.auth = session.Auth{Issuer: "idp", Subject: a.user, SID: pick(s, "", "1", "2"), Time: s.log.Now}
	a.key = session.Actor{Service: true, TenantID: pick(s, "", "", "", cmp.Or(a.tenant, session.NoTenant))}
	login := LoginOf(a.user, s.log.Now)
	login.Session = pick(s, nil, Holder(a.token).Session)
	a.actor = pick(s, a.key, a.key, a.key, a.key, BackendOf(a.token), login)
	s.drawItem(a)
	return a
}

func (s *shuffler) drawItem(a *arguments) {
	a.name = pick(s, "a", "b", "c", "d", "e", strings.Repeat("k", session.MaxItemKeyBytes))
	a.item = session.WriteItem{Actor: a.key, Name: Named(a.name), Idempotency: a.idem}
	a.content = session.Content{Value: []byte("1"), Owner: pick(s, a.user, a.user, ""), TTL: pick(s, a.ttl, a.ttl, time.Second)}
	if s.r.IntN(30) == 0 {
		a.content.Value = make([]byte, session.MaxItemBytes)
	}
	a.link = session.ItemLogin{UserID: a.user, Issuer: "idp", Subject: a.user, SID: a.auth.SID}
	if len(s.links) > 0 && a.yes {
		earlier := pick(s, s.links[max(0, len(s.links)-3):]...)
		a.link.Replaces, a.link.Session = earlier.Replaces, pick(s, earlier.Session, earlier.Session, session.ID{})
		a.other = pick(s, a.other, earlier.Session)
	}
	for range 1 + s.r.IntN(3) {
		op := SetOp(pick(s, "a", "b", "c"), "1", pick(s, 0, time.Second, a.ttl, -time.Second))
		op.Kind, op.Final = session.SetValue+session.ValueOpKind(s.r.IntN(int(session.PutMembers))), op.Key == "a"
		op.Fields = []session.ValueField{{Name: pick(s, "f", "g", "")}}
		a.ops = append(a.ops, op)
	}
	a.ops[0].Data = a.content.Value
}

// requestKinds sends each kind of request. Rejections are expected.
var requestKinds = map[string]func(context.Context, *arguments){
	"log in":             func(ctx context.Context, a *arguments) { a.logIn(ctx, a.user, a.auth) },
	"visit":              func(ctx context.Context, a *arguments) { a.logIn(ctx, "", session.Auth{}) },
	"log out everywhere": func(ctx context.Context, a *arguments) { a.logOutEverywhere(ctx) },
	"sweep":              func(ctx context.Context, a *arguments) { _, _ = a.ProposeSweep(ctx, a.sweep) },
	"take item":          func(ctx context.Context, a *arguments) { _, _ = a.TakeItem(ctx, a.item) },
	"patch user": func(ctx context.Context, a *arguments) {
		_, _ = a.PatchUser(ctx, session.PatchUser{Actor: a.actor, UserID: a.user, Patch: a.patch, Idempotency: a.idem})
	},
	"patch": func(ctx context.Context, a *arguments) {
		if a.yes {
			a.patch = a.data
		}
		_, _ = a.Patch(ctx, session.Patch{Actor: a.actor, Target: a.other, Patch: a.patch, Idempotency: a.idem})
	},
	"refresh": func(ctx context.Context, a *arguments) {
		r, err := a.Refresh(ctx, session.Refresh{Actor: Holder(a.token), Token: a.token, Rotate: !a.rarely, Idempotency: a.idem})
		a.keep(r.Token, err)
	},
	"step up": func(ctx context.Context, a *arguments) {
		r, err := a.StepUp(ctx, session.StepUp{Actor: BackendOf(a.token), Token: a.token, Auth: a.auth})
		a.keep(r.Token, err)
	},
	"impersonate": func(ctx context.Context, a *arguments) {
		c, err := a.Impersonate(ctx, session.Impersonate{
			Actor: BackendOf(a.token), UserID: a.user, TenantID: a.tenant, Data: a.data, Reason: "r", Idempotency: a.idem,
		})
		a.keep(&c.Token, err)
	},
	"read": func(ctx context.Context, a *arguments) {
		_, _ = a.Get(ctx, a.token, a.client, true, session.Consistency{})
	},
	"revoke": func(ctx context.Context, a *arguments) {
		_, _ = a.Revoke(ctx, session.Revoke{Actor: a.actor, Target: a.other, Idempotency: a.idem})
	},
	"revoke user": func(ctx context.Context, a *arguments) {
		_, _ = a.RevokeUser(ctx, session.RevokeUser{Actor: a.actor, UserID: a.user, KeepCurrent: a.yes, Idempotency: a.idem})
	},
	"revoke login": func(ctx context.Context, a *arguments) {
		_, _ = a.RevokeLogin(ctx, session.RevokeLogin{
			Issuer: "idp", Subject: a.user, SID: a.auth.SID, UserID: a.user, TokenID: a.tokenID, WithoutSID: a.yes,
		})
	},
	"revoke all": func(ctx context.Context, a *arguments) {
		all := session.RevokeAll{Selection: session.Selection{TenantID: a.tenant}, Idempotency: a.idem}
		if a.yes {
			all.CreatedBefore, all.Empty = a.auth.Time.Add(-time.Minute), session.Namespaces{Items: []string{"sess"}, Redis: []string{"app"}}
		}
		_, _ = a.RevokeAll(ctx, all)
	},
	"erase": func(ctx context.Context, a *arguments) {
		_, _ = a.EraseUser(ctx, session.EraseUser{UserID: a.user, TenantID: a.tenant})
	},
	"restore": func(ctx context.Context, a *arguments) {
		if a.rarely {
			_, _ = a.Restore(ctx, bytes.NewReader(a.archive), session.Restore{Sessions: "revert"})
		}
	},
	"put linked item": func(ctx context.Context, a *arguments) {
		if v, err := a.PutItem(ctx, session.PutItem{WriteItem: a.item, Content: a.content, Login: &a.link}); err == nil {
			a.s.mu.Lock()
			defer a.s.mu.Unlock()
			a.s.links = append(a.s.links, session.ItemLogin{Replaces: a.name, Session: v.Item.Session})
		}
	},
	"link item": func(ctx context.Context, a *arguments) {
		_, _ = a.PutItem(ctx, session.PutItem{WriteItem: a.item, Content: a.content})
		_, _ = a.LinkItem(ctx, a.item, a.link)
	},
	"touch item": func(ctx context.Context, a *arguments) {
		_, _ = a.TouchItem(ctx, session.TouchItem{WriteItem: a.item, TTL: a.content.TTL})
	},
	"increment item": func(ctx context.Context, a *arguments) {
		_, _ = a.IncrementItem(ctx, session.IncrementItem{WriteItem: a.item, By: 1, TTL: a.ttl})
	},
	"delete items": func(ctx context.Context, a *arguments) {
		_, _ = a.DeleteItems(ctx, session.DeleteItems{Actor: a.key, Namespace: "sess", Owner: a.user})
	},
	"change values": func(ctx context.Context, a *arguments) {
		_, _ = a.ChangeValues(ctx, session.ChangeValues{Namespace: "app", Ops: a.ops})
		if a.rarely {
			_ = a.FlushValues(ctx, "app")
		}
	},
	"set tokens": func(ctx context.Context, a *arguments) {
		_, _ = a.SetTokens(ctx, session.SetTokens{Actor: BackendOf(a.token), Tokens: session.ProviderTokens{Issuer: "idp", Access: "a"}})
	},
	"record rejection": func(ctx context.Context, a *arguments) {
		_ = a.RecordRejection(ctx, session.Rejection{UserID: a.user, TenantID: a.tenant, Reason: a.name, Client: a.client})
	},
}

func (a *arguments) logIn(ctx context.Context, user string, auth session.Auth) {
	c, err := a.Create(ctx, session.Create{
		Actor: a.actor, UserID: user, TenantID: a.tenant, Data: Canonical(string(a.data)), IdleTimeout: a.ttl, Auth: auth,
		Carry: []string{"note"}, Idempotency: a.idem,
	})
	a.keep(&c.Token, err)
}

// keep lets later requests use a token.
func (a *arguments) keep(token *session.Token, err error) {
	a.s.mu.Lock()
	defer a.s.mu.Unlock()
	if err == nil && token != nil {
		a.s.tokens = append(a.s.tokens, *token)
	}
}

// logOutEverywhere checks that a successful logout ends the sessions that its key could list before.
func (a *arguments) logOutEverywhere(ctx context.Context) {
	list := func() session.Page {
		page, _ := a.Log.Members[0].List(ctx, session.List{UserID: a.user, TenantID: a.key.TenantID})
		return page
	}
	if a.yes {
		a.other = session.ID{}
	}
	before := list()
	if _, err := a.RevokeUser(ctx, session.RevokeUser{Actor: a.key, UserID: a.user, Keep: a.other}); err != nil {
		return
	}
	for _, left := range list().Sessions {
		if left.ID != a.other && slices.ContainsFunc(before.Sessions, func(s session.Session) bool { return s.ID == left.ID }) {
			a.s.t.Errorf("session %s has survived a logout with a key for tenant %q", left.ID, a.key.TenantID)
		}
	}
}
