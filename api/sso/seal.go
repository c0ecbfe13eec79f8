package sso

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
)

// Sealer encrypts values that browsers keep. Its key is derived from the cluster key, so every node can decrypt what another
// one has encrypted, and nobody else can read or change it.
// It returns the cluster's keys: the first one encrypts, and all of them decrypt.
type Sealer func() [][]byte

// Seal returns the encrypted JSON of a value, as text for a cookie. It can only be decrypted for the same purpose.
func (s Sealer) Seal(purpose string, value any) (string, error) {
	var plain bytes.Buffer
	encoder := json.NewEncoder(&plain)
	encoder.SetEscapeHTML(false) // each & in a URL would take six bytes of the cookie
	if err := encoder.Encode(value); err != nil {
		return "", err
	}
	keys := s()
	if len(keys) == 0 {
		return "", errors.New("this node has no cluster key yet")
	}
	aead, err := cipherFrom(keys[0])
	if err != nil {
		return "", err
	}
	return base64.RawURLEncoding.EncodeToString(aead.Seal(nil, nil, plain.Bytes(), []byte(purpose))), nil
}

// Open decrypts a value of Seal. ok is false for any other text, and if the cluster key has been removed since. outdated reports
// whether there is a newer cluster key.
func (s Sealer) Open(purpose, text string, into any) (outdated, ok bool) {
	sealed, err := base64.RawURLEncoding.DecodeString(text)
	if err != nil {
		return false, false
	}
	for i, key := range s() {
		aead, err := cipherFrom(key)
		if err != nil {
			return false, false
		}
		if plain, err := aead.Open(nil, nil, sealed, []byte(purpose)); err == nil {
			return i > 0, json.Unmarshal(plain, into) == nil
		}
	}
	return false, false
}

func cipherFrom(clusterKey []byte) (cipher.AEAD, error) {
	key, err := hkdf.Key(sha256.New, clusterKey, nil, "holdfast web console v1", 32)
	if err != nil {
		return nil, fmt.Errorf("derive the key for cookies: %w", err)
	}
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, fmt.Errorf("derive the key for cookies: %w", err)
	}
	return cipher.NewGCMWithRandomNonce(block)
}
