package forward_test

import (
	"maps"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/api"
	"github.com/holdfastdb/holdfast/api/forward"
	. "github.com/holdfastdb/holdfast/api/internal/apitest"
)

func TestCheck_PassesNamesOn(t *testing.T) {
	s := newSite(t, func(cfg *api.Config) { cfg.ForwardAuth.Claims = []string{"name", "missing", "org_info.number", "sub"} })
	maps.Copy(s.provider.Users["ada"], map[string]any{"name": []any{"Ada, Countess", "Zoë"}, "org_info": map[string]any{"number": 12345678901234}})
	b := s.loggedIn("ada")
	got := b.check("app=wiki").Want(200).WantHeader("X-Auth-Request-Preferred-Username", "ada").WantHeader("X-Auth-Request-Claim-1", "Ada%2C Countess,Zoë").WantHeader("X-Auth-Request-Claim-3", "12345678901234")
	Same(t, []string{""}, got.Header["X-Auth-Request-Claim-2"])
	Same(t, "ada", appClaims(got).Name)
	Same(t, map[string]string{"name": "Ada%2C Countess,Zoë", "org_info.number": "12345678901234", "sub": "ada"}, appClaims(got).More)
	s.Do("GET", "/api/sessions/current/", "", Token(b.token())).WantMember("session.name", "ada").WantMember("session.claims.sub", "ada")

	for _, name := range []any{"ada ", "ada\r\nX: y", strings.Repeat("a", 257), map[string]any{}, nil} {
		s.provider.Users["bob"]["preferred_username"] = name
		Same(t, []string{""}, s.loggedIn("bob").check("app=wiki").Want(200).Header["X-Auth-Request-Preferred-Username"])
	}
	s.backendSession(s.Service, `{"user_id":"u1","app":"wiki","name":"eve"}`).check("app=wiki").WantHeader("X-Auth-Request-Preferred-Username", "eve")
	s.Do("POST", "/api/sessions/create/", `{"user_id":"u1","app":"wiki","name":"ada "}`, Bearer(s.Service)).WantCode(400, "invalid_request")
}

func TestCheck_RequiresAnAddress(t *testing.T) {
	s := newSite(t, nil)
	s.provider.Users["ada"]["email"] = "ada+wiki@example.com"
	s.provider.Users["bob"]["email_verified"] = false
	ada, bob := s.loggedIn("ada"), s.loggedIn("bob")
	for list, status := range map[string]int{
		"eve@example.org,ADA+wiki@example.com": 200, "ada%2Bwiki%40example.com": 200, "@example.com": 200,
		"ada@example.com": 403, "@ample.com": 403, "@example.com&groups=owners": 403, "ada": 400, "@": 400, "*": 400,
	} {
		if got := ada.check("app=wiki&emails=" + list); got.Status != status {
			t.Errorf("%s: %d, want %d", list, got.Status, status)
		}
	}
	s.provider.Users["ada"]["email"] = "Émile@example.com"
	s.loggedIn("ada").check("app=wiki&emails=%C3%A9mile@example.com").Want(403) // only the provider knows whether that is the same person
	bob.check("app=wiki&emails=bob@example.com,@example.com").Want(403)
}

func TestPathPrefix_MovesThePages(t *testing.T) {
	s := newSite(t, func(cfg *api.Config) { cfg.ForwardAuth.Prefix = Must(forward.ParsePathPrefix("sso/v1/")) })
	s.Client.Transport = s.Client.Transport.(*Contract).Next // the contract has only the default paths
	b := s.browser()
	login := b.check("app=wiki", navigation...).WantHeader("Location", wikiURL+"/sso/v1/login?rd=%2Fpage%3Fa%3D1").Header.Get("Location")
	callback, _ := b.atProvider(b.send("GET", login, navigation...), "ada")
	if !strings.HasPrefix(callback, wikiURL+"/sso/v1/callback?") {
		t.Fatalf("the callback is %s", callback)
	}
	b.send("GET", callback, navigation...).WantHeader("Location", wikiURL+"/page?a=1")
	b.logIn("ada", "/sso/v1/login?rd=/auth/logout").WantHeader("Location", wikiURL+"/auth/logout") // the application's own page
	b.send("GET", "/sso/v1/check?app=wiki").Want(404)
	b.send("GET", "/sso/v1/logout", "Accept: text/html").Has(`action="/sso/v1/logout"`)
	b.send("POST", "/sso/v1/logout").Want(200)
	b.check("app=wiki").Want(401)
	for _, text := range []string{"", "/", "/a//b", "/a/..", "/a b", "/a?b", "https://wiki.example/sso", "/api/sessions", "/auth/check"} {
		if prefix, err := forward.ParsePathPrefix(text); err == nil {
			t.Errorf("%q is accepted as %q", text, prefix)
		}
	}
}
