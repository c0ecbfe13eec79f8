package devcluster

import (
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
)

// balanced starts a balancer with one node for each handler, and returns the URL of the balancer. For a nil handler, the
// node is down.
func balanced(t *testing.T, handlers ...http.Handler) string {
	t.Helper()
	var addrs []string
	for _, handler := range handlers {
		if handler == nil {
			addrs = append(addrs, testkit.DeadAddr(t))
			continue
		}
		node := httptest.NewServer(handler)
		t.Cleanup(node.Close)
		addrs = append(addrs, node.Listener.Addr().String())
	}
	ln := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
	b := NewBalancer(addrs)
	serving := b.Start(ln)
	t.Cleanup(func() {
		must.Do(t, b.Close())
		if err := <-serving; err != nil {
			t.Error(err)
		}
	})
	return "http://" + ln.Addr().String()
}

func echo(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	w.Header().Set("Seen-Host", r.Host)
	w.Header().Set("Seen-For", r.Header.Get("X-Forwarded-For"))
	_, _ = w.Write(body)
}

func TestBalancer_SendsWriteToLiveNode(t *testing.T) {
	url := balanced(t, nil, http.HandlerFunc(echo), nil)
	for range 6 {
		response := must.Get(http.Post(url+"/x", "application/json", strings.NewReader("hello")))(t)
		body, _ := io.ReadAll(response.Body)
		response.Body.Close()
		if response.StatusCode != http.StatusOK || string(body) != "hello" {
			t.Fatal(response.Status, string(body))
		}
		if got := response.Header.Get("Seen-Host"); !strings.HasSuffix(url, got) {
			t.Errorf("the node saw host %q", got)
		}
		if got := response.Header.Get("Seen-For"); got != "127.0.0.1" {
			t.Errorf("the node saw client %q", got)
		}
	}
}

func TestBalancer_ForwardsWholeBody(t *testing.T) {
	url := balanced(t, http.HandlerFunc(echo))
	for _, size := range []int{0, 1 << 20, balancerMaxBody, balancerMaxBody + 1, 3 * balancerMaxBody} {
		response := must.Get(http.Post(url+"/x", "application/octet-stream", strings.NewReader(strings.Repeat("x", size))))(t)
		body, err := io.ReadAll(response.Body)
		response.Body.Close()
		if err != nil || len(body) != size {
			t.Errorf("of %d bytes %d have arrived: %v", size, len(body), err)
		}
	}
}

func TestBalancer_RetriesOnlyIdempotentRequests(t *testing.T) {
	breaking := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/readyz" {
			return
		}
		panic(http.ErrAbortHandler)
	})
	url := balanced(t, breaking, breaking)
	for _, c := range []struct {
		method, key string
		harmless    bool
	}{{"GET", "", true}, {"POST", "", false}, {"POST", "k", true}, {"PATCH", "", false}, {"DELETE", "", true}} {
		r := must.Get(http.NewRequest(c.method, url+"/x", nil))(t)
		r.Header.Set("Idempotency-Key", c.key)
		if got := harmless(r, io.ErrUnexpectedEOF); got != c.harmless {
			t.Errorf("%s with key %q: harmless %v", c.method, c.key, got)
		}
	}
	response := must.Get(http.Post(url+"/x", "text/plain", strings.NewReader("x")))(t)
	defer response.Body.Close()
	var problem struct{ Detail string }
	if err := json.NewDecoder(response.Body).Decode(&problem); err != nil || response.StatusCode != http.StatusBadGateway {
		t.Error(response.Status, err)
	}
	if !strings.Contains(problem.Detail, "may have been executed") {
		t.Error(problem.Detail)
	}
}

func TestBalancer_PrefersReadyNodes(t *testing.T) {
	notReady := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusServiceUnavailable)
	})
	url := balanced(t, notReady, http.HandlerFunc(echo))
	streak := 0
	testkit.Eventually(t, "no request reaches the node that is not ready", func() bool {
		response := must.Get(http.Get(url + "/x"))(t)
		response.Body.Close()
		streak++
		if response.StatusCode != http.StatusOK {
			streak = 0
		}
		return streak == 4
	})
}
