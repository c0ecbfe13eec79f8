package api_test

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/api"
	"github.com/holdfastdb/holdfast/api/budget"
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

func slowDown(n *Node, takes time.Duration) (received *atomic.Int64) {
	store := slowStore{n.Sessions.ItemService.Store, takes, new(atomic.Int64)}
	n.Sessions.ItemService.Store = store
	return store.received
}

// upload starts puts of 512 KiB, each without its last bytes.
func upload(t *testing.T, n *Node, puts, missing int, authorization string) {
	request := fmt.Sprintf("PUT /api/items/burst/k/ HTTP/1.1\r\nHost: x\r\n%s\r\nHoldfast-TTL: 60\r\n", authorization)
	if authorization == "" {
		request = "POST /api/backchannel-logout/ HTTP/1.1\r\nHost: x\r\nContent-Type: application/x-www-form-urlencoded\r\n"
	}
	request += fmt.Sprintf("Content-Length: %d\r\n\r\n%s", 512<<10, strings.Repeat("x", 512<<10-missing))
	for range puts {
		connection := Must(n.Connect())
		t.Cleanup(func() { connection.Close() })
		go func() { _, _ = io.WriteString(connection, request) }()
		synctest.Wait()
	}
}

// takeSlots takes all slots of a node for some sizes, until the returned function is called.
func takeSlots(b *budget.Budget, kind budget.Kind, sizes ...int) (release func()) {
	var shares []*budget.Share
	for _, size := range sizes {
		for share := (&budget.Share{Budget: b, Kind: kind}); share.Fits(size); share = (&budget.Share{Budget: b, Kind: kind}) {
			shares = append(shares, share)
		}
	}
	return func() {
		for _, share := range shares {
			share.Release()
		}
	}
}

func withBudget(c *api.Config) { c.Budget = budget.New() }

func sameCalls(calls int, call string) string {
	return `{"calls":[` + strings.Repeat(call+",", calls-1) + call + "]}"
}

func TestMemory_BurstWaitsInSockets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := NewNodeInMemory(t, nil)
		received := slowDown(n, 100*time.Millisecond)
		if upload(t, n, 100, 0, Bearer(n.Service)); received.Load() != 8 {
			t.Errorf("the node holds %d bodies of 512 KiB", received.Load())
		}
		time.Sleep(session.MaxQueueTime)
		if received.Load() != 100 {
			t.Errorf("only %d puts were admitted", received.Load())
		}
	})
}

func TestMemory_StalledUploadsLoseTheirSlots(t *testing.T) {
	for name, c := range map[string]struct {
		hasKey bool
		puts   int
		waits  time.Duration
	}{"a few": {true, 12, 100 * time.Millisecond}, "more than the pool holds": {true, 44, 1400 * time.Millisecond}, "of strangers": {false, 44, 0}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n, authorization := NewNodeInMemory(t, nil), ""
				if c.hasKey {
					authorization = Bearer(n.Service)
				}
				upload(t, n, c.puts, 1, authorization)
				began := time.Now()
				n.Do("PUT", "/api/items/ns/k/", strings.Repeat("x", 500_000), Bearer(n.Service), TTL(60)).Want(201)
				if waited := time.Since(began); waited != c.waits {
					t.Errorf("the put waited for %v", waited)
				}
			})
		})
	}
}

func TestMemory_DelayedUploadMayBeRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := NewNodeInMemory(t, withBudget)
		time.AfterFunc(time.Second, takeSlots(n.Config.Budget, budget.Saves, 50_000))
		connection := Must(n.Connect())
		defer connection.Close()
		Must(fmt.Fprintf(connection, "PUT /api/items/ns/k/ HTTP/1.1\r\nHost: x\r\n%s\r\nContent-Length: 50000\r\n\r\n", Bearer(n.Service)))
		time.Sleep(5500 * time.Millisecond)
		Must(connection.Write(make([]byte, 50_000)))
		ReadResponses(t, connection)[0].WantCode(503, "overloaded")
	})
}

func TestMemory_FullQueuesDelayOnlyLargeRequests(t *testing.T) {
	large := strings.Repeat("x", 100_000)
	put := `{"method":"PUT","path":"/api/items/ns/k/","headers":{"Holdfast-TTL":"60"},"body":"` + large + `"}`
	const get = `{"method":"GET","path":"/api/items/ns/owned/"}`
	for name, c := range map[string]struct {
		method, path, body, header string
		status                     int
		contains                   string
		waits                      time.Duration
	}{
		"large save":           {"PUT", "/api/items/ns/k/", large, "", 503, "overloaded", 2 * time.Second},
		"a guest's large save": {"PUT", "/api/items/ns/guest/", large, "If-Match: *", 503, "overloaded", 2 * time.Second},
		"large read":           {"GET", "/api/items/ns/owned/", "", "", 503, "overloaded", 2 * time.Second},
		"large list":           {"GET", "/api/items/ns/?values=true", "", "", 503, "overloaded", 2 * time.Second},
		"large take":           {"POST", "/api/items/ns/owned/take/", "", "", 503, "overloaded", 2 * time.Second},
		"batch of large reads": {"POST", "/api/batch/", sameCalls(8, get), "", 200, `"status":503`, 2 * time.Second},
		"batch without a wait": {"POST", "/api/batch/", sameCalls(8, get), "Holdfast-Wait: no", 200, `"status":425`, 0},
		"batch of writes":      {"POST", "/api/batch/", sameCalls(1, put), "", 503, "overloaded", 2 * time.Second},
		"batch of small reads": {"POST", "/api/batch/", sameCalls(64, `{"method":"GET","path":"/api/items/ns/`+large[:400]+`/"}`), "", 200, `"status":404`, 0},
		"small save":           {"PUT", "/api/items/ns/k/", large[:16<<10], "", 201, "", 0},
		"small read":           {"GET", "/api/items/ns/guest/", "", "", 200, "xxx", 0},
		"list of keys":         {"GET", "/api/items/ns/", "", "", 200, "owned", 0},
		"Passport's logout":    {"PUT", "/api/items/ns/owned/", large, "If-Match: *", 200, "", 0},
		"large delete":         {"DELETE", "/api/items/ns/owned/", "", "", 204, "", 0},
		"logout":               {"POST", "/api/sessions/invalidate-all/", `{"user_id":"ada"}`, "", 200, "", 0},
	} {
		t.Run(name, func(t *testing.T) {
			EachProtocol(t, withBudget, func(t *testing.T, n *Node) {
				n.Do("PUT", "/api/items/ns/owned/?owner=bob", large, Bearer(n.Service), TTL(60)).Want(201)
				n.Do("PUT", "/api/items/ns/guest/", large[:64<<10], Bearer(n.Service), TTL(60)).Want(201)
				takeSlots(n.Config.Budget, budget.Saves, 64<<10, 256<<10, 1<<20)
				takeSlots(n.Config.Budget, budget.Results, 256<<10, 1<<20, 4<<20)
				began, index := time.Now(), n.Sessions.Index()
				response := n.Do(c.method, c.path, c.body, Bearer(n.Service), TTL(60), cmp.Or(c.header, "Accept: */*"))
				if response.Want(c.status).Has(c.contains); time.Since(began) != c.waits {
					t.Errorf("the request took %v", time.Since(began))
				}
				if c.status == 503 && n.Sessions.Index() != index {
					t.Error("the rejected request has changed something")
				}
			})
		})
	}
}

func TestMemory_RequestsThatHaveWaitedSucceed(t *testing.T) {
	EachProtocol(t, withBudget, func(t *testing.T, n *Node) {
		value := strings.Repeat("x", 500_000)
		time.AfterFunc(time.Second, takeSlots(n.Config.Budget, budget.Saves, len(value)))
		n.Do("PUT", "/api/items/ns/warm/", "v", Bearer(n.Service), TTL(60)).Want(201) // HTTP/2 uses this connection for all
		var puts sync.WaitGroup
		for range 127 { // with the login, all streams of an HTTP/2 connection
			puts.Go(func() { n.Do("PUT", "/api/items/ns/k/", value[:300_000], Bearer(n.Service), TTL(60)) })
		}
		synctest.Wait()
		began := time.Now()
		if n.Login(`{"user_id":"ada"}`); time.Since(began) > 0 {
			t.Errorf("a login waited %v for the uploads", time.Since(began))
		}
		if puts.Wait(); time.Since(began) != time.Second {
			t.Errorf("the uploads took %v", time.Since(began))
		}
		n.Do("PUT", "/api/items/ns/k/", value, Bearer(n.Service), TTL(60)).Want(200)
		time.AfterFunc(time.Second, takeSlots(n.Config.Budget, budget.Results, 1<<20, 4<<20))
		response := n.Do("POST", "/api/batch/", sameCalls(4, `{"method":"GET","path":"/api/items/ns/k/"}`), Bearer(n.Service)).Want(200)
		Same(t, 4, strings.Count(string(response.Body), value))
		Same(t, 2*time.Second, time.Since(began))
	})
}

func TestMemory_SlowReadersLoseTheirSlots(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := NewNodeInMemory(t, nil)
		n.Do("PUT", "/api/items/ns/k/", strings.Repeat("x", 500_000), Bearer(n.Service), TTL(60)).Want(201)
		for range 20 {
			connection := Must(n.Connect())
			defer connection.Close()
			get := fmt.Sprintf("GET /api/items/ns/k/ HTTP/1.1\r\nHost: x\r\n%s\r\n\r\n", Bearer(n.Service))
			Must(io.WriteString(connection, strings.Repeat(get, 16)))
			synctest.Wait()
		}
		began := time.Now()
		if n.Do("GET", "/api/items/ns/k/", "", Bearer(n.Service)).Want(200); time.Since(began) != 100*time.Millisecond {
			t.Errorf("the read waited for %v", time.Since(began))
		}
	})
}

func TestMemory_SlowLinkLosesNoRequest(t *testing.T) {
	value := strings.Repeat("x", 300_000)
	for name, request := range map[string]string{
		"saves": "PUT /api/items/ns/k/ HTTP/1.1\r\nHost: x\r\n%s\r\nHoldfast-TTL: 60\r\nContent-Length: 300000\r\n" + Closing + "\r\n" + value,
		"reads": "GET /api/items/ns/k/ HTTP/1.1\r\nHost: x\r\n%s\r\n" + Closing + "\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := NewNodeInMemory(t, nil)
				n.Do("PUT", "/api/items/ns/k/", value, Bearer(n.Service), TTL(60)).Want(201)
				var clients sync.WaitGroup
				for range 50 {
					connection := Must(n.Connect())
					defer connection.Close()
					clients.Go(func() {
						go func() {
							_, _ = io.Copy(connection, slowReader{strings.NewReader(fmt.Sprintf(request, Bearer(n.Service)))})
						}()
						got, _ := io.ReadAll(slowReader{connection})
						if !bytes.HasPrefix(got, []byte("HTTP/1.1 200")) || name == "reads" && !bytes.HasSuffix(got, []byte(value)) {
							t.Errorf("got %d bytes: %.300s", len(got), got)
						}
					})
				}
				clients.Wait()
			})
		})
	}
}

// slowReader delivers 100 KB per second.
type slowReader struct{ io.Reader }

func (r slowReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p[:min(len(p), 4000)])
	time.Sleep(time.Duration(n) * 10 * time.Microsecond)
	return n, err
}

func TestMemory_BatchesShareTheirGoroutines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := NewNodeInMemory(t, nil)
		received := slowDown(n, 10*time.Millisecond)
		body := sameCalls(64, `{"method":"PUT","path":"/api/items/burst/k/","headers":{"Holdfast-TTL":"60"},"body":"v"}`)
		var batches sync.WaitGroup
		for range 20 {
			batches.Go(func() {
				response := n.Do("POST", "/api/batch/", body, Bearer(n.Service))
				Same(t, 64, strings.Count(string(response.Body), `"status":200`))
			})
			synctest.Wait()
		}
		if running := received.Load(); running != 1024+4 { // four batches have begun their first call themselves
			t.Errorf("%d calls run at once", running)
		}
		batches.Wait()
	})
}

func TestMemory_ErasureDoesNotWait(t *testing.T) {
	n := NewNode(t, withBudget)
	for range 60 {
		token, _ := n.Login(`{"user_id":"ada"}`)
		n.Do("DELETE", "/api/sessions/current/", "", Token(token))
	}
	takeSlots(n.Config.Budget, budget.Results, 256<<10)
	n.Do("POST", "/cluster/users/erase/", `{"user_id":"ada"}`, Bearer(n.Operator)).Want(200)
}
