package console

import (
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestLogin_LastsUntilKeyIsRevoked(t *testing.T) {
	c := newCluster(t)
	operator, support := c.key(auth.RoleOperator, "ada"), c.key(auth.RoleSupport, "alice")
	n := c.node(nil)
	ada, alice := n.browser(), n.browser()
	if got := ada.who(); got != "Unauthorized" {
		t.Errorf("without a login: %s", got)
	}
	first := ada.ask("POST", "/login", url.Values{"key": {" " + operator + "\n"}, "next": {"/timeline?kind=election"}})
	if got := first.Header().Get("Location"); first.Code != http.StatusSeeOther || got != "/timeline?kind=election" {
		t.Errorf("%d, goes on to %s", first.Code, got)
	}
	if got := first.Header().Get("Set-Cookie"); !strings.HasPrefix(got, "holdfast-console-0000000000000abc=") || !strings.HasSuffix(got, "; Path=/; Max-Age=900; HttpOnly; SameSite=Strict") {
		t.Errorf("cookie: %s", got)
	}
	if got := alice.ask("POST", "/login", url.Values{"key": {support}}).Header().Get("Location"); got != "/sessions" {
		t.Errorf("support staff begin at %s", got)
	}
	if a, b := ada.who(), alice.who(); a != "operator ada" || b != "support alice" {
		t.Errorf("%q, %q", a, b)
	}
	if got := ada.get("/console/me/").Body.String(); !strings.HasPrefix(got, `{"staff":{"name":"ada","role":"operator","expires_at":"`) || !strings.HasSuffix(got, `},"node":"n1","version":"v1","cluster":"0000000000000abc"}`+"\n") {
		t.Error(got)
	}
	must.Do(t, auth.RevokeKey(c.keysFile, "ada"))
	must.Do(t, n.keys.Reload())
	if a, b := ada.who(), alice.who(); a != "Unauthorized" || b != "support alice" {
		t.Errorf("after ada's key was revoked: %q, %q", a, b)
	}
	if got := ada.get("/console/me/").Body.String(); got != `{"staff":null,"node":"n1","version":"","cluster":""}`+"\n" {
		t.Error(got)
	}
}

func TestLogin_HasIdleAndAbsoluteTimeouts(t *testing.T) {
	c := newCluster(t)
	key := c.key(auth.RoleOperator, "ada")
	n := c.node(nil)
	used, idle := n.browser(), n.browser()
	used.login(key)
	idle.login(key)
	for passed := 14 * time.Minute; passed < maxLife; passed += 14 * time.Minute {
		c.clock = passed
		if got := used.who(); got != "operator ada" {
			t.Fatalf("after %s: %s", passed, got)
		}
		if passed > idleLife && idle.who() != "Unauthorized" {
			t.Fatalf("an idle login lives after %s", passed)
		}
	}
	c.clock = maxLife
	if got := used.who(); got != "Unauthorized" {
		t.Errorf("after twelve hours: %s", got)
	}
}

func TestLogin_CannotBeginInTheFuture(t *testing.T) {
	c := newCluster(t)
	key := c.key(auth.RoleOperator, "ada")
	b := c.node(nil).browser()
	c.clock = 24 * time.Hour
	b.login(key)
	c.clock = 0
	if got := b.who(); got != "Unauthorized" {
		t.Errorf("got %s, want Unauthorized", got)
	}
}

func TestLogin_SurvivesClusterKeyRotationIfUsed(t *testing.T) {
	c := newCluster(t)
	key := c.key(auth.RoleOperator, "ada")
	keys := [][]byte{[]byte("old")}
	n := c.node(func(cfg *Config) { cfg.SealKeys = func() [][]byte { return keys } })
	used, unused := n.browser(), n.browser()
	used.login(key)
	unused.login(key)
	keys = [][]byte{[]byte("new"), []byte("old")}
	used.who()
	keys = keys[:1]
	if got := used.who(); got != "operator ada" {
		t.Errorf("after the old key was removed: %s", got)
	}
	if got := unused.who(); got != "Unauthorized" {
		t.Errorf("a login that was not used since: %s", got)
	}
}

// Browsers send a cookie to all ports of a host, and kubectl port-forward brings every console to 127.0.0.1.
func TestLogin_SeparatePerClusterOnOneHost(t *testing.T) {
	c := newCluster(t)
	key := c.key(auth.RoleOperator, "ada")
	id := uint64(0) // the node does not know its cluster yet
	staging := c.node(func(cfg *Config) { cfg.Cluster = func() uint64 { return id } })
	production := c.node(func(cfg *Config) {
		cfg.Cluster, cfg.SealKeys = func() uint64 { return 0xdef }, func() [][]byte { return [][]byte{[]byte("another")} }
	})
	b := staging.browser()
	b.login(key)
	id = 0xabc
	b.get("/console/me/")
	b.at(production).login(key)
	if first, second := b.who(), b.at(production).who(); first != "operator ada" || second != "operator ada" {
		t.Errorf("%s, %s", first, second)
	}
	b.ask("POST", "/logout", nil)
	if first, second := b.who(), b.at(production).who(); first != "Unauthorized" || second != "operator ada" {
		t.Errorf("after a logout from the first: %s, %s", first, second)
	}
}

func TestLogout_InvalidatesCookieOnEveryNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		key := c.key(auth.RoleOperator, "ada")
		first, second := c.node(nil), c.node(nil)
		ada, other := first.browser(), first.browser()
		ada.login(key)
		other.login(key)
		thief := ada.copied()
		if got := thief.at(second).who(); got != "operator ada" {
			t.Fatalf("on another node: %s", got)
		}
		if got := ada.ask("POST", "/logout", nil).Header().Get("Location"); got != "/login?ended" || len(ada.cookies) != 0 {
			t.Errorf("goes on to %s with %d cookies", got, len(ada.cookies))
		}
		synctest.Wait()
		if a, b := thief.who(), thief.at(second).who(); a != "Unauthorized" || b != "Unauthorized" {
			t.Errorf("after the logout: %s, %s", a, b)
		}
		if got := other.at(second).who(); got != "operator ada" {
			t.Errorf("another login with the same key: %s", got)
		}
		want := []string{"console.login operator ada", "console.login operator ada", "console.logout operator ada"}
		if got := c.recorded(); !slices.Equal(got, want) {
			t.Errorf("audit trail: %q", got)
		}
	})
}

func TestConsole_LoginAndLogoutWorkWithoutMajority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		key := c.key(auth.RoleOperator, "ada")
		n, other := c.node(nil), c.node(nil)
		before := n.browser()
		before.login(key)
		synctest.Wait()
		c.loseMajority(true)

		if got := before.who(); got != "operator ada" {
			t.Errorf("a login from before: %s", got)
		}
		during := n.browser()
		during.login(key)
		if got := during.who(); got != "operator ada" {
			t.Errorf("a new login: %s", got)
		}
		copied := before.copied()
		before.ask("POST", "/logout", nil)
		if got := copied.who(); got != "Unauthorized" {
			t.Errorf("after a logout on this node: %s", got)
		}
		time.Sleep(time.Hour / 10)
		if got := len(c.recorded()); got != 1 {
			t.Errorf("%d entries in the audit trail", got)
		}

		c.loseMajority(false)
		time.Sleep(2 * recordPause)
		synctest.Wait()
		if got := copied.at(other).who(); got != "Unauthorized" {
			t.Errorf("after the logout has reached the other nodes: %s", got)
		}
		want := []string{"console.login operator ada", "console.login operator ada", "console.logout operator ada"}
		if got := c.recorded(); !slices.Equal(got, want) {
			t.Errorf("audit trail: %q", got)
		}
	})
}

func TestLogout_WithoutMajoritySurvivesRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		key := c.key(auth.RoleOperator, "ada")
		file := filepath.Join(t.TempDir(), "console.json")
		start := func() *node { return c.node(func(cfg *Config) { cfg.PendingFile = file }) }
		n := start()
		c.loseMajority(true)
		ada := n.browser()
		ada.login(key)
		copied := ada.copied()
		ada.ask("POST", "/logout", nil)
		if text, err := os.ReadFile(file); err != nil || strings.Contains(string(text), key) || strings.Contains(string(text), copied.cookies["holdfast-console-0000000000000abc"]) {
			t.Errorf("the file has %s, %v", text, err)
		}
		must.Do(t, n.Close())
		n = start()
		if got := copied.at(n).who(); got != "Unauthorized" {
			t.Errorf("after a restart without a majority: %s", got)
		}
		c.loseMajority(false)
		time.Sleep(2 * recordPause)
		synctest.Wait()
		if got := copied.at(c.node(nil)).who(); got != "Unauthorized" {
			t.Errorf("on another node with a majority: %s", got)
		}
		if got, want := c.recorded(), []string{"console.login operator ada", "console.logout operator ada"}; !slices.Equal(got, want) {
			t.Errorf("audit trail: %q", got)
		}
		if _, err := os.Stat(file); !os.IsNotExist(err) {
			t.Errorf("the file is still there: %v", err)
		}
	})
}

func TestConsole_StartsWithDamagedPendingFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		key := c.key(auth.RoleOperator, "ada")
		file := filepath.Join(t.TempDir(), "console.json")
		must.Do(t, os.WriteFile(file, []byte(`[{"action":`), 0o600))
		n := c.node(func(cfg *Config) { cfg.PendingFile = file })
		n.browser().login(key)
		synctest.Wait()
		if got := c.recorded(); !slices.Equal(got, []string{"console.login operator ada"}) {
			t.Errorf("audit trail: %q", got)
		}
	})
}

func TestConsole_StreamEndsWithLogin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		key := c.key(auth.RoleOperator, "ada")
		n := c.node(nil)
		ada := n.browser()
		ada.login(key)
		ended := make(chan time.Duration)
		began := time.Now()
		go func() {
			ada.copied().get("/api/events/?follow")
			ended <- time.Since(began)
		}()
		time.Sleep(time.Hour)
		ada.ask("POST", "/logout", nil) // rejected: this browser was idle for too long
		select {
		case after := <-ended:
			t.Fatalf("the stream ended after %s", after)
		default:
		}
		must.Do(t, auth.RevokeKey(c.keysFile, "ada"))
		must.Do(t, n.keys.Reload())
		if after := <-ended; after > time.Hour+recheckInterval {
			t.Errorf("the stream ended after %s", after)
		}
	})
}

func TestConsole_RejectsCrossOriginRequests(t *testing.T) {
	c := newCluster(t)
	key := c.key(auth.RoleOperator, "ada")
	n := c.node(func(cfg *Config) { cfg.URL = "https://console.example.com" })
	ada := n.browser()
	ada.login(key)
	for _, test := range []struct {
		method string
		header []string
		want   int
	}{
		{"POST", []string{"Sec-Fetch-Site", "same-origin", "Origin", "null"}, http.StatusOK},
		{"POST", []string{"Sec-Fetch-Site", "cross-site", "Origin", "https://other.example"}, http.StatusForbidden},
		{"DELETE", []string{"Sec-Fetch-Site", "same-site", "Origin", "https://console.example.com:8443"}, http.StatusForbidden}, // another port
		{"POST", []string{"Origin", "https://other.example"}, http.StatusForbidden},                                             // an old browser
		{"POST", []string{"Origin", "https://console.example.com"}, http.StatusOK},                                              // through a proxy
		{"GET", []string{"Sec-Fetch-Site", "same-site"}, http.StatusForbidden},
		{"GET", []string{"Sec-Fetch-Site", "same-origin"}, http.StatusOK},
		{"GET", []string{"Sec-Fetch-Site", "none"}, http.StatusOK},
	} {
		if got := ada.ask(test.method, "/api/sessions/by-id/x/", nil, test.header...); got.Code != test.want {
			t.Errorf("%s %v: %d %s", test.method, test.header, got.Code, got.Body)
		}
	}
	got := ada.ask("POST", "/api/sessions/by-id/x/", nil, "Origin", "http://other.example:8080")
	if !strings.Contains(got.Body.String(), `(Origin \"http://other.example:8080\", Host \"`) {
		t.Errorf("the rejection doesn't name the headers: %s", got.Body)
	}
}

func TestLogin_CookieIsSecureWithHTTPS(t *testing.T) {
	c := newCluster(t)
	key := c.key(auth.RoleOperator, "ada")
	n := c.node(func(cfg *Config) { cfg.URL = "https://console.example.com" })
	got := n.browser().ask("POST", "/login", url.Values{"key": {key}}).Header().Get("Set-Cookie")
	if !strings.HasPrefix(got, "__Host-holdfast-console=") || !strings.Contains(got, "; Secure") {
		t.Error(got)
	}
}

func TestLogin_FailureSaysWhatToDo(t *testing.T) {
	c := newCluster(t)
	c.key(auth.RoleOperator, "ada")
	service := c.key(auth.RoleService, "web")
	n := c.node(nil)
	for _, test := range []struct {
		key    string
		status int
		says   string
	}{
		{"", http.StatusBadRequest, "The key is missing."},
		{"hfo_" + strings.Repeat("A", 43), http.StatusUnauthorized, "This node does not know the key."},
		{"hfs_x.y", http.StatusUnauthorized, "This is a session token"},
		{service, http.StatusForbidden, "holdfast keys create --role support"},
		{strings.Repeat("A", maxFormBytes), http.StatusBadRequest, "Paste only the key."},
	} {
		got := n.browser().ask("POST", "/login", url.Values{"key": {test.key}})
		if got.Code != test.status || !strings.Contains(got.Body.String(), test.says) || !strings.Contains(got.Body.String(), `action="/login"`) || got.Header().Get("Set-Cookie") != "" {
			t.Errorf("%.10q: %d %s", test.key, got.Code, got.Body)
		}
		if test.key != "" && strings.Contains(got.Body.String(), test.key) {
			t.Errorf("%.10q: the page contains the key", test.key)
		}
	}
}

func TestLogin_FailuresAreRateLimitedAndAudited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t)
		key := c.key(auth.RoleOperator, "ada")
		n := c.node(nil)
		statuses := make(map[int]int)
		for range 100 {
			statuses[n.browser().ask("POST", "/login", url.Values{"key": {"hfo_guessed"}}).Code]++
		}
		if statuses[http.StatusUnauthorized] != 10 || statuses[http.StatusTooManyRequests] != 90 {
			t.Errorf("%v", statuses)
		}
		n.browser().login(key) // a valid key is never limited
		synctest.Wait()
		want := append(slices.Repeat([]string{"console.login   key_invalid"}, 5), "console.login operator ada")
		if got := c.recorded(); !slices.Equal(got, want) {
			t.Errorf("audit trail: %q", got)
		}
	})
}

func TestLogin_RedirectsOnlyToConsolePages(t *testing.T) {
	for asked, want := range map[string]string{
		"": "/", "/": "/", "/live": "/live", "/sessions?user=ada": "/sessions?user=ada", "/sessions/hfs_1": "/sessions/hfs_1",
		"https://other.example/live": "/", "//other.example/live": "/", `/\other.example`: "/", "/sessions/../x": "/", "live": "/",
		"/login": "/", "/sessions/a/b": "/", "javascript:alert(1)": "/", "%": "/",
	} {
		if got := nextPage(asked); got != want {
			t.Errorf("%q: goes on to %q, want %q", asked, got, want)
		}
	}
}

func TestLogout_FullListEndsOldLogins(t *testing.T) {
	var list endedList
	now := time.UnixMilli(1_800_000_000_000)
	begun := func(i int) endedLogin {
		return endedLogin{string(rune('a'+i%26)) + time.Duration(i).String(), now.UnixMilli() + int64(i)}
	}
	has := func(l endedLogin) bool { return list.has(&login{ID: l.ID, Begun: l.Begun}) }
	for i := range maxEnded + 1 {
		list.add(begun(i), now)
	}
	if len(list.Logins) > maxEnded/2+1 {
		t.Errorf("the document still has %d logouts", len(list.Logins))
	}
	for i := range maxEnded + 1 {
		if !has(begun(i)) {
			t.Fatalf("logout %d is forgotten", i)
		}
	}
	if later := begun(maxEnded + 2); has(later) {
		t.Error("a later login has ended")
	}
	list.add(endedLogin{"next", now.Add(maxLife).UnixMilli()}, now.Add(maxLife+time.Minute))
	if len(list.Logins) != 1 {
		t.Errorf("%d logouts are kept for longer than a login lives", len(list.Logins)-1)
	}
}
