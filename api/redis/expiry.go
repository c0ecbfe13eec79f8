package redis

import (
	"math"
	"time"

	"github.com/holdfastdb/holdfast/session"
)

// expirySlack moves expiries, so that a session whose life is extended with each page view costs a write only once in a
// while. A value that is to live for longLife or longer is stored with the slack added. While it still lives at least as
// long as a client asks for, its expiry need not change.
type expirySlack time.Duration

const longLife = 10 * time.Minute

// maxTTL is the longest life that is stored as a duration. A later expiry is stored as a time.
const maxTTL = 100 * 365 * 24 * time.Hour

// after returns the expiry of a value that is to live for the given time in milliseconds.
func (x expirySlack) after(ms int64, now time.Time) session.ValueExpiry {
	if ms > maxTTL.Milliseconds() {
		return x.at(now.UnixMilli()+ms, now, 0)
	}
	ttl := time.Duration(max(ms, 0)) * time.Millisecond
	if ttl >= longLife {
		ttl += time.Duration(x)
	}
	return session.ValueExpiry{Mode: session.ExpiresAfter, TTL: ttl}
}

// at returns the expiry of a value that is to expire at the given time in milliseconds. The store's clock is ahead of
// that time by the gap.
func (x expirySlack) at(ms int64, now time.Time, gap time.Duration) session.ValueExpiry {
	later := gap.Milliseconds()
	if ms >= now.Add(longLife).UnixMilli() {
		later += x.milliseconds()
	}
	ms = min(ms, math.MaxInt64-later) + later
	return session.ValueExpiry{Mode: session.ExpiresAt, At: session.Time(max(ms, 1))}
}

// remaining returns the milliseconds that a value has left to live, as clients see them: without the slack. So the response
// never exceeds what the client has asked for. It is -1 if the value never expires.
func (x expirySlack) remaining(v *session.Value, now session.Time) int64 {
	if v.ExpiresAt == 0 {
		return -1
	}
	left := int64(v.ExpiresAt - now)
	// A client may write the result back. It must then be too short for new slack, unless all of the old slack was subtracted.
	short := (longLife - time.Second).Milliseconds()
	return max(min(left, short), left-x.milliseconds())
}

// settled reports whether a value that expires at the time old need not be changed to expire at the time next.
func (x expirySlack) settled(old, next, now session.Time) bool {
	if old == 0 || next == 0 || int64(next-now) < longLife.Milliseconds()+x.milliseconds() {
		return old == next
	}
	return old <= next && int64(next-old) <= x.milliseconds()
}

func (x expirySlack) milliseconds() int64 { return time.Duration(x).Milliseconds() }
