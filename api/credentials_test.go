package api_test

import (
	"context"
	"crypto/rand"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/api"
	"github.com/holdfastdb/holdfast/api/auth"
	. "github.com/holdfastdb/holdfast/api/internal/apitest"
	"github.com/holdfastdb/holdfast/session"
)

// The tests of package auth try all kinds of forged logins.
func TestLoginJWT_RejectionIncludesReason(t *testing.T) {
	n := NewNode(t, nil)
	good := n.JWT("u1", nil)
	for name, text := range map[string]string{
		"no signature":   good[:strings.LastIndexByte(good, '.')+1],
		"other audience": n.JWT("u1", map[string]any{"aud": "https://other.example.com"}),
		"expired":        n.JWT("u1", map[string]any{"exp": n.Now().Add(-time.Minute).Unix()}),
		"14 KiB of dots": strings.Repeat(".", 14<<10),
	} {
		a := n.Do("POST", "/api/sessions/create/", "{}", Bearer(text))
		a.T = t
		if a.WantCode(401, "login_invalid"); !strings.HasPrefix(a.Header.Get("WWW-Authenticate"), "Bearer ") || len(a.Text("detail")) < 10 {
			t.Errorf("%s: %v %s", name, a.Header, a.Body)
		}
		n.Do("GET", "/api/sessions/", "", Bearer(text)).WantCode(401, "login_invalid")
		n.Do("POST", "/api/sessions/invalidate-all/", "", Bearer(text)).WantCode(401, "login_invalid")
	}
	if a := n.Raw("GET /api/sessions/ HTTP/1.1\r\nHost: x\r\n" + Bearer(strings.Repeat(".", 1<<20)) + "\r\n\r\n"); len(a) != 1 || a[0].Status != 431 {
		t.Errorf("a megabyte of dots got %+v", a)
	}
	n.Do("GET", "/api/sessions/", "", Bearer(good)).Want(200)
}

// waiting is a Sessions whose reads wait until the request's deadline, as if the node could never prove that it is up to
// date.
type waiting struct{ *Memory }

func (waiting) Get(ctx context.Context, _ session.Token, _ session.Client, _ bool, _ session.Consistency) (session.View, error) {
	<-ctx.Done()
	return session.View{}, ctx.Err()
}

func (waiting) Patch(ctx context.Context, _ session.Patch) (session.View, error) {
	<-ctx.Done()
	return session.View{}, ctx.Err()
}

func TestRequestTimeout_EndsWaitingRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := Must(api.New(api.Config{CallConfig: api.CallConfig{NodeID: "n1", RequestTimeout: 50 * time.Millisecond}}, api.Services{Sessions: waiting{NewMemory(t)}}, &FixedCluster{}))
		for method, want := range map[string]string{"GET": "overloaded", "PATCH": "outcome_unknown"} {
			request := httptest.NewRequest(method, "/api/sessions/current/", strings.NewReader("{}"))
			request.Header.Set("Content-Type", "application/json")
			request.Header.Set("Authorization", "Session "+Must(session.Mint(rand.Reader, 1)).Reveal())
			request.Header.Set("Holdfast-Index", "1122334455667788.18446744073709551615")
			began := time.Now()
			w := httptest.NewRecorder()
			server.Handler().ServeHTTP(w, request)
			if w.Code != 503 || !strings.Contains(w.Body.String(), want) || w.Header().Get("Retry-After") == "" {
				t.Errorf("%s: %d %s", method, w.Code, w.Body)
			}
			if took := time.Since(began); took > 2*time.Second {
				t.Errorf("%s took %s", method, took)
			}
		}
	})
}

func TestLoginJWT_UnknownKeyGetsRetryAfter(t *testing.T) {
	down := httptest.NewServer(http.NotFoundHandler())
	defer down.Close()
	logins := Must(auth.OpenLogins(auth.LoginConfig{Issuers: []auth.Issuer{{Issuer: Issuer, Audiences: []string{Audience}, JWKSURL: down.URL}}}))
	defer logins.Close()
	n := NewNode(t, func(c *api.Config) { c.Logins, c.BadTokenRate = logins, 0.6 })
	text := n.JWT("u1", nil)
	var last Response
	for range 6 { // the first five ask the issuer
		last = n.Do("POST", "/api/sessions/create/", "{}", Bearer(text)).WantCode(503, "stale_node")
	}
	if seconds, err := strconv.Atoi(last.Header.Get("Retry-After")); err != nil || seconds < 2 || seconds > 10 {
		t.Errorf("Retry-After: %s", last.Header.Get("Retry-After"))
	}
	n.Do("POST", "/api/sessions/create/", "{}", Bearer(text)).WantCode(429, "rate_limited")
}
