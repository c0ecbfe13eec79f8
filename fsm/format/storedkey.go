package format

import (
	"fmt"

	"github.com/holdfastdb/holdfast/session"
)

// CreateKeyBody is the body of the command that makes the cluster accept a key.
type CreateKeyBody struct {
	Hash session.KeyHash
	Key  session.StoredKey // without times
}

// RestoreKeyBody is the body of the command that gives the cluster an archive's record of a key.
type RestoreKeyBody struct {
	Restore RestoreID
	ArchivedKey
}

// ArchivedKey is what an archive's cluster knew about a key.
type ArchivedKey struct {
	Hash session.KeyHash
	Key  session.StoredKey
}

// RevokeKeyBody is the body of the command that revokes a key, which the cluster may not have.
type RevokeKeyBody struct {
	Hash       session.KeyHash
	Name, Role string
	Force      bool
	Operators  [][]byte // hashes
}

// NoteKeysBody is the body of the command that records which keys were used, and which nodes know
// that keys can be revoked.
type NoteKeysBody struct {
	Used     [][]byte // hashes
	At       session.Time
	Inform   bool // replace the informed nodes
	Informed []string
}

func (b *CreateKeyBody) fields(f *form) {
	f.fixed(1, b.Hash[:])
	if key, ok := f.open(2, true); ok {
		storedKeyFields(&key, &b.Key)
		f.close(&key)
	}
}

func (b *RestoreKeyBody) fields(f *form) {
	f.fixed(1, b.Restore[:])
	f.fixed(2, b.Hash[:])
	if key, ok := f.open(3, true); ok {
		storedKeyFields(&key, &b.Key)
		f.close(&key)
	}
}

func (b *RevokeKeyBody) fields(f *form) {
	f.fixed(1, b.Hash[:])
	f.text(2, &b.Name)
	f.text(3, &b.Role)
	f.bool(4, &b.Force)
	byteStrings(f, 5, &b.Operators, len(b.Hash))
}

func (b *NoteKeysBody) fields(f *form) {
	byteStrings(f, 1, &b.Used, len(session.KeyHash{}))
	f.time(2, &b.At)
	f.bool(3, &b.Inform)
	texts(f, 4, &b.Informed)
}

func storedKeyFields(f *form, k *session.StoredKey) {
	f.text(1, &k.Name)
	f.text(2, &k.Role)
	f.text(3, &k.TenantID)
	texts(f, 4, &k.Namespaces)
	f.bool(5, &k.NoFlush)
	f.time(6, &k.Created)
	f.time(7, &k.Revoked)
	f.time(8, &k.LastUsed)
}

// texts is an array of texts.
func texts(f *form, key uint64, all *[]string) {
	n, ok := f.array(key, len(*all))
	if !ok {
		return
	}
	if f.reads {
		*all = make([]string, n)
	}
	for i := range *all {
		f.textElement(&(*all)[i])
	}
	f.closeArray()
}

// byteStrings is an array of byte strings of one length.
func byteStrings(f *form, key uint64, all *[][]byte, length int) {
	n, ok := f.array(key, len(*all))
	if !ok {
		return
	}
	if f.reads {
		*all = make([][]byte, n)
	}
	for i := range *all {
		f.bytesElement(&(*all)[i])
		f.reject(len((*all)[i]) != length)
	}
	f.closeArray()
}

// StoredKeyKey returns the key of what the cluster knows about a key.
func StoredKeyKey(hash session.KeyHash) []byte { return append([]byte{PrefixStoredKey}, hash[:]...) }

// InformedKey is the key of the list of nodes that know of pairs with PrefixStoredKey.
var InformedKey = []byte{PrefixStoredKey}

// EncodeStoredKey encodes what the cluster knows about a key. The hash is only in the key.
func EncodeStoredKey(k *session.StoredKey) []byte {
	f := writeForm(make([]byte, 0, 64))
	storedKeyFields(&f, k)
	return f.encoded()
}

// ParseStoredKey decodes a pair of the table whose key is a StoredKeyKey.
func ParseStoredKey(key, value []byte) (hash session.KeyHash, k session.StoredKey, err error) {
	f := readForm(value)
	if storedKeyFields(&f, &k); f.end() != nil || len(key) != 1+len(hash) {
		return hash, session.StoredKey{}, fmt.Errorf("stored key %x: %w", key, errMalformed)
	}
	return session.KeyHash(key[1:]), k, nil
}

// EncodeInformed encodes the value of InformedKey.
func EncodeInformed(nodes []string) []byte {
	f := writeForm(nil)
	texts(&f, 1, &nodes)
	return f.encoded()
}

// DecodeInformed decodes the value of InformedKey.
func DecodeInformed(value []byte) (nodes []string, err error) {
	f := readForm(value)
	if texts(&f, 1, &nodes); f.end() != nil {
		return nil, fmt.Errorf("informed nodes: %w", errMalformed)
	}
	return nodes, nil
}
