package config

import (
	"cmp"
	"errors"
	"time"

	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/session/duration"
)

// Values of --redis-consistency: whether a read includes every write that was acknowledged before.
const (
	RedisStrong = "strong"
	RedisLocal  = "local"
)

const (
	defaultRedisExpireSlack = time.Minute
	// maxRedisExpireSlack is the shortest remaining life of a session that gets the additional time.
	maxRedisExpireSlack = 10 * time.Minute
)

func (c *Config) redisFlags(f *settings.Flags) {
	f.StringVar(&c.RedisAddr, "redis-addr", "", "HOST:PORT to listen on for Redis clients; off by default; with tls-cert, clients must use TLS (rediss://)")
	f.StringVar(&c.RedisAdvertiseAddr, "redis-advertise-addr", "", "HOST:PORT at which Sentinel clients reach this node; default: redis-addr, with any missing host taken from advertise-addr")
	f.WordVar(&c.RedisConsistency, "redis-consistency", RedisStrong, "reads on the Redis port: strong (they include every acknowledged write) or local (faster, from this node's copy); the same on all nodes")
	f.NamesVar(&c.RedisFinalDelete, "redis-final-delete", nil, "key patterns, such as sess:*; once a matching key is deleted, writes to it are ignored until it would have expired, so a slow request can't undo a logout; default: the sessions of connect-redis, Django's cache engine, Rails, and scs; those of Flask-Session, PHP, Symfony, and Laravel are protected with any pattern; none turns it all off; the same on all nodes")
	f.DurationVar(&c.RedisExpireSlack, "redis-expire-slack", defaultRedisExpireSlack, "extra lifetime for a session that is renewed for ten minutes or more, so that most renewals need no write; applies to PHP's sessions and to keys with final deletes; 0 to 10m; the same on all nodes")
	f.IntVar(&c.RedisMaxConns, "redis-max-conns", 8192, "maximum open Redis connections")
}

func (c Config) validateRedis() error {
	return errors.Join(
		settings.Check(c.RedisAddr == "" || isHostPort(c.RedisAddr), "redis-addr %q: must be HOST:PORT", c.RedisAddr),
		settings.Check(c.RedisAdvertiseAddr == "" || IsReachable(c.RedisAdvertiseAddr), "redis-advertise-addr %q: must be HOST:PORT, with a host and a port at which clients can connect", c.RedisAdvertiseAddr),
		settings.Check(c.RedisExpireSlack >= 0 && c.RedisExpireSlack <= maxRedisExpireSlack, "redis-expire-slack %s: must be between 0 and 10m", duration.Format(c.RedisExpireSlack)),
		settings.Check(c.RedisMaxConns >= 1, "redis-max-conns %d: must be at least 1", c.RedisMaxConns),
		settings.OneOf("redis-consistency", c.RedisConsistency, RedisStrong, RedisLocal),
	)
}

// RedisNodeAddr returns the address of this node's Redis port for clients. It may lack a host.
func (c Config) RedisNodeAddr() string {
	if c.RedisAddr == "" {
		return ""
	}
	return cmp.Or(c.RedisAdvertiseAddr, c.Reachable(c.RedisAddr))
}
