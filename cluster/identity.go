package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"

	"github.com/holdfastdb/holdfast/cluster/pki"
	"github.com/holdfastdb/holdfast/cluster/raftstore"
	"github.com/holdfastdb/holdfast/storage/crashpoint"
	"github.com/holdfastdb/holdfast/storage/durable"
)

const (
	identityFormat = 1
	// maxRemovedKeys limits the length of identity.Removed.
	maxRemovedKeys = 64
)

// identity is the content of identity.json. This file prevents the use of the data
// directory by another node, by a node of another cluster, or by a release that does not
// know the format. It is written before any other file.
type identity struct {
	Format int    `json:"format"`
	NodeID string `json:"node_id"`
	// Cluster is the name (16 hex digits) of the cluster key with which this node signs its
	// certificates.
	Cluster string `json:"cluster"`
	// NonVoter is set if an operator demoted this node. The node then stays a non-voter
	// until an operator promotes it.
	NonVoter bool `json:"non_voter,omitempty"`
	// Store is a random number, 16 hex digits, that is chosen when the directory is
	// created. It distinguishes data directories that have the same node id. Older releases
	// do not write it.
	Store string `json:"store,omitempty"`
	// Keys are the names of all valid cluster keys. Pending is the name of the new key during
	// a rotation, until this node signs with it.
	Keys    []string `json:"keys,omitempty"`
	Pending string   `json:"pending_key,omitempty"`
	// Removed are the names of the keys that were removed most recently. They stay invalid
	// even if somebody restores an old copy of the key file.
	Removed []string `json:"removed_keys,omitempty"`
	// Sum is a CRC-32C of the file's bytes, 8 hex digits, computed with zeros in this
	// field. Older releases do not write it.
	Sum string `json:"sum,omitempty"`
}

// withKeys returns a copy of the identity in which the given keys are the valid ones. It
// returns false if the key with which this node signs is not among them.
func (id identity) withKeys(keys []string) (next identity, ok bool) {
	if !slices.Contains(keys, id.Cluster) {
		return id, false
	}
	known := id.Keys
	if known == nil { // older releases store no list
		known = []string{id.Cluster}
	}
	for _, key := range known {
		if key != id.Pending && !slices.Contains(keys, key) { // a pending key was never used, so it may be installed again
			id.Removed = append(slices.Clip(id.Removed), key)
		}
	}
	id.Removed = id.Removed[max(0, len(id.Removed)-maxRemovedKeys):]
	for _, key := range keys[1:] {
		if !slices.Contains(known, key) {
			id.Pending = key
		}
	}
	if id.Pending == keys[0] || !slices.Contains(keys, id.Pending) {
		id.Pending = ""
	}
	// Record the new signing key. Otherwise the node could not use its directory any more
	// once the old key is removed.
	id.Cluster, id.Keys = keys[0], keys
	return id, true
}

// claim writes the identity of a new data directory, or updates the keys in an existing
// identity. It returns an error if the directory belongs to another node or cluster. The
// caller passes the names of all valid keys, the signing key first.
func claim(dir, nodeID string, keys []string) (identity, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return identity{}, fmt.Errorf("make the data directory: %w", err)
	}
	raw, err := os.ReadFile(filepath.Join(dir, IdentityFile))
	if errors.Is(err, fs.ErrNotExist) {
		id := identity{Format: identityFormat, NodeID: nodeID, Cluster: keys[0], Keys: keys, Store: fmt.Sprintf("%016x", randomID())}
		return id, writeIdentity(dir, id)
	}
	if err != nil {
		return identity{}, fmt.Errorf("read the identity of the data directory: %w", err)
	}
	found, err := decodeIdentity(raw)
	if err != nil {
		return identity{}, fmt.Errorf("data directory %s: %s: %w", dir, IdentityFile, err)
	}
	if found.NodeID != nodeID {
		return found, fmt.Errorf("data directory %s %w %q, but this is node %q", dir, errOtherNode, found.NodeID, nodeID)
	}
	next, ok := found.withKeys(keys)
	if !ok {
		return found, fmt.Errorf("data directory %s %w", dir, otherKey(found.Cluster, keys[0]))
	}
	if found.Sum != "" && next.Cluster == found.Cluster && next.Pending == found.Pending && slices.Equal(next.Keys, found.Keys) {
		return found, nil
	}
	return next, writeIdentity(dir, next)
}

// errOtherNode is the error for a data directory that was last used with another node ID.
var errOtherNode = errors.New("belongs to node")

// errOtherKey is the error for a data directory that was last used with another cluster key.
var errOtherKey = errors.New("belongs to the cluster with key")

func otherKey(stored, given string) error {
	return fmt.Errorf("%w %s, but this node has key %s", errOtherKey, stored, given)
}

// isUnused reports whether the log in a data directory has neither an entry nor a vote, as after
// a first start with the wrong cluster key or node ID, or after `holdfast heal`. It returns false while a node runs.
func isUnused(dir string) bool {
	file, err := raftstore.OpenFile(dir, true)
	if err != nil {
		healed, _ := mustRejoin(dir)
		return healed && errors.Is(err, fs.ErrNotExist)
	}
	defer file.Close()
	empty, err := raftstore.Empty(file, file)
	return err == nil && empty
}

// store returns the field Store as a number, or 0 if the field is empty.
func (id identity) store() uint64 {
	n, err := strconv.ParseUint(id.Store, 16, 64)
	if err != nil {
		return 0
	}
	return n
}

// readIdentity reads identity.json.
func readIdentity(dir string) (identity, error) {
	raw, err := os.ReadFile(filepath.Join(dir, IdentityFile))
	if err != nil {
		return identity{}, err
	}
	return decodeIdentity(raw)
}

func decodeIdentity(raw []byte) (identity, error) {
	var found identity
	if err := json.Unmarshal(raw, &found); err != nil {
		return identity{}, fmt.Errorf("%w: %w", ErrIdentity, err)
	}
	switch {
	case found.Format > identityFormat && (found.Sum == "" || found.Sum == identitySum(raw)):
		return identity{}, fmt.Errorf("has format %d, but this release supports %d: it was written by a newer release",
			found.Format, identityFormat)
	case found.Format != identityFormat:
		return identity{}, fmt.Errorf("%w: format %d", ErrIdentity, found.Format)
	case pki.CheckNodeID(found.NodeID) != nil:
		return identity{}, fmt.Errorf("%w: node id %q", ErrIdentity, found.NodeID)
	case found.Sum != "" && found.Sum != identitySum(raw):
		return identity{}, fmt.Errorf("%w: its checksum does not match, computed %s", ErrIdentity, identitySum(raw))
	}
	return found, nil
}

var sumMember = regexp.MustCompile(`"sum": "[^"]*"`)

func identitySum(raw []byte) string {
	blank := sumMember.ReplaceAll(raw, []byte(`"sum": "00000000"`))
	return fmt.Sprintf("%08x", crc32.Checksum(blank, crc32.MakeTable(crc32.Castagnoli)))
}

// writeIdentity replaces identity.json atomically. After a power failure the file has its
// old or its new content.
func writeIdentity(dir string, id identity) error {
	id.Sum = "00000000"
	raw, err := json.MarshalIndent(id, "", "  ")
	if err != nil {
		return err
	}
	raw = append(raw, '\n')
	raw = sumMember.ReplaceAll(raw, fmt.Appendf(nil, `"sum": "%s"`, identitySum(raw)))
	path := filepath.Join(dir, IdentityFile)
	if err := durable.WriteFile(path+".new", raw); err != nil {
		return fmt.Errorf("write %s: %w", IdentityFile, err)
	}
	crashpoint.Pass("cluster/identity written")
	if err := os.Rename(path+".new", path); err != nil {
		return fmt.Errorf("write %s: %w", IdentityFile, err)
	}
	crashpoint.Pass("cluster/identity renamed")
	return durable.SyncDir(dir)
}

// Examined tells to which node and which cluster a data directory belongs.
type Examined struct {
	NodeID string // the node that owns the directory
	Key    string // the name of the cluster key with which the directory was last used
}

// Examine returns the owner of a data directory. It returns an error if a node with this id
// and these cluster keys could not use the directory. An empty id or an empty list of keys
// is not checked. Examine writes nothing and may be called while a node runs. The error is
// fs.ErrNotExist if the directory has no owner yet.
func Examine(dir, nodeID string, keys []string) (Examined, error) {
	found, err := readIdentity(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return Examined{}, fs.ErrNotExist
	}
	if err != nil {
		return Examined{}, fmt.Errorf("%s: %w", IdentityFile, err)
	}
	seen := Examined{NodeID: found.NodeID, Key: found.Cluster}
	if nodeID != "" && found.NodeID != nodeID && !isUnused(dir) {
		return seen, fmt.Errorf("it belongs to node %q, but this is node %q", found.NodeID, nodeID)
	}
	if len(keys) == 0 {
		return seen, nil
	}
	if _, ok := found.withKeys(keys); !ok && !isUnused(dir) {
		return seen, fmt.Errorf("it %w", otherKey(found.Cluster, keys[0]))
	}
	return seen, nil
}
