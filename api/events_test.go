package api_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/api"
	"github.com/holdfastdb/holdfast/api/auth"
	. "github.com/holdfastdb/holdfast/api/internal/apitest"
	"github.com/holdfastdb/holdfast/session"
)

func TestEvents_PagedAndScopedToCaller(t *testing.T) {
	n := NewNode(t, nil)
	mine, id := n.Login(`{"user_id":"u1"}`)
	_, other := n.Login(`{"user_id":"u2"}`)
	for i := range 5 {
		n.Sessions.Say(n.Event(uint64(100+i), session.EventUpdated, id, "u1"))
		n.Sessions.Say(n.Event(uint64(200+i), session.EventRevoked, other, "u2"))
	}
	first := n.Do("GET", "/api/sessions/events/?limit=3", "", Token(mine)).Want(200)
	if got := len(first.Get("events").([]any)); got != 3 || first.Text("next") != "102-1" {
		t.Errorf("%d events, next %q", got, first.Text("next"))
	}
	rest := n.Do("GET", "/api/sessions/events/?after=102-1", "", Token(mine)).Want(200)
	if strings.Count(rest.Body, `"user_id":"u1"`) != 2 || strings.Contains(rest.Body, "u2") || rest.Get("next") != nil {
		t.Errorf("the second page is %s", rest.Body)
	}
	for _, query := range []string{"user_id=u2", "type=revoked", "session_id=" + other} {
		a := n.Do("GET", "/api/events/?"+query, "", Bearer(n.Service)).Want(200)
		if strings.Count(a.Body, `"reason":"logout"`) != 5 || strings.Contains(a.Body, "updated") {
			t.Errorf("%s: %s", query, a.Body)
		}
	}
	for _, query := range []string{"after=x", "after=1", "limit=0", "limit=1001", "type=nothing", "session_id=1", "user_id=%00", "user_id="} {
		n.Do("GET", "/api/events/?"+query, "", Bearer(n.Service)).WantCode(400, "invalid_request")
	}
	n.Do("GET", "/api/sessions/events/?limit=x", "", Token(mine)).WantCode(400, "invalid_request")
	n.Do("GET", "/api/sessions/events/", "").WantCode(401, "session_invalid")
	n.Do("GET", "/api/events/", "").WantCode(401, "key_invalid")
	n.Do("GET", "/api/events/", "", Token(mine)).WantCode(403, "forbidden")
	n.Do("GET", "/api/events/", "", Bearer(n.Service), Beside(mine)).WantCode(403, "forbidden")

	anonymous, visit := n.Login(`{}`)
	n.Sessions.Say(n.Event(300, session.EventUpdated, visit, ""))
	a := n.Do("GET", "/api/sessions/events/", "", Token(anonymous)).Want(200)
	if strings.Count(a.Body, `"id"`) != 1 || !strings.Contains(a.Body, visit) {
		t.Errorf("an anonymous session sees %s", a.Body)
	}
}

func TestEventStream_FollowsOwnSessionUntilRevoked(t *testing.T) {
	n := NewNode(t, nil)
	mine, id := n.Login(`{"user_id":"u1"}`)
	n.Sessions.Say(n.Event(5, session.EventCreated, id, "u1")) // older than the stream, so it must not be delivered
	l := n.Listen("/api/sessions/current/events/", AsCookie(mine))
	if got := n.Sessions.Followed; got.Session.String() != id || got.After.Index != n.Sessions.Position || l.Begins != got.After.String() {
		t.Errorf("the stream asks for %+v, and begins with %s", got, l.Begins)
	}
	for header, want := range map[string]string{"Cache-Control": "no-store", "Holdfast-Node": "n1", "X-Accel-Buffering": "no"} {
		if got := l.Response.Header.Get(header); got != want {
			t.Errorf("%s is %q", header, got)
		}
	}
	for i, what := range []session.EventType{session.EventUpdated, session.EventSuspicious, session.EventRotated, session.EventRefreshed, session.EventEvicted, session.EventUpdated} {
		n.Sessions.Say(n.Event(uint64(100+i), what, id, "u1"))
	}
	l.Wants("100-1", "updated")
	l.Wants("102-1", "refreshed")
	l.Wants("103-1", "refreshed")
	l.Wants("104-1", "revoked")
	if frame := l.Frame(); frame != "" {
		t.Errorf("after the end came %q", frame)
	}
}

func TestEventStream_ResumesAfterLastEventID(t *testing.T) {
	n := NewNode(t, nil)
	mine, id := n.Login(`{"user_id":"u1"}`)
	for i := range 3 {
		n.Sessions.Say(n.Event(uint64(100+i), session.EventUpdated, id, "u1"))
	}
	for _, l := range []*EventReader{
		n.Listen("/api/sessions/current/events/", Token(mine), "Last-Event-ID: 100-1"),
		n.Listen("/api/sessions/current/events/?after=100-1", Token(mine)),
		n.Listen("/api/events/?user_id=u1", Bearer(n.Service), "Accept: text/event-stream", "Last-Event-ID: 100-1"),
	} {
		l.Wants("101-1", "updated")
		l.Wants("102-1", "updated")
	}
	n.Do("GET", "/api/sessions/current/events/", "", Token(mine), "Last-Event-ID: 1.5").WantCode(400, "invalid_request")
	n.Do("GET", "/api/sessions/current/events/", "", Token(mine), "Last-Event-ID: 1-1", "Last-Event-ID: 1-1").WantCode(400, "invalid_request")
	n.Do("GET", "/api/events/", "", Bearer(n.Service), "Accept: text/event-stream", "Last-Event-ID: no").WantCode(400, "invalid_request")
	n.Do("GET", "/api/sessions/current/events/", "").WantCode(401, "session_invalid")
	if a := n.Do("HEAD", "/api/sessions/current/events/", "", Token(mine)).Want(200); a.Body != "" {
		t.Errorf("a head has the body %q", a.Body)
	}
}

func TestEventStream_OldTokenRevokesNothing(t *testing.T) {
	const path = "/api/sessions/current/events/"
	n := newTenantNode(t, nil)
	for key, tenant := range map[string]string{n.Service: "acme", n.key: "acme", addNoTenantKey(t, n.Node): ""} {
		old, _ := n.Login(`{"user_id":"u1","tenant_id":"` + tenant + `"}`)
		n.Sessions.Pass(time.Minute)
		rotated := n.Do("POST", "/api/sessions/refresh/", `{"rotate":true}`, Token(old)).Want(200).Text("token")
		n.Do("HEAD", path, "", Token(old)).Want(200)
		n.Sessions.Pass(6 * time.Minute) // a log without entries counts as an outage, which extends the grace period
		n.Do("HEAD", path, "", Token(old), "Last-Event-ID: 1-0").Want(401)
		n.Do("HEAD", path, "", Bearer(key), Beside(old)).Want(401)
		if tenant == "" {
			n.Do("GET", "/api/sessions/current/", "", Bearer(n.key), Beside(old)).Want(401) // another tenant's key can't revoke it
		}
		n.Do("HEAD", path, "", Token(rotated)).Want(200)

		n.Do("GET", "/api/sessions/current/", "", Bearer(key), Beside(old), "Last-Event-ID: 1-0").Want(401) // this still counts as theft
		n.Do("HEAD", path, "", Token(rotated)).Want(401)
	}
}

func TestEventStream_ServiceKeyFiltersByType(t *testing.T) {
	n := NewNode(t, nil)
	_, id := n.Login(`{"user_id":"u1"}`)
	l := n.Listen("/api/events/?type=suspicious", Bearer(n.Service), "Accept: text/html, text/event-stream;q=0.9")
	if n.Sessions.Followed.Type != session.EventSuspicious || n.Sessions.Followed.After.Index != n.Sessions.Position {
		t.Errorf("it follows %+v", n.Sessions.Followed)
	}
	n.Sessions.Say(n.Event(100, session.EventSuspicious, id, "u1"))
	l.Wants("100-1", "suspicious")
}

// Clients drop a stream after 20 seconds of silence, and count its node as failed.
func TestEventStream_IdleOneGetsComments(t *testing.T) {
	EachProtocol(t, nil, func(t *testing.T, n *Node) {
		mine, id := n.Login(`{"user_id":"u1"}`)
		l := n.Listen("/api/sessions/current/events/", Token(mine))
		for i := range 4 {
			began := time.Now()
			time.Sleep(8 * time.Second)
			n.Sessions.Say(n.Event(uint64(100+i), session.EventSuspicious, id, "u1")) // this stream leaves it out
			if frame := l.Frame(); frame != ":" || time.Since(began) != 15*time.Second {
				t.Fatalf("got %q after %s", frame, time.Since(began))
			}
		}
		time.Sleep(14 * time.Second)
		n.Server.Drain()
		Same(t, "", l.Frame())
	})
}

// A stream ends when the node drains, or when it can no longer prove that it is up to date. It must then release its
// resources.
func TestEventStream_EndsOnDrainOrStaleNode(t *testing.T) {
	n := NewNode(t, nil)
	mine, _ := n.Login(`{"user_id":"u1"}`)
	stale, drained := n.Listen("/api/sessions/current/events/", Token(mine)), n.Listen("/api/sessions/current/events/", Token(mine))
	n.Sessions.Mu.Lock()
	first := n.Sessions.Streams[0]
	n.Sessions.Mu.Unlock()
	first.Gone <- session.ErrStaleNode
	if frame := stale.Frame(); frame != "" {
		t.Errorf("a stream that ended says %q", frame)
	}
	if !strings.Contains(fmt.Sprint(Must(n.Registry.Gather())), "holdfast_http_event_streams") {
		t.Error("there is no series of streams")
	}
	n.Server.Drain()
	if frame := drained.Frame(); frame != "" {
		t.Errorf("a stream of a node that stops says %q", frame)
	}
	for deadline := time.Now().Add(20 * time.Second); ; time.Sleep(time.Millisecond) {
		n.Sessions.Mu.Lock()
		closed := n.Sessions.Closed
		n.Sessions.Mu.Unlock()
		if closed == 2 && n.Gauge("holdfast_http_event_streams") == 0 {
			break
		}
		if time.Now().After(deadline) {
			t.Fatalf("%d of 2 streams were closed", closed)
		}
	}
	n.Sessions.FailWith(session.ErrOverloaded)
	n.Do("GET", "/api/events/", "", Bearer(n.Service), "Accept: text/event-stream").WantCode(503, "overloaded")
	n.Sessions.FailWith(nil)
}

func TestEventStream_EndsWhenKeyIsRevoked(t *testing.T) {
	var keys *auth.Keys
	n := NewNode(t, func(c *api.Config) { keys = c.Keys })
	_, id := n.Login(`{"user_id":"u1"}`)
	l := n.Listen("/api/events/", Bearer(n.Service), "Accept: text/event-stream")
	n.Sessions.Say(n.Event(100, session.EventUpdated, id, "u1"))
	l.Wants("100-1", "updated")
	if err := auth.RevokeKey(n.KeysFile, "web"); err != nil {
		t.Fatal(err)
	}
	if err := keys.Reload(); err != nil {
		t.Fatal(err)
	}
	n.Sessions.Say(n.Event(101, session.EventUpdated, id, "u1"))
	if frame := l.Frame(); frame != "" {
		t.Errorf("after its key was revoked the stream says %q", frame)
	}
}
