package node

import (
	"context"
	"errors"
	"net"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/api/redis"
	"github.com/holdfastdb/holdfast/server/config"
	"github.com/holdfastdb/holdfast/server/health"
	"github.com/holdfastdb/holdfast/service/figures"
	"github.com/holdfastdb/holdfast/session"
)

func (s *Server) openRedis() (err error) {
	if s.cfg.RedisAddr == "" {
		return nil
	}
	s.redis, err = redis.New(redis.Config{
		Store: countedValues{s.features.Items, s.requests}, Credentials: s.redisGrant, TLS: s.credentials.TLS(), TLSOptional: s.cfg.TLSOptional,
		NodeAddr: s.cfg.RedisNodeAddr(), Ready: func() bool { return s.node.Ready() == nil }, LeaderResponds: s.leaderResponds, Replicas: s.replicas,
		Stale: s.isCutOff(time.Now()), OnRejected: func(r redis.Rejection) { s.notices.rejected.add(s.log, r, time.Now()) },
		Local: s.cfg.RedisConsistency == config.RedisLocal, FinalDelete: s.cfg.RedisFinalDelete, ExpireSlack: s.cfg.RedisExpireSlack,
		MaxConnections: s.cfg.RedisMaxConns, Timeout: s.cfg.RequestTimeout, ClockGap: s.node.ClockGap, Budget: s.budget,
		Version: s.cfg.Version, Logger: s.log.With("component", "redis"), Metrics: s.registry,
	})
	s.ports = append(s.ports, port{flag: "redis-addr", addr: s.cfg.RedisAddr, server: s.redis})
	return err
}

// longElection is more than an ordinary election takes.
const longElection = 5 * time.Second

// isCutOff returns a function that reports whether this node is stale, and has been without a leader for longer than an election.
func (s *Server) isCutOff(started time.Time) func() bool {
	limit := max(s.cfg.MaxStaleness, longElection)
	return func() bool { return s.node.FreshAge() > limit && time.Since(started) > limit }
}

// redisFindings says why Sentinel clients can't use the address that this node announces.
func (s *Server) redisFindings() (found []health.Finding) {
	const remedy = "set --redis-advertise-addr to an address that leads only to this node, and that its certificate names; only Sentinel clients use it"
	own := s.redisPorts.own.Addr
	if own == "" {
		return nil
	}
	if _, others := s.redisPorts.find("", s.node.MemberIDs()); slices.Contains(others, own) {
		found = append(found, health.Warning("redis", remedy, "another node announces the same Redis address, %s, so Sentinel clients may never reach the leader", own))
	}
	if host, _, _ := net.SplitHostPort(own); !s.credentials.Covers(host) {
		found = append(found, health.Warning("redis", remedy, "its certificate lacks %s, the name that Sentinel clients get", host))
	}
	return found
}

func (s *Server) leaderResponds(ctx context.Context) bool {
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
	v.requests.Observe(false, time.Since(began), outcomeOf(err))
	return read, err
}

func (v countedValues) ChangeValues(ctx context.Context, c session.ChangeValues) ([]session.ValueResult, error) {
	began := time.Now()
	results, err := v.Store.ChangeValues(ctx, c)
	v.requests.Observe(true, time.Since(began), outcomeOf(err))
	return results, err
}

func outcomeOf(err error) figures.Outcome {
	switch {
	case errors.Is(err, session.ErrInvalidRequest), errors.Is(err, session.ErrPayloadTooLarge):
		return figures.Rejected
	case err != nil:
		return figures.Failed
	}
	return figures.Succeeded
}

// redisGrant implements redis.Credentials.
func (s *Server) redisGrant(password string) (redis.Grant, bool) {
	keys := s.credentials.Keys
	key, ok := keys.FindRedis(password)
	return redis.Grant{Namespaces: key.Namespaces, NoFlush: key.NoFlush, Credential: keys.Credential(key), NoteUse: func() { keys.NoteUse(key) }}, ok
}

// closeRevoked closes the connections to the Redis port whose keys are no longer valid.
func (s *Server) closeRevoked() {
	if s.redis != nil {
		s.redis.CloseRevoked()
	}
}
