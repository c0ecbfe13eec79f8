package node

import (
	"context"
	"time"

	"github.com/holdfastdb/holdfast/api"
	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/cmd/internal/lifecycle"
	"github.com/holdfastdb/holdfast/cmd/internal/peers"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// joinKeys makes this node accept the keys that the cluster stores, and refuse those that it has revoked.
func (s *Server) joinKeys() {
	s.credentials.keys.Join(auth.Cluster{Stored: s.machine.StoredKeys, Standing: s.standing})
}

func (s *Server) standing() session.Standing {
	switch {
	case s.node.FreshAge() <= s.cfg.MaxStaleness:
		return session.Fresh
	case s.node.Joined():
		return session.Stale
	}
	return session.Joining
}

// endRevokedKeys ends event streams, logins to the console and connections to the Redis port after their keys were revoked.
func (s *Server) endRevokedKeys(ctx context.Context) {
	for flushed := false; ; {
		select {
		case <-s.machine.KeysDecided():
		case <-ctx.Done():
			return
		}
		s.credentials.keys.Changed()
		if s.redis != nil {
			s.redis.CloseRevoked()
		}
		if !flushed {
			// After a crash, this node must still know that the keys file alone doesn't count, even if it can't reach a leader.
			flushed = s.table.Flush(ctx, 0, 0) == nil
		}
	}
}

const (
	// keyUseInterval is how often this node looks which keys were used. It stores the use of a key once an hour, right after the
	// first one: a restart must not lose the only use of a key on a day.
	keyUseInterval = time.Second
	keyUseTimeout  = 10 * time.Second
)

// storeKeyUse stores in which hour each key was last used.
func (s *Server) storeKeyUse(ctx context.Context) {
	for lifecycle.Pause(ctx, keyUseInterval) {
		if err := s.storeKeyUseOnce(ctx); err != nil {
			s.log.Debug("the last use of keys is not stored yet: trying again", "error", err)
		}
	}
}

// storeKeyUseOnce makes one attempt. If it fails, the keys stay in usedKeys for the next one.
func (s *Server) storeKeyUseOnce(ctx context.Context) error {
	now := s.node.Now()
	if now == 0 {
		return nil // this node does not know the time yet
	}
	hour := session.FromStd(time.UnixMilli(now).Truncate(time.Hour))
	for _, hash := range s.credentials.keys.TakeUsed() {
		s.usedKeys[hash] = hour
	}
	if level, _ := s.machine.Level(); level < format.LevelJoinIndex {
		return nil
	}
	stored := s.machine.StoredKeys().ByHash
	due := make(map[session.Time][]session.KeyHash)
	for hash, at := range s.usedKeys {
		if k := stored[hash]; k.Revoked != 0 || k.LastUsed >= at { // another node may have stored it
			delete(s.usedKeys, hash)
			continue
		}
		due[at] = append(due[at], hash)
	}
	ctx, cancel := context.WithTimeout(ctx, keyUseTimeout)
	defer cancel()
	for at, hashes := range due {
		if err := s.sessions.NoteKeys(ctx, session.NoteKeys{Used: hashes, At: at}); err != nil {
			return err
		}
		for _, hash := range hashes {
			delete(s.usedKeys, hash)
		}
	}
	return nil
}

// keysInFile returns the keys in this node's keys file.
func (s *Server) keysInFile() []api.ListedKey {
	keys := []api.ListedKey{}
	for _, k := range s.credentials.keys.File() {
		keys = append(keys, api.ListKey(k))
	}
	return keys
}

// keyFiles asks all members for the keys in their files.
func (s *Server) keyFiles(ctx context.Context) (files []api.KeyFile) {
	for _, a := range peers.AskAll[[]api.ListedKey](ctx, s.node, peers.Keys) {
		files = append(files, api.KeyFile{Node: a.Member, Keys: a.Value, Silent: a.Err != nil})
	}
	return files
}
