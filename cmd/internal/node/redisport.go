package node

import (
	"context"
	"errors"
	"time"

	"github.com/holdfastdb/holdfast/api/figures"
	"github.com/holdfastdb/holdfast/api/redis"
	"github.com/holdfastdb/holdfast/cmd/internal/settings"
	"github.com/holdfastdb/holdfast/session"
)

// Values of --redis-consistency: whether a read includes every write that was acknowledged before.
const (
	redisStrong = "strong"
	redisLocal  = "local"
)

const (
	defaultRedisExpireSlack = time.Minute
	// maxRedisExpireSlack is the shortest remaining life of a key that gets the additional time.
	maxRedisExpireSlack = 10 * time.Minute
)

func (c *Config) redisFlags(f *settings.Flags) {
	f.StringVar(&c.RedisAddr, "redis-addr", "", "HOST:PORT to listen on for Redis clients; off by default; with tls-cert, clients must use TLS (rediss://)")
	f.StringVar(&c.RedisAdvertiseAddr, "redis-advertise-addr", "", "HOST:PORT at which Sentinel clients reach this node; default: redis-addr, with any missing host taken from advertise-addr")
	f.WordVar(&c.RedisConsistency, "redis-consistency", redisStrong, "reads on the Redis port: strong (they include every acknowledged write) or local (faster, from this node's copy); the same on all nodes")
	f.NamesVar(&c.RedisFinalDelete, "redis-final-delete", nil, "key patterns, such as sess:*; once a matching key is deleted, writes to it are ignored until it would have expired, so a slow request can't undo a logout; the same on all nodes")
	f.DurationVar(&c.RedisExpireSlack, "redis-expire-slack", defaultRedisExpireSlack, "extra lifetime for keys with a TTL of ten minutes or more, so that most EXPIRE commands need no write; 0 to 10m; the same on all nodes")
	f.IntVar(&c.RedisMaxConns, "redis-max-conns", 8192, "maximum open Redis connections")
}

func (c Config) validateRedis() error {
	return errors.Join(
		settings.Check(c.RedisAddr == "" || isHostPort(c.RedisAddr), "redis-addr %q: must be HOST:PORT", c.RedisAddr),
		settings.Check(c.RedisAdvertiseAddr == "" || isReachable(c.RedisAdvertiseAddr), "redis-advertise-addr %q: must be HOST:PORT, with a host and a port at which clients can connect", c.RedisAdvertiseAddr),
		settings.Check(c.RedisExpireSlack >= 0 && c.RedisExpireSlack <= maxRedisExpireSlack, "redis-expire-slack %s: must be between 0 and 10m", c.RedisExpireSlack),
		settings.Check(c.RedisMaxConns >= 1, "redis-max-conns %d: must be at least 1", c.RedisMaxConns),
		settings.OneOf("redis-consistency", c.RedisConsistency, redisStrong, redisLocal),
	)
}

func (s *Server) openRedis() (err error) {
	if s.cfg.RedisAddr == "" {
		return nil
	}
	s.redis, err = redis.New(redis.Config{
		Store: countedValues{s.sessions, s.requests}, Credentials: s.redisGrant, TLS: s.credentials.tls(),
		NodeAddr: s.cfg.redisNodeAddr(), Ready: func() bool { return s.node.Ready() == nil }, LeaderAnswers: s.leaderAnswers, Replicas: s.replicas,
		Local: s.cfg.RedisConsistency == redisLocal, FinalDelete: s.cfg.RedisFinalDelete, ExpireSlack: s.cfg.RedisExpireSlack,
		MaxConnections: s.cfg.RedisMaxConns, Timeout: s.cfg.RequestTimeout,
		Version: s.cfg.Version, Logger: s.log.With("component", "redis"), Metrics: s.registry,
	})
	s.ports = append(s.ports, port{flag: "redis-addr", addr: s.cfg.RedisAddr, server: s.redis})
	return err
}

func (s *Server) leaderAnswers(ctx context.Context) bool {
	_, err := s.node.Read(ctx, 0, true)
	return err == nil
}

// replicas returns the number of other nodes that are certain to have a write once it is acknowledged: those of a majority.
func (s *Server) replicas() int { return s.node.Voters() / 2 }

// countedValues counts the requests of the Redis port for the console's charts. Commands that a client sends together are one
// request.
type countedValues struct {
	redis.Store
	requests *figures.Requests
}

func (v countedValues) ReadValues(ctx context.Context, r session.ReadValues) (session.ValuesRead, error) {
	began := time.Now()
	read, err := v.Store.ReadValues(ctx, r)
	v.requests.Observe(false, time.Since(began), failed(err))
	return read, err
}

func (v countedValues) ChangeValues(ctx context.Context, c session.ChangeValues) ([]session.ValueResult, error) {
	began := time.Now()
	results, err := v.Store.ChangeValues(ctx, c)
	v.requests.Observe(true, time.Since(began), failed(err))
	return results, err
}

// failed reports whether an error is not the client's fault.
func failed(err error) bool {
	return err != nil && !errors.Is(err, session.ErrInvalidRequest) && !errors.Is(err, session.ErrPayloadTooLarge)
}

// redisGrant implements redis.Credentials.
func (s *Server) redisGrant(password string) (redis.Grant, bool) {
	keys := s.credentials.keys
	key, ok := keys.FindRedis(password)
	return redis.Grant{Namespaces: key.Namespaces, NoFlush: key.NoFlush, Credential: keys.Credential(key), NoteUse: func() { keys.NoteUse(key) }}, ok
}
