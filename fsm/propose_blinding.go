package fsm

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

var errNoSealKey = session.ErrStaleNode.With("this node does not have the cluster key with which Redis keys and provider tokens are encrypted: " +
	"try another node, and compare the cluster key files; if the key was replaced on all nodes, finish the steps in docs/operations.md#if-you-lose-the-cluster-key")

// Blinder returns what hides the keys of values, or nil if this node knows of no value yet.
func (s *Sessions) Blinder() (*session.Blinder, error) {
	if b := s.knownBlinding.Load(); b != nil {
		return b, nil
	}
	sealed, err := s.machine.Blinding()
	if err != nil || sealed == nil {
		return nil, err
	}
	key, ok := session.FindBlindingKey(s.sealKeys(), sealed)
	if !ok {
		return nil, errNoSealKey
	}
	b, err := session.NewBlinder(key)
	if err != nil {
		return nil, err
	}
	s.knownBlinding.Store(b)
	return b, nil
}

// CheckValues returns an error if this node can't decrypt the keys of values.
func (s *Sessions) CheckValues() error {
	_, err := s.Blinder()
	return err
}

// EnsureBlinder is like Blinder, but stores a blinding key if the cluster has none: the given
// one, or a random one if it is nil.
func (s *Sessions) EnsureBlinder(ctx context.Context, key *session.BlindingKey) (*session.Blinder, error) {
	if b := s.knownBlinding.Load(); b != nil {
		return b, nil
	}
	if _, err := s.waitReadable(ctx, session.Consistency{Strong: true}); err != nil {
		return nil, err
	}
	if b, err := s.Blinder(); b != nil || err != nil {
		return b, err
	}
	if key == nil {
		key = new(session.BlindingKey)
		if _, err := io.ReadFull(s.cfg.Rand, key[:]); err != nil {
			return nil, fmt.Errorf("draw the blinding key: %w", err)
		}
	}
	if err := s.storeBlinding(ctx, *key, s.sealKeys(), nil); err != nil {
		return nil, err
	}
	return s.Blinder()
}

// storeBlinding encrypts the blinding key with the first of the cluster's keys, and stores it.
// It waits until this node has applied that. The argument "old" is the encrypted key that it
// replaces, or nil. If the stored one differs from it, another node was faster, and nothing
// changes.
func (s *Sessions) storeBlinding(ctx context.Context, key session.BlindingKey, sealKeys [][]byte, old []byte) error {
	if len(sealKeys) == 0 {
		return errNoSealKey
	}
	sealed, err := key.Seal(s.cfg.Rand, sealKeys[0])
	if err != nil {
		return err
	}
	p, err := s.proposeRepeatable(ctx, format.Envelope{Type: format.CmdBlinding}, &format.BlindingBody{Sealed: sealed, Old: old})
	if err == nil {
		_, err = s.waitReadable(ctx, session.Consistency{AtLeast: s.machine.IndexAt(p.Index)})
	}
	return err
}

// resealTimeout limits one attempt to encrypt the blinding key with another cluster key.
const resealTimeout = time.Second

// resealBlinding encrypts the blinding key with the first of the cluster's keys, after a
// rotation has changed which one that is.
func (s *Sessions) resealBlinding(ctx context.Context) error {
	keys := s.sealKeys()
	if len(keys) == 0 {
		return nil
	}
	return s.sealBlindingFor(ctx, keys[:1])
}

// PrepareKeyRemoval makes sure that the keys of values can be read after a cluster key was
// removed. The argument holds the results of Config.SealKeys for the remaining cluster keys.
// If it returns an error, the old key must not be removed yet.
func (s *Sessions) PrepareKeyRemoval(remaining [][]byte) error {
	if err := s.sealBlindingFor(context.Background(), remaining); err != nil {
		return fmt.Errorf("the Redis keys and provider tokens are still encrypted with the old cluster key, try again: %w", err)
	}
	return nil
}

// sealBlindingFor encrypts the blinding key with the first of the given keys, unless it is
// encrypted with one of them already.
func (s *Sessions) sealBlindingFor(ctx context.Context, keys [][]byte) error {
	sealed, err := s.machine.Blinding()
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
	if sealed, err = s.machine.Blinding(); err != nil {
		return err
	}
	if _, ok := session.FindBlindingKey(keys, sealed); !ok {
		return errors.New("another node has encrypted them with another cluster key at the same time")
	}
	return nil
}
