package world

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestAwaitBalancer_WaitsForEachOfItsNodes(t *testing.T) {
	served := []string{"", "", "n2", "n2", "n3", "n2", "n1"} // at first, the balancer has no node
	var requests atomic.Int32
	balancer := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Holdfast-Node", served[int(requests.Add(1)-1)%len(served)])
	}))
	defer balancer.Close()
	w := World{Cluster: &harness.Cluster{}, balancers: map[string]string{"haproxy": balancer.Listener.Addr().String()}}
	for _, id := range []string{"n1", "n2", "n3", "n4", "n5"} {
		w.Nodes = append(w.Nodes, &harness.Node{ID: id})
	}

	must.Do(t, w.AwaitBalancer(t.Context()))
	if got := int(requests.Load()); got != len(served) {
		t.Errorf("returned after %d requests, want %d", got, len(served))
	}
}
