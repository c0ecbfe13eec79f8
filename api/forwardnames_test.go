package api

import (
	"maps"
	"strings"
	"testing"
)

func TestCheck_PassesNamesOn(t *testing.T) {
	s := newSite(t, func(cfg *Config) { cfg.ForwardAuth.Claims = []string{"name", "missing", "org_info.number", "sub"} })
	maps.Copy(s.provider.Users["ada"], map[string]any{"name": []any{"Ada, Countess", "Zoë"}, "org_info": map[string]any{"number": 12345678901234}})
	b := s.loggedIn("ada")
	got := b.check("app=wiki").want(200).wantHeader(headerName, "ada").wantHeader(claimHeaders[0], "Ada%2C Countess,Zoë").wantHeader(claimHeaders[2], "12345678901234")
	same(t, []string{""}, got.header[claimHeaders[1]])
	same(t, "ada", got.appClaims().Name)
	same(t, map[string]string{"name": "Ada%2C Countess,Zoë", "org_info.number": "12345678901234", "sub": "ada"}, got.appClaims().More)
	s.do("GET", "/api/sessions/current/", "", token(b.token())).wantMember("session.name", "ada").wantMember("session.claims.sub", "ada")

	for _, name := range []any{"ada ", "ada\r\nX: y", strings.Repeat("a", 257), map[string]any{}, nil} {
		s.provider.Users["bob"]["preferred_username"] = name
		same(t, []string{""}, s.loggedIn("bob").check("app=wiki").want(200).header[headerName])
	}
	s.backendSession(s.service, `{"user_id":"u1","app":"wiki","name":"eve"}`).check("app=wiki").wantHeader(headerName, "eve")
	s.do("POST", "/api/sessions/create/", `{"user_id":"u1","app":"wiki","name":"ada "}`, bearer(s.service)).wantCode(400, "invalid_request")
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
		if got := ada.check("app=wiki&emails=" + list); got.status != status {
			t.Errorf("%s: %d, want %d", list, got.status, status)
		}
	}
	s.provider.Users["ada"]["email"] = "Émile@example.com"
	s.loggedIn("ada").check("app=wiki&emails=%C3%A9mile@example.com").want(403) // only the provider knows whether that is the same person
	bob.check("app=wiki&emails=bob@example.com,@example.com").want(403)
}

func TestPathPrefix_MovesThePages(t *testing.T) {
	s := newSite(t, func(cfg *Config) { cfg.ForwardAuth.Prefix = must(ParsePathPrefix("sso/v1/")) })
	s.client.Transport = s.client.Transport.(*contract).next // the contract has only the default paths
	b := s.browser()
	login := b.check("app=wiki", navigation...).wantHeader("Location", wikiURL+"/sso/v1/login?rd=%2Fpage%3Fa%3D1").header.Get("Location")
	callback, _ := b.atProvider(b.send("GET", login, navigation...), "ada")
	if !strings.HasPrefix(callback, wikiURL+"/sso/v1/callback?") {
		t.Fatalf("the callback is %s", callback)
	}
	b.send("GET", callback, navigation...).wantHeader("Location", wikiURL+"/page?a=1")
	b.logIn("ada", "/sso/v1/login?rd=/auth/logout").wantHeader("Location", wikiURL+"/auth/logout") // the application's own page
	b.send("GET", "/sso/v1/check?app=wiki").want(404)
	b.send("GET", "/sso/v1/logout", "Accept: text/html").has(`action="/sso/v1/logout"`)
	b.send("POST", "/sso/v1/logout").want(200)
	b.check("app=wiki").want(401)
	for _, text := range []string{"", "/", "/a//b", "/a/..", "/a b", "/a?b", "https://wiki.example/sso", "/api/sessions", "/auth/check"} {
		if prefix, err := ParsePathPrefix(text); err == nil {
			t.Errorf("%q is accepted as %q", text, prefix)
		}
	}
}
