package cluster

import (
	"context"
	"errors"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
)

const (
	// freshnessInterval is how often a node asks for a proof that it is up to date, if no
	// request waits for one.
	freshnessInterval = 250 * time.Millisecond
	// maxFreshnessWaiters bounds the requests that wait until a node has a new proof that it
	// is up to date.
	maxFreshnessWaiters = 1024
	// minGap is the time between two proofs that a node reports as a gap.
	minGap = 2 * time.Second

	// A node asks for one proof at a time, so that many requests share it. If the leader takes
	// distantLeader or longer, it is probably in another region. A request would then wait for
	// the previous proof and its own, so the node asks again askPause after the last question.
	// It has at most maxAsking questions without a response.
	distantLeader = 20 * time.Millisecond
	askPause      = 5 * time.Millisecond
	maxAsking     = 64
)

// provenFresh is the leader's proof that this node is up to date. The node has applied the
// index in the proof. So its state contains everything that was acknowledged before it
// asked for the proof.
type provenFresh struct {
	proof
	sent time.Time // when this node asked for the proof, by its monotonic clock
}

// now returns an upper bound of the log's clock: the clock's time in the proof, plus the
// time since this node asked for the proof. The result is rounded up, so that no node
// serves a session that expired less than a millisecond ago.
func (f *provenFresh) now(age time.Duration) int64 {
	return f.clock + int64((age+time.Millisecond-1)/time.Millisecond)
}

// freshness checks that this node has applied everything that was acknowledged, and decides
// whether it may serve reads. On the leader it also proves to the other nodes that they
// are up to date.
type freshness struct {
	*core
	keys *keyRotation
	// introduced is set once this node has compared its history and its cluster keys with those of a leader.
	introduced atomic.Bool
	proofs     *sharedResult[*provenFresh] // the leader's responses to this node
	rounds     *sharedResult[proof]        // this node's checks that it still leads
	// lastProof is the last proof that this node is up to date, or nil before the first one.
	// raft.LastContact proves less: heartbeats carry no commit index, and a node also updates
	// LastContact when it grants a vote.
	lastProof atomic.Pointer[provenFresh]
	// confirming contains the voters that have not yet told this leader whether it still leads.
	// Until they respond, they are not asked again. So a voter that hangs costs only one
	// goroutine.
	confirming sync.Map
	// roundTaken lets tests pause the leader: it is called while the leader checks that it still
	// leads, before it asks the voters.
	roundTaken atomic.Pointer[func()]
	// trip is how long the leader took for its last response, in nanoseconds.
	trip atomic.Int64
	// leaderLast is the leader's last log index in that response.
	leaderLast atomic.Uint64
	// asking is the number of questions to a distant leader that have no response yet.
	asking atomic.Int32
	// clockGap is this leader's last measurement of Node.ClockGap, in milliseconds.
	clockGap atomic.Int64
	// freshSince is the time since which this node has been up to date.
	freshSince atomic.Pointer[time.Time]
	// endedGap is the last gap between two proofs, or the one before the first proof.
	endedGap atomic.Pointer[clusterstatus.Gap]
}

// runFreshness keeps asking the leader whether this node is up to date, until the node
// closes.
func (fr *freshness) runFreshness() {
	tick := time.NewTicker(fr.cfg.scaled(freshnessInterval))
	defer tick.Stop()
	for fr.ctx.Err() == nil {
		select {
		case <-fr.ctx.Done():
			return
		case <-fr.proofs.wake:
		case <-tick.C:
		}
		q := fr.proofs.take()
		if fr.asking.Load() == maxAsking || fr.trip.Load() < int64(distantLeader) || fr.pauses.open.Load() {
			fr.provideProof(q)
			continue
		}
		fr.asking.Add(1)
		fr.tasks.Go(func() {
			defer fr.asking.Add(-1)
			fr.provideProof(q)
		})
		_ = pause(fr.ctx, fr.ctx, askPause)
	}
}

// provideProof asks the leader until it has a proof, and gives it to all requests that wait for it.
func (fr *freshness) provideProof(q *waitingRequests[*provenFresh]) {
	for {
		sameLeader := fr.untilLeaderChanges()
		response, err := fr.fetchProof()
		if err == nil {
			fr.noteFresh(response)
			q.finish(response, nil)
			return
		}
		if pause(fr.ctx, sameLeader, retryPause) != nil {
			return
		}
	}
}

// fetchProof asks the leader for a proof that this node is up to date, and waits until the node
// has applied the index in the proof.
func (fr *freshness) fetchProof() (*provenFresh, error) {
	sent := time.Now()
	ctx, cancel := context.WithTimeout(fr.untilLeaderChanges(), fr.cfg.scaled(time.Second))
	defer cancel()
	p, err := fr.askLeader(ctx)
	if err != nil {
		fr.pauses.begin(sent)
		return nil, err
	}
	fr.trip.Store(int64(time.Since(sent)))
	fr.leaderLast.Store(p.last)
	fr.pauses.end()
	// The index is committed, so its entry will arrive even if the leader changes. Do not
	// limit the number of waiters here. Otherwise many requests that wait for an index
	// could prevent this node from proving that it is up to date.
	if err := fr.mark.waitWithLimit(fr.ctx, p.index, math.MaxInt); err != nil {
		return nil, err
	}
	return &provenFresh{proof: p, sent: sent}, nil
}

func (fr *freshness) askLeader(ctx context.Context) (proof, error) {
	if fr.leading() {
		return fr.rounds.join(ctx)
	}
	leader, ok := fr.leader()
	if !ok || leader == fr.cfg.NodeID {
		return proof{}, errNotConfirmed
	}
	if !fr.introduced.Load() {
		r, err := fr.reportOf(ctx, leader)
		if err == nil {
			err = fr.compareHistory(r)
		}
		if err != nil {
			return proof{}, err
		}
		fr.keys.learnRemoved(r.RemovedKeys)
		fr.introduced.Store(true)
	}
	return fr.callAsk(ctx, leader, fr.freshAge())
}

// noteFresh stores a proof, and the time since which this node has been up to date.
func (fr *freshness) noteFresh(response *provenFresh) {
	fr.clock.advance(response.clock)
	fr.limitClockLead(response)
	before := fr.lastProof.Swap(response)
	if before == nil || response.sent.Sub(before.sent) > fr.cfg.MaxStaleness {
		fr.freshSince.Store(&response.sent)
	}
	if before == nil {
		fr.endedGap.Store(&clusterstatus.Gap{Until: response.clock})
	} else if gap := response.sent.Sub(before.sent); gap >= fr.cfg.scaled(minGap) {
		fr.endedGap.Store(&clusterstatus.Gap{From: response.clock - gap.Milliseconds(), Until: response.clock})
	}
}

// lastGap returns the last time without a proof, which may still last. Unlike heartbeats, proofs need a majority, and
// can't wait in the buffers of a frozen process.
func (fr *freshness) lastGap() *clusterstatus.Gap {
	switch f := fr.lastProof.Load(); {
	case f == nil:
		return &clusterstatus.Gap{}
	case time.Since(f.sent) >= fr.cfg.scaled(minGap):
		return &clusterstatus.Gap{From: f.clock}
	}
	return fr.endedGap.Load()
}

// lag returns how many entries of the leader's log this node has not applied. That's a lower
// bound, because a node doesn't ask the leader again while it catches up.
func (fr *freshness) lag() float64 {
	r := fr.raft.Load()
	if r == nil {
		return 0
	}
	last := max(fr.leaderLast.Load(), r.CommitIndex())
	return max(0, float64(last)-float64(fr.mark.applied()))
}

// indexWait is how long a read waits for an index that this node has not applied. After
// that, the node asks the leader whether its log reaches that index.
const indexWait = 50 * time.Millisecond

// read implements Node.Read.
func (fr *freshness) read(ctx context.Context, atLeast uint64, strong bool) (now int64, err error) {
	if fr.ctx.Err() != nil {
		return 0, fr.closedError()
	}
	if !strong && fr.mark.applied() >= atLeast {
		if now, ok := fr.timeIfFresh(); ok {
			return now, nil
		}
	}
	ctx, cancel := fr.withOutageDeadline(ctx)
	defer cancel()
	ctx, end := fr.traced(ctx, readSpan(strong, atLeast))
	defer func() { end(err) }()
	if !strong && fr.awaitIndex(ctx, atLeast) {
		if now, ok := fr.timeIfFresh(); ok {
			return now, nil
		}
	}
	return fr.readBarrier(ctx, atLeast, strong)
}

// timeIfFresh reports whether this node's last proof that it is up to date is recent enough to
// serve a read at once. If so, it also returns an upper bound of the log's clock. It takes
// no lock.
func (fr *freshness) timeIfFresh() (now int64, ok bool) {
	f := fr.lastProof.Load()
	if f == nil {
		return 0, false
	}
	age := time.Since(f.sent)
	if age > fr.cfg.MaxStaleness {
		return 0, false
	}
	return fr.bound(f, age), true
}

// bound returns an upper bound of the log's clock: usually the one from the proof. If the
// leader has moved the clock forward since it sent the proof, that bound is too low. This
// node then learns the new time from the next log entry, and bound returns that time.
func (fr *freshness) bound(f *provenFresh, age time.Duration) int64 {
	return max(f.now(age), fr.clock.now())
}

// awaitIndex waits up to indexWait until this node has applied the index atLeast, and
// reports whether it has. It asks the leader, which then tells this node at once how far the log is
// committed. The response itself takes longer if the leader is in another region.
func (fr *freshness) awaitIndex(ctx context.Context, atLeast uint64) bool {
	if _, ok := fr.timeIfFresh(); !ok {
		return false
	}
	fr.proofs.request()
	ctx, cancel := context.WithTimeout(ctx, fr.cfg.scaled(indexWait))
	defer cancel()
	return fr.mark.wait(ctx, atLeast) == nil
}

func (fr *freshness) readBarrier(ctx context.Context, atLeast uint64, strong bool) (int64, error) {
	f, err := fr.proofs.join(ctx)
	if err != nil {
		return 0, fr.readError(err, strong)
	}
	// Do not wait for an index beyond the end of the leader's log. The client may have got it
	// from another cluster.
	if atLeast <= f.last {
		if err := fr.mark.wait(ctx, atLeast); err != nil {
			return 0, fr.readError(err, strong)
		}
	}
	return fr.bound(f, time.Since(f.sent)), nil
}

func (fr *freshness) readError(err error, strong bool) error {
	if _, ok := errors.AsType[*Error](err); ok {
		return err
	}
	if fr.ctx.Err() != nil {
		return fr.closedError()
	}
	if _, ok := fr.leader(); !ok && strong {
		return ErrNoLeader.because(err)
	}
	return ErrStale.because(err)
}

// freshAge implements Node.FreshAge.
func (fr *freshness) freshAge() time.Duration {
	f := fr.lastProof.Load()
	if f == nil {
		return math.MaxInt64
	}
	return time.Since(f.sent)
}

// now implements Node.Now.
func (fr *freshness) now() int64 {
	f := fr.lastProof.Load()
	if f == nil {
		return 0
	}
	return fr.bound(f, time.Since(f.sent))
}

// sharedResult lets many requests share a response. A request always waits for the next response,
// because the one in progress may depend on an index that was read before the request. One
// goroutine responds: it receives from the channel "wake" and calls the method "take".
type sharedResult[T any] struct {
	wake chan struct{}

	mu      sync.Mutex
	next    *waitingRequests[T] // the next response is for these; nil if there are none
	waiting int                 // the number of requests that have no response yet
}

// waitingRequests are requests that get the same response.
type waitingRequests[T any] struct {
	done     chan struct{}
	response T
	err      error
}

func newSharedResult[T any]() *sharedResult[T] {
	return &sharedResult[T]{wake: make(chan struct{}, 1)}
}

// join waits for the next response. The error is ErrOverloaded if too many requests wait.
func (s *sharedResult[T]) join(ctx context.Context) (response T, err error) {
	s.mu.Lock()
	if s.waiting >= maxFreshnessWaiters {
		s.mu.Unlock()
		return response, ErrOverloaded
	}
	s.waiting++
	if s.next == nil {
		s.next = &waitingRequests[T]{done: make(chan struct{})}
	}
	joined := s.next
	s.request()
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		s.waiting--
		s.mu.Unlock()
	}()
	select {
	case <-joined.done:
		return joined.response, joined.err
	case <-ctx.Done():
		return response, ctx.Err()
	}
}

// request asks for a response without waiting for it.
func (s *sharedResult[T]) request() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// take returns the requests that wait for the next response, or nil if there are none.
func (s *sharedResult[T]) take() *waitingRequests[T] {
	s.mu.Lock()
	defer s.mu.Unlock()
	taken := s.next
	s.next = nil
	return taken
}

// finish gives the requests their response. It does nothing if w is nil.
func (w *waitingRequests[T]) finish(response T, err error) {
	if w != nil {
		w.response, w.err = response, err
		close(w.done)
	}
}
