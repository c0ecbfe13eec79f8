package request

import (
	"time"

	"github.com/holdfastdb/holdfast/api/limit"
	"github.com/holdfastdb/holdfast/session"
)

// rateLimits are the limits for each client address. They do not apply to requests with a service key. A nil limit
// allows everything.
type rateLimits struct {
	addresses *limit.Addresses // requests of every kind
	creates   *limit.Addresses // sessions created with a login JWT
	badTokens *limit.Addresses // invalid session tokens, login JWTs and keys
}

// limitName names a rate limit in the metrics.
type limitName string

const (
	limitRequests  limitName = "requests"
	limitLogins    limitName = "logins"
	limitBadTokens limitName = "bad_tokens"
	// limitKeyDownloads is that of auth.ErrDownloadLimit. Anyone can provoke its 503, so the alert about errors subtracts it.
	limitKeyDownloads limitName = "key_downloads"
)

// limitDetails has the detail of the problem document for each limit.
var limitDetails = map[limitName]string{
	limitRequests:  "too many requests from this address",
	limitLogins:    "too many logins from this address",
	limitBadTokens: "too many invalid tokens from this address",
}

// invalidTokens returns the limiter for invalid session tokens from the client's address, or nil for a caller with a
// service key.
//
// A token that this node knows to be valid is never limited. So if many users share an address, guesses by one of them
// do not lock out the others. Right after a login on another node, this node may not know the token yet. If the client
// sends Holdfast-Index, the node first waits until it has applied the login, so this token is not limited either.
func (c *Call) invalidTokens() session.InvalidTokenLimiter {
	if c.Caller.Credential == CredentialKey || c.node.limits.badTokens == nil {
		return nil
	}
	return func(invalid bool) error {
		if invalid {
			_, _ = c.node.limits.badTokens.Allow(c.Client.IP, c.Started)
			return nil
		}
		wait, ok := c.node.limits.badTokens.Left(c.Client.IP, c.Started)
		if ok {
			return nil
		}
		return c.limited(wait, limitBadTokens)
	}
}

// CountInvalid counts an invalid credential against the client's address, and returns an error (429) if the address has
// reached its limit.
func (c *Call) CountInvalid() error {
	limiter := c.invalidTokens()
	if err := limiter.Check(); err != nil {
		return err
	}
	limiter.Count()
	return nil
}

// CountLogin counts a login without a service key against the client's address. It returns an error if the limit is reached.
func (c *Call) CountLogin() error { return c.takeFromLimit(c.node.limits.creates, limitLogins) }

// takeFromLimit counts one request against a limit of the client's address. It returns an error if the limit is
// reached.
func (c *Call) takeFromLimit(from *limit.Addresses, by limitName) error {
	if from == nil {
		return nil
	}
	wait, ok := from.Allow(c.Client.IP, c.Started)
	if ok {
		return nil
	}
	return c.limited(wait, by)
}

func (c *Call) limited(wait time.Duration, by limitName) error {
	c.node.Limited.WithLabelValues(string(by)).Inc()
	wait = max(wait, time.Second)
	err := session.ErrRateLimited.With("%s: try again in %d s", limitDetails[by], inSeconds(wait))
	err.RetryAfter = wait
	return err
}

// rateBurst returns how many requests may arrive at once. It is generous because many users may share an address.
func rateBurst(perSecond float64) int { return max(1, int(10*perSecond)) }

func newLimit(perSecond float64, burst int) *limit.Addresses {
	if perSecond == 0 {
		return nil
	}
	return limit.NewAddresses(perSecond, burst)
}
