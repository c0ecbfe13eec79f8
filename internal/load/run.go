package load

import (
	"context"
	"math/rand/v2"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

const progressInterval = 200 * time.Millisecond

// run holds the state that all clients of one call of Run share.
type run struct {
	options  Options
	start    time.Time
	stopped  atomic.Bool   // set when clients must not begin new requests
	stopping chan struct{} // closed when stopped is set
	left     atomic.Int64  // with Options.Count: how many more requests may begin
	numbers  atomic.Uint64 // number of the newest write; the first is 1
	keys     string        // prefix of all idempotency keys
	skipped  uint64        // requests that were not sent, because all clients were busy when they were due
	tally    tally
}

// Run sends requests until the duration is over, the count is reached, or ctx ends. It returns the measurements. When the
// duration is over, requests in progress may still finish within Options.Timeout. When ctx ends, they are abandoned, and
// Run returns what was measured so far together with ctx's error. Failed requests are counted in the result and do not make
// Run fail. An error with an empty result means that the options are invalid.
func Run(ctx context.Context, options Options) (Result, error) {
	if err := options.Validate(); err != nil {
		return Result{}, err
	}
	options = options.withDefaults()
	r := &run{
		options: options, stopping: make(chan struct{}), keys: strconv.FormatUint(rand.Uint64(), 36) + "-",
		tally: tally{
			warmUp: options.WarmUp, kinds: make(map[errorKey]*ErrorCount), pulses: [2]pulse{{last: options.WarmUp}, {last: options.WarmUp}},
		},
	}
	r.left.Store(int64(options.Count))
	work, interrupt := context.WithCancel(ctx)
	defer interrupt()
	clients := make([]*client, options.Clients)
	tokens, samples := options.Tokens.snapshot(), NewSamples(options.Seed, options.DataBytes)
	for i := range clients {
		clients[i] = r.client(i, tokens, samples)
	}
	r.start = time.Now()
	finished := make(chan struct{})
	go func() {
		defer close(finished)
		r.send(work, clients)
	}()
	r.watch(work, interrupt, finished)
	return r.result(), context.Cause(ctx)
}

// send runs the clients, and returns when all of them have ended.
func (r *run) send(ctx context.Context, clients []*client) {
	if r.options.Profile == Checked && r.options.RatePerSecond > 0 {
		r.openLoop(ctx, clients)
		return
	}
	var running sync.WaitGroup
	for _, c := range clients {
		running.Go(func() { c.loop(ctx) })
	}
	running.Wait()
}

func (r *run) client(i int, tokens [][tokenBytes]byte, samples *Samples) *client {
	o := &r.options
	login := "Bearer " + o.Key
	if len(o.Logins) > 0 {
		login = o.Logins[i%len(o.Logins)]
	}
	c := &client{
		run: r, number: i, connection: connection{timeout: o.Timeout, dial: o.dial},
		writer: writer{
			options: o, login: login, tokens: tokens, samples: samples, rng: rand.New(rand.NewPCG(o.Seed, uint64(i))),
			checked: checkedSession{keys: r.keys},
		},
	}
	if o.RatePerSecond > 0 && o.Profile != Checked {
		c.interval = float64(o.Clients) / o.RatePerSecond * float64(time.Second)
	}
	return c
}

// watch waits until all clients have ended, and reports the progress. When the run's time is over, it stops the clients,
// so that they begin no new requests. If requests are still in progress after another Options.Timeout, it interrupts
// them.
func (r *run) watch(work context.Context, interrupt func(), finished <-chan struct{}) {
	total := r.options.WarmUp + r.options.Duration
	soft, hard := time.NewTimer(total), time.NewTimer(total+r.options.Timeout+deadlineSlack)
	defer soft.Stop()
	defer hard.Stop()
	var tick <-chan time.Time
	if r.options.Progress != nil {
		ticker := time.NewTicker(progressInterval)
		defer ticker.Stop()
		tick = ticker.C
	}
	done, asked := work.Done(), r.options.Stop
	for {
		select {
		case <-finished:
			return
		case <-soft.C:
			r.stop()
		case <-asked:
			r.stop()
			asked = nil
			hard.Reset(r.options.Timeout + deadlineSlack)
		case <-hard.C:
			interrupt()
		case <-done:
			r.stop()
			done = nil // do not select this closed channel again
		case <-tick:
			r.options.Progress(r.progress())
		}
	}
}

// stop tells the clients to begin no new requests.
func (r *run) stop() {
	if r.stopped.CompareAndSwap(false, true) {
		close(r.stopping)
	}
}

// wait pauses for d. It returns false if the run ends earlier.
func (r *run) wait(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return !r.stopped.Load()
	case <-ctx.Done():
		return false
	case <-r.stopping:
		return false
	}
}

func (r *run) progress() Progress {
	r.tally.mu.Lock()
	defer r.tally.mu.Unlock()
	return Progress{
		Elapsed: r.now(), Total: r.options.WarmUp + r.options.Duration, Count: r.options.Count,
		Operations: r.tally.done, Errors: r.tally.failed,
	}
}

// now returns the time since the start of the run.
func (r *run) now() time.Duration { return time.Since(r.start) }

// claim reports whether another request may begin, and counts it against Options.Count. It stops the run when the count is
// reached.
func (r *run) claim() bool {
	if r.options.Count == 0 || r.left.Add(-1) >= 0 {
		return true
	}
	r.stop()
	return false
}

// sequence returns a number for the next request. The number of a write is unique in the run, and that of a read is 0.
func (r *run) sequence(k kind) uint64 {
	if !k.writes() {
		return 0
	}
	return r.numbers.Add(1)
}
