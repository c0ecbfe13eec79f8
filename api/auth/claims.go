package auth

import (
	"encoding/json"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/holdfastdb/holdfast/session"
)

// maxNumericDate limits the claims exp, nbf, iat and auth_time to the year 5138. Larger values could overflow in later
// calculations.
const maxNumericDate = 1e11

// checkAudience returns an error unless the claim aud contains one of the accepted audiences.
func checkAudience(claims jwt.MapClaims, ours []string) error {
	audiences, err := claims.GetAudience()
	if err != nil || !slices.ContainsFunc(audiences, func(a string) bool { return slices.Contains(ours, a) }) {
		return invalid("the claim aud does not contain an accepted audience")
	}
	return nil
}

// checkTimes compares the claims exp, nbf and iat with the clock, and returns the times in iat and exp. Only iat is
// required. If exp is missing, its time is zero.
func (l *Logins) checkTimes(claims jwt.MapClaims) (issued, expires time.Time, err error) {
	issued, hasIssued, err := dateClaim(claims, "iat")
	if err != nil {
		return issued, expires, err
	}
	expires, hasExpires, err := dateClaim(claims, "exp")
	if err != nil {
		return issued, expires, err
	}
	notBefore, hasNotBefore, err := dateClaim(claims, "nbf")
	if err != nil {
		return issued, expires, err
	}
	now := l.cfg.Now()
	switch {
	case !hasIssued:
		err = invalid("the claim iat is missing")
	case hasExpires && !now.Before(expires.Add(leeway)):
		err = invalid("the token has expired")
	case hasNotBefore && now.Add(leeway).Before(notBefore):
		err = invalid("the token is not valid yet")
	case now.Add(leeway).Before(issued):
		err = invalid("the token was issued in the future")
	}
	return issued, expires, err
}

// dateClaim returns the time in a claim. Its format is a NumericDate (RFC 7519, section 2): seconds since 1970, which
// may have a fraction.
func dateClaim(claims jwt.MapClaims, name string) (at time.Time, there bool, err error) {
	value, there := findClaim(claims, name)
	if !there {
		return time.Time{}, false, nil
	}
	number, ok := value.(json.Number)
	if !ok {
		return time.Time{}, true, invalid("the claim %s is not a number", name)
	}
	seconds, err := number.Float64()
	if err != nil || !(seconds >= 0 && seconds <= maxNumericDate) {
		return time.Time{}, true, invalid("the claim %s is not a valid date", name)
	}
	whole, fraction := math.Modf(seconds)
	return time.Unix(int64(whole), int64(fraction*1e9)).UTC(), true, nil
}

// readAuthentication sets how and when the user authenticated, from the claims acr, amr and auth_time, or those that the issuer
// has in their place. Values that a session cannot store are left out, because a login must not fail because of them.
//
// Supabase has the claim aal instead of acr. Its amr has objects such as {"method":"otp","timestamp":1640991600}, and the
// latest timestamp takes the place of auth_time.
func (l *Login) readAuthentication(claims jwt.MapClaims, from *Issuer) {
	for _, name := range [...]string{from.LevelClaim, "acr", "aal"} {
		if l.Level == "" {
			l.Level, _ = textClaim(claims, name, session.MaxLevelBytes)
		}
	}
	l.readAuthTime(claims, from.AuthTimeClaim)
	if l.AuthTime.IsZero() {
		l.readAuthTime(claims, "auth_time")
	}
	methods, there := findClaim(claims, from.MethodsClaim)
	if !there {
		methods = claims["amr"]
	}
	values, _ := methods.([]any)
	if one, ok := methods.(string); ok {
		values = []any{one} // some providers send a single value as a string
	}
	named := !l.AuthTime.IsZero()
	var amr []string
	for _, value := range values {
		if entry, ok := value.(map[string]any); ok {
			value = entry["method"]
			if !named {
				l.readAuthTime(entry, "timestamp")
			}
		}
		text, ok := value.(string)
		if _, err := session.JoinMethods([]string{text}); ok && err == nil && len(amr) < session.MaxMethods {
			amr = append(amr, text)
		}
	}
	l.Methods, _ = session.JoinMethods(amr)
}

// readAuthTime reads the date in a claim, and sets AuthTime if no call has read a later one, and Since if none has read an earlier
// one. The date may also be a text (RFC 3339) or have milliseconds, because code at the provider often copies it from elsewhere
// into a claim. Nobody logs in after the token is issued, so a later date counts as that time.
func (l *Login) readAuthTime(claims jwt.MapClaims, name string) {
	at, there, err := dateClaim(claims, name)
	value, _ := findClaim(claims, name)
	if text, ok := value.(string); ok {
		at, err = time.Parse(time.RFC3339, text)
	} else if number, ok := value.(json.Number); ok && err != nil {
		var millis int64
		millis, err = number.Int64()
		at = time.UnixMilli(millis).UTC()
	}
	if at.After(l.IssuedAt) {
		at = l.IssuedAt
	}
	if !there || err != nil || at.Unix() < 0 {
		return
	}
	if at.Unix() > 0 && at.Before(l.Since) { // Keycloak has sent 0 for an unknown time
		l.Since = at
	}
	if at.After(l.AuthTime) {
		l.AuthTime = at
	}
}

// textClaim reads an optional string claim. It must be valid UTF-8 without control characters and must not be longer
// than the given limit in bytes.
func textClaim(claims jwt.MapClaims, name string, limit int) (string, error) {
	value, _ := findClaim(claims, name)
	return claimText(value, name, limit)
}

// tenantClaim reads the optional claim with the tenant id. That may also be a number, or the only element of a list, as in
// Keycloak's claim organization. With the organization's ID or attributes, that claim is an object with an object for each alias.
func tenantClaim(claims jwt.MapClaims, name string) (string, error) {
	value, _ := findClaim(claims, name)
	if byAlias, ok := value.(map[string]any); ok {
		var aliases []any
		for alias, details := range byAlias {
			if _, ok := details.(map[string]any); !ok { // or {"id":"acme"} would put everybody into the tenant "id"
				return "", invalid("the claim %s is an object: name its field with the tenant, as in %s.id", name, name)
			}
			aliases = append(aliases, alias)
		}
		value = aliases
	}
	if list, ok := value.([]any); ok {
		if len(list) == 0 {
			return "", nil
		}
		if len(list) > 1 {
			return "", invalid("the claim %s must be one tenant, but lists %d: have the user choose one at the provider", name, len(list))
		}
		value = list[0]
	}
	if number, ok := value.(json.Number); ok {
		value = number.String()
	}
	return claimText(value, name, session.MaxTenantIDBytes)
}

// claimText is textClaim for the value of a claim, which is nil if the claim is missing.
func claimText(value any, name string, limit int) (string, error) {
	if value == nil {
		return "", nil
	}
	text, ok := value.(string)
	if !ok || len(text) > limit || strings.ContainsFunc(text, isUnprintable) {
		return "", invalid("the claim %s must be a string of at most %d bytes without control characters", name, limit)
	}
	return text, nil
}

// isUnprintable includes U+FFFD: the JSON decoder inserts it for invalid UTF-8, so two different subjects could become equal.
func isUnprintable(r rune) bool { return r < 0x20 || r >= 0x7f && r < 0xa0 || r == '\uFFFD' }

// hasType reports whether the header's typ is missing or one of the allowed types (RFC 8725, section 3.11). Tokens of
// other types were issued for other purposes.
func hasType(header map[string]any, allowed []string) bool {
	typ, there := header["typ"]
	if !there {
		return true
	}
	name, _ := typ.(string)
	return slices.Contains(allowed, strings.TrimPrefix(strings.ToLower(name), "application/"))
}

// StoredLogin returns the sid and the time of the login in an ID token that was verified before it was stored.
func (i Issuer) StoredLogin(idToken string, now time.Time) session.Auth {
	var l Login
	claims := jwt.MapClaims{}
	_, _, _ = jwt.NewParser(jwt.WithJSONNumber()).ParseUnverified(idToken, claims) // a missing token has no claims
	l.SID, _ = claims["sid"].(string)
	l.IssuedAt, _ = issueTime(claims, now)
	l.readAuthentication(claims, &i)
	return l.Auth()
}

// Auth returns what a session stores about the login.
func (l *Login) Auth() session.Auth {
	stored := session.Auth{Issuer: l.Issuer, Subject: l.Subject, SID: l.SID, Method: session.MethodJWT, Level: l.Level, Methods: l.Methods}
	if !l.AuthTime.IsZero() {
		stored.Time = session.FromStd(l.AuthTime)
	}
	return stored
}

// Proof returns what the session service compares with the user's logouts.
func (l *Login) Proof() session.Login {
	return session.Login{UserID: l.UserID, IssuedAt: session.FromStd(l.Since), Issuer: l.Issuer, Subject: l.Subject, SID: l.SID, TenantID: l.TenantID}
}
