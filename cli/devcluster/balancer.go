package devcluster

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/internal/httpclient"
	"github.com/holdfastdb/holdfast/internal/lifecycle"
)

const (
	balancerCheckEvery = 200 * time.Millisecond
	// balancerMaxBody is the size up to which the balancer buffers bodies, so that it can send a request again. Only
	// archives are larger.
	balancerMaxBody = 2 << 20
)

// balancer distributes requests over the nodes that are ready. Like a load balancer in production, it knows nothing about
// sessions and may send any request to any node.
type balancer struct {
	targets []*target
	checked []*target // those whose /readyz this balancer asks
	next    atomic.Uint64
	server  *http.Server
	wire    *http.Transport
	stop    context.CancelFunc
	checks  sync.WaitGroup
	// repeated counts how often a request was sent to the next node because a node had failed.
	repeated atomic.Uint64
}

type target struct {
	addr  string
	ready *atomic.Bool
}

// forPorts returns a balancer for other ports of the same nodes. It relies on the health checks of b.
func (b *balancer) forPorts(addrs []string) *balancer {
	other := NewBalancer(addrs)
	other.checked = nil
	for i, t := range other.targets {
		t.ready = b.targets[i].ready
	}
	return other
}

func NewBalancer(addrs []string) *balancer {
	b := &balancer{wire: httpclient.WithPings(&http.Transport{
		Proxy:               nil,
		DialContext:         (&net.Dialer{Timeout: time.Second}).DialContext,
		MaxIdleConnsPerHost: 64,
		IdleConnTimeout:     10 * time.Second,
		DisableCompression:  true,
	})}
	for _, addr := range addrs {
		b.targets = append(b.targets, &target{addr: addr, ready: new(atomic.Bool)})
	}
	b.checked = b.targets
	silent := log.New(io.Discard, "", 0)
	proxy := &httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.Out.URL.Scheme, r.Out.URL.Host = "http", "node" // RoundTrip replaces the host
			r.Out.Host = r.In.Host
			r.SetXForwarded()
		},
		Transport: b, FlushInterval: -1, ErrorHandler: balancerProblem, ErrorLog: silent,
	}
	b.server = &http.Server{
		Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			// Otherwise the first byte of the response would close the request's body, which the proxy may still be reading.
			_ = http.NewResponseController(w).EnableFullDuplex()
			proxy.ServeHTTP(w, r)
		}),
		ReadHeaderTimeout: 5 * time.Second, ErrorLog: silent,
	}
	return b
}

// Start serves requests until Close is called. The returned channel is closed when serving has ended. If serving
// fails, the channel first delivers the error.
func (b *balancer) Start(listener net.Listener) <-chan error {
	ctx, stop := context.WithCancel(context.Background())
	b.stop = stop
	client := httpclient.New(b.wire, 0) // keeps its connections
	for _, t := range b.checked {
		b.checks.Go(func() {
			for {
				t.ready.Store(respondsOK(ctx, client, t.addr, "/readyz"))
				if !lifecycle.Pause(ctx, balancerCheckEvery) {
					return
				}
			}
		})
	}
	done := make(chan error, 1)
	go func() {
		if err := b.server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
			done <- err
		}
		close(done)
	}()
	return done
}

func (b *balancer) Close() error {
	err := b.server.Close()
	b.stop()
	b.checks.Wait()
	b.wire.CloseIdleConnections()
	return err
}

// RoundTrip tries the nodes in turn until one of them responds to the request. A node that fails may already have carried
// out the request. So RoundTrip tries the next node only if the request is safe to repeat. It sends a request whose
// body is larger than balancerMaxBody only once.
func (b *balancer) RoundTrip(r *http.Request) (*http.Response, error) {
	var body []byte
	if r.Body != nil {
		var err error
		if body, err = io.ReadAll(io.LimitReader(r.Body, balancerMaxBody+1)); err != nil {
			return nil, err
		}
		if len(body) > balancerMaxBody {
			return b.sendOnce(r, io.MultiReader(bytes.NewReader(body), r.Body))
		}
	}
	failure := errors.New("no node could be reached")
	for _, t := range b.order() {
		attempt := r.Clone(r.Context())
		attempt.URL.Host = t.addr
		if r.Body != nil {
			attempt.ContentLength = int64(len(body))
			attempt.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(body)), nil }
			attempt.Body, _ = attempt.GetBody()
		}
		response, err := b.wire.RoundTrip(attempt)
		if err == nil {
			err = readShort(response)
		}
		if err == nil {
			return response, nil
		}
		failure = err
		if r.Context().Err() != nil {
			break
		}
		t.ready.Store(false)
		if !harmless(r, err) {
			break
		}
		b.repeated.Add(1)
	}
	return nil, failure
}

// sendOnce sends the request with the given body to one node, if possible to one that is ready.
func (b *balancer) sendOnce(r *http.Request, body io.Reader) (*http.Response, error) {
	once := r.Clone(r.Context())
	once.URL.Host = b.order()[0].addr
	once.Body = io.NopCloser(body)
	return b.wire.RoundTrip(once)
}

// readShort buffers the body of a response if its length is known and at most balancerMaxBody. If the node dies while it
// sends the body, the client has not received anything yet, so the request can still be sent to another node.
func readShort(response *http.Response) error {
	if response.ContentLength <= 0 || response.ContentLength > balancerMaxBody {
		return nil
	}
	body, err := io.ReadAll(response.Body)
	response.Body.Close()
	response.Body = io.NopCloser(bytes.NewReader(body))
	return err
}

// order returns all nodes in the order in which a request tries them. The nodes that were ready at the last check come
// first, beginning with a different one for each request.
func (b *balancer) order() []*target {
	var ready, others []*target
	first := int(b.next.Add(1) % uint64(len(b.targets)))
	for i := range b.targets {
		t := b.targets[(first+i)%len(b.targets)]
		if t.ready.Load() {
			ready = append(ready, t)
		} else {
			others = append(others, t)
		}
	}
	return append(ready, others...)
}

// harmless reports whether it is safe to send the request again after it failed with this error.
func harmless(r *http.Request, err error) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" {
		return true
	}
	switch r.Method {
	case http.MethodGet, http.MethodHead, http.MethodDelete:
		return true
	}
	return r.Header.Get("Idempotency-Key") != ""
}

func balancerProblem(w http.ResponseWriter, _ *http.Request, err error) {
	problem(w, http.StatusBadGateway, fmt.Sprintf("The development balancer got no response: %v. The request may have been executed.", err))
}

// problem responds with an error that a later attempt may not get, as a problem document.
func problem(w http.ResponseWriter, status int, detail string) {
	w.Header().Set("Content-Type", "application/problem+json")
	w.Header().Set("Retry-After", "1")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(map[string]any{"title": http.StatusText(status), "status": status, "detail": detail})
}
