package e2e

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/cluster/raftstore"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
	"github.com/holdfastdb/holdfast/server/node/nodetest"
)

// This file has the writes of TestUpgrade_RollbackFindsEveryWrite, and the checks that no kind of write is missing.

const formType = "application/x-www-form-urlencoded"

var apiKey = regexp.MustCompile(`hf[korp]_[\w-]+`)

func (c *upgradeCluster) service() string  { return "Bearer " + c.Service }
func (c *upgradeCluster) operator() string { return "Bearer " + c.Operator }

// send sends a request such as "POST /path" to the first node. It must succeed, unless it needs the next feature level.
func (c *upgradeCluster) send(request, authorization, body string, headers ...string) nodetest.Response {
	c.t.Helper()
	method, path, _ := strings.Cut(request, " ")
	got := c.nodes[0].ask(method, path, authorization, body, headers...)
	if got.Status >= http.StatusBadRequest && !strings.Contains(got.Body, `"upgrade_pending"`) {
		c.t.Errorf("%s: %v", request, got)
	}
	return got
}

// text returns a string from a JSON response.
func (c *upgradeCluster) text(got nodetest.Response, path ...string) string {
	c.t.Helper()
	text, ok := got.Member(c.t, path...).(string)
	if !ok {
		c.t.Fatalf("%v is not in %v", path, got)
	}
	return text
}

// logInWithJWT returns the Authorization header of a new session. The JWT is a minute old.
func (c *upgradeCluster) logInWithJWT(claims jwt.MapClaims) string {
	c.t.Helper()
	claims["aud"], claims["iat"] = "shop", time.Now().Add(-time.Minute).Unix()
	return "Session " + c.text(c.send("POST /api/sessions/create/", "Bearer "+c.provider.Sign(claims), `{}`), "token")
}

// stepUp returns the token that replaces the given one.
func (c *upgradeCluster) stepUp(token string) string {
	c.t.Helper()
	body := `{"auth":{"time":"` + time.Now().UTC().Format(time.RFC3339) + `","acr":"aal2"}}`
	return c.text(c.send("POST /api/sessions/step-up/", c.service(), body, "Holdfast-Session", token), "token")
}

// logoutForm returns the body of a back-channel logout.
func (c *upgradeCluster) logoutForm(subject, sid string) string {
	return "logout_token=" + c.provider.Sign(jwt.MapClaims{
		"aud": "shop", "sub": subject, "sid": sid, "jti": rand.Text(),
		"events": map[string]any{"http://schemas.openid.net/event/backchannel-logout": struct{}{}},
	})
}

// askConsole sends a form to the console, and follows no redirect.
func (c *upgradeCluster) askConsole(method, path string, cookies []*http.Cookie, form string) *http.Response {
	c.t.Helper()
	request := must.Get(http.NewRequestWithContext(c.t.Context(), method, c.console+path, strings.NewReader(form)))(c.t)
	request.Close = true
	request.Header.Set("Content-Type", formType)
	for _, cookie := range cookies {
		request.AddCookie(cookie)
	}
	response := must.Get(http.DefaultTransport.RoundTrip(request))(c.t)
	response.Body.Close()
	return response
}

func (c *upgradeCluster) logInToConsole() []*http.Cookie {
	return c.askConsole("POST", "/login", nil, "key="+c.Operator).Cookies()
}

// redis sends a command to the first node's Redis port.
func (c *upgradeCluster) redis(command string) string {
	c.t.Helper()
	client := must.Get(harness.DialRedis(c.t.Context(), c.nodes[0].RedisAddr, c.Redis))(c.t)
	defer client.Close()
	return must.Get(client.Do(strings.Fields(command)...))(c.t).Text
}

// writes remembers what was written within the rollback window, and how to find it.
type writes struct {
	*upgradeCluster
	checks  []func(when string)
	backups []string // paths
	kept    string   // the Authorization header of a session that is in all backups
}

func (w *writes) find(when string) {
	for _, check := range w.checks {
		check(when)
	}
}

// expect notes that every node must respond to a read with this status, and with each of the texts.
func (w *writes) expect(path, authorization string, status int, texts ...string) {
	w.checks = append(w.checks, func(when string) {
		for _, n := range w.nodes {
			got := n.ask("GET", path, authorization, "", "Holdfast-Consistency", "strong")
			if got.Status != status {
				w.t.Errorf("%s, %s on %s: %v, want status %d", when, path, n.ID, got, status)
				continue
			}
			for _, text := range texts {
				if !strings.Contains(got.Body, text) {
					w.t.Errorf("%s, %s on %s lacks %s: %.2000s", when, path, n.ID, text, got.Body)
				}
			}
		}
	})
}

func (w *writes) expectLive(session string, texts ...string) {
	w.expect("/api/sessions/current/", session, http.StatusOK, texts...)
}

func (w *writes) expectEnded(session string) {
	w.expect("/api/sessions/current/", session, http.StatusUnauthorized)
}

// writeEverything uses every kind of write. It rotates the token of the session aged, and reuses a replaced token.
func (c *upgradeCluster) writeEverything(aged, replaced string) *writes {
	w := &writes{upgradeCluster: c}
	c.redis("SET flushed 1")
	c.says(exitDone, "cluster-key rotate")
	w.restore()
	w.webhooks()
	w.keys()
	w.sessions()
	w.logouts()
	w.forwardAuthentication()
	w.items()
	w.values()
	w.consoleLogins()
	w.saveBackups()
	var rotated string
	testkit.Eventually(c.t, "the token is rotated", func() bool {
		rotated, _ = c.send("POST /api/sessions/refresh/", aged, `{"rotate":true}`).Member(c.t, "token").(string)
		return rotated != ""
	})
	w.expectLive("Session " + rotated)
	testkit.Eventually(c.t, "the replaced token counts as stolen", func() bool {
		return c.nodes[0].ask("GET", "/api/sessions/current/", replaced, "").Status == http.StatusUnauthorized
	})
	c.send("POST /cluster/sweep/", c.operator(), "")
	w.audit()
	return w
}

func (w *writes) restore() {
	session, backup := w.nodes[0].create(`{"n":"restored"}`), filepath.Join(w.t.TempDir(), "backup")
	w.says(exitDone, "snapshot save "+backup)
	w.send("PATCH /api/sessions/current/", session, `{"n":"spoiled"}`)
	w.says(exitDone, "snapshot restore --yes "+backup)
	w.expectLive(session, `"n":"restored"`)
}

func (w *writes) webhooks() {
	var delivered sync.Map // by user
	receiver := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body) // the node repeats a delivery that breaks off
		for _, user := range regexp.MustCompile(`hooked\w+`).FindAll(body, -1) {
			delivered.Store(string(user), true)
		}
	}))
	w.t.Cleanup(receiver.Close)
	create := func() string {
		body := `{"url":"` + receiver.URL + `","events":["session.revoked"]}`
		return "/cluster/webhooks/" + w.text(w.send("POST /cluster/webhooks/", w.operator(), body, "Idempotency-Key", rand.Text()), "id") + "/"
	}
	hook, deleted := create(), create()
	w.send("DELETE "+deleted, w.operator(), "")
	w.send("PATCH "+hook, w.operator(), `{"description":"the gateway"}`)
	for _, action := range []string{"rotate-secret/", "test/", "redeliver/"} {
		w.send("POST "+hook+action, w.operator(), "")
	}
	w.expect(hook, w.operator(), http.StatusOK, "the gateway", `"enabled":true`)
	w.expect(deleted, w.operator(), http.StatusNotFound)
	w.checks = append(w.checks, func(when string) {
		user := "hooked" + rand.Text()
		w.send("DELETE /api/sessions/current/", w.login(`{"user_id":"`+user+`"}`), "")
		testkit.Eventually(w.t, when+", the webhook gets an event", func() bool { _, ok := delivered.Load(user); return ok })
	})
}

// keys creates each kind of key, in the cluster and in the keys file.
func (w *writes) keys() {
	for _, flags := range []string{
		"--name file-support --role support --keys-file " + w.KeysFile(),
		"--name file-tenant --role service --tenant acme --namespaces acme --same-app-as service --keys-file " + w.KeysFile(),
		"--name file-no-tenant --role service --no-tenant --same-app-as service --keys-file " + w.KeysFile(),
		"--name tenant --role service --tenant globex --namespaces globex --same-app-as service",
		"--name no-tenant --role service --no-tenant --same-app-as service,file-no-tenant",
	} {
		w.expect("/api/sessions/?user_id=ada", "Bearer "+apiKey.FindString(w.says(exitDone, "keys create "+flags)), http.StatusOK)
	}
	w.says(exitDone, "keys create --name file-redis --role redis --namespaces cache --no-flush --keys-file "+w.KeysFile())
	w.says(exitDone, "keys create --name stored-redis --role redis --namespaces queue --no-flush")
	w.expect("/cluster/keys/", w.operator(), http.StatusOK, "file-redis", "stored-redis", `"no_flush":true`)
	for _, n := range w.nodes {
		n.signal(syscall.SIGHUP)
	}
	revoked := "Bearer " + apiKey.FindString(w.says(exitDone, "keys create --role support --name revoked"))
	used := "Bearer " + apiKey.FindString(w.says(exitDone, "keys create --role support --name used"))
	w.send("GET /api/users/", used, "")
	w.says(exitDone, "keys revoke revoked")
	w.expect("/api/users/", revoked, http.StatusUnauthorized)
}

func (w *writes) sessions() {
	const current = "/api/sessions/current/"
	created := w.send("POST /api/sessions/create/", w.service(), `{"user_id":"grace","email":"grace@example.com","data":{"n":1}}`,
		"Idempotency-Key", rand.Text())
	token, byID := w.text(created, "token"), "/api/sessions/by-id/"+w.text(created, "session", "id")+"/"
	w.send("PATCH "+current, "Session "+token, `{"n":2}`)
	w.send("PATCH "+byID, "Session "+token, `{"label":"Work laptop"}`)
	w.send("PATCH /api/sessions/?user_id=grace", w.service(), `{"plan":"gold"}`)
	w.send("POST /api/sessions/refresh/", "Session "+token, "")
	token = w.stepUp(token)
	w.send("PUT "+current+"provider-tokens/", w.service(), `{"access_token":"sealed","expires_in":3600}`, "Holdfast-Session", token)
	w.send("POST /api/tokens/", "Session "+token, `{"audience":"orders"}`)
	w.send("POST /api/introspect/", w.service(), `{"tokens":["`+token+`"],"touch":true}`)
	w.send("POST /api/sessions/search/", w.service(), `{"emails":["grace@example.com"]}`)
	w.kept = "Session " + token
	w.expectLive(w.kept, `"n":2`, "Work laptop", `"plan":"gold"`, "aal2", "grace@example.com")
	w.checks = append(w.checks, func(when string) {
		if got := must.Get(w.nodes[0].accessToken(token))(w.t); !strings.Contains(got.Body, `"sealed"`) {
			w.t.Errorf("%s, the provider's token is %v", when, got)
		}
	})
	w.expect("/.well-known/jwks.json", "", http.StatusOK, regexp.MustCompile(`"x":"[^"]+"`).FindString(w.send("GET /.well-known/jwks.json", "", "").Body))

	acting := w.send("POST /api/sessions/impersonate/", w.service(), `{"user_id":"customer","reason":"ticket 4711"}`, "Holdfast-Session", token)
	w.expectLive("Session "+w.text(acting, "token"), "customer", "grace")
	for _, claims := range []jwt.MapClaims{
		{"sub": "without-time", "sid": "phone"},
		{"sub": "with-time", "sid": "tablet", "auth_time": time.Now().Add(-time.Hour).Unix()},
	} {
		w.expectLive(w.logInWithJWT(claims), claims["sub"].(string))
		w.expectLive("Session "+w.stepUp(strings.TrimPrefix(w.logInWithJWT(claims), "Session ")), "aal2")
	}

	// These sessions are too large for one log entry, so their patch needs a reservation.
	var large string
	for range 20 {
		large = w.login(`{"user_id":"large","data":{"text":"` + strings.Repeat("x", 60_000) + `"}}`)
	}
	w.send("PATCH /api/sessions/?user_id=large", w.service(), `{"text":"short"}`)
	w.expectLive(large, `"text":"short"`)
}

// logouts ends a session in each way.
func (w *writes) logouts() {
	for _, end := range []struct{ user, request, authorization, body string }{
		{"own", "DELETE /api/sessions/current/", "", ""},
		{"by-id", "DELETE /api/sessions/by-id/{id}/", w.service(), ""},
		{"everywhere", "POST /api/sessions/invalidate-all/", w.service(), `{"user_id":"everywhere"}`},
		{"tenant", "POST /cluster/sessions/revoke-all/", w.operator(), `{"tenant_id":"tenant"}`},
		{"erased", "POST /cluster/users/erase/", w.operator(), `{"user_id":"erased"}`},
		{"closed", "POST /api/users/erase/", w.service(), `{"user_id":"closed"}`},
	} {
		created := w.send("POST /api/sessions/create/", w.service(), fmt.Sprintf(`{"user_id":%q,"tenant_id":%[1]q}`, end.user))
		session := "Session " + w.text(created, "token")
		if end.authorization == "" {
			end.authorization = session
		}
		w.send(strings.Replace(end.request, "{id}", w.text(created, "session", "id"), 1), end.authorization, end.body)
		w.expectEnded(session)
	}
	w.expect("/api/history/?user_id=own", w.service(), http.StatusOK, "created", "revoked")

	claims := jwt.MapClaims{"sub": "leaver", "sid": "kiosk"}
	w.expectEnded(w.logInWithJWT(claims))
	w.send("POST /api/backchannel-logout/", "", w.logoutForm("leaver", "kiosk"), "Content-Type", formType)
	rejected := func(when string) {
		if got := w.nodes[0].ask("POST", "/api/sessions/create/", "Bearer "+w.provider.Sign(claims), `{}`); got.Status != http.StatusUnauthorized {
			w.t.Errorf("%s, a JWT that was logged out gets %v", when, got)
		}
	}
	rejected("at first") // this adds the rejection to the user's history
	w.checks = append(w.checks, rejected)
}

func (w *writes) forwardAuthentication() {
	token, ended := w.logIn(), w.logIn()
	check := func(string) {
		old := w.send("POST /api/sessions/current/access-token/", w.service(), "", "Holdfast-Session", token)
		testkit.Eventually(w.t, "the provider's tokens are refreshed", func() bool {
			w.send("GET /auth/check/?app=wiki", "", "", "Cookie", "holdfast="+token, "X-Forwarded-Method", "GET", "X-Forwarded-Uri", "/")
			return w.text(must.Get(w.nodes[0].accessToken(token))(w.t), "access_token") != w.text(old, "access_token")
		})
	}
	check("")
	w.checks = append(w.checks, check)

	request := must.Get(http.NewRequestWithContext(w.t.Context(), "POST", "http://"+w.nodes[0].HTTPAddr+"/auth/logout/", http.NoBody))(w.t)
	request.Host, request.Header = "wiki.example", http.Header{"Cookie": {"holdfast=" + ended}, "Origin": {"http://wiki.example"}}
	must.Get(http.DefaultTransport.RoundTrip(request))(w.t).Body.Close()
	w.expectEnded("Session " + ended)
}

func (w *writes) items() {
	const carts = "/api/items/carts/"
	write := func(request, body string, headers ...string) {
		w.t.Helper()
		w.send(request, w.service(), body, append(headers, "Holdfast-TTL", "3600")...)
	}
	for _, key := range []string{"kept", "linked", "taken", "deleted", "owned"} {
		write("PUT "+carts+key+"/", `"a book"`, "Holdfast-Owner", key)
	}
	write("PUT "+carts+"login/", `"a book"`, "Holdfast-Login", "user=shopper&email=shopper@example.com&iss="+url.QueryEscape(w.provider.Issuer)+"&sub=s&sid=1")
	write("POST "+carts+"kept/touch/", "")
	write("POST "+carts+"linked/link/", "")
	write("POST "+carts+"taken/take/", "", "Idempotency-Key", rand.Text())
	write("DELETE "+carts+"deleted/", "")
	write("DELETE "+carts+"?owner=owned", "")
	write("POST "+carts+"count/increment/", `{"by":4711}`)
	write("POST "+carts, `{"items":[{"key":"bulk","value":"ImEgYm9vayI=","ttl":3600}]}`)
	write("POST /api/batch/", `{"calls":[{"method":"PUT","path":"`+carts+`batch/","body":"a book","headers":{"Holdfast-TTL":"3600"}}]}`)
	write("PUT "+carts+"expired/", `"a book"`)
	w.send("POST "+carts+"expired/touch/", w.service(), "", "Holdfast-TTL", "1")

	for _, key := range []string{"kept", "linked", "login", "bulk", "batch"} {
		w.expect(carts+key+"/", w.service(), http.StatusOK, "a book")
	}
	for _, key := range []string{"taken", "deleted", "owned"} {
		w.expect(carts+key+"/", w.service(), http.StatusNotFound)
	}
	w.expect(carts+"count/", w.service(), http.StatusOK, "4711")
	w.expect("/api/sessions/?user_id=shopper", w.service(), http.StatusOK, "shopper@example.com")
	w.expect("/api/sessions/?user_id=linked", w.service(), http.StatusOK, `"user_id":"linked"`)
}

func (w *writes) values() {
	for _, command := range []string{"FLUSHDB", "SET text book EX 3600", "HSET hash field lamp", "INCRBY count 7", "SET deleted 1", "DEL deleted"} {
		w.redis(command)
	}
	w.checks = append(w.checks, func(when string) {
		for command, want := range map[string]string{"GET text": "book", "HGET hash field": "lamp", "GET count": "7", "GET deleted": "", "GET flushed": ""} {
			if got := w.redis(command); got != want {
				w.t.Errorf("%s, %s returns %q, want %q", when, command, got, want)
			}
		}
	})
}

func (w *writes) consoleLogins() {
	link := must.Get(url.Parse(w.text(w.send("POST /login/links/", w.operator(), ""), "url")))(w.t)
	live, ended := w.askConsole("POST", "/login", nil, link.RawQuery).Cookies(), w.logInToConsole()
	w.askConsole("POST", "/logout", ended, "")
	w.checks = append(w.checks, func(when string) {
		status := func(cookies []*http.Cookie) int {
			return w.askConsole("GET", "/cluster/status/", cookies, "").StatusCode
		}
		if status(live) != http.StatusOK || status(ended) != http.StatusUnauthorized {
			w.t.Errorf("%s, the console responds with %d to a login, and with %d after a logout", when, status(live), status(ended))
		}
	})
}

func (w *writes) saveBackups() {
	saved, stored := filepath.Join(w.t.TempDir(), "saved"), filepath.Join(w.t.TempDir(), "stored")
	w.says(exitDone, "snapshot save "+saved)
	w.send("POST /cluster/archives/", w.operator(), `{"node":"`+w.nodes[0].ID+`"}`)
	var name string
	testkit.Eventually(w.t, "the node has stored a backup", func() bool {
		name = regexp.MustCompile(`holdfast-[^"]+`).FindString(w.send("GET /cluster/archives/", w.operator(), "").Body)
		return name != ""
	})
	w.says(exitDone, "snapshot download newest "+stored)
	w.expect("/cluster/archives/"+w.nodes[0].ID+"/"+name+"/", w.operator(), http.StatusOK)
	w.backups = []string{saved, stored}
}

// restoreWithRelease restores each backup into a new cluster, with nothing but the release.
func (w *writes) restoreWithRelease() {
	for _, backup := range w.backups {
		fresh := newProcesses(w.t, harness.ClusterConfig{Size: 1})
		must.Do(w.t, os.WriteFile(fresh.ClusterKeyFile(), must.Get(os.ReadFile(w.ClusterKeyFile()))(w.t), 0o600))
		n := fresh.nodes[0]
		n.Bin = w.older
		fresh.startAll()
		testkit.Eventually(w.t, "the release reaches its level", func() bool { return n.status().FeatureLevel == w.level })
		restore := exec.CommandContext(w.t.Context(), w.older, "snapshot", "restore", backup, "--sessions", "all", "--yes",
			"--addr", n.HTTPAddr, "--key", fresh.Operator)
		if said, err := restore.CombinedOutput(); err != nil {
			w.t.Errorf("the release can't restore %s: %v\n%s", backup, err, said)
		}
		if got := n.ask("GET", "/api/sessions/current/", w.kept, ""); !strings.Contains(got.Body, "Work laptop") {
			w.t.Errorf("a session from %s: %v", backup, got)
		}
		n.Kill()
	}
}

// audit expects each action that the audit trail has now.
func (w *writes) audit() {
	const trail = "/api/audit/?limit=200"
	actions := regexp.MustCompile(`"action":"[^"]+"`).FindAllString(w.send("GET "+trail, w.operator(), "").Body, -1)
	w.expect(trail, w.operator(), http.StatusOK, append(actions, "webhook.create")...)
}

// changeMember uses each change of the membership on a node that has joined, and removes it.
func (c *upgradeCluster) changeMember(n *processNode) {
	for _, change := range []string{"promote", "demote", "drain"} {
		c.send("POST /cluster/nodes/"+n.ID+"/"+change+"/", c.operator(), "")
	}
	n.awaitEnd()
	c.remove(n)
	c.send("POST /cluster/transfer-leadership/", c.operator(), `{}`)
	c.converge()
}

// checkRoutes fails the test unless the nodes have served every route of the OpenAPI file that isn't a read.
func (c *upgradeCluster) checkRoutes() {
	var spec struct {
		Paths map[string]map[string]json.RawMessage
	}
	must.Do(c.t, json.Unmarshal([]byte(c.send("GET /openapi.json", "", "").Body), &spec))
	if len(spec.Paths) == 0 {
		c.t.Fatal("the OpenAPI file has no paths")
	}
	var metrics string
	for _, n := range c.nodes {
		metrics += n.ask("GET", "/metrics", "", "").Body
	}
	for path, operations := range spec.Paths {
		route := strings.NewReplacer("{", ":", "}", "").Replace(path)
		for _, method := range []string{"POST", "PUT", "PATCH", "DELETE"} {
			if operations[strings.ToLower(method)] == nil || path == "/cluster/finish-upgrade/" {
				continue
			}
			// A route that needs the next level responds with 503.
			served := fmt.Sprintf(`holdfast_http_requests_total\{code="([23]..|503)",method=%q,route=%q\} [1-9]`, method, route)
			if !regexp.MustCompile(served).MatchString(metrics) {
				c.t.Errorf("nothing has used %s %s within the rollback window: add it to writeEverything", method, path)
			}
		}
	}
}

// checkCommands reads the log of a stopped node after an index. That part must have every command that the release's
// feature level allows, and no other.
func (c *upgradeCluster) checkCommands(dir string, after uint64) {
	log := must.Get(raftstore.OpenFile(dir, true))(c.t)
	defer log.Close()
	seen := map[format.CommandType]bool{
		format.CmdTick:        true, // has no body, and is proposed only if the log happens to be silent
		format.CmdLevel:       true, // ends the window
		format.CmdEraseEvents: true, // only old logs have it
		format.CmdRestoreKey:  true, // needs a cluster that has never had a session; tests/released replays it
	}
	for index, last := after+1, must.Get(log.LastIndex())(c.t); index <= last; index++ {
		var entry raft.Log
		must.Do(c.t, log.GetLog(index, &entry))
		if entry.Type != raft.LogCommand {
			continue
		}
		for _, command := range must.Get(raftstore.DecodeEntry(entry.Data))(c.t).Commands {
			e := must.Get(format.DecodeEnvelope(command))(c.t)
			seen[e.Type] = true
			if level := e.Type.Level(e.Version); level > c.level {
				c.t.Fatalf("entry %d has version %d of command %d, which needs level %d", index, e.Version, e.Type, level)
			}
		}
	}
	for number := range 256 {
		if t := format.CommandType(number); t.Versions() > 0 && t.Level(format.FirstVersion) <= c.level && !seen[t] {
			c.t.Errorf("nothing has proposed command %d within the rollback window: add it to writeEverything", t)
		}
	}
}
