package access

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/api/redis/resp"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// clientID is the place on the network from which all requests come. It is never cut off.
const clientID = "192.0.2.1:1"

// exchange is a request on its way to a node.
type exchange struct {
	*request
	node           string
	idempotencyKey string
	replay         bool     // it repeats an earlier request with the same Idempotency-Key
	remembered     bool     // the nodes certainly have the outcome of that request, so this one must change nothing
	conn           net.Conn // stays open for a stream and for Redis

	done   chan struct{} // closed when the fields below are set
	status int           // 0 without a response; Redis replies get the status that means the same
	body   string
	cookie string
	lines  chan string // of a stream

	verdict    verdict
	othersGood verdict // the part of the verdict that is about other credentials than the token
	effect     effect
	proposed   bool // its node was still fresh, so it may have sent the command
	checked    bool
}

func (op *operation) isRedis() bool { return strings.HasPrefix(op.id, "redis") }

func (op *operation) isForwardAuth() bool { return strings.Contains(op.line, " /auth/") }

func (op *operation) isConsole() bool { return strings.HasPrefix(op.id, "console") }

func (op *operation) reads() bool {
	return strings.HasPrefix(op.line, "GET ") || op.id == "introspect" || op.id == "searchSessions" || op.id == "batch" || op.id == "createToken" || op.id == "getAccessToken" || op.id == "consoleLogin" || op.id == "redisScan"
}

// signJWT returns a token from the login provider.
func (w *world) signJWT(claims jwt.MapClaims) string {
	claims["iss"], claims["aud"], claims["exp"] = issuer, "shop", time.Now().Add(12*time.Hour).Unix()
	token := jwt.NewWithClaims(jwt.SigningMethodEdDSA, claims)
	token.Header["kid"] = "k"
	return must.Get(token.SignedString(w.provider))(w.t)
}

// fill replaces the placeholders in an operation's line or body.
func (w *world) fill(template string, r *request) string {
	logout := func(claim, value string) string {
		events := map[string]any{"http://schemas.openid.net/event/backchannel-logout": map[string]any{}}
		return w.signJWT(jwt.MapClaims{claim: value, "iat": time.Now().Unix(), "jti": r.value, "events": events})
	}
	for name, text := range map[string]func() string{
		"{someone}": r.someone, "{some tenant}": r.someTenant,
		"{namespace}": func() string { return r.namespace },
		"{app}":       r.someApp,
		"{NAME}":      func() string { return strings.ToUpper(r.someName()) },
		"{field}":     func() string { return r.field },
		"{value}":     func() string { return r.value },
		"{flag}":      func() string { return strconv.FormatBool(r.flag) },
		"{now}":       func() string { return time.Now().Format(time.RFC3339Nano) },
		"{target}":    func() string { return r.target.id },
		"{token}":     func() string { return r.target.tokens[len(r.target.tokens)-1].text },
		"{login}": func() string {
			return fmt.Sprintf(`"issuer":%q,"subject":%q,"sid":%q`, issuer, r.login.user, r.login.sid)
		},
		"{logout sid}":  func() string { return logout("sid", r.login.sid) },
		"{logout sub}":  func() string { return logout("sub", r.login.user) },
		"{victim}":      func() string { return keyHash(r.victim) },
		"{new key}":     func() string { return keyJSON(r.fresh) },
		"{same app}":    func() string { return strings.Join(append([]string{"anchor"}, r.sameApp...), ",") },
		"{key}":         func() string { return r.caller.bearer() },
		"{create}":      func() string { return w.createBody(r) },
		"{impersonate}": func() string { return w.sessionBody(r, map[string]any{"user_id": r.someone(), "reason": "support"}) },
	} {
		if strings.Contains(template, name) {
			template = strings.ReplaceAll(template, name, text())
		}
	}
	return template
}

func (w *world) createBody(r *request) string {
	body := make(map[string]any)
	if r.user != "" {
		body["user_id"] = r.user
	}
	if r.caller.login == nil && r.login.user == r.user {
		body["auth"] = map[string]string{"issuer": issuer, "subject": r.login.user, "sid": r.login.sid}
	}
	if r.caller.login == nil && r.flag && r.writable != nil {
		body["absolute_timeout"] = shortLife.String()
	}
	return w.sessionBody(r, body)
}

func (w *world) sessionBody(r *request, body map[string]any) string {
	body["data"] = map[string]string{r.field: r.value}
	if r.tenant != "" {
		body["tenant_id"] = r.tenant
	}
	if r.app != "" {
		body["app"], body["groups"] = r.app, []string{r.field}
		body["name"], body["email"] = r.someName(), r.someName()+"@example.com"
	}
	if r.caller.login == nil && r.writable != nil {
		body["writable_keys"] = r.writable
	}
	return string(must.Get(json.Marshal(body))(w.t))
}

// bearer returns the caller's key or login JWT, or "".
func (c caller) bearer() string {
	switch {
	case c.login != nil:
		return c.login.text
	case c.key != nil && c.key.role != signer:
		return c.key.text
	}
	return ""
}

// begin sends a request in the background.
func (w *world) begin(x *exchange) {
	x.done = make(chan struct{})
	line, body := w.fill(x.op.line, x.request), w.fill(x.op.body, x.request)
	send := func() { w.sendRedis(x, strings.Fields(line)) }
	if !x.op.isRedis() {
		r := w.httpRequest(x, line, body)
		send = func() { w.sendHTTP(x, r) }
		if x.goesInABatch() {
			send = func() { w.sendInBatch(x, r, body) }
		}
	}
	go func() {
		defer close(x.done)
		send()
	}()
}

func (w *world) httpRequest(x *exchange, line, body string) *http.Request {
	method, path, _ := strings.Cut(line, " ")
	r := must.Get(http.NewRequest(method, "http://"+x.node+path, strings.NewReader(body)))(w.t)
	h, c := r.Header, x.caller
	h.Set("Content-Type", "application/json")
	if name, _, isForm := strings.Cut(body, "="); isForm && !strings.Contains(name, "{") {
		h.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	h.Set("Holdfast-TTL", "3600")
	if x.op.links {
		login := url.Values{
			"user": {x.login.user}, "iss": {issuer}, "sub": {x.login.user}, "sid": {x.login.sid},
			"name": {x.someName()}, "email": {x.someName() + "@example.com"},
		}
		if x.op.moves {
			login.Set("replaces", x.replaces)
			login.Set("session", x.target.id)
		}
		h.Set("Holdfast-Login", login.Encode())
	}
	if x.op.stream {
		h.Set("Accept", "text/event-stream")
	}
	if x.idempotencyKey != "" {
		h.Set("Idempotency-Key", x.idempotencyKey)
	}
	if c.forUser {
		h.Set("Holdfast-Authority", "session")
	}
	switch {
	case c.cookie != nil:
		h.Set("Cookie", c.cookie.text)
	case c.role() == signer:
		h.Set("Authorization", auth.ClusterScheme+" "+auth.SignRequest([]byte(c.key.text), time.Now(), method, path, []byte(body)))
	case c.bearer() != "":
		h.Set("Authorization", "Bearer "+c.bearer())
	}
	switch {
	case x.op.isForwardAuth():
		forward(r, x)
	case c.token == nil:
	case c.key != nil:
		h.Set("Holdfast-Session", c.token.text)
	case c.login != nil || x.flag:
		h.Set("Cookie", "holdfast="+c.token.text)
	default:
		h.Set("Authorization", "Session "+c.token.text)
	}
	return r
}

// forward adds what a proxy would. The caller's Authorization stays, and must have no effect.
func forward(r *http.Request, x *exchange) {
	r.Host = x.someApp() + ".example"
	r.Header.Set("X-Forwarded-Method", http.MethodGet)
	r.Header.Set("X-Forwarded-Uri", "/")
	if x.op.sendsProxyKey {
		r.Header.Set("Holdfast-Key", cmp.Or(x.caller.bearer(), "none"))
	}
	if x.caller.token != nil {
		r.Header.Set("Cookie", "holdfast="+x.caller.token.text)
	}
}

func (w *world) dial(id, port string) (net.Conn, error) {
	return w.net.Node(clientID).Dial(context.Background(), id, port)
}

func (w *world) sendHTTP(x *exchange, r *http.Request) {
	port := "http-addr"
	if x.caller.cookie != nil || x.op.isConsole() {
		port = "console-addr"
	}
	conn, err := w.dial(x.node, port)
	if err != nil {
		return
	}
	_ = r.Write(conn) // the node may respond before it has read everything
	response, err := http.ReadResponse(bufio.NewReader(conn), r)
	if err == nil && x.op.stream && response.StatusCode == http.StatusOK {
		x.status, x.conn, x.lines = response.StatusCode, conn, make(chan string, 1<<14)
		go func() {
			for lines := bufio.NewScanner(response.Body); lines.Scan(); {
				x.lines <- lines.Text()
			}
		}()
		return
	}
	defer conn.Close()
	if err != nil {
		return
	}
	body, err := io.ReadAll(response.Body)
	if err == nil {
		x.status, x.body = response.StatusCode, string(body)+response.Header.Get("X-Auth-Request-Access-Token")
		x.noteLinked(response.Header.Get("Holdfast-Session-Id"))
	}
	for _, c := range response.Cookies() {
		x.cookie = cmp.Or(x.cookie, c.Name+"="+c.Value)
		isRenewal := x.op.id == "refreshSession" || x.op.id == "stepUpSession"
		if isRenewal && x.status == http.StatusOK && c.Name == "holdfast" && !strings.Contains(x.body, c.Value) {
			x.body = `{"token":"` + c.Value + `",` + x.body[1:] // a browser gets its new token only in the cookie
		}
	}
}

// goesInABatch is true for half of the calls that a backend could send in a batch. The model doesn't know which, so it
// expects the same of them. A replay takes the other way than its original.
func (x *exchange) goesInABatch() bool {
	batchable := []string{"getCurrentSession", "patchCurrentSession", "getItem", "putItem", "touchItem", "deleteItem"}
	return x.flag != x.replay && x.caller.bearer() != "" && x.caller.cookie == nil && x.caller.role()&backends != 0 && slices.Contains(batchable, x.op.id)
}

func (w *world) sendInBatch(x *exchange, r *http.Request, body string) {
	headers := make(map[string]string)
	for name := range r.Header {
		headers[name] = r.Header.Get(name)
	}
	delete(headers, "Authorization")
	delete(headers, "Holdfast-Authority")
	call := must.Get(json.Marshal(map[string]any{"method": r.Method, "path": r.URL.RequestURI(), "headers": headers, "body": body}))(w.t)
	batch := must.Get(http.NewRequest(http.MethodPost, "http://"+x.node+"/api/batch/", strings.NewReader(`{"calls":[`+string(call)+`]}`)))(w.t)
	batch.Header = http.Header{"Authorization": r.Header["Authorization"], "Holdfast-Authority": r.Header["Holdfast-Authority"], "Content-Type": {"application/json"}}
	if w.sendHTTP(x, batch); x.status != http.StatusOK {
		return
	}
	var got struct {
		Results [1]struct {
			Status  int
			Body    string
			Headers map[string]string
		}
	}
	must.Do(w.t, json.Unmarshal([]byte(x.body), &got))
	x.status, x.body = got.Results[0].Status, got.Results[0].Body
	x.noteLinked(got.Results[0].Headers["holdfast-session-id"])
}

// noteLinked gives the response to a linked login the body of any other login.
func (x *exchange) noteLinked(id string) {
	if x.op.links && id != "" {
		x.body = `{"session":{"id":"` + id + `"}}`
	}
}

// sendRedis sends a command on the exchange's connection, or on a new one.
func (w *world) sendRedis(x *exchange, command []string) {
	commands := [][]string{command}
	if x.conn != nil {
		if _, err := x.conn.Write(nil); err != nil { // a node closes idle connections while it's stale, and clients reconnect
			_ = x.conn.Close()
			x.conn = nil
		}
	}
	if x.conn == nil {
		conn, err := w.dial(x.node, "redis-addr")
		if err != nil {
			return
		}
		x.conn, commands = conn, [][]string{{"AUTH", cmp.Or(x.caller.bearer(), "none")}, command}
	}
	client := resp.NewClient(x.conn, 1<<20)
	x.status = http.StatusOK
	for _, command := range commands {
		got, err := client.Do(command...)
		if x.body = got.Text; err != nil {
			x.status, x.body = http.StatusUnauthorized, err.Error() // a revoked key's connections are closed
			if _, isReply := err.(resp.Error); isReply && !strings.HasPrefix(x.body, "NOAUTH") && !strings.HasPrefix(x.body, "WRONGPASS") {
				x.status = http.StatusServiceUnavailable
			}
			_ = x.conn.Close()
			x.conn = nil
			return
		}
	}
}

func (x *exchange) responded() bool {
	select {
	case <-x.done:
		return true
	default:
		return false
	}
}

// outcome sorts responses.
type outcome int

const (
	admitted outcome = iota
	rejected
	unavailable
)

func (x *exchange) outcome() outcome {
	switch {
	case x.status == 0, x.status == http.StatusServiceUnavailable:
		return unavailable
	case x.status == http.StatusUnauthorized, x.status == http.StatusForbidden, x.status >= http.StatusBadRequest && !x.op.anyStatus:
		return rejected
	}
	return admitted
}
