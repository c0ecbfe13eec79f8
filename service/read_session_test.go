package service_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

func TestGet_ReturnsSessionAsCreated(t *testing.T) {
	m := NewMember(t)
	created := m.Created(session.Create{
		Actor:  session.Actor{Service: true, Client: session.Client{IP: "192.0.2.1", UserAgent: "agent"}},
		UserID: "alice", TenantID: "acme", Data: Canonical(`{ "b": 1, "a": 2 }`), IdleTimeout: 10 * time.Minute,
		Auth:  session.Auth{Issuer: "https://issuer", Subject: "sub", SID: "sid", Method: "pwd", Time: Midnight - 1000},
		Label: "phone",
	})
	want := session.Session{
		ID: created.Token.ID, UserID: "alice", TenantID: "acme", Data: []byte(`{"a":2,"b":1}`), Version: 1,
		CreatedAt: Midnight, UpdatedAt: Midnight, LastActiveAt: Midnight,
		IdleTimeout: 10 * time.Minute, AbsoluteExpiresAt: Midnight.Add(24 * time.Hour),
		Auth:       session.Auth{Issuer: "https://issuer", Subject: "sub", SID: "sid", Method: "pwd", Time: Midnight - 1000},
		Device:     session.Device{IP: "192.0.2.1", UserAgent: "agent", FirstIP: "192.0.2.1", FirstUserAgent: "agent", Label: "phone"},
		SecretHash: created.Token.Hash(), SecretSetAt: Midnight,
	}
	byID := must.Get(m.ByID(t.Context(), created.Token.ID, session.Consistency{Strong: true}))(t)
	for where, v := range map[string]session.View{"created": created.View, "got": m.MustLive(created.Token), "by id": byID} {
		if got := fmt.Sprintf("%+v", v.Session); got != fmt.Sprintf("%+v", want) {
			t.Errorf("%s:\n got %s\nwant %+v", where, got, want)
		}
		if v.Now != Midnight || v.Index != (session.Index{Cluster: Cluster, Index: 3}) {
			t.Errorf("%s at %d, index %v", where, v.Now, v.Index)
		}
	}
}

func TestGet_RequiresMatchingIDAndSecret(t *testing.T) {
	m := NewMember(t)
	good := m.Login("alice", "").Token
	other := m.Login("bob", "").Token
	bit := good
	bit.Secret[31] ^= 1
	for name, token := range map[string]session.Token{
		"another's secret": {ID: good.ID, Secret: other.Secret},
		"one bit changed":  bit,
		"no secret":        {ID: good.ID},
		"an unknown id":    {ID: session.ID{1}, Secret: good.Secret},
		"nothing":          {},
	} {
		t.Run(name, func(t *testing.T) { m.MustDead(token) })
	}
	m.MustLive(good)
}

func TestIntrospect_KeepsOrderWithOneBarrier(t *testing.T) {
	l := NewLog(t, 2)
	m := l.Members[1]
	live, dead := l.Members[0].Login("alice", `{"n":1}`).Token, l.Members[0].Login("bob", "").Token
	must.Get(m.Revoke(t.Context(), session.Revoke{Actor: Holder(dead)}))(t)
	wrong := live
	wrong.Secret[0] ^= 1
	q := session.Introspect{Tokens: []*session.Token{&dead, &live, nil, &wrong, &live}}
	l.Set(func() { l.Barriers = 0 })
	got := must.Get(m.Introspect(t.Context(), q))(t)
	for i, active := range []bool{false, true, false, false, true} {
		if one := got.Results[i]; one.Active != active || (active && string(one.Session.Data) != `{"n":1}`) {
			t.Errorf("token %d: %+v", i, one)
		}
	}
	if l.Barriers != 1 {
		t.Errorf("%d barriers for one call", l.Barriers)
	}
	q.Tokens = make([]*session.Token, session.MaxIntrospect+1)
	_, err := m.Introspect(t.Context(), q)
	WantCode(t, err, session.CodeInvalidRequest)

	// This node has not applied the end of the session yet. A strong read must still
	// report the token as invalid.
	l.Set(func() { m.Behind = true })
	must.Get(l.Members[0].Revoke(t.Context(), session.Revoke{Actor: Holder(live)}))(t)
	got, err = m.Introspect(t.Context(), session.Introspect{Tokens: []*session.Token{&live}, Consistency: session.Consistency{Strong: true}})
	if err != nil || got.Results[0].Active {
		t.Errorf("strong: %+v, %v", got, err)
	}
	l.Set(func() { m.Behind = false })
}
