package main

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// frontendOf returns a frontend whose three nodes are one handler.
func frontendOf(t *testing.T, node http.HandlerFunc) *frontend {
	server := httptest.NewServer(node)
	t.Cleanup(server.Close)
	addrs := slices.Repeat([]string{server.Listener.Addr().String()}, nodeCount)
	f := &frontend{cluster: &cluster{Cluster: &harness.Cluster{}}, pools: newPools(addrs)}
	t.Cleanup(f.close)
	return f
}

func TestFrontend_NoticesLostLoginsAndLogouts(t *testing.T) {
	for status, loginLost := range map[int]bool{http.StatusOK: false, http.StatusUnauthorized: true} {
		f := frontendOf(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })
		v := &visit{token: "token", due: time.Now()}
		if err := f.read(t.Context(), v); (err != nil) != loginLost {
			t.Errorf("a read with status %d returned %v", status, err)
		}
		must.Do(t, f.logout(t.Context(), v))
		if _, err := f.checkLogouts(t.Context()); (err == nil) != loginLost {
			t.Errorf("the check of logouts with status %d returned %v", status, err)
		}
	}
}

func TestFrontend_ReadsThroughTheLeaderOncePerDashboardCall(t *testing.T) {
	var strong atomic.Int64
	f := frontendOf(t, func(_ http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Holdfast-Consistency") == "strong" {
			strong.Add(1)
		}
	})
	v := &visit{token: "token"}
	for range frontendRequests - visitUpdates {
		must.Do(t, f.read(t.Context(), v))
	}
	if got, want := strong.Load(), int64(loadsPerVisit*dashboardCalls); got != want {
		t.Errorf("%d reads went through the leader, want %d", got, want)
	}
}
