// Package limit limits the rate of requests from each client address.
//
// It does not know HTTP or sessions. Its memory is bounded: it forgets the addresses that were idle for longest, and a
// forgotten address is treated as a new one.
package limit

import (
	"net/netip"
	"time"

	lru "github.com/hashicorp/golang-lru/v2"
	"golang.org/x/time/rate"
)

// maxAddresses limits the number of stored addresses.
const maxAddresses = 65536

// Addresses holds a token bucket for each client address. It is safe for concurrent use.
type Addresses struct {
	perSecond rate.Limit
	burst     int
	buckets   *lru.Cache[netip.Addr, *rate.Limiter]
}

// NewAddresses returns a limiter that allows each address a number of requests per second. The argument "burst" is how
// many may arrive at once. A burst of 0 means twice the rate, but at least 1.
func NewAddresses(perSecond float64, burst int) *Addresses {
	if burst <= 0 {
		burst = max(1, int(2*perSecond))
	}
	buckets, err := lru.New[netip.Addr, *rate.Limiter](maxAddresses)
	if err != nil {
		panic("limit: " + err.Error()) // impossible for a positive size
	}
	return &Addresses{perSecond: rate.Limit(perSecond), burst: burst, buckets: buckets}
}

// Allow counts one request from an address. The caller passes the current time. If the limit is reached, it returns
// false and the time until the next request is allowed. All invalid addresses share one bucket.
func (a *Addresses) Allow(address string, now time.Time) (wait time.Duration, ok bool) {
	key := Network(address)
	bucket, there := a.buckets.Get(key)
	if !there {
		fresh := rate.NewLimiter(a.perSecond, a.burst)
		if earlier, raced, _ := a.buckets.PeekOrAdd(key, fresh); raced {
			bucket = earlier
		} else {
			bucket = fresh
		}
	}
	reservation := bucket.ReserveN(now, 1)
	if wait = reservation.DelayFrom(now); wait > 0 {
		reservation.CancelAt(now)
		return wait, false
	}
	return 0, true
}

// Left reports whether Allow would succeed, without counting a request. If not, it also returns the time until the next
// request is allowed.
func (a *Addresses) Left(address string, now time.Time) (wait time.Duration, ok bool) {
	bucket, there := a.buckets.Get(Network(address))
	if !there {
		return 0, true
	}
	if tokens := bucket.TokensAt(now); tokens < 1 {
		return time.Duration((1 - tokens) / float64(a.perSecond) * float64(time.Second)), false
	}
	return 0, true
}

// Network returns the key of an address's bucket. For IPv6 this is the /64 network, because a single host usually
// controls all of it.
func Network(address string) netip.Addr {
	parsed, err := netip.ParseAddr(address)
	if err != nil {
		return netip.Addr{}
	}
	parsed = parsed.Unmap().WithZone("")
	if parsed.Is4() {
		return parsed
	}
	return netip.PrefixFrom(parsed, 64).Masked().Addr()
}
