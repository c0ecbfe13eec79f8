package holdfast

import (
	"context"
	"net"
	"slices"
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

// Proxy returns the proxy for a request.
var Proxy = proxy
