package console

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// link returns the path of a new link.
func (b *browser) link(key string) string {
	t := b.node.cluster.t
	t.Helper()
	got := b.ask("POST", "/login/links/", nil, "Authorization", "Bearer "+key)
	var link Link
	if err := json.Unmarshal(got.Body.Bytes(), &link); got.Code != http.StatusCreated || err != nil {
		t.Fatalf("%d %s", got.Code, got.Body)
	}
	u, err := url.Parse(link.URL)
	if err != nil || u.Host != "example.com" || u.Scheme != "http" || time.Until(link.ExpiresAt) > linkLife {
		t.Fatalf("%+v, %v", link, err)
	}
	return u.RequestURI()
}

// follow opens a link, and presses the button on its page.
func (b *browser) follow(link string) *httptest.ResponseRecorder {
	b.node.cluster.t.Helper()
	if page := b.get(link); page.Code != http.StatusOK || !strings.Contains(page.Body.String(), "Open the console") {
		b.node.cluster.t.Errorf("%d %s", page.Code, page.Body)
	}
	u, err := url.Parse(link)
	if err != nil {
		b.node.cluster.t.Fatal(err)
	}
	return b.ask("POST", "/login", u.Query())
}

func TestLinks_WorkOnceAndExpire(t *testing.T) {
	c := newCluster(t)
	key := c.key(auth.RoleSupport, "alice")
	n, other := c.node(nil), c.node(nil)
	link := n.browser().link(key)

	alice := other.browser()
	if preview := n.browser(); preview.get(link).Code != http.StatusOK || preview.who() != "Unauthorized" {
		t.Errorf("the preview of a chat is logged in as %s", preview.who())
	}
	if got := alice.follow(link); got.Code != http.StatusSeeOther || got.Header().Get("Location") != "/sessions" || alice.who() != "support alice" {
		t.Errorf("%d %s; then %s", got.Code, got.Body, alice.who())
	}
	if got := alice.follow(link); got.Code != http.StatusSeeOther {
		t.Errorf("the same browser again: %d", got.Code)
	}
	if got := alice.follow(alice.link(key) + "&next=/sessions/1"); got.Header().Get("Location") != "/sessions/1" {
		t.Errorf("a link to a page leads to %s", got.Header().Get("Location"))
	}
	if got := n.browser().follow(link); got.Code != http.StatusUnauthorized || !strings.Contains(got.Body.String(), "This link no longer works.") {
		t.Errorf("another browser: %d %s", got.Code, got.Body)
	}

	late, revoked := n.browser().link(key), n.browser().link(key)
	must.Do(t, auth.RevokeKey(c.keysFile, "alice"))
	must.Do(t, n.keys.Reload())
	if got := n.browser().follow(revoked); got.Code != http.StatusForbidden {
		t.Errorf("after its key was revoked: %d", got.Code)
	}
	c.clock = linkLife
	if got := other.browser().follow(late); got.Code != http.StatusUnauthorized {
		t.Errorf("after %s: %d", linkLife, got.Code)
	}
}

func TestLinks_RequireMajority(t *testing.T) {
	c := newCluster(t)
	key := c.key(auth.RoleOperator, "ada")
	n := c.node(nil)
	link := n.browser().link(key)
	c.loseMajority(true)
	if got := n.browser().follow(link); got.Code != http.StatusServiceUnavailable || !strings.Contains(got.Body.String(), "Log in with your key") {
		t.Errorf("%d %s", got.Code, got.Body)
	}
	got := n.browser().ask("POST", "/login/links/", nil, "Authorization", "Bearer "+key)
	if got.Code != http.StatusServiceUnavailable || !strings.Contains(got.Body.String(), `"code":"no_leader"`) || !strings.Contains(got.Body.String(), "http://example.com/login with your key") {
		t.Errorf("%d %s", got.Code, got.Body)
	}
	c.loseMajority(false)
	if got := n.browser().follow(link); got.Code != http.StatusSeeOther {
		t.Errorf("with a majority again: %d %s", got.Code, got.Body)
	}
}

func TestLinks_RequireStaffKey(t *testing.T) {
	c := newCluster(t)
	service := c.key(auth.RoleService, "web")
	n := c.node(nil)
	for authorization, want := range map[string]int{
		"": http.StatusUnauthorized, "Bearer hfo_x": http.StatusUnauthorized, "Basic " + service: http.StatusUnauthorized,
		"Bearer " + service: http.StatusForbidden,
	} {
		if got := n.browser().ask("POST", "/login/links/", nil, "Authorization", authorization); got.Code != want {
			t.Errorf("%.10s: %d %s", authorization, got.Code, got.Body)
		}
	}
}

func TestLinks_FullListDropsOldest(t *testing.T) {
	var list linkList
	now := time.UnixMilli(1_800_000_000_000)
	for i := range 2 * maxLinks {
		list.add(fmt.Sprint(i), storedLink{Until: now.UnixMilli() + int64(i) + 1}, now)
	}
	_, oldest := list.Links[fmt.Sprint(maxLinks-1)]
	_, newest := list.Links[fmt.Sprint(2*maxLinks-1)]
	if len(list.Links) != maxLinks || oldest || !newest {
		t.Errorf("%d links; oldest %t, newest %t", len(list.Links), oldest, newest)
	}
}
