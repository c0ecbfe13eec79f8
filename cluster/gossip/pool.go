package gossip

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/holdfastdb/holdfast/cluster/hostwarn"
)

// leaveTimeout limits how long Leave waits for its announcement to be sent.
const leaveTimeout = time.Second

// Pool takes part in the gossip of the cluster. It is safe for concurrent use.
type Pool struct {
	c         Config
	roster    *roster
	peers     *peerStore
	transport *transport
	otherKeys hostwarn.Hosts
	bind      netip.Addr // the address that the transport listens on
	// Only Open and look change the following fields. While look runs, it does so under mu.
	list      *memberlist.Memberlist
	announced netip.Addr // the address at which other nodes reach this one

	seeds    seeds
	attempts attempts
	triedAll atomic.Bool // every known address was tried at least once since Open
	// unreached has the result of the last attempt to join missing nodes: see Unreached.
	unreached atomic.Pointer[map[string]string]

	ctx    context.Context // canceled by Leave and Close
	cancel context.CancelFunc
	tasks  sync.WaitGroup

	// mu serializes SetKeys, Leave and Close.
	mu     sync.Mutex
	closed bool
	left   bool
	ring   *memberlist.Keyring
}

// Open starts to listen and to look for other nodes. It does not wait for them.
func Open(c Config) (*Pool, error) {
	p := &Pool{c: c}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	if err := p.open(); err != nil {
		p.cancel()
		if p.transport != nil {
			_ = p.transport.Shutdown()
		}
		return nil, fmt.Errorf("gossip on %s: %w", c.BindAddr, err)
	}
	p.tasks.Go(p.look)
	return p, nil
}

func (p *Pool) open() error {
	if len(p.c.Keys) == 0 {
		return errors.New("no gossip key: gossip is never plaintext")
	}
	encoded, err := encodeMeta(p.c.ID, p.c.ClusterAddr)
	if err != nil {
		return err
	}
	p.roster = newRoster(p.c.Logger, p.c.ID, encoded)
	if p.peers, err = openPeerStore(p.c.PeersFile); err != nil {
		p.c.Logger.Warn("the stored addresses of other nodes cannot be read and are ignored", "error", err)
	}
	binds, err := p.c.resolve(p.ctx, p.c.BindAddr)
	if err != nil {
		return err
	}
	p.bind = binds[0].Addr()
	if p.transport, err = newTransport(binds[0], newBridge(p.c.Logger)); err != nil {
		return err
	}
	if p.ring, err = newKeyring(p.c.Keys); err != nil {
		return err
	}
	addr, err := p.address()
	if err != nil {
		return err
	}
	return p.announce(addr)
}

// address returns the IP address that this node should announce.
func (p *Pool) address() (netip.Addr, error) {
	if !p.bind.IsUnspecified() {
		return p.bind, nil
	}
	ctx, cancel := context.WithTimeout(p.ctx, resolveTimeout)
	defer cancel()
	return p.c.reachable(ctx, p.announced)
}

// announce starts memberlist, which announces this node at the given address.
func (p *Pool) announce(addr netip.Addr) error {
	created := make(chan struct{})
	defer close(created)
	s := p.c.settings()
	s.Transport = listTransport{p.transport, created}
	s.BindAddr, s.BindPort = p.bind.String(), p.transport.GetAutoBindPort()
	s.AdvertiseAddr, s.AdvertisePort = addr.String(), s.BindPort
	s.Logger = newBridge(p.c.Logger)
	s.Delegate, s.Events, s.Conflict, s.Alive = p.roster, p.roster, p.roster, p.roster
	s.Keyring = p.ring
	list, err := memberlist.Create(s)
	if err != nil {
		return err
	}
	p.list, p.announced = list, addr
	return nil
}

// Members returns the ids of the nodes that are alive, including this one, sorted.
func (p *Pool) Members() []string {
	members := p.roster.list()
	ids := make([]string, len(members))
	for i, m := range members {
		ids[i] = m.ID
	}
	return ids
}

// TriedAll reports whether this node has tried to reach every known address. Until then, it
// cannot know whether there are other nodes.
func (p *Pool) TriedAll() bool { return p.triedAll.Load() }

// Changed returns a channel that receives a value after members have joined, left
// or changed. Several changes may cause only one value. Only one goroutine may
// receive from it. It is never closed.
func (p *Pool) Changed() <-chan struct{} { return p.roster.changed }

// Address returns the address of a node's cluster port. If the node is not among the
// current members, Address returns the last address that was stored.
func (p *Pool) Address(id string) (string, bool) {
	known := p.find(id)
	return known.ClusterAddr, known.ClusterAddr != ""
}

func (p *Pool) find(id string) peer {
	if m, ok := p.roster.find(id); ok && m.ClusterAddr != "" {
		return m
	}
	stored, _ := p.peers.find(id)
	return stored
}

// Addresses returns where a node's cluster port can be reached, or nothing if that is unknown.
// The first address is the one that Address returns. If it has a host name, the second one is
// the same port at the IP address that the node uses for gossip, which needs no name server.
func (p *Pool) Addresses(id string) []string {
	known := p.find(id)
	if known.ClusterAddr == "" {
		return nil
	}
	addrs := []string{known.ClusterAddr}
	host, port, _ := net.SplitHostPort(known.ClusterAddr)
	if _, err := netip.ParseAddr(host); err == nil {
		return addrs
	}
	if ip, _, err := net.SplitHostPort(known.GossipAddr); err == nil {
		addrs = append(addrs, net.JoinHostPort(ip, port))
	}
	return addrs
}

// Duplicates returns the node ids that two nodes have announced within the last seconds, each
// with the gossip addresses of both.
func (p *Pool) Duplicates() map[string][2]string { return p.roster.duplicates() }

// Addr returns the gossip address that this node announces.
func (p *Pool) Addr() string {
	m, _ := p.roster.find(p.c.ID)
	return m.GossipAddr
}

// Leave announces that this node stops. It waits until the announcement is sent, but no longer
// than leaveTimeout and the deadline of ctx. After a timeout, the other nodes detect a few
// seconds later that this node is gone.
func (p *Pool) Leave(ctx context.Context) {
	timeout := leaveTimeout
	if deadline, ok := ctx.Deadline(); ok {
		timeout = min(timeout, max(time.Until(deadline), time.Millisecond)) // for memberlist, 0 or less means no limit
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed || p.left {
		return
	}
	p.left = true
	// Stop trying to join other nodes. An attempt that is still running does no harm,
	// because memberlist does not let a node join again after Leave.
	p.cancel()
	if err := p.list.Leave(timeout); err != nil {
		p.c.Logger.Debug("announcing that this node leaves takes long", "error", err)
	}
}

// Close stops gossip and waits for the pool's goroutines. Without Leave, other
// nodes consider this one dead a few seconds later. Close may be called several
// times.
func (p *Pool) Close() error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.closed {
		return nil
	}
	p.closed = true
	p.cancel()
	// Shutdown ends the running attempts to join other nodes. Without it, tasks.Wait would
	// wait until these attempts time out.
	err := p.transport.Shutdown()
	p.tasks.Wait()
	if shutdown := p.list.Shutdown(); err == nil {
		err = shutdown
	}
	return err
}
