package session

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"strings"
	"testing"
)

func testBlinder(t testing.TB, seed byte) *Blinder {
	t.Helper()
	b, err := NewBlinder(BlindingKey{seed})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestBlinder_HidesAndRecoversKeys(t *testing.T) {
	b, other := testBlinder(t, 1), testBlinder(t, 2)
	seen := map[BlindedKey]string{}
	for _, name := range []string{"", "a", "sess:x2J9", strings.Repeat("k", MaxValueKeyBytes)} {
		for _, namespace := range []string{"s", "sess"} {
			blinded := b.Blind(namespace, name)
			if was, there := seen[blinded]; there || blinded != b.Blind(namespace, name) || blinded == other.Blind(namespace, name) {
				t.Errorf("%.9q in %s is hidden as %x, like %q", name, namespace, blinded, was)
			}
			seen[blinded] = name
			sealed := b.Encrypt(blinded, name)
			if len(name) > 4 && bytes.Contains(sealed, []byte(name[:4])) || len(sealed) != len(name) {
				t.Errorf("%.9q is encrypted as %x", name, sealed)
			}
			if got, err := b.Decrypt(namespace, blinded, sealed); got != name || err != nil {
				t.Errorf("%.9q is revealed as %q, %v", name, got, err)
			}
			if got, err := b.Decrypt("other", blinded, sealed); err == nil {
				t.Errorf("%.9q is revealed in another namespace as %q", name, got)
			}
			if got, err := other.Decrypt(namespace, blinded, sealed); err == nil {
				t.Errorf("%.9q is revealed by another key as %q", name, got)
			}
		}
	}
	if _, err := b.Decrypt("s", BlindedKey{}, make([]byte, MaxValueKeyBytes+1)); err == nil {
		t.Error("a key that is too long is revealed")
	}
}

// Stored data depend on these bytes. Python's hmac and openssl's aes-256-ctr compute the same.
func TestBlinder_OutputNeverChanges(t *testing.T) {
	b := testBlinder(t, 1)
	blinded := b.Blind("sess", "sess:x2J9")
	got := fmt.Sprintf("%x %x", blinded, b.Encrypt(blinded, "sess:x2J9"))
	if want := "9ec793c53a54be99b4740b9f7f7d8244 4f0c6ce0d384a04b3c"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestBlindingKey_OpensOnlyWithClusterKey(t *testing.T) {
	key := BlindingKey{7, 8, 9}
	mine, other := bytes.Repeat([]byte{1}, SealKeyLen), bytes.Repeat([]byte{2}, SealKeyLen)
	sealed, err := key.Seal(rand.Reader, mine)
	if err != nil || bytes.Contains(sealed, key[:8]) {
		t.Fatalf("%x, %v", sealed, err)
	}
	if got, ok := OpenBlindingKey(mine, sealed); !ok || got != key {
		t.Errorf("opened as %x", got)
	}
	for name, try := range map[string]struct{ key, sealed []byte }{
		"another key": {other, sealed}, "a short key": {mine[1:], sealed}, "cut": {mine, sealed[1:]},
		"changed": {mine, append(bytes.Clone(sealed[:len(sealed)-1]), sealed[len(sealed)-1]^1)},
		"nothing": {mine, nil},
	} {
		if _, ok := OpenBlindingKey(try.key, try.sealed); ok {
			t.Errorf("%s opens it", name)
		}
	}
	if _, err := key.Seal(rand.Reader, mine[1:]); err == nil {
		t.Error("a short cluster key is accepted")
	}
}
