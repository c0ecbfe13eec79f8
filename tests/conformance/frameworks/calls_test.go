package frameworks

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/holdfastdb/holdfast/client/internal/must"
	"github.com/holdfastdb/holdfast/client/internal/nodes"
)

// behindProxies starts another process of the shop, and calls before for each of its calls to a node.
func (s *shop) behindProxies(t *testing.T, with Settings, before func(*nodes.Node, *http.Request)) *shop {
	var addresses []string
	for _, n := range s.cluster.Nodes {
		proxy := httputil.NewSingleHostReverseProxy(must.Get(url.Parse(n.URL))(t))
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			sent, _ := io.ReadAll(r.Body) // until then, net/http doesn't notice that the shop has given up
			r.Body = io.NopCloser(bytes.NewReader(sent))
			if r.URL.Path != "/readyz" {
				before(n, r)
			}
			if r.Context().Err() == nil {
				proxy.ServeHTTP(w, r)
			}
		}))
		t.Cleanup(server.Close)
		addresses = append(addresses, server.URL)
	}
	return s.another(t, with, "HOLDFAST_ADDR="+strings.Join(addresses, ","))
}

// callsPerPage pins the calls of three pages. It takes the lowest of several counts, because a busy machine causes retries.
func callsPerPage(t *testing.T, s *shop) {
	var calls atomic.Int64
	counted := s.behindProxies(t, usualSettings(), func(*nodes.Node, *http.Request) { calls.Add(1) })
	b := counted.loggedIn(t, newUser())
	pin := func(name string, want int64, page func(int)) {
		var counts []int64
		for i := range 5 {
			calls.Store(0)
			page(i)
			counts = append(counts, calls.Load())
		}
		if slices.Min(counts) != want {
			t.Errorf("%s makes %v calls, want %d", name, counts, want)
		}
	}
	pin("a page without a cookie", 0, func(int) { counted.browser(t).get("/me").want(200) })
	pin("a page that reads the session", 1, func(int) { b.get("/account").want(200) })
	toChange := int64(2)
	if s.name == "Django engine" {
		toChange += 2 // the view saves, and then Django's own middleware checks the key and saves again
	}
	if s.name == "Fastify" {
		toChange++ // a save reads the session's generation first
	}
	pin("a page that changes it", toChange, func(i int) { b.patch("n", i).want(200) })
}
