package fsm_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

func TestActor_PermissionsPerCommand(t *testing.T) {
	m := NewMember(t)
	ctx := t.Context()
	alice, second := m.Login("alice", `{"n":1}`).Token, m.Login("alice", "").Token
	bob, anonymous := m.Login("bob", "").Token, m.Login("", "").Token
	stranger := alice
	stranger.Secret[0] ^= 1
	label := "laptop"

	patch := func(a session.Actor, target session.ID, data string) error {
		_, err := m.Patch(ctx, session.Patch{Actor: a, Target: target, Patch: []byte(data)})
		return err
	}
	labelled := func(a session.Actor, target session.ID) error {
		_, err := m.Patch(ctx, session.Patch{Actor: a, Target: target, Label: &label})
		return err
	}
	patchUser := func(a session.Actor, user string) error {
		_, err := m.PatchUser(ctx, session.PatchUser{Actor: a, UserID: user, Patch: []byte(`{"x":1}`)})
		return err
	}
	create := func(a session.Actor, user, data string, carry ...string) error {
		_, err := m.Create(ctx, session.Create{Actor: a, UserID: user, Data: Canonical(data), Carry: carry})
		return err
	}
	revoke := func(a session.Actor, target session.ID) error {
		_, err := m.Revoke(ctx, session.Revoke{Actor: a, Target: target})
		return err
	}
	revokeUser := func(a session.Actor, user string) error {
		_, err := m.RevokeUser(ctx, session.RevokeUser{Actor: a, UserID: user, KeepCurrent: true})
		return err
	}
	refresh := func(a session.Actor) error {
		_, err := m.Refresh(ctx, session.Refresh{Actor: a})
		return err
	}
	login := LoginOf("alice", Midnight)
	none := session.ID{}

	for name, c := range map[string]struct {
		do   func() error
		want session.Code
	}{
		"a session patches itself":                        {func() error { return patch(Holder(alice), none, `{"a":1}`) }, ""},
		"a session patches itself by its id":              {func() error { return patch(Holder(alice), alice.ID, `{"a":2}`) }, ""},
		"a session does not patch its sister's data":      {func() error { return patch(Holder(alice), second.ID, `{"a":1}`) }, session.CodeForbidden},
		"a session labels its sister":                     {func() error { return labelled(Holder(alice), second.ID) }, ""},
		"a session does not find another user's":          {func() error { return labelled(Holder(alice), bob.ID) }, session.CodeNotFound},
		"a session does not find an anonymous one":        {func() error { return labelled(Holder(alice), anonymous.ID) }, session.CodeNotFound},
		"an anonymous session finds itself":               {func() error { return labelled(Holder(anonymous), anonymous.ID) }, ""},
		"an anonymous session does not find a user's":     {func() error { return labelled(Holder(anonymous), bob.ID) }, session.CodeNotFound},
		"a wrong secret patches nothing":                  {func() error { return patch(Holder(stranger), none, `{"a":1}`) }, session.CodeSessionInvalid},
		"a service patches by id":                         {func() error { return patch(Service(), bob.ID, `{"a":1}`) }, ""},
		"a service alone has no session of its own":       {func() error { return patch(Service(), none, `{"a":1}`) }, session.CodeSessionInvalid},
		"a service with a token is confined to that user": {func() error { return patch(BackendOf(alice), bob.ID, `{"a":1}`) }, session.CodeNotFound},
		"a service with a wrong token is refused":         {func() error { return patch(BackendOf(stranger), bob.ID, `{"a":1}`) }, session.CodeSessionInvalid},
		"a login alone patches nothing":                   {func() error { return patch(login, alice.ID, `{"a":1}`) }, session.CodeForbidden},
		"a login alone labels nothing":                    {func() error { return labelled(login, alice.ID) }, session.CodeForbidden},
		"a login and another user's session do not agree": {func() error {
			return patch(session.Actor{Session: Holder(bob).Session, Login: login.Login}, none, `{}`)
		}, session.CodeForbidden},
		"nobody patches nothing":                   {func() error { return patch(session.Actor{}, alice.ID, `{}`) }, session.CodeSessionInvalid},
		"a protected key needs a service":          {func() error { return patch(Holder(alice), none, `{"plan":"pro"}`) }, session.CodeProtectedKey},
		"removing a protected key needs a service": {func() error { return patch(Holder(alice), none, `{"plan":null}`) }, session.CodeProtectedKey},
		"a service sets a protected key":           {func() error { return patch(BackendOf(alice), none, `{"plan":"pro"}`) }, ""},
		"a patch that is no object is refused":     {func() error { return patch(Holder(alice), none, `[1]`) }, session.CodeInvalidRequest},
		"data does not outgrow its bound": {func() error {
			return patch(Holder(alice), none, `{"big":"`+strings.Repeat("x", session.MaxDataBytes)+`"}`)
		}, session.CodePayloadTooLarge},
		"a session does not patch a user":                    {func() error { return patchUser(Holder(alice), "alice") }, session.CodeForbidden},
		"a login does not patch a user":                      {func() error { return patchUser(login, "alice") }, session.CodeForbidden},
		"a service patches a user":                           {func() error { return patchUser(Service(), "alice") }, ""},
		"a service with a token patches that user":           {func() error { return patchUser(BackendOf(alice), "alice") }, ""},
		"a service with a token does not patch another":      {func() error { return patchUser(BackendOf(alice), "bob") }, session.CodeForbidden},
		"nobody's sessions are not patched together":         {func() error { return patchUser(Service(), "") }, session.CodeForbidden},
		"a login creates for its user":                       {func() error { return create(login, "alice", "") }, ""},
		"a login does not create for another":                {func() error { return create(login, "bob", "") }, session.CodeForbidden},
		"a login sets no protected key":                      {func() error { return create(login, "alice", `{"plan":"pro"}`) }, session.CodeProtectedKey},
		"a session alone creates nothing":                    {func() error { return create(Holder(alice), "alice", "") }, session.CodeForbidden},
		"a service with a token creates for no other user":   {func() error { return create(BackendOf(second), "bob", "") }, session.CodeForbidden},
		"a service creates with a protected key":             {func() error { return create(Service(), "carol", `{"plan":"pro"}`) }, ""},
		"a protected key is never carried":                   {func() error { return create(Service(), "carol", "", "plan") }, session.CodeProtectedKey},
		"a session does not end another user's":              {func() error { return revoke(Holder(alice), bob.ID) }, session.CodeNotFound},
		"a login does not end another user's":                {func() error { return revoke(login, bob.ID) }, session.CodeNotFound},
		"what is not there cannot be ended":                  {func() error { return revoke(Service(), session.ID{1}) }, session.CodeNotFound},
		"a session does not log another user out everywhere": {func() error { return revokeUser(Holder(alice), "bob") }, session.CodeForbidden},
		"a login does not log another user out everywhere":   {func() error { return revokeUser(login, "bob") }, session.CodeForbidden},
		"a service names whom it logs out everywhere":        {func() error { return revokeUser(Service(), "") }, session.CodeInvalidRequest},
		"a service refreshes no session without its token":   {func() error { return refresh(Service()) }, session.CodeSessionInvalid},
		"a login refreshes nothing":                          {func() error { return refresh(login) }, session.CodeSessionInvalid},
		"a service refreshes the session whose token it has": {func() error { return refresh(BackendOf(bob)) }, ""},
	} {
		t.Run(name, func(t *testing.T) {
			before := m.MustLive(alice)
			err := c.do()
			WantCode(t, err, c.want)
			if err != nil && string(m.MustLive(alice).Session.Data) != string(before.Session.Data) {
				t.Error("a refused command has changed data")
			}
		})
	}
}

// A node checks a token before it proposes a command, but it may lag behind. So the machine checks the token again.
func TestMachine_RejectsWrongSecret(t *testing.T) {
	l := NewLog(t, 1)
	m := l.Members[0]
	token := m.Login("alice", "").Token
	wrong := token
	wrong.Secret[0] ^= 1
	e := format.Envelope{Type: format.CmdRevoke, Actor: new(Holder(wrong))}
	if p := l.Entry(format.EncodeCommand(e, &format.RevokeBody{}))[0]; p.Code == format.CodeOK {
		t.Error("the command was executed")
	}
	m.MustLive(token)
}

func TestActor_RevokedCannotWriteThroughStaleNode(t *testing.T) {
	for name, do := range map[string]func(m *Member, a session.Actor, id session.ID) error{
		"patch": func(m *Member, a session.Actor, _ session.ID) error {
			_, err := m.Patch(context.Background(), session.Patch{Actor: a, Patch: []byte(`{"x":1}`)})
			return err
		},
		"label another": func(m *Member, a session.Actor, id session.ID) error {
			label := "mine"
			_, err := m.Patch(context.Background(), session.Patch{Actor: a, Target: id, Label: &label})
			return err
		},
		"patch a user": func(m *Member, a session.Actor, _ session.ID) error {
			a.Service = true
			_, err := m.PatchUser(context.Background(), session.PatchUser{Actor: a, UserID: "alice", Patch: []byte(`{"x":1}`)})
			return err
		},
		"refresh": func(m *Member, a session.Actor, _ session.ID) error {
			_, err := m.Refresh(context.Background(), session.Refresh{Actor: a})
			return err
		},
		"revoke another": func(m *Member, a session.Actor, id session.ID) error {
			_, err := m.Revoke(context.Background(), session.Revoke{Actor: a, Target: id})
			return err
		},
		"log out everywhere": func(m *Member, a session.Actor, _ session.ID) error {
			_, err := m.RevokeUser(context.Background(), session.RevokeUser{Actor: a})
			return err
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := NewLog(t, 2)
			leader, stale := l.Members[0], l.Members[1]
			thief, other := leader.Login("alice", "").Token, leader.Login("alice", "").Token
			stale.Behind = true
			must.Get(leader.Revoke(t.Context(), session.Revoke{Actor: Holder(thief)}))(t)
			stale.MustLive(thief) // this node has not applied the revocation yet
			n, proposals := len(leader.AllEvents()), l.Counted()

			WantCode(t, do(stale, Holder(thief), other.ID), session.CodeSessionInvalid)
			if l.Counted() != proposals+1 {
				t.Error("the stale node refused by itself: this test has shown nothing")
			}
			if got := leader.Happened(n); len(got) != 0 {
				t.Errorf("a revoked session has done %v", got)
			}
			leader.MustLive(other)
		})
	}
}

func TestRevokeUser_RejectsEarlierLogins(t *testing.T) {
	// Login JWTs contain times in whole seconds, so test a logout in the middle of a
	// second.
	out := Midnight.Add(100*time.Second + 500*time.Millisecond)
	for name, c := range map[string]struct {
		issued, now session.Time
		want        session.Code
	}{
		"long before":                        {Midnight, out, session.CodeLoginInvalid},
		"in the second before":               {out.Add(-time.Second), out, session.CodeLoginInvalid},
		"in the same second":                 {out, out, session.CodeLoginInvalid},
		"in the second after":                {out.Add(time.Second), out.Add(time.Second), ""},
		"without a time":                     {0, out, session.CodeLoginInvalid},
		"just before the login's whole life": {Midnight, out.Add(time.Hour - time.Millisecond), session.CodeLoginInvalid},
		"after the login's whole life":       {Midnight, out.Add(time.Hour), ""}, // accepted here, because package api rejects expired JWTs
	} {
		t.Run(name, func(t *testing.T) {
			l := NewLog(t, 1)
			m := l.Members[0]
			l.Advance(out.Sub(Midnight))
			must.Get(m.RevokeUser(t.Context(), session.RevokeUser{Actor: Service(), UserID: "alice"}))(t)
			l.Advance(c.now.Sub(out))
			must.Get(m.Sweep(t.Context()))(t)
			a := LoginOf("alice", c.issued)
			WantCode(t, m.CheckLogin(t.Context(), *a.Login, session.Consistency{}), c.want)
			_, err := m.Create(t.Context(), session.Create{Actor: a, UserID: "alice"})
			WantCode(t, err, c.want)
			_, err = m.RevokeUser(t.Context(), session.RevokeUser{Actor: a})
			WantCode(t, err, c.want)
			WantCode(t, m.CheckLogin(t.Context(), session.Login{UserID: "bob"}, session.Consistency{}), "")
		})
	}
}
