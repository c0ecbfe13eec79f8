package world

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"

	"github.com/holdfastdb/holdfast/api/redis/resp"
	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
	"github.com/holdfastdb/holdfast/internal/testing/chaos/traffic"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
)

// redisNamespace is the namespace of the values, which is database 0 of the Redis port.
const redisNamespace = "chaos"

// releaseScript is the SHA-1 of the script with which phpredis and Laravel release a lock: it deletes the key if it holds the
// argument.
const releaseScript = "b70c2384248f88e6b75b9f89241a180f856ad852"

// useRedis sets the addresses and the password of the Redis ports.
func (d *Transport) useRedis(password string, addrs []string) {
	d.password, d.redis = password, make([]redisPool, len(addrs))
	for i, addr := range addrs {
		d.redis[i].addr = addr
	}
}

// redisPool holds the idle connections to the Redis port of one node.
type redisPool struct {
	addr string

	mu         sync.Mutex
	generation int // rises when the node closes its connections, so those of earlier generations are dead
	idle       []*redisConnection
}

type redisConnection struct {
	*harness.Redis
	generation int
}

// take returns an idle connection or opens a new one. The caller must return it with "put", or close it.
func (p *redisPool) take(ctx context.Context, password string) (*redisConnection, error) {
	p.mu.Lock()
	generation := p.generation
	if n := len(p.idle); n > 0 {
		defer p.mu.Unlock()
		c := p.idle[n-1]
		p.idle = p.idle[:n-1]
		return c, nil
	}
	p.mu.Unlock()
	conn, err := harness.DialRedis(ctx, p.addr, password)
	return &redisConnection{conn, generation}, err
}

func (p *redisPool) put(c *redisConnection) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if c.generation != p.generation {
		c.Close()
		return
	}
	p.idle = append(p.idle, c)
}

// closeIdle closes the idle connections. Connections in use are closed when they return to the pool.
func (p *redisPool) closeIdle() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.generation++
	for _, c := range p.idle {
		c.Close()
	}
	p.idle = nil
}

// doValue sends a request to the Redis port of a node.
func (d *Transport) doValue(ctx context.Context, node int, r *traffic.Request) traffic.Response {
	port := &d.redis[node]
	c, err := port.take(ctx, d.password)
	if err != nil { // nothing was sent
		return traffic.Response{Outcome: history.Rejected, Detail: "no connection: " + err.Error()}
	}
	stop := context.AfterFunc(ctx, func() { c.Close() })
	replies, err := c.Pipeline(valueCommands(r)...)
	timedOut := !stop()
	if !timedOut && (err != nil || strings.HasPrefix(replies[len(replies)-1].Text, "LOADING ")) {
		port.closeIdle() // a stale node closes all connections, and their errors would be blamed on the next fault
	}
	if timedOut || err != nil {
		c.Close()
		return traffic.Response{Outcome: history.Unknown, Detail: "no answer"}
	}
	port.put(c)
	return d.readValue(r, replies[len(replies)-1])
}

// valueCommands returns the commands of a request. Session layers save in different ways, so the number that is written
// selects one of them.
func valueCommands(r *traffic.Request) [][]string {
	n, ms := strconv.FormatUint(r.N, 10), strconv.FormatInt(r.TTL.Milliseconds(), 10)
	one := func(command ...string) [][]string { return [][]string{command} }
	switch r.Kind {
	case history.Put:
		switch r.N % 3 {
		case 0:
			return one("PSETEX", r.Item, ms, n)
		case 1:
			return [][]string{{"MULTI"}, {"SET", r.Item, n}, {"PEXPIRE", r.Item, ms}, {"EXEC"}}
		}
		return one("SET", r.Item, n, "PX", ms)
	case history.Add:
		return one("SET", r.Item, n, "NX", "PX", ms)
	case history.Get:
		return one("GET", r.Item)
	case history.Touch:
		return one("PEXPIRE", r.Item, ms)
	case history.Take:
		return one("GETDEL", r.Item)
	case history.Delete:
		return one("DEL", r.Item)
	case history.Release:
		return one("EVALSHA", releaseScript, "1", r.Item, n)
	}
	panic("no such kind of request on the Redis port: " + r.Kind.String())
}

// redisErrors maps the beginnings of error replies to what they mean for a client.
var redisErrors = map[string]history.Outcome{
	"LOADING ": history.Rejected, "OOM ": history.Rejected, "ERR max number of clients": history.Rejected,
	"ERR the write was sent but not confirmed": history.Unknown,
}

// readValue converts a reply to a traffic.Response.
func (d *Transport) readValue(r *traffic.Request, reply resp.Reply) traffic.Response {
	if reply.Kind == resp.ArrayKind && len(reply.List) == 2 { // the reply to EXEC, after SET and PEXPIRE
		if set, expire := reply.List[0], reply.List[1]; set.Kind == resp.ErrorKind || expire.Text == "1" {
			reply = set
		}
	}
	if reply.Kind == resp.ErrorKind {
		for text, outcome := range redisErrors {
			if strings.HasPrefix(reply.Text, text) {
				return traffic.Response{Outcome: outcome, Detail: reply.Text}
			}
		}
	}
	done := traffic.Response{Outcome: history.OK}
	switch told := string(reply.Kind) + reply.Text; r.Kind {
	case history.Put, history.Add:
		done.Remaining = r.TTL
		switch {
		case told == "+OK":
			return done
		case reply.Kind == resp.NullKind && r.Kind == history.Add:
			return traffic.Response{Outcome: history.Conflict}
		}
	case history.Get, history.Take:
		n, err := strconv.ParseUint(reply.Text, 10, 64)
		switch {
		case reply.Kind == resp.NullKind:
			return traffic.Response{Outcome: history.Dead}
		case reply.Kind == resp.BulkKind && err == nil:
			done.N = n
			return done
		}
	case history.Touch, history.Delete, history.Release:
		switch {
		case told == ":0" && r.Kind == history.Release:
			return traffic.Response{Outcome: history.Conflict}
		case told == ":0":
			return traffic.Response{Outcome: history.Dead}
		case told == ":1":
			done.N, done.Remaining = r.N, r.TTL
			return done
		}
	}
	d.note(fmt.Sprintf("%s on the Redis port was answered %.300q", r.Kind, fmt.Sprint(reply)))
	return traffic.Response{Detail: "unexpected reply"}
}
