package tokens

import (
	"context"
	"encoding/base64"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/service/documents"
	"github.com/holdfastdb/holdfast/session"
)

const (
	documentName = "tokens/keys"
	// checkInterval is how often a node looks for new and removed cluster keys.
	checkInterval = time.Second
	checkTimeout  = 5 * time.Second
	// rememberRemoved is how long a node keeps a key after its cluster key was removed. The key signs until the next one has
	// been published for publishedBefore.
	rememberRemoved = publishedBefore + time.Minute
)

// Config configures a Signer. All fields are required.
type Config struct {
	Issuer string // the claim iss
	// Secrets returns a secret for each valid cluster key, the main one first.
	Secrets func() [][]byte
	// Leading reports whether this node is the leader, which keeps the key set up to date.
	Leading func() bool
	// Now returns the log's clock in milliseconds since 1970.
	Now    func() int64
	Rand   io.Reader
	Logger *slog.Logger
}

// Signer signs JWTs, and publishes the keys with which others verify them. A cluster has no key set until Sign or
// PublicKeys is called for the first time.
type Signer struct {
	cfg       Config
	documents documents.Store
	stop      context.CancelFunc
	done      sync.WaitGroup
	cache     cache

	mu       sync.Mutex
	held     []Key               // of the valid cluster keys, the main one first
	known    map[string]knownKey // held and recently removed keys, by their ids
	set      keySet              // the parsed key set with this revision
	revision uint64
}

type knownKey struct {
	Key
	heldAt time.Time // when its cluster key was valid for the last time
}

// Open returns a Signer and starts the goroutine that follows changes of the cluster keys.
func Open(cfg Config, store documents.Store) (*Signer, error) {
	s := &Signer{cfg: cfg, documents: store, known: make(map[string]knownKey)}
	if err := s.readSecrets(); err != nil {
		return nil, err
	}
	ctx, stop := context.WithCancel(context.Background())
	s.stop = stop
	s.done.Go(func() { s.run(ctx) })
	return s, nil
}

// Close ends the goroutine and waits for it.
func (s *Signer) Close() error {
	s.stop()
	s.done.Wait()
	return nil
}

func (s *Signer) run(ctx context.Context) {
	tick := time.NewTicker(checkInterval)
	defer tick.Stop()
	for failing := false; ; {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		err := s.check(ctx)
		if err != nil && !failing && ctx.Err() == nil {
			s.cfg.Logger.Warn("the public keys of short-lived JWTs could not be updated; trying again", "error", err)
		}
		failing = err != nil
	}
}

// check follows changes of the cluster keys. On the leader, it also updates the key set, if there is one.
func (s *Signer) check(ctx context.Context) error {
	if err := s.readSecrets(); err != nil || !s.cfg.Leading() {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	set, revision, err := s.read(ctx)
	if err == nil && revision != 0 && !slices.Equal(s.updated(set).Keys, set.Keys) {
		_, err = s.publish(ctx)
	}
	return err
}

// readSecrets derives the keys from the present cluster keys.
func (s *Signer) readSecrets() error {
	var held []Key
	for _, secret := range s.cfg.Secrets() {
		key, err := NewKey(secret)
		if err != nil {
			return err
		}
		held = append(held, key)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.held = held
	now := time.Now()
	for _, key := range held {
		s.known[key.public.ID] = knownKey{key, now}
	}
	for id, key := range s.known {
		if now.Sub(key.heldAt) > rememberRemoved {
			delete(s.known, id)
		}
	}
	return nil
}

// read returns the key set and its revision, which is 0 if the cluster has none.
func (s *Signer) read(ctx context.Context) (keySet, uint64, error) {
	document, err := s.documents.Document(ctx, documentName, session.Consistency{})
	if err != nil || document.Revision == 0 {
		return keySet{}, 0, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if document.Revision != s.revision {
		if s.set, err = documents.Decode[keySet](document); err != nil {
			return keySet{}, 0, err
		}
		s.revision = document.Revision
	}
	return s.set, s.revision, nil
}

// publish updates the key set for the present cluster keys, and returns it.
func (s *Signer) publish(ctx context.Context) (keySet, error) {
	return documents.Update(ctx, s.documents, session.PutDocument{Name: documentName}, func(set *keySet) error {
		*set = s.updated(*set)
		return nil
	})
}

// updated returns the key set for the present cluster keys.
func (s *Signer) updated(set keySet) keySet {
	s.mu.Lock()
	defer s.mu.Unlock()
	return set.update(s.held, s.cfg.Now())
}

// current returns the key set. It creates one if the cluster has none.
func (s *Signer) current(ctx context.Context) (keySet, error) {
	set, revision, err := s.read(ctx)
	if err == nil && revision == 0 {
		return s.publish(ctx)
	}
	return set, err
}

// PublicKeys returns the keys with which others verify JWTs, now and in the next minutes.
func (s *Signer) PublicKeys(ctx context.Context) ([]PublicKey, error) {
	set, err := s.current(ctx)
	if err != nil {
		return nil, err
	}
	keys := make([]PublicKey, len(set.Keys))
	for i := range set.Keys {
		keys[i] = set.Keys[i].Key
	}
	return keys, nil
}

var errNoKey = session.ErrStaleNode.With("this node has none of the keys with which the cluster signs JWTs: try another node, and compare the cluster key files")

// Sign returns a JWT with these claims. It adds the issuer and a random id.
func (s *Signer) Sign(ctx context.Context, claims Claims) (string, error) {
	return s.sign(ctx, claims, MaxBytes)
}

func (s *Signer) sign(ctx context.Context, claims Claims, limit int) (string, error) {
	set, err := s.current(ctx)
	if err != nil {
		return "", err
	}
	s.mu.Lock()
	id, ok := set.signing(func(id string) bool { _, has := s.known[id]; return has }, s.cfg.Now())
	key := s.known[id].Key
	s.mu.Unlock()
	if !ok {
		return "", errNoKey
	}
	var random [16]byte
	if _, err := io.ReadFull(s.cfg.Rand, random[:]); err != nil {
		return "", fmt.Errorf("draw the ID of a JWT: %w", err)
	}
	claims.Issuer, claims.ID = s.cfg.Issuer, base64.RawURLEncoding.EncodeToString(random[:])
	text, err := key.Sign(claims)
	if err == nil && len(text) > limit {
		return "", session.ErrInvalidRequest.With("the JWT would have %d bytes, but the limit is %d: ask for fewer claims", len(text), limit)
	}
	return text, err
}
