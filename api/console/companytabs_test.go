package console

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

// tab is a tab of a browser in which somebody logs in at the provider.
type tab struct {
	*browser
	provider *provider
	asked    url.Values
}

func (b *browser) tab(t *testing.T, p *provider, next string) *tab {
	t.Helper()
	b.node.cluster.clock += time.Millisecond // logins that begin in the same millisecond have no order
	to, err := url.Parse(b.get("/login/sso?next=" + url.QueryEscape(next)).Header().Get("Location"))
	if err != nil || to.Query().Get("state") == "" {
		t.Fatalf("%s: %v", to, err)
	}
	return &tab{b, p, to.Query()}
}

// back returns from the provider with a code.
func (t *tab) back() *httptest.ResponseRecorder {
	t.provider.asked = t.asked
	return t.get(callbackPath + "?" + url.Values{"code": {"the-code"}, "state": {t.asked.Get("state")}}.Encode())
}

func staffProvider(t *testing.T) *provider {
	p := newProvider(t)
	p.claims = jwt.MapClaims{"groups": []string{"Help Desk"}}
	return p
}

func TestSSO_TabsLogInInAnyOrder(t *testing.T) {
	for _, order := range [][]int{{0}, {1}, {0, 1}, {1, 0}} {
		p := staffProvider(t)
		b := companyNode(t, p, nil).browser()
		pages := []string{"/sessions?user=ada", "/sessions?user=bob"}
		tabs := []*tab{b.tab(t, p, pages[0]), b.tab(t, p, pages[1])}
		for _, i := range order {
			if got := tabs[i].back(); got.Header().Get("Location") != pages[i] || b.who() != "support u1" {
				t.Errorf("%v: tab %d: %d %s; then %s", order, i, got.Code, got.Body, b.who())
			}
		}
	}
}

func TestSSO_HandlesRepeatedOrExpiredCallback(t *testing.T) {
	p := staffProvider(t)
	n := companyNode(t, p, nil)
	b := n.browser()
	first, late := b.tab(t, p, "/live"), b.tab(t, p, "/live")
	first.back()
	if page := b.get("/login?next=/live").Body.String(); !strings.Contains(page, `href="/live">Open the console`) {
		t.Errorf("a tab that shows the login page: %s", page)
	}
	if again := first.back(); again.Header().Get("Location") != "/sessions" || b.who() != "support u1" {
		t.Errorf("back to the provider after the login: %d %s; then %s", again.Code, again.Body, b.who())
	}
	n.cluster.clock += 2 * time.Hour
	got := late.back()
	if page := got.Body.String(); got.Code != http.StatusBadRequest || !strings.Contains(page, "be completed") || !strings.Contains(page, "Log in with") {
		t.Errorf("hours later: %d %s", got.Code, page)
	}
}

func TestSSO_ManyTabsKeepCookiesSmall(t *testing.T) {
	p := staffProvider(t)
	b := companyNode(t, p, nil).browser()
	b.cookies["__Host-holdfast-console-sso-x"] = strings.Repeat("x", 2000) // from before a change of the cluster key
	var tabs []*tab
	for i := range 20 {
		tabs = append(tabs, b.tab(t, p, fmt.Sprintf("/sessions?user=%d", i)))
	}
	b.tab(t, p, "/sessions?user="+strings.Repeat("x", 9000))
	size := 0
	for name, value := range b.cookies {
		size += len(name) + len(value)
	}
	if size > 5<<10 {
		t.Errorf("%d bytes in %d cookies", size, len(b.cookies))
	}
	for _, tab := range tabs[len(tabs)-5:] {
		if got := tab.back(); !strings.HasPrefix(got.Header().Get("Location"), "/sessions?user=") {
			t.Errorf("%d %s", got.Code, got.Body)
		}
	}
}

func TestLogout_WarnsThatProviderLoginRemains(t *testing.T) {
	p := staffProvider(t)
	b := companyNode(t, p, nil).browser()
	b.tab(t, p, "/live").back()
	page := b.get(b.ask("POST", "/logout", nil).Header().Get("Location")).Body.String()
	if want := "still be logged in at " + strings.TrimPrefix(p.URL, "http://"); !strings.Contains(page, "You are logged out.") || !strings.Contains(page, want) {
		t.Errorf("%q is missing: %s", want, page)
	}
}
