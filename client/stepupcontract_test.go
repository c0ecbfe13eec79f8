package holdfast_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/internal/must"
	"github.com/holdfastdb/holdfast/client/tokens"
)

func stepUpContract(t *testing.T, s subject) {
	ctx := t.Context()
	at := time.Now().UTC().Truncate(time.Second).Add(-time.Hour)
	auth := func(at time.Time, level string, methods holdfast.Methods) holdfast.Auth {
		return holdfast.Auth{Method: "oidc", Time: at, Level: level, Methods: methods}
	}
	begin := func(t *testing.T) visitor {
		t.Helper()
		user, first := somebody(), auth(at, "aal1", "pwd")
		created := must.Get(s.hf.Create(ctx, holdfast.NewSession{UserID: user, Data: object{"n": 1}, Auth: &first}))(t)
		if created.Session.Auth != first {
			t.Errorf("got %+v", created.Session.Auth)
		}
		return visitor{s.hf.Session(created.Token), created.Token, created.Session.ID, user}
	}
	t.Run("gives the session the new login and a new token", func(t *testing.T) {
		v, second := begin(t), auth(at.Add(time.Minute), "aal2", "pwd otp")
		stepped := must.Get(v.StepUp(ctx, second))(t)
		if got := stepped.Session; got.ID != v.id || got.Auth != second || stepped.Token == "" || stepped.Token == v.token {
			t.Errorf("got %+v", stepped)
		}
		for _, session := range []*holdfast.UserSession{v.UserSession, s.hf.Session(stepped.Token)} {
			got := must.Get(session.Get(ctx))(t)
			wantData(t, got, `{"n":1}`)
			if got.Auth != second || !got.Auth.Methods.Has("otp") {
				t.Errorf("got %+v", got.Auth)
			}
		}
	})
	t.Run("leaves the old login to requests with the old token, which cannot be exchanged", func(t *testing.T) {
		v := begin(t)
		must.Get(v.StepUp(ctx, auth(at.Add(time.Minute), "aal2", "otp")))(t)
		old := s.hf.Session(v.token)
		if got := must.Get(old.Get(ctx))(t); got.Auth.Level != "aal1" || !got.Auth.Time.Equal(at) {
			t.Errorf("got %+v", got.Auth)
		}
		if refreshed, err := old.Refresh(ctx, holdfast.Rotate()); err == nil && refreshed.Token != "" {
			t.Error("the old token was exchanged for the new one")
		}
	})
	t.Run("needs a newer login", func(t *testing.T) {
		v := begin(t)
		for _, when := range []time.Time{at, at.Add(-time.Minute)} {
			_, err := v.StepUp(ctx, auth(when, "aal2", "otp"))
			wantError(t, err, holdfast.ErrLoginInvalid)
		}
		_, err := v.StepUp(ctx, auth(time.Time{}, "aal2", "otp"))
		wantError(t, err, &holdfast.Error{Code: holdfast.CodeInvalidRequest})
	})
	t.Run("takes no time from a login JWT without auth_time", func(t *testing.T) {
		v := begin(t)
		login := s.hf.Login(s.issuer.Login(v.user))
		if got := must.Get(login.Create(ctx, holdfast.NewSession{}))(t).Session.Auth; !got.Time.IsZero() {
			t.Errorf("got %+v", got)
		}
		_, err := login.StepUp(ctx, v.token)
		wantError(t, err, holdfast.ErrLoginInvalid)
	})
	t.Run("is proved by a login JWT of the same user", func(t *testing.T) {
		v := begin(t)
		claims := object{"auth_time": at.Add(time.Minute).Unix(), "acr": "aal2", "amr": []string{"pwd", "hwk"}}
		_, err := s.hf.Login(s.issuer.LoginWith(somebody(), claims)).StepUp(ctx, v.token)
		wantError(t, err, holdfast.ErrLoginInvalid)
		stepped := must.Get(s.hf.Login(s.issuer.LoginWith(v.user, claims)).StepUp(ctx, v.token))(t)
		if got := stepped.Session.Auth; stepped.Session.ID != v.id || got.Level != "aal2" || got.Methods != "pwd hwk" || got.Subject != v.user {
			t.Errorf("got %+v", got)
		}
		_, err = s.hf.Login(s.issuer.LoginWith(v.user, claims)).StepUp(ctx, "hfs_made.up")
		wantError(t, err, holdfast.ErrSessionInvalid)
	})
}

func impersonationContract(t *testing.T, s subject) {
	ctx := t.Context()
	help := func(user string) holdfast.Impersonation {
		return holdfast.Impersonation{UserID: user, Reason: "ticket 7", Lifetime: 10 * time.Minute, Data: object{"n": 1}}
	}
	t.Run("is shown, and ends with the staff member's session", func(t *testing.T) {
		staff, user := s.logIn(t, somebody(), nil), s.logIn(t, somebody(), nil)
		created := must.Get(staff.Impersonate(ctx, help(user.user)))(t)
		acting := s.hf.Session(created.Token)
		got := must.Get(acting.Get(ctx))(t)
		wantData(t, got, `{"n":1}`)
		want := holdfast.Impersonator{UserID: staff.user, SessionID: staff.id, Reason: "ticket 7"}
		if got.UserID != user.user || got.Impersonator == nil || *got.Impersonator != want || got.Lifetime() > 10*time.Minute {
			t.Errorf("got %+v, %+v", got, got.Impersonator)
		}
		if own := must.Get(staff.Get(ctx))(t); own.Impersonator != nil {
			t.Errorf("got %+v", own.Impersonator)
		}
		events := must.Get(s.hf.History(ctx, holdfast.EventFilter{}.ForSession(got.ID)))(t).Events
		if len(events) == 0 || events[0].Impersonator == nil || *events[0].Impersonator != (holdfast.Impersonator{UserID: staff.user}) {
			t.Errorf("got %+v", events)
		}
		must.Do(t, staff.Revoke(ctx))
		_, err := acting.Get(ctx, holdfast.Strong())
		wantError(t, err, holdfast.ErrSessionInvalid)
		must.Get(user.Get(ctx))(t)
	})
	t.Run("permits less than the user's own session", func(t *testing.T) {
		staff, user := s.logIn(t, somebody(), nil), s.logIn(t, somebody(), nil)
		acting := s.hf.Session(must.Get(staff.Impersonate(ctx, help(user.user)))(t).Token)
		must.Get(acting.Update(ctx, object{"theme": "dark"}))(t)
		_, protected := acting.Update(ctx, object{"subscription_plan": "pro"})
		_, stepUp := acting.StepUp(ctx, holdfast.Auth{Time: time.Now()})
		_, further := acting.Impersonate(ctx, help(somebody()))
		_, everywhere := acting.RevokeAll(ctx)
		for _, err := range []error{protected, stepUp, further, everywhere, acting.Device(user.id).Revoke(ctx)} {
			wantError(t, err, holdfast.ErrImpersonated)
		}
		must.Get(s.hf.User(user.user).RevokeAll(ctx))(t)
		_, err := acting.Get(ctx)
		wantError(t, err, holdfast.ErrSessionInvalid)
	})
	t.Run("needs another user and a reason", func(t *testing.T) {
		staff := s.logIn(t, somebody(), nil)
		for _, each := range []holdfast.Impersonation{
			{UserID: somebody()},
			{UserID: somebody(), Reason: strings.Repeat("a", 257)},
			{Reason: "ticket 7"},
			{UserID: somebody(), Reason: "ticket 7", Lifetime: 2 * time.Hour},
		} {
			_, err := staff.Impersonate(ctx, each)
			wantError(t, err, &holdfast.Error{Code: holdfast.CodeInvalidRequest})
		}
	})
}

func shortTokenContract(t *testing.T, s subject) {
	ctx := t.Context()
	t.Run("names the user to the service that it is for", func(t *testing.T) {
		auth := holdfast.Auth{Time: time.Now().UTC().Truncate(time.Second), Level: "aal2", Methods: "pwd otp"}
		created := must.Get(s.hf.Create(ctx, holdfast.NewSession{
			UserID: somebody(), TenantID: "acme", Data: object{"subscription_plan": "pro", "theme": "dark"}, Auth: &auth,
		}))(t)
		session := s.hf.Session(created.Token)
		request := holdfast.TokenRequest{Audience: "orders", Lifetime: time.Minute, Claims: []string{"subscription_plan"}}
		token := must.Get(session.ShortToken(ctx, request))(t)
		if token.ExpiresIn < 50 || token.ExpiresIn > 60 {
			t.Errorf("expires in %d s", token.ExpiresIn)
		}
		got := must.Get(tokens.New(s.hf, tokens.Config{Audience: "orders"}).Verify(ctx, token.Token))(t)
		if got.UserID != created.Session.UserID || got.SessionID != created.Session.ID || got.TenantID != "acme" ||
			got.Level != "aal2" || got.Methods != "pwd otp" || !got.AuthTime.Equal(auth.Time) || string(got.Data) != `{"subscription_plan":"pro"}` {
			t.Errorf("got %+v", got)
		}
		_, err := tokens.New(s.hf, tokens.Config{Audience: "mail"}).Verify(ctx, token.Token)
		wantError(t, err, tokens.ErrInvalid)
		request.Claims = []string{"theme"} // the user can change it
		_, err = session.ShortToken(ctx, request)
		wantError(t, err, &holdfast.Error{Code: holdfast.CodeInvalidRequest})
	})
	t.Run("is kept by a source until the session changes or ends", func(t *testing.T) {
		v := s.logIn(t, somebody(), nil)
		source := holdfast.NewTokenSource(holdfast.TokenRequest{Audience: "orders", Claims: []string{"subscription_plan"}})
		all := []string{must.Get(source.Token(ctx, v.UserSession))(t), must.Get(source.Token(ctx, s.hf.Session(v.token)))(t)}
		must.Get(v.Update(ctx, object{"subscription_plan": "pro"}))(t)
		all = append(all, must.Get(source.Token(ctx, v.UserSession))(t))
		if all[0] != all[1] || slices.Contains(all[:2], all[2]) {
			t.Errorf("got %q", all)
		}
		must.Do(t, v.Revoke(ctx))
		_, err := source.Token(ctx, v.UserSession)
		wantError(t, err, holdfast.ErrSessionInvalid)
	})
}
