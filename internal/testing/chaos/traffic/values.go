package traffic

import "github.com/holdfastdb/holdfast/internal/testing/chaos/history"

// useValues uses the Redis port like the session layers of web frameworks, which know neither versions nor indexes. Each
// client uses one node, like an application with an own REDIS_URL. The clients of a group use different nodes, so what one
// of them writes is read through the others.
func (c *client) useValues() {
	if one := c.expiring(); one != nil {
		c.value(one, Request{Kind: history.Get})
		return
	}
	if c.chance(4) {
		c.leaveValue()
		return
	}
	now, ok := c.share(func() shared {
		ttl := longTTL
		if c.chance(30) {
			ttl = shortIdle
		}
		return shared{value: c.newItem("sess:", longTTL, true), other: c.newItem("lock:", ttl, true)}
	})
	switch {
	case !ok:
	case c.chance(25):
		c.useLock(now.other, now.value)
	default:
		c.useSaved(now.value)
	}
}

// value sends a request about a value through the client's node.
func (c *client) value(i *item, r Request) Response {
	node := int(c.id) % c.transport.Nodes()
	if len(c.load.Through) > 0 {
		node = c.node()
	}
	r.Strong = !r.Kind.Writes()
	return c.about(node, i, r, 0)
}

// useSaved sends a request about a session that several clients use.
func (c *client) useSaved(i *item) {
	switch roll := c.random.IntN(100); {
	case roll < 50:
		c.value(i, Request{Kind: history.Get})
	case roll < 70:
		c.value(i, Request{Kind: history.Put, N: c.n.Add(1)})
	case roll < 80:
		c.value(i, Request{Kind: history.Touch})
	case roll < 90: // like a login that must not replace another one
		c.value(i, Request{Kind: history.Add, N: c.n.Add(1)})
	case roll < 97:
		c.value(i, Request{Kind: history.Delete})
	default:
		c.value(i, Request{Kind: history.Take})
	}
}

// useLock tries to take a lock, uses the session that it protects, and releases the lock.
func (c *client) useLock(lock, saved *item) {
	secret := c.n.Add(1)
	a := c.value(lock, Request{Kind: history.Add, N: secret})
	if a.Outcome != history.OK && a.Outcome != history.Unknown {
		return
	}
	for range c.random.IntN(3) {
		c.useSaved(saved)
	}
	if lock.ttl < longTTL && c.chance(30) {
		return // as if the client had crashed; the lock expires
	}
	// Without a response, the client does not know whether it holds the lock, or whether it has released it. So it repeats the
	// release, through other nodes too. Sometimes it does so even after a response.
	for range maxAttempts {
		a := c.about(c.node(), lock, Request{Kind: history.Release, N: secret}, 0)
		if c.over() || (a.Outcome == history.OK || a.Outcome == history.Conflict) && !c.chance(10) {
			return
		}
	}
}

// leaveValue saves a session that expires soon.
func (c *client) leaveValue() {
	i := c.newItem("sess:", shortIdle, true)
	if c.value(i, Request{Kind: history.Put, N: c.n.Add(1)}).Outcome != history.OK {
		return
	}
	if c.chance(50) {
		c.value(i, Request{Kind: history.Touch})
	}
	c.letExpire(i)
}
