package redis

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfastdb/holdfast/api/budget"
	"github.com/holdfastdb/holdfast/session/duration"
)

const (
	defaultMaxConnections = 8192
	defaultTimeout        = 5 * time.Second
)

// Config configures a Server. A count or duration of zero selects the default, except for ExpireSlack.
type Config struct {
	Store       Store
	Credentials Credentials
	// Budget bounds the memory of commands. The node's other ports share it; nil gives this one its own.
	Budget *budget.Budget
	// TLS requires every connection to use TLS; nil serves plain TCP.
	TLS *tls.Config
	// TLSOptional also accepts connections without TLS.
	TLSOptional bool
	// NodeAddr is the address ("host:port") under which clients reach this port. The host may be empty or 0.0.0.0 if it is not known.
	NodeAddr string
	// Ready reports whether this node can serve reads (default: always). SENTINEL needs it while no master is known.
	Ready func() bool
	// Stale reports whether this node has been without a leader for longer than an election takes (default: never). It then sends
	// clients away. It's called for every command.
	Stale func() bool
	// OnRejected is called when an authenticated client sends something that Holdfast doesn't support. It may be nil.
	OnRejected func(Rejection)
	// LeaderResponds waits until the leader, or the next one, responds to this node, and reports whether it did before the context
	// ended (default: always).
	LeaderResponds func(context.Context) bool
	// Replicas returns how many other nodes have stored every acknowledged write: in a cluster of three it is 1, because a
	// write is acknowledged once two nodes have it. WAIT responds with it.
	Replicas func() int
	// ClockGap returns how far the store's clock is ahead of the true time, in which clients state absolute expiries (default: 0).
	ClockGap func() time.Duration
	// Local serves reads from this node's copy, without asking the leader whether it is up to date. They include the writes
	// that this node has acknowledged.
	Local bool
	// FinalDelete are glob patterns of keys. Once DEL or UNLINK has deleted such a key, SET does not create it again.
	// The default is the session keys of known frameworks, and the single word "none" means no key.
	FinalDelete []string
	// ExpireSlack is added to the expiry of a session when a client renews it, so that the next renewals cost no write.
	// Sessions are the keys with final deletes, and PHP's. 0 disables it.
	ExpireSlack time.Duration
	// MaxConnections limits the open connections (default 8192).
	MaxConnections int
	// Timeout limits the time for which a command waits, for example while there is no leader (default 5s).
	Timeout time.Duration
	// Version is the version of Holdfast that INFO shows.
	Version string
	Logger  *slog.Logger          // nil discards the log
	Metrics prometheus.Registerer // nil does not publish them
}

// Validate returns all faults of the configuration at once.
func (c Config) Validate() error {
	var faults []error
	fault := func(format string, args ...any) { faults = append(faults, fmt.Errorf(format, args...)) }
	if c.Store == nil || c.Credentials == nil {
		fault("redis: store and credentials must not be nil")
	}
	if c.ExpireSlack < 0 {
		fault("redis-expire-slack: %s is negative", duration.Format(c.ExpireSlack))
	}
	if c.MaxConnections < 0 {
		fault("redis-max-conns: %d is negative", c.MaxConnections)
	}
	if c.Timeout < 0 {
		fault("redis-timeout: %s is negative", duration.Format(c.Timeout))
	}
	return errors.Join(faults...)
}

func (c *Config) setDefaults() {
	if c.Budget == nil {
		c.Budget = budget.New()
	}
	if c.Ready == nil {
		c.Ready = func() bool { return true }
	}
	if c.Stale == nil {
		c.Stale = func() bool { return false }
	}
	if c.OnRejected == nil {
		c.OnRejected = func(Rejection) {}
	}
	if c.LeaderResponds == nil {
		c.LeaderResponds = func(context.Context) bool { return true }
	}
	if c.Replicas == nil {
		c.Replicas = func() int { return 0 }
	}
	if c.ClockGap == nil {
		c.ClockGap = func() time.Duration { return 0 }
	}
	if c.MaxConnections == 0 {
		c.MaxConnections = defaultMaxConnections
	}
	if c.Timeout == 0 {
		c.Timeout = defaultTimeout
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
	if c.Metrics == nil {
		c.Metrics = prometheus.NewRegistry()
	}
}
