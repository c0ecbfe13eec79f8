package traffic

import (
	"context"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
)

// client simulates one client, which sends one request at a time.
type client struct {
	*Traffic
	ctx    context.Context // the client stops when ctx ends
	load   *Load
	group  *group
	id     uint32
	random *rand.Rand
	next   time.Time // when the client may begin its next burst of requests
	// atOnce is how many requests the client may still send in the current burst.
	atOnce int
	// twin is a second client that uses the same session or item at the same time, like a second browser window.
	twin *client

	index string // the greatest index in any response
	at    uint64 // the number at the end of that index

	ended      []*session   // some sessions that the client saw end
	planned    []plannedUse // sorted by time
	nextCreate time.Time    // the earliest time at which expiryStorm creates another session

	last    *session // for clients of a group: the session that the last request was about
	version uint64   // the last version of the shared session that the client saw
	first   first
	left    []leftover // items whose expiry the client will check, sorted by time
}

func (t *Traffic) client(ctx context.Context, load *Load, own *group) *client {
	id := t.clients.Add(1)
	return &client{
		Traffic: t, ctx: ctx, load: load, group: own, id: id,
		random: rand.New(rand.NewPCG(t.seed, uint64(id))), next: time.Now(),
	}
}

func (c *client) over() bool { return c.ctx.Err() != nil }

// wait pauses the client for the given time. It returns false if the client must stop.
func (c *client) wait(d time.Duration) bool {
	if d <= 0 {
		return !c.over()
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return !c.over()
	case <-c.ctx.Done():
		return false
	}
}

const (
	// maxAtOnce is the maximum number of requests in one burst.
	maxAtOnce = 8
	// burstPause is the pause between the requests of a burst. Without a pause, simulated time could stand still, and two
	// requests would have the same time.
	burstPause = time.Microsecond
)

// awaitRateLimit waits until the client may send its next request at the given rate. Requests come in bursts, because a read
// right after a write is most likely to reach a node that lags behind. After a burst the client pauses longer, so that it
// sends at the given rate on average. A client that was delayed by a slow cluster does not catch up later, because that
// would overload the cluster.
func (c *client) awaitRateLimit() bool {
	if c.load.Rate == 0 || c.atOnce > 0 {
		c.atOnce = max(0, c.atOnce-1)
		return c.wait(burstPause)
	}
	c.atOnce = c.random.IntN(maxAtOnce)
	gap := float64(c.load.Clients) / c.load.Rate * float64(time.Second)
	now := time.Now()
	if c.next.Before(now) {
		c.next = now
	}
	wait := c.next.Sub(now)
	c.next = c.next.Add(time.Duration(gap * float64(c.atOnce+1)))
	return c.wait(wait + burstPause)
}

// notAsked is returned for a request that was not sent, because the client must stop. It is not recorded.
var notAsked = Response{Outcome: history.Rejected, Detail: "the load is over"}

// do sends one request about a session and records it. For a request about a user, the caller passes a session that contains
// only the user.
func (c *client) do(node int, s *session, r Request) Response {
	return c.ask(node, history.Op{Session: s.number, User: s.user}, r, func(op *history.Op, a *Response) { c.learn(op, s, a) })
}

// ask sends one request and records it. The given function completes the record with the values from the response.
func (c *client) ask(node int, op history.Op, r Request, learn func(*history.Op, *Response)) Response {
	if !c.awaitRateLimit() {
		return notAsked
	}
	op.Client, op.Kind, op.Node, op.Strong = c.id, r.Kind, uint8(node), r.Strong
	op.AtLeast, op.IfVersion, op.N = indexNumber(r.AtLeast), r.IfVersion, r.N
	// When the client must stop, let a request in progress finish. The outcome of a cancelled request would be unknown.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(c.ctx), c.load.Timeout)
	defer cancel()
	op.Call = c.to.Now()
	a := c.transport.Do(ctx, node, r)
	op.Return = c.to.Now()
	op.Outcome, op.Index = a.Outcome, indexNumber(a.Index)
	if op.Index > c.at {
		c.index, c.at = a.Index, op.Index
	}
	if op.Outcome == history.Unknown && op.Kind.Writes() {
		op.Waited, op.Return = op.Return-op.Call, history.Forever
	}
	learn(&op, &a)
	c.to.Add(op)
	if a.Outcome == history.Rejected {
		// Pause like real clients, which do not retry immediately. The pause also lets simulated time advance if a rejection takes
		// no time.
		c.wait(pauseAfterRejection)
	}
	return a
}

const pauseAfterRejection = 20 * time.Millisecond

// learn copies the values in a response about a session to the record of the request. It also updates the session: it sets
// the number and token of a new session, and notes if a request with the token got no response.
func (c *client) learn(op *history.Op, s *session, a *Response) {
	if op.Kind == history.Create {
		s.number, s.token = c.Number(a.ID), a.Token
		op.Session = s.number
	}
	switch a.Outcome {
	case history.Unknown:
		s.noResponse.Store(true)
	case history.OK:
		if op.Kind == history.StepUp {
			s.level++
		}
		op.Version, op.Remaining, op.Proved, op.Level = a.Version, a.Remaining, s.level, a.Level
		if !a.ExpiresAt.IsZero() {
			op.ExpiresAt = a.ExpiresAt.UnixMilli()
		}
		switch op.Kind {
		case history.Create, history.Patch, history.Swap:
			if a.N != op.N {
				op.Shown = a.N
			}
		case history.List:
			op.Found = c.found(a.Listed)
		default:
			op.N = a.N
		}
	}
}

// indexNumber returns the number in an index of the form "<cluster>.<number>", or 0.
func indexNumber(index string) uint64 {
	_, number, _ := strings.Cut(index, ".")
	n, _ := strconv.ParseUint(number, 10, 64) // 0 if index is empty
	return n
}

// node returns a random node of those that the client may use.
func (c *client) node() int {
	if only := c.load.Through; len(only) > 0 {
		return only[c.random.IntN(len(only))]
	}
	return c.random.IntN(c.transport.Nodes())
}

// chance returns true with the given probability in percent.
func (c *client) chance(percent int) bool { return c.random.IntN(100) < percent }

// consistency says how up to date the response to a read must be.
type consistency uint8

const (
	local      consistency = iota // any state within the staleness limit
	sinceIndex                    // a state at or after the last index that this client saw
	strong                        // strong consistency
)

// randomConsistency returns a random consistency. Usually it is sinceIndex, the one that browsers use.
func (c *client) randomConsistency() consistency {
	return [...]consistency{local, sinceIndex, sinceIndex, sinceIndex, strong}[c.random.IntN(5)]
}

func (c *client) asked(kind history.Kind, h consistency) Request {
	r := Request{Kind: kind, Strong: h == strong}
	if h == sinceIndex {
		r.AtLeast = c.index
	}
	return r
}

func (c *client) read(node int, s *session, h consistency) Response {
	r := c.asked(history.Read, h)
	r.Token = s.token
	return c.do(node, s, r)
}

// readThroughAll reads a session through every node, in random order.
func (c *client) readThroughAll(s *session, h consistency) {
	if len(c.load.Through) > 0 {
		c.read(c.node(), s, h)
		return
	}
	for _, node := range c.random.Perm(c.transport.Nodes()) {
		c.read(node, s, h)
	}
}

func (c *client) list(user uint32, h consistency) {
	r := c.asked(history.List, h)
	r.User = name(user)
	c.do(c.node(), &session{user: user}, r)
}

// create creates a session, or returns nil if the client got no token.
func (c *client) create(user uint32, idle time.Duration) *session {
	return c.createWith(user, Request{Idle: idle})
}

// createWith is create with further options.
func (c *client) createWith(user uint32, r Request) *session {
	s := &session{user: user}
	r.Kind, r.User, r.N = history.Create, name(user), c.n.Add(1)
	a := c.do(c.node(), s, r)
	if a.Outcome != history.OK || a.Token == "" {
		return nil
	}
	c.keep(s)
	return s
}

// name returns the id of a user, or "" for user 0.
func name(user uint32) string {
	if user == 0 {
		return ""
	}
	return "user-" + strconv.FormatUint(uint64(user), 10)
}

func (c *client) patch(s *session) Response {
	return c.do(c.node(), s, Request{Kind: history.Patch, Token: s.token, N: c.n.Add(1), AtLeast: c.index})
}

func (c *client) swap(s *session, version uint64) Response {
	return c.do(c.node(), s, Request{Kind: history.Swap, Token: s.token, N: c.n.Add(1), IfVersion: version, AtLeast: c.index})
}

func (c *client) refresh(s *session) Response {
	return c.do(c.node(), s, Request{Kind: history.Refresh, Token: s.token, AtLeast: c.index})
}

// rotate requests a new token for a session that no other client uses. If an earlier request got no response, the session
// keeps its token and is only refreshed: the earlier request may still arrive, and with an outdated token it would end the
// session.
func (c *client) rotate(s *session) Response {
	if s.noResponse.Load() {
		return c.refresh(s)
	}
	a := c.do(c.node(), s, Request{Kind: history.Rotate, Token: s.token, AtLeast: c.index})
	if a.Token != "" {
		s.token = a.Token
	}
	s.tokenLost = a.Outcome == history.Unknown
	return a
}

func (c *client) revoke(s *session) Response {
	return c.do(c.node(), s, Request{Kind: history.Revoke, Token: s.token, AtLeast: c.index})
}

func (c *client) revokeAll(user uint32) {
	c.do(c.node(), &session{user: user}, Request{Kind: history.RevokeAll, User: name(user), AtLeast: c.index})
}
