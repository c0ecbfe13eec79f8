package auth

import (
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/golang-jwt/jwt/v5"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

const (
	tenantPattern = "https://login.microsoftonline.com/{tenantid}/v2.0"
	tenantA       = "72f988bf-86f1-41af-91ab-2d7cd011db47"
	tenantB       = "9188040d-6c67-4c5b-b112-36a304b66dad"
)

func issuerOfTenant(tenant string) string {
	return strings.Replace(tenantPattern, TenantPart, tenant, 1)
}

// openFiled writes the keys to a file, and returns Logins that trust these issuers with these keys.
func openFiled(t *testing.T, keys []byte, issuers ...Issuer) *Logins {
	t.Helper()
	path := filepath.Join(t.TempDir(), "keys.json")
	must.Do(t, os.WriteFile(path, keys, 0o600))
	return openTestLogins(t, func(c *LoginConfig) {
		c.Issuers = issuers
		for i := range issuers {
			issuers[i].JWKSFile, issuers[i].Audiences = path, []string{testAudience}
		}
	}).Logins
}

func changed(more jwt.MapClaims) jwt.MapClaims {
	claims := goodClaims()
	maps.Copy(claims, more)
	return claims
}

func TestIssuerPattern_SeparatesUsersByTenant(t *testing.T) {
	l := openFiled(t, allKeys(), Issuer{Issuer: tenantPattern, UserPrefix: "entra:"})
	users := make(map[string]bool)
	for _, tenant := range []string{tenantA, tenantB} {
		login, err := l.Verify(t.Context(), signRS(t, changed(jwt.MapClaims{"iss": issuerOfTenant(tenant), "tid": tenant, "sub": "ABC123"})))
		if err != nil || login.UserID != "entra:"+tenant+"|ABC123" || login.Issuer != issuerOfTenant(tenant) || login.Subject != "ABC123" {
			t.Errorf("%+v, %v", login, err)
		}
		users[login.UserID] = true
		claims := goodLogout()
		claims["iss"], claims["sub"] = issuerOfTenant(tenant), "ABC123"
		if logout, err := l.VerifyLogout(t.Context(), signLogout(t, "", claims)); err != nil || logout.UserID != login.UserID || logout.Issuer != login.Issuer {
			t.Errorf("the logout is %+v, %v", logout, err)
		}
	}
	if len(users) != 2 {
		t.Errorf("one user: %v", users)
	}
}

func TestIssuerPattern_MatchesOnlyTenantIDs(t *testing.T) {
	l := openFiled(t, allKeys(), Issuer{Issuer: tenantPattern})
	for name, c := range map[string]struct {
		claims jwt.MapClaims
		want   string
	}{
		"the pattern itself":   {jwt.MapClaims{"iss": tenantPattern}, "the issuer"},
		"no tenant":            {jwt.MapClaims{"iss": issuerOfTenant("")}, "the issuer"},
		"two parts":            {jwt.MapClaims{"iss": issuerOfTenant("a/b")}, "the issuer"},
		"a separator":          {jwt.MapClaims{"iss": issuerOfTenant("a|b")}, "the issuer"},
		"a long tenant":        {jwt.MapClaims{"iss": issuerOfTenant(strings.Repeat("a", maxTenantBytes+1))}, "the issuer"},
		"another host":         {jwt.MapClaims{"iss": "https://evil.example/" + tenantA + "/v2.0"}, "the issuer"},
		"another version":      {jwt.MapClaims{"iss": "https://login.microsoftonline.com/" + tenantA + "/v1.0"}, "the issuer"},
		"another tenant's tid": {jwt.MapClaims{"iss": issuerOfTenant(tenantA), "tid": tenantB}, "different tenants"},
		"a tid of null":        {jwt.MapClaims{"iss": issuerOfTenant(tenantA), "tid": nil}, "different tenants"},
	} {
		_, err := l.Verify(t.Context(), signRS(t, changed(c.claims)))
		demandRejection(t, name, err, c.want)
	}
	for _, issuer := range []string{
		"https://{tenantid}/v2.0", "https://{tenantid}.example/v2.0", "https://host/x{tenantid}/v2.0", "https://host/{tenantid}/{tenantid}",
		"https://host/{tenant}/v2.0", "https://host/{tenantid}x", "{tenantid}",
	} {
		if err := (LoginConfig{Issuers: []Issuer{{Issuer: issuer, Audiences: []string{"a"}, JWKSFile: "f"}}}).Validate(); err == nil || !strings.Contains(err.Error(), TenantPart+" exactly once") {
			t.Errorf("%s: %v", issuer, err)
		}
	}
}

// One configured issuer accepts all tenants, and another one only tenant A. Users of tenant A get the user prefix of
// the second issuer.
func TestIssuerPattern_ExactIssuerWins(t *testing.T) {
	l := openFiled(t, allKeys(), Issuer{Issuer: tenantPattern, UserPrefix: "any:"}, Issuer{Issuer: issuerOfTenant(tenantA), UserPrefix: "ours:"})
	login, err := l.Verify(t.Context(), signRS(t, changed(jwt.MapClaims{"iss": issuerOfTenant(tenantA), "sub": "x"})))
	if err != nil || login.UserID != "ours:x" {
		t.Errorf("%+v, %v", login, err)
	}
}

func TestIssuerPattern_TenantKeySignsOnlyForTenant(t *testing.T) {
	keys := testKeys()
	set := jwks(
		jwk("rs", keys["rs"], map[string]any{"issuer": tenantPattern}), jwk("ps", keys["ps"], map[string]any{"issuer": issuerOfTenant(tenantB)}),
	)
	l := openFiled(t, set, Issuer{Issuer: tenantPattern, UserPrefix: "a:"}, Issuer{Issuer: "https://sts.windows.net/{tenantid}/", UserPrefix: "b:"})
	for name, c := range map[string]struct {
		issuer, key string
		want        string
	}{
		"a shared key for one":              {issuerOfTenant(tenantA), "rs", ""},
		"a shared key for another":          {issuerOfTenant(tenantB), "rs", ""},
		"its own key":                       {issuerOfTenant(tenantB), "ps", ""},
		"another's key":                     {issuerOfTenant(tenantA), "ps", "another tenant"},
		"a shared key for tokens of before": {"https://sts.windows.net/" + tenantA + "/", "rs", ""},
		"another's key for those":           {"https://sts.windows.net/" + tenantA + "/", "ps", "another tenant"},
		"its own key for those":             {"https://sts.windows.net/" + tenantB + "/", "ps", ""},
	} {
		_, err := l.Verify(t.Context(), sign(t, jwt.SigningMethodRS256, map[string]any{"kid": c.key}, changed(jwt.MapClaims{"iss": c.issuer}), keys[c.key]))
		if c.want != "" {
			demandRejection(t, name, err, c.want)
		} else if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestVerify_AcceptsBothGoogleIssuerSpellings(t *testing.T) {
	for _, configured := range []string{googleIssuer, googleShortIssuer} {
		l := openFiled(t, allKeys(), Issuer{Issuer: configured})
		for _, spelling := range []string{googleIssuer, googleShortIssuer} {
			login, err := l.Verify(t.Context(), signRS(t, changed(jwt.MapClaims{"iss": spelling, "sub": "110169484474386276334"})))
			if err != nil || login.UserID != "110169484474386276334" || login.Issuer != configured {
				t.Errorf("%s as %s: %+v, %v", spelling, configured, login, err)
			}
		}
		_, err := l.Verify(t.Context(), signRS(t, changed(jwt.MapClaims{"iss": "http://accounts.google.com"})))
		demandRejection(t, "a third spelling", err, "the issuer")
	}
	// If both names of Google are configured, each keeps its own user prefix.
	l := openFiled(t, allKeys(), Issuer{Issuer: googleIssuer, UserPrefix: "a:"}, Issuer{Issuer: googleShortIssuer, UserPrefix: "b:"})
	if login, err := l.Verify(t.Context(), signRS(t, changed(jwt.MapClaims{"iss": googleShortIssuer, "sub": "1"}))); err != nil || login.UserID != "b:1" {
		t.Errorf("%+v, %v", login, err)
	}
}

func TestVerify_AudienceOptionalOnlyForCognito(t *testing.T) {
	l := openTestLogins(t, nil)
	claims := func(more jwt.MapClaims) jwt.MapClaims {
		claims := goodClaims()
		delete(claims, "aud")
		claims["token_use"], claims["client_id"] = "access", testAudience
		maps.Copy(claims, more)
		return claims
	}
	if _, err := l.Verify(t.Context(), signRS(t, claims(nil))); err != nil {
		t.Error(err)
	}
	for name, more := range map[string]jwt.MapClaims{
		"of another client":         {"client_id": "another"},
		"of an empty client":        {"client_id": ""},
		"of a list of clients":      {"client_id": []string{testAudience}},
		"that is no access token":   {"token_use": "id"},
		"that does not say its use": {"token_use": nil},
		"with another audience":     {"aud": "https://another.example"},
		"with an audience of null":  {"aud": nil},
		"with an empty audience":    {"aud": []string{}},
	} {
		_, err := l.Verify(t.Context(), signRS(t, claims(more)))
		demandRejection(t, name, err, "audience")
	}
	logout := goodLogout()
	delete(logout, "aud")
	logout["token_use"], logout["client_id"] = "access", testAudience
	_, err := l.VerifyLogout(t.Context(), signLogout(t, "", logout))
	demandRejection(t, "a logout token without an audience", err, "audience")
}

func TestVerifyLogout_AcceptsLogoutAudience(t *testing.T) {
	const client = "TuhNLv7ulXD3RfyLlSMbOvszzwJJFPpO"
	l := openTestLogins(t, func(c *LoginConfig) { c.Issuers[0].LogoutAudiences = []string{client} })
	logout := goodLogout()
	for _, audience := range []string{client, testAudience} {
		logout["aud"] = audience
		if _, err := l.VerifyLogout(t.Context(), signLogout(t, "", logout)); err != nil {
			t.Errorf("%s: %v", audience, err)
		}
	}
	logout["aud"] = "another"
	_, err := l.VerifyLogout(t.Context(), signLogout(t, "", logout))
	demandRejection(t, "another client's logout", err, "audience")
	_, err = l.Verify(t.Context(), signRS(t, changed(jwt.MapClaims{"aud": client})))
	demandRejection(t, "a login for the client", err, "audience")
}

func TestVerify_RejectsMachinesIfConfigured(t *testing.T) {
	rejecting := openTestLogins(t, func(c *LoginConfig) { c.Issuers[0].RejectMachines = true })
	allowing := openTestLogins(t, nil)
	for name, c := range map[string]struct {
		claims  jwt.MapClaims
		machine bool
	}{
		"RFC 9068":                 {jwt.MapClaims{"sub": "s6BhdRkqt3", "client_id": "s6BhdRkqt3"}, true},
		"Auth0":                    {jwt.MapClaims{"sub": "awZf@clients", "azp": "awZf"}, true},
		"Auth0 by its grant":       {jwt.MapClaims{"gty": "client-credentials"}, true},
		"Okta":                     {jwt.MapClaims{"sub": "0oa1", "cid": "0oa1"}, true},
		"Entra by its type":        {jwt.MapClaims{"idtyp": "app"}, true},
		"Entra by its object":      {jwt.MapClaims{"tid": tenantA, "sub": "o1", "oid": "o1", "azp": "app1"}, true},
		"Keycloak":                 {jwt.MapClaims{"azp": "shop", "preferred_username": "service-account-shop"}, true},
		"a person of Auth0":        {jwt.MapClaims{"azp": "awZf", "gty": "password"}, false},
		"a person of Okta":         {jwt.MapClaims{"cid": "0oa1", "uid": "00u1", "sub": "00u1"}, false},
		"a person of Entra":        {jwt.MapClaims{"tid": tenantA, "oid": "o1", "azp": "app1", "idtyp": "user"}, false},
		"a person of Keycloak":     {jwt.MapClaims{"azp": "shop", "preferred_username": "ada"}, false},
		"a person without a word":  {nil, false},
		"a person with odd claims": {jwt.MapClaims{"azp": []string{"auth0|123"}, "client_id": nil, "cid": ""}, false},
	} {
		text := signRS(t, changed(c.claims))
		if _, err := allowing.Verify(t.Context(), text); err != nil {
			t.Errorf("%s is refused by default: %v", name, err)
		}
		_, err := rejecting.Verify(t.Context(), text)
		if c.machine {
			demandRejection(t, name, err, "is a client")
		} else if err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// developers.google.com/identity/gsi/web/guides/verify-google-id-token
func TestProvider_TrustsOnlyGoogleManagedEmails(t *testing.T) {
	for _, c := range []struct {
		issuer string
		claims jwt.MapClaims
		want   bool
	}{
		{googleIssuer, jwt.MapClaims{"email": "Ada@Gmail.com", "email_verified": true}, true},
		{googleIssuer, jwt.MapClaims{"email": "ada@corp.example", "email_verified": true, "hd": "corp.example"}, true},
		{googleIssuer, jwt.MapClaims{"email": "ada@mail.example", "email_verified": true}, false},
		{googleIssuer, jwt.MapClaims{"email": "ada@gmail.com"}, false},
		{"https://sso.example", jwt.MapClaims{"email": "ada@mail.example", "email_verified": true}, true},
	} {
		p := must.Get(OpenProvider(LoginConfig{Issuers: []Issuer{{Issuer: c.issuer}}}, "console"))(t)
		c.claims["sub"] = "u1"
		who, err := p.identity(c.claims, "groups")
		if err != nil || who.EmailVerified != c.want {
			t.Errorf("%s, %v: %+v, %v", c.issuer, c.claims, who, err)
		}
		if err := p.Close(); err != nil {
			t.Error(err)
		}
	}
}

// Auth0 leaves auth_time out of access tokens (auth0.com/docs/secure/tokens/json-web-tokens/create-custom-claims).
func TestVerify_RecordsNoTimeWithoutClaim(t *testing.T) {
	for _, claim := range []string{"", "https://shop.example/auth_time"} {
		var log strings.Builder
		logins := openTestLogins(t, func(cfg *LoginConfig) {
			cfg.Issuers[0].AuthTimeClaim, cfg.Logger = claim, slog.New(slog.NewTextHandler(&log, nil))
		})
		warnings := func() int { return strings.Count(log.String(), "set --jwt-auth-time-claim") }
		warnedAtStart := warnings() == 1
		login, err := logins.Verify(t.Context(), signRS(t, goodClaims()))
		if err != nil || login.Auth().Time != 0 || warnedAtStart != (claim == "") || warnings() != 1 {
			t.Errorf("with the claim %q: %+v, %v; the log says %q", claim, login, err, &log)
		}
	}
}
