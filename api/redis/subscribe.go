package redis

import (
	"cmp"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/api/redis/resp"
)

// subscribeCommands are for clients that want to learn of a new master: those configured for Redis Sentinel, and
// StackExchange.Redis. Messages between clients are not supported.
func subscribeCommands() []*command {
	return []*command{
		subscribeCommand("subscribe"), unsubscribeCommand("unsubscribe", "subscribe"),
		subscribeCommand("psubscribe"), unsubscribeCommand("punsubscribe", "psubscribe"),
	}
}

// subscription is a channel or a pattern, with the command that subscribed to it.
type subscription struct{ command, channel string }

// switchMaster is the only channel that carries messages.
const switchMaster = "+switch-master"

// nodeRedisPattern is how node-redis subscribes to switchMaster. In Redis the pattern matches nothing, and node-redis notices a new
// master by other events, which Holdfast does not send. Without a message, it would keep waiting for a master that hangs.
const nodeRedisPattern = "switch-master"

func (s subscription) forSwitchMaster() bool {
	return s.channel == switchMaster || s.command == "psubscribe" && (s.channel == nodeRedisPattern || matches(s.channel, switchMaster))
}

// announcesMasters reports whether Redis Sentinel or StackExchange.Redis announce masters on a channel or pattern. Names of Redis
// Sentinel's events begin with + or -.
func announcesMasters(channel []byte) bool {
	name := string(channel)
	return name == nodeRedisPattern || matches(name, switchMaster) ||
		slices.ContainsFunc([]string{"+", "-", "[+-]", "[-+]", "__Booksleeve_"}, func(begin string) bool { return strings.HasPrefix(name, begin) })
}

func subscribeCommand(name string) *command {
	return &command{name: name, arity: -2, flags: noMulti | whileSubscribed, run: func(c *conn, args [][]byte) {
		if !allOf(args[1:], announcesMasters) {
			c.rejectUnknown(args)
			return
		}
		for _, channel := range args[1:] {
			next := subscription{name, string(channel)}
			if !slices.Contains(c.subscriptions, next) && len(c.subscriptions) < maxSubscriptions && len(channel) <= maxNameBytes {
				c.subscriptions = append(c.subscriptions, next)
			}
			writeSubscription(&c.out, name, channel, len(c.subscriptions))
		}
		c.subscribed()
	}}
}

func unsubscribeCommand(name, opposite string) *command {
	return &command{name: name, arity: -1, flags: noMulti | whileSubscribed, run: func(c *conn, args [][]byte) {
		channels := args[1:]
		if len(channels) == 0 {
			for _, s := range c.subscriptions {
				if s.command == opposite {
					channels = append(channels, []byte(s.channel))
				}
			}
		}
		for _, channel := range channels {
			c.subscriptions = slices.DeleteFunc(c.subscriptions, func(s subscription) bool { return s == subscription{opposite, string(channel)} })
			writeSubscription(&c.out, name, channel, len(c.subscriptions))
		}
		if len(channels) == 0 {
			writeSubscription(&c.out, name, nil, len(c.subscriptions))
		}
		c.subscribed()
	}}
}

// subscribed is called after the subscriptions have changed. If the client has asked for the master on this connection before, it is
// notified of changes since then. Any other client is notified only of later changes.
func (c *conn) subscribed() {
	c.awaitsMaster.Store(slices.ContainsFunc(c.subscriptions, subscription.forSwitchMaster))
	if c.toldMaster == "" {
		c.toldMaster = c.srv.nodes.Load().master
	}
}

// writeNews writes the notifications about a new master, if the client has subscribed to them and does not know that master yet.
func (c *conn) writeNews(w *resp.Writer) {
	if !c.awaitsMaster.Load() {
		return
	}
	master := c.srv.nodes.Load().master
	if master == "" || master == c.toldMaster {
		return
	}
	formerHost, formerPort, _ := net.SplitHostPort(cmp.Or(c.toldMaster, c.nodeAddr()))
	host, port, _ := net.SplitHostPort(master)
	c.toldMaster = master
	for _, name := range c.srv.names.all() {
		message := strings.Join([]string{name, formerHost, formerPort, host, port}, " ")
		for _, s := range c.subscriptions {
			switch {
			case !s.forSwitchMaster():
			case s.command == "subscribe":
				w.Push(3)
				writeEach(w, "message", switchMaster, message)
			default:
				w.Push(4)
				writeEach(w, "pmessage", s.channel, switchMaster, message)
			}
		}
	}
}

// tellMaster notifies a client of a new master while the client sends no commands.
func (c *conn) tellMaster() {
	c.speaking.Lock()
	defer c.speaking.Unlock()
	w := resp.Writer{RESP3: c.out.RESP3}
	c.writeNews(&w)
	if len(w.Bytes) == 0 {
		return
	}
	c.sendBy = time.Time{} // send must set its own deadline again
	_ = c.net.SetWriteDeadline(time.Now().Add(newsTimeout))
	if _, err := c.net.Write(w.Bytes); err != nil {
		c.close()
	}
}

func allOf(args [][]byte, accepted func([]byte) bool) bool {
	return !slices.ContainsFunc(args, func(arg []byte) bool { return !accepted(arg) })
}

func writeSubscription(w *resp.Writer, kind string, channel []byte, left int) {
	w.Push(3)
	w.String(kind)
	if channel == nil {
		w.Null()
	} else {
		w.Bulk(channel)
	}
	w.Int(int64(left))
}
