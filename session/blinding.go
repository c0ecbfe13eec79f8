package session

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/binary"
	"errors"
	"fmt"
	"hash"
	"io"
	"sync"
)

// The keys of values are credentials: many frameworks name a session in Redis after the
// cookie. So the cluster stores a value under a BlindedKey, together with the encrypted key.
// Both are computed with the BlindingKey, which the cluster draws once and stores encrypted.

// BlindingKey is the cluster's secret for hiding the keys of values and for encrypting ProviderTokens. It never changes,
// because it determines where each value is stored.
type BlindingKey [32]byte

// BlindedKey stands for the key of a value in the log and in the table. With 128 bits, two of
// a billion keys are equal with a probability of 2^-69.
type BlindedKey [16]byte

// Blinder hides and reveals the keys of values. Any goroutine may use it.
type Blinder struct {
	Key   BlindingKey // from which the others are derived
	macs  sync.Pool   // of *blindingMAC
	block cipher.Block
}

type blindingMAC struct {
	hash.Hash        // HMAC-SHA256
	buffer    []byte // reused, so that Blind allocates nothing
}

// NewBlinder returns a Blinder for the cluster's key.
func NewBlinder(key BlindingKey) (*Blinder, error) {
	macKey, err := hkdf.Expand(sha256.New, key[:], "holdfast value keys v1", 32)
	if err != nil {
		return nil, fmt.Errorf("derive the keys of a blinder: %w", err)
	}
	cipherKey, err := hkdf.Expand(sha256.New, key[:], "holdfast value names v1", 32)
	if err != nil {
		return nil, fmt.Errorf("derive the keys of a blinder: %w", err)
	}
	b := &Blinder{Key: key}
	if b.block, err = aes.NewCipher(cipherKey); err != nil {
		return nil, fmt.Errorf("derive the keys of a blinder: %w", err)
	}
	b.macs.New = func() any { return &blindingMAC{Hash: hmac.New(sha256.New, macKey)} }
	return b, nil
}

// Blind returns what stands for a key in the log and in the table.
func (b *Blinder) Blind(namespace, key string) (blinded BlindedKey) {
	mac := b.macs.Get().(*blindingMAC)
	mac.buffer = binary.BigEndian.AppendUint16(mac.buffer[:0], uint16(len(namespace)))
	mac.buffer = append(append(mac.buffer, namespace...), key...)
	mac.Reset()
	_, _ = mac.Write(mac.buffer)
	mac.buffer = mac.Sum(mac.buffer[:0])
	copy(blinded[:], mac.buffer)
	b.macs.Put(mac)
	return blinded
}

// Encrypt returns the encrypted key, which has the length of the key. The initialization
// vector is the blinded key, which depends on every bit of the key. So equal keys give equal
// bytes, and no vector is used for two different keys. RFC 5297 describes this construction.
func (b *Blinder) Encrypt(blinded BlindedKey, key string) []byte {
	sealed := []byte(key)
	cipher.NewCTR(b.block, blinded[:]).XORKeyStream(sealed, sealed)
	return sealed
}

var errBlinded = errors.New("the encrypted key of a value does not belong to the value: the data is damaged, or from another cluster")

// Decrypt reverses Encrypt. It returns an error if the result does not match the blinded key.
func (b *Blinder) Decrypt(namespace string, blinded BlindedKey, sealed []byte) (key string, err error) {
	if len(sealed) > MaxValueKeyBytes {
		return "", errBlinded
	}
	plain := make([]byte, len(sealed))
	cipher.NewCTR(b.block, blinded[:]).XORKeyStream(plain, sealed)
	key = string(plain)
	if own := b.Blind(namespace, key); subtle.ConstantTimeCompare(own[:], blinded[:]) != 1 {
		return "", errBlinded
	}
	return key, nil
}

// MemberOverhead is how many bytes SealMembers adds to each member.
const MemberOverhead = len(BlindedKey{})

// SealMembers hides the members of the set with the given key, because they're often session IDs. Equal members of one set give
// equal results, so the state machine can compare them. In other sets, they give other results.
func (b *Blinder) SealMembers(set BlindedKey, members []ValueField) []ValueField {
	scope := "\x00" + string(set[:]) // no namespace begins like this
	sealed := make([]ValueField, len(members))
	for i, m := range members {
		blinded := b.Blind(scope, m.Name)
		sealed[i].Name = string(blinded[:]) + string(b.Encrypt(blinded, m.Name))
	}
	return OrderedFields(sealed)
}

// OpenMembers reverses SealMembers.
func (b *Blinder) OpenMembers(sealed []ValueField) ([]ValueField, error) {
	members := make([]ValueField, len(sealed))
	for i, m := range sealed {
		if len(m.Name) < MemberOverhead {
			return nil, errBlinded
		}
		members[i].Name = string(b.Encrypt(BlindedKey([]byte(m.Name[:MemberOverhead])), m.Name[MemberOverhead:])) // the cipher is its own inverse
	}
	return OrderedFields(members), nil
}

const blindingPurpose = "holdfast blinding key v1"

// Seal encrypts the key for the holders of a cluster key.
func (k BlindingKey) Seal(rand io.Reader, clusterKey []byte) ([]byte, error) {
	sealer, err := NewSealer(clusterKey, nil, blindingPurpose)
	if err != nil {
		return nil, err
	}
	return sealer.Seal(rand, k[:], nil)
}

// OpenBlindingKey decrypts the result of Seal. It reports whether the cluster's key is the
// right one.
func OpenBlindingKey(clusterKey, sealed []byte) (key BlindingKey, ok bool) {
	sealer, err := NewSealer(clusterKey, nil, blindingPurpose)
	if err != nil {
		return BlindingKey{}, false
	}
	plain, ok := sealer.Open(sealed, nil)
	if !ok || len(plain) != len(key) {
		return BlindingKey{}, false
	}
	return BlindingKey(plain), true
}

// FindBlindingKey is like OpenBlindingKey, but tries several of the cluster's keys.
func FindBlindingKey(sealKeys [][]byte, sealed []byte) (key BlindingKey, ok bool) {
	for _, sealKey := range sealKeys {
		if key, ok = OpenBlindingKey(sealKey, sealed); ok {
			break
		}
	}
	return key, ok
}
