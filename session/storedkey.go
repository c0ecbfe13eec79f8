package session

import (
	"maps"
	"slices"
	"strconv"
	"time"
)

const (
	// MaxStoredKeys limits the valid keys that the cluster stores. Revoked ones do not count, so
	// that a key can always be revoked.
	MaxStoredKeys = 4096
	// MaxKeyNameBytes limits the name of a key.
	MaxKeyNameBytes = 64
	// KeyUseKept is how long the cluster remembers the last use of a key that it does not store
	// itself, because a keys file has it.
	KeyUseKept = 400 * 24 * time.Hour
)

const (
	// RoleOperator is the role of keys that manage the cluster.
	RoleOperator = "operator"
	// RoleBackup is the role of keys that only fetch backups.
	RoleBackup = "backup"
)

// KeyHash is the SHA-256 of the text of a key. It identifies the key, but cannot be used as one.
type KeyHash [32]byte

// StoredKey is what the cluster knows about a key for backends, staff or the Redis port.
type StoredKey struct {
	Name       string
	Role       string
	TenantID   string // may be NoTenant
	Namespaces []string
	NoFlush    bool

	Created  Time // 0 if the cluster does not have this key, but the keys file of a node may
	Revoked  Time // 0 unless the key was revoked; it then stays revoked, also if a keys file has it
	LastUsed Time // in whole hours; 0 if unknown
}

// Valid reports whether the cluster accepts the key. A key that is not valid may still be in the
// keys file of a node, which accepts it unless it was revoked.
func (k StoredKey) Valid() bool { return k.Created != 0 && k.Revoked == 0 }

// SameRights reports whether two keys have the same name and permit the same.
func (k StoredKey) SameRights(other StoredKey) bool {
	return k.Name == other.Name && k.Role == other.Role && k.TenantID == other.TenantID && k.NoFlush == other.NoFlush &&
		slices.Equal(k.Namespaces, other.Namespaces)
}

// StoredKeys is what the cluster knows about all keys. Nobody changes a value that others can
// read.
type StoredKeys struct {
	ByHash map[KeyHash]StoredKey
	// Informed are the nodes that certainly know that the cluster stores or revokes keys. Such a
	// node accepts no key while it cannot prove that it is up to date.
	Informed []string

	decisions int // how often a key was created or revoked
}

// Decisions returns how often the cluster has created or revoked a key. While it is 0, keys files
// alone decide which keys are valid.
func (s *StoredKeys) Decisions() int { return s.decisions }

// ValidNames returns the names of the valid keys, in no order.
func (s *StoredKeys) ValidNames() (names []string) {
	for _, k := range s.ByHash {
		if k.Valid() {
			names = append(names, k.Name)
		}
	}
	return names
}

// UnusedKeyName returns a name that isn't taken: the wanted one, or else that one with the suffix -2, -3, and so on.
// The state machine stores the result, so it must not change.
func UnusedKeyName(wanted string, taken []string) string {
	name := wanted
	for n := 2; slices.Contains(taken, name); n++ {
		suffix := "-" + strconv.Itoa(n)
		name = wanted[:min(len(wanted), MaxKeyNameBytes-len(suffix))] + suffix
	}
	return name
}

// Clone returns a copy that the caller may change.
func (s *StoredKeys) Clone() *StoredKeys {
	next := *s
	if next.ByHash = maps.Clone(s.ByHash); next.ByHash == nil {
		next.ByHash = make(map[KeyHash]StoredKey)
	}
	return &next
}

// Put inserts or replaces a key.
func (s *StoredKeys) Put(hash KeyHash, key StoredKey) {
	s.Delete(hash)
	s.ByHash[hash] = key
	s.decisions += key.decisions()
}

// Delete removes a key.
func (s *StoredKeys) Delete(hash KeyHash) {
	s.decisions -= s.ByHash[hash].decisions()
	delete(s.ByHash, hash)
}

func (k StoredKey) decisions() (n int) {
	if k.Created != 0 {
		n++
	}
	if k.Revoked != 0 {
		n++
	}
	return n
}

// CreateKey requests that the cluster accepts a key.
type CreateKey struct {
	Hash KeyHash
	Key  StoredKey // without times
}

// RevokeKey requests that no node accepts a key any more. The cluster need not have the key.
type RevokeKey struct {
	Hash KeyHash
	// Name and Role are those in the keys file of a node, if the cluster does not have the key.
	Name, Role string
	// Force also revokes the last operator key.
	Force bool
	// Operators are other operator keys that are in keys files. One that was not revoked suffices
	// for a revocation without Force.
	Operators []KeyHash
}

// NoteKeys records facts about keys that nodes have noticed.
type NoteKeys struct {
	Used     []KeyHash // keys that were used in the hour At
	At       Time
	Informed []string // replaces StoredKeys.Informed, unless it is nil
}
