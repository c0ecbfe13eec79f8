package main

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/internal/load"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/results"
)

// cell is a load of one kind. Without a rate, the clients send requests as fast as possible, and the throughput is measured.
// With a rate, the latency is.
type cell struct {
	name    string
	profile load.Profile
	clients int
	rate    float64 // requests per second of all clients together
}

// cells lists the cells in their order. Those that create sessions come last, because they make the stores larger.
var cells = []cell{
	{name: "get-64", profile: load.Get, clients: 64},
	{name: "get-256", profile: load.Get, clients: 256},
	{name: "patch-64", profile: load.Patch, clients: 64},
	{name: "create-1", profile: load.Create, clients: 1},
	{name: "create-64", profile: load.Create, clients: 64},
	{name: "create-256", profile: load.Create, clients: 256},
	{name: "create-at-500", profile: load.Create, clients: 64, rate: 500},
}

// loginsPerSecond is how many logins a saturating cell sends for each second of its nominal length. If such a cell ran for a fixed
// time, a faster store would end up with more sessions, and do its periodic work in other runs than a slower one.
const loginsPerSecond = 5000

// fills reports whether the cell creates sessions as fast as a store can take them.
func (c cell) fills() bool { return c.profile == load.Create && c.rate == 0 && c.clients > 1 }

// figure returns what the cell measures, as text and as the number by which stores are compared.
func (c cell) figure(m results.Cell) (text string, value float64) {
	if c.rate == 0 {
		return fmt.Sprintf("%.0f/s", m.PerSecond), m.PerSecond
	}
	text, value = milliseconds(m.P50), m.P50
	if m.PerSecond < .9*c.rate { // then the latency is mostly that of a growing queue
		text += fmt.Sprintf(" (overloaded: %.0f/s)", m.PerSecond)
	}
	return text, value
}

// store is what a cell is measured with: nodes of Holdfast, or a peer.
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

// chosen returns those of the cells that the flag -rows selects.
func (b *bench) chosen(cells []cell) []cell {
	return slices.DeleteFunc(slices.Clone(cells), func(c cell) bool { return !b.selected(c.name) })
}

// measureCells measures each selected cell with all stores.
func (b *bench) measureCells(ctx context.Context) error {
	chosen := b.chosen(cells)
	if len(chosen) == 0 {
		return nil
	}
	var stores []store
	for _, ours := range []struct {
		name   string
		wanted bool
		start  func() (*cluster, error)
	}{
		{"Holdfast", true, func() (*cluster, error) { return b.startCluster(ctx, b.some, harness.ClusterConfig{}) }},
		{"other build", b.against != "", func() (*cluster, error) {
			b.noteVersion(ctx, "other build", b.against, "version")
			return b.startCluster(ctx, b.some, harness.ClusterConfig{Bin: b.against})
		}},
		{"large store", !b.small, func() (*cluster, error) { return b.openLargeStore(ctx) }},
	} {
		if !ours.wanted {
			continue
		}
		c, err := ours.start()
		if err != nil {
			return fmt.Errorf("%s: %w", ours.name, err)
		}
		s, err := b.libraryStore(c, ours.name)
		if err != nil {
			return fmt.Errorf("%s: %w", ours.name, err)
		}
		stores = append(stores, s)
	}
	for _, name := range b.peers {
		peer, err := b.startPeer(ctx, name)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		stores = append(stores, peer)
	}
	for _, cell := range chosen {
		if err := b.compare(ctx, cell, stores); err != nil {
			return err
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
			note := fmt.Sprintf("median %s, 99th percentile %s (%s to %s); a request takes %.0f µs of CPU time, and %.0f in the client",
				milliseconds(m.P50), milliseconds(m.P99), milliseconds(m.P99Min), milliseconds(m.P99Max), m.CPU, m.ClientCPU)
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

// takeTurns makes one run of a cell with all stores. Throughput and median latency are the means of a store's turns. The 99th
// percentile is that of the median turn, because one stalled sync would decide a mean. CPU time covers the whole run, because a store
// may put work off until after its turn.
func (b *bench) takeTurns(ctx context.Context, c cell, stores []store) ([]results.Cell, error) {
	turns, lasts := b.turns, b.cell/time.Duration(b.turns)
	switch {
	case c.fills():
		turns *= 3 // the table merges its buffered index changes in bursts, many seconds apart
	case c.rate > 0:
		lasts *= 2 // a fixed rate sends fewer requests
	}
	measured, requests, before := make([]results.Cell, len(stores)), make([]float64, len(stores)), make([]time.Duration, len(stores))
	tails := make([][]float64, len(stores)) // the 99th percentile of each turn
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
		before[i] = cpuOf(s.pids)
	}
	for turn := range turns {
		for place := range stores {
			i := (place + turn) % len(stores)
			own := cpuOf([]int{os.Getpid()})
			r, err := c.send(ctx, stores[i], lasts)
			measured[i].ClientCPU += float64((cpuOf([]int{os.Getpid()}) - own).Microseconds())
			if err != nil {
				return nil, fmt.Errorf("%s of %s: %w", c.name, stores[i].name, err)
			}
			if r.Errors > 0 {
				b.say("%s of %s: %s", c.name, stores[i].name, r.MostFrequentError())
			}
			m, share := &measured[i], 1/float64(turns)
			m.PerSecond += r.OperationsPerSecond * share
			m.P50, m.Errors = m.P50+r.Latency.P50*share, m.Errors+r.Errors
			tails[i] = append(tails[i], math.Round(r.Latency.P99))
			requests[i] += float64(r.Operations)
		}
	}
	if err := harness.Pause(ctx, b.cell/5); err != nil { // for the last store's flush
		return nil, err
	}
	for i, s := range stores {
		m := &measured[i]
		m.CPU = math.Round(float64((cpuOf(s.pids) - before[i]).Microseconds()) / requests[i])
		m.PerSecond, m.P50, m.ClientCPU = math.Round(m.PerSecond), math.Round(m.P50), math.Round(m.ClientCPU/requests[i])
		m.P99, m.P99Min, m.P99Max = results.Median(tails[i]), slices.Min(tails[i]), slices.Max(tails[i])
	}
	return measured, nil
}

// send sends the cell's load for one turn.
func (c cell) send(ctx context.Context, s store, lasts time.Duration) (r load.Result, err error) {
	options := s.options
	if c.profile == load.Get && s.active != nil {
		options = *s.active
	}
	options.Profile, options.Clients, options.RatePerSecond, options.Duration, options.Seed = c.profile, c.clients, c.rate, lasts, rand.Uint64()
	if c.fills() {
		options.Duration, options.Count = 0, uint64(math.Ceil(lasts.Seconds()*loginsPerSecond))
	}
	for err == nil && r.Operations+r.Errors == 0 { // a smoke run is so short that a busy machine may complete no request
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
