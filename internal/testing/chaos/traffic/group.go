package traffic

import (
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
)

// group holds what a few clients share. After a limited number of requests one of the clients creates something new.
type group struct {
	mu       sync.Mutex
	left     int  // remaining requests
	renewing bool // a client is creating something new
	shared
}

// shared is one user with some sessions, or two items. The slice is replaced, never changed.
type shared struct {
	user  uint32
	open  []*session // sessions that are probably alive
	value *item
	other *item // a counter, or a lock on the Redis port
}

// groupPause is how long clients wait while another one creates something new.
const groupPause = 20 * time.Millisecond

// share returns what the client uses for its next request. If ok is false, there is nothing at the moment, and the client
// must call share again. The given function creates something new. What it replaces stays alive, but is no longer used.
func (c *client) share(create func() shared) (now shared, ok bool) {
	g := c.group
	g.mu.Lock()
	if g.left > 0 {
		defer g.mu.Unlock()
		g.left--
		return g.shared, true
	}
	wait := g.renewing
	g.renewing = true
	g.mu.Unlock()
	if wait {
		c.wait(groupPause)
		return shared{}, false
	}
	next := create()
	g.mu.Lock()
	defer g.mu.Unlock()
	g.shared, g.renewing = next, false
	if next.open != nil || next.value != nil {
		g.left = requestsPerGroup
	}
	return shared{}, false
}

// shareUser returns the group's user and one of the user's sessions, or nil if none is alive.
func (c *client) shareUser() (user uint32, s *session, ok bool) {
	now, ok := c.share(func() shared {
		user := c.users.Add(1)
		if s := c.create(user, 0); s != nil {
			return shared{user: user, open: []*session{s}}
		}
		return shared{}
	})
	if len(now.open) > 0 {
		s = now.open[c.random.IntN(len(now.open))]
	}
	return now.user, s, ok
}

func (g *group) add(user uint32, s *session) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if s != nil && g.user == user {
		g.open = append(slices.Clip(g.open), s)
	}
}

// drop removes the sessions that have ended. The given function says which ones.
func (g *group) drop(ended func(*session) bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.open = slices.DeleteFunc(slices.Clone(g.open), ended)
}

func (c *client) hotSession() {
	_, s, ok := c.shareUser()
	if !ok {
		return
	}
	// The shared session has ended, but the clients of the group have requests left. Use them to check that ended sessions stay
	// dead.
	if s == nil {
		c.useEnded()
		return
	}
	if c.last != s {
		c.last, c.version = s, 1
	}
	var a Response
	switch roll := c.random.IntN(200); {
	case roll < 60:
		a = c.patch(s)
	case roll < 110:
		a = c.swap(s, c.version)
	case roll < 115:
		a = c.refresh(s)
	case roll < 116:
		a = c.revoke(s)
		c.readThroughAll(s, sinceIndex)
	default:
		a = c.read(c.node(), s, [...]consistency{local, sinceIndex, strong, strong}[c.random.IntN(4)])
	}
	if a.Version != 0 {
		c.version = a.Version
	}
	if a.Outcome == history.Dead {
		c.rememberEnded(s)
		c.group.drop(func(one *session) bool { return one == s })
	}
}

func (c *client) manySessions() {
	user, s, ok := c.shareUser()
	if !ok {
		return
	}
	roll := c.random.IntN(100)
	switch {
	case s == nil || roll < 20:
		c.group.add(user, c.create(user, 0))
	case roll < 45:
		c.list(user, strong)
	case roll < 55:
		c.list(user, sinceIndex)
	case roll < 65:
		c.patch(s)
	case roll < 80:
		c.read(c.node(), s, strong)
	case roll < 88:
		c.read(c.node(), s, c.randomConsistency())
	case roll < 95:
		c.revoke(s)
		c.group.drop(func(one *session) bool { return one == s })
		c.rememberEnded(s)
	default:
		c.revokeAll(user)
		c.group.drop(func(one *session) bool { return one.user == user })
	}
}
