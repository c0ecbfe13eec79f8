package sso

import (
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/session"
)

// inMemory is a provider that serves its discovery document, and passes other requests to the function. It opens no connection.
type inMemory func(http.ResponseWriter, *http.Request)

func (handle inMemory) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	w.Header().Set("Content-Type", "application/json")
	if r.URL.Path == "/token" || r.URL.Path == "/user" {
		handle(w, r)
	} else {
		fmt.Fprintf(w, `{"issuer":"%s","authorization_endpoint":"%[1]s/","token_endpoint":"%[1]s/token","userinfo_endpoint":"%[1]s/user"}`, "https://"+r.URL.Host)
	}
	response := w.Result()
	response.Request = r
	return response, nil
}

func clientOf(t *testing.T, host string, provider inMemory) *Client {
	c := must.Get(Open(Config{
		OpenID:    OpenID{Issuer: auth.Issuer{Issuer: "https://" + host}, ClientID: "wiki", Scopes: []string{"api://wiki/read"}},
		Transport: provider, Now: time.Now, Logger: slog.New(slog.DiscardHandler),
	}))(t)
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func TestRefresh_OnlyEntraGetsScopes(t *testing.T) {
	for host, want := range map[string]string{"login.microsoftonline.com": "scope=openid api://wiki/read", "sso.example": "scope="} {
		c := clientOf(t, host, func(w http.ResponseWriter, r *http.Request) {
			fmt.Fprintf(w, `{"access_token":"scope=%s"}`, r.PostFormValue("scope"))
		})
		if got, _, err := c.Refresh(t.Context(), new(session.Session), session.ProviderTokens{Refresh: "r", FromLogin: true}); got.Access != want {
			t.Errorf("%s gets %q: %v", host, got.Access, err)
		}
	}
}

func TestDescribe_UserInfoCanBeDown(t *testing.T) {
	for status, want := range map[int]bool{503: true, 500: false, 401: false} {
		c := clientOf(t, "sso.example", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })
		if _, err := c.Describe(t.Context(), new(session.Session), session.ProviderTokens{Access: "a"}); err == nil || isOutage(err) != want {
			t.Errorf("%d: %v", status, err)
		}
	}
}

func TestRejectsClient_RequiresUnambiguousError(t *testing.T) {
	for description, want := range map[string]bool{"client is not authorized": false, "invalid client secret": true} { // Gitea's
		c := clientOf(t, "sso.example", func(w http.ResponseWriter, _ *http.Request) {
			w.WriteHeader(http.StatusBadRequest)
			fmt.Fprintf(w, `{"error":"unauthorized_client","error_description":%q}`, description)
		})
		if surely, maybe := c.RejectsClient(t.Context(), ""); surely != want || maybe {
			t.Errorf("%s: %t, %t", description, surely, maybe)
		}
	}
}
