package world

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
	"github.com/holdfastdb/holdfast/internal/testing/chaos/traffic"
)

// Transport sends the requests of the clients to the nodes, over HTTP or to the Redis port. It keeps the connections open.
// It never repeats a write.
type Transport struct {
	service  string // the API key for requests that do not use a session token
	operator string // an operator's API key
	addrs    []string
	clients  []*http.Transport // by node
	password string            // of the Redis port
	redis    []redisPool       // by node

	mu         sync.Mutex
	unexpected map[string]int // responses that no client should ever get, with how often each arrived
	byFeature  map[string]int
}

var _ traffic.Transport = (*Transport)(nil)

func newTransport(service string, addrs []string) *Transport {
	d := &Transport{service: service, addrs: addrs, unexpected: make(map[string]int), byFeature: make(map[string]int)}
	for range addrs {
		d.clients = append(d.clients, &http.Transport{MaxIdleConnsPerHost: 4096, DisableCompression: true})
	}
	return d
}

// Nodes implements traffic.Transport.
func (d *Transport) Nodes() int { return len(d.addrs) }

// Do implements traffic.Transport.
func (d *Transport) Do(ctx context.Context, node int, r traffic.Request) (a traffic.Response) {
	defer d.countFeature(&r, &a)
	if r.Redis {
		return d.doValue(ctx, node, &r)
	}
	request, err := d.newRequest(ctx, node, &r)
	if err != nil {
		return traffic.Response{Outcome: history.Rejected, Detail: err.Error()}
	}
	response, err := d.clients[node].RoundTrip(request)
	if failed, ok := errors.AsType[*net.OpError](err); ok && failed.Op == "dial" { // nothing was sent
		return traffic.Response{Outcome: history.Rejected, Detail: "no connection"}
	}
	if err != nil {
		return traffic.Response{Outcome: history.Unknown, Detail: "no answer"}
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return traffic.Response{Outcome: history.Unknown, Detail: "no answer"}
	}
	return d.read(&r, response, body)
}

// closeIdle closes the idle connections to a node whose process has ended, so that no request is sent on one of them.
func (d *Transport) closeIdle(node int) {
	d.clients[node].CloseIdleConnections()
	if d.redis != nil {
		d.redis[node].closeIdle()
	}
}

// Unexpected lists the responses that no client should ever get, and how often each arrived.
func (d *Transport) Unexpected() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	var all []string
	for _, what := range slices.Sorted(maps.Keys(d.unexpected)) {
		all = append(all, fmt.Sprintf("%d times %s", d.unexpected[what], what))
	}
	return all
}

// imported reports whether the write is sent to the bulk import endpoint. The choice depends only on the written number, so
// that a repeated request uses the same endpoint.
func imported(r *traffic.Request) bool {
	return (r.Kind == history.Put || r.Kind == history.Add) && r.N%5 == 0 && !linked(r)
}

// linked reports whether the request is about an item that is linked to a session, whose user has the item's name. Such an item
// must behave like any other, with "log out everywhere" in place of a delete.
func linked(r *traffic.Request) bool { return r.Item != "" && r.Item[len(r.Item)-1]%3 == 0 }

// newRequest returns the HTTP request that a client sends.
func (d *Transport) newRequest(ctx context.Context, node int, r *traffic.Request) (*http.Request, error) {
	const current, refresh = "/api/sessions/current/", "/api/sessions/refresh/"
	item := "/api/items/chaos/" + r.Item + "/"
	session, service := "Session "+r.Token, "Bearer "+d.service
	var method, path, authorization, body string
	switch r.Kind {
	case history.Create:
		method, path, authorization, body = "POST", "/api/sessions/create/", service, createBody(r)
		if r.Token != "" {
			path = "/api/sessions/impersonate/"
		}
	case history.StepUp:
		method, path, authorization = "POST", "/api/sessions/step-up/", service
		body = fmt.Sprintf(`{"auth":{"time":%q,"acr":"%d"}}`, traffic.LoginTime(r.Level).Format(time.RFC3339), r.Level)
	case history.Patch, history.Swap:
		method, path, authorization, body = "PATCH", current, session, fmt.Sprintf(`{"n":%d}`, r.N)
	case history.Read:
		method, path, authorization = "GET", current, session
	case history.Refresh:
		method, path, authorization = "POST", refresh, session
	case history.Rotate:
		method, path, authorization, body = "POST", refresh, session, `{"rotate":true}`
	case history.Revoke:
		method, path, authorization = "DELETE", current, session
	case history.RevokeAll:
		method, path, authorization, body = "POST", "/api/sessions/invalidate-all/", service, fmt.Sprintf(`{"user_id":%q}`, r.User)
		if r.Tenant {
			path, authorization, body = "/cluster/sessions/revoke-all/", "Bearer "+d.operator, fmt.Sprintf(`{"tenant_id":%q}`, r.User)
		}
	case history.List:
		method, path, authorization = "GET", "/api/sessions/?limit=200&user_id="+r.User, service
	case history.Issue:
		if r.Proxied {
			return d.newCheck(ctx, node, r)
		}
		method, path, authorization, body = "POST", "/api/tokens/", session, `{"audience":"chaos"}`
	case history.Verify:
		method, path, authorization = "GET", "/.well-known/jwks.json", service

	case history.Put, history.Add, history.Replace:
		method, path, authorization, body = "PUT", item, service, strconv.FormatUint(r.N, 10)
		if imported(r) {
			method, path = "POST", "/api/items/chaos/"
			body = fmt.Sprintf(`{"items":[{"key":%q,"value":%q,"ttl":%d}]}`, r.Item, base64.StdEncoding.EncodeToString([]byte(body)), r.TTL/time.Second)
		}
	case history.Get:
		method, path, authorization = "GET", item, service
	case history.Delete:
		method, path, authorization = "DELETE", item, service
		if linked(r) {
			method, path, body = "POST", "/api/sessions/invalidate-all/", fmt.Sprintf(`{"user_id":%q}`, r.Item)
		}
	case history.Increment:
		method, path, authorization, body = "POST", item+"increment/", service, `{"by":1}`
	case history.Touch, history.Take:
		method, path, authorization = "POST", item+r.Kind.String()+"/", service
	}
	request, err := http.NewRequestWithContext(ctx, method, "http://"+d.addrs[node]+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	setHeaders(request, r, authorization, body != "")
	if authorization == service && r.Token != "" && r.Kind != history.Verify {
		request.Header.Set("Holdfast-Session", r.Token)
	}
	return request, nil
}

func setHeaders(request *http.Request, r *traffic.Request, authorization string, hasBody bool) {
	set := func(name, value string, needed bool) {
		if needed {
			request.Header.Set(name, value)
		}
	}
	set("Authorization", authorization, true)
	set("Content-Type", "application/json", hasBody)
	set("Holdfast-Index", r.AtLeast, r.AtLeast != "")
	set("Holdfast-Consistency", "strong", r.Strong)
	set("Holdfast-TTL", strconv.Itoa(int(r.TTL/time.Second)), r.TTL != 0 && !imported(r))
	if r.Once != "" {
		// Go's client repeats a request with an Idempotency-Key after a lost connection, unless the name is in lower case. An error
		// of the second attempt would not reveal whether the first one was executed.
		request.Header["idempotency-key"] = []string{r.Once}
	}
	set("Holdfast-Login", "user="+r.Item, linked(r) && request.Method == http.MethodPut)
	set("If-None-Match", "*", r.Kind == history.Add)
	set("If-Match", fmt.Sprintf(`"%d"`, r.IfVersion), r.Kind == history.Swap || r.Kind == history.Replace)
}

// createBody returns the body of a request that creates a session, or one in which staff acts for the user.
func createBody(r *traffic.Request) string {
	var optional string
	if r.User != "" {
		optional = fmt.Sprintf(`"user_id":%q,`, r.User)
	}
	if r.Token != "" {
		optional += `"reason":"chaos",`
	}
	if r.Tenant {
		optional += fmt.Sprintf(`"tenant_id":%q,`, r.User)
	}
	if r.Proxied {
		optional += `"app":"wiki",`
	}
	if r.Idle != 0 {
		optional += fmt.Sprintf(`"idle_timeout":"%dms",`, r.Idle.Milliseconds())
	}
	return fmt.Sprintf(`{%s"data":{"n":%d}}`, optional, r.N)
}

// outcomes maps the error codes of the API to what they mean for a client.
var outcomes = map[string]history.Outcome{
	"session_invalid": history.Dead, "not_found": history.Dead,
	"version_conflict": history.Conflict,
	"no_leader":        history.Rejected, "stale_node": history.Rejected, "draining": history.Rejected,
	"overloaded": history.Rejected, "disk_low": history.Rejected, "rate_limited": history.Rejected,
	"upgrade_pending": history.Rejected, // returned until the leader of a new cluster has raised its feature level
	"outcome_unknown": history.Unknown,
}

// reply holds the members of all JSON responses that the clients use.
type reply struct {
	Code    string // of an error
	Token   string
	Session struct {
		ID      string
		Version uint64
		Data    struct{ N uint64 }
		Auth    struct {
			Level uint64 `json:"acr,string"`
		}
		ExpiresAt time.Time     `json:"expires_at"`
		ExpiresIn time.Duration `json:"expires_in"` // in seconds
	}
	Sessions []struct{ ID string }
	Next     string
	Missing  []string
	Value    uint64 // of a counter
	Results  []struct {
		Status int
		ETag   string
	}
}

// read converts an HTTP response to a traffic.Response.
func (d *Transport) read(r *traffic.Request, response *http.Response, body []byte) traffic.Response {
	var told reply
	_ = json.Unmarshal(body, &told) // fails if the body is empty or the value of an item; missing members are noticed below
	a := traffic.Response{Outcome: history.OK, Index: response.Header.Get("Holdfast-Index")}
	well := true
	switch {
	case response.StatusCode >= 300:
		a.Detail = told.Code
		if a.Outcome, well = outcomes[told.Code]; well {
			return a
		}
	case r.Kind == history.Verify:
		if err := verify(body, r.Token, r.User); err != nil {
			d.note(fmt.Sprintf("a JWT was not valid: %v", err))
			a.Outcome = history.Conflict
		}
	case len(told.Missing) > 0:
		return traffic.Response{Detail: "revoked, but some nodes may accept the sessions for a while"}
	case r.Kind == history.Revoke || r.Kind == history.RevokeAll || r.Kind == history.Delete:
	case r.Kind == history.List:
		for _, s := range told.Sessions {
			a.Listed = append(a.Listed, s.ID)
		}
		well = told.Next == "" // no user has more sessions than fit on one page
	case r.Kind == history.Issue:
		a.Token = cmp.Or(told.Token, strings.TrimPrefix(response.Header.Get("Authorization"), "Bearer "))
		well = a.Token != ""
	case r.Item != "":
		well = readItem(&a, r, response.Header, body, &told)
	default:
		s := &told.Session
		a.Token, a.Version, a.N, a.Level, a.ExpiresAt = told.Token, s.Version, s.Data.N, s.Auth.Level, s.ExpiresAt
		a.Remaining = atLeastSome(s.ExpiresIn)
		well = s.Version != 0 && s.Data.N != 0 && !s.ExpiresAt.IsZero()
		if r.Kind == history.Create {
			a.ID = s.ID
			well = well && a.ID != ""
		}
		if r.Kind == history.Create || r.Kind == history.StepUp {
			well = well && a.Token != ""
		}
	}
	if !well {
		d.note(fmt.Sprintf("%s was answered %d %.300s", r.Kind, response.StatusCode, body))
		return traffic.Response{Detail: "unexpected response"}
	}
	return a
}

// atLeastSome converts a remaining time in seconds. The API rounds it down, so it can be 0 although the session or item
// exists.
func atLeastSome(seconds time.Duration) time.Duration {
	return max(seconds*time.Second, time.Millisecond)
}

// readItem adds the values in a successful response about an item to the response. It reports whether the response is valid.
func readItem(a *traffic.Response, r *traffic.Request, header http.Header, body []byte, told *reply) bool {
	etag := header.Get("ETag")
	left, err := strconv.Atoi(header.Get("Holdfast-TTL"))
	a.Remaining = atLeastSome(time.Duration(left))
	switch {
	case imported(r): // the response has one result, for the only item, without the remaining time
		if len(told.Results) != 1 {
			return false
		}
		one := told.Results[0]
		if one.Status == http.StatusPreconditionFailed {
			*a = traffic.Response{Outcome: history.Conflict, Index: a.Index}
			return true
		}
		etag, a.Remaining, err = one.ETag, r.TTL, nil
	case r.Kind == history.Increment:
		a.N = told.Value
	case r.Kind == history.Get || r.Kind == history.Take:
		n, invalid := strconv.ParseUint(string(body), 10, 64)
		a.N, err = n, errors.Join(err, invalid)
		if r.Kind == history.Take { // the response has no version and no remaining time
			a.Remaining = 0
			return invalid == nil
		}
	}
	a.Version, _ = strconv.ParseUint(strings.Trim(etag, `"`), 10, 64)
	return err == nil && a.Version != 0
}

// note records a response that no client should get.
func (d *Transport) note(what string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	const most = 50 // limits the size of the map, because responses that differ only in an id are separate entries
	if len(d.unexpected) >= most {
		what = "other answers"
	}
	d.unexpected[what]++
}
