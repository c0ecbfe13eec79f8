package traffic

import (
	"strconv"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
)

// item holds what a client must know to use one item.
type item struct {
	number uint32
	key    string
	ttl    time.Duration // the time to live that every write sets
	redis  bool          // it is a value of the Redis port
}

// longTTL is a time to live that is longer than any run.
const longTTL = time.Hour

// newItem returns a new item or, with redis, a new value of the Redis port. It is read once more at the end.
func (c *client) newItem(kind string, ttl time.Duration, redis bool) *item {
	n := c.things.Add(1)
	i := &item{number: n, key: kind + strconv.FormatUint(uint64(n), 10), ttl: ttl, redis: redis}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.items = append(c.items, i)
	return i
}

// letExpire leaves an item to expire. The client reads it again at a random time before or after the expiry.
func (c *client) letExpire(i *item) {
	c.left = append(c.left, leftover{i, time.Now().Add(time.Duration(c.random.Int64N(int64(5 * i.ttl / 2))))})
}

// expiring returns an item that is due to be read again, or nil.
func (c *client) expiring() *item {
	if len(c.left) == 0 || time.Now().Before(c.left[0].at) {
		return nil
	}
	one := c.left[0].item
	c.left = c.left[1:]
	return one
}

// useItems uses items like web frameworks do: for their own sessions, for counters, and for short-lived values that only one
// reader may get, as in login flows.
func (c *client) useItems() {
	if one := c.expiring(); one != nil {
		for range c.transport.Nodes() {
			c.get(one, c.randomConsistency())
		}
		return
	}
	if c.chance(5) {
		c.passValue()
		return
	}
	c.useSharedItem()
}

// first is the first version that a client saw of the group's current item. The client later sends it as an outdated
// If-Match.
type first struct {
	item    *item
	version uint64
}

// useSharedItem sends one request about one of the group's current items.
func (c *client) useSharedItem() {
	now, ok := c.share(func() shared {
		return shared{value: c.newItem("item-", longTTL, false), other: c.newItem("item-", longTTL, false)}
	})
	if !ok {
		return
	}
	if c.chance(30) {
		c.useCounter(now.other)
		return
	}
	if c.first.item != now.value {
		c.first = first{item: now.value}
	}
	if a := c.useValue(now.value); c.first.version == 0 {
		c.first.version = a.Version
	}
}

// useCounter uses a counter, which no client deletes.
func (c *client) useCounter(i *item) {
	switch roll := c.random.IntN(100); {
	case roll < 60:
		c.write(i, Request{Kind: history.Increment})
	case roll < 65:
		c.write(i, Request{Kind: history.Touch})
	default:
		c.get(i, c.randomConsistency())
	}
}

func (c *client) useValue(i *item) Response {
	switch roll := c.random.IntN(100); {
	case roll < 35:
		return c.get(i, [...]consistency{local, sinceIndex, sinceIndex, strong}[c.random.IntN(4)])
	case roll < 45:
		return c.write(i, Request{Kind: history.Touch})
	case roll < 57:
		return c.write(i, Request{Kind: history.Put, N: c.n.Add(1)})
	case roll < 67:
		return c.update(i)
	case roll < 72 && c.first.version != 0: // an old ETag must never match again
		return c.write(i, Request{Kind: history.Replace, N: c.n.Add(1), IfVersion: c.first.version})
	case roll < 85:
		return c.write(i, Request{Kind: history.Add, N: c.n.Add(1)})
	case roll < 95:
		return c.write(i, Request{Kind: history.Take})
	}
	return c.write(i, Request{Kind: history.Delete})
}

// update reads an item and writes it back, unless another client has changed it.
func (c *client) update(i *item) Response {
	a := c.get(i, sinceIndex)
	if a.Version == 0 {
		return a
	}
	return c.write(i, Request{Kind: history.Replace, N: c.n.Add(1), IfVersion: a.Version})
}

// leftover is an item that is left to expire.
type leftover struct {
	item *item
	at   time.Time
}

// passValue creates an item for one reader. In half of all cases, no client takes the item, and it expires. Otherwise two
// clients try to take it (to read and delete it in one request). Sometimes they use the same Idempotency-Key.
func (c *client) passValue() {
	i := c.newItem("item-", shortIdle, false)
	if c.write(i, Request{Kind: history.Add, N: c.n.Add(1)}).Outcome != history.OK {
		return
	}
	c.get(i, sinceIndex)
	if c.chance(50) {
		c.letExpire(i)
		return
	}
	take := Request{Kind: history.Take}
	if once := c.onces.Add(1); c.chance(30) {
		c.withTwin(1, func(w *client) { w.retry(i, take, once) })
	} else {
		c.withTwin(1, func(w *client) { w.write(i, take) })
	}
	c.get(i, c.randomConsistency())
}

func (c *client) get(i *item, h consistency) Response {
	return c.about(c.node(), i, c.asked(history.Get, h), 0)
}

// write sends a write. Usually it does what the API recommends: it adds an Idempotency-Key and repeats the request until
// there is a response. Sometimes it sends the request once, without a key.
func (c *client) write(i *item, r Request) (a Response) {
	if c.chance(20) {
		return c.about(c.node(), i, r, 0)
	}
	return c.retry(i, r, c.onces.Add(1))
}

// maxAttempts is the maximum number of times that a write is sent.
const maxAttempts = 5

// retry repeats a write through random nodes until there is a response. Sometimes it repeats the write even after a response,
// as if the response had been lost.
func (c *client) retry(i *item, r Request, once uint32) (a Response) {
	r.Once = "once-" + strconv.FormatUint(uint64(once), 10)
	for range maxAttempts {
		a = c.about(c.node(), i, r, once)
		if c.over() || a.Outcome != history.Unknown && a.Outcome != history.Rejected && !c.chance(10) {
			break
		}
	}
	return a
}

// about sends one request about an item and records it.
func (c *client) about(node int, i *item, r Request, once uint32) Response {
	r.Item, r.Redis = i.key, i.redis
	if r.Kind.Writes() {
		r.TTL = i.ttl
	}
	if r.Kind.Writes() && !i.redis {
		r.AtLeast = c.index
	}
	return c.ask(node, history.Op{Item: i.number, Once: once, Redis: i.redis}, r, func(op *history.Op, a *Response) {
		if a.Outcome != history.OK {
			return
		}
		op.Version, op.Remaining = a.Version, a.Remaining
		if !op.Kind.WritesN() {
			op.N = a.N
		}
	})
}
