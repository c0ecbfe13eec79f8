package service

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// evictionQueues selects the sessions to evict when a user at the session limit logs in.
// It is for users who have more sessions than one log entry can read. Reading them all
// takes a large part of a second, so the result is kept for the next logins.
type evictionQueues struct {
	mu     sync.Mutex
	queues map[format.Pool]*evictionQueue
}

// evictionQueue holds sessions of one pool, the least recently active first.
type evictionQueue struct {
	mu     sync.Mutex
	read   session.Time
	logout uint64 // identifies the last logout by an identity provider before the sessions were read
	queue  []evictionCandidate
}

type evictionCandidate struct {
	id     session.ID
	active session.Time
	rank   evictionRank
}

// evictionRank orders the sessions to evict, before their activity does.
type evictionRank uint8

const (
	rankEnded    evictionRank = iota // the session has ended, but is still in the table
	rankConfined                     // a confined session in the shared pool, which must not push out the others; see fsm/pool.go
	rankOther
)

const (
	// maxCandidates limits how many sessions a queue holds.
	maxCandidates = 4096
	// candidatesLifetime is how long a queue is valid. Then the user's sessions are read
	// again. If a client uses a session that is in the queue, that session is not
	// evicted.
	candidatesLifetime = time.Minute
	// rejectionLifetime replaces candidatesLifetime while many expired sessions are still
	// in the table. Expired sessions must be evicted before live ones, so the queue must
	// include those that have expired a moment ago. If the policy rejects logins at the
	// limit, rejectionLifetime is also the pause before an empty queue is filled again.
	rejectionLifetime = time.Second
	// maxEvictionQueues limits the number of pools whose queues are kept.
	maxEvictionQueues = 64
)

func (v *evictionQueues) of(pool format.Pool) *evictionQueue {
	v.mu.Lock()
	defer v.mu.Unlock()
	q := v.queues[pool]
	if q != nil {
		return q
	}
	if v.queues == nil {
		v.queues = make(map[format.Pool]*evictionQueue)
	}
	for other := range v.queues {
		if len(v.queues) < maxEvictionQueues {
			break
		}
		delete(v.queues, other)
	}
	q = &evictionQueue{}
	v.queues[pool] = q
	return q
}

// proposeEvicting commits a command that may create a session. "login" is the part of the body that describes that session.
func (s *Sessions) proposeEvicting(ctx context.Context, e format.Envelope, body format.CommandBody, login *format.CreateBody) (format.Reply, error) {
	p, err := s.propose(ctx, e, body)
	for p.Code == format.CodeChooseEvictions && ctx.Err() == nil {
		pool := format.Pool{User: login.UserID, Tenant: e.Actor.TenantID}
		if login.Evict, err = s.chooseEvictions(ctx, pool, e.Actor.Session, int(p.Count), p.Index); err != nil {
			return p, err
		}
		// The shared pool can be full of sessions that a key for sessions without a tenant must not evict.
		tooFew := pool.Tenant == session.NoTenant && !login.Reject && len(login.Evict) < int(p.Count)*len(session.ID{})
		if tooFew || len(login.Evict) == 0 && login.Reject {
			return p, session.AsOf(session.ErrSessionLimit, s.machine.IndexAt(p.Index))
		}
		p, err = s.propose(ctx, e, body)
	}
	return p, err
}

// chooseEvictions returns the ids of up to n sessions to evict so that the user can log
// in. It is called after the machine has rejected the login with format.CodeChooseEvictions, in
// the log entry with the given index. If the policy is to reject logins at the limit,
// chooseEvictions returns only sessions that have ended, because live ones must stay.
func (s *Sessions) chooseEvictions(ctx context.Context, pool format.Pool, replaced *session.Proof, n int, index uint64) (ids []byte, err error) {
	q := s.evictions.of(pool)
	q.mu.Lock()
	defer q.mu.Unlock()
	now, err := s.clock(ctx)
	if err != nil {
		return nil, err
	}
	many, err := s.machine.ManyOverdue(now)
	if err != nil {
		return nil, err
	}
	kept := candidatesLifetime
	if many {
		kept = rejectionLifetime
	}
	logout := s.machine.LastLogout()
	outdated := func() bool { return now.Sub(q.read) > kept || q.logout < logout }
	again := !s.cfg.Policy.RejectOverLimit || now.Sub(q.read) > rejectionLifetime || outdated()
	for len(ids) < n*len(session.ID{}) {
		if len(q.queue) == 0 || outdated() {
			if !again {
				break // the user has no other session to evict
			}
			again = false
			if q.queue, err = s.leastActive(ctx, pool, index); err != nil {
				return nil, err
			}
			q.read, q.logout = now, logout
			continue
		}
		next := q.queue[0]
		q.queue = q.queue[1:]
		rec, there, err := s.machine.Session(next.id)
		if err != nil {
			return nil, err
		}
		isReplaced := replaced != nil && replaced.ID == next.id // the machine doesn't count it
		if next.rank == rankEnded || there && rec.LastActiveAt == next.active && !isReplaced {
			ids = append(ids, next.id[:]...)
		}
	}
	return ids, nil
}

// leastActive reads all sessions of a user. It returns those of the pool by rank, and the least
// recently active ones first. With session.NoTenant, it reads the shared pool, but spares the sessions of tenants.
func (s *Sessions) leastActive(ctx context.Context, pool format.Pool, index uint64) ([]evictionCandidate, error) {
	now, err := s.waitReadable(ctx, session.Consistency{AtLeast: s.machine.IndexAt(index)})
	if err != nil {
		return nil, err
	}
	noTenant := pool.Tenant == session.NoTenant
	pool.Tenant = session.TenantOf(pool.Tenant)
	var all []evictionCandidate
	prefix := format.UserPrefix(pool.User)
	_, err = walk(ctx, s.machine, prefix, format.PrefixEnd(prefix), func(v *fsm.View, key, _ []byte) (bool, error) {
		id := format.TailComplement(key)
		rec, counted, err := v.CountedSession(id)
		if err != nil || !counted || rec.Pool() != pool {
			return err == nil, err
		}
		there := v.Ops.Apply(&rec, v.Applied)
		one := evictionCandidate{id: id, active: rec.LastActiveAt, rank: rankOther}
		switch {
		case !there || !rec.LiveAt(now):
			one.rank = rankEnded
		case noTenant && rec.TenantID == "": // the app's sessions from before and after its new key rank alike
		case noTenant && !rec.Confined:
			return true, nil
		case rec.Confined && !rec.Apart:
			one.rank = rankConfined
		}
		if one.rank == rankEnded || !s.cfg.Policy.RejectOverLimit && !rec.Impersonated() {
			all = append(all, one)
		}
		return true, nil
	})
	slices.SortFunc(all, func(a, b evictionCandidate) int {
		return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.active, b.active), slices.Compare(a.id[:], b.id[:]))
	})
	return slices.Clone(all[:min(len(all), maxCandidates)]), err
}
