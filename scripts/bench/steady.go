package main

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/internal/load"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
)

// steady is the result of reads and writes that were sent at the same time.
type steady struct{ reads, writes load.Result }

// Clients without pauses would overload the machine, and the measured latency would mostly be the time in queues.
const (
	steadyReads  = 2000 // per second
	steadyWrites = 200
)

// during sends reads and writes at fixed rates while f runs, and begins a second before it calls f.
func during(ctx context.Context, options load.Options, f func() error) (s steady, err error) {
	stop := make(chan struct{})
	options.Clients, options.Stop, options.WarmUp, options.Duration = 32, stop, 300*time.Millisecond, load.MaxRun/2
	send := func(profile load.Profile, rate float64) (load.Result, error) {
		own := options
		own.Profile, own.RatePerSecond = profile, rate
		r, err := load.Run(ctx, own)
		return r, errorOf(r, err)
	}
	var running sync.WaitGroup
	var readsErr, writesErr error
	running.Go(func() { s.reads, readsErr = send(load.Get, steadyReads) })
	running.Go(func() { s.writes, writesErr = send(load.Patch, steadyWrites) })
	if err = harness.Pause(ctx, time.Second); err == nil {
		err = f()
	}
	close(stop)
	running.Wait()
	return s, errors.Join(err, readsErr, writesErr)
}

// undisturbed measures the load for some time without an event.
func (b *bench) undisturbed(ctx context.Context, options load.Options) (steady, error) {
	return during(ctx, options, func() error { return harness.Pause(ctx, b.baseline) })
}

// reportEffect reports the latencies before and during an event.
func (b *bench) reportEffect(row string, before, meanwhile steady) {
	b.report(row, "reads before", latencies(before.reads))
	b.report(row, "reads meanwhile", latencies(meanwhile.reads))
	b.report(row, "writes before", latencies(before.writes))
	b.report(row, "writes meanwhile", latencies(meanwhile.writes))
}
