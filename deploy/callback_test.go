package deploy

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestCallback_ReachesExactlyOneNode(t *testing.T) {
	forEachProxy(t, func(t *testing.T, p proxy) {
		faults := []string{"stalled", "broken"}
		if p.name == "ingress-nginx" {
			faults = faults[:1] // docs/ingress.md states this limit
		}
		checkCallbacks(t, faults, func(nodes []string) string {
			free := must.Get(harness.FreeAddrs(2))(t)
			p.start(t, free, nodes)
			return free[0]
		})
	})
	for _, name := range balancers {
		t.Run("lb-"+name, func(t *testing.T) {
			t.Parallel()
			checkCallbacks(t, []string{"stalled", "broken"}, func(nodes []string) string {
				addr, _ := runBalancer(t, name, nodes)
				return addr
			})
		})
	}
}

// checkCallbacks sends callbacks through a proxy to three fake nodes: first with each fault, and then with a dead node.
func checkCallbacks(t *testing.T, faults []string, startProxy func(nodes []string) (addr string)) {
	var received atomic.Int32
	var node *httptest.Server
	var addrs []string
	for i := range 3 {
		node = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Holdfast-Node", fmt.Sprint("n", i+1))
			if r.FormValue("state") == "a&b" {
				received.Add(1)
			}
			switch {
			case r.URL.Path == "/auth/check":
				w.WriteHeader(http.StatusUnauthorized)
			case r.FormValue("code") == "stalled":
				w.WriteHeader(http.StatusServiceUnavailable)
			case r.FormValue("code") == "broken":
				panic(http.ErrAbortHandler)
			}
		}))
		t.Cleanup(node.Close)
		addrs = append(addrs, node.Listener.Addr().String())
	}
	addr := startProxy(addrs)
	callBack := func(code string) {
		t.Helper()
		response := must.Get(send(t, addr, "GET", "/auth/callback?state=a%26b&code="+code, ""))(t)
		response.Body.Close()
		if n := received.Swap(0); n != 1 || (response.StatusCode == http.StatusOK) != (code == "good") {
			t.Errorf("a %s callback reached the nodes %d times, and got %s", code, n, response.Status)
		}
	}
	for _, fault := range faults {
		for range 12 { // these leave connections that the proxy could reuse
			callBack("good")
		}
		callBack(fault)
	}
	node.Close()
	for range 12 {
		callBack("good")
	}
}
