package session

import (
	"cmp"
	"strings"
	"time"
)

// Profile holds what forward authentication tells an application about the user. Only the built-in login or a service key can set
// it, and only when the session is created. A linked session has at most Email and Name, which its store keeps current.
type Profile struct {
	App    string // the only application that the session opens; empty if it opens none
	Email  string
	Name   string   // the login name, which users can often change
	Groups []string // sorted; never modified in place
	Claims []Claim  // never modified in place
}

// Claim is a further fact about a user, such as the department, by its name at the identity provider.
type Claim struct{ Name, Value string }

// Limits of a Profile. It travels in the headers of every request, twice.
const (
	MaxAppBytes    = 64
	MaxEmailBytes  = 256
	MaxNameBytes   = 256
	MaxClaims      = 4
	MaxClaimBytes  = 512 // of a name, and of a value
	MaxGroups      = 128
	MaxGroupsBytes = 4 << 10 // all groups of a session together
)

// IsZero reports whether no field is set.
func (p *Profile) IsZero() bool {
	return p.App == "" && p.Email == "" && len(p.Groups) == 0 && !p.HasNames()
}

// HasNames reports whether Name or Claims is set.
func (p *Profile) HasNames() bool { return p.Name != "" || len(p.Claims) > 0 }

// Claim returns the value of a claim, or "".
func (p *Profile) Claim(name string) string {
	for _, claim := range p.Claims {
		if claim.Name == name {
			return claim.Value
		}
	}
	return ""
}

// Sorted returns the profile as a session stores it.
func (p Profile) Sorted() Profile {
	if p.Groups = SortedKeys(p.Groups); len(p.Groups) == 0 {
		p.Groups = nil
	}
	return p
}

// Valid returns ErrInvalidRequest if a field is beyond its limits.
func (p *Profile) Valid() error {
	size := 0
	for _, group := range p.Groups {
		size += len(group)
		if err := validName("groups", group, MaxGroupsBytes); err != nil {
			return err
		}
		if group == "" || strings.TrimSpace(group) != group { // in a header, " admins" would become "admins"
			return ErrInvalidRequest.With("groups has an entry that is empty, or begins or ends with a space")
		}
	}
	if len(p.Groups) > MaxGroups || size > MaxGroupsBytes {
		return ErrInvalidRequest.With("groups has %d entries with %d bytes; the limits are %d and %d: pass on only the groups that applications use",
			len(p.Groups), size, MaxGroups, MaxGroupsBytes)
	}
	if strings.TrimSpace(p.Name) != p.Name {
		return ErrInvalidRequest.With("name begins or ends with a space")
	}
	if len(p.Claims) > MaxClaims {
		return ErrInvalidRequest.With("claims has %d entries; the limit is %d", len(p.Claims), MaxClaims)
	}
	for _, claim := range p.Claims {
		if err := cmp.Or(validName("claims", claim.Name, MaxClaimBytes), validName("claims", claim.Value, MaxClaimBytes)); err != nil {
			return err
		}
	}
	return cmp.Or(ValidApp(p.App), validName("email", p.Email, MaxEmailBytes), validName("name", p.Name, MaxNameBytes))
}

// ProfileFilter selects sessions by email address and login name. An empty field selects all.
type ProfileFilter struct{ Email, Name string }

// IsZero reports whether the filter selects all sessions.
func (f ProfileFilter) IsZero() bool { return f == ProfileFilter{} }

// Matches reports whether the filter selects a session with this profile.
func (f ProfileFilter) Matches(p *Profile) bool {
	return (f.Email == "" || EqualFoldASCII(f.Email, p.Email)) && (f.Name == "" || EqualFoldASCII(f.Name, p.Name))
}

// MaxSearchedEmails limits the email addresses in one search.
const MaxSearchedEmails = 1000

// LowerASCII returns the same text for all texts that EqualFoldASCII treats as equal.
func LowerASCII(text string) string {
	lower := []byte(text)
	for i, letter := range lower {
		if 'A' <= letter && letter <= 'Z' {
			lower[i] |= 0x20
		}
	}
	return string(lower)
}

// EqualFoldASCII reports whether two texts differ only in the case of ASCII letters. For strings.EqualFold, the Kelvin sign is a k,
// so one person's address could pass for another's.
func EqualFoldASCII(a, b string) bool {
	if len(a) != len(b) {
		return false
	}
	for i := range len(a) {
		lower := a[i] | 0x20
		if a[i] != b[i] && (lower != b[i]|0x20 || lower < 'a' || lower > 'z') {
			return false
		}
	}
	return true
}

// ValidApp returns an error if s can't name an application. The name needs no escaping in a URL or a proxy's configuration.
func ValidApp(s string) error {
	if len(s) > MaxAppBytes || strings.Trim(s, "abcdefghijklmnopqrstuvwxyz0123456789-_.") != "" {
		return ErrInvalidRequest.With("app must be up to %d lowercase letters, digits, \"-\", \"_\", and \".\"", MaxAppBytes)
	}
	return nil
}

// Confirmation records what the identity provider has said about a session's user since the login.
type Confirmation struct {
	At Time // when it last vouched for the user and the Profile; zero if only the login has
	// FailedAt is when it last failed to do so without evidence of an outage. A later confirmation resets the time to zero.
	FailedAt Time
}

// ConfirmedAt returns when the identity provider last vouched for the session's user.
func (s *Session) ConfirmedAt() Time { return max(s.CreatedAt, s.Confirmation.At) }

// Trust says which requests a session may send until the identity provider confirms it again.
type Trust uint8

// The degrees of trust in a session.
const (
	Lapsed    Trust = iota // every request needs a login
	Undecided              // no request passes, but none needs a login
	Overdue                // only requests that can be redirected need one
	Current
)

// Limits of confirmations.
const (
	MinConfirmInterval = time.Second
	MaxConfirmInterval = time.Hour
	// ConfirmGrace is how long an outage of the provider can delay a confirmation that is due.
	ConfirmGrace = time.Hour
)
