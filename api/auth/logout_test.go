package auth

import (
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/holdfastdb/holdfast/api/tokens"
	"github.com/holdfastdb/holdfast/session"
)

func goodLogout() jwt.MapClaims {
	return jwt.MapClaims{
		"iss": testIssuer, "aud": []any{"other", testAudience}, "sub": "auth0|123", "sid": "s1", "jti": "j1",
		"iat": testNow.Add(-time.Minute).Unix(), "exp": testNow.Add(2 * time.Minute).Unix(),
		"events": map[string]any{logoutEvent: map[string]any{}},
	}
}

func signLogout(t *testing.T, typ string, claims jwt.MapClaims) string {
	t.Helper()
	header := map[string]any{"kid": "rs"}
	if typ != "" {
		header["typ"] = typ
	}
	return sign(t, jwt.SigningMethodRS256, header, claims, testKeys()["rs"])
}

func TestVerifyLogout_IdentifiesLogin(t *testing.T) {
	l := openTestLogins(t, func(c *LoginConfig) { c.Issuers[0].UserPrefix = "auth0:" })
	for name, typ := range map[string]string{"its own type": "logout+jwt", "with its prefix": "application/LOGOUT+JWT", "plain": "JWT", "none": ""} {
		got, err := l.VerifyLogout(t.Context(), signLogout(t, typ, goodLogout()))
		want := Logout{Issuer: testIssuer, Subject: "auth0|123", SID: "s1", UserID: "auth0:auth0|123", IssuedAt: testNow.Add(-time.Minute).UTC(), ID: logoutID(testIssuer, "j1")}
		if err != nil || got != want {
			t.Errorf("%s: %+v, %v", name, got, err)
		}
	}
	only := goodLogout()
	delete(only, "sub")
	delete(only, "exp")
	if got, err := l.VerifyLogout(t.Context(), signLogout(t, "logout+jwt", only)); err != nil || got.Subject != "" || got.UserID != "" || got.SID != "s1" {
		t.Errorf("without a subject: %+v, %v", got, err)
	}
	if logoutID("a", "bc") == logoutID("ab", "c") {
		t.Error("two tokens have one id")
	}
}

func TestVerifyLogout_ChecksClaims(t *testing.T) {
	l := openTestLogins(t, func(c *LoginConfig) { c.Issuers[0].UserPrefix = "auth0:" })
	gone := func(name string) func(jwt.MapClaims) { return func(c jwt.MapClaims) { delete(c, name) } }
	set := func(name string, value any) func(jwt.MapClaims) { return func(c jwt.MapClaims) { c[name] = value } }
	at := func(name string, d time.Duration) func(jwt.MapClaims) { return set(name, testNow.Add(d).Unix()) }
	for name, c := range map[string]struct {
		change func(jwt.MapClaims)
		want   string // part of the error; "" if the token is accepted
	}{
		"no events":                    {gone("events"), "the claim events"},
		"events of null":               {set("events", nil), "the claim events"},
		"events of another kind":       {set("events", map[string]any{"http://schemas.openid.net/event/other": map[string]any{}}), "the claim events"},
		"an event that is text":        {set("events", map[string]any{logoutEvent: "yes"}), "the claim events"},
		"an event of null":             {set("events", map[string]any{logoutEvent: nil}), "the claim events"},
		"events in an array":           {set("events", []any{logoutEvent}), "the claim events"},
		"one event more":               {set("events", map[string]any{logoutEvent: map[string]any{"x": 1}, "other": 1}), ""},
		"a nonce":                      {set("nonce", "n"), "nonce"},
		"a nonce of null":              {set("nonce", nil), "nonce"},
		"no jti":                       {gone("jti"), "the claim jti"},
		"an empty jti":                 {set("jti", ""), "the claim jti"},
		"a jti of null":                {set("jti", nil), "the claim jti"},
		"a jti that is a number":       {set("jti", 1), "the claim jti"},
		"a long jti":                   {set("jti", strings.Repeat("j", 513)), "the claim jti"},
		"the longest jti":              {set("jti", strings.Repeat("j", 512)), ""},
		"no iat":                       {gone("iat"), "iat is missing"},
		"an iat that is text":          {set("iat", "now"), "iat is not a number"},
		"an iat before 1970":           {set("iat", -1), "iat is not a valid date"},
		"an iat within the leeway":     {at("iat", 30*time.Second), ""},
		"an iat of the future":         {at("iat", 31*time.Second), "in the future"},
		"the oldest iat":               {at("iat", -10*time.Minute-30*time.Second), ""},
		"an old iat":                   {at("iat", -10*time.Minute-31*time.Second), "older than 10m"},
		"no exp":                       {gone("exp"), ""},
		"an exp within the leeway":     {at("exp", -29*time.Second), ""},
		"an exp that is over":          {at("exp", -30*time.Second), "has expired"},
		"an exp that is text":          {set("exp", "soon"), "exp is not a number"},
		"an exp beyond a login's life": {at("exp", 48*time.Hour), ""},
		"an nbf of the future":         {at("nbf", 31*time.Second), "not valid yet"},
		"another audience":             {set("aud", "https://other.example"), "audience"},
		"an audience in an object":     {set("aud", map[string]any{testAudience: 1}), "audience"},
		"no audience":                  {gone("aud"), "audience"},
		"another issuer":               {set("iss", "https://evil.example/"), "issuer"},
		"no issuer":                    {gone("iss"), "issuer"},
		"a sub alone":                  {gone("sid"), ""},
		"a sid alone":                  {gone("sub"), ""},
		"a sub that is a number":       {set("sub", 1), "the claim sub"},
		"a sub too long for a user":    {set("sub", strings.Repeat("a", session.MaxUserIDBytes)), "the claim sub"},
		"a sid that is a list":         {set("sid", []string{"s1"}), "the claim sid"},
		"a sid with a tab":             {set("sid", "a\tb"), "the claim sid"},
		"a long sid":                   {set("sid", strings.Repeat("s", session.MaxSIDBytes+1)), "the claim sid"},
		"nobody":                       {func(c jwt.MapClaims) { delete(c, "sub"); delete(c, "sid") }, "sub or sid"},
	} {
		claims := goodLogout()
		c.change(claims)
		got, err := l.VerifyLogout(t.Context(), signLogout(t, "logout+jwt", claims))
		switch {
		case c.want == "" && (err != nil || got.ID == [32]byte{}):
			t.Errorf("%s: %+v, %v", name, got, err)
		case c.want != "":
			demandRejection(t, name, err, c.want)
			if got.Issuer = ""; got != (Logout{}) {
				t.Errorf("%s: refused, and yet %+v", name, got)
			}
		}
	}
}

// The signature is checked as that of a login is: see TestVerify_RejectsForgedTokens.
func TestVerifyLogout_RejectsOtherTokens(t *testing.T) {
	l := openTestLogins(t, nil)
	keys := testKeys()
	for name, c := range map[string]struct{ text, want string }{
		"a login":                  {signRS(t, goodClaims()), "the claim events"},
		"an access token":          {signLogout(t, "at+jwt", goodLogout()), "typ"},
		"a short-lived JWT":        {signLogout(t, tokens.Type, goodLogout()), "typ"},
		"a typ of another purpose": {signLogout(t, "secevent+jwt", goodLogout()), "typ"},
		"an empty typ":             {sign(t, jwt.SigningMethodRS256, map[string]any{"kid": "rs", "typ": ""}, goodLogout(), keys["rs"]), "typ"},
		"a typ of null":            {sign(t, jwt.SigningMethodRS256, map[string]any{"kid": "rs", "typ": nil}, goodLogout(), keys["rs"]), "typ"},
		"signed by another key":    {sign(t, jwt.SigningMethodRS256, map[string]any{"kid": "rs"}, goodLogout(), keys["ps"]), "signature"},
		"a megabyte of dots":       {strings.Repeat(".", 1<<20), "the limit is 16384"},
	} {
		_, err := l.VerifyLogout(t.Context(), c.text)
		demandRejection(t, name, err, c.want)
	}
}

// demandRejection checks that a token was rejected for the expected reason. Otherwise a test case could pass because of an
// unrelated fault in its token.
func demandRejection(t *testing.T, name string, err error, sentence string) {
	t.Helper()
	if session.CodeOf(err) != session.CodeLoginInvalid || !strings.Contains(err.Error(), sentence) {
		t.Errorf("%s: got %v, which does not say %q", name, err, sentence)
	}
}

func TestVerify_RejectsLogoutTokens(t *testing.T) {
	l := openTestLogins(t, nil)
	claims := goodLogout()
	maps.Copy(claims, goodClaims())
	for typ, want := range map[string]string{
		"logout+jwt": "typ", "application/logout+jwt": "typ", "JWT": "events", "": "events",
		tokens.Type: "typ", "application/" + tokens.Type: "typ", // short-lived JWTs of sessions
	} {
		_, err := l.Verify(t.Context(), signLogout(t, typ, claims))
		demandRejection(t, "typ "+typ, err, want)
	}
}
