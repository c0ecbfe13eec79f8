package world

import (
	"strings"
	"testing"
	"time"

	"github.com/alicebob/miniredis/v2/server"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
	"github.com/holdfastdb/holdfast/internal/testing/chaos/traffic"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// askedRedis sends a request to a Redis port that gives the listed replies, without line ends. It returns the commands that
// the port received, the converted result, and the replies that the transport did not expect.
func askedRedis(t *testing.T, r traffic.Request, replies ...string) (commands []string, a traffic.Response, odd []string) {
	t.Helper()
	port := must.Get(server.NewServer("127.0.0.1:0"))(t)
	defer port.Close()
	port.SetPreHook(func(c *server.Peer, command string, args ...string) bool {
		if command == "AUTH" && len(args) == 1 && args[0] == "hfr_x" {
			c.WriteOK()
			return true
		}
		c.WriteRaw(replies[len(commands)] + "\r\n")
		commands = append(commands, strings.Join(append([]string{command}, args...), " "))
		return true
	})
	d := newTransport("", []string{"127.0.0.1:1"})
	d.useRedis("hfr_x", []string{port.Addr().String()})
	r.Redis, r.Item = true, "k"
	a = d.Do(t.Context(), 0, r)
	d.closeIdle(0)
	return commands, a, d.Unexpected()
}

func TestRedisErrors_SeparateRejectedFromUnknown(t *testing.T) {
	write := traffic.Request{Kind: history.Put, N: 17, TTL: time.Second}
	const full = "-OOM command not allowed when used memory > 'maxmemory'."
	transaction := traffic.Request{Kind: history.Put, N: 16, TTL: time.Second}
	if _, a, odd := askedRedis(t, transaction, "+OK", "+QUEUED", "+QUEUED", "*2\r\n"+full+"\r\n"+full); a.Outcome != history.Rejected || odd != nil {
		t.Errorf("a transaction that was not executed: %+v, odd: %q", a, odd)
	}
	for _, c := range []struct {
		reply string
		want  history.Outcome
		odd   int
	}{
		{"-LOADING Redis is loading the dataset in memory", history.Rejected, 0},
		{full, history.Rejected, 0},
		{"-ERR the write was sent but not confirmed in time: it may or may not take effect", history.Unknown, 0},
		{"-ERR internal error: see the log of the node", history.Unknown, 1},
		{":7", history.Unknown, 1},
	} {
		if _, a, odd := askedRedis(t, write, c.reply); a.Outcome != c.want || len(odd) != c.odd {
			t.Errorf("%s: %+v, odd: %q", c.reply, a, odd)
		}
	}
}

func TestRedisPool_DropsTheConnectionsOfAStaleNode(t *testing.T) {
	for name, notice := range map[string]string{"after LOADING": "-LOADING wait\r\n", "after a lost connection": ""} {
		t.Run(name, func(t *testing.T) {
			port := must.Get(server.NewServer("127.0.0.1:0"))(t)
			defer port.Close()
			port.SetPreHook(func(c *server.Peer, _ string, args ...string) bool {
				if c.Ctx == "old" {
					c.WriteRaw(notice)
					c.Close()
					return true
				}
				c.Ctx = args[0]
				c.WriteInt(1)
				return true
			})
			d := newTransport("", []string{"127.0.0.1:1"})
			d.useRedis("", []string{port.Addr().String()})
			defer d.closeIdle(0)
			pool := &d.redis[0]
			for _, c := range []*redisConnection{must.Get(pool.take(t.Context(), ""))(t), must.Get(pool.take(t.Context(), ""))(t)} {
				must.Get(c.Do("DEL", "old"))(t)
				pool.put(c)
			}
			request := traffic.Request{Kind: history.Delete, Redis: true, Item: "k"}
			first, second := d.Do(t.Context(), 0, request), d.Do(t.Context(), 0, request)
			if first.Outcome == history.OK || second.Outcome != history.OK {
				t.Errorf("got %+v and %+v, want only the first request to fail", first, second)
			}
		})
	}
}
