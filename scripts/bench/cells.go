package main

import (
	"context"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/cmd/load"
	"github.com/holdfastdb/holdfast/scripts/harness"
	"github.com/holdfastdb/holdfast/scripts/results"
)

// cell is a load of one kind. Without a rate, the clients send requests as fast as possible, and the throughput is measured.
// With a rate, the latency is.
type cell struct {
	name    string
	profile load.Profile
	clients int
	rate    float64 // requests per second of all clients together
	spread  bool    // reads go to all sessions, and not only to the active ones
	batch   uint64  // commands in each request to a Redis port; otherwise 0
}

// cells returns the cells in their order. Those that create many sessions come late, because they make the stores larger.
func cells() []cell {
	var list []cell
	for _, profile := range []load.Profile{load.Get, load.Mixed, load.Patch, load.Create} {
		for _, clients := range []int{1, 64, 256} {
			list = append(list, cell{name: fmt.Sprintf("%s-%d", profile, clients), profile: profile, clients: clients})
		}
	}
	list = slices.Insert(list, 3, cell{name: "get-spread", profile: load.Get, clients: 64, spread: true})
	for _, profile := range []load.Profile{load.Patch, load.Create} {
		for _, rate := range []float64{500, 2000} {
			list = append(list, cell{name: fmt.Sprintf("%s-at-%.0f", profile, rate), profile: profile, clients: 64, rate: rate})
		}
	}
	return append(list, cell{name: "slowest-writes", profile: load.Write, clients: peerClients, rate: 2000})
}

// loginsPerSecond is how many logins a saturating cell sends for each second of its nominal length. If such a cell ran for a fixed
// time, a faster store would end up with more sessions, and do its periodic work in other runs than a slower one.
const loginsPerSecond = 5000

// fills reports whether the cell creates sessions as fast as a store can take them.
func (c cell) fills() bool { return c.profile == load.Create && c.rate == 0 && c.clients > 1 }

// figure returns what the cell measures, as text and as the number by which stores are compared.
func (c cell) figure(m results.Cell) (text string, value float64) {
	switch {
	case c.rate == 0:
		return fmt.Sprintf("%.0f/s", m.PerSecond), m.PerSecond
	case c.profile == load.Write:
		text, value = milliseconds(m.Max), m.Max
	default:
		text, value = milliseconds(m.P50)+", "+milliseconds(m.P99), m.P99
	}
	if m.PerSecond < .9*c.rate { // then the latency is mostly that of a growing queue
		text += fmt.Sprintf(" (overloaded: %.0f/s)", m.PerSecond)
	}
	return text, value
}

// store is what a cell is measured with: nodes of Holdfast, the floor server or a peer.
type store struct {
	name    string
	options load.Options  // where the requests go, and the stored sessions
	active  *load.Options // like options, with the active sessions only; nil if all are active
	pids    []int         // of the nodes
	dirs    []string      // their data directories
}

func (c *cluster) store(name string) store {
	s := store{name: name, options: c.options(), pids: c.pids()}
	for _, n := range c.Nodes {
		s.dirs = append(s.dirs, n.Dir)
	}
	return s
}

// withActive selects the sessions that are read, evenly from all. A user makes many requests in a minute, and only the first one records
// activity, which takes a write. Reads of all sessions at random would mostly measure these writes.
func (b *bench) withActive(s store) store {
	all, active := s.options.Tokens, s.options
	active.Tokens = &load.Tokens{}
	for i := range b.active {
		_ = active.Tokens.Add(all.At(i * all.Len() / b.active)) // the token is valid
	}
	s.active = &active
	return s
}

// chosen returns those of the cells that the flag -rows selects.
func (b *bench) chosen(cells []cell) []cell {
	return slices.DeleteFunc(slices.Clone(cells), func(c cell) bool { return !b.selected(c.name) })
}

// measureCells measures each selected cell with all stores, and takes the profiles.
func (b *bench) measureCells(ctx context.Context) error {
	chosen := b.chosen(cells())
	if len(chosen) == 0 && !b.selected(profileRow) && !b.selected(largeProfileRow) {
		return nil
	}
	c, err := b.startCluster(ctx, b.some, harness.ClusterConfig{})
	if err != nil {
		return err
	}
	profiled := map[string]*cluster{profileRow: c}
	floor, err := b.startFloor(ctx, c)
	if err != nil {
		return err
	}
	stores := []store{b.withActive(c.store("Holdfast"))}
	if b.against != "" {
		other, err := b.startCluster(ctx, b.some, harness.ClusterConfig{Bin: b.against})
		if err != nil {
			return fmt.Errorf("-against: %w", err)
		}
		b.noteVersion(ctx, "other build", b.against, "version")
		stores = append(stores, b.withActive(other.store("other build")))
	}
	if !b.small {
		large, err := b.openLargeStore(ctx)
		if err != nil {
			return fmt.Errorf("large store: %w", err)
		}
		stores = append(stores, b.withActive(large.store("large store")))
		profiled[largeProfileRow] = large
	}
	for _, name := range b.peers {
		if peers[name].start == nil {
			continue
		}
		peer, err := b.startPeer(ctx, name)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		stores = append(stores, peer)
	}
	for _, cell := range chosen {
		with := stores
		if cell.profile == load.Get { // the floor server answers nothing else
			with = append(slices.Clip(stores), floor)
		}
		if err := b.compare(ctx, cell, with); err != nil {
			return err
		}
	}
	for _, row := range slices.Sorted(maps.Keys(profiled)) { // last, because a profile adds sessions to one store only
		if err := b.measureProfile(ctx, row, profiled[row]); err != nil {
			return fmt.Errorf("%s: %w", row, err)
		}
	}
	return nil
}

// compare measures a cell with each store. The stores take short turns, because the machine's speed drifts within seconds. The
// ratios in the report refer to the first store.
func (b *bench) compare(ctx context.Context, c cell, stores []store) error {
	for run := 1; run <= b.runs; run++ {
		measured, err := b.takeTurns(ctx, c, stores)
		if err != nil {
			return err
		}
		_, first := c.figure(measured[0])
		for i, m := range measured {
			text, value := c.figure(m)
			if i > 0 {
				text += fmt.Sprintf(" = %.2f × %s", value/first, stores[0].name)
			}
			note := fmt.Sprintf("median %s, 99th percentile %s, longest %s; a request takes %.0f µs of processor time, %.2f reads and writes, and %.2f wake-ups",
				milliseconds(m.P50), milliseconds(m.P99), milliseconds(m.Max), m.CPU, m.Syscalls, m.WakeUps)
			if m.Errors > 0 {
				note += fmt.Sprintf("; %d ERRORS", m.Errors)
			}
			m.Row, m.Store, m.Run = c.name, stores[i].name, run
			b.results.Cells = append(b.results.Cells, m)
			b.print(c.name, fmt.Sprintf("%-12s %s", m.Store, text), note)
		}
	}
	return nil
}

// takeTurns makes one run of a cell with all stores. Throughput and latencies are the means of a store's turns. Its usage covers the
// whole run, because a store may put work off until after its turn.
func (b *bench) takeTurns(ctx context.Context, c cell, stores []store) ([]results.Cell, error) {
	turns, lasts := b.turns, b.cell/time.Duration(b.turns)
	switch {
	case c.profile == load.Write:
		turns, lasts = 1, b.slowest
	case c.fills():
		turns *= 3 // the table merges its buffered index changes in bursts, many seconds apart
	case c.rate > 0:
		lasts *= 2 // a 99th percentile needs more time than a throughput
	}
	measured, requests, before := make([]results.Cell, len(stores)), make([]float64, len(stores)), make([]usage, len(stores))
	// Some systems drop unused pages from memory. The store that was filled first would then wait for the disk more often.
	for _, s := range stores {
		if err := readFiles(ctx, s.dirs...); err != nil {
			return nil, err
		}
	}
	for _, s := range stores { // a warm-up
		if _, err := c.send(ctx, s, b.cell/10); err != nil {
			return nil, fmt.Errorf("%s of %s: %w", c.name, s.name, err)
		}
	}
	if err := harness.Pause(ctx, b.cell/5); err != nil {
		return nil, err
	}
	for i, s := range stores {
		before[i] = usageOf(s.pids)
	}
	for turn := range turns {
		for place := range stores {
			i := (place + turn) % len(stores)
			r, err := c.send(ctx, stores[i], lasts)
			if err != nil {
				return nil, fmt.Errorf("%s of %s: %w", c.name, stores[i].name, err)
			}
			if r.Errors > 0 {
				b.say("%s of %s: %s", c.name, stores[i].name, r.MostFrequentError())
			}
			m, batch, share := &measured[i], float64(max(c.batch, 1)), 1/float64(turns)
			m.PerSecond += r.OperationsPerSecond * batch * share
			m.P50, m.P99, m.Max, m.Errors = m.P50+r.Latency.P50*share, m.P99+r.Latency.P99*share, max(m.Max, r.Latency.Max), m.Errors+r.Errors
			requests[i] += float64(r.Operations) * batch
		}
	}
	if err := harness.Pause(ctx, b.cell/5); err != nil { // for the last store's flush
		return nil, err
	}
	for i, s := range stores {
		m, after := &measured[i], usageOf(s.pids)
		each := func(total int64) float64 { return math.Round(100*float64(total)/requests[i]) / 100 }
		m.CPU, m.Syscalls, m.WakeUps = math.Round(each((after.cpu - before[i].cpu).Microseconds())), each(after.syscalls-before[i].syscalls), each(after.wakeUps-before[i].wakeUps)
		m.PerSecond, m.P50, m.P99, m.Max = math.Round(m.PerSecond), math.Round(m.P50), math.Round(m.P99), math.Round(m.Max)
	}
	return measured, nil
}

// send sends the cell's load for one turn.
func (c cell) send(ctx context.Context, s store, lasts time.Duration) (r load.Result, err error) {
	options := s.options
	if c.profile == load.Get && !c.spread && s.active != nil {
		options = *s.active
	}
	options.Profile, options.Clients, options.RatePerSecond, options.Duration, options.Seed = c.profile, c.clients, c.rate, lasts, rand.Uint64()
	if c.profile == load.Create {
		options.Tokens = nil // other cells use only the sessions that were there before
	}
	if c.fills() {
		options.Duration, options.Count = 0, uint64(math.Ceil(lasts.Seconds()*loginsPerSecond))
	}
	for err == nil && r.Operations+r.Errors == 0 { // a smoke run is so short that a busy machine may answer nothing meanwhile
		r, err = load.Run(ctx, options)
	}
	return r, errorOf(r, err)
}

// errorOf returns an error if a run failed or no request succeeded. Without this check, the report would show a latency of 0.
func errorOf(r load.Result, err error) error {
	if err == nil && r.Operations == 0 {
		err = fmt.Errorf("every %s request failed: %s", r.Profile, r.MostFrequentError())
	}
	return err
}

func latencies(r load.Result) string {
	l := r.Latency
	text := fmt.Sprintf("median %s, 99th percentile %s, longest %s", milliseconds(l.P50), milliseconds(l.P99), milliseconds(l.Max))
	if r.Errors > 0 {
		text += fmt.Sprintf("; %d ERRORS: %s", r.Errors, r.MostFrequentError())
	}
	return text
}
