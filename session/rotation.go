package session

import (
	"crypto/subtle"
	"errors"
	"io"
	"math"
	"slices"
	"time"
)

// RotationGrace is how long the old token still works after a rotation. So requests
// that are on their way with the old token, and concurrent rotations, still succeed.
const RotationGrace = 30 * time.Second

// MaxGracePause limits how much outages extend one grace period, in total.
const MaxGracePause = 5 * time.Minute

// MaxUsed is how many replaced secrets a session remembers.
const MaxUsed = 8

// UsedHash is the first half of the SecretHash of a replaced secret. That is enough to
// recognize the secret, and too short to serve as a Proof.
type UsedHash [16]byte

// UsedSecret records a secret that a rotation has replaced.
type UsedSecret struct {
	Hash        UsedHash
	HeldSeconds uint32 // how long it was the current secret
}

func (h SecretHash) used() UsedHash { return UsedHash(h[:len(UsedHash{})]) }

// Rotation holds what a session remembers of its earlier secrets.
type Rotation struct {
	Used []UsedSecret // at most MaxUsed, the oldest first; never modified in place

	// The following fields are set during the grace period of the last rotation,
	// and may remain for a while after it.
	Previous   SecretHash // zero after a step-up
	GraceUntil Time
	Sealed     []byte         // the current secret, encrypted by SealSecret for holders of the previous one
	Former     []FormerSecret // secrets that step-ups have replaced; never modified in place
}

// SecretStatus is the relation of a secret to a session.
type SecretStatus uint8

const (
	SecretUnknown SecretStatus = iota // not a secret of the session, or one that the session no longer remembers
	SecretCurrent
	SecretInGrace // replaced less than RotationGrace ago: it works like the current one
	SecretUsedUp  // replaced longer ago: if it is still used, the token has been copied
)

// SecretStatus returns the status that the secret with this hash has at the given time.
// It compares in constant time.
func (s *Session) SecretStatus(h SecretHash, now Time) SecretStatus {
	if f := s.Former(h); f != nil && now < f.Until {
		return SecretInGrace
	}
	used := 0
	mine := h.used()
	for i := range s.Rotation.Used {
		used |= subtle.ConstantTimeCompare(s.Rotation.Used[i].Hash[:], mine[:])
	}
	former := s.Rotation.GraceUntil != 0 && s.Rotation.Previous.Equal(h)
	switch {
	case s.SecretHash.Equal(h):
		return SecretCurrent
	case former && now < s.Rotation.GraceUntil:
		return SecretInGrace
	case former || used == 1:
		return SecretUsedUp
	}
	return SecretUnknown
}

// Rotates reports whether a rotation at the given time sets a new secret. A secret that
// is younger than RotationGrace is kept, and so is one whose predecessor still works. The rotation then only
// extends the session.
func (s *Session) Rotates(now Time) bool {
	return now >= max(s.SecretSetAt.Add(RotationGrace), s.Rotation.GraceUntil)
}

// GracePaused returns the session with the grace period of its last replaced secret extended by an outage.
func (s Session) GracePaused(outage time.Duration) Session {
	r := &s.Rotation
	r.GraceUntil = min(r.GraceUntil.Add(outage), s.SecretSetAt.Add(RotationGrace+MaxGracePause))
	if len(r.Former) > 0 {
		r.Former = slices.Clone(r.Former)
		r.Former[len(r.Former)-1].Until = r.GraceUntil
	}
	return s
}

// Rotated returns the session with a new secret. It needs only the hash of that secret,
// and the result of SealSecret for it.
func (s Session) Rotated(next SecretHash, sealed []byte, at Time) Session {
	held := min(max(at.Sub(s.SecretSetAt)/time.Second, 0), math.MaxUint32)
	s.Rotation = Rotation{
		Used:     append(s.rememberedSecrets(), UsedSecret{Hash: s.SecretHash.used(), HeldSeconds: uint32(held)}),
		Previous: s.SecretHash, GraceUntil: at.Add(RotationGrace), Sealed: slices.Clone(sealed),
	}
	s.SecretHash, s.SecretSetAt = next, at
	return s
}

// rememberedSecrets returns Rotation.Used with room for one more. If the list is full,
// it drops the secret that was current for the shortest time. A thief who rotates often
// can therefore not make the session forget the secret that its user still holds.
func (s *Session) rememberedSecrets() []UsedSecret {
	used := slices.Clone(s.Rotation.Used)
	if len(used) < MaxUsed {
		return used
	}
	shortest := 0
	for i := range used {
		if used[i].HeldSeconds < used[shortest].HeldSeconds {
			shortest = i
		}
	}
	return slices.Delete(used, shortest, shortest+1)
}

// WithoutGrace returns the session without the data of the last rotation's grace period.
// The previous secret then has the status SecretUsedUp.
func (s Session) WithoutGrace() Session {
	s.Rotation = Rotation{Used: s.Rotation.Used}
	return s
}

// SealedLen is the length in bytes of a sealed secret.
const SealedLen = len(Secret{}) + sealOverhead

var errSealed = errors.New("the sealed secret cannot be decrypted")

// SealSecret encrypts a new secret for the holders of the old one. Decrypting it requires
// both the old secret, which no node stores, and the cluster's key, which no client has.
func SealSecret(rand io.Reader, clusterKey []byte, id ID, old, next Secret) ([]byte, error) {
	sealer, err := rotationSealer(clusterKey, id, old)
	if err != nil {
		return nil, err
	}
	return sealer.Seal(rand, next[:], nil)
}

// OpenSecret decrypts the result of SealSecret.
func OpenSecret(clusterKey []byte, id ID, old Secret, sealed []byte) (next Secret, err error) {
	sealer, err := rotationSealer(clusterKey, id, old)
	if err != nil {
		return Secret{}, err
	}
	plain, ok := sealer.Open(sealed, nil)
	if !ok || len(plain) != len(next) {
		return Secret{}, errSealed
	}
	return Secret(plain), nil
}

func rotationSealer(clusterKey []byte, id ID, old Secret) (Sealer, error) {
	return NewSealer(clusterKey, old[:], "holdfast rotation v1 "+id.String())
}
