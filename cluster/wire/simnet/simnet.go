// Package simnet simulates the network between the nodes of a cluster, for tests of whole clusters.
// It waits only with channels, timers and condition variables, so a cluster works under
// testing/synctest.
//
// It does not know what the nodes send. Only tests import it.
package simnet

import (
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// Network is a simulated network. Faults occur only when a test calls one of its methods.
//
// A cut blocks the data between two nodes in one or both directions. Blocked data arrives
// after the cut has ended, as with TCP, unless the connection was closed meanwhile.
type Network struct {
	mu    sync.Mutex
	nodes map[string]*Node
	paths map[path]condition
	pipes map[*pipe]struct{}
	// writes counts the writes to all connections. Stall uses it to find the connection
	// that was written to last.
	writes atomic.Uint64
	// healed is closed and replaced whenever a fault begins or ends.
	healed chan struct{}
}

// path is one direction between two nodes, for example from "n1" to "n2".
type path struct{ from, to string }

// condition describes the faults in one direction between two nodes. The zero value means
// that there are none.
type condition struct {
	cut     bool
	rejects bool // new connections are refused
	delay   time.Duration
	narrow  *link // nil if the rate has no limit
}

// link is a path with a limited rate, which all its connections share.
type link struct {
	rate int // bytes per second

	mu   sync.Mutex
	free time.Time // when everything that was written has passed
}

// pass returns how long it takes until n more bytes have passed. Small writes don't queue, as on a router that is fair to
// each connection.
func (l *link) pass(n int) time.Duration {
	if l == nil || n < 1000 {
		return 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	wait := max(0, time.Until(l.free)) + time.Duration(n)*time.Second/time.Duration(l.rate)
	l.free = time.Now().Add(wait)
	return wait
}

// New returns a network without nodes.
func New() *Network {
	return &Network{
		nodes:  make(map[string]*Node),
		paths:  make(map[path]condition),
		pipes:  make(map[*pipe]struct{}),
		healed: make(chan struct{}),
	}
}

// Node returns the Network of the node with this id. After Kill or Close of that node, it
// returns a new Network, as if the node's process had restarted.
func (nw *Network) Node(id string) *Node {
	nw.mu.Lock()
	defer nw.mu.Unlock()
	n := nw.nodes[id]
	if n == nil {
		n = &Node{id: id, network: nw, listeners: make(map[string]*listener), done: make(chan struct{})}
		nw.nodes[id] = n
	}
	return n
}

// Cut blocks both directions between two nodes.
func (nw *Network) Cut(a, b string) {
	nw.set(func(c *condition) { c.cut = true }, path{a, b}, path{b, a})
}

// CutOneWay blocks everything that the first node sends to the second one. Neither
// can then open a connection to the other.
func (nw *Network) CutOneWay(from, to string) {
	nw.set(func(c *condition) { c.cut = true }, path{from, to})
}

// Reject is like Cut, but for a firewall that rejects packets: open connections end, and new ones are
// refused as if the other node had ended.
func (nw *Network) Reject(a, b string) {
	nw.set(func(c *condition) { c.rejects = true }, path{a, b}, path{b, a})
	nw.mu.Lock()
	pipes := slices.Collect(maps.Keys(nw.pipes))
	nw.mu.Unlock()
	for _, p := range pipes {
		if p.ids == [2]string{a, b} || p.ids == [2]string{b, a} {
			_ = (&Conn{pipe: p, side: 0}).Close()
			_ = (&Conn{pipe: p, side: 1}).Close()
		}
	}
}

// Heal ends the cuts between two nodes in both directions.
func (nw *Network) Heal(a, b string) {
	nw.set(func(c *condition) { c.cut, c.rejects = false, false }, path{a, b}, path{b, a})
}

// Stall blocks one connection of each protocol between two nodes in both directions: the
// one that was written to last. This simulates a TCP connection that has lost a packet and
// waits for its retransmission. HealAll ends it.
func (nw *Network) Stall(a, b string) {
	nw.mu.Lock()
	defer nw.mu.Unlock()
	last := make(map[string]*pipe)
	for p := range nw.pipes {
		if p.stalled || p.ids != [2]string{a, b} && p.ids != [2]string{b, a} {
			continue
		}
		if other := last[p.protocol]; other == nil || p.used.Load() > other.used.Load() {
			last[p.protocol] = p
		}
	}
	for _, p := range last {
		p.stalled = true
		p.adjust(nw.conditions(p.ids))
	}
}

// HealAll ends all cuts, delays, limits and stalls.
func (nw *Network) HealAll() {
	nw.mu.Lock()
	defer nw.mu.Unlock()
	clear(nw.paths)
	for p := range nw.pipes {
		p.stalled = false
	}
	nw.changed()
}

// Isolate cuts a node off from all nodes that exist now.
func (nw *Network) Isolate(id string) {
	for _, other := range nw.ids() {
		if other != id {
			nw.Cut(id, other)
		}
	}
}

// Partition cuts the groups off from each other, and heals the paths within each
// group. Other nodes are not affected.
func (nw *Network) Partition(groups ...[]string) {
	for i, group := range groups {
		for _, a := range group {
			for j, other := range groups {
				for _, b := range other {
					switch {
					case i == j && a != b:
						nw.Heal(a, b)
					case i != j:
						nw.Cut(a, b)
					}
				}
			}
		}
	}
}

// Delay delays everything that the first node sends to the second one by the given time.
// With 0 it ends the delay.
func (nw *Network) Delay(from, to string, d time.Duration) {
	nw.set(func(c *condition) { c.delay = d }, path{from, to})
}

// Limit limits what the first node sends to the second one to the given number of bytes per second.
func (nw *Network) Limit(from, to string, rate int) {
	nw.set(func(c *condition) { c.narrow = &link{rate: rate} }, path{from, to})
}

// Kill ends a node like kill -9: its connections and listeners are closed immediately.
// Nodes that are cut off from the killed node do not notice this until the cut ends.
func (nw *Network) Kill(id string) {
	nw.mu.Lock()
	n := nw.nodes[id]
	nw.mu.Unlock()
	if n != nil {
		_ = n.Close()
	}
}

func (nw *Network) ids() []string {
	nw.mu.Lock()
	defer nw.mu.Unlock()
	return slices.Collect(maps.Keys(nw.nodes))
}

func (nw *Network) set(change func(*condition), paths ...path) {
	nw.mu.Lock()
	defer nw.mu.Unlock()
	for _, p := range paths {
		c := nw.paths[p]
		change(&c)
		nw.paths[p] = c
	}
	nw.changed()
}

// changed applies the current faults to all connections, and wakes waiting calls of Dial.
// The caller holds mu.
func (nw *Network) changed() {
	for p := range nw.pipes {
		p.adjust(nw.conditions(p.ids))
	}
	close(nw.healed)
	nw.healed = make(chan struct{})
}

// conditions returns the faults in both directions between two nodes: first from ids[0] to
// ids[1], then back.
func (nw *Network) conditions(ids [2]string) [2]condition {
	return [2]condition{nw.paths[path{ids[0], ids[1]}], nw.paths[path{ids[1], ids[0]}]}
}

// tryConnect opens a connection. If the two nodes are cut off from each other, it instead
// returns a channel that is closed when a fault begins or ends.
func (nw *Network) tryConnect(from *Node, id, protocol string) (net.Conn, <-chan struct{}, error) {
	nw.mu.Lock()
	defer nw.mu.Unlock()
	if from.closed {
		return nil, nil, fmt.Errorf("dial node %s for %s: %w", id, protocol, net.ErrClosed)
	}
	ids := [2]string{from.id, id}
	now := nw.conditions(ids)
	if now[0].cut || now[1].cut {
		return nil, nw.healed, nil
	}
	to := nw.nodes[id]
	if to == nil || now[0].rejects {
		return nil, nil, fmt.Errorf("dial node %s for %s: %w", id, protocol, syscall.ECONNREFUSED)
	}
	if to.listeners[protocol] == nil {
		return nil, nil, fmt.Errorf("dial node %s for %s: the node does not serve this protocol", id, protocol)
	}
	p := newPipe(nw, ids, protocol)
	p.adjust(now)
	select {
	case to.listeners[protocol].backlog <- &Conn{pipe: p, side: 1}:
	default:
		return nil, nil, fmt.Errorf("dial node %s for %s: backlog is full", id, protocol)
	}
	nw.pipes[p] = struct{}{}
	return &Conn{pipe: p, side: 0}, nil, nil
}

func (nw *Network) forget(p *pipe) {
	nw.mu.Lock()
	defer nw.mu.Unlock()
	delete(nw.pipes, p)
}
