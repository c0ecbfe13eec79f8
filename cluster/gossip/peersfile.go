package gossip

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/storage/durable"
)

const (
	peersFormat = 1
	// maxPeers is the maximum number of nodes whose addresses are stored. If there are more,
	// the nodes that were seen least recently are removed.
	maxPeers = 64
	// maxPeersBytes is the maximum size of the file with the stored nodes.
	maxPeersBytes = 1 << 20
)

// peer has the addresses of a node, HOST:PORT.
type peer struct {
	ID          string    `json:"id"`
	GossipAddr  string    `json:"gossip_addr"`
	ClusterAddr string    `json:"cluster_addr"`
	Seen        time.Time `json:"seen"` // set only in a peerStore
}

type peersDocument struct {
	Format int    `json:"format"`
	Peers  []peer `json:"peers"`
}

// peerStore stores the addresses of other nodes in a file. The addresses do not expire,
// because a cluster may be switched off for a year.
type peerStore struct {
	path string

	mu    sync.Mutex
	peers map[string]peer
	dirty bool
}

// openPeerStore reads the file at path. If that fails, it returns an error and an empty
// store that can be used.
func openPeerStore(path string) (*peerStore, error) {
	m := &peerStore{path: path, peers: make(map[string]peer)}
	if path == "" {
		return m, nil
	}
	stat, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return m, nil
	}
	if err != nil {
		return m, err
	}
	if stat.Size() > maxPeersBytes {
		return m, fmt.Errorf("%s has %d bytes, at most %d are read", path, stat.Size(), maxPeersBytes)
	}
	raw, err := os.ReadFile(path)
	if err != nil {
		return m, err
	}
	document, err := decodePeers(raw)
	if err != nil {
		return m, fmt.Errorf("%s: %w", path, err)
	}
	for _, p := range document.Peers {
		m.peers[p.ID] = p
	}
	m.forgetOldest()
	return m, nil
}

func decodePeers(raw []byte) (peersDocument, error) {
	var d peersDocument
	if err := json.Unmarshal(raw, &d); err != nil {
		return peersDocument{}, err
	}
	if d.Format != peersFormat {
		return peersDocument{}, fmt.Errorf("format %d, this program knows %d", d.Format, peersFormat)
	}
	for _, p := range d.Peers {
		if p.ID == "" {
			return peersDocument{}, errors.New("peer without an ID")
		}
	}
	return d, nil
}

// update stores the addresses of the current members, except this node itself.
func (m *peerStore) update(members []peer, self string, now time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, member := range members {
		if member.ID == self {
			continue
		}
		old, known := m.peers[member.ID]
		member.Seen = now.UTC().Truncate(time.Second)
		m.peers[member.ID] = member
		// If only the time in Seen has changed, and no address, the file need not be written.
		if !known || old.GossipAddr != member.GossipAddr || old.ClusterAddr != member.ClusterAddr {
			m.dirty = true
		}
	}
	m.forgetOldest()
}

func (m *peerStore) forgetOldest() {
	for len(m.peers) > maxPeers {
		oldest := slices.MinFunc(slices.Collect(maps.Values(m.peers)), func(a, b peer) int {
			return cmp.Or(a.Seen.Compare(b.Seen), cmp.Compare(a.ID, b.ID))
		})
		delete(m.peers, oldest.ID)
	}
}

func (m *peerStore) find(id string) (peer, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	p, ok := m.peers[id]
	return p, ok
}

func (m *peerStore) list() []peer {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.SortedFunc(maps.Values(m.peers), func(a, b peer) int { return cmp.Compare(a.ID, b.ID) })
}

// save writes the file if an address has changed.
func (m *peerStore) save() error {
	m.mu.Lock()
	dirty := m.dirty
	m.dirty = false
	m.mu.Unlock()
	if !dirty || m.path == "" {
		return nil
	}
	raw, err := json.MarshalIndent(peersDocument{Format: peersFormat, Peers: m.list()}, "", "  ")
	if err == nil {
		err = durable.Replace(m.path, append(raw, '\n'))
	}
	if err != nil {
		m.mu.Lock()
		m.dirty = true
		m.mu.Unlock()
		return fmt.Errorf("store the addresses of other nodes: %w", err)
	}
	return nil
}
