package access

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// inCompany runs a test with sessions of one user, whose confirmations are more than an interval late.
func inCompany(t *testing.T, sessions int, test func(c *company, cookies []string)) {
	synctest.Test(t, func(t *testing.T) {
		c := newCompany(t, 2)
		defer c.world.close()
		var cookies []string
		for range sessions {
			c.logIn(users[0], "wiki")
			cookies = append(cookies, c.visitors[len(c.visitors)-2].cookie)
		}
		time.Sleep(2*confirmInterval + clockSlack)
		test(c, cookies)
	})
}

// expect checks the status of a background request.
func (c *company) expect(want int, cookie string) {
	c.t.Helper()
	if got := c.request(nodeIDs[0], "GET", "http://wiki.example/auth/check?app=wiki", "", "Cookie", cookie).StatusCode; got != want {
		c.t.Fatalf("after %s, the check responds with %d, want %d", time.Since(c.began), got, want)
	}
}

// onTokens runs a hook for the requests to the token endpoint, and counts them.
func (c *company) onTokens(hook func(http.ResponseWriter) (responded bool)) *atomic.Int32 {
	count := new(atomic.Int32)
	c.provider.change(func() {
		c.provider.hook = func(w http.ResponseWriter, r *http.Request) bool {
			return strings.HasSuffix(r.URL.Path, "/token") && count.Add(1) > 0 && hook != nil && hook(w)
		}
	})
	return count
}

func failWith(status int, code, description, retryAfter string) func(http.ResponseWriter) bool {
	return func(w http.ResponseWriter) bool {
		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Retry-After", retryAfter)
		w.WriteHeader(status)
		fmt.Fprintf(w, `{"error":%q,"error_description":%q}`, code, description)
		return true
	}
}

func TestGrace_NeedsEvidence(t *testing.T) {
	tests := []struct {
		status            int
		code, description string
		want              int
	}{
		{500, "invalid_request", "", 401}, // Dex, for a deleted user
		{400, "unauthorized_client", "unable to parse refresh token", 401},
		{401, "unauthorized_client", "", 401},
		{401, "access_denied", "The user is blocked", 401},
		{404, "", "", 401},
		{200, "", "", 401},
		{401, "invalid_client", "", 200},
		{401, "unauthorized_client", "Invalid client or Invalid client credentials", 200},
		{401, "access_denied", "Unauthorized", 200},
		{429, "invalid_grant", "", 200},
		{504, "", "", 200},
	}
	for _, test := range tests {
		t.Run(fmt.Sprint(test), func(t *testing.T) {
			inCompany(t, 1, func(c *company, cookies []string) {
				c.onTokens(failWith(test.status, test.code, test.description, ""))
				c.expect(test.want, cookies[0])
				refreshes := c.onTokens(nil)
				time.Sleep(4 * confirmInterval)
				if c.expect(200, cookies[0]); refreshes.Load() != 1 {
					c.t.Error("the session has lost its refresh token")
				}
			})
		})
	}
}

func TestGrace_EndsForTheOnlyUser(t *testing.T) {
	inCompany(t, 1, func(c *company, cookies []string) {
		c.onTokens(failWith(502, "", "", ""))
		c.expect(200, cookies[0])
		refreshes := c.onTokens(failWith(400, "unauthorized_client", "", ""))
		for range 60 {
			time.Sleep(3 * time.Second)
			c.expect(401, cookies[0])
		}
		if got := refreshes.Load(); got != 2 {
			c.t.Errorf("a failed session has caused %d requests in three minutes", got)
		}
	})
}

func TestGrace_RefreshesAreBounded(t *testing.T) {
	for retryAfter, want := range map[string][2]int32{"": {30, 70}, "30": {3, 3}, "3600": {2, 2}} {
		inCompany(t, 6, func(c *company, cookies []string) {
			refreshes := c.onTokens(failWith(429, "", "", retryAfter))
			for began, i := time.Now(), 0; time.Since(began) < 70*time.Second; i++ {
				c.expect(200, cookies[i%len(cookies)])
				time.Sleep(200 * time.Millisecond)
			}
			if got := refreshes.Load(); got < want[0] || got > want[1] {
				c.t.Errorf("Retry-After %q: %d requests in 70 seconds, want %v", retryAfter, got, want)
			}
		})
	}
}

func TestGrace_LeaverWithManySessions(t *testing.T) {
	inCompany(t, 12, func(c *company, cookies []string) {
		refreshes := c.onTokens(failWith(400, "invalid_grant", "", ""))
		for _, cookie := range cookies {
			c.expect(401, cookie)
		}
		if got := refreshes.Load(); got != 8 {
			c.t.Errorf("the provider has rejected %d requests", got)
		}
	})
}

func TestGrace_SlowProviderIsNoLogout(t *testing.T) {
	inCompany(t, 2, func(c *company, cookies []string) {
		c.onTokens(func(http.ResponseWriter) bool { time.Sleep(7 * time.Second); return false })
		c.expect(504, cookies[0])
		c.expect(200, cookies[0])

		c.provider.change(func() { c.provider.outage = "hangs" })
		c.expect(200, cookies[1])
	})
}
