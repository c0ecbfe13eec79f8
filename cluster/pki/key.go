package pki

import (
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"log/slog"
)

// KeyBytes is the length of a cluster key. The text of a key has twice as many hexadecimal
// digits.
const KeyBytes = 32

// Key is a cluster key, the secret that all nodes of a cluster share. Anybody who
// has it can act as any node.
type Key [KeyBytes]byte

// The purposes of the derived keys, as HKDF gets them in its parameter "info". These texts
// must never change: a node with a different text would derive different keys, and other
// nodes would reject it.
const (
	purposeName      = "holdfast/1 cluster name"
	purposeGossip    = "holdfast/1 gossip key"
	purposeAuthority = "holdfast/1 certificate authority"
	purposeSeal      = "holdfast/1 seal key"
	purposeTokens    = "holdfast/1 token key"
	purposeRequests  = "holdfast/1 request key"
)

const hidden = "cluster-key(hidden)"

// NewKey returns a random key.
func NewKey() (k Key) {
	_, _ = rand.Read(k[:]) // never fails
	return k
}

// Name returns the cluster name that certificates contain: 16 hexadecimal digits, which
// are derived from the key and reveal nothing about it. This name is not the numeric id of
// the cluster.
func (k Key) Name() string {
	return hex.EncodeToString(k.derive(purposeName)[:8])
}

// Gossip returns the AES-256 key that encrypts gossip.
func (k Key) Gossip() [32]byte { return [32]byte(k.derive(purposeGossip)) }

// Seal returns the key that encrypts secrets in log entries.
func (k Key) Seal() []byte { return k.derive(purposeSeal) }

// Tokens returns the secret from which the key that signs short-lived JWTs is derived.
func (k Key) Tokens() []byte { return k.derive(purposeTokens) }

// Requests returns the secret with which operators sign requests on a machine that has the
// cluster key (auth.SignRequest).
func (k Key) Requests() []byte { return k.derive(purposeRequests) }

// Reveal returns the key's text: 64 lower-case hexadecimal digits, as in a key
// file.
func (k Key) Reveal() string { return hex.EncodeToString(k[:]) }

// derive returns HKDF-SHA256 (RFC 5869) of the key. It needs no salt, because the
// key is random.
func (k Key) derive(purpose string) []byte {
	raw, err := hkdf.Key(sha256.New, k[:], nil, purpose, 32)
	if err != nil {
		// This is impossible: hkdf.Key fails only for lengths that SHA-256 does not
		// support.
		panic("pki: derive " + purpose + ": " + err.Error())
	}
	return raw
}

// String hides the key from fmt.
func (Key) String() string { return hidden }

// Format hides the key from all formatting verbs, including those that do not call String,
// such as %x.
func (Key) Format(state fmt.State, _ rune) { _, _ = io.WriteString(state, hidden) }

// GoString hides the key from %#v.
func (Key) GoString() string { return hidden }

// LogValue hides the key from slog.
func (Key) LogValue() slog.Value { return slog.StringValue(hidden) }

// MarshalText hides the key from JSON and YAML.
func (Key) MarshalText() ([]byte, error) { return []byte(hidden), nil }
