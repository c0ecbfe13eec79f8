package frameworks

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/internal/must"
	"github.com/holdfastdb/holdfast/client/internal/nodes"
)

const (
	sharedDjango = "Django with SHARED_SESSIONS"
	aNode        = "A node"
	checkPath    = "/auth/check?app=shop"
	protectedApp = "shop.example" // the host behind forward authentication
	actingCookie = "__Host-holdfast-acting"
	evilOrigin   = "https://evil.example"

	withoutTokenProxy = "/alone/withoutTokenProxy"
)

// homes has a page of each shop that follows the cookie of an impersonation. The other shops need the frontend's page.
var homes = map[string]string{"Express": "/me", "node:http": "/alone/visit", "Hono": "/me", "Next.js": "/home", sharedDjango: "/me"}

// socketWarnings has the setting that a shop's log must name after another origin's socket.
var socketWarnings = map[string]string{"node:http": "trustedOrigins", "Flask": "trusted_origins", "Go": "Origins"}

// The headers by which a browser tells a page load from a script's request.
var (
	navigation = []string{"Sec-Fetch-Site: same-origin", "Sec-Fetch-Mode: navigate", "Sec-Fetch-Dest: document", "Accept: text/html,*/*"}
	background = []string{"Sec-Fetch-Site: same-origin", "Sec-Fetch-Mode: cors", "Sec-Fetch-Dest: empty"}
)

// table has what all cells share. A shop starts when a cell first needs it, so that -run can select a few cells cheaply.
type table struct {
	cluster *nodes.Cluster
	hf      *holdfast.Client
	shops   map[string]func() *shop
}

func newTable(t *testing.T) *table {
	cluster := nodes.Start(t, "--trusted-origins", trustedOrigin, "--trusted-proxies", "127.0.0.0/8", "--auth-apps", "shop=https://"+protectedApp)
	node := cluster.Nodes[0].URL // everybody uses one node, so that a strong read makes a write visible to all
	hf := must.Get(holdfast.New(holdfast.Config{Addresses: []string{node}, Key: cluster.Key}))(t)
	t.Cleanup(hf.Close)
	provider := httptest.NewServer(http.NotFoundHandler()) // a logout works without it
	t.Cleanup(provider.Close)

	tab := &table{cluster, hf, map[string]func() *shop{}}
	add := func(f framework, env ...string) {
		f.cookie = "__Host-holdfast"
		tab.shops[f.name] = sync.OnceValue(func() *shop {
			s := &shop{framework: f, cluster: cluster, hf: hf, url: node}
			if f.command == nil {
				return s
			}
			settings := usualSettings()
			settings.Timeout, s.dir = 5, t.TempDir()
			return s.another(t, settings, append(env, "HOLDFAST_ADDR="+node, "ISSUER="+provider.URL)...)
		})
	}
	for _, f := range frameworks {
		if add(f); f.name == "Django" {
			f.name = sharedDjango
			add(f, "SHARED_SESSIONS=1")
		}
	}
	add(framework{name: "node:http", command: tool("node", "node-http.js")})
	add(framework{name: aNode})
	return tab
}

// TestSafeguards_HoldAtEveryEntryPoint runs each cell of the table in entries_test.go, as SAFEGUARD/SHOP/ENTRY.
func TestSafeguards_HoldAtEveryEntryPoint(t *testing.T) {
	t.Parallel()
	tab := newTable(t)
	for name, run := range map[safeguard]func(cell){
		otherWrite: cell.otherOriginsWrite, otherSocket: cell.otherOriginsSocket, private: cell.isPrivate,
		endedActing: cell.endedImpersonation, staffReturn: cell.staffReturns,
	} {
		t.Run(string(name), func(t *testing.T) {
			tab.eachCell(t, name, func(c cell) { c.t.Parallel(); run(c) })
		})
	}
	t.Run("LogoutAtABackend", func(t *testing.T) {
		for _, name := range []string{"Django", "FastAPI", "Flask", "Go"} {
			t.Run(name, func(t *testing.T) { cell{tab, entry{shop: name}, t}.logoutEndsTheFirstCookiesSession() })
		}
	})
	t.Run("EndImpersonationTwice", func(t *testing.T) {
		for _, name := range []string{"Express", "Hono", "Next.js", "Django", sharedDjango, "FastAPI", "Flask", "Go"} {
			t.Run(name, cell{tab, entry{shop: name, path: "/end-impersonation", write: http.MethodPost}, t}.endsTwice)
		}
		for _, name := range []string{"Express", "Next.js"} {
			route := entry{shop: name, path: "/api/session?impersonation", write: http.MethodDelete}
			t.Run(name+" for the hook", cell{tab, route, t}.endsTwice)
		}
	})
	t.Run(string(outage503), func(t *testing.T) { // last, because the cluster doesn't come back
		isDown := make(chan struct{})
		defer close(isDown)
		tab.eachCell(t, outage503, func(c cell) { c.outage(isDown) })
		tab.loseMajority(t)
	})
}

// cell is one safeguard at one entry point.
type cell struct {
	*table
	entry
	t *testing.T
}

func (tab *table) eachCell(t *testing.T, column safeguard, run func(cell)) {
	for _, e := range entries() {
		if e.except[column] == "" {
			t.Run(e.shop+"/"+strings.ReplaceAll(e.name, "/", " "), func(t *testing.T) { run(cell{tab, e, t}) })
		}
	}
}

// newUser returns a user whom the shop knows.
func (c cell) newUser() string {
	user := newUser()
	if strings.HasPrefix(c.shop, "Django") {
		c.shops[c.shop]().loggedIn(c.t, user) // adds the row to its database
	}
	return user
}

// loggedIn returns a browser whose login satisfies every guard, and its user.
func (c cell) loggedIn() (*browser, string) {
	b, user := c.shops[c.shop]().browser(c.t), c.newUser()
	auth := &holdfast.Auth{Time: time.Now().Add(-time.Minute), Level: "aal2"}
	login := holdfast.NewSession{UserID: user, App: "shop", Auth: auth, WritableKeys: []string{"theme"}}
	b.cookies[b.shop.cookie] = must.Get(c.hf.Create(c.t.Context(), login))(c.t).Token
	if c.path == withoutTokenProxy {
		b.get("/alone/tokenAuth").wantUser(user) // sets the cookie with the JWT
	}
	return b, user
}

func (c cell) request(b *browser, method string, headers ...string) *http.Request {
	if c.path == checkPath {
		asked := []string{"X-Forwarded-Method: " + method, "X-Forwarded-Host: " + protectedApp, "X-Forwarded-Uri: /", "X-Forwarded-Proto: https"}
		return b.request(http.MethodGet, c.path, nil, slices.Concat(asked, headers)...)
	}
	if method == http.MethodGet {
		return b.request(method, c.path, nil, headers...)
	}
	return b.request(method, c.path, []byte("{}"), headers...)
}

func (c cell) send(b *browser, method string, headers ...string) *response {
	c.t.Helper()
	return b.receive(transport.RoundTrip(c.request(b, method, headers...)))
}

func (c cell) ownOrigin() string {
	if c.path == checkPath {
		return "Origin: https://" + protectedApp
	}
	return "Origin: " + c.shops[c.shop]().url
}

func (c cell) openSocket(b *browser, headers ...string) *response {
	c.t.Helper()
	if c.open != nil {
		return c.open(b, c.path, headers)
	}
	return c.send(b, http.MethodGet, slices.Concat(handshake, headers)...)
}

// save sends a write from the application's own page. At a socket's entry point, the page reconnects.
func (c cell) save(b *browser) *response {
	c.t.Helper()
	if c.open != nil {
		return c.openSocket(b, c.ownOrigin())
	}
	return c.send(b, c.write, append([]string{c.ownOrigin()}, background...)...)
}

// ranAs reports whether a request has got a user's session. If the entry point hides the user, any session counts.
func (c cell) ranAs(r *response, user string) bool {
	if c.hidesUser {
		return r.StatusCode < 300 || r.StatusCode == http.StatusSeeOther && c.except[endedActing] != ""
	}
	var shown struct {
		UserID  string `json:"user_id"`
		Session struct {
			UserID string `json:"user_id"`
		}
	}
	_ = json.Unmarshal([]byte(r.text), &shown) // error pages may be text
	return cmp.Or(r.User, shown.UserID, shown.Session.UserID, r.Header.Get("X-Auth-Request-User")) == user
}

func (c cell) wantSession(r *response, user, what string) *response {
	c.t.Helper()
	if !c.ranAs(r, user) {
		r.failf("%s didn't get the session", what)
	}
	return r
}

func (c cell) wantNoSession(r *response, user, what string) *response {
	c.t.Helper()
	if c.ranAs(r, user) {
		r.failf("%s got the session of %s", what, user)
	}
	return r
}

func (c cell) otherOriginsWrite() {
	b, user := c.loggedIn()
	for _, headers := range [][]string{
		{"Origin: " + evilOrigin, "Sec-Fetch-Site: cross-site"},
		{"Origin: " + evilOrigin, "Sec-Fetch-Site: same-site"},
		{"Origin: " + evilOrigin},
		{"Origin: null"},
	} {
		c.send(b, c.write, append(headers, "X-CSRFToken: ")...).want(c.rejectsAs).wantNoCookie() // such a page doesn't know the token
	}
	if session, err := c.hf.Session(b.token()).Get(c.t.Context(), holdfast.Strong()); err != nil || session.Version != 1 {
		c.t.Fatalf("a rejected write has changed the session: %v, %v", session, err)
	}
	if c.read != "" {
		link := slices.Concat(navigation, []string{"Sec-Fetch-Site: cross-site"})
		c.wantSession(c.send(b, c.read, link...), user, "a link from another site")
	}
	for _, headers := range [][]string{
		{c.ownOrigin(), "Sec-Fetch-Site: same-origin"},
		{c.ownOrigin()},
		{"Origin: " + trustedOrigin, "Sec-Fetch-Site: same-site"},
	} {
		b, user := c.loggedIn()
		c.wantSession(c.send(b, c.write, headers...), user, fmt.Sprint("a write with ", headers))
	}
}

func (c cell) otherOriginsSocket() {
	b, user := c.loggedIn()
	for _, headers := range [][]string{{"Origin: " + evilOrigin}, {"Origin: " + evilOrigin, "Sec-Fetch-Site: same-site"}, {"Origin: null"}} {
		c.wantNoSession(c.openSocket(b, headers...), user, fmt.Sprint("a socket with ", headers))
	}
	for _, origin := range []string{c.ownOrigin(), "Origin: " + trustedOrigin} {
		c.wantSession(c.openSocket(b, origin), user, "a socket with "+origin)
	}
	if setting := socketWarnings[c.shop]; setting != "" && c.open != nil {
		b.shop.wantWarning(c.t, setting)
	}
}

func (c cell) isPrivate() {
	b, user := c.loggedIn()
	for range 2 { // the first response may be private only because it sets a cookie
		r := c.wantSession(c.send(b, cmp.Or(c.read, c.write)), user, "the request")
		isShared := r.lists("Cache-Control", "s-maxage") || r.lists("Cache-Control", "public")
		if isShared || !r.lists("Cache-Control", "private") && !r.lists("Cache-Control", "no-store") {
			r.failf("want a response that no CDN shares")
		}
		if c.read == "" {
			break // a write may have ended the session
		}
	}
}

// acting is a staff member's browser in which an Express frontend has begun an impersonation.
type acting struct {
	*browser
	staff string
	began *response
}

func (c cell) impersonate() acting {
	b, staff := c.loggedIn()
	front := b.at(c.shops["Express"]())
	began := front.post("/impersonate", body{"user": c.newUser()}).want(200)
	return acting{front.at(b.shop), staff, began}
}

// ended returns a browser whose impersonation has ended. Clients can't tell a revoked session from an expired one.
func (c cell) ended() acting {
	a := c.impersonate()
	must.Do(c.t, c.hf.Session(a.cookies[actingCookie]).Revoke(c.t.Context()))
	c.wantEnded(a.cookies[actingCookie], "the impersonation")
	return a
}

func (c cell) wantEnded(token, what string) {
	c.t.Helper()
	if _, err := c.hf.Session(token).Get(c.t.Context(), holdfast.Strong()); !errors.Is(err, holdfast.ErrSessionInvalid) {
		c.t.Fatalf("%s hasn't ended: %v", what, err)
	}
}

// age deletes those of a response's cookies that have expired some time after it.
func (b *browser) age(r *response, by time.Duration) {
	for _, each := range r.Cookies() {
		if each.MaxAge > 0 && time.Duration(each.MaxAge)*time.Second <= by {
			delete(b.cookies, each.Name)
		}
	}
}

func (c cell) endedImpersonation() {
	if !c.hidesUser {
		a := c.impersonate()
		c.wantNoSession(c.save(a.browser), a.staff, "a write during the impersonation")
	}

	a := c.ended()
	a.age(a.began, 12*time.Hour)
	first := c.wantNoSession(c.save(a.browser), a.staff, "a write after the time limit")
	a.age(first, 5*time.Second)
	c.wantNoSession(c.save(a.browser), a.staff, "the second click")

	a = c.ended()
	if c.read != "" && c.open == nil && c.write != http.MethodPatch { // SessionProvider replaces the page after its GET
		c.send(a.browser, c.read, background...)
	}
	if c.shop != aNode && c.shop != "node:http" {
		a.get("/me", background...).want(200)
	}
	c.wantNoSession(c.save(a.browser), a.staff, "a write after a background GET")
	if c.except[otherSocket] == "" {
		c.wantNoSession(c.openSocket(a.browser, c.ownOrigin()), a.staff, "a socket that reconnects")
	}
}

func (c cell) staffReturns() {
	if c.read != "" && c.open == nil {
		a := c.ended()
		c.wantSession(c.send(a.browser, c.read, navigation...), a.staff, "a page load")
	}
	a := c.ended()
	switch old := a.cookies[actingCookie]; {
	case c.write == "":
		return
	case c.except[endedActing] != "":
		if r := c.wantSession(c.save(a.browser), a.staff, "the write"); a.cookies[actingCookie] == old {
			r.failf("want the ended impersonation's cookie deleted or replaced")
		}
		return
	}

	home := &browser{c.t, a.shop, a.cookies} // shares the cookies
	if homes[c.shop] == "" {
		home.shop = c.shops["Express"]()
	}
	if c.shop == "Next.js" && !c.appRouter {
		home.get("/api/alone/withRequest", navigation...).wantUser(a.staff)
	} else if r := home.get(homes[home.shop.name], navigation...).want(200); !strings.Contains(r.text, a.staff) {
		r.failf("want the staff member's page")
	}
	r := c.save(a.browser)
	if c.appRouter && !c.ranAs(r, a.staff) { // the rejected write leaves the cookie for ten seconds
		a.age(r, 10*time.Second)
		r = c.save(a.browser)
	}
	c.wantSession(r, a.staff, "a write after a page load")
}

// A backend that doesn't follow an impersonation gives its writes no session, but a logout must still be one.
func (c cell) logoutEndsTheFirstCookiesSession() {
	a := c.impersonate()
	own := a.token()
	a.post("/logout", nil, c.ownOrigin()).want(200)
	c.wantEnded(own, "the staff member's session")
}

// endsTwice repeats "stop impersonating", which must never log the staff member out.
func (c cell) endsTwice(t *testing.T) {
	c.t = t
	stop := func(b *browser) {
		if r := c.save(b); r.StatusCode >= 300 {
			r.failf("want a success")
		}
	}
	a := c.impersonate()
	token, overlapping := a.cookies[actingCookie], a.copy()
	stop(a.browser)
	c.wantEnded(token, "the impersonation")
	stop(a.browser)   // a second click after the response
	stop(overlapping) // one before the response, or a retry after it was lost
	for _, b := range []*browser{a.browser, overlapping} {
		if homes[c.shop] != "" && b.cookies[actingCookie] != "" {
			t.Error("the impersonation's cookie is still there")
		}
		b.get("/account").wantUser(a.staff)
	}
}

// outage prepares its requests, and returns to the caller at t.Parallel. All cells then send theirs during the same outage.
func (c cell) outage(isDown <-chan struct{}) {
	b, _ := c.loggedIn()
	var responses []func() *response
	start := func(when <-chan struct{}, request *http.Request) <-chan struct{} {
		var got *http.Response
		var err error
		done := make(chan struct{})
		go func() { defer close(done); <-when; got, err = transport.RoundTrip(request) }()
		responses = append(responses, func() *response { <-done; return b.receive(got, err) })
		return done
	}
	for _, method := range []string{c.read, c.write} {
		if method != "" {
			start(isDown, c.request(b, method))
		}
	}
	if c.hasHandler { // the guard passes, and the outage begins in its handler
		now, arrived := make(chan struct{}), make(chan struct{})
		close(now)
		gate := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { close(arrived); <-isDown }))
		c.t.Cleanup(gate.Close)
		select {
		case <-arrived:
		case <-start(now, c.request(b, c.write, "X-Gate: "+gate.URL)):
		}
	}
	c.t.Parallel()
	for _, await := range responses {
		if r := await().want(503).wantNoCookie(); r.Header.Get("Retry-After") == "" {
			r.failf("want the header Retry-After")
		}
	}
}

// loseMajority kills all nodes but the one in use, and waits until that one has stopped serving reads.
func (tab *table) loseMajority(t *testing.T) {
	b := tab.shops[aNode]().browser(t)
	b.cookies[b.shop.cookie] = must.Get(tab.hf.Create(t.Context(), holdfast.NewSession{}))(t).Token
	for _, n := range tab.cluster.Nodes[1:] {
		n.Kill()
	}
	nodes.Await(t, "the outage", func() error {
		if r := b.get("/api/sessions/current/"); r.StatusCode != http.StatusServiceUnavailable {
			return fmt.Errorf("a read gets status %d", r.StatusCode)
		}
		return nil
	})
}
