package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/load"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/settings"
)

// benchFlags are the flags of `holdfast bench`.
type benchFlags struct {
	remote.Remote
	profiles    []string
	clients     int
	duration    time.Duration
	warmUp      time.Duration
	preload     int
	rate        float64
	consistency string
	dataBytes   int64
	idle        time.Duration
}

// defaultDataBytes leads to stored sessions of about 500 bytes, because the other fields take about 150.
const defaultDataBytes = 350

func (b *benchFlags) flags(f *settings.Flags) {
	b.Remote.Flags(f)
	f.Describe("key", "service key; prefer setting "+settings.Variable("key"))
	f.WordsVar(&b.profiles, "profile", []string{"create", "get", "patch", "mixed"}, "profiles to measure, in this order: create, get, patch, mixed (95 % get, 5 % patch)")
	f.IntVar(&b.clients, "clients", load.DefaultClients, "number of concurrent clients, each with one connection, spread evenly over the nodes")
	f.DurationVar(&b.duration, "duration", 10*time.Second, "how long each profile is measured")
	f.DurationVar(&b.warmUp, "warm-up", time.Second, "how long each profile runs before it is measured")
	f.IntVar(&b.preload, "preload", 10_000, "sessions to create first, for profiles other than create")
	f.Float64Var(&b.rate, "rate", 0, "requests per second of all clients together; 0 for no limit")
	f.WordVar(&b.consistency, "consistency", "", "local or strong, sent with reads")
	f.SizeVar(&b.dataBytes, "data-bytes", defaultDataBytes, "size of a session's data; 0 for different sizes of 400 to 600 bytes")
	f.DurationVar(&b.idle, "idle-timeout", 0, "idle timeout of the sessions that are created; 0 for the server's default")
}

func (b *benchFlags) check() error {
	faults := []error{
		b.Remote.Check(),
		b.NeedsAPIKey(auth.RoleService),
		settings.Check(len(b.profiles) > 0, "profile: at least one is required"),
		// The other profiles need sessions that do not exist yet.
		b.options(load.Create).Validate(),
	}
	for _, profile := range b.profiles {
		faults = append(faults, settings.OneOf("profile", profile, "create", "get", "patch", "mixed"))
	}
	if b.consistency != "" {
		faults = append(faults, settings.OneOf("consistency", b.consistency, "local", "strong"))
	}
	faults = append(faults, settings.Check(b.preload >= 1 && b.preload <= 10_000_000, "preload %d: must be between 1 and 10000000", b.preload))
	for _, addr := range b.Addrs {
		faults = append(faults, settings.Check(!strings.HasPrefix(addr, "https://"), "addr %q: bench measures plain HTTP only", addr))
	}
	return errors.Join(faults...)
}

func (b *benchFlags) options(profile load.Profile) load.Options {
	addrs := make([]string, len(b.Addrs))
	for i, addr := range b.Addrs {
		addrs[i] = strings.TrimSuffix(strings.TrimPrefix(addr, "http://"), "/")
	}
	return load.Options{
		Addrs: addrs, Key: b.Key, Profile: profile, Clients: b.clients, Duration: b.duration, WarmUp: b.warmUp,
		RatePerSecond: b.rate, Consistency: b.consistency, DataBytes: int(b.dataBytes), IdleTimeout: b.idle,
		Seed: uint64(time.Now().UnixNano()),
	}
}

func (p *program) benchVerb() *cobra.Command {
	b := &benchFlags{}
	return p.command(verb{
		use: "bench", short: "measure the speed of running nodes (service key)",
		long: "Sends requests with real sessions to running nodes, and prints the throughput and latencies.\n" +
			"The sessions stay until they expire, so don't run it against a production cluster.",
		flags: b.flags, check: b.check, interruptible: true,
		run: func(ctx context.Context, _ []string) error { return p.bench(ctx, b) },
	})
}

// bench measures one profile after the other. Failed requests are only counted, unless all requests of a profile fail:
// then bench returns an error.
func (p *program) bench(ctx context.Context, b *benchFlags) error {
	tokens := &load.Tokens{}
	results := make([]load.Result, 0, len(b.profiles))
	for _, name := range b.profiles {
		options := b.options(load.Profile(name))
		if options.Profile != load.Create && tokens.Len() == 0 {
			if err := p.preload(ctx, b, tokens); err != nil {
				return err
			}
		}
		if options.Profile != load.Create {
			options.Tokens = tokens
		}
		bar := output.NewShareBar(p.stderr, name)
		options.Progress = func(at load.Progress) { showProgress(bar, name, at) }
		result, err := load.Run(ctx, options)
		bar.Close()
		if result.Operations > 0 || err == nil {
			results = append(results, result)
		}
		if err != nil {
			return errors.Join(p.printResults(b, results), err)
		}
	}
	if err := p.printResults(b, results); err != nil {
		return err
	}
	for _, r := range results {
		if r.Operations == 0 {
			return fmt.Errorf("every %s request failed: %s", r.Profile, r.MostFrequentError())
		}
	}
	return nil
}

func (p *program) preload(ctx context.Context, b *benchFlags, tokens *load.Tokens) error {
	options := b.options(load.Create)
	bar := output.NewShareBar(p.stderr, "preload")
	defer bar.Close()
	options.Tokens, options.Progress = tokens, func(at load.Progress) {
		at.Count = uint64(b.preload)
		showProgress(bar, "preload", at)
	}
	options.RatePerSecond, options.Duration = 0, 0
	_, _, err := load.Preload(ctx, options, b.preload)
	return err
}

func (p *program) printResults(b *benchFlags, results []load.Result) error {
	if b.Output == output.JSON {
		return output.WriteJSON(p.stdout, results)
	}
	rows := make([][]any, 0, len(results))
	var errs []string
	for _, r := range results {
		rows = append(rows, []any{
			string(r.Profile), r.Clients, fmt.Sprintf("%.1f", r.Seconds), fmt.Sprintf("%.0f", r.OperationsPerSecond),
			millis(r.Latency.P50), millis(r.Latency.P99), millis(r.Latency.P999), millis(r.Latency.Max), r.Errors,
		})
		if r.Errors > 0 {
			errs = append(errs, fmt.Sprintf("%s: %s", r.Profile, r.MostFrequentError()))
		}
	}
	output.WriteTable(p.stdout, []any{"profile", "clients", "seconds", "ops/s", "p50 ms", "p99 ms", "p99.9 ms", "max ms", "errors"}, rows)
	for _, line := range errs {
		fmt.Fprintln(p.stdout, line)
	}
	return nil
}

func millis(micros float64) string { return fmt.Sprintf("%.2f", micros/1000) }

// showProgress draws the progress of a run: the share of completed requests if their total is known, or else the part of the
// run's duration that has passed.
func showProgress(bar *output.Bar, name string, at load.Progress) {
	share := float64(at.Elapsed) / float64(max(at.Total, 1))
	if at.Count > 0 {
		share = float64(at.Operations) / float64(at.Count)
	}
	message := fmt.Sprintf("%s: %d done", name, at.Operations)
	if at.Errors > 0 {
		message += fmt.Sprintf(", %d failed", at.Errors)
	}
	bar.Update(message, share)
}
