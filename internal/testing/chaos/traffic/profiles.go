package traffic

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
)

// Profile is the name of a client behaviour.
type Profile string

// The profiles.
const (
	Logins       Profile = "logins"        // log in, read through every node, usually log out
	Shoppers     Profile = "shoppers"      // each client changes and reads a session of its own
	HotSession   Profile = "hot-session"   // several clients change the same session
	ManySessions Profile = "many-sessions" // several clients log the same user in and out, and list the user's sessions
	LogoutStorm  Profile = "logout-storm"  // log out of one and of all sessions, then read them through every node
	ExpiryStorm  Profile = "expiry-storm"  // refresh idle sessions shortly before or after their expiry
	Items        Profile = "items"         // shared values and counters, and values that only one client may take
	Values       Profile = "values"        // shared sessions and locks on the Redis port
	Staff        Profile = "staff"         // step up, then act for a user until one of both logs out
	Tokens       Profile = "tokens"        // get JWTs for a session, also after its logout, and verify them with the keys of other nodes
)

// plays maps each profile to a function that sends the next few requests of one client.
var plays = map[Profile]func(*client){
	Logins: (*client).logIn, Shoppers: (*client).shop, HotSession: (*client).hotSession,
	ManySessions: (*client).manySessions, LogoutStorm: (*client).logoutStorm, ExpiryStorm: (*client).expiryStorm, Items: (*client).useItems,
	Values: (*client).useValues, Staff: (*client).actForUser, Tokens: (*client).useTokens,
}

// Profiles returns all profiles in alphabetical order.
func Profiles() []Profile { return slices.Sorted(maps.Keys(plays)) }

// requestsPerGroup is the approximate number of requests that clients send for one session, user or item.
const requestsPerGroup = 240

func (c *client) logIn() {
	s := c.create(c.users.Add(1), 0)
	if s == nil {
		return
	}
	c.readThroughAll(s, sinceIndex)
	c.patch(s)
	c.read(c.node(), s, c.randomConsistency())
	if c.chance(30) {
		c.rotate(s)
		c.read(c.node(), s, c.randomConsistency())
	}
	if c.chance(70) {
		c.logOut(s)
	}
	c.useEnded()
}

func (c *client) shop() {
	s := c.create(0, 0)
	if s == nil {
		return
	}
	version := uint64(1)
	for range 20 + c.random.IntN(requestsPerGroup-20) {
		var a Response
		switch roll := c.random.IntN(100); {
		case roll < 25:
			a = c.patch(s)
		case roll < 40:
			a = c.swap(s, version)
		case roll < 43:
			a = c.swap(s, version+1) // this version does not exist, so the request must fail
		case roll < 46:
			a = c.refresh(s)
		case roll < 48:
			a = c.rotate(s)
		default:
			a = c.read(c.node(), s, c.randomConsistency())
		}
		if a.Version != 0 {
			version = a.Version
		}
		if s.tokenLost || a.Outcome == history.Dead || c.over() {
			return
		}
	}
	if c.chance(60) {
		c.logOut(s)
	}
	c.useEnded()
}

// logOut logs out and reads the session through every node.
func (c *client) logOut(s *session) {
	if s.tokenLost {
		return
	}
	c.revoke(s)
	c.writeEnded(s)
	c.readThroughAll(s, sinceIndex)
	c.rememberEnded(s)
}

// writeEnded sometimes writes to a session that has just ended. A node that has not yet applied the logout must not execute
// the write.
func (c *client) writeEnded(s *session) {
	switch c.random.IntN(6) {
	case 0:
		c.patch(s)
	case 1:
		c.refresh(s)
	}
}

// logOutTwice logs out twice at the same time, like two windows of a browser. Both requests must succeed. After that, reads
// that ask for the index in either response must find the session dead on every node.
func (c *client) logOutTwice(s *session) {
	c.withTwin(1+c.transport.Nodes(), func(w *client) {
		at := w.revoke(s).Index
		for node := range w.transport.Nodes() {
			w.do(node, s, Request{Kind: history.Read, Token: s.token, AtLeast: at})
		}
	})
}

// withTwin calls the given function for this client and for a second one, its twin, at the same time. Each may send the
// given number of requests in one burst.
func (c *client) withTwin(requests int, f func(*client)) {
	if c.twin == nil {
		c.twin = c.client(c.ctx, c.load, nil)
	}
	var both sync.WaitGroup
	for _, one := range []*client{c, c.twin} {
		both.Go(func() {
			one.atOnce = requests
			f(one)
		})
	}
	both.Wait()
}

// maxEnded is how many ended sessions a client remembers.
const maxEnded = 256

func (c *client) rememberEnded(s *session) {
	if len(c.ended) < maxEnded {
		c.ended = append(c.ended, s)
		return
	}
	c.ended[c.random.IntN(maxEnded)] = s
}

// useEnded uses a session that ended some time ago. A node that was restored, restarted or isolated since then might accept
// it by mistake.
func (c *client) useEnded() {
	if len(c.ended) == 0 {
		return
	}
	s := c.ended[c.random.IntN(len(c.ended))]
	switch c.random.IntN(8) {
	case 0:
		c.patch(s)
	case 1:
		c.refresh(s)
	case 2:
		c.read(c.node(), s, strong)
	default:
		c.read(c.node(), s, local)
	}
}

func (c *client) logoutStorm() {
	user := c.users.Add(1)
	tenant := user%16 == 0
	var open []*session
	for range 1 + c.random.IntN(4) {
		if s := c.createWith(user, Request{Tenant: tenant}); s != nil {
			open = append(open, s)
			c.read(c.node(), s, c.randomConsistency())
		}
	}
	if len(open) == 0 {
		return
	}
	switch c.random.IntN(5) {
	case 0:
		c.revoke(open[0])
		c.readThroughAll(open[0], c.randomConsistency())
	case 1:
		c.logOutTwice(open[0])
	}
	c.do(c.node(), &session{user: user}, Request{Kind: history.RevokeAll, User: name(user), AtLeast: c.index, Tenant: tenant})
	c.writeEnded(open[len(open)-1])
	h := c.randomConsistency()
	for _, s := range open {
		c.readThroughAll(s, h)
		c.rememberEnded(s)
	}
	c.list(user, strong)
	for range 4 {
		c.useEnded()
	}
}

// plannedUse is the time at which a client uses a session that is about to expire.
type plannedUse struct {
	s  *session
	at time.Time
}

// maxPlanned limits the sessions that one client keeps alive.
const maxPlanned = 64

func (c *client) expiryStorm() {
	// The client uses each session shortly before it expires, which takes about five requests. It keeps only half as many
	// sessions as its rate allows: if it fell behind, it would find only expired ones.
	most := min(maxPlanned, 1+int(shortIdle.Seconds()*c.load.Rate/float64(c.load.Clients)/10))
	if len(c.planned) < most && (len(c.planned) == 0 || c.nextCreate.Before(c.planned[0].at)) {
		if !c.wait(time.Until(c.nextCreate)) {
			return
		}
		// Create the sessions one after the other. If all of them expired at the same time, the client could refresh only
		// a few in time.
		c.nextCreate = time.Now().Add(shortIdle / time.Duration(most))
		if s := c.create(0, shortIdle); s != nil {
			c.planUse(s, shortIdle)
		}
		return
	}
	next := c.planned[0]
	c.planned = c.planned[1:]
	if !c.wait(time.Until(next.at)) {
		return
	}
	c.atOnce = max(c.atOnce, 1) // the refresh must not wait for the rate limit
	a := c.refresh(next.s)
	h := c.randomConsistency()
	c.readThroughAll(next.s, h)
	switch {
	case a.Outcome != history.OK:
		c.rememberEnded(next.s)
	case c.chance(90):
		c.planUse(next.s, a.Remaining)
		return
	default:
		c.logOut(next.s)
	}
	c.useEnded()
}

// planUse schedules the next use of a session for shortly before or after its expiry.
func (c *client) planUse(s *session, remaining time.Duration) {
	early := remaining / 10
	at := time.Now().Add(remaining - early + time.Duration(c.random.Int64N(int64(early+early/4)+1)))
	i, _ := slices.BinarySearchFunc(c.planned, at, func(a plannedUse, at time.Time) int { return a.at.Compare(at) })
	c.planned = slices.Insert(c.planned, i, plannedUse{s, at})
}
