package sso

import (
	"context"
	"errors"
	"net/netip"
	"sync"
	"time"

	"github.com/hashicorp/golang-lru/v2/simplelru"
	"golang.org/x/time/rate"

	"github.com/holdfastdb/holdfast/session"
)

const (
	// A visitor can cause rejectionBurst rejected token requests, and one more for each rejectionInterval.
	rejectionBurst    = 8
	rejectionInterval = time.Minute
	maxVisitors       = 10_000
	// Honest logins almost never have a bad code. More than badCodeBurst, and one more for each badCodeInterval, are an attack.
	badCodeBurst    = 3
	badCodeInterval = 10 * time.Minute
)

var errTooManyRejections = errors.New("the provider has rejected too many requests for this visitor")

// visitor is who causes a token request: a user with a refresh token, or a network with a code.
type visitor struct {
	user    string
	network netip.Addr
}

// rejections bounds the rejected token requests that visitors cause. Providers such as Authelia count them, and then respond to all
// requests of the node with 429. That would block logins, and earn a removed user the grace period.
type rejections struct {
	now func() time.Time

	mu         sync.Mutex
	visitors   *simplelru.LRU[visitor, *allowance]
	badCodes   *rate.Limiter
	attackedAt time.Time
}

type allowance struct {
	left    *rate.Limiter
	running int
}

func newRejections(now func() time.Time) *rejections {
	visitors, _ := simplelru.NewLRU[visitor, *allowance](maxVisitors, nil) // fails only without a size
	return &rejections{now: now, visitors: visitors, badCodes: rate.NewLimiter(rate.Every(badCodeInterval), badCodeBurst)}
}

// limit calls send, unless the visitor's allowance is used up. It waits while the visitor's running requests could use it up.
func (r *rejections) limit(ctx context.Context, who visitor, send func() (rejected bool)) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	a, known := r.visitors.Get(who)
	if !known {
		a = &allowance{left: rate.NewLimiter(rate.Every(rejectionInterval), rejectionBurst)}
		r.visitors.Add(who, a)
	}
	for a.running >= int(a.left.TokensAt(r.now())) {
		if a.running == 0 {
			return errTooManyRejections
		}
		if ctx.Err() != nil {
			return &session.Outage{Err: ctx.Err(), Unproven: true}
		}
		r.unlocked(func() { time.Sleep(10 * time.Millisecond) })
	}
	var rejected bool
	a.running++
	r.unlocked(func() { rejected = send() })
	a.running--
	if rejected {
		a.left.AllowN(r.now(), 1)
		if who.user == "" && !r.badCodes.AllowN(r.now(), 1) {
			r.attackedAt = r.now()
		}
	}
	return nil
}

func (r *rejections) unlocked(do func()) {
	r.mu.Unlock()
	defer r.mu.Lock()
	do()
}

// forgive restores the allowance of a user for whom the provider has just issued tokens.
func (r *rejections) forgive(user string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.visitors.Remove(visitor{user: user})
}

// wereProvoked reports whether visitors may have used up the provider's rate limit on purpose, which takes only enough networks.
func (r *rejections) wereProvoked() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.now().Sub(r.attackedAt) < session.ConfirmGrace
}
