package harness

import (
	"context"
	"errors"
	"net"

	"github.com/holdfastdb/holdfast/api/redis/resp"
)

// Redis is a connection to the Redis port of a node, or to redis-server.
type Redis struct {
	net.Conn
	*resp.Client
}

// DialRedis opens a connection, and logs in unless the password is empty.
func DialRedis(ctx context.Context, addr, password string) (*Redis, error) {
	const maxReplyBytes = 1 << 20
	var dialer net.Dialer
	conn, err := dialer.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	c := &Redis{conn, resp.NewClient(conn, maxReplyBytes)}
	if password == "" {
		return c, nil
	}
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	_, err = c.Do("AUTH", password)
	if !stop() {
		err = errors.Join(err, ctx.Err())
	}
	if err != nil {
		conn.Close()
		return nil, err
	}
	return c, nil
}
