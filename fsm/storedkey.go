package fsm

import (
	"errors"
	"fmt"
	"reflect"
	"slices"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

var (
	errKeyRevoked   = session.ErrChangeRefused.With("this key was revoked, and a revoked key never becomes valid again: create a new one")
	errKeyDiffers   = session.ErrChangeRefused.With("the cluster has this key with another name or other rights: create a new key, and revoke this one")
	errKeyName      = session.ErrChangeRefused.With("a valid key already has this name: choose another name, or revoke that key first")
	errManyKeys     = session.ErrChangeRefused.With("the cluster has %d valid keys, which is the limit: revoke those that nobody uses", session.MaxStoredKeys)
	errLastOperator = session.ErrChangeRefused.With("this is the last operator key: create another one first, or add force=true. " +
		"Without an operator key, holdfast keys create works only on a machine that has the cluster key")
)

// StoredKeys returns what this node knows about the cluster's keys. The caller must not change it.
func (m *Machine) StoredKeys() *session.StoredKeys { return m.keys.Load() }

// KeysDecided returns a channel that receives a value after keys were created or revoked.
func (m *Machine) KeysDecided() <-chan struct{} { return m.decidedKeys }

func (m *Machine) replaceKeys(next *session.StoredKeys) {
	if old := m.keys.Swap(next); old == nil || old.Decisions() != next.Decisions() {
		notify(m.decidedKeys)
	}
}

func (m *Machine) loadKeys() error {
	keys, err := m.readKeys()
	if err == nil {
		m.replaceKeys(keys)
	}
	return err
}

// readKeys reads all keys from the table.
func (m *Machine) readKeys() (*session.StoredKeys, error) {
	keys := new(session.StoredKeys).Clone()
	var fault error
	err := m.table.Scan(format.InformedKey, format.PrefixEnd(format.InformedKey), func(key, value []byte) bool {
		if len(key) == len(format.InformedKey) {
			keys.Informed, fault = format.DecodeInformed(value)
			return fault == nil
		}
		var hash session.KeyHash
		var k session.StoredKey
		if hash, k, fault = format.ParseStoredKey(key, value); fault == nil {
			keys.Put(hash, k)
		}
		return fault == nil
	})
	return keys, errors.Join(err, fault)
}

func (m *Machine) checkKeys() error {
	stored, err := m.readKeys()
	if err == nil && !reflect.DeepEqual(stored, m.keys.Load()) {
		err = fmt.Errorf("the keys in memory are %+v, those in the table %+v", m.keys.Load(), stored)
	}
	return err
}

// storedKeys returns the keys as they are after the previous command of this entry.
func (e *entry) storedKeys() *session.StoredKeys {
	if e.changedKeys != nil {
		return e.changedKeys
	}
	return e.m.keys.Load()
}

// keysToChange returns the keys for a command that changes them.
func (e *entry) keysToChange() *session.StoredKeys {
	if e.changedKeys == nil {
		e.changedKeys = e.m.keys.Load().Clone()
	}
	return e.changedKeys
}

func (e *entry) putStoredKey(hash session.KeyHash, k session.StoredKey) {
	e.keysToChange().Put(hash, k)
	e.put(format.StoredKeyKey(hash), format.EncodeStoredKey(&k))
}

// createKey makes the cluster accept a key. If it does already, the command changes nothing.
func (e *entry) createKey(env *format.Envelope) format.Reply {
	body := bodyOf[format.CreateKeyBody](e, env)
	keys := e.storedKeys()
	next, old := body.Key, keys.ByHash[body.Hash]
	switch {
	case old.Revoked != 0:
		return rejectError(errKeyRevoked)
	case old.Valid() && !old.SameRights(next):
		return rejectError(errKeyDiffers)
	case old.Valid():
		return format.Reply{}
	}
	names := keys.ValidNames()
	if slices.Contains(names, next.Name) {
		return rejectError(errKeyName)
	}
	if len(names) >= session.MaxStoredKeys {
		return rejectError(errManyKeys)
	}
	next.Created, next.Revoked, next.LastUsed = max(e.now, 1), 0, old.LastUsed
	e.putStoredKey(body.Hash, next)
	return countReply(1)
}

// restoreKey stores an archive's record of a key, unless the cluster has created that key itself. A key that either
// cluster has revoked stays revoked, and gets its limits back, because they decide who is who.
func (e *entry) restoreKey(env *format.Envelope) format.Reply {
	body := bodyOf[format.RestoreKeyBody](e, env)
	if at, _ := e.restoring(); !at.HasRefilled(body.Restore) {
		return rejectError(ErrOtherRestore)
	}
	keys := e.storedKeys()
	next, old := body.Key, keys.ByHash[body.Hash]
	if old.Created != 0 || next.Created == 0 {
		return format.Reply{}
	}
	next.Revoked, next.LastUsed = max(next.Revoked, old.Revoked), max(next.LastUsed, old.LastUsed)
	if next.Valid() {
		names := keys.ValidNames()
		if len(names) >= session.MaxStoredKeys {
			return format.Reply{} // the node reports the key as missing
		}
		next.Name = session.UnusedKeyName(next.Name, names)
	}
	e.putStoredKey(body.Hash, next)
	return countReply(1)
}

// revokeKey revokes a key forever, also one that the cluster does not have. If the key was revoked
// before, the command changes nothing.
func (e *entry) revokeKey(env *format.Envelope) format.Reply {
	body := bodyOf[format.RevokeKeyBody](e, env)
	next := e.storedKeys().ByHash[body.Hash]
	if next.Revoked != 0 {
		return format.Reply{}
	}
	if !next.Valid() {
		next.Name, next.Role = body.Name, body.Role
	}
	if next.Role == session.RoleOperator && !body.Force && !e.hasOtherOperator(&body) {
		return rejectError(errLastOperator)
	}
	next.Revoked = max(e.now, 1)
	e.putStoredKey(body.Hash, next)
	return countReply(1)
}

// hasOtherOperator reports whether an operator key is left after a revocation.
func (e *entry) hasOtherOperator(body *format.RevokeKeyBody) bool {
	keys := e.storedKeys()
	for _, hash := range body.Operators {
		if other := keys.ByHash[session.KeyHash(hash)]; session.KeyHash(hash) != body.Hash && other.Revoked == 0 {
			return true
		}
	}
	for hash, other := range keys.ByHash {
		if hash != body.Hash && other.Valid() && other.Role == session.RoleOperator {
			return true
		}
	}
	return false
}

// noteKeys records when keys were used. It forgets the use of keys that only keys files had, if it
// was long ago.
func (e *entry) noteKeys(env *format.Envelope) format.Reply {
	body := bodyOf[format.NoteKeysBody](e, env)
	if body.Inform {
		e.keysToChange().Informed = body.Informed
		e.put(format.InformedKey, format.EncodeInformed(body.Informed))
	}
	if len(body.Used) == 0 {
		return format.Reply{}
	}
	keys := e.keysToChange()
	unknown := 0
	for hash, k := range keys.ByHash {
		switch {
		case k.Created != 0 || k.Revoked != 0:
		case k.LastUsed.Add(session.KeyUseKept) <= e.now:
			key := format.StoredKeyKey(hash)
			old, _ := e.get(key)
			e.remove(key, old)
			keys.Delete(hash)
		default:
			unknown++
		}
	}
	for _, raw := range body.Used {
		hash := session.KeyHash(raw)
		k, there := keys.ByHash[hash]
		if k.Revoked != 0 || k.LastUsed >= body.At || !there && unknown >= session.MaxStoredKeys {
			continue
		}
		if !there {
			unknown++
		}
		k.LastUsed = body.At
		e.putStoredKey(hash, k)
	}
	return format.Reply{}
}
