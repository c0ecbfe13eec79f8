package holdfast_test

import (
	"errors"
	"slices"
	"testing"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/internal/must"
)

func providerContract(t *testing.T, s subject) {
	ctx := t.Context()
	created := must.Get(s.hf.Create(ctx, holdfast.NewSession{UserID: somebody(), App: "wiki", Email: "ada@example.com", Name: "ada", Groups: []string{"staff", "admins"}}))(t)
	if got := created.Session; got.App != "wiki" || got.Email != "ada@example.com" || got.Name != "ada" || !slices.Equal(got.Groups, []string{"admins", "staff"}) {
		t.Errorf("got %+v", got)
	}
	user := s.hf.Session(created.Token)
	if _, err := user.AccessToken(ctx); !errors.Is(err, holdfast.ErrNoProviderTokens) {
		t.Errorf("without tokens: %v", err)
	}
	must.Do(t, user.SetProviderTokens(ctx, holdfast.ProviderTokens{AccessToken: "access", ExpiresIn: 3600, RefreshExpiresIn: 1800}))
	if got := must.Get(user.AccessToken(ctx))(t); got != "access" {
		t.Errorf("got %q", got)
	}
	must.Do(t, user.Revoke(ctx))
	if _, err := user.AccessToken(ctx); !errors.Is(err, holdfast.ErrSessionInvalid) {
		t.Errorf("after the logout: %v", err)
	}
}
