package gossip

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/holdfastdb/holdfast/cluster/hostwarn"
)

// roster is the list of members. memberlist calls its Notify methods while it holds
// a lock, so they must not call memberlist or block.
type roster struct {
	log       *slog.Logger
	self      string         // this node's id
	own       []byte         // the metadata that this node announces
	conflicts hostwarn.Hosts // limits the log lines about node ids that are announced from two addresses

	mu      sync.Mutex
	members map[string]peer // the nodes that gossip considers alive
	twice   map[string]conflict
	// Pool.Changed returns the channel "changed". The channel "moved" tells Pool.wait to
	// store new addresses.
	changed, moved chan struct{}
}

// conflict is about a node id that is announced from two addresses.
type conflict struct {
	known, rejected string // the gossip addresses
	at              time.Time
}

func newRoster(log *slog.Logger, self string, own []byte) *roster {
	return &roster{
		log: log, self: self, own: own, members: make(map[string]peer), twice: make(map[string]conflict),
		changed: make(chan struct{}, 1), moved: make(chan struct{}, 1),
	}
}

// signal sends a value unless the channel already contains one.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// NotifyAlive rejects an invalid announcement before memberlist processes it.
func (r *roster) NotifyAlive(n *memberlist.Node) error {
	_, err := memberOf(n)
	return err
}

// NotifyJoin adds a node that has joined.
func (r *roster) NotifyJoin(n *memberlist.Node) { r.set(n) }

// NotifyUpdate records new metadata of a node.
func (r *roster) NotifyUpdate(n *memberlist.Node) { r.set(n) }

// NotifyLeave removes a node that has left or is dead.
func (r *roster) NotifyLeave(n *memberlist.Node) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.members, n.Name)
	signal(r.changed)
	signal(r.moved)
}

// clear removes all members.
func (r *roster) clear() {
	r.mu.Lock()
	defer r.mu.Unlock()
	clear(r.members)
}

func (r *roster) set(n *memberlist.Node) {
	m, err := memberOf(n)
	if err != nil {
		return // NotifyAlive has rejected it
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.members[m.ID] = m
	signal(r.changed)
	signal(r.moved)
}

// NotifyConflict logs that a node id is announced from a second address. A node that restarts
// with a new address causes this for a few seconds. If it lasts longer, two nodes are
// configured with the same id. The argument "existing" contains the address that memberlist
// already knows, and "other" the second one, which it rejects.
func (r *roster) NotifyConflict(existing, other *memberlist.Node) {
	c := conflict{known: hostPort(existing.Addr, existing.Port), rejected: hostPort(other.Addr, other.Port), at: time.Now()}
	r.mu.Lock()
	r.twice[existing.Name] = c
	r.mu.Unlock()
	if r.conflicts.Allow(existing.Name, c.at) {
		r.log.Warn("a node ID is announced from two addresses", "node", existing.Name, "known", c.known, "refused", c.rejected,
			"do", "if both nodes are running, set another --node-id on one of them")
	}
}

// duplicates returns the node ids that were announced from two addresses within the last
// contestedFor, with these addresses.
func (r *roster) duplicates() map[string][2]string {
	r.mu.Lock()
	defer r.mu.Unlock()
	found := make(map[string][2]string)
	for id, c := range r.twice {
		if time.Since(c.at) < contestedFor {
			found[id] = [2]string{c.known, c.rejected}
		}
	}
	return found
}

// contested reports whether other nodes may still reject this node's address. After a
// restart with a new address, they reject it until they have declared the old address dead
// and this node has joined them again.
func (r *roster) contested() bool {
	_, rejected := r.duplicates()[r.self]
	return rejected
}

func (r *roster) list() []peer {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.SortedFunc(maps.Values(r.members), func(a, b peer) int { return cmp.Compare(a.ID, b.ID) })
}

func (r *roster) find(id string) (peer, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	m, ok := r.members[id]
	return m, ok
}

// memberOf returns a copy of a node's record, because memberlist modifies the record later.
func memberOf(n *memberlist.Node) (peer, error) {
	id, clusterAddr, err := decodeMeta(n.Meta)
	if err != nil {
		return peer{}, err
	}
	if id != n.Name {
		return peer{}, fmt.Errorf("%w: of node %q, announced as %q", errMeta, id, n.Name)
	}
	m := peer{ID: n.Name, GossipAddr: hostPort(n.Addr, n.Port)}
	if m.ClusterAddr, err = completeAddr(clusterAddr, n.Addr); err != nil {
		return peer{}, err
	}
	return m, nil
}

// completeAddr returns a node's cluster address. If addr has no host, it uses the host of
// the node's gossip address.
func completeAddr(addr string, gossip net.IP) (string, error) {
	if addr == "" {
		return "", nil
	}
	host, port, err := net.SplitHostPort(addr)
	if err != nil {
		return "", errors.Join(errMeta, err)
	}
	if ip := net.ParseIP(host); host == "" || (ip != nil && ip.IsUnspecified()) {
		host = gossip.String()
	}
	return net.JoinHostPort(host, port), nil
}

func hostPort(ip net.IP, port uint16) string {
	return net.JoinHostPort(ip.String(), strconv.Itoa(int(port)))
}

// The following methods implement memberlist.Delegate. Through a Delegate, nodes can
// exchange metadata, messages and states. This package uses only the metadata.

// NodeMeta returns this node's encoded Meta. Its length was checked when it was set.
func (r *roster) NodeMeta(int) []byte { return r.own }

// NotifyMsg ignores messages, because no node sends any.
func (r *roster) NotifyMsg([]byte) {}

// GetBroadcasts returns no messages.
func (r *roster) GetBroadcasts(int, int) [][]byte { return nil }

// LocalState returns no state.
func (r *roster) LocalState(bool) []byte { return nil }

// MergeRemoteState ignores the state of other nodes.
func (r *roster) MergeRemoteState([]byte, bool) {}
