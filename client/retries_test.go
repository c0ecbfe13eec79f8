package holdfast_test

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/internal/must"
)

// retryCase is a case of testdata/retries.json, which explains the fields.
type retryCase struct {
	Name, Call                              string
	Nodes, Callers, Calls, Requests, AtHome int
	Timeout                                 time.Duration
	Home                                    *sickness
	All, After                              sickness
	MayFail                                 bool

	batches bool // the reads that begin together share a request
}

type sickness struct {
	Dead, Frozen, Forgotten bool
	Delay, Lasts            time.Duration
	Rejects                 string
	Status                  int
}

// fakeNodes serves all addresses of a case through connections in memory.
type fakeNodes struct {
	retryCase
	home             string
	accepted         chan net.Conn
	closed           chan struct{}
	since            atomic.Pointer[time.Time] // when the nodes changed
	requests, atHome atomic.Int64
}

type isOldKey struct{}

func (f *fakeNodes) Addr() net.Addr { return &net.TCPAddr{} }
func (f *fakeNodes) Close() error   { close(f.closed); return nil }

func (f *fakeNodes) Accept() (net.Conn, error) {
	select {
	case conn := <-f.accepted:
		return conn, nil
	case <-f.closed:
		return nil, net.ErrClosed
	}
}

func (f *fakeNodes) dial(context.Context, string, string) (net.Conn, error) {
	client, server := net.Pipe()
	select {
	case f.accepted <- server:
		return client, nil
	case <-f.closed:
		return nil, net.ErrClosed
	}
}

func (f *fakeNodes) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	calls, response := int64(1), "{}"
	if r.URL.Path == "/api/batch/" {
		calls = int64(bytes.Count(body, []byte(`"method"`)))
		const result = `{"status":200,"headers":{"holdfast-index":"aaaaaaaaaaaaaaaa.7"},"body":"{}"}`
		response = `{"results":[` + strings.Repeat(result+",", int(calls)-1) + result + "]}"
	}
	since, isCall, atHome := f.since.Load(), r.URL.Path != "/readyz", "http://"+r.Host == f.home
	node := f.All
	if since == nil {
		node = sickness{Delay: 50} // so that each call needs a connection of its own
	} else if atHome && f.Home != nil {
		node = *f.Home
	}
	if node.Lasts > 0 && time.Since(*since) >= node.Lasts*time.Millisecond {
		node = f.After
	}
	if node.Dead {
		panic(http.ErrAbortHandler)
	}
	forgotten := node.Forgotten && r.Context().Value(isOldKey{}) == true
	if since != nil && isCall && !forgotten {
		f.requests.Add(calls)
		if atHome {
			f.atHome.Add(calls)
		}
	}
	if node.Frozen || forgotten {
		<-r.Context().Done()
	} else if isCall {
		select {
		case <-r.Context().Done():
		case <-time.After(node.Delay * time.Millisecond):
		}
	}
	if node.Status != 0 {
		w.WriteHeader(node.Status)
		return
	}
	w.Header().Set("Holdfast-Index", "aaaaaaaaaaaaaaaa.7")
	if isCall && node.Rejects != "" {
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(http.StatusServiceUnavailable)
		_, _ = io.WriteString(w, `{"code":"`+node.Rejects+`"}`)
		return
	}
	_, _ = io.WriteString(w, response)
}

func TestTransport_SharedCases(t *testing.T) {
	var table struct{ Cases []retryCase }
	must.Do(t, json.Unmarshal(must.Get(os.ReadFile("testdata/retries.json"))(t), &table))
	for _, c := range table.Cases {
		t.Run(c.Name, func(t *testing.T) { synctest.Test(t, c.run) })
		if c.batches = c.Call == "read" && c.Callers > 1; c.batches {
			t.Run(c.Name+" in batches", func(t *testing.T) { synctest.Test(t, c.run) })
		}
	}
}

func (c retryCase) run(t *testing.T) {
	hf := must.Get(holdfast.New(holdfast.Config{Addresses: []string{"a", "b", "c"}[:c.Nodes], Key: someKey, Timeout: c.Timeout * time.Millisecond}))(t)
	nodes := &fakeNodes{retryCase: c, home: hf.Home(), accepted: make(chan net.Conn), closed: make(chan struct{})}
	hf.DialWith(nodes.dial)
	if c.batches {
		hf.ShareReads(func(int) bool { time.Sleep(time.Nanosecond); return true })
	}
	server := &http.Server{Handler: nodes, ConnContext: func(ctx context.Context, _ net.Conn) context.Context {
		return context.WithValue(ctx, isOldKey{}, nodes.since.Load() == nil)
	}}
	go func() { _ = server.Serve(nodes) }()
	defer server.Close()
	defer hf.Close()

	ctx, items := t.Context(), hf.Items("shop")
	call := map[string]func() error{
		"save":   func() error { _, err := items.Set(ctx, "k", nil, time.Minute); return err },
		"read":   func() error { _, err := items.Get(ctx, "k"); return err },
		"logout": func() error { return items.Delete(ctx, "k") },

		"logout everywhere": func() error { _, err := items.DeleteOwned(ctx, "ada"); return err },
	}[c.Call]
	callAll := func(callers, calls int, mayFail bool) {
		var all sync.WaitGroup
		for range callers {
			all.Go(func() {
				for range calls {
					if err := call(); err != nil && !mayFail {
						t.Errorf("got the error %v", err)
					}
				}
			})
		}
		all.Wait()
	}
	callAll(8, 1, false)

	now := time.Now()
	nodes.since.Store(&now)
	callAll(c.Callers, c.Calls, c.MayFail)
	if requests, atHome := int(nodes.requests.Load()), int(nodes.atHome.Load()); requests > c.Requests || c.AtHome > 0 && atHome > c.AtHome {
		t.Errorf("the nodes got %d requests, %d of them at home; want at most %d and %d", requests, atHome, c.Requests, c.AtHome)
	}
}
