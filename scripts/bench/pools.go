package main

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/harness"
)

const (
	attemptTimeout = 6 * time.Second
	connsPerNode   = 512 // for calls; further calls wait for a connection
)

var (
	errUnavailable = errors.New("the node is unavailable")
	errOverloaded  = fmt.Errorf("%w: overloaded", errUnavailable)
)

// pools sends requests on keep-alive connections, and retries them as the client libraries do. Unlike http.Client, it needs no
// goroutines, so it leaves more of the shared cores to the nodes.
type pools struct {
	addrs []string
	slots [nodeCount]chan struct{} // hold a value for each connection in use
	mu    sync.Mutex
	idle  [nodeCount][]*conn
}

func newPools(addrs []string) *pools {
	p := &pools{addrs: addrs}
	for node := range p.slots {
		p.slots[node] = make(chan struct{}, connsPerNode)
	}
	return p
}

type response struct {
	header http.Header
	body   []byte
}

// retry sends a request to the visit's node. While that node is unavailable, the visit moves on to the next, until ctx ends.
func (p *pools) retry(ctx context.Context, v *visit, request []byte) (response, error) {
	for failures := 1; ; failures++ {
		r, err := p.attempt(ctx, v.node, request)
		if !errors.Is(err, errUnavailable) || harness.Pause(ctx, backoff(failures)) != nil {
			return r, err
		}
		v.node = (v.node + 1) % nodeCount
	}
}

// backoff returns the libraries' pause after so many failures. They try every node once before they wait.
func backoff(failures int) time.Duration {
	if failures < nodeCount {
		return 0
	}
	longest := min(time.Second, 50*time.Millisecond<<min(failures/nodeCount, 5))
	return longest/2 + rand.N(longest/2)
}

// spread returns how long the Node.js library waits after a browser's stream has broken, given the length of a second.
func spread(second time.Duration) time.Duration { return second + rand.N(7*second) }

func (p *pools) attempt(ctx context.Context, node int, request []byte) (r response, err error) {
	p.slots[node] <- struct{}{}
	defer func() { <-p.slots[node] }()
	c := p.takeIdle(node)
	if c == nil {
		if c, err = p.dial(ctx, node); err != nil {
			return r, err
		}
	}
	head, err := c.send(ctx, request)
	if err == nil {
		r, err = finish(head)
	}
	if err != nil || head.Close {
		c.Close()
		return r, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.idle[node] = append(p.idle[node], c)
	return r, nil
}

func (p *pools) takeIdle(node int) (c *conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if last := len(p.idle[node]) - 1; last >= 0 {
		c, p.idle[node] = p.idle[node][last], p.idle[node][:last]
	}
	return c
}

func (p *pools) close() {
	for node := range nodeCount {
		for c := p.takeIdle(node); c != nil; c = p.takeIdle(node) {
			c.Close()
		}
	}
}

type conn struct {
	net.Conn
	in *bufio.Reader
}

func (p *pools) dial(ctx context.Context, node int) (*conn, error) {
	c, err := (&net.Dialer{Timeout: attemptTimeout}).DialContext(ctx, "tcp", p.addrs[node])
	if err != nil {
		return nil, errors.Join(errUnavailable, err)
	}
	return &conn{c, bufio.NewReader(c)}, nil
}

// send writes a request, and reads the head of the response.
func (c *conn) send(ctx context.Context, request []byte) (head *http.Response, err error) {
	deadline := time.Now().Add(attemptTimeout)
	if end, limited := ctx.Deadline(); limited && end.Before(deadline) {
		deadline = end
	}
	if err = c.SetDeadline(deadline); err == nil {
		_, err = c.Write(request)
	}
	if err == nil {
		head, err = http.ReadResponse(c.in, nil)
	}
	if err != nil {
		return nil, errors.Join(errUnavailable, err)
	}
	return head, nil
}

// finish reads the body of a response, and turns its status into an error.
func finish(head *http.Response) (response, error) {
	body, err := io.ReadAll(head.Body)
	switch {
	case err != nil:
		return response{}, errors.Join(errUnavailable, err)
	case head.StatusCode < 300:
		return response{head.Header, body}, nil
	case head.StatusCode == http.StatusUnauthorized:
		return response{}, errNotFound
	case bytes.Contains(body, []byte(`"overloaded"`)):
		return response{}, errOverloaded
	case head.StatusCode >= http.StatusBadGateway:
		return response{}, errUnavailable
	}
	return response{}, fmt.Errorf("%s: %s", head.Status, body)
}
