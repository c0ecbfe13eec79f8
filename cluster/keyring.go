package cluster

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/cluster/pki"
	"github.com/holdfastdb/holdfast/cluster/wire"
)

// keyRotation manages the cluster keys of this node, and their rotation on all members.
type keyRotation struct {
	*core
	keyring      atomic.Pointer[keysInUse] // each change is written to the key file before it takes effect
	changingKeys sync.Mutex                // held while the key file or the keys in use are changed

	mux       *wire.Mux                     // nil if Config.Network is set
	authority atomic.Pointer[pki.Authority] // issues this node's certificates; nil if Config.Network is set
	// beforeRemoval is set by BeforeKeyRemoval.
	beforeRemoval atomic.Pointer[func(remaining [][]byte) error]
}

// sealGrace is how long a removed key can still decrypt data that was encrypted with it.
// This is more than enough: the keys encrypt new session secrets in the log, and nodes
// decrypt a secret only in the first 30 s after it was created.
const sealGrace = 5 * time.Minute

// keysInUse contains the keys in use. It is immutable; a change replaces it.
type keysInUse struct {
	keys []pki.Key // all are accepted; this node signs with the first one
	// pending is the name of the new key of a rotation, until this node signs with it. It is
	// empty at other times.
	pending string
	retired []retiredKey
	removed []string // see identity.Removed
}

// retiredKey is a removed key that can still decrypt old data until the given time.
type retiredKey struct {
	key   pki.Key
	until time.Time
}

// eachKey calls a function for each key, and returns the results.
func eachKey[T any](keys []pki.Key, of func(pki.Key) T) []T {
	results := make([]T, len(keys))
	for i, key := range keys {
		results[i] = of(key)
	}
	return results
}

func namesOf(keys []pki.Key) []string { return eachKey(keys, pki.Key.Name) }

// readKeys reads the key file and ignores keys that an earlier rotation removed, because
// the file may be an old copy. Otherwise the leader would mistake a removed key for the
// new key of a rotation and install it on every member.
func (kr *keyRotation) readKeys() ([]pki.Key, error) {
	keys, err := pki.ParseKeyFile(kr.cfg.KeyFile)
	if err != nil {
		return nil, err
	}
	valid := kr.withoutRemoved(keys)
	if len(valid) == len(keys) {
		return keys, nil
	}
	kr.log.Warn("a key in the cluster key file only opens backups, because the cluster has removed it", "file", kr.cfg.KeyFile,
		"keys", namesOf(keys), "used", namesOf(valid), "do", "remove it from the file after the restore")
	return valid, nil
}

// withoutRemoved returns the keys that no rotation has removed. If there are none, it returns all keys, and the caller reports them.
func (kr *keyRotation) withoutRemoved(keys []pki.Key) []pki.Key {
	if valid := slices.DeleteFunc(slices.Clone(keys), kr.wasRemoved); len(valid) > 0 {
		return valid
	}
	return keys
}

func (kr *keyRotation) wasRemoved(key pki.Key) bool {
	id, err := readIdentity(kr.cfg.DataDir)
	return err == nil && slices.Contains(id.Removed, key.Name()) // if identity.json is damaged, the method "claim" reports it
}

// openKeys reads the key file and checks that the data directory belongs to the cluster of
// one of these keys.
func (kr *keyRotation) openKeys() error {
	keys, err := kr.readKeys()
	if err != nil {
		return fmt.Errorf("cluster key: %w", err)
	}
	id, err := kr.claim(namesOf(keys))
	if err != nil {
		return err
	}
	kr.keyring.Store(&keysInUse{keys: keys, pending: id.Pending, removed: id.Removed})
	return nil
}

// beforeKeyRemoval implements Node.BeforeKeyRemoval.
func (kr *keyRotation) beforeKeyRemoval(prepare func(remaining [][]byte) error) {
	kr.beforeRemoval.Store(&prepare)
}

// prepareRemoval calls the function of BeforeKeyRemoval if one of the keys in use is not among
// the next ones.
func (kr *keyRotation) prepareRemoval(next []pki.Key) error {
	prepare := kr.beforeRemoval.Load()
	removed := func(key pki.Key) bool { return !slices.Contains(next, key) && !kr.wasRemoved(key) }
	if prepare == nil || !slices.ContainsFunc(kr.keyring.Load().keys, removed) {
		return nil
	}
	return (*prepare)(eachKey(next, pki.Key.Seal))
}

// claim checks that the data directory belongs to this node and to the cluster of one of
// the given keys.
func (kr *keyRotation) claim(keys []string) (identity, error) {
	kr.identity.Lock()
	defer kr.identity.Unlock()
	id, err := claim(kr.cfg.DataDir, kr.cfg.NodeID, keys)
	mismatch := errors.Is(err, errOtherKey) || errors.Is(err, errOtherNode)
	if applied, _, _ := kr.machine.Applied(); mismatch && applied == 0 && isUnused(kr.cfg.DataDir) {
		// The node has no data, so an operator may correct its key file or its ID.
		id.NodeID, id.Cluster, id.Keys, id.Pending, id.Removed = kr.cfg.NodeID, keys[0], keys, "", nil
		return id, writeIdentity(kr.cfg.DataDir, id)
	}
	return id, err
}

// reloadKeys implements Node.ReloadKeys.
func (kr *keyRotation) reloadKeys() error {
	kr.rereadCertificates()
	kr.changingKeys.Lock()
	defer kr.changingKeys.Unlock()
	keys, err := kr.readKeys()
	if err != nil {
		return err
	}
	return kr.useKeys(keys)
}

// useKeys starts to use the keys from the file. The caller holds kr.changingKeys.
func (kr *keyRotation) useKeys(keys []pki.Key) error {
	before := kr.keyring.Load()
	if slices.Equal(before.keys, keys) {
		return nil
	}
	if err := kr.checkSuccession(keys); err != nil {
		return err
	}
	names := namesOf(keys)
	if err := kr.prepareRemoval(keys); err != nil {
		return err
	}
	// Update identity.json before using the keys, and give up if that fails. If the file
	// still named the old signing key, the node could not start again after that key is
	// removed.
	id, err := kr.claim(names)
	if err != nil {
		return err
	}
	if authority := kr.authority.Load(); authority != nil {
		if err := authority.SetKeys(keys); err != nil {
			return err
		}
	}
	if err := kr.peers.SetKeys(eachKey(keys, pki.Key.Gossip)); err != nil {
		return err
	}
	kr.keyring.Store(&keysInUse{keys: keys, pending: id.Pending, removed: id.Removed, retired: before.retire(keys, time.Now())})
	dropped := 0
	if kr.mux != nil {
		dropped = kr.mux.DropPeers()
	}
	kr.log.Info("cluster keys changed", "keys", names, "signs", names[0], "pending", id.Pending, "connections_dropped", dropped)
	return nil
}

// checkSuccession returns an error unless this node can go from the keys in use to the given ones without losing the others.
func (kr *keyRotation) checkSuccession(keys []pki.Key) error {
	inUse := kr.keyring.Load().keys
	switch {
	case !slices.Contains(keys, inUse[0]) && kr.wasRemoved(keys[0]):
		return fmt.Errorf("cluster key file %s has key %s, which a rotation has removed, and lacks key %s, which this node uses",
			kr.cfg.KeyFile, keys[0].Name(), inUse[0].Name())
	case !slices.Contains(keys, inUse[0]):
		return fmt.Errorf("cluster key file %s lacks key %s, which this node uses: put the new key first, "+
			"wait until every node has done so, and then remove the old one", kr.cfg.KeyFile, inUse[0].Name())
	case !slices.Contains(inUse, keys[0]):
		return fmt.Errorf("cluster key file %s begins with key %s, which is new to this node and may be unknown to others: "+
			"first add it as the second key on every node", kr.cfg.KeyFile, keys[0].Name())
	}
	return nil
}

// retire returns the removed keys that can still decrypt data. The caller passes the keys
// that are valid from now on.
func (s *keysInUse) retire(next []pki.Key, now time.Time) []retiredKey {
	var rest []retiredKey
	for _, r := range s.retired {
		if now.Before(r.until) && !slices.Contains(next, r.key) {
			rest = append(rest, r)
		}
	}
	for _, key := range s.keys {
		if !slices.Contains(next, key) && !slices.Contains(s.removed, key.Name()) { // see learnRemoved
			rest = append(rest, retiredKey{key: key, until: now.Add(sealGrace)})
		}
	}
	return rest
}

// keyNames implements Node.KeyNames.
func (kr *keyRotation) keyNames() []string {
	return namesOf(kr.keyring.Load().keys)
}

func (kr *keyRotation) pendingKey() string {
	return kr.keyring.Load().pending
}

// sealKeys implements Node.SealKeys.
func (kr *keyRotation) sealKeys() [][]byte {
	s := kr.keyring.Load()
	keys := slices.Clone(s.keys)
	now := time.Now()
	for _, r := range s.retired {
		if now.Before(r.until) {
			keys = append(keys, r.key)
		}
	}
	return eachKey(keys, pki.Key.Seal)
}

// tokenSecrets implements Node.TokenSecrets.
func (kr *keyRotation) tokenSecrets() [][]byte {
	return eachKey(kr.keyring.Load().keys, pki.Key.Tokens)
}

// requestSecrets implements Node.RequestSecrets.
func (kr *keyRotation) requestSecrets() [][]byte {
	return eachKey(kr.keyring.Load().keys, pki.Key.Requests)
}

// The first byte of a methodKeys request says what the receiver must do.
const (
	stepInstall byte = 1 // also accept the new key
	stepUse     byte = 2 // sign with the new key
	stepRemove  byte = 3 // accept only the new key
	stepGive    byte = 4 // return the new key to the sender
	stepLead    byte = 5 // as the leader, run a step on all members
)

// changeKeys makes one step of a rotation on this node. The given function gets the keys in
// the key file and returns the new ones. changeKeys writes these to the file and starts to
// use them.
func (kr *keyRotation) changeKeys(change func(keys []pki.Key) ([]pki.Key, error)) error {
	kr.changingKeys.Lock()
	defer kr.changingKeys.Unlock()
	inFile, err := kr.readKeys()
	if err != nil {
		return err
	}
	// Use the keys in the file first, because another node may have changed them: several
	// nodes can share one file.
	if err := kr.useKeys(inFile); err != nil {
		return err
	}
	next, err := change(slices.Clone(inFile))
	if err != nil || slices.Equal(next, inFile) {
		return err
	}
	if err := kr.prepareRemoval(next); err != nil { // while the file still has the old key
		return err
	}
	if err := pki.ReplaceKeyFile(kr.cfg.KeyFile, next); err != nil {
		return fmt.Errorf("%w; update this node's cluster key file yourself and send SIGHUP", err)
	}
	return kr.useKeys(next)
}

// installKey makes this node accept the given key, in addition to its current one.
func (kr *keyRotation) installKey(key pki.Key) error {
	return kr.changeKeys(func(keys []pki.Key) ([]pki.Key, error) {
		switch {
		case slices.Contains(keys, key):
			return keys, nil
		case kr.wasRemoved(key):
			return nil, fmt.Errorf("key %s was removed from it before: use a new one", key.Name())
		case len(keys) > 1:
			return nil, fmt.Errorf("its file already contains %d keys, without %s", len(keys), key.Name())
		}
		return append(keys, key), nil
	})
}

// preferKey makes this node sign with the key of that name.
func (kr *keyRotation) preferKey(name string) error {
	return kr.changeKeys(func(keys []pki.Key) ([]pki.Key, error) {
		i := slices.Index(namesOf(keys), name)
		if i < 0 {
			return nil, fmt.Errorf("it lacks key %s", name)
		}
		key := keys[i]
		return slices.Insert(slices.Delete(keys, i, i+1), 0, key), nil
	})
}

// keepKey makes this node accept only the key of that name.
func (kr *keyRotation) keepKey(name string) error {
	return kr.changeKeys(func(keys []pki.Key) ([]pki.Key, error) {
		if keys[0].Name() != name {
			return nil, fmt.Errorf("it does not use key %s", name)
		}
		return keys[:1], nil
	})
}

// keyNamed returns the valid key of that name.
func (kr *keyRotation) keyNamed(name string) (pki.Key, bool) {
	for _, key := range kr.keyring.Load().keys {
		if key.Name() == name {
			return key, true
		}
	}
	return pki.Key{}, false
}

// certificateInterval is how often a node looks for changed certificate files while no node
// connects. An operator thereby learns soon whether a renewed certificate is valid.
const certificateInterval = time.Minute

// watchCertificates looks for changes of the operator's certificate files until the node is
// closed. Handshakes do that too.
func (n *Node) watchCertificates() {
	for range every(n.ctx, certificateInterval) {
		n.keys.rereadCertificates()
	}
}

// rereadCertificates looks for changes of the operator's certificate files. If other
// authorities are trusted than before, it closes the connections that need a removed one.
func (kr *keyRotation) rereadCertificates() {
	authority := kr.authority.Load()
	if authority == nil || !authority.Reread() || kr.mux == nil {
		return
	}
	kr.log.Info("cluster certificate authorities changed", "connections_dropped", kr.mux.DropPeers())
}
