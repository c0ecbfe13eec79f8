package console

import (
	"crypto/ed25519"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"golang.org/x/oauth2"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/api/sso"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

const consoleURL = "https://console.example.com"

// provider is an OpenID provider. Its fields change its responses.
type provider struct {
	*httptest.Server
	private ed25519.PrivateKey
	asked   url.Values // the parameters of the last login

	scopes    []string      // that the discovery document names
	claims    jwt.MapClaims // of the person, besides those that every ID token has
	userInfo  jwt.MapClaims // the response of the UserInfo endpoint; if it is nil, there is no such endpoint
	rejection string        // JSON that the token endpoint returns instead of a token
	noIssuer  bool          // the discovery document is missing
	noKeys    bool          // the key set is missing
}

func newProvider(t *testing.T) *provider {
	public, private, err := ed25519.GenerateKey(rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	p := &provider{private: private, scopes: []string{"openid", "groups"}}
	mux := http.NewServeMux()
	respond := func(w http.ResponseWriter, status int, body any) {
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		if err := json.NewEncoder(w).Encode(body); err != nil {
			t.Error(err)
		}
	}
	mux.HandleFunc("GET /.well-known/openid-configuration", func(w http.ResponseWriter, r *http.Request) {
		if p.noIssuer {
			http.Error(w, "down for maintenance", http.StatusBadGateway)
			return
		}
		document := map[string]any{
			"issuer": p.URL, "jwks_uri": p.URL + "/keys", "authorization_endpoint": p.URL + "/authorize", "token_endpoint": p.URL + "/token",
			"scopes_supported": p.scopes,
		}
		if p.userInfo != nil {
			document["userinfo_endpoint"] = p.URL + "/userinfo"
		}
		respond(w, http.StatusOK, document)
	})
	mux.HandleFunc("GET /userinfo", func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer a" {
			http.Error(w, "no token", http.StatusUnauthorized)
			return
		}
		respond(w, http.StatusOK, p.userInfo)
	})
	mux.HandleFunc("GET /keys", func(w http.ResponseWriter, r *http.Request) {
		if p.noKeys {
			http.NotFound(w, r)
			return
		}
		respond(w, http.StatusOK, map[string]any{"keys": []any{map[string]string{
			"kty": "OKP", "crv": "Ed25519", "kid": "k1", "alg": "EdDSA", "x": base64.RawURLEncoding.EncodeToString(public),
		}}})
	})
	mux.HandleFunc("POST /token", func(w http.ResponseWriter, r *http.Request) {
		id, secret, _ := r.BasicAuth()
		switch {
		case p.rejection != "":
			respond(w, http.StatusBadRequest, json.RawMessage(p.rejection))
		case id != "console" || secret != "s3cret":
			respond(w, http.StatusUnauthorized, map[string]string{"error": "invalid_client"})
		case r.PostFormValue("code") != "the-code" || r.PostFormValue("redirect_uri") != consoleURL+"/login/sso/callback" ||
			oauth2.S256ChallengeFromVerifier(r.PostFormValue("code_verifier")) != p.asked.Get("code_challenge"):
			respond(w, http.StatusBadRequest, map[string]string{"error": "invalid_grant"})
		default:
			respond(w, http.StatusOK, map[string]any{"access_token": "a", "token_type": "Bearer", "id_token": p.sign(t)})
		}
	})
	p.Server = httptest.NewServer(mux)
	t.Cleanup(p.Close)
	return p
}

func (p *provider) sign(t *testing.T) string {
	claims := jwt.MapClaims{
		"iss": p.URL, "aud": "console", "sub": "u1", "iat": time.Now().Unix(), "exp": time.Now().Add(time.Minute).Unix(), "nonce": p.asked.Get("nonce"),
	}
	for name, value := range p.claims {
		claims[name] = value
	}
	token := jwt.NewWithClaims(jwt.SigningMethodEdDSA, claims)
	token.Header["kid"] = "k1"
	text, err := token.SignedString(p.private)
	if err != nil {
		t.Error(err)
	}
	return text
}

// companyNode returns a node whose staff log in at the provider.
func companyNode(t *testing.T, p *provider, change func(*OpenID)) *node {
	c := newCluster(t)
	c.key(auth.RoleOperator, "emergency")
	return c.node(func(cfg *Config) {
		cfg.URL = consoleURL
		cfg.OpenID = OpenID{
			OpenID:    sso.OpenID{Issuer: auth.Issuer{Issuer: p.URL}, ClientID: "console", Secret: "s3cret", GroupsClaim: "groups"},
			Operators: []string{"holdfast-operators"}, Support: []string{"Help Desk", "alice@example.com"},
		}
		if change != nil {
			change(&cfg.OpenID)
		}
	})
}

// logIn begins a login at the provider and returns to the console with these parameters, of which "state" is that of the
// login if it is missing.
func (p *provider) logIn(t *testing.T, b *browser, back url.Values) *httptest.ResponseRecorder {
	t.Helper()
	begun := b.get("/login/sso?next=/live")
	to, err := url.Parse(begun.Header().Get("Location"))
	if begun.Code != http.StatusSeeOther || err != nil || !strings.HasPrefix(to.String(), p.URL+"/authorize?") {
		return begun
	}
	p.asked = to.Query()
	if back = maps.Clone(back); !back.Has("state") {
		back.Set("state", p.asked.Get("state"))
	}
	return b.get("/login/sso/callback?" + back.Encode())
}

func TestSSO_MapsClaimsToRoleAndName(t *testing.T) {
	for _, test := range []struct {
		claims jwt.MapClaims
		want   string
	}{
		{jwt.MapClaims{"groups": []string{"all", "holdfast-operators"}, "email": "ada@example.com", "email_verified": true}, "operator ada@example.com"},
		{jwt.MapClaims{"groups": []string{"Help Desk"}, "email": "grace@example.com", "preferred_username": "grace"}, "support grace"},
		{jwt.MapClaims{"groups": "Help Desk"}, "support u1"},
		{jwt.MapClaims{"groups": "Help Desk", "preferred_username": 4711, "email": []string{"alice@example.com"}}, "support u1"},
		{jwt.MapClaims{"groups": append(slices.Repeat([]string{"/departments/engineering"}, 500), "Help Desk")}, "support u1"},
		{jwt.MapClaims{"email": "Alice@example.com", "email_verified": "true"}, "support Alice@example.com"},
	} {
		p := newProvider(t)
		p.claims = test.claims
		b := companyNode(t, p, nil).browser()
		got := p.logIn(t, b, url.Values{"code": {"the-code"}})
		if got.Code != http.StatusSeeOther || got.Header().Get("Location") != "/live" || b.who() != test.want || len(b.cookies) != 1 {
			t.Errorf("%v: %d %s; then %s", test.claims, got.Code, got.Body, b.who())
		}
		if scope := p.asked.Get("scope"); scope != "openid profile email groups" || p.asked.Get("code_challenge_method") != "S256" {
			t.Errorf("%v", p.asked)
		}
	}
}

func TestSSO_CookieStaysSmallWithManyGroups(t *testing.T) {
	groups := make([]string, 200)
	for i := range groups {
		groups[i] = fmt.Sprintf("%08d-0000-0000-0000-000000000000", i) // as Entra names them
	}
	p := newProvider(t)
	p.claims = jwt.MapClaims{"groups": groups}
	b := companyNode(t, p, func(c *OpenID) { c.Operators, c.Support = groups[:1], groups })
	browser := b.browser()
	p.logIn(t, browser, url.Values{"code": {"the-code"}})
	if size := len(browser.cookies["__Host-"+loginCookie]); size == 0 || size > 2<<10 || browser.who() != "operator u1" {
		t.Errorf("the cookie has %d bytes; %s", size, browser.who())
	}
}

func TestSSO_LoginEndsWhenGroupLosesRole(t *testing.T) {
	p := newProvider(t)
	p.claims = jwt.MapClaims{"groups": []string{"Help Desk"}}
	n := companyNode(t, p, nil)
	b := n.browser()
	p.logIn(t, b, url.Values{"code": {"the-code"}})
	restarted := n.cluster.node(func(cfg *Config) {
		cfg.URL = consoleURL
		cfg.OpenID = OpenID{OpenID: sso.OpenID{Issuer: auth.Issuer{Issuer: p.URL}, ClientID: "console"}, Operators: []string{"holdfast-operators"}}
	})
	if before, after := b.who(), b.at(restarted).who(); before != "support u1" || after != "Unauthorized" {
		t.Errorf("%s, then %s", before, after)
	}
}

func TestSSO_ExplainsEveryFailure(t *testing.T) {
	member := jwt.MapClaims{"groups": []string{"holdfast-operators"}}
	code := url.Values{"code": {"the-code"}}
	for name, test := range map[string]struct {
		spoil  func(*provider)
		back   url.Values
		status int
		says   string
	}{
		"no discovery document":                     {func(p *provider) { p.noIssuer = true }, code, http.StatusBadGateway, "check --console-oidc-issuer"},
		"the person gives up":                       {nil, url.Values{"error": {"access_denied"}, "error_description": {"<b>No</b> consent."}}, http.StatusForbidden, "was canceled or denied: &lt;b&gt;No&lt;/b&gt; consent (access_denied)."},
		"a login that was begun in another browser": {nil, url.Values{"code": {"the-code"}, "state": {"other"}}, http.StatusBadRequest, "This login can&#39;t be completed."},
		"an error without a login":                  {nil, url.Values{"error": {"text of a stranger"}, "state": {""}}, http.StatusBadRequest, "This login can&#39;t be completed."},
		"a wrong secret":                            {func(p *provider) { p.rejection = `{"error":"invalid_client"}` }, code, http.StatusBadGateway, "--console-oidc-secret-file"},
		"a code that was used":                      {nil, url.Values{"code": {"old"}}, http.StatusBadGateway, "rejected the login: invalid_grant."},
		"no keys":                                   {func(p *provider) { p.noKeys = true }, code, http.StatusServiceUnavailable, "does not have the current keys of"},
		"no ID token":                               {func(p *provider) { p.rejection = `{"access_token":"a"}` }, code, http.StatusBadGateway, "rejected the login"},
		"an ID token for another login":             {func(p *provider) { p.claims = jwt.MapClaims{"nonce": "other"} }, code, http.StatusBadGateway, "the claim nonce is not that of the request"},
		"an ID token for another client":            {func(p *provider) { p.claims = jwt.MapClaims{"aud": "shop"} }, code, http.StatusBadGateway, "the claim aud does not contain"},
		"an ID token that has expired":              {func(p *provider) { p.claims = jwt.MapClaims{"exp": time.Now().Add(-time.Hour).Unix()} }, code, http.StatusBadGateway, "the token has expired"},
		"an ID token of another issuer":             {func(p *provider) { p.claims = jwt.MapClaims{"iss": "https://other.example"} }, code, http.StatusBadGateway, "does not trust the issuer"},
		"a person without a role": {func(p *provider) {
			p.claims = jwt.MapClaims{"groups": []string{"sales"}, "preferred_username": "grace"}
		}, code, http.StatusForbidden, "Your groups are: sales."},
		"a group in other case": {
			func(p *provider) { p.claims = jwt.MapClaims{"groups": []string{"sales", "/Holdfast-Operators"}} }, code, http.StatusForbidden,
			"have “holdfast-operators” instead of “/Holdfast-Operators”",
		},
		"too many groups to show": {
			func(p *provider) { p.claims = jwt.MapClaims{"groups": slices.Repeat([]string{"sales"}, 22)} }, code, http.StatusForbidden,
			"sales, and 2 more.",
		},
		"no groups": {func(p *provider) { p.claims = nil }, code, http.StatusForbidden, "The provider has sent no names of groups in the claim groups."},
		"more than the 200 groups that Entra names": { // learn.microsoft.com/entra/identity-platform/access-token-claims-reference
			func(p *provider) {
				p.claims = jwt.MapClaims{"_claim_names": map[string]string{"groups": "src1"}, "_claim_sources": map[string]any{"src1": map[string]string{"endpoint": "https://graph.example"}}}
			}, code, http.StatusForbidden,
			"in so many groups",
		},
		"groups in one string": {
			func(p *provider) { p.claims = jwt.MapClaims{"groups": "sales holdfast-operators"} }, code, http.StatusForbidden,
			"so that it sends a list",
		},
		"groups in another claim": {
			func(p *provider) {
				p.claims = jwt.MapClaims{"realm_access": map[string]any{"roles": []string{"holdfast-operators"}}, "name": "Grace"}
			}, code, http.StatusForbidden,
			"It has sent: name, realm_access.roles.",
		},
		"an address that is not verified": {
			func(p *provider) { p.claims = jwt.MapClaims{"email": "alice@example.com", "email_verified": false} }, code, http.StatusForbidden,
			"does not vouch for it",
		},
	} {
		p := newProvider(t)
		p.claims = member
		if test.spoil != nil {
			test.spoil(p)
		}
		b := companyNode(t, p, nil).browser()
		got := p.logIn(t, b, test.back)
		page := got.Body.String()
		other := strings.Contains(page, "may not use this console") // only then another account may help
		if got.Code != test.status || !strings.Contains(page, test.says) || strings.Contains(page, `?next=%2flive&amp;again">Log in with`) != other || b.who() != "Unauthorized" {
			t.Errorf("%s: %d %s", name, got.Code, page)
		}
	}
}

// Authelia and Zitadel send groups and e-mail from the UserInfo endpoint only, unless told otherwise, and Okta's custom
// authorization servers do so with the authorization code flow (www.authelia.com/integration/openid-connect/openid-connect-1.0-claims,
// zitadel.com/docs/apis/openidoauth/claims, developer.okta.com/docs/api/openapi/okta-oauth/guides/overview).
func TestSSO_ReadsGroupsFromUserInfo(t *testing.T) {
	for name, test := range map[string]struct {
		claims, userInfo jwt.MapClaims
		want, says       string
	}{
		"groups":  {nil, jwt.MapClaims{"sub": "u1", "groups": []string{"Help Desk"}, "preferred_username": "grace"}, "support grace", ""},
		"address": {jwt.MapClaims{"groups": []string{}}, jwt.MapClaims{"sub": "u1", "email": "alice@example.com", "email_verified": true}, "support alice@example.com", ""},
		"whose address it is": {
			jwt.MapClaims{"groups": []string{}, "email": "alice@example.com"},
			jwt.MapClaims{"sub": "u1", "email": "Alice@example.com", "email_verified": true},
			"support Alice@example.com", "",
		},
		"no answer, and groups without rights": {jwt.MapClaims{"groups": []string{"Staff"}}, jwt.MapClaims{}, "Unauthorized", "Your groups are: Staff"},
		"another person":                       {nil, jwt.MapClaims{"sub": "u2", "groups": []string{"Help Desk"}}, "Unauthorized", "returned information about another person"},
		"no answer, but the ID token is enough": {
			jwt.MapClaims{"groups": []string{"Help Desk"}}, jwt.MapClaims{}, "support u1", "",
		},
	} {
		p := newProvider(t)
		p.claims, p.userInfo = test.claims, test.userInfo
		b := companyNode(t, p, nil).browser()
		got := p.logIn(t, b, url.Values{"code": {"the-code"}})
		if who := b.who(); who != test.want || !strings.Contains(got.Body.String(), test.says) {
			t.Errorf("%s: %s; %s", name, who, got.Body)
		}
	}
}

func TestSSO_LogsProviderErrorsAtLimitedRate(t *testing.T) {
	p := newProvider(t)
	p.noIssuer = true
	var log strings.Builder
	b := newCluster(t).node(func(cfg *Config) {
		cfg.Logger, cfg.URL, cfg.OpenID = slog.New(slog.NewTextHandler(&log, nil)), consoleURL, OpenID{OpenID: sso.OpenID{Issuer: auth.Issuer{Issuer: p.URL}, ClientID: "console"}}
	}).browser()
	for range 10 {
		b.get("/login/sso")
	}
	if lines := strings.Count(log.String(), "502 Bad Gateway"); lines != 5 {
		t.Errorf("%d lines: %s", lines, &log)
	}
}

func TestSSO_SuggestsKeycloakRoleMapper(t *testing.T) {
	for claim, mapper := range map[string]string{"realm_access.roles": "realm roles", "resource_access.console.roles": "client roles"} {
		p := newProvider(t)
		b := companyNode(t, p, func(c *OpenID) { c.GroupsClaim = claim }).browser()
		if got := p.logIn(t, b, url.Values{"code": {"the-code"}}).Body.String(); !strings.Contains(got, "“Add to ID token” of the mapper “"+mapper+"”") {
			t.Errorf("%s: %s", claim, got)
		}
	}
}

func TestSSO_RetriesOnceWithoutRejectedParameters(t *testing.T) {
	for name, test := range map[string]struct {
		scopes, configured []string
		begin              string
		code, description  string
		scope, prompt      string // of the second attempt; "" if there must be none
	}{
		// Keycloak names all scopes of the request (github.com/keycloak/keycloak/issues/33185).
		"Keycloak":                               {[]string{"groups"}, nil, "", "invalid_scope", "Invalid scopes: openid profile email groups", "openid profile email", ""},
		"Cognito":                                {[]string{"openid", "email", "phone", "profile"}, nil, "", "invalid_scope", "", "openid email", ""},
		"one named scope":                        {nil, []string{"email", "roles", "org"}, "", "invalid_scope", "unknown scope 'roles'", "openid email org", ""},
		"Keycloak, after a login in another tab": {nil, nil, "", "temporarily_unavailable", "authentication_expired", "openid profile email", ""},
		"choosing accounts":                      {nil, nil, "&again", "invalid_request", "prompt is not supported", "openid profile email", "login"},
		"a scope, after a login without rights":  {[]string{"groups"}, nil, "&again", "invalid_scope", "", "openid profile email", "select_account"},
		"the person gives up":                    {nil, nil, "&again", "access_denied", "", "", ""},
		"another error":                          {nil, nil, "", "server_error", "", "", ""},
	} {
		p := newProvider(t)
		p.scopes, p.claims = test.scopes, jwt.MapClaims{"groups": []string{"Help Desk"}}
		b := companyNode(t, p, func(c *OpenID) { c.Scopes = test.configured }).browser()
		back := func(begun *httptest.ResponseRecorder, response url.Values) *httptest.ResponseRecorder {
			to := must.Get(url.Parse(begun.Header().Get("Location")))(t)
			p.asked = to.Query()
			response.Set("state", p.asked.Get("state"))
			return b.get("/login/sso/callback?" + response.Encode())
		}
		rejection := url.Values{"error": {test.code}, "error_description": {test.description}}
		second := back(b.get("/login/sso?next=/live"+test.begin), rejection)
		if test.scope == "" {
			if second.Code != http.StatusForbidden {
				t.Errorf("%s: %d", name, second.Code)
			}
			continue
		}
		if third := back(second, rejection); p.asked.Get("scope") != test.scope || p.asked.Get("prompt") != test.prompt || third.Code != http.StatusForbidden {
			t.Errorf("%s: then %v, then %d", name, p.asked, third.Code)
		}
		back(back(b.get("/login/sso?next=/live"+test.begin), rejection), url.Values{"code": {"the-code"}})
		if who := b.who(); who != "support u1" {
			t.Errorf("%s: %s", name, who)
		}
	}
}

func TestSSO_AsksForPasswordIfSelectAccountIgnored(t *testing.T) {
	p := newProvider(t)
	p.claims = jwt.MapClaims{"groups": []string{"Guests"}}
	b := companyNode(t, p, func(*OpenID) {}).browser()
	response := b.get("/login/sso?again")
	for _, prompt := range []string{"select_account", "login"} {
		p.asked = must.Get(url.Parse(response.Header().Get("Location")))(t).Query()
		if p.asked.Get("prompt") != prompt {
			t.Fatalf("the provider got %v, want the prompt %s", p.asked, prompt)
		}
		response = b.get("/login/sso/callback?code=the-code&state=" + p.asked.Get("state"))
	}
	if response.Code != http.StatusForbidden {
		t.Errorf("status %d", response.Code)
	}
}
