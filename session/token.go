package session

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
)

const (
	tokenPrefix   = "hfs_"
	secretTextLen = 43 // 32 bytes in base64url without padding
	// TokenLen is the length in bytes of every token's text.
	TokenLen = len(tokenPrefix) + idTextLen + 1 + secretTextLen
)

// Secret is the random part of a token. Its methods hide it from fmt, log/slog and
// encoding/json. They do not help if a struct has a Secret or a Token in an unexported
// field: fmt prints such a field without calling its methods.
type Secret [32]byte

// SecretHash is the SHA-256 of a Secret. Only the hash is stored and replicated.
type SecretHash [32]byte

// Token is the credential of a session. Its text is "hfs_<id>.<secret>".
type Token struct {
	ID     ID
	Secret Secret
}

// Proof replaces a token in commands, so that no secret enters the log.
type Proof struct {
	ID   ID
	Hash SecretHash
}

// Mint returns a random token whose ID contains the given time. Outside tests, rand is
// crypto/rand.Reader.
func Mint(rand io.Reader, at Time) (Token, error) {
	id, err := newID(rand, at)
	if err != nil {
		return Token{}, fmt.Errorf("draw a session ID: %w", err)
	}
	t := Token{ID: id}
	if _, err := io.ReadFull(rand, t.Secret[:]); err != nil {
		return Token{}, fmt.Errorf("draw a session secret: %w", err)
	}
	return t, nil
}

// ParseToken parses the result of Token.Reveal. For any other text it returns
// ErrSessionInvalid, which does not say what is wrong.
func ParseToken(s string) (Token, error) {
	if len(s) != TokenLen || s[:len(tokenPrefix)] != tokenPrefix || s[len(tokenPrefix)+idTextLen] != '.' {
		return Token{}, ErrSessionInvalid
	}
	id, ok := parseID(s[len(tokenPrefix) : len(tokenPrefix)+idTextLen])
	if !ok {
		return Token{}, ErrSessionInvalid
	}
	secret, ok := parseSecret(s[len(tokenPrefix)+idTextLen+1:])
	if !ok {
		return Token{}, ErrSessionInvalid
	}
	return Token{ID: id, Secret: secret}, nil
}

// Reveal returns the token's text, with its secret. No other method shows the secret.
func (t Token) Reveal() string {
	dst := make([]byte, 0, TokenLen)
	dst = append(dst, tokenPrefix...)
	dst = t.ID.append(dst)
	dst = append(dst, '.')
	return string(base64.RawURLEncoding.AppendEncode(dst, t.Secret[:]))
}

// Hash returns the SHA-256 of the token's secret.
func (t Token) Hash() SecretHash { return sha256.Sum256(t.Secret[:]) }

// Proof returns the proof that replaces t in a command.
func (t Token) Proof() Proof { return Proof{ID: t.ID, Hash: t.Hash()} }
