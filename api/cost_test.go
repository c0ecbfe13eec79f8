package api_test

import (
	"fmt"
	"math"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfastdb/holdfast/api"
	"github.com/holdfastdb/holdfast/api/auth"
	. "github.com/holdfastdb/holdfast/api/internal/apitest"
)

// cost is the work for one request, in counts that don't depend on the machine's speed.
type cost struct{ allocations, bytes, rows float64 }

// BenchmarkCost fails if a request takes more work than it did. It covers the handler and one replica, each login in a log entry
// of its own, but neither net/http nor Raft. `make test-bench` runs it. Lower a limit when you remove work.
func BenchmarkCost(b *testing.B) {
	sessions, keys := NewMemory(b), filepath.Join(b.TempDir(), "keys.json")
	key := Must(auth.AddKey(keys, auth.Key{Name: "web", Role: auth.RoleService, Created: time.Now()}))
	handler := Must(api.New(api.Config{
		CallConfig: api.CallConfig{NodeID: "n1", Keys: Must(auth.OpenKeys(keys))}, Policy: sessions.Policy, AccessLog: api.AccessLogErrors, Metrics: prometheus.NewRegistry(),
	}, sessions.Services(), &FixedCluster{})).Handler()
	users := 0
	login := func() *http.Request {
		users++
		body := fmt.Sprintf(`{"user_id":"user-%d","tenant_id":"acme","data":{"theme":"dark","cart":[1,2],"note":"%0300d"}}`, users, users)
		r := httptest.NewRequest("POST", "/api/sessions/create/", strings.NewReader(body))
		r.Header = http.Header{"Authorization": {"Bearer " + key}, "Content-Type": {"application/json"}}
		return r
	}
	first := httptest.NewRecorder()
	handler.ServeHTTP(first, login())
	token := string(TokenInResponse.FindSubmatch(first.Body.Bytes())[1])
	read := func() *http.Request {
		r := httptest.NewRequest("GET", "/api/sessions/current/", nil)
		r.Header.Set("Authorization", "Session "+token)
		return r
	}
	for name, c := range map[string]struct {
		request func() *http.Request
		most    cost
	}{
		"login": {login, cost{allocations: 73, bytes: 9_200, rows: 9}}, // 6 rows for the session, and 3 for the entry
		"read":  {read, cost{allocations: 11.5, bytes: 1030}},
	} {
		b.Run(name, func(b *testing.B) {
			const batch = 1000
			var got cost
			for b.Loop() {
				b.StopTimer()
				requests := make([]*http.Request, batch)
				for i := range requests {
					requests[i] = c.request()
				}
				var before, after runtime.MemStats
				rows := sessions.Table.Taken()
				runtime.ReadMemStats(&before)
				b.StartTimer()
				for _, r := range requests {
					w := discard{header: http.Header{}}
					if handler.ServeHTTP(&w, r); w.status >= 300 {
						b.Fatalf("status %d", w.status)
					}
				}
				runtime.ReadMemStats(&after)
				got = cost{float64(after.Mallocs-before.Mallocs) / batch, float64(after.TotalAlloc-before.TotalAlloc) / batch, float64(sessions.Table.Taken()-rows) / batch}
			}
			b.ReportMetric(got.allocations, "allocs/request")
			b.ReportMetric(got.bytes, "B/request")
			b.ReportMetric(got.rows, "rows/request")
			if got.allocations > c.most.allocations || got.bytes > c.most.bytes || math.Round(got.rows) > c.most.rows {
				b.Errorf("a request costs %+v, want at most %+v", got, c.most)
			}
		})
	}
}

// discard is an http.ResponseWriter that keeps only the status.
type discard struct {
	header http.Header
	status int
}

func (d *discard) Header() http.Header         { return d.header }
func (d *discard) WriteHeader(status int)      { d.status = status }
func (d *discard) Write(p []byte) (int, error) { return len(p), nil }
