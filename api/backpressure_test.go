package api_test

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/holdfastdb/holdfast/api/internal/apitest"
	"github.com/holdfastdb/holdfast/api/items"
	"github.com/holdfastdb/holdfast/session"
)

// slowStore takes a while for each put in the namespace "burst".
type slowStore struct {
	items.Store
	takes    time.Duration
	received *atomic.Int64
}

func (s slowStore) PutItem(ctx context.Context, c session.PutItem) (session.ItemView, error) {
	if c.Name.Namespace != "burst" {
		return s.Store.PutItem(ctx, c)
	}
	s.received.Add(1)
	time.Sleep(s.takes)
	return session.ItemView{}, nil
}

// burst sends 100 puts of 512 KiB, each without its last bytes. It returns the number of puts that have reached the store.
func burst(t *testing.T, n *Node, takes time.Duration, missing int) *atomic.Int64 {
	received := slowDown(n, takes)
	upload(t, n, 100, missing)
	return received
}

func slowDown(n *Node, takes time.Duration) (received *atomic.Int64) {
	store := slowStore{n.Sessions.ItemService.Store, takes, new(atomic.Int64)}
	n.Sessions.ItemService.Store = store
	return store.received
}

// upload starts puts of 512 KiB, each without its last bytes.
func upload(t *testing.T, n *Node, puts, missing int) (connections []io.Closer) {
	put := fmt.Sprintf("PUT /api/items/burst/k/ HTTP/1.1\r\nHost: x\r\n%s\r\nHoldfast-TTL: 60\r\nContent-Length: %d\r\n\r\n%s",
		Bearer(n.Service), 512<<10, strings.Repeat("x", 512<<10-missing))
	for range puts {
		connection := Must(n.Connect())
		t.Cleanup(func() { connection.Close() })
		go func() { _, _ = io.WriteString(connection, put) }()
		synctest.Wait()
		connections = append(connections, connection)
	}
	return connections
}

func TestBackpressure_UnfinishedUploadsPassTheirTurnOn(t *testing.T) {
	for name, abandoned := range map[string]bool{"abandoned": true, "stalled": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := NewNodeInMemory(t, nil)
				slowDown(n, 100*time.Millisecond)
				upload(t, n, 33, 0)
				for _, connection := range upload(t, n, 100, 1) {
					if abandoned {
						connection.Close()
					}
				}
				began := time.Now()
				n.Do("PUT", "/api/items/ns/k/", strings.Repeat("x", 5000), Bearer(n.Service), "Holdfast-TTL: 60").Want(201)
				if waited := time.Since(began); waited < 100*time.Millisecond || waited > 300*time.Millisecond {
					t.Errorf("the put waited for %v", waited)
				}
			})
		})
	}
}

func TestBackpressure_BurstWaitsInSockets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		received := burst(t, NewNodeInMemory(t, nil), 100*time.Millisecond, 0)
		if received.Load() != 33 {
			t.Errorf("the node holds %d bodies of 512 KiB", received.Load())
		}
		time.Sleep(time.Second)
		if received.Load() != 100 {
			t.Errorf("only %d puts got their turn", received.Load())
		}
	})
}

func TestBackpressure_DelayedUploadMayBeRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := NewNodeInMemory(t, nil)
		burst(t, n, 500*time.Millisecond, 0)
		connection := Must(n.Connect())
		defer connection.Close()
		Must(fmt.Fprintf(connection, "PUT /api/items/ns/k/ HTTP/1.1\r\nHost: x\r\n%s\r\nContent-Length: 5000\r\n\r\n", Bearer(n.Service)))
		time.Sleep(5500 * time.Millisecond)
		Must(connection.Write(make([]byte, 5000)))
		ReadResponses(t, connection)[0].WantCode(503, "overloaded")
	})
}

func TestBackpressure_DelaysOnlyLargeWrites(t *testing.T) {
	large := strings.Repeat("x", 60_000)
	batch := func(calls int, call string) string {
		return `{"calls":[` + strings.Repeat(call+",", calls-1) + call + "]}"
	}
	put := `{"method":"PUT","path":"/api/items/ns/k/","headers":{"Holdfast-TTL":"60"},"body":"` + large + `"}`
	for name, c := range map[string]struct {
		missing            int // bytes that the other uploads lack
		method, path, body string
		header             string
		status             int
		waits              time.Duration
	}{
		"large save":         {0, "PUT", "/api/items/ns/k/", large, "", 503, 2 * time.Second},
		"possible logout":    {0, "PUT", "/api/items/ns/k/", large, "If-Match: *", 412, 2 * time.Second},
		"large batch":        {0, "POST", "/api/batch/", batch(2, put), "", 200, 2 * time.Second},
		"small batch":        {0, "POST", "/api/batch/", batch(1, put), "", 200, 0},
		"batch of reads":     {0, "POST", "/api/batch/", batch(64, `{"method":"GET","path":"/api/items/ns/`+large[:200]+`/"}`), "", 200, 0},
		"logout":             {0, "POST", "/api/sessions/invalidate-all/", `{"user_id":"ada"}`, "", 200, 0},
		"after slow uploads": {1, "PUT", "/api/items/ns/k/", large, "", 201, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := NewNodeInMemory(t, nil)
				burst(t, n, 4500*time.Millisecond, c.missing)
				began := time.Now()
				response := n.Do(c.method, c.path, c.body, Bearer(n.Service), "Holdfast-TTL: 60", cmp.Or(c.header, "Accept: */*"))
				if response.Status != c.status || time.Since(began) != c.waits {
					t.Errorf("got %d after %v", response.Status, time.Since(began))
				}
				time.Sleep(time.Minute)
			})
		})
	}
}
