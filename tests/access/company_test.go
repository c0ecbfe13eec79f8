package access

import (
	"bufio"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/holdfastdb/holdfast/api/sso/devprovider"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

const (
	confirmInterval = 20 * time.Second
	// confirmSlack is how long a request may wait for a confirmation.
	confirmSlack = 6 * time.Second
)

// company is a history whose users log in at a provider. Only the group staff is allowed. No outage outlasts the grace period.
type company struct {
	*history
	provider *provider
	people   map[string]*person
	visitors []*visitor
	shaky    time.Time // when an outage last began or ended
	outcomes map[string]int
}

type person struct {
	groups  []string
	left    map[string]time.Time // when the person last left a group
	revoked time.Time
}

// visitor has a session of one application, or a bearer token for it.
type visitor struct {
	user, app, cookie, bearer string
	groups                    []string // at the login
	since                     time.Time
	sentAway                  bool // a working provider has stopped confirming the session
}

func TestAccess_RemovalsAtTheProvider(t *testing.T) {
	outcomes := make(map[string]int)
	for seed := *firstSeed; seed < *firstSeed+max(*histories/2, 1); seed++ {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newCompany(t, seed)
				defer c.world.close()
				c.outcomes = outcomes
				for range stepsPerHistory {
					c.step()
				}
			})
		})
	}
	if len(outcomes) < 4 {
		t.Errorf("cookies and bearer tokens weren't both admitted and rejected: %v", outcomes)
	}
}

func newCompany(t *testing.T, seed uint64) *company {
	c := &company{people: make(map[string]*person), provider: &provider{likeDex: seed%2 == 1, owners: make(map[string]string), newest: make(map[string]string)}}
	c.history = newHistory(t, seed, func(w *world) {
		c.provider.Provider, w.sso = devprovider.New("https://sso.example", w.provider), c.provider
		w.flags = append(w.flags, "--auth-oidc-issuer", "https://sso.example", "--auth-oidc-client-id", "holdfast", "--auth-user-prefix", "sso|", "--jwt-user-prefix", "id|",
			"--auth-path-prefix", "/sso", "--auth-allow", "staff", "--auth-groups", "admins", "--auth-confirm-interval", confirmInterval.String(),
			"--auth-bearer-audiences", "wiki=wiki-api,blog=blog-api", "--max-sessions-per-user", "0")
	})
	c.settle()
	for _, user := range users {
		c.people[user] = &person{left: make(map[string]time.Time)}
		c.setGroups(user, []string{"staff", "admins"})
	}
	return c
}

func (c *company) step() {
	user, down := pick(c.history, users), c.provider.outage != ""
	switch n := c.chance.IntN(100); {
	case n < 12 && !down && slices.Contains(c.people[user].groups, "staff"):
		c.logIn(user, pick(c.history, []string{"wiki", "blog"}))
	case n >= 12 && n < 18:
		c.setGroups(user, pick(c.history, [][]string{nil, {"admins"}, {"staff"}, {"staff", "admins"}, {"staff", "admins"}}))
	case n == 18:
		c.logf("%s is logged out", user)
		c.await("the logout", func() bool {
			return c.request(c.connectedNode(), "POST", "http://n/api/sessions/invalidate-all/", `{"user_id":"sso|`+user+`"}`,
				"Authorization", "Bearer "+c.observer.text, "Content-Type", "application/json").StatusCode == http.StatusOK
		})
		c.people[user].revoked = time.Now()
		time.Sleep(2 * clockSlack)
	case n == 19:
		id := pick(c.history, nodeIDs)
		c.logf("%s restarts", id)
		c.world.stop(id)
		c.world.start(id)
		c.settle()
	case n >= 20 && n < 22 && !down, n >= 20 && n < 28 && down:
		outage := pick(c.history, outages)
		if down {
			outage = ""
		}
		c.logf("the provider's outage is %q", outage)
		c.provider.change(func() { c.provider.outage = outage })
		c.shaky = time.Now()
	case n >= 28 && n < 40:
		time.Sleep(time.Duration(c.chance.Int64N(int64(confirmInterval * 3 / 2))))
	case len(c.visitors) > 0:
		c.visit(pick(c.history, recent(c.visitors, 8)))
	}
}

// setGroups changes a user at the provider. Nil removes the user.
func (c *company) setGroups(user string, groups []string) {
	c.logf("%s has the groups %v", user, groups)
	p := c.people[user]
	for _, group := range filter(p.groups, func(group string) bool { return !slices.Contains(groups, group) }) {
		p.left[group] = time.Now()
	}
	p.groups = groups
	c.provider.change(func() {
		if c.provider.Users[user] = (jwt.MapClaims{"groups": groups, "preferred_username": user}); groups == nil {
			delete(c.provider.Users, user)
		}
	})
}

// request sends a request to a node, as a proxy would.
func (c *company) request(node, method, target, body string, headers ...string) *http.Response {
	r := must.Get(http.NewRequest(method, target, strings.NewReader(body)))(c.t)
	r.Header = http.Header{"X-Forwarded-Method": {"GET"}, "X-Forwarded-Uri": {"/"}}
	for pair := range slices.Chunk(headers, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	conn := must.Get(c.world.dial(node, "http-addr"))(c.t)
	defer conn.Close()
	must.Do(c.t, r.Write(conn))
	return must.Get(http.ReadResponse(bufio.NewReader(conn), r))(c.t)
}

// logIn adds a visitor with a session, and one with a bearer token.
func (c *company) logIn(user, app string) {
	c.logf("%s logs in to %s", user, app)
	first := func(r *http.Response) string {
		if len(r.Cookies()) == 0 || r.StatusCode != http.StatusSeeOther {
			c.fatalf("%s responds with %s", r.Request.URL.Path, r.Status)
		}
		cookies := filter(r.Cookies(), func(cookie *http.Cookie) bool { return cookie.Value != "" })
		return cookies[0].Name + "=" + cookies[0].Value
	}
	begun := c.request(c.connectedNode(), "GET", "http://"+app+".example/sso/login", "")
	attempt := first(begun)
	back := must.Get(c.provider.RoundTrip(must.Get(http.NewRequest("GET", begun.Header.Get("Location")+"&user="+user, nil))(c.t)))(c.t)
	session := visitor{user: user, app: app, groups: c.people[user].groups, since: time.Now()}
	script := session
	session.cookie = first(c.request(c.connectedNode(), "GET", back.Header.Get("Location"), "", "Cookie", attempt))
	script.bearer = c.provider.Sign(jwt.MapClaims{"sub": user, "aud": app + "-api", "groups": script.groups, "preferred_username": user})
	c.visitors = append(c.visitors, &session, &session, &session, &script)
	time.Sleep(replicationLag)
}

func (c *company) visit(v *visitor) {
	app, group, page, node := v.app, pick(c.history, []string{"staff", "staff", "admins"}), c.oneIn(2), c.connectedNode()
	if c.oneIn(8) {
		app = pick(c.history, []string{"wiki", "blog"})
	}
	headers := []string{"Cookie", v.cookie, "Authorization", "Bearer " + v.bearer, "Accept", map[bool]string{true: "text/html"}[page]}
	want := min(onlyIf(app == v.app), c.judge(v, group, page))
	// Each proxy passes on the visitor's copies of the others' headers. Here, they name the application that the session is for.
	dialect := pick(c.history, []string{"", "&proxy=ingress-nginx", "&proxy=envoy&uri=/?app=" + v.app + "&groups=staff"})
	forwarded, original := v.app, v.app
	switch dialect {
	case "":
		forwarded = app
	case "&proxy=ingress-nginx":
		original = app
	}
	headers = append(headers, "X-Forwarded-Host", forwarded+".example", "X-Original-Url", "http://"+original+".example/", "X-Original-Method", "GET")
	got := c.request(node, "GET", "http://"+app+".example/auth/check?bearer=allow&app="+app+"&groups="+group+dialect, "", headers...)
	admitted := got.StatusCode == http.StatusOK
	c.logf("%s from %.1fs (bearer %t) needs %s at %s on %s (page %t): %d, permitted: %s", v.user, v.since.Sub(c.began).Seconds(), v.bearer != "", group, app, node, page, got.StatusCode, want)
	c.outcomes[fmt.Sprint(v.bearer != "", admitted)]++
	switch {
	case admitted && want == no, !admitted && want == yes, got.StatusCode > http.StatusForbidden && (got.StatusCode != http.StatusGatewayTimeout || c.steady()):
		c.fatalf("the model disagrees")
	case admitted && got.Header.Get("X-Auth-Request-Preferred-Username") != v.user:
		c.fatalf("the application gets %v", got.Header)
	case v.bearer != "" && got.StatusCode == http.StatusFound:
		c.fatalf("a script is sent to the login")
	}
	if app == v.app && !page && c.steady() {
		v.sentAway = got.StatusCode == http.StatusUnauthorized
	}
}

// steady reports whether nodes must know that the provider works.
func (c *company) steady() bool {
	return c.provider.outage == "" && time.Since(c.shaky) > 3*confirmSlack
}

// judge says whether a visitor may open a path of its own application that needs a group.
func (c *company) judge(v *visitor, group string, page bool) verdict {
	p := c.people[v.user]
	if !p.revoked.Before(v.since) {
		return no
	}
	if v.bearer != "" {
		hasKeys := sureIf(c.steady()) // a node that starts during an outage can't download them
		return min(onlyIf(slices.Contains(v.groups, group)), (&life{expires: v.since.Add(time.Hour)}).good(0), hasKeys)
	}
	allowed := confirmInterval + clockSlack
	if !page {
		allowed += confirmInterval
	}
	result := sureIf(c.steady() || c.provider.outage != "") // another node's refresh may still hang
	for _, needed := range []string{"staff", group} {
		switch has := slices.Contains(p.groups, needed); {
		case !has && time.Since(p.left[needed]) > allowed && c.steady(), !has && needed == "staff" && v.sentAway && p.left[needed].Before(time.Now().Add(-allowed)):
			return no
		case !has, !p.left[needed].Before(v.since), !slices.Contains(v.groups, needed):
			result = maybe
		}
	}
	return result
}
