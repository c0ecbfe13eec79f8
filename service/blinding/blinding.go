// Package blinding keeps the cluster's blinding key, which hides the keys of Redis values and encrypts providers' tokens. The key never
// changes. The table has it encrypted with the cluster key, and the leader encrypts it again after a rotation.
package blinding

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/service"
	"github.com/holdfastdb/holdfast/session"
)

// Keeper decrypts the key once, and then keeps it. Any goroutine may call its methods.
type Keeper struct {
	core  service.Core
	known atomic.Pointer[session.Blinder] // nil until this node knows that the cluster has a key
}

// New returns a Keeper. Its upkeep ends with the session service.
func New(core service.Core) *Keeper {
	s := &Keeper{core: core}
	core.Background().OnUpkeep(s.upkeep)
	return s
}

func (s *Keeper) upkeep(ctx context.Context, leading bool) {
	// Decrypt the key as soon as it exists, so that the node has it even if it misses a change of the cluster key.
	_ = s.CheckValues() // the node reports an error as a finding
	if !leading {
		return
	}
	if err := s.resealBlinding(ctx); err != nil && ctx.Err() == nil {
		s.core.Logger.Warn("the blinding key could not be encrypted with the new cluster key", "error", err)
	}
}

var errNoSealKey = session.ErrStaleNode.With("this node does not have the cluster key with which Redis keys and provider tokens are encrypted: " +
	"try another node, and compare the cluster key files; if the key was replaced on all nodes, finish the steps in docs/recovery.md#if-you-lose-the-cluster-key")

// Blinder returns what hides the keys of values, or nil if this node knows of no value yet.
func (s *Keeper) Blinder() (*session.Blinder, error) {
	if b := s.known.Load(); b != nil {
		return b, nil
	}
	sealed, err := s.core.Background().Table().Blinding()
	if err != nil || sealed == nil {
		return nil, err
	}
	key, ok := session.FindBlindingKey(s.core.SealKeys(), sealed)
	if !ok {
		return nil, errNoSealKey
	}
	b, err := session.NewBlinder(key)
	if err != nil {
		return nil, err
	}
	s.known.Store(b)
	return b, nil
}

// CheckValues returns an error if this node can't decrypt the keys of values.
func (s *Keeper) CheckValues() error {
	_, err := s.Blinder()
	return err
}

// EnsureBlinder is like Blinder, but stores a blinding key if the cluster has none: the given
// one, or a random one if it is nil.
func (s *Keeper) EnsureBlinder(ctx context.Context, key *session.BlindingKey) (*session.Blinder, error) {
	if b := s.known.Load(); b != nil {
		return b, nil
	}
	if _, err := s.core.Read(ctx, session.Consistency{Strong: true}); err != nil {
		return nil, err
	}
	if b, err := s.Blinder(); b != nil || err != nil {
		return b, err
	}
	if key == nil {
		key = new(session.BlindingKey)
		if _, err := io.ReadFull(s.core.Rand, key[:]); err != nil {
			return nil, fmt.Errorf("draw the blinding key: %w", err)
		}
	}
	if err := s.storeBlinding(ctx, *key, s.core.SealKeys(), nil); err != nil {
		return nil, err
	}
	return s.Blinder()
}

// storeBlinding encrypts the blinding key with the first of the cluster's keys, and stores it.
// It waits until this node has applied that. The argument "old" is the encrypted key that it
// replaces, or nil. If the stored one differs from it, another node was faster, and nothing
// changes.
func (s *Keeper) storeBlinding(ctx context.Context, key session.BlindingKey, sealKeys [][]byte, old []byte) error {
	if len(sealKeys) == 0 {
		return errNoSealKey
	}
	sealed, err := key.Seal(s.core.Rand, sealKeys[0])
	if err != nil {
		return err
	}
	p, err := s.core.Background().Propose(ctx, format.CmdBlinding, &format.BlindingBody{Sealed: sealed, Old: old})
	if err == nil {
		_, err = s.core.Read(ctx, session.Consistency{AtLeast: s.core.IndexAt(p.Index)})
	}
	return err
}

// resealTimeout limits one attempt to encrypt the blinding key with another cluster key.
const resealTimeout = time.Second

// resealBlinding encrypts the blinding key with the first of the cluster's keys, after a
// rotation has changed which one that is.
func (s *Keeper) resealBlinding(ctx context.Context) error {
	keys := s.core.SealKeys()
	if len(keys) == 0 {
		return nil
	}
	return s.sealBlindingFor(ctx, keys[:1])
}

// PrepareKeyRemoval makes sure that the keys of values can be read after a cluster key was
// removed. The argument holds the results of service.Config.SealKeys for the remaining cluster keys.
// If it returns an error, the old key must not be removed yet.
func (s *Keeper) PrepareKeyRemoval(remaining [][]byte) error {
	if err := s.sealBlindingFor(context.Background(), remaining); err != nil {
		return fmt.Errorf("the Redis keys and provider tokens are still encrypted with the old cluster key, try again: %w", err)
	}
	return nil
}

// sealBlindingFor encrypts the blinding key with the first of the given keys, unless it is
// encrypted with one of them already.
func (s *Keeper) sealBlindingFor(ctx context.Context, keys [][]byte) error {
	sealed, err := s.core.Background().Table().Blinding()
	if err != nil || sealed == nil {
		return err
	}
	if _, ok := session.FindBlindingKey(keys, sealed); ok {
		return nil
	}
	b, err := s.Blinder()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, resealTimeout)
	defer cancel()
	if err := s.storeBlinding(ctx, b.Key, keys, sealed); err != nil {
		return err
	}
	if sealed, err = s.core.Background().Table().Blinding(); err != nil {
		return err
	}
	if _, ok := session.FindBlindingKey(keys, sealed); !ok {
		return errors.New("another node has encrypted them with another cluster key at the same time")
	}
	return nil
}
