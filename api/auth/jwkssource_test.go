package auth

import (
	"errors"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/session"
)

// rotating is an issuer whose keys a test replaces.
type rotating struct {
	*Logins
	kids      string // ids of the published keys; if it is empty, the issuer is down
	key       string // in testKeys
	delay     time.Duration
	downloads int
}

func openRotating(t *testing.T) *rotating {
	logins := must.Get(OpenLogins(LoginConfig{
		Issuers: []Issuer{{Issuer: testIssuer, Audiences: []string{testAudience}, JWKSURL: "https://issuer.example/jwks"}},
		Now:     func() time.Time { return testNow },
	}))(t)
	t.Cleanup(func() { logins.Close() })
	r := &rotating{Logins: logins, key: "rs"}
	r.client.Transport = responder(func(*http.Request) (int, string) {
		r.downloads++
		var keys []map[string]any
		for kid := range strings.FieldsSeq(r.kids) {
			keys = append(keys, jwk(kid, testKeys()[r.key], nil))
		}
		time.Sleep(r.delay)
		if keys == nil {
			return 502, ""
		}
		return 200, string(jwks(keys...))
	})
	return r
}

// login returns the response to a token with this key id: "ok", "401", or "503" with the seconds after which to try again.
func (r *rotating) login(t *testing.T, kid string) string {
	_, err := r.Verify(t.Context(), sign(t, jwt.SigningMethodRS256, map[string]any{"kid": kid}, goodClaims(), testKeys()[r.key]))
	switch rejected, _ := errors.AsType[*session.Error](err); session.CodeOf(err) {
	case "":
		return "ok"
	case session.CodeLoginInvalid:
		return "401"
	case session.CodeStaleNode:
		return "503 " + rejected.RetryAfter.String()
	}
	return err.Error()
}

// A stray token has a key id that the issuer does not know, for example that of another realm.
func TestJWKS_NewKeyNeverGets401(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := openRotating(t)
		for i, step := range []struct {
			after     time.Duration
			published string
			kid, want string
			downloads int
		}{
			{0, "a", "a", "ok", 1},
			{0, "a", "stray", "401", 2},
			{0, "a", "stray", "401", 2},
			{0, "a b", "b", "ok", 3}, // directly after the stray token
			{0, "a b", "stray2", "401", 4},
			{0, "a b", "stray3", "401", 5},
			{0, "a b c", "c", "503 10s", 5},
			{4 * time.Second, "a b c", "c", "503 6s", 5},
			{0, "a b c", "a", "ok", 5}, // known keys never wait
			{0, "a b c", "stray3", "401", 5},
			{6 * time.Second, "a b c", "c", "ok", 6},
			{0, "", "a", "ok", 6},
			{time.Minute, "", "d", "503 1s", 7},
			{0, "a b c d", "d", "ok", 8},
		} {
			time.Sleep(step.after)
			r.kids = step.published
			got := r.login(t, step.kid)
			if synctest.Wait(); got != step.want || r.downloads != step.downloads {
				t.Errorf("step %d, key %s: %s after %d downloads, want %s after %d", i+1, step.kid, got, r.downloads, step.want, step.downloads)
			}
		}
	})
}

func TestJWKS_QuietNodeDropsWithdrawnKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := openRotating(t)
		r.kids, r.delay = "old new", time.Second
		r.login(t, "old")
		for i, step := range []struct {
			published string
			quiet     time.Duration
			want      string
			downloads int
		}{
			{"old new", time.Hour, "ok", 4},
			{"", time.Hour, "ok", 61}, // the issuer is down
			{"new", refreshInterval, "401", 63},
		} {
			r.kids = step.published
			r.login(t, "new") // for the race detector: the source's lock orders this change before the next download
			time.Sleep(step.quiet + 2*r.delay)
			began := time.Now()
			got := r.login(t, "old")
			if got != step.want || got == "ok" && time.Since(began) > 0 || r.downloads != step.downloads {
				t.Errorf("step %d: %s after %s and %d downloads", i+1, got, time.Since(began), r.downloads)
			}
		}
	})
}

// The running download may have read the key set before the issuer published the new key.
func TestJWKS_LoginDuringDownloadWaitsForNext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := openRotating(t)
		r.kids, r.delay = "a", time.Second
		go r.login(t, "a")
		synctest.Wait()
		r.kids = "a b"
		if got := r.login(t, "b"); got != "ok" || r.downloads != 2 {
			t.Errorf("%s after %d downloads", got, r.downloads)
		}
	})
}

func TestJWKS_NewKeyMayReuseID(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := openRotating(t)
		r.kids = "a"
		for _, r.key = range []string{"rs", "ps"} {
			time.Sleep(recheckAfter)
			if got := r.login(t, "a"); got != "ok" {
				t.Errorf("with the key %s: %s", r.key, got)
			}
		}
		r.key = "rs" // an invalid signature does not start another download so soon
		if got := r.login(t, "a"); got != "401" || r.downloads != 2 {
			t.Errorf("%s after %d downloads", got, r.downloads)
		}
	})
}

func TestJWKS_UnknownKeyIDsCauseFewDownloads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := openRotating(t)
		r.kids = "a"
		for second := range 60 {
			for i := range 3 {
				r.login(t, strconv.Itoa(second*3+i))
			}
			time.Sleep(time.Second)
		}
		if r.downloads != downloadBurst+5 {
			t.Errorf("%d downloads in a minute", r.downloads)
		}
	})
}
