package cluster

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"

	"github.com/holdfastdb/holdfast/cluster/pki"
)

// This file handles key files that no longer match the keys in use, and keys that rotations have removed.

// checkKeyFile implements Node.CheckKeyFile.
func (kr *keyRotation) checkKeyFile() error {
	if kr.cfg.KeyFile == "" {
		return nil
	}
	kr.changingKeys.Lock()
	defer kr.changingKeys.Unlock()
	keys, err := pki.ParseKeyFile(kr.cfg.KeyFile)
	if err != nil {
		return err
	}
	return kr.checkSuccession(kr.withoutRemoved(keys))
}

// KeyFileChanged reports whether the key file is valid, and has other keys than those in use.
func (n *Node) KeyFileChanged() bool {
	kr := n.keys
	kr.changingKeys.Lock()
	defer kr.changingKeys.Unlock()
	keys, err := pki.ParseKeyFile(kr.cfg.KeyFile)
	return err == nil && !slices.Equal(kr.withoutRemoved(keys), kr.keyring.Load().keys)
}

// RescuedKeyFile is the file in the data directory to which WriteKeyFile writes if the key file is read-only.
const RescuedKeyFile = "cluster.key.rescued"

// writeKeyFile implements Node.WriteKeyFile.
func (kr *keyRotation) writeKeyFile() (path string, err error) {
	if kr.checkKeyFile() == nil {
		return "", nil
	}
	kr.changingKeys.Lock()
	defer kr.changingKeys.Unlock()
	keys := kr.keyring.Load().keys
	if err = pki.RestoreKeyFile(kr.cfg.KeyFile, keys); err == nil {
		return kr.cfg.KeyFile, nil
	}
	path = filepath.Join(kr.cfg.DataDir, RescuedKeyFile)
	if failed := pki.RestoreKeyFile(path, keys); failed != nil {
		return "", errors.Join(err, failed)
	}
	return path, nil
}

// OldKeysSuffix ends the name of the file with former cluster keys, next to the key file. They only open archives.
const OldKeysSuffix = ".old"

// archiveKeys implements Node.ArchiveKeys.
func (kr *keyRotation) archiveKeys() ([][]byte, error) {
	inFile, _ := pki.ParseKeyFile(kr.cfg.KeyFile) // CheckKeyFile reports an error
	old, err := pki.ParseKeyFile(kr.cfg.KeyFile + OldKeysSuffix)
	if errors.Is(err, fs.ErrNotExist) {
		err = nil
	}
	return append(kr.sealKeys(), eachKey(append(inFile, old...), pki.Key.Seal)...), err
}

// newlyRemoved returns the names that aren't recorded as removed yet, except for that of the signing key.
func (s *keysInUse) newlyRemoved(names []string) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return len(s.keys) == 0 || name == s.keys[0].Name() || slices.Contains(s.removed, name)
	})
}

// learnRemoved records the keys that the leader knows as removed. Otherwise a node that joined after a rotation would take the old key
// in its file for the new key of the next rotation.
func (kr *keyRotation) learnRemoved(names []string) {
	// A proof of freshness waits for this call, and the lock's holder may be reading the key file from a hung mount.
	if len(kr.keyring.Load().newlyRemoved(names)) == 0 {
		return
	}
	kr.changingKeys.Lock()
	defer kr.changingKeys.Unlock()
	next := *kr.keyring.Load()
	names = next.newlyRemoved(names)
	kr.identity.Lock()
	id, err := readIdentity(kr.cfg.DataDir)
	if err == nil {
		id.Removed = append(names, id.Removed...)
		id.Removed = id.Removed[max(0, len(id.Removed)-maxRemovedKeys):]
		err = writeIdentity(kr.cfg.DataDir, id)
	}
	kr.identity.Unlock()
	if err == nil {
		next.removed = id.Removed
		kr.keyring.Store(&next)
		err = kr.useKeys(kr.withoutRemoved(next.keys))
	}
	if err != nil {
		kr.log.Warn("the cluster keys that were removed can't be recorded", "error", err)
	}
}
