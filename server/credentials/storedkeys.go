package credentials

import (
	"context"
	"time"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/api/operator"
	"github.com/holdfastdb/holdfast/internal/lifecycle"
	"github.com/holdfastdb/holdfast/server/peers"
	"github.com/holdfastdb/holdfast/service/documents"
	"github.com/holdfastdb/holdfast/session"
)

// Log writes to the cluster. *admin.Admin implements it.
type Log interface {
	documents.Store
	Audit(context.Context, session.AuditEntry) error
	NoteKeys(context.Context, session.NoteKeys) error
}

// State is this node's copy of the replicated state. *fsm.Machine implements it.
type State interface {
	StoredKeys() *session.StoredKeys
	KeysDecided() <-chan struct{}
	Level() (reached, known uint16)
}

// Node is this node's part in the cluster. *cluster.Node implements it.
type Node interface {
	Now() int64
	FreshAge() time.Duration
	Joined() bool
}

// Member connects a node's keys to its cluster.
type Member struct {
	*Credentials
	store Log
	state State
	node  Node
	used  map[session.KeyHash]session.Time // hours in which keys were used and that are not stored yet; only for StoreKeyUse
}

// Join makes this node accept the keys that the cluster stores, and reject those that it has revoked.
func (c *Credentials) Join(log Log, state State, node Node) *Member {
	m := &Member{c, log, state, node, make(map[session.KeyHash]session.Time)}
	c.Keys.Join(auth.Cluster{Stored: state.StoredKeys, Standing: m.standing})
	return m
}

func (m *Member) standing() session.Standing {
	switch {
	case m.node.FreshAge() <= m.cfg.MaxStaleness:
		return session.Fresh
	case m.node.Joined():
		return session.Stale
	}
	return session.Joining
}

// EndRevoked ends event streams and logins to the console after their keys were revoked, until ctx ends. It calls revoked for
// what package auth doesn't reach, and flush to write the state to disk.
func (m *Member) EndRevoked(ctx context.Context, revoked func(), flush func() error) {
	for flushed := false; ; {
		select {
		case <-m.state.KeysDecided():
		case <-ctx.Done():
			return
		}
		m.Keys.Changed()
		revoked()
		if !flushed {
			// After a crash, this node must still know that the keys file alone doesn't count, even if it can't reach a leader.
			flushed = flush() == nil
		}
	}
}

const (
	// keyUseInterval is how often this node looks which keys were used. It stores the use of a key once an hour, right after the
	// first one: a restart must not lose the only use of a key on a day.
	keyUseInterval = time.Second
	keyUseTimeout  = 10 * time.Second
)

// StoreKeyUse stores in which hour each key was last used.
func (m *Member) StoreKeyUse(ctx context.Context) {
	for lifecycle.Pause(ctx, keyUseInterval) {
		if err := m.storeKeyUseOnce(ctx); err != nil {
			m.log.Debug("the last use of keys is not stored yet: trying again", "error", err)
		}
	}
}

// storeKeyUseOnce makes one attempt. If it fails, the keys stay in m.used for the next one.
func (m *Member) storeKeyUseOnce(ctx context.Context) error {
	now := m.node.Now()
	if now == 0 {
		return nil // this node does not know the time yet
	}
	hour := session.FromStd(time.UnixMilli(now).Truncate(time.Hour))
	for _, hash := range m.Keys.TakeUsed() {
		m.used[hash] = hour
	}
	stored := m.state.StoredKeys().ByHash
	due := make(map[session.Time][]session.KeyHash)
	for hash, at := range m.used {
		if k := stored[hash]; k.Revoked != 0 || k.LastUsed >= at { // another node may have stored it
			delete(m.used, hash)
			continue
		}
		due[at] = append(due[at], hash)
	}
	ctx, cancel := context.WithTimeout(ctx, keyUseTimeout)
	defer cancel()
	for at, hashes := range due {
		if err := m.store.NoteKeys(ctx, session.NoteKeys{Used: hashes, At: at}); err != nil {
			return err
		}
		for _, hash := range hashes {
			delete(m.used, hash)
		}
	}
	return nil
}

// Handle lets members ask this node for the keys in its keys file.
func (c *Credentials) Handle(mux *peers.Mux) {
	peers.Handle(mux, peers.Keys, func(context.Context, peers.Nothing) ([]operator.ListedKey, error) {
		keys := []operator.ListedKey{}
		for _, k := range c.Keys.File() {
			keys = append(keys, operator.ListKey(k))
		}
		return keys, nil
	})
}

// KeyFiles asks all members for the keys in their files.
func KeyFiles(ctx context.Context, cluster peers.Cluster) (files []operator.KeyFile) {
	for _, a := range peers.AskAll[[]operator.ListedKey](ctx, cluster, peers.Keys) {
		files = append(files, operator.KeyFile{Node: a.Member, Keys: a.Value, Silent: a.Err != nil})
	}
	return files
}
