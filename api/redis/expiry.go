package redis

import (
	"bytes"
	"math"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/session"
)

// maxTTL is the longest life that is stored as a duration. A later expiry is stored as a time.
const maxTTL = 100 * 365 * 24 * time.Hour

// expiryAfter returns the expiry of a value that is to live for the given time in milliseconds.
func expiryAfter(ms int64, now time.Time) session.ValueExpiry {
	if ms > maxTTL.Milliseconds() {
		return expiryAt(now.UnixMilli()+ms, 0)
	}
	return session.ValueExpiry{Mode: session.ExpiresAfter, TTL: time.Duration(max(ms, 0)) * time.Millisecond}
}

// expiryAt returns the expiry of a value that is to expire at the given time in milliseconds, plus a delay.
func expiryAt(ms int64, delay time.Duration) session.ValueExpiry {
	later := delay.Milliseconds()
	ms = min(ms, math.MaxInt64-later) + later
	return session.ValueExpiry{Mode: session.ExpiresAt, At: session.Time(max(ms, 1))}
}

// remaining returns the milliseconds that a value has left to live, or -1 if it never expires.
func remaining(v *session.Value, now session.Time) int64 {
	if v.ExpiresAt == 0 {
		return -1
	}
	return int64(v.ExpiresAt - now)
}

const (
	// longLife is the shortest life to which a renewal adds the slack.
	longLife = 10 * time.Minute
	// ttlError is how much too long a TTL can be that a client has read and writes back, because of rounding and delays.
	ttlError = time.Second
)

// mayRenew reports whether an operation could be the renewal of a session, depending on the key's value.
func (s *Server) mayRenew(op session.ValueOp) bool {
	switch {
	case s.cfg.ExpireSlack == 0,
		op.Kind != session.ExpireValue && op.Kind != session.SetValue,
		op.Expiry.Mode != session.ExpiresAfter && op.Expiry.Mode != session.ExpiresAt,
		op.If == session.IfLater || op.If == session.IfEarlier: // their replies depend on the exact time
		return false
	}
	return strings.HasPrefix(op.Key, "PHPREDIS_SESSION:") || s.deletesFinally(op.Key)
}

// withSlack returns the expiry to store for an operation on a value. That's the one that the client has asked for, unless
// the operation only renews a session, as most page views do. A renewal adds Config.ExpireSlack, so that the following
// ones find a long enough life and need no write.
func (s *Server) withSlack(op session.ValueOp, old *session.Value, now session.Time) session.ValueExpiry {
	if old.ExpiresAt == 0 || !s.mayRenew(op) {
		return op.Expiry
	}
	if op.Kind == session.SetValue && (old.Kind != session.StringValue || !bytes.Equal(old.Data, op.Data)) {
		return op.Expiry
	}
	asked, slack := op.Expiry.At, s.cfg.ExpireSlack
	if op.Expiry.Mode == session.ExpiresAfter {
		asked = now.Add(op.Expiry.TTL)
	}
	switch {
	case asked < now.Add(longLife), asked < old.ExpiresAt.Add(-slack):
		return op.Expiry
	case asked.Add(-ttlError) < old.ExpiresAt: // or a client that keeps copying the TTL would add the slack each time
		return session.ValueExpiry{Mode: session.ExpiresAt, At: old.ExpiresAt}
	case op.Expiry.Mode == session.ExpiresAt:
		return expiryAt(int64(asked), slack)
	}
	return session.ValueExpiry{Mode: session.ExpiresAfter, TTL: op.Expiry.TTL + slack}
}
