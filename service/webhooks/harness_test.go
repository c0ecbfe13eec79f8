package webhooks

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/service/documents/documentstest"
	"github.com/holdfastdb/holdfast/session"
)

const testCluster = 7

// eventLog is an event log in memory.
type eventLog struct {
	mu        sync.Mutex
	events    []session.Event
	histories []session.Event // also the events below the floor
	index     uint64
	floor     session.EventID
}

func (l *eventLog) Index() session.Index {
	l.mu.Lock()
	defer l.mu.Unlock()
	return session.Index{Cluster: testCluster, Index: l.index}
}

// add appends an event of a user's session and returns its id.
func (l *eventLog) add(kind session.EventType, user string) string {
	return l.addIn("acme", kind, user)
}

func (l *eventLog) addIn(tenant string, kind session.EventType, user string) string {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.index++
	e := session.Event{ID: session.EventID{Index: l.index}, Time: session.FromStd(time.Now()), Type: kind, UserID: user, TenantID: tenant}
	l.events, l.histories = append(l.events, e), append(l.histories, e)
	return e.ID.String()
}

// deleteBefore deletes the events with a smaller index, as the sweep does.
func (l *eventLog) deleteBefore(index uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.floor = session.EventID{Index: index}
	l.events = slices.DeleteFunc(l.events, func(e session.Event) bool { return e.ID.Compare(l.floor) < 0 })
}

// erase deletes the events of a user, as an erasure does.
func (l *eventLog) erase(user string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	erased := func(e session.Event) bool { return e.UserID == user }
	l.events, l.histories = slices.DeleteFunc(l.events, erased), slices.DeleteFunc(l.histories, erased)
}

func (l *eventLog) Event(id session.EventID) (*session.Event, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	at, found := slices.BinarySearchFunc(l.histories, id, func(e session.Event, id session.EventID) int { return e.ID.Compare(id) })
	if !found {
		return nil, nil
	}
	return new(l.histories[at]), nil
}

func (l *eventLog) ListEvents(_ context.Context, q session.ListEvents) (session.EventPage, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	page := session.EventPage{Next: q.After, Index: session.Index{Cluster: testCluster, Index: l.index}}
	if q.After.Index+1 < l.floor.Index {
		page.Deleted = l.floor
	}
	first, found := slices.BinarySearchFunc(l.events, q.After, func(e session.Event, id session.EventID) int { return e.ID.Compare(id) })
	if found {
		first++
	}
	for _, e := range l.events[first:] {
		if len(page.Events) == q.Limit {
			page.More = true
			break
		}
		page.Next = e.ID
		if (q.UserID == "" || q.UserID == e.UserID) && (q.Session.IsZero() || q.Session == e.SessionID) {
			page.Events = append(page.Events, e)
		}
	}
	return page, nil
}

// receiver is an HTTP server in memory. It records the messages that it has accepted.
type receiver struct {
	// respond returns the status for a message; nil accepts all. It may set headers.
	respond  func(m received, h http.Header) int
	broken   atomic.Bool // responds with 500
	mu       sync.Mutex
	accepted []received
	requests []received
}

type received struct {
	ID, Type, User string
	Data           map[string]string
	At             time.Time
	Header         http.Header
	Body           string
}

func (r *receiver) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	body, _ := io.ReadAll(request.Body)
	var content struct {
		Type string
		Data map[string]string
	}
	_ = json.Unmarshal(body, &content)
	m := received{request.Header.Get("webhook-id"), content.Type, content.Data["user_id"], content.Data, time.Now(), request.Header, string(body)}
	status := http.StatusNoContent
	if r.broken.Load() {
		status = http.StatusInternalServerError
	} else if r.respond != nil {
		status = r.respond(m, w.Header())
	}
	r.mu.Lock()
	r.requests = append(r.requests, m)
	if status < 300 {
		r.accepted = append(r.accepted, m)
	}
	r.mu.Unlock()
	w.WriteHeader(status)
}

// ids returns the ids of the messages that were accepted for a user, without repetitions.
func (r *receiver) ids(user string) (ids []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range r.accepted {
		if m.User == user && !slices.Contains(ids, m.ID) {
			ids = append(ids, m.ID)
		}
	}
	return ids
}

func (r *receiver) all() []received {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.requests)
}

// testNetwork connects host names to receivers in memory. Every name has an address of a range for documentation.
type testNetwork struct {
	servers map[string]*pipeListener
	broken  atomic.Bool // connections are refused
}

var testRange = netip.MustParsePrefix("203.0.113.0/24")

func (n *testNetwork) network() *Network {
	names := map[netip.Addr]string{}
	next := testRange.Addr()
	for name := range n.servers {
		next = next.Next()
		names[next] = name
	}
	return &Network{
		Resolve: func(_ context.Context, host string) ([]netip.Addr, error) {
			for address, name := range names {
				if name == host {
					return []netip.Addr{address}, nil
				}
			}
			return nil, errors.New("no such host")
		},
		Dial: func(ctx context.Context, address netip.AddrPort) (net.Conn, error) {
			if n.broken.Load() {
				return nil, errors.New("connection refused")
			}
			client, server := net.Pipe()
			select {
			case n.servers[names[address.Addr()]].connections <- server:
				return client, nil
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		},
	}
}

type pipeListener struct {
	connections chan net.Conn
	closed      chan struct{}
	once        sync.Once
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.connections:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error   { l.once.Do(func() { close(l.closed) }); return nil }
func (l *pipeListener) Addr() net.Addr { return &net.TCPAddr{} }

// cluster is what the engines of all nodes share.
type cluster struct {
	t         *testing.T
	log       *eventLog
	documents documentstest.Store
	network   *testNetwork
	keys      atomic.Pointer[[][]byte]
	keyed     atomic.Pointer[session.KeyLimits]
	diskLow   atomic.Bool // documents can't be changed
}

// newCluster starts a server for each receiver, under its name.
func newCluster(t *testing.T, receivers map[string]*receiver) *cluster {
	c := &cluster{
		t: t, log: &eventLog{index: 10}, network: &testNetwork{servers: map[string]*pipeListener{}},
	}
	c.keys.Store(&[][]byte{make([]byte, session.SealKeyLen)})
	c.setKeys()
	c.documents.Fail = func(put *session.PutDocument) error {
		if put != nil && c.diskLow.Load() {
			return session.ErrDiskLow
		}
		return nil
	}
	for name, r := range receivers {
		l := &pipeListener{connections: make(chan net.Conn), closed: make(chan struct{})}
		c.network.servers[name] = l
		server := &http.Server{Handler: r}
		ended := make(chan struct{})
		go func() {
			defer close(ended)
			_ = server.Serve(l)
		}()
		t.Cleanup(func() {
			_ = server.Close()
			<-ended
			time.Sleep(time.Hour) // until the handlers have returned
		})
	}
	return c
}

// setKeys sets the tenants that have a key.
func (c *cluster) setKeys(tenants ...string) {
	keys := session.KeyLimits{Namespaces: map[string][]string{}}
	for _, tenant := range tenants {
		keys.Add(tenant, nil, true)
	}
	c.keyed.Store(&keys)
}

type node struct {
	*Engine
	leading atomic.Bool
}

func (c *cluster) node(leading bool) *node { return c.nodeThatLooks(leading, 0) }

func (c *cluster) nodeThatLooks(leading bool, every time.Duration) *node {
	n := &node{}
	n.leading.Store(leading)
	n.Engine = Open(Config{
		Events: c.log, Documents: &c.documents, SealKeys: func() [][]byte { return *c.keys.Load() }, Leading: n.leading.Load,
		Cluster: func() uint64 { return testCluster }, Keys: func() session.KeyLimits { return *c.keyed.Load() },
		Allow: []netip.Prefix{testRange}, Network: c.network.network(), lookInterval: every, NamedAfter: func() uint64 { return 0 },
	})
	c.t.Cleanup(func() { _ = n.Close() })
	return n
}

// hook creates a webhook for a receiver.
func (c *cluster) hook(n *node, host string) Webhook {
	c.t.Helper()
	url := "http://" + host + "/hook"
	w := must.Get(n.Create(c.t.Context(), Settings{URL: &url}, nil))(c.t)
	return w
}

func (c *cluster) get(n *node, id string) Webhook {
	c.t.Helper()
	w := must.Get(n.Get(c.t.Context(), id))(c.t)
	return w
}

// sleep lets fake time pass, and waits until nothing moves any more.
func sleep(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

func equal(t *testing.T, what string, got, want []string) {
	t.Helper()
	if !slices.Equal(got, want) {
		t.Fatalf("%s: got %d, want %d: %.200v, want %.200v", what, len(got), len(want), fmt.Sprint(got), fmt.Sprint(want))
	}
}
