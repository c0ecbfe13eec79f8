package holdfast

import (
	"context"
	"net"
	"runtime"
	"slices"
	"sync/atomic"
)

// KeepTo makes the node with this address the client's preferred one.
func (c *Client) KeepTo(address string) {
	all := c.transport.nodes.all
	at := slices.IndexFunc(all, func(n *node) bool { return n.url == address })
	all[0], all[at] = all[at], all[0]
}

// Home returns the URL of the node that gets the next request.
func (c *Client) Home() string { return c.transport.nodes.next().url }

// DialWith replaces the network below the client's own HTTP transport.
func (c *Client) DialWith(dial func(ctx context.Context, network, address string) (net.Conn, error)) {
	c.own.DialContext = dial
}

// ShareReads makes each read join a batch, which leaves once isFull accepts the size of the smallest one. The result counts the
// requests for single reads.
func (c *Client) ShareReads(isFull func(calls int) bool) (alone *atomic.Int64) {
	b, alone := c.transport.batches, new(atomic.Int64)
	b.running.Add(busyReads)
	b.gather = func() {
		for smallest := 0; !isFull(smallest); runtime.Gosched() {
			b.mu.Lock()
			smallest = maxBatchCalls
			for _, open := range b.open {
				smallest = min(smallest, open.calls)
			}
			b.mu.Unlock()
		}
	}
	b.exchange = func(ctx context.Context, node *node, r *request) (*answer, error) {
		if r.method == "GET" {
			alone.Add(1)
		}
		return c.transport.exchange(ctx, node, r)
	}
	return alone
}

// Proxy returns the proxy for a request.
var Proxy = proxy
