package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/check"
	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
	"github.com/holdfastdb/holdfast/internal/testing/chaos/traffic"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/scripts/chaos/fault"
	"github.com/holdfastdb/holdfast/scripts/chaos/world"
)

// plan describes one run. Its faults happen in random order until the time is over, but each at least once.
type plan struct {
	rows  []fault.Row
	size  int
	lasts time.Duration
	seed  uint64
}

// turns returns the faults in the order in which they happen. It begins to count the time with the first one.
func (p plan) turns(random *rand.Rand) iter.Seq[fault.Row] {
	return func(yield func(fault.Row) bool) {
		rows, until := p.rows, time.Now().Add(p.lasts)
		for turn := 0; turn < len(rows) || time.Now().Before(until); turn++ {
			if turn%len(rows) == 0 {
				random.Shuffle(len(rows), func(i, j int) { rows[i], rows[j] = rows[j], rows[i] })
			}
			if !yield(rows[turn%len(rows)]) {
				return
			}
		}
		for _, row := range rows {
			if row.Last != nil && !yield(*row.Last) {
				return
			}
		}
	}
}

// isPair reports whether the run injects one pair of faults. Such a run is short and light: it has no visitors and no webhook.
func (p plan) isPair() bool { return len(p.rows) == 1 && p.rows[0].IsPair() }

// usesWebhook reports whether a webhook receives the events, and clients ask for JWTs. A short run must also succeed on a
// busy machine, so it does without.
func (c config) usesWebhook(this plan) bool { return !c.short && !this.isPair() }

var errCannotHappen = errors.New("no fault of this run is possible on this machine")

const (
	prefix        = "holdfast-chaos-"
	maxStaleness  = 5 * time.Second
	control       = 3 * time.Second // duration of the traffic before the first fault
	settling      = 2 * time.Minute // maximum duration of the reads after all clients have stopped
	touchInterval = time.Second
	visitors      = 600 // on all ways to the cluster together
	diskBytes     = 256 << 20
)

// degreesRate limits the requests a second in a run with slow nodes and bursts. That run measures speed, so the machine needs spare CPU
// time, and narrow links need room for the bursts.
const degreesRate = 150

// pairRate limits the requests a second in the run of a pair, so that several of them can share a machine.
const pairRate = 30

// smallLog makes nodes compact the log often, so that even a short run tests snapshots. A single burst would exceed it.
var smallLog = []string{"--snapshot-bytes", "262144", "--trailing-bytes", "65536"}

// frequentSnapshots lets a pair's condition keep a snapshot in progress. Followers still catch up from the log.
var frequentSnapshots = []string{"--snapshot-bytes", "262144"}

// flags are the flags of all nodes. With them, nodes accept short idle timeouts, so that even a short run tests expiry.
var flags = []string{
	"--touch-interval", touchInterval.String(), "--sweep-interval", "250ms",
	"--bad-token-rate", "0", "--drain-wait", "200ms", "--disk-timeout", "5s",
	"--log-level", "debug", "--disk-low-bytes", fmt.Sprint(32 << 20), "--disk-reserve-bytes", fmt.Sprint(4 << 20),
}

// run starts a cluster, lets clients use it while faults happen, and checks the history. The result is nil if the run did
// not begin.
func (c config) run(ctx context.Context, this plan) (r *outcome, err error) {
	home := world.Config{
		Bin: c.bin, HooksBin: c.hooksBin, OlderBin: c.olderBin, Size: this.size, Namespaces: !c.loopback, DiskBytes: diskBytes, Args: flags, Trip: c.trip,
		RelayBin: c.relayBin, Clients: c.clients, Relays: "scripts/chaos/relays", Samples: c.samples,
	}
	this.rows = slices.DeleteFunc(slices.Clone(this.rows), func(row fault.Row) bool {
		lacks := row.Needs &^ home.Means()
		if lacks != 0 {
			fmt.Printf("LEFT OUT: %s needs %v\n", row.Name, lacks)
		}
		return lacks != 0
	})
	if len(this.rows) == 0 {
		return nil, errCannotHappen
	}
	home.Start = this.rows[0].Binary()
	switch {
	case this.isPair():
		c.rate = min(c.rate, pairRate)
		home.Args = slices.Concat(home.Args, frequentSnapshots)
	case this.rows[0].Degree != 0:
		c.rate = min(c.rate, degreesRate)
	default:
		home.Args = slices.Concat(home.Args, smallLog)
	}
	if c.usesWebhook(this) {
		home.Args = append(slices.Clone(home.Args), "--webhook-allow", world.WebhookAllow)
	}
	if home.Dir, err = os.MkdirTemp(c.dir, fmt.Sprintf("%s%d-", prefix, os.Getpid())); err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(home.Dir)) }()
	var ids []string
	for i := range this.size {
		ids = append(ids, fmt.Sprintf("n%d", i+1))
	}
	to := history.NewRecorder(maxStaleness, ids...)
	w, err := world.Open(ctx, home, to)
	if err != nil {
		return nil, err
	}
	r = &outcome{Nodes: this.size}
	err = c.play(ctx, this, w, to, r)
	if err != nil {
		err = errors.Join(err, w.LogTails())
	}
	err = errors.Join(err, w.Close())
	r.History = to.History()
	r.Breaches, r.ByFeature = w.Transport.Unexpected(), w.Transport.ByFeature()
	judge(r)
	if errors.Join(err, r.err()) != nil && ctx.Err() == nil {
		err = errors.Join(err, c.keep(home.Dir, r.History))
	}
	return r, err
}

// play runs the clients and injects the faults. After that it reads every session and item once more through every node.
func (c config) play(ctx context.Context, this plan, w *world.World, to *history.Recorder, r *outcome) error {
	if c.usesWebhook(this) {
		receiver, err := w.OpenWebhook(ctx)
		if err != nil {
			return err
		}
		defer receiver.Close()
	}
	var ways []traffic.Way
	if !this.isPair() {
		libraries := w.Libraries()
		if c.short && this.rows[0].Degree == 0 {
			libraries = libraries[:1] // that run leaves no CPU time for the others on a busy machine
		}
		var err error
		if ways, err = w.OpenWays(ctx, libraries); err != nil {
			return err
		}
	}
	clients := traffic.New(w.Transport, to, this.seed)
	using, stop := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { c.runClients(using, clients, this) })
	for _, way := range ways {
		running.Go(func() { clients.Visit(using, way, visitors/len(ways), touchInterval) })
	}
	running.Go(func() { w.ReplaceKeys(using) })
	var followers sync.WaitGroup
	defer followers.Wait()
	following, unfollow := context.WithCancel(ctx)
	defer unfollow()
	for i := range uint8(2) {
		followers.Go(func() { w.Follow(following, i, clients.Number) })
	}
	err := c.injectFaults(ctx, this, w, to, r)
	stop()
	running.Wait()
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, settling)
	defer cancel()
	if err := clients.Settle(ctx); err != nil {
		return err
	}
	if c.usesWebhook(this) {
		_ = harness.Poll(ctx, settling, func() error { // package check reports the events that have not arrived
			if missing := len(check.Undelivered(to.History())); missing > 0 {
				return fmt.Errorf("the webhook lacks %d events", missing)
			}
			return nil
		})
	}
	return nil
}

// injectFaults injects one fault at a time.
func (c config) injectFaults(ctx context.Context, this plan, w *world.World, to *history.Recorder, r *outcome) error {
	if err := harness.Pause(ctx, time.Second); err != nil { // gives every client time to start
		return err
	}
	r.Control = fault.Occurrence{Row: "none", From: to.Now()}
	if !this.isPair() {
		if err := harness.Pause(ctx, control); err != nil {
			return err
		}
	}
	r.Control.Undone, r.Control.Healthy = to.Now(), to.Now()
	conditions := fault.Conditions{Random: rand.New(rand.NewPCG(this.seed, uint64(this.size))), Longest: c.longest}
	for row := range this.turns(conditions.Random) {
		o, err := row.Inject(ctx, w, conditions, to)
		if err != nil {
			return err
		}
		r.Faults = append(r.Faults, o)
		if o.Survival != nil {
			fmt.Printf("%-36s %v (%s)\n", o.Row, o.Survival, o.Proof)
			return nil
		}
		fmt.Printf("%7.1fs  %-18s for %5.2fs, healthy after %5.2fs  %s\n",
			o.From.Seconds(), o.Row, (o.Undone - o.From).Seconds(), (o.Healthy - o.Undone).Seconds(), o.Proof)
	}
	return harness.Pause(ctx, time.Second)
}

// runClients runs the clients until ctx ends. A quarter of all requests come from clients that use only one node each. So
// when the clients of a slow node wait, the other nodes still get requests.
func (c config) runClients(ctx context.Context, clients *traffic.Traffic, this plan) {
	loads := []traffic.Load{
		{Profile: traffic.Logins, Clients: 24, Rate: 0.15},
		{Profile: traffic.HotSession, Clients: 16, Rate: 0.1},
		{Profile: traffic.ManySessions, Clients: 8, Rate: 0.05},
		{Profile: traffic.LogoutStorm, Clients: 16, Rate: 0.1},
		{Profile: traffic.ExpiryStorm, Clients: 16, Rate: 0.1},
		{Profile: traffic.Items, Clients: 16, Rate: 0.07},
		{Profile: traffic.Values, Clients: 32, Rate: 0.1},
		{Profile: traffic.Staff, Clients: 8, Rate: 0.05},
	}
	if c.usesWebhook(this) {
		loads = append(loads, traffic.Load{Profile: traffic.Tokens, Clients: 8, Rate: 0.05})
	}
	for i := range this.size {
		loads = append(loads, traffic.Load{Profile: traffic.Shoppers, Clients: 16, Rate: 0.25 / float64(this.size), Through: []int{i}})
	}
	var running sync.WaitGroup
	for _, load := range loads {
		load.Rate *= c.rate
		running.Go(func() { clients.Run(ctx, load) })
	}
	running.Wait()
}

// judge measures the effect of the faults and checks the invariants.
func judge(r *outcome) {
	if len(r.Faults) == 0 {
		return
	}
	all := append([]fault.Occurrence{r.Control}, r.Faults...)
	fault.Measure(r.History, all)
	r.Control, r.Faults = all[0], all[1:]
	r.Breaches = append(r.Breaches, fault.IsolatedResponses(r.History, r.Faults)...)
	demands := check.Demands{Faults: len(r.Faults)}
	for _, o := range r.Faults {
		// Expect a new leader after each kill of the leader. If all nodes were killed, the old leader may be elected
		// again.
		if o.LeaderKilled && len(o.Nodes) < r.Nodes {
			demands.LeaderChanges++
		}
	}
	// Without faults, clients would get responses at the same rate as before the first fault. Demand a tenth of that, because
	// clients wait while their node is isolated or there is no leader.
	last := r.Faults[len(r.Faults)-1]
	demands.Responses = int(float64(r.Control.Requests) / control.Seconds() * last.Healthy.Seconds() / 10)
	if last.Survival != nil { // its few requests may miss any other invariant
		demands.Responses, demands.Exercised = 1, []string{"I25"}
	}
	r.Judgement = check.Judge(r.History, demands)
}

// keep saves the requests and the logs for the analysis of a failed run.
func (c config) keep(dir string, h *history.History) error {
	kept := filepath.Join(c.failed, time.Now().UTC().Format("2006-01-02T15-04-05"))
	if err := os.MkdirAll(kept, 0o755); err != nil {
		return err
	}
	fmt.Printf("the requests and the logs are in %s\n", kept)
	var requests bytes.Buffer
	for i := range h.Ops {
		fmt.Fprintln(&requests, &h.Ops[i])
	}
	for i := range h.Visits {
		fmt.Fprintln(&requests, &h.Visits[i])
	}
	if err := os.WriteFile(filepath.Join(kept, "requests.txt"), requests.Bytes(), 0o644); err != nil {
		return err
	}
	logs, err := filepath.Glob(filepath.Join(dir, "*.log"))
	if err != nil {
		return err
	}
	for _, log := range logs {
		raw, err := os.ReadFile(log)
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(kept, filepath.Base(log)), raw, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// removeOldRuns removes the files of earlier runs that were killed. Their networks and mounts need no cleanup: the kernel
// removed them with the last process of the run.
func removeOldRuns(dir string) error {
	left, err := filepath.Glob(filepath.Join(dir, prefix+"*"))
	if err != nil {
		return err
	}
	var faults []error
	for _, path := range left {
		var pid int
		if _, err := fmt.Sscanf(strings.TrimPrefix(filepath.Base(path), prefix), "%d-", &pid); err != nil {
			continue // not a directory of a run
		}
		if syscall.Kill(pid, 0) == nil {
			continue // the run is still in progress
		}
		faults = append(faults, os.RemoveAll(path))
	}
	return errors.Join(faults...)
}
