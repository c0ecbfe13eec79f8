package session

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/holdfastdb/holdfast/session/duration"
)

// Policy holds the operator's settings for sessions.
type Policy struct {
	IdleTimeout     time.Duration // the default, and the maximum for logins without a service key
	AbsoluteTimeout time.Duration // the default, and the maximum for logins without a service key
	TouchInterval   time.Duration // activity is recorded at most once in this time
	ProtectedKeys   []string      // top-level keys of data that only callers with a service key may change
	// LoginWritable lists the only keys that users may write in sessions from login JWTs. It is nil
	// if there is no such list. The tag keeps the digest of a policy without one as in older releases.
	LoginWritable   []string     `json:",omitzero"`
	MaxPerUser      int          // 0 means no limit
	RejectOverLimit bool         // at MaxPerUser, reject the login instead of evicting the least recently active session
	ClientChange    ClientChange // the reaction to a suspicious client
}

// DefaultPolicy returns the policy of a node without settings.
func DefaultPolicy() Policy {
	return Policy{IdleTimeout: time.Hour, AbsoluteTimeout: 24 * time.Hour, TouchInterval: time.Minute, ClientChange: ClientChangeLog}
}

// Validate returns all faults of the policy in one error.
func (p Policy) Validate() error {
	var faults []error
	if p.TouchInterval <= 0 {
		faults = append(faults, errors.New("touch-interval must be positive"))
	}
	if p.IdleTimeout < MinIdle || p.IdleTimeout > MaxIdle {
		faults = append(faults, fmt.Errorf("idle-timeout must be between %v and %v", MinIdle, duration.Format(MaxIdle)))
	}
	if p.IdleTimeout < 2*p.TouchInterval {
		faults = append(faults, fmt.Errorf("idle-timeout must be at least twice touch-interval (%v)", duration.Format(p.TouchInterval)))
	}
	if p.AbsoluteTimeout < p.IdleTimeout || p.AbsoluteTimeout > MaxAbsolute {
		faults = append(faults, fmt.Errorf("absolute-timeout must be between idle-timeout and %v", duration.Format(MaxAbsolute)))
	}
	if p.MaxPerUser < 0 {
		faults = append(faults, errors.New("max-sessions-per-user must not be negative"))
	}
	if p.ClientChange > ClientChangeRevoke {
		faults = append(faults, fmt.Errorf("client-change must be one of %v", clientChangeNames))
	}
	for _, key := range p.ProtectedKeys {
		if key == "" || !utf8.ValidString(key) {
			faults = append(faults, fmt.Errorf("protected-keys contains %q, which is not a valid key", key))
		}
	}
	if ValidWritable(p.LoginWritable) != nil {
		faults = append(faults, fmt.Errorf("jwt-writable-keys must have at most %d entries, with %d bytes of UTF-8 in total", MaxWritableKeys, MaxWritableBytes))
	}
	return errors.Join(faults...)
}

// Timeouts returns the timeouts for a new session, in whole milliseconds: the requested
// ones, or the operator's defaults. The operator's values are also the maximum, except
// for callers with a service key, which may use up to MaxIdle and MaxAbsolute.
//
// The default idle timeout is shortened if it is longer than the absolute timeout. A
// requested idle timeout is never changed. It is rejected with ErrInvalidRequest if it is
// longer than the absolute timeout, shorter than MinIdle, or shorter than twice
// TouchInterval.
func (p Policy) Timeouts(c Create) (idle, absolute time.Duration, err error) {
	maxIdle, maxAbsolute := p.IdleTimeout, p.AbsoluteTimeout
	if c.Actor.Service {
		maxIdle, maxAbsolute = MaxIdle, MaxAbsolute
	}
	absolute = p.AbsoluteTimeout
	if c.AbsoluteTimeout != 0 {
		absolute = c.AbsoluteTimeout
	}
	idle = min(p.IdleTimeout, absolute)
	if c.IdleTimeout != 0 {
		idle = c.IdleTimeout
	}
	idle, absolute = idle.Truncate(time.Millisecond), absolute.Truncate(time.Millisecond)
	switch {
	case absolute < MinIdle || absolute > maxAbsolute:
		return 0, 0, ErrInvalidRequest.With("absolute_timeout must be between %v and %v", MinIdle, duration.Format(maxAbsolute))
	case idle > maxIdle:
		return 0, 0, ErrInvalidRequest.With("idle_timeout must be at most %v", duration.Format(maxIdle))
	case c.IdleTimeout != 0 && idle < 2*p.TouchInterval:
		return 0, 0, ErrInvalidRequest.With("idle_timeout must be at least %v: activity is recorded every %v", duration.Format(2*p.TouchInterval), duration.Format(p.TouchInterval))
	case idle < MinIdle:
		return 0, 0, ErrInvalidRequest.With("idle_timeout must be at least %v", MinIdle)
	case idle > absolute:
		return 0, 0, ErrInvalidRequest.With("idle_timeout must not be longer than absolute_timeout")
	}
	return idle, absolute, nil
}

// Protects reports whether ProtectedKeys covers a key.
func (p Policy) Protects(key string) bool { return p.LimitsOf(nil).protects(key) }

// LimitsOf returns the limits for the data that a session's user writes. A session from a login JWT
// may predate LoginWritable, and then has no list of its own.
func (p Policy) LimitsOf(s *Session) FieldLimits {
	limits := FieldLimits{Protected: p.ProtectedKeys}
	switch {
	case s == nil:
	case s.Writable == nil && (s.Auth.Method == MethodJWT || s.FormerIssuer != ""):
		limits.Writable = p.LoginWritable
	default:
		limits.Writable = s.Writable
	}
	return limits
}

// CheckPatch returns an error unless the caller may apply a merge patch to a session, which may be
// nil if it's unknown. The patch must be in canonical form.
func (p Policy) CheckPatch(a Access, s *Session, patch []byte) error {
	limits := p.LimitsOf(s)
	if a.WritesAnyField() || limits.Writable == nil && len(limits.Protected) == 0 {
		return nil
	}
	return a.MayWrite(topLevelKeys(patch), limits)
}

// CheckStart returns a new session's data, or nil if there is none. The caller
// must be allowed to write the data and the carried keys, both in the new session, which gets the list
// "writable", and in its own. Not even a service key may carry one of ProtectedKeys, because the value
// would come from an anonymous session.
func (p Policy) CheckStart(a Access, given Canonical, carry, writable []string) ([]byte, error) {
	data := given.text
	if at := slices.IndexFunc(carry, p.Protects); at >= 0 {
		return nil, errProtected(carry[at])
	}
	if len(carry) > MaxCarryKeys {
		return nil, ErrInvalidRequest.With("carry names %d keys; the limit is %d", len(carry), MaxCarryKeys)
	}
	if err := cmp.Or(a.MayWrite(carry, FieldLimits{Writable: writable}), a.MayWrite(carry, p.LimitsOf(a.Own))); err != nil || len(data) == 0 {
		return nil, err
	}
	if data[0] != '{' {
		return nil, errNoObject
	}
	if _, err := checkSize(data); err != nil {
		return nil, err
	}
	return data, cmp.Or(p.CheckPatch(a, &Session{Writable: writable}, data), p.CheckPatch(a, a.Own, data))
}
