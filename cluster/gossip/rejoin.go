package gossip

import (
	"cmp"
	"context"
	"maps"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
)

const (
	// rejoinInterval is the time between attempts to reach known nodes that are missing.
	rejoinInterval = 10 * time.Second
	// lonelyInterval is the maximum time between attempts to join other nodes in three cases:
	// no other node is reachable, some are missing within startingFor, or this node has restarted
	// with a new address and the others still reject that address.
	lonelyInterval = time.Second
	startingFor    = time.Minute
	// After a restart with a new address, this node tries every second to join the other
	// nodes. They reject the new address until they have declared the old one dead. This
	// node stops trying when nobody has announced the old address within the last
	// contestedFor.
	contestedFor = 30 * time.Second
)

// look tries again and again to join all known nodes that are missing. memberlist itself
// forgets dead nodes. Without look, the two halves of a cluster would therefore not find
// each other again after a long partition.
func (p *Pool) look() {
	for began := time.Now(); ; {
		round := time.Now()
		if p.join() {
			p.triedAll.Store(true)
		}
		p.learn()
		interval := cmp.Or(p.c.rejoinInterval, rejoinInterval)
		if len(p.roster.list()) <= 1 || p.roster.contested() || !p.TriedAll() || time.Since(began) < startingFor && len(p.Unreached()) > 0 {
			interval = min(interval, max(lonelyInterval-time.Since(round), lonelyInterval/10))
		}
		if !p.wait(interval) {
			p.learn()
			return
		}
		p.follow()
	}
}

// wait waits for the interval, and stores the addresses of new members meanwhile.
// It returns false if the pool is closed.
func (p *Pool) wait(interval time.Duration) bool {
	timer := time.NewTimer(interval)
	defer timer.Stop()
	for {
		select {
		case <-p.ctx.Done():
			return false
		case <-timer.C:
			return true
		case <-p.roster.moved:
			p.learn()
		}
	}
}

// learn stores the addresses of the current members.
func (p *Pool) learn() {
	p.peers.update(p.roster.list(), p.c.ID, time.Now())
	if err := p.peers.save(); err != nil {
		p.c.Logger.Warn("the addresses of other nodes cannot be stored", "error", err)
	}
}

// follow announces the current address of this node, which changes if it is that of a host name.
// Nodes reject a second address of a node that is alive, so this node leaves and joins again.
func (p *Pool) follow() {
	addr, err := p.address()
	if err != nil || addr == p.announced || !p.mu.TryLock() { // Close waits for look while it holds the lock
		return
	}
	defer p.mu.Unlock()
	if p.closed || p.left {
		return
	}
	p.c.Logger.Info("this node announces another address", "former", p.announced, "addr", addr)
	former := p.list
	if err := former.Leave(leaveTimeout); err != nil {
		p.c.Logger.Debug("announcing that this node leaves takes long", "error", err)
	}
	p.roster.clear()
	if err := p.announce(addr); err != nil {
		p.c.Logger.Warn("this node cannot announce its address", "addr", addr, "error", err)
		return
	}
	_ = former.Shutdown() // returns no error, because the transport stays open
}

// join tries to reach all missing nodes concurrently. It waits at most lonelyInterval: after a restart of all machines, most known
// addresses are dead, and must not delay the next lookup. It reports whether it has tried all known addresses at least once.
func (p *Pool) join() (all bool) {
	wanted, all := p.missing()
	list := p.list
	var started []<-chan struct{}
	for addr := range wanted {
		if done := p.attempts.begin(addr); done != nil {
			started = append(started, done)
			p.tasks.Go(func() {
				reason := ""
				if _, err := list.Join([]string{addr}); err != nil && p.ctx.Err() == nil {
					p.failed(addr, err)
					reason = describeFailure(err)
				}
				p.attempts.end(addr, reason)
			})
		}
	}
	limit, cancel := context.WithTimeout(p.ctx, lonelyInterval)
	defer cancel()
	for _, done := range started {
		select {
		case <-done:
		case <-limit.Done():
		}
	}
	unreached, tried := p.attempts.results(wanted)
	maps.Copy(unreached, p.seeds.unknown)
	p.unreached.Store(&unreached)
	return all && tried
}

// attempts records the attempts to join other nodes, by gossip address.
type attempts struct {
	mu      sync.Mutex
	running map[string]chan struct{}
	reasons map[string]string // why the last attempt has failed; empty if it has succeeded
}

// begin returns a channel that end closes, or nil if an attempt is already running.
func (a *attempts) begin(addr string) <-chan struct{} {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.running == nil {
		a.running, a.reasons = make(map[string]chan struct{}), make(map[string]string)
	}
	if a.running[addr] != nil {
		return nil
	}
	a.running[addr] = make(chan struct{})
	return a.running[addr]
}

func (a *attempts) end(addr, reason string) {
	a.mu.Lock()
	defer a.mu.Unlock()
	close(a.running[addr])
	delete(a.running, addr)
	a.reasons[addr] = reason
}

// results returns why the wanted addresses weren't reached, and whether each of them has a result. It forgets all other addresses.
func (a *attempts) results(wanted map[string]struct{}) (unreached map[string]string, all bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	maps.DeleteFunc(a.reasons, func(addr, _ string) bool { _, keep := wanted[addr]; return !keep })
	unreached = make(map[string]string)
	for addr, reason := range a.reasons {
		if reason != "" {
			unreached[addr] = reason
		}
	}
	return unreached, len(a.reasons) == len(wanted)
}

// Unreached returns the gossip addresses and host names at which this node found nobody when it
// last tried, each with the reason.
func (p *Pool) Unreached() map[string]string {
	if last := p.unreached.Load(); last != nil {
		return *last
	}
	return nil
}

// describeFailure returns in a few words why a node could not be joined. memberlist keeps only the
// texts of most errors.
func describeFailure(err error) string {
	text := err.Error()
	switch {
	case isOtherKey(text):
		return clusterstatus.ReasonOtherKey
	case strings.Contains(text, syscall.ECONNREFUSED.Error()):
		return clusterstatus.ReasonRefused
	case strings.Contains(text, "i/o timeout"):
		return clusterstatus.ReasonSilent
	}
	return strings.TrimSpace(text[strings.LastIndex(text, ": ")+1:])
}

// failed logs why a node could not be joined. If that node has another cluster key, this is
// logged as a warning: the two nodes will not communicate until an operator changes a key.
func (p *Pool) failed(addr string, err error) {
	if isOtherKey(err.Error()) && p.otherKeys.Allow(addr, time.Now()) {
		p.c.Logger.Warn("the node at an address has another cluster key than this one", "addr", addr)
		return
	}
	p.c.Logger.Debug("no gossip with an address", "addr", addr, "error", err)
}

// missing returns the gossip addresses that this node should try to join: all known
// addresses at which there is no member. While other nodes may reject this node's new
// address, the result also contains the addresses of the members, because this node must
// join them again. The second result is false if some names in Config.Join are still looked up.
func (p *Pool) missing() (wanted map[string]struct{}, all bool) {
	wanted, all = p.seeds.addresses(p)
	members, contested := p.roster.list(), p.roster.contested()
	present := make(map[string]bool, len(members))
	for _, m := range members {
		present[m.ID] = true
		if contested && m.ID != p.c.ID {
			wanted[m.GossipAddr] = struct{}{}
		} else {
			delete(wanted, m.GossipAddr)
		}
	}
	for _, r := range p.peers.list() {
		if !present[r.ID] && r.GossipAddr != "" {
			wanted[r.GossipAddr] = struct{}{}
		}
	}
	return wanted, all
}
