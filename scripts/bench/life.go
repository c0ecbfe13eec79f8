package main

import (
	"context"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/holdfastdb/holdfast/internal/load"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/results"
)

const lifeRow = "life"

// A session's life is a login and a visit with evenly spaced requests. Half of the visits end with a logout, and the other
// sessions expire. Times are in the user's minutes, which last sizes.minute in a run.
const (
	visitMinutes     = 5
	retentionMinutes = 2 // of events, for the store that removes them
	visitRequests    = 52
	visitUpdates     = 2 // the other requests are reads
)

// The browser that makes every visit.
const (
	browserIP = "203.0.113.7"
	browser   = "Mozilla/5.0 (Windows NT 10.0; Win64; x64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0 Safari/537.36"
)

// visit is one user's stay. All of its requests go to one node: in scaled time they follow each other so closely that several
// nodes would record the same activity.
type visit struct {
	number  uint64
	sample  load.Sample
	token   string
	renewed time.Time // when a peer's client last renewed the TTL
	due     time.Time // of the current request

	// The row capacity also needs these.
	node  int    // that the visit uses until it fails
	index string // of the last write
	reads int
}

// visited is a store as an application uses it.
type visited interface {
	login(context.Context, *visit) error
	read(context.Context, *visit) error // also records activity, once a minute
	update(ctx context.Context, v *visit, step uint64) error
	logout(context.Context, *visit) error
}

// lifeStore is a store with b.some idle sessions, to which the visits add theirs.
type lifeStore struct {
	store
	visited
	kill  func()
	empty int64 // bytes on disk before the first session
}

// measureLives measures the cost of a session's whole life with each store, while as many sessions end as begin. The stores take
// turns, and each run starts with another one.
func (b *bench) measureLives(ctx context.Context) error {
	if !b.selected(lifeRow) {
		return nil
	}
	stores, err := b.startLifeStores(ctx)
	if err != nil {
		return err
	}
	for _, s := range stores {
		defer s.kill()
	}
	for run := range b.runs {
		for place := range stores {
			s := stores[(place+run)%len(stores)]
			life, err := b.live(ctx, s, uint64(run))
			if err != nil {
				return fmt.Errorf("%s of %s: %w", lifeRow, s.name, err)
			}
			life.Store, life.Run = s.name, run+1
			b.results.Lives = append(b.results.Lives, life)
			b.print(lifeRow, fmt.Sprintf("%-16s %s of CPU time", s.name, milliseconds(life.CPU)), fmt.Sprintf(
				"%.0f KB written, %.0f bytes on disk; %.0f logins per second",
				life.Written/1e3, life.Disk, life.PerSecond))
		}
	}
	return nil
}

func (b *bench) startLifeStores(ctx context.Context) (stores []lifeStore, err error) {
	add := func(s lifeStore, failure error) {
		stores, err = append(stores, s), errors.Join(err, failure)
	}
	add(b.startVisitedCluster(ctx, "Holdfast", b.bin))
	if b.against != "" {
		b.noteVersion(ctx, "other build", b.against, "version")
		add(b.startVisitedCluster(ctx, "other build", b.against))
	}
	if b.removal {
		add(b.startVisitedCluster(ctx, "removing events", b.bin, "--event-retention", max(retentionMinutes*b.minute, time.Second).String()))
	}
	for _, name := range b.peers {
		if peers[name].lives {
			add(b.startVisitedPeer(ctx, name))
		}
	}
	return stores, err
}

// lifeSample holds the counters of a store at one moment.
type lifeSample struct {
	cpu      time.Duration
	requests int64
	at       time.Time
	written  int64
}

func (c *crowd) sample() lifeSample {
	return lifeSample{cpuOf(c.store.pids), c.requests.Load(), time.Now(), bytesWritten(c.store.dirs[0])}
}

// live makes one run. The measurement begins once the first sessions have expired and lost their events, and lasts for one visit.
func (b *bench) live(ctx context.Context, s lifeStore, run uint64) (life results.Life, err error) {
	if err := readFiles(ctx, s.dirs...); err != nil {
		return life, err
	}
	syscall.Sync() // what earlier runs have left in the page cache must not count for this one
	users := crowd{store: s, steps: visitRequests, minute: b.minute, samples: load.NewSamples(run<<32, 0)}
	visiting, leave := context.WithCancelCause(ctx)
	defer leave(nil)
	users.running.Go(func() { users.arrive(visiting, leave, b.lives, run) })
	var samples [2]lifeSample
	for i, lasts := range []time.Duration{(visitMinutes+retentionMinutes)*b.minute + b.idle, visitMinutes * b.minute} {
		if harness.Pause(visiting, lasts) == nil {
			samples[i] = users.sample()
		}
	}
	err = context.Cause(visiting)
	leave(nil)
	users.running.Wait()
	if err != nil {
		return life, err
	}
	before, after := samples[0], samples[1]
	if after.requests == before.requests {
		return life, errors.New("no request ended during the measurement")
	}
	lives := float64(after.requests-before.requests) / (1 + visitRequests + .5)
	life = results.Life{
		PerSecond: math.Round(lives / after.at.Sub(before.at).Seconds()),
		CPU:       math.Round(float64((after.cpu - before.cpu).Microseconds()) / lives),
		Written:   math.Round(float64(after.written-before.written) / lives),
	}
	// The sessions that are left must not expire during the next store's run.
	if err := harness.Pause(ctx, b.idle+b.minute); err != nil {
		return life, err
	}
	if err := users.checkExpired(ctx); err != nil {
		return life, err
	}
	space, err := diskSpace(s.dirs...)
	life.Disk = math.Round(float64(space-s.empty) / float64(nodeCount*b.some))
	return life, err
}

// crowd is the users of one run.
type crowd struct {
	store   lifeStore
	steps   uint64 // a visit's requests between its login and its logout
	minute  time.Duration
	samples *load.Samples
	running sync.WaitGroup

	requests  atomic.Int64          // that have ended
	abandoned atomic.Pointer[visit] // the last one that ended without a logout
}

// arrive starts visits at random moments, however slow the store is, until ctx ends. The first failure ends the run.
func (c *crowd) arrive(ctx context.Context, fail context.CancelCauseFunc, perSecond float64, seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 0))
	due := time.Now()
	for number := uint64(0); harness.Pause(ctx, time.Until(due)) == nil; number++ {
		began := due
		c.running.Go(func() {
			if err := c.visit(ctx, &visit{number: number, sample: c.samples.At(number)}, began); err != nil {
				fail(err)
			}
		})
		due = due.Add(time.Duration(rng.ExpFloat64() / perSecond * float64(time.Second)))
	}
}

func (c *crowd) visit(ctx context.Context, v *visit, began time.Time) error {
	last, updateEvery := c.steps+1, c.steps/(visitUpdates+1)+1
	for step := range last + 1 {
		send := c.store.read
		switch {
		case step == 0:
			send = c.store.login
		case step == last && v.number%2 == 0:
			c.abandoned.Store(v)
			return nil
		case step == last:
			send = c.store.logout
		case step%updateEvery == 0:
			send = func(ctx context.Context, v *visit) error { return c.store.update(ctx, v, 1_000_000_000+step) }
		}
		v.due = began.Add(visitMinutes * c.minute * time.Duration(step) / time.Duration(last))
		if err := harness.Pause(ctx, time.Until(v.due)); err != nil {
			return err
		}
		if err := c.send(ctx, v, send); err != nil {
			return fmt.Errorf("request %d of a visit: %w", step, err)
		}
	}
	return nil
}

// send makes one request and counts it. It ignores the cancellation of ctx, because a canceled request would close a
// connection that the next run reuses.
func (c *crowd) send(ctx context.Context, v *visit, send func(context.Context, *visit) error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), load.DefaultTimeout)
	defer cancel()
	defer c.requests.Add(1)
	return send(ctx, v)
}

// checkExpired returns an error if the store still has a session whose idle timeout has passed. It would then have saved itself work.
func (c *crowd) checkExpired(ctx context.Context) error {
	if c.abandoned.Load() == nil {
		return errors.New("no visit has ended")
	}
	if err := c.store.read(ctx, c.abandoned.Load()); !errors.Is(err, errNotFound) {
		return fmt.Errorf("reading an expired session returned %v", err)
	}
	return nil
}

// metrics returns the values of metrics without labels.
func metrics(ctx context.Context, adminAddr string, names ...string) ([]float64, error) {
	page, err := download(ctx, adminAddr, "/metrics")
	if err != nil {
		return nil, err
	}
	values := make([]float64, len(names))
	for i, name := range names {
		_, text, _ := strings.Cut(string(page), "\n"+name+" ")
		if _, err := fmt.Sscan(text, &values[i]); err != nil {
			return nil, fmt.Errorf("the metrics of %s lack %s: %w", adminAddr, name, err)
		}
	}
	return values, nil
}
