package main

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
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

func TestFrontend_NoticesLostLogouts(t *testing.T) {
	for status, isLost := range map[int]bool{http.StatusOK: true, http.StatusUnauthorized: false} {
		f := frontendOf(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) })
		must.Do(t, f.logout(t.Context(), &visit{token: "token", due: time.Now()}))
		if _, err := f.checkLogouts(t.Context()); (err != nil) != isLost {
			t.Errorf("the check of logouts with status %d returned %v", status, err)
		}
	}
}

func TestFrontend_NoticesARejectedLiveSession(t *testing.T) {
	f := frontendOf(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodPatch {
			w.WriteHeader(http.StatusUnauthorized)
		}
	})
	if err := f.update(t.Context(), &visit{token: "token", due: time.Now()}, 1); err == nil {
		t.Error("the rejection went unnoticed")
	}
}

func TestFrontend_TellsExpiredSessionsFromLostOnes(t *testing.T) {
	b := &bench{config: config{bin: "../../bin/holdfast"}, work: t.TempDir()}
	t.Cleanup(b.children.KillAll)
	c := must.Get(b.startCluster(t.Context(), 0, harness.ClusterConfig{Args: []string{"--touch-interval=100ms"}}))(t)
	f := newFrontend(t.Context(), c, time.Minute)
	t.Cleanup(f.close)
	v := new(visit)
	token := tokenIn(must.Get(f.call(t.Context(), v, http.MethodPost, "create", "", []byte(`{"idle_timeout":"1s"}`)))(t))
	readUntilRejected := func(token string) {
		v.token = token
		for range 10 {
			must.Do(t, harness.Pause(t.Context(), 1500*time.Millisecond))
			if must.Do(t, f.read(t.Context(), v)); v.token == "" {
				return
			}
		}
		t.Fatal("the session is still accepted")
	}
	readUntilRejected(token)
	if expired, err := f.checkMissing(t.Context()); expired != 1 || err != nil {
		t.Errorf("after an idle timeout, %d sessions have expired: %v", expired, err)
	}
	readUntilRejected("hfs_00000000-0000-7000-8000-000000000000" + token[strings.Index(token, "."):])
	if _, err := f.checkMissing(t.Context()); err == nil || !strings.Contains(err.Error(), "login was lost") {
		t.Errorf("for a session that the cluster doesn't know, the check returned %v", err)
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
