package format

import (
	"fmt"

	"github.com/cespare/xxhash/v2"

	"github.com/holdfastdb/holdfast/session"
)

// TokensRecord holds the encrypted provider tokens of a session, and the state of their refresh. It's apart from the session's
// record, which every read decodes and every touch rewrites.
type TokensRecord struct {
	Sealed []byte
	// Claim identifies the refresh that has begun and not ended. It's 0 if there is none.
	Claim uint64
	// Until is when the next refresh may begin.
	Until session.Time
	// Doubtful is set if a refresh had an unknown outcome, so the refresh token may be used up.
	Doubtful bool
}

// TokensKey returns the key of a session's TokensRecord.
func TokensKey(id session.ID) []byte { return append([]byte{PrefixTokens}, id[:]...) }

func (r *TokensRecord) fields(f *form) {
	f.bytes(1, &r.Sealed)
	f.uint(2, &r.Claim)
	f.time(3, &r.Until)
	f.bool(4, &r.Doubtful)
}

// EncodeTokens encodes a TokensRecord.
func EncodeTokens(r *TokensRecord) []byte {
	f := writeForm(make([]byte, 0, 32+len(r.Sealed)))
	r.fields(&f)
	return f.encoded()
}

// DecodeTokens decodes a TokensRecord, which then points into raw.
func DecodeTokens(raw []byte) (r TokensRecord, err error) {
	f := readForm(raw)
	if r.fields(&f); f.end() != nil {
		return TokensRecord{}, fmt.Errorf("provider tokens: %w", errMalformed)
	}
	return r, nil
}

// TokensDigest identifies a stored TokensRecord. Every change of the record gives another digest.
func TokensDigest(raw []byte) uint64 { return xxhash.Sum64(raw) }

// SetTokensBody is the body of the command that stores tokens for the actor's session.
type SetTokensBody struct{ Sealed []byte }

func (b *SetTokensBody) fields(f *form) { f.bytes(1, &b.Sealed) }

// RefreshStep is a step of a refresh. The values are stored.
type RefreshStep uint8

// A refresh begins with RefreshClaim, and ends with one of the other steps.
const (
	RefreshClaim    RefreshStep = iota + 1
	RefreshDone                 // other tokens replace the old ones
	RefreshFailed               // the refresh token is certainly unused
	RefreshUnknown              // it may be used up
	RefreshRejected             // the provider has responded with invalid_grant
)

// RefreshTokensBody is the body of the command that begins or ends a refresh. A repetition does no harm.
type RefreshTokensBody struct {
	ID         session.ID
	Step       RefreshStep
	Claim      uint64 // a random number for each refresh, never 0
	Seen       uint64 // with RefreshClaim: the TokensDigest of the record whose refresh token will be used
	WaitMillis int64  // how long no other refresh may begin
	Sealed     []byte // with RefreshDone: the new tokens
}

func (b *RefreshTokensBody) fields(f *form) {
	f.fixed(1, b.ID[:])
	small(f, 2, &b.Step)
	f.uint(3, &b.Claim)
	f.uint(4, &b.Seen)
	f.int(5, &b.WaitMillis)
	f.bytes(6, &b.Sealed)
}

// ConfirmBody is the body of the command that stores what the provider has said about a session's user. A repetition does no harm.
type ConfirmBody struct {
	ID session.ID
	// At is when the provider vouched for the user, with this Profile. The session keeps its application.
	At      session.Time
	Profile session.Profile
	// Failed says that the provider hasn't vouched for the user. At is then the session's last confirmation.
	Failed bool
	// With a Lender, the session takes over that session's refresh token, if the lender's TokensRecord still has the digest Seen.
	// Sealed and LenderSealed are then the new tokens of the two sessions.
	Lender               session.ID
	Seen                 uint64
	Sealed, LenderSealed []byte
}

func (b *ConfirmBody) fields(f *form) {
	f.fixed(1, b.ID[:])
	f.time(2, &b.At)
	f.profile(3, &b.Profile)
	f.names(6, &b.Profile)
	f.bool(8, &b.Failed)
	if f.reads || !b.Lender.IsZero() {
		f.fixed(9, b.Lender[:])
	}
	f.uint(10, &b.Seen)
	f.bytes(11, &b.Sealed)
	f.bytes(12, &b.LenderSealed)
}
