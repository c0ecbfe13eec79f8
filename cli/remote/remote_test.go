package remote

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/cluster/pki"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestBaseURL_AcceptsIPv6Zones(t *testing.T) {
	for addr, want := range map[string]string{
		"n1:8080":                        "http://n1:8080",
		"[fe80::1%eth0]:8080":            "http://[fe80::1%25eth0]:8080",
		"https://[fe80::1%25eth0]:8080/": "https://[fe80::1%25eth0]:8080",
		"http://[2001:db8::1]:8080":      "http://[2001:db8::1]:8080",
		"n1:8080%2f..%2fadmin":           "",
		"http://n1:8080/cluster/status":  "",
		"http://user:password@n1:8080":   "",
	} {
		if got, err := BaseURL(addr); got != want || (err == nil) != (want != "") {
			t.Errorf("%s: %q, %v", addr, got, err)
		}
	}
}

func TestClusterKey_UsedWhenNodeIsStale(t *testing.T) {
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasPrefix(r.Header.Get("Authorization"), "Bearer ") {
			w.WriteHeader(http.StatusServiceUnavailable)
			_, _ = io.WriteString(w, `{"code":"stale_node"}`)
		}
	}))
	defer node.Close()
	file := filepath.Join(t.TempDir(), "cluster.key")
	must.Do(t, os.WriteFile(file, []byte(pki.NewKey().Reveal()), 0o600))
	for path, want := range map[string]bool{file: true, file + "x": false} {
		r := &Remote{Addrs: []string{node.URL}, Key: "hfo_key", clusterKeyFile: path}
		if err := r.Ask(t.Context(), http.MethodGet, "/cluster/status", nil); (err == nil) != want {
			t.Errorf("%s: %v", path, err)
		}
		if r.Ask(t.Context(), http.MethodPost, "/api/sessions/invalidate-all/", nil) == nil {
			t.Errorf("%s: a change got the rights of an operator", path)
		}
	}
}

func TestClusterKey_CannotSignUpload(t *testing.T) {
	r := &Remote{Key: signWith + "cluster.key"}
	_, err := r.NewRequest(t.Context(), DefaultAddr, http.MethodPut, "/cluster/snapshot", io.LimitReader(strings.NewReader("a backup"), 4))
	if err == nil || !strings.Contains(err.Error(), "keys create --role operator") {
		t.Error(err)
	}
}

// A frozen node may execute its copy of a write long after the next node has.
func TestSend_AttemptsShareAnIdempotencyKey(t *testing.T) {
	keys := make(chan string, 4)
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		keys <- r.Header.Get("Idempotency-Key")
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer node.Close()
	r := &Remote{Addrs: []string{node.URL, node.URL}, Key: "hfo_key"}
	for range 2 {
		_ = r.Ask(t.Context(), http.MethodPost, "/cluster/sessions/revoke-all/", nil)
	}
	if first, retry, next := <-keys, <-keys, <-keys; first == "" || retry != first || next == first {
		t.Errorf("a write had the key %q, its retry %q, and the next write %q", first, retry, next)
	}
}
