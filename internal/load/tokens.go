package load

import (
	"fmt"
	"sync"
)

const tokenBytes = 84 // "hfs_", an id of 36 characters, ".", and a secret of 43

// Tokens is a growing set of session tokens. It stores them without pointers, so that the garbage collector does not have
// to scan them; a million tokens take 84 MB. Its methods are safe for concurrent use. The zero value is an empty set.
type Tokens struct {
	mu  sync.RWMutex
	all [][tokenBytes]byte
}

// Len returns the number of tokens in the set.
func (t *Tokens) Len() int { return len(t.snapshot()) }

// Add appends a token. It returns an error if the text does not have the form of a session token.
func (t *Tokens) Add(token string) error { return t.add([]byte(token)) }

func (t *Tokens) add(token []byte) error {
	if err := checkToken(token); err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.all = append(t.all, [tokenBytes]byte(token))
	return nil
}

func checkToken(token []byte) error {
	if len(token) != tokenBytes || string(token[:4]) != "hfs_" || token[40] != '.' {
		return fmt.Errorf("not a session token: %d bytes", len(token))
	}
	return nil
}

// At returns the token at position i, which must be less than Len.
func (t *Tokens) At(i int) string { return string(t.snapshot()[i][:]) }

// snapshot returns the tokens that are in the set now. Reading them needs no lock, because they never change.
func (t *Tokens) snapshot() [][tokenBytes]byte {
	if t == nil {
		return nil
	}
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.all
}
