package simulate

import (
	"context"
	"errors"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/check"
	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
	"github.com/holdfastdb/holdfast/internal/testing/chaos/traffic"
	"github.com/holdfastdb/holdfast/storage"
)

// run is the simulation of one seed: a cluster, its clients and its faults.
type run struct {
	*world
	seed     uint64
	rng      *rand.Rand // only for choosing faults, so that the choice depends on the seed alone
	clients  *traffic.Traffic
	injected []history.Fault
	history  *history.History // set at the end of the run
	verdict  check.Judgement  // the judgement on the history
	lasted   time.Duration    // duration in simulated time
	stalls   []stall
}

// stall is a moment at which the cluster was still not healthy, although it had had enough time to recover.
type stall struct {
	at     time.Duration
	stacks []byte // of all goroutines
}

// minFaults is the minimum number of faults in a run. With more faults in each run, fewer clusters have to be started, but a
// failure is harder to analyse.
const minFaults = 40

// A run continues until the leader has changed minLeaderChanges times, because the random faults may spare it. It gives up
// after maxFaults.
const (
	minLeaderChanges = minFaults / 3
	maxFaults        = 3 * minFaults
)

// simulate makes one run. Errors of the cluster during the run are added to world.wrong.
func simulate(t *testing.T, seed uint64) (r *run) {
	dir := diskDir(t)
	synctest.Test(t, func(t *testing.T) {
		rng := rand.New(rand.NewPCG(seed, 0))
		size := 3
		if rng.IntN(4) == 0 {
			size = 5
		}
		r = &run{world: newWorld(dir, size, rand.New(rand.NewPCG(seed, 1))), seed: seed, rng: rng}
		if rng.IntN(2) == 0 {
			r.snapshotBytes, r.trailing = 4<<10, 10
		}
		if rand.New(rand.NewPCG(seed, 2)).IntN(2) == 0 {
			r.rewrites = 1
		}
		r.clients = traffic.New(transport{r.world}, r.record, seed)
		defer func() { r.lasted = r.record.Now() }()
		defer r.close()
		r.play()
	})
	r.history = r.record.History()
	return r
}

// play starts the nodes and runs the clients and faults. At the end it reads every session and item once more.
func (r *run) play() {
	var starts sync.WaitGroup
	for _, n := range r.nodes {
		starts.Go(n.start)
	}
	starts.Wait()
	listening, hangUp := context.WithCancel(context.Background())
	defer hangUp()
	var followers sync.WaitGroup
	for i := range uint8(2) {
		followers.Go(func() { r.follow(listening, i) })
	}
	ctx, stop := context.WithCancel(context.Background())
	defer stop()
	var loads sync.WaitGroup
	for _, l := range r.loads() {
		loads.Go(func() { r.clients.Run(ctx, l) })
	}
	anyNode := traffic.Way{Name: "a direct call", Do: func(ctx context.Context, request traffic.Request) (traffic.Response, int) {
		node := r.newRandom().IntN(r.size)
		return transport{r.world}.Do(ctx, node, request), node
	}}
	loads.Go(func() { r.clients.Visit(ctx, anyNode, 60, r.policy.TouchInterval) })
	if r.await(20*time.Second, func() bool { return r.ledger.serving().term > 0 }) {
		for needsFaults(len(r.injected), r.failovers()) && r.injectFault() {
		}
	} else {
		r.fail("no cluster was formed within 20 s")
	}
	stop()
	loads.Wait()
	r.settle()
	hangUp()
	followers.Wait()
}

func needsFaults(injected, leaderChanges int) bool {
	return injected < minFaults || leaderChanges < minLeaderChanges && injected < maxFaults
}

func TestNeedsFaults_UntilEnoughLeaderChanges(t *testing.T) {
	for counts, want := range map[[2]int]bool{{39, 20}: true, {40, 12}: true, {40, 13}: false, {120, 12}: false} {
		if got := needsFaults(counts[0], counts[1]); got != want {
			t.Errorf("after %d faults and %d leader changes: got %v, want %v", counts[0], counts[1], got, want)
		}
	}
}

// loads describes the clients: a few for each profile of package traffic. A client that uses items or the Redis port
// sends fewer requests than the others.
func (r *run) loads() []traffic.Load {
	var loads []traffic.Load
	for _, p := range traffic.Profiles() {
		if p == traffic.Tokens {
			continue // JWTs exist only in the HTTP interface
		}
		l := traffic.Load{Profile: p, Clients: 2, Rate: 7.5, Timeout: 6 * time.Second}
		if l.Profile == traffic.Items || l.Profile == traffic.Values {
			l.Clients, l.Rate = 3, 4
		}
		loads = append(loads, l)
	}
	return loads
}

// judge returns the errors of the run. It is also an error if there were too few responses, changes of the leader or faults.
func (r *run) judge() []string {
	r.verdict = check.Judge(r.history, check.Demands{Responses: 500, LeaderChanges: minLeaderChanges, Faults: minFaults})
	wrong := slices.Clone(r.wrong)
	if err := r.verdict.Err(); err != nil {
		wrong = append(wrong, err.Error())
	}
	return wrong
}

// settle checks the cluster after the clients have ended. It reads every session and item once more, compares the nodes'
// states, and checks their data on disk.
func (r *run) settle() {
	ctx, cancel := r.within(time.Minute)
	defer cancel()
	if err := r.clients.Settle(ctx); err != nil {
		r.fail("%v", err)
	}
	if !r.await(recoveryTimeout, r.agreed) {
		r.fail("the nodes' states still differ %s after the last write", recoveryTimeout)
	}
	for _, n := range r.nodes {
		l := n.running()
		if l == nil {
			r.fail("%s does not run at the end", n.id)
			continue
		}
		if err := errors.Join(l.machine.Flush(0, 0), l.machine.Scrub(ctx, storage.Full)); err != nil {
			r.fail("%s: the data on disk are corrupt: %v", n.id, err)
		}
	}
}

// agreed reports whether all nodes have applied the same entries and have the same state.
func (r *run) agreed() bool {
	var index, hash uint64
	for i, n := range r.nodes {
		l := n.running()
		if l == nil {
			return false
		}
		at, state := l.machine.Hash()
		if i > 0 && (at != index || state != hash) {
			return false
		}
		index, hash = at, state
	}
	return true
}
