package forward_test

import (
	"maps"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/holdfastdb/holdfast/api"
	"github.com/holdfastdb/holdfast/api/forward"
	. "github.com/holdfastdb/holdfast/api/internal/apitest"
)

func newBearerSite(t *testing.T) *site {
	return newSite(t, func(cfg *api.Config) {
		cfg.ForwardAuth.Bearer = forward.Bearer{
			Audiences: map[string][]string{"wiki": {"wiki-api"}, "blog": {"blog-api"}}, Machines: map[string][]string{"wiki": {"backup", "job@shop.iam.gserviceaccount.com"}, "blog": {"feed"}}, MaxLifetime: time.Hour,
		}
	})
}

// bearerOf returns the header with a token of bob's, after the changes. A nil value deletes a claim.
func (s *site) bearerOf(changes jwt.MapClaims) string {
	claims := jwt.MapClaims{"sub": "bob", "aud": "wiki-api", "azp": "cli"}
	maps.Copy(claims, s.provider.Users["bob"])
	maps.Copy(claims, changes)
	maps.DeleteFunc(claims, func(_ string, value any) bool { return value == nil })
	return "Authorization: Bearer " + s.provider.Sign(claims)
}

func TestBearer_WhoPasses(t *testing.T) {
	s := newBearerSite(t)
	type claims = jwt.MapClaims
	for name, test := range map[string]struct {
		claims claims
		query  string
		status int
	}{
		"a person":                      {nil, "", 200},
		"Cognito":                       {claims{"aud": nil, "azp": nil, "token_use": "access", "client_id": "wiki-api"}, "", 200},
		"another application's":         {claims{"aud": "blog-api"}, "", 401},
		"also for the login's client":   {claims{"aud": []string{"wiki-api", "wiki"}}, "", 401},
		"of the login's client":         {claims{"azp": "wiki"}, "", 401},
		"the same, as RFC 9068 says":    {claims{"azp": nil, "client_id": "wiki"}, "", 401},
		"a logout token":                {claims{"events": claims{}}, "", 401},
		"valid for too long":            {claims{"iat": s.Now().Add(-time.Minute).Unix()}, "", 401},
		"not in the allow list":         {claims{"groups": []string{"admins"}}, "", 403},
		"allowed by address":            {claims{"groups": nil, "email": "bob@partner.example"}, "", 200},
		"the address isn't verified":    {claims{"groups": nil, "email": "bob@partner.example", "email_verified": nil}, "", 403},
		"lacks a group":                 {nil, "&groups=admins", 403},
		"lacks an address":              {nil, "&emails=ada@example.com", 403},
		"lacks a level":                 {nil, "&acr=mfa", 401},
		"no auth_time":                  {nil, "&max_age=1h", 401},
		"a recent login":                {claims{"auth_time": s.Now().Unix(), "acr": "mfa"}, "&max_age=1h&acr=mfa", 200},
		"a machine":                     {claims{"sub": "cli"}, "", 401},
		"Keycloak's machine":            {claims{"clientHost": "192.0.2.1"}, "", 401},
		"a listed machine":              {claims{"sub": "backup@clients", "azp": "backup", "groups": nil}, "", 200},
		"which lacks a group":           {claims{"sub": "backup", "azp": "backup"}, "&groups=admins", 403},
		"another application's machine": {claims{"sub": "feed", "azp": "feed"}, "", 401},
		"named like a listed machine":   {claims{"azp": "backup", "preferred_username": "service-account-backup", "groups": nil}, "", 403},
		"named like another machine":    {claims{"preferred_username": "service-account-cli"}, "", 401},
		"the same in Okta's subject":    {claims{"sub": "backup", "azp": nil, "cid": "backup", "uid": "00u1", "groups": nil}, "", 403},
		"Keycloak's listed machine":     {claims{"azp": "backup", "clientHost": "192.0.2.1", "groups": nil}, "", 200},
		"Google's listed machine":       {claims{"azp": "job@shop.iam.gserviceaccount.com", "groups": nil}, "", 200},
		"with its address":              {claims{"email": "job@shop.iam.gserviceaccount.com", "groups": nil}, "", 403},
		"Pocket ID's machine":           {claims{"sub": "client-cli"}, "", 401},
		"Pocket ID's listed machine":    {claims{"sub": "client-backup", "azp": nil, "aud": []string{"wiki-api", "backup"}, "groups": nil}, "", 200},
		"a person with that subject":    {claims{"sub": "client-backup", "azp": "backup", "amr": []string{"pwd"}, "groups": nil}, "", 403},
		"bound to a key":                {claims{"cnf": claims{"jkt": "x"}}, "", 401},
		"a person at a listed client":   {claims{"azp": "backup", "groups": nil}, "", 403},
	} {
		got := s.browser().check("app=wiki&bearer=allow"+test.query, append(navigation, s.bearerOf(test.claims))...)
		if got.Status != test.status || got.Header["Location"] != nil {
			t.Errorf("%s: %d %v %s", name, got.Status, got.Header["Location"], got.Body)
		}
	}
}

func TestBearer_StandsInForTheCookie(t *testing.T) {
	s := newBearerSite(t)
	script, bob := s.browser(), s.bearerOf(nil)
	script.check("app=wiki", bob).Want(401)
	script.check("app=wiki&bearer=allow", navigation...).Want(302)
	script.check("app=wiki&bearer=allow", "Authorization: Basic Ym9iOng=").Want(401)
	script.check("app=wiki&bearer=allow", bob[:len(bob)-4]+"AAAA").Want(401)
	s.loggedIn("ada").check("app=wiki&bearer=allow", "Authorization: Bearer the application's own").Want(200).WantHeader("X-Auth-Request-User", "ada")
	newSite(t, nil).browser().check("app=wiki&bearer=allow", bob).WantCode(400, "invalid_request").Has("--auth-bearer-audiences")

	got := script.check("app=wiki&bearer=allow", bob).Want(200).WantHeader("X-Auth-Request-User", "bob").WantHeader("X-Auth-Request-Preferred-Username", "bob").WantHeader("X-Auth-Request-Groups", "staff")
	Same(t, "wiki bob", appClaims(got).App+" "+appClaims(got).Subject)
	script.check("app=wiki&bearer=allow", "Authorization: "+got.Header.Get("Authorization")).Want(401)
	s.wait(time.Hour + time.Minute)
	script.check("app=wiki&bearer=allow", bob).Want(401).Has("expired")
}

func TestBearer_EndsWithLogouts(t *testing.T) {
	s := newBearerSite(t)
	login := s.Now().Unix()
	old := s.bearerOf(nil)
	s.wait(time.Minute)
	s.Do("POST", "/api/sessions/invalidate-all/", `{"user_id":"bob"}`, Bearer(s.Service)).Want(200)
	s.wait(time.Minute)
	script := s.browser()
	script.check("app=wiki&bearer=allow", old).Want(401)
	script.check("app=wiki&bearer=allow", s.bearerOf(jwt.MapClaims{"auth_time": login})).Want(401) // from a refresh token
	script.check("app=wiki&bearer=allow", s.bearerOf(jwt.MapClaims{"auth_time": s.Now().Unix()})).Want(200)
}

func TestBearer_OktaEndsUnderBothIDs(t *testing.T) {
	for _, user := range []string{"bob", "00u1"} {
		s := newBearerSite(t)
		token := s.bearerOf(jwt.MapClaims{"azp": nil, "cid": "cli", "uid": "00u1"})
		s.browser().check("app=wiki&bearer=allow", token).Want(200).WantHeader("X-Auth-Request-User", "bob")
		s.wait(time.Minute)
		s.Do("POST", "/api/sessions/invalidate-all/", `{"user_id":"`+user+`"}`, Bearer(s.Service)).Want(200)
		s.browser().check("app=wiki&bearer=allow", token).Want(401)
	}
}
