package devcluster

import (
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"time"

	"golang.org/x/net/netutil"
)

// maxRedisConns limits the open connections of balanceRedis. More wait in the kernel's queue.
const maxRedisConns = 1024

// balanceRedis passes the connections of Redis clients to nodes that are ready, until ctx ends. The addresses are those of the
// nodes' Redis ports, in the order of the nodes. If a node dies, its connections end, and the clients connect again.
func balanceRedis(ctx context.Context, listener net.Listener, nodes *balancer, addrs []string) error {
	listener = netutil.LimitListener(listener, maxRedisConns)
	context.AfterFunc(ctx, func() { listener.Close() })
	var open sync.WaitGroup
	defer open.Wait()
	for {
		client, err := listener.Accept()
		if errors.Is(err, net.ErrClosed) {
			return nil
		}
		if err != nil {
			return err
		}
		open.Go(func() {
			defer client.Close()
			for _, t := range nodes.order() {
				dialer := net.Dialer{Timeout: time.Second}
				node, err := dialer.DialContext(ctx, "tcp", addrs[slices.Index(nodes.targets, t)])
				if err == nil {
					join(ctx, client, node)
					return
				}
			}
		})
	}
}

// join copies in both directions until the node ends the connection, or until ctx ends. If the client stops sending, it still
// gets the remaining responses.
func join(ctx context.Context, client, node net.Conn) {
	closeBoth := func() {
		client.Close()
		node.Close()
	}
	defer context.AfterFunc(ctx, closeBoth)()
	var sending sync.WaitGroup
	sending.Go(func() {
		_, _ = io.Copy(node, client) // an error ends the connection, as it should
		_ = node.(*net.TCPConn).CloseWrite()
	})
	_, _ = io.Copy(client, node)
	closeBoth()
	sending.Wait()
}
