package auth

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/session"
)

// A refresh token gives new JWTs to an old login. A logout must recognize the login by the time that all of them have.
func TestLogin_RefreshedTokenKeepsLoginTime(t *testing.T) {
	const issued = 1000
	for name, c := range map[string]struct {
		claims string
		since  int64
	}{
		"no time":                            {`{}`, issued},
		"auth_time":                          {`{"auth_time":500}`, 500},
		"a claim of another name":            {`{"https://a/at":500}`, 500},
		"a second factor after the password": {`{"amr":[{"method":"totp","timestamp":900},{"method":"password","timestamp":500}]}`, 500},
		"a time after the token's":           {`{"auth_time":1500}`, issued},
		"0 for an unknown time":              {`{"auth_time":0}`, issued},
	} {
		decoder := json.NewDecoder(strings.NewReader(c.claims))
		decoder.UseNumber()
		var claims jwt.MapClaims
		must.Do(t, decoder.Decode(&claims))
		login := Login{IssuedAt: time.Unix(issued, 0), Since: time.Unix(issued, 0)}
		login.readAuthentication(claims, &Issuer{AuthTimeClaim: "https://a/at"})
		if login.Since.Unix() != c.since {
			t.Errorf("%s: the login is from %d, want %d", name, login.Since.Unix(), c.since)
		}
	}
}

func TestIssueTime_TrustsOnlyAPlausibleAuthTime(t *testing.T) {
	for _, test := range []struct {
		authTime  any
		now, want int64
	}{
		{nil, 1300, 1000},
		{json.Number("900"), 1300, 1000},
		{json.Number("1300"), 1300, 1300},
		{json.Number("1301"), 2000, 1000},
		{json.Number("1200"), 1000, 1000},
	} {
		got, err := issueTime(jwt.MapClaims{"iat": json.Number("1000"), "auth_time": test.authTime}, time.Unix(test.now, 0))
		if err != nil || got.Unix() != test.want {
			t.Errorf("%+v: %d, %v", test, got.Unix(), err)
		}
	}
}

func TestLoginAuth_KeepsAnUnknownTime(t *testing.T) {
	if got := new(Login).Auth(); got != (session.Auth{Method: "jwt"}) {
		t.Errorf("%+v", got)
	}
}

func TestTenantClaim_TakesKeycloaksOnlyOrganization(t *testing.T) {
	for claim, want := range map[string]string{
		`["acme"]`:                   "acme",
		`{"acme":{"id":"42c3e46f"}}`: "acme",
		`{"acme":{}}`:                "acme",
		`{}`:                         "",
		`{"acme":{},"globex":{}}`:    "rejected",
		`{"id":"acme"}`:              "rejected",
		`{"a\nb":{}}`:                "rejected",
	} {
		var value any
		must.Do(t, json.Unmarshal([]byte(claim), &value))
		got, err := tenantClaim(jwt.MapClaims{"organization": value}, "organization")
		if err != nil {
			got = "rejected"
		}
		if got != want {
			t.Errorf("%s: got %q (%v), want %q", claim, got, err, want)
		}
	}
}
