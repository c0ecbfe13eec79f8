package main

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"encoding/base64"
	"encoding/json"
	"io"
	"maps"
	"math/big"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/server/config"
)

// loginProvider contains the examples from an identity provider's documentation. Only their hosts, audiences and client
// ids are replaced by those in docs/providers.md.
type loginProvider struct {
	name    string            // heading of the provider's section in docs/providers.md
	sources string            // where the examples are published
	pages   map[string]string // responses of the provider by URL; {key} is replaced by the test's public key
	header  string            // header of a login JWT, without alg and kid
	claims  string            // claims of a login JWT, with the times of the example
	user    string            // expected user id of the session
	tenant  string
	logout  string              // claims of a logout token; empty if the provider sends none
	flags   func(string) string // adapts the flags from docs/providers.md; nil if they fit
}

const backchannelEvent = `"events": {"http://schemas.openid.net/event/backchannel-logout": {}}`

func loginProviders() []loginProvider {
	const (
		entraKeys = "https://login.microsoftonline.com/common/discovery/v2.0/keys"
		ourTenant = "72f988bf-86f1-41af-91ab-2d7cd011db47"
	)
	entra := loginProvider{
		name:    "Entra",
		sources: "https://learn.microsoft.com/entra/identity-platform/access-tokens, a v2.0 token and the keys; .../v2-protocols-oidc, the document",
		header:  `{"typ": "JWT"}`,
		claims: `{"aud": "6e74172b-be56-4843-9ff4-e66a39bb12e3", "iss": "https://login.microsoftonline.com/` + ourTenant + `/v2.0",
			"iat": 1537231048, "nbf": 1537231048, "exp": 1537234948, "aio": "AXQAi/8IAAAAtAaZLo3ChMif6KOnttRB7eBq4/DccQzjcJGxPYy", "azp": "6e74172b-be56-4843-9ff4-e66a39bb12e3",
			"azpacr": "0", "name": "Abe Lincoln", "oid": "690222be-ff1a-4d56-abd1-7e4f7d38e474", "preferred_username": "abeli@microsoft.com", "rh": "I",
			"scp": "access_as_user", "sub": "HKZpfaHyWadeOouYlitjrI-KffTm222X5rrV3xDqfKQ", "tid": "` + ourTenant + `", "uti": "fqiBqXLPj0eQa82S-IYFAA", "ver": "2.0"}`,
		pages: map[string]string{
			"https://login.microsoftonline.com/" + ourTenant + "/v2.0/.well-known/openid-configuration": `{"issuer": "https://login.microsoftonline.com/` + ourTenant + `/v2.0", "jwks_uri": "` + entraKeys + `"}`,
			entraKeys: `{"keys": [{{key}, "use": "sig", "issuer": "https://login.microsoftonline.com/{tenantid}/v2.0"}]}`,
		},
		user: "HKZpfaHyWadeOouYlitjrI-KffTm222X5rrV3xDqfKQ", tenant: ourTenant,
	}
	tenants := entra
	tenants.sources = "https://learn.microsoft.com/entra/identity-platform/access-tokens, validate the issuer"
	tenants.flags = func(row string) string { return strings.Replace(row, "/"+ourTenant+"/", "/{tenantid}/", 1) }
	tenants.user = ourTenant + "|" + entra.user
	tenants.pages = map[string]string{
		"https://login.microsoftonline.com/common/v2.0/.well-known/openid-configuration": `{"issuer": "https://login.microsoftonline.com/{tenantid}/v2.0", "jwks_uri": "` + entraKeys + `"}`,
		entraKeys: entra.pages[entraKeys],
	}
	// Entra puts at most 200 groups into a token, as Microsoft's access-token-claims-reference says.
	large := entra
	large.claims = strings.Replace(entra.claims, `"aio"`, `"groups": ["`+strings.Repeat(ourTenant+`", "`, 199)+ourTenant+`"], "aio"`, 1)

	google := loginProvider{
		name:    "Google",
		sources: "https://developers.google.com/identity/openid-connect/openid-connect#an-id-tokens-payload; .../openid-connect/reference, the document",
		header:  `{"typ": "JWT"}`,
		claims: `{"iss": "https://accounts.google.com", "azp": "1234987819200.apps.googleusercontent.com", "aud": "1234987819200.apps.googleusercontent.com",
			"sub": "10769150350006150715113082367", "at_hash": "HK6E_P6Dh8Y93mRNtsDB1Q", "hd": "example.com", "email": "jsmith@example.com",
			"email_verified": "true", "iat": 1353601026, "exp": 1353604926, "nonce": "0394852-3190485-2490358"}`,
		pages: map[string]string{
			"https://accounts.google.com/.well-known/openid-configuration": `{"issuer": "https://accounts.google.com", "jwks_uri": "https://www.googleapis.com/oauth2/v3/certs"}`,
			"https://www.googleapis.com/oauth2/v3/certs":                   `{"keys": [{{key}, "use": "sig"}]}`,
		},
		user: "10769150350006150715113082367",
	}
	short := google
	short.claims = strings.Replace(google.claims, "https://accounts.google.com", "accounts.google.com", 1)

	return []loginProvider{
		{
			name: "Auth0",
			sources: "https://auth0.com/docs/secure/tokens/access-tokens/access-token-profiles; " +
				"https://auth0.com/docs/authenticate/login/logout/back-channel-logout, the logout token and the address of the keys",
			header: `{"typ": "JWT"}`,
			claims: `{"iss": "https://shop.eu.auth0.com/", "sub": "auth0|602e93db83fa6f00749a23e6", "aud": ["https://api.shop.example", "https://shop.eu.auth0.com/userinfo"],
				"azp": "TuhNLv7ulXD3RfyLlSMbOvszzwJJFPpO", "exp": 1311281970, "iat": 1311280970, "scope": "openid profile read:patients read:admin"}`,
			logout: `{"iss": "https://shop.eu.auth0.com/", "sub": "auth0|602e93db83fa6f00749a23e6", "aud": "TuhNLv7ulXD3RfyLlSMbOvszzwJJFPpO", "iat": 1698160928,
				"exp": 1698161048, "jti": "44a91215-dfb4-4dfe-a1eb-fcafa911deba", ` + backchannelEvent + `, "trace_id": "81b336a94a4a5707", "sid": "375UIp_ID5mCTClIeBEHpXfGwq51tF_L"}`,
			pages: map[string]string{
				"https://shop.eu.auth0.com/.well-known/openid-configuration": `{"issuer": "https://shop.eu.auth0.com/", "jwks_uri": "https://shop.eu.auth0.com/.well-known/jwks.json",
					"backchannel_logout_supported": true, "backchannel_logout_session_supported": true}`,
				"https://shop.eu.auth0.com/.well-known/jwks.json": `{"keys": [{{key}, "alg": "RS256", "use": "sig"}]}`,
			},
			user: "auth0|602e93db83fa6f00749a23e6",
		},
		{
			name:    "Okta",
			sources: "https://developer.okta.com/docs/api/openapi/okta-oauth/guides/overview/#access-token-payload; .../okta-oauth/oauth/tag/CustomAS/, the document",
			header:  `{}`,
			claims: `{"ver": 1, "jti": "AT.0mP4JKAZX1iACIT4vbEDF7LpvDVjxypPMf0D7uX39RE", "iss": "https://shop.okta.com/oauth2/default", "aud": "api://default",
				"sub": "00ujmkLgagxeRrAg20g3", "iat": 1467145094, "exp": 1467148694, "cid": "nmdP1fcyvdVO11AL7ECm", "uid": "00ujmkLgagxeRrAg20g3",
				"scp": ["openid", "email"], "auth_time": 1467142021}`,
			pages: map[string]string{
				"https://shop.okta.com/oauth2/default/.well-known/openid-configuration": `{"issuer": "https://shop.okta.com/oauth2/default", "jwks_uri": "https://shop.okta.com/oauth2/default/v1/keys"}`,
				"https://shop.okta.com/oauth2/default/v1/keys":                          `{"keys": [{{key}, "alg": "RS256", "use": "sig"}]}`,
			},
			user: "00ujmkLgagxeRrAg20g3",
		},
		{
			name: "Keycloak",
			sources: "https://www.keycloak.org/securing-apps/oidc-layers, the addresses; https://www.keycloak.org/docs/latest/server_admin/#audience-support; " +
				"core/src/main/java/org/keycloak/representations of github.com/keycloak/keycloak, the members of both tokens",
			header: `{"typ": "JWT"}`,
			claims: `{"exp": 1755540817, "iat": 1755540757, "auth_time": 1755540757, "jti": "onrtac:b34080ff-8404-6867-81be-1231b50593a8",
				"iss": "https://sso.shop.example/realms/shop", "aud": ["shop-api", "account"], "sub": "33ed6c6b-c6e0-4928-a161-f2f69c7a03b9", "typ": "Bearer",
				"azp": "shop-web", "sid": "8f7ec276-358f-4ccc-b313-db08290f376f", "scope": "openid", "preferred_username": "ada"}`,
			logout: `{"iat": 1755540857, "exp": 1755540977, "jti": "5a3d1d5e-7e5d-4f0e-9f2f-0d6c6a2b8f11", "iss": "https://sso.shop.example/realms/shop", "aud": "shop-web",
				"sub": "33ed6c6b-c6e0-4928-a161-f2f69c7a03b9", "typ": "Logout", "sid": "8f7ec276-358f-4ccc-b313-db08290f376f", ` + backchannelEvent + `}`,
			pages: map[string]string{
				"https://sso.shop.example/realms/shop/.well-known/openid-configuration": `{"issuer": "https://sso.shop.example/realms/shop",
					"jwks_uri": "https://sso.shop.example/realms/shop/protocol/openid-connect/certs", "backchannel_logout_supported": true}`,
				"https://sso.shop.example/realms/shop/protocol/openid-connect/certs": `{"keys": [{{key}, "alg": "RS256", "use": "sig"},
					{"kid": "9iQ", "kty": "RSA", "alg": "RSA-OAEP", "use": "enc", "n": "AQAB", "e": "AQAB"}]}`,
			},
			user: "33ed6c6b-c6e0-4928-a161-f2f69c7a03b9",
		},
		{
			name:    "Dex",
			sources: "tokens of a server with the commit ab64ed77 of https://github.com/dexidp/dex",
			header:  `{}`,
			claims: `{"iss": "https://dex.shop.example", "sub": "CiQwOGE4Njg0Yi1kYjg4LTRiNzMtOTBhOS0zY2QxNjYxZjU0NjYSBWxvY2Fs", "aud": "shop-web", "exp": 1798085909,
				"iat": 1797999509, "jti": "b54b1624-6c31-4af8-b373-7955b5242e24", "auth_time": 1797999509, "sid": "psadogivqp4lkvsrnujl7qujy", "at_hash": "Si0dbHrpoYz402apmxPnKA"}`,
			logout: `{"iss": "https://dex.shop.example", "sub": "CiQwOGE4Njg0Yi1kYjg4LTRiNzMtOTBhOS0zY2QxNjYxZjU0NjYSBWxvY2Fs", "aud": "shop-web", "iat": 1797999509,
				"exp": 1797999629, "jti": "0442df08-b820-4912-a4cf-5c5285a22f51", "sid": "psadogivqp4lkvsrnujl7qujy", ` + backchannelEvent + `}`,
			pages: map[string]string{
				"https://dex.shop.example/.well-known/openid-configuration": `{"issuer": "https://dex.shop.example", "jwks_uri": "https://dex.shop.example/keys"}`,
				"https://dex.shop.example/keys":                             `{"keys": [{{key}, "alg": "RS256", "use": "sig"}]}`,
			},
			user: "CiQwOGE4Njg0Yi1kYjg4LTRiNzMtOTBhOS0zY2QxNjYxZjU0NjYSBWxvY2Fs",
		},
		{
			name:    "Ory Hydra",
			sources: "oauth2/handler.go and consent/strategy_default.go of https://github.com/ory/hydra, version 2.3.0",
			header:  `{"typ": "JWT"}`,
			claims: `{"iss": "https://hydra.shop.example", "sub": "ada", "aud": ["shop-web"], "exp": 1798003250, "iat": 1797999650, "rat": 1797999640, "auth_time": 1797999649,
				"jti": "5f0b8a52-31a5-4b5e-8f4e-0a6d0a4f6d0c", "sid": "9d4f4f0e-7c50-4a3f-8d2f-2a6c2f1f7b11"}`,
			logout: `{"iss": "https://hydra.shop.example", "aud": ["shop-web"], "iat": 1797999700, "jti": "c1d6a6cb-6a0f-4f0e-8f0b-6f0f4f3b9a55",
				"sid": "9d4f4f0e-7c50-4a3f-8d2f-2a6c2f1f7b11", ` + backchannelEvent + `}`,
			pages: map[string]string{
				"https://hydra.shop.example/.well-known/openid-configuration": `{"issuer": "https://hydra.shop.example", "jwks_uri": "https://hydra.shop.example/.well-known/jwks.json"}`,
				"https://hydra.shop.example/.well-known/jwks.json":            `{"keys": [{{key}, "alg": "RS256", "use": "sig"}]}`,
			},
			user: "ada",
		},
		{
			name:    "oidc-provider",
			sources: "tokens of a server with https://www.npmjs.com/package/oidc-provider, version 9.16.1",
			header:  `{}`,
			claims: `{"sub": "ada", "auth_time": 1797999650, "sid": "mMSB3VN2TTcVjBws3aZEKzwz_NuMp0ZyWwvCQeHUztX", "aud": "shop-web", "exp": 1798003250, "iat": 1797999650,
				"iss": "https://sso.shop.example"}`,
			logout: `{"sub": "ada", "jti": "df9c7cf1-c460-4bf7-b2cf-26a1c7988cf6", "sid": "mMSB3VN2TTcVjBws3aZEKzwz_NuMp0ZyWwvCQeHUztX", "aud": "shop-web", "exp": 1797999770,
				"iat": 1797999650, "iss": "https://sso.shop.example", ` + backchannelEvent + `}`,
			pages: map[string]string{
				"https://sso.shop.example/.well-known/openid-configuration": `{"issuer": "https://sso.shop.example", "jwks_uri": "https://sso.shop.example/jwks"}`,
				"https://sso.shop.example/jwks":                             `{"keys": [{{key}, "alg": "RS256", "use": "sig"}]}`,
			},
			user: "ada",
		},
		{
			name: "Cognito",
			sources: "https://docs.aws.amazon.com/cognito/latest/developerguide/amazon-cognito-user-pools-using-the-access-token.html; " +
				".../federation-endpoints.html, the addresses",
			header: `{}`,
			claims: `{"sub": "aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee", "device_key": "aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee", "cognito:groups": ["admin"], "token_use": "access",
				"scope": "aws.cognito.signin.user.admin", "auth_time": 1562190524, "iss": "https://cognito-idp.us-west-2.amazonaws.com/us-west-2_example", "exp": 1562194124,
				"iat": 1562190524, "origin_jti": "aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee", "jti": "aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee",
				"client_id": "57cbishk4j24pabc1234567890", "username": "janedoe@example.com"}`,
			pages: map[string]string{
				"https://cognito-idp.us-west-2.amazonaws.com/us-west-2_example/.well-known/openid-configuration": `{"issuer": "https://cognito-idp.us-west-2.amazonaws.com/us-west-2_example",
					"jwks_uri": "https://cognito-idp.us-west-2.amazonaws.com/us-west-2_example/.well-known/jwks.json"}`,
				"https://cognito-idp.us-west-2.amazonaws.com/us-west-2_example/.well-known/jwks.json": `{"keys": [{{key}, "alg": "RS256", "use": "sig"}]}`,
			},
			user: "aaaaaaaa-bbbb-cccc-dddd-eeeeeeeeeeee",
		},
		entra, tenants, large,
		google, short,
		{
			name:    "Firebase",
			sources: "https://firebase.google.com/docs/reference/admin/node/firebase-admin.auth.decodedidtoken; https://firebase.google.com/docs/auth/admin/verify-id-tokens",
			header:  `{"typ": "JWT"}`,
			claims: `{"iss": "https://securetoken.google.com/shop-1234", "aud": "shop-1234", "auth_time": 1623847832, "user_id": "Xk893u23H9SI893", "sub": "Xk893u23H9SI893",
				"iat": 1623847832, "exp": 1623851432, "email": "user@example.com", "email_verified": true,
				"firebase": {"identities": {"email": ["user@example.com"]}, "sign_in_provider": "password"}}`,
			pages: map[string]string{
				"https://securetoken.google.com/shop-1234/.well-known/openid-configuration": `{"issuer": "https://securetoken.google.com/shop-1234",
					"jwks_uri": "https://www.googleapis.com/service_accounts/v1/jwk/securetoken@system.gserviceaccount.com"}`,
				"https://www.googleapis.com/service_accounts/v1/jwk/securetoken@system.gserviceaccount.com": `{"keys": [{{key}, "alg": "RS256", "use": "sig"}]}`,
			},
			user: "Xk893u23H9SI893",
		},
		{
			name:    "Clerk",
			sources: "https://clerk.com/docs/backend-requests/jwt-templates; .../manual-jwt, the address of the keys",
			header:  `{"typ": "JWT"}`,
			claims: `{"aud": "https://api.shop.example", "version": 1, "azp": "http://localhost:3000", "exp": 1639398300, "iat": 1639398272,
				"iss": "https://clean-mayfly-62.clerk.accounts.dev", "nbf": 1639398220, "sid": "sess_2ehYpzsasKNOZrpqPZ9yDWhrYVe", "sub": "user_1deJLArSTiWiF1YdsEWysnhJLLY"}`,
			pages: map[string]string{"https://clean-mayfly-62.clerk.accounts.dev/.well-known/jwks.json": `{"keys": [{{key}, "alg": "RS256", "use": "sig"}]}`},
			user:  "user_1deJLArSTiWiF1YdsEWysnhJLLY",
		},
		{
			name:    "Supabase",
			sources: "https://supabase.com/docs/guides/auth/jwt-fields; .../auth/jwts, the keys",
			header:  `{"typ": "JWT"}`,
			claims: `{"aal": "aal1", "amr": [{"method": "password", "timestamp": 1640991600}], "app_metadata": {"provider": "email", "providers": ["email"]}, "aud": "authenticated",
				"email": "user@example.com", "exp": 1640995200, "iat": 1640991600, "iss": "https://abcdefghijklmnopqrst.supabase.co/auth/v1", "phone": "", "role": "authenticated",
				"session_id": "123e4567-e89b-12d3-a456-426614174000", "sub": "123e4567-e89b-12d3-a456-426614174000", "user_metadata": {"name": "John Doe"}, "is_anonymous": false}`,
			pages: map[string]string{"https://abcdefghijklmnopqrst.supabase.co/auth/v1/.well-known/jwks.json": `{"keys": [{{key}, "alg": "RS256", "key_ops": ["verify"]}]}`},
			user:  "123e4567-e89b-12d3-a456-426614174000",
		},
	}
}

// providerSettings maps the name of each provider with login JWTs in docs/providers.md to its flags, and to what its section says
// about back-channel logout.
func providerSettings(t *testing.T) map[string][2]string {
	t.Helper()
	text := must.Get(os.ReadFile("../../docs/providers.md"))(t)
	items := regexp.MustCompile("(?s)Login JWTs:\\W+(--jwt-issuer [^`]+).*Back-channel logout:\\W+(Yes|No)\\b")
	providers := make(map[string][2]string)
	for section := range strings.SplitSeq(string(text), "\n## ") {
		name, _, _ := strings.Cut(section, "\n")
		if found := items.FindStringSubmatch(section); found != nil {
			providers[name] = [2]string{found[1], found[2]}
		}
	}
	return providers
}

// standIn starts a server on loopback that takes the place of all identity providers. Every https connection of this
// process goes to this server.
func standIn(t *testing.T, key *rsa.PrivateKey, pages map[string]string) {
	t.Helper()
	number := func(n *big.Int) string { return base64.RawURLEncoding.EncodeToString(n.Bytes()) }
	public := `"kid": "1234example=", "kty": "RSA", "n": "` + number(key.N) + `", "e": "` + number(big.NewInt(int64(key.E))) + `"`
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		page, there := pages["https://"+r.Host+r.URL.Path]
		if !there {
			http.NotFound(w, r)
			return
		}
		_, _ = io.WriteString(w, strings.ReplaceAll(page, "{key}", public))
	}))
	t.Cleanup(server.Close)
	usual := http.DefaultTransport
	transport := usual.(*http.Transport).Clone()
	transport.Proxy = http.ProxyURL(nil)
	transport.DialTLSContext = func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "tcp", server.Listener.Addr().String())
	}
	http.DefaultTransport = transport
	t.Cleanup(func() { http.DefaultTransport = usual })
}

// issue signs a token with the given claims. It shifts the times in the claims as if the token were issued now.
func issue(t *testing.T, key *rsa.PrivateKey, header, claims string, more jwt.MapClaims) string {
	t.Helper()
	token := jwt.New(jwt.SigningMethodRS256)
	all := jwt.MapClaims{}
	token.Header = map[string]any{}
	for text, into := range map[string]any{header: &token.Header, claims: &all} {
		if err := json.Unmarshal([]byte(text), into); err != nil {
			t.Fatalf("%v: %s", err, text)
		}
	}
	token.Header["alg"], token.Header["kid"] = "RS256", "1234example="
	later := float64(time.Now().Unix()) - all["iat"].(float64)
	for _, name := range []string{"iat", "nbf", "exp", "auth_time"} {
		if then, there := all[name].(float64); there {
			all[name] = int64(then + later)
		}
	}
	maps.Copy(all, more)
	token.Claims = all
	return must.Get(token.SignedString(key))(t)
}

func TestLogins_EachProviderWorksAsDocumented(t *testing.T) {
	key := must.Get(rsa.GenerateKey(rand.Reader, 2048))(t)
	rows := providerSettings(t)
	tried := make(map[string]bool)
	for _, p := range loginProviders() {
		tried[p.name] = true
		t.Run(p.name, func(t *testing.T) {
			row, there := rows[p.name]
			if !there || p.sources == "" {
				t.Fatal("it has no settings in docs/providers.md, or no source")
			}
			if p.flags != nil {
				row[0] = p.flags(row[0])
			}
			standIn(t, key, p.pages)
			cfg, _ := config.Parse(strings.Fields(row[0]), nil)
			logins := must.Get(auth.OpenLogins(must.Get(cfg.Logins())(t)))(t)
			defer logins.Close()
			login, err := logins.Verify(t.Context(), issue(t, key, p.header, p.claims, nil))
			if err != nil || login.UserID != p.user || login.TenantID != p.tenant {
				t.Fatalf("%+v, %v", login, err)
			}
			for name, more := range map[string]jwt.MapClaims{
				"another audience": {"aud": "https://other.example", "client_id": "other"}, "another issuer": {"iss": "https://evil.example/"},
			} {
				if got, err := logins.Verify(t.Context(), issue(t, key, p.header, p.claims, more)); err == nil {
					t.Errorf("%s: %+v", name, got)
				}
			}
			if promised := row[1] == "Yes"; promised != (p.logout != "") {
				t.Errorf("docs/providers.md says of back-channel logout: %s", row[1])
			}
			if p.logout == "" {
				return
			}
			out, err := logins.VerifyLogout(t.Context(), issue(t, key, `{"typ": "logout+jwt"}`, p.logout, nil))
			bySID := out.SID != "" && out.SID == login.SID
			bySubject := out.Subject == login.Subject && (out.SID == "" || login.SID == "" && cfg.JWTLogoutWithoutSID)
			if err != nil || out.Issuer != login.Issuer || !bySID && !bySubject {
				t.Errorf("the logout %+v does not end the login %+v: %v", out, login, err)
			}
		})
	}
	for name := range rows {
		if !tried[name] {
			t.Errorf("nothing tries the settings of %s", name)
		}
	}
	if len(rows) != 12 {
		t.Errorf("docs/providers.md has login JWTs of %d providers", len(rows))
	}
}
