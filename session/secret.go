package session

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"fmt"
	"log/slog"
)

var secretEncoding = base64.RawURLEncoding.Strict()

// parseSecret decodes base64url without padding. A secret has only one form: Strict rejects
// other values of the last two bits, and line ends, which the decoder ignores, make the
// result too short.
func parseSecret(text string) (s Secret, ok bool) {
	if len(text) != secretTextLen {
		return Secret{}, false
	}
	n, err := secretEncoding.Decode(s[:], []byte(text))
	return s, err == nil && n == len(s)
}

const redacted = "***"

// String returns "***".
func (s Secret) String() string { return redacted }

// GoString returns "***".
func (s Secret) GoString() string { return redacted }

// Format writes "***" for every verb. Without it, %d would print the bytes.
func (s Secret) Format(f fmt.State, _ rune) { _, _ = f.Write([]byte(redacted)) }

// LogValue returns "***".
func (s Secret) LogValue() slog.Value { return slog.StringValue(redacted) }

// MarshalText returns "***".
func (s Secret) MarshalText() ([]byte, error) { return []byte(redacted), nil }

// String returns the token with "***" for its secret.
func (t Token) String() string { return tokenPrefix + t.ID.String() + "." + redacted }

// GoString returns the token with "***" for its secret.
func (t Token) GoString() string { return t.String() }

// Format writes the token with "***" for its secret, for every verb.
func (t Token) Format(f fmt.State, _ rune) { _, _ = f.Write([]byte(t.String())) }

// LogValue returns the token with "***" for its secret.
func (t Token) LogValue() slog.Value { return slog.StringValue(t.String()) }

// MarshalText returns the token with "***" for its secret.
func (t Token) MarshalText() ([]byte, error) { return []byte(t.String()), nil }

// Equal reports whether two hashes are equal. It compares in constant time.
func (h SecretHash) Equal(other SecretHash) bool {
	return subtle.ConstantTimeCompare(h[:], other[:]) == 1
}

// Matches reports whether h is the hash of the given secret. It compares in constant
// time.
func (h SecretHash) Matches(s Secret) bool { return h.Equal(sha256.Sum256(s[:])) }
