// Package twin is a Holdfast cluster in memory, for tests of programs that use the client:
//
//	cluster := twin.New(twin.Config{})
//	hf := cluster.Client()
//
// It responds like a real node, and rejects the calls that it doesn't support, which docs/testing.md lists. Tests can
// advance its clock and simulate outages. It opens no port and works in testing/synctest bubbles.
package twin

import (
	"crypto/ecdsa"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
)

// Key is the service key that a Twin accepts.
const Key = "hfk_twin"

// Config has settings that real nodes get as flags.
type Config struct {
	// WritableKeys are the only top-level keys of session data that users may change in sessions without a list of their
	// own, like --writable-keys. Default: none. "*" stands for all but ProtectedKeys.
	WritableKeys []string
	// ProtectedKeys are the top-level keys of session data that only callers with a service key may change. "name*"
	// matches a prefix.
	ProtectedKeys []string
}

// Twin is a cluster in memory. It is safe for concurrent use.
type Twin struct {
	config Config
	routes *http.ServeMux
	// signing signs short tokens.
	signing *ecdsa.PrivateKey

	mu       sync.Mutex // protects all fields below and what they point to
	outage   bool
	log      eventLog
	sessions sessions
	items    map[itemName]*item
	writes   map[scope]written

	usedLogoutTokens []string
}

// New returns an empty cluster.
func New(config Config) *Twin {
	t := &Twin{config: config, signing: newSigningKey(), items: make(map[itemName]*item), writes: make(map[scope]written)}
	t.log = newLog()
	t.sessions = sessions{log: &t.log, loggedOut: make(map[string]time.Time)}
	t.routes = t.newRoutes()
	return t
}

// Client returns a client with the cluster's service key.
func (t *Twin) Client() *holdfast.Client {
	c, err := holdfast.New(holdfast.Config{Addresses: []string{"twin.invalid"}, Key: Key, Transport: t})
	if err != nil {
		panic(err) // impossible: the configuration is valid
	}
	return c
}

// Advance advances the cluster's clock and ends the sessions that have expired by then.
func (t *Twin) Advance(d time.Duration) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.log.ahead += d
	t.sessions.live()
}

// SetOutage starts or ends an outage. During an outage no node answers, and calls fail after their timeout.
func (t *Twin) SetOutage(outage bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.outage = outage
}

// RoundTrip answers a request without a network. It makes a Twin usable as the Transport of a holdfast.Config.
func (t *Twin) RoundTrip(r *http.Request) (*http.Response, error) {
	inner := r.Clone(r.Context()) // the router modifies the request
	if r.Body == nil {
		inner.Body = http.NoBody
	}
	defer inner.Body.Close()
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	reader, writer := io.Pipe()
	answer := &response{header: make(http.Header), body: writer, begun: make(chan struct{})}
	go func() { // ends at the latest when the reader closes the response's body
		t.ServeHTTP(answer, inner)
		answer.WriteHeader(http.StatusOK)
		writer.Close()
	}()
	<-answer.begun
	return &http.Response{
		Status: fmt.Sprint(answer.status, " ", http.StatusText(answer.status)), StatusCode: answer.status,
		Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Header: answer.sent, Body: reader, ContentLength: -1, Request: r,
	}, nil
}

// response is the ResponseWriter for a handler. What the handler writes can be read from the body that RoundTrip
// returns.
type response struct {
	header, sent http.Header
	status       int
	body         *io.PipeWriter
	begun        chan struct{}
}

func (w *response) Header() http.Header { return w.header }

func (w *response) WriteHeader(status int) {
	if w.status == 0 {
		w.status, w.sent = status, w.header.Clone()
		close(w.begun)
	}
}

func (w *response) Write(b []byte) (int, error) {
	w.WriteHeader(http.StatusOK)
	return w.body.Write(b)
}

// Flush implements http.Flusher. The reader receives the body without a buffer, so Flush only has to send the status
// and the headers.
func (w *response) Flush() { w.WriteHeader(http.StatusOK) }

// random returns n random bytes.
func random(n int) []byte {
	b := make([]byte, n)
	rand.Read(b) // never fails
	return b
}
