// Command bench measures three nodes of Holdfast on loopback. `make bench` runs it, and docs/performance.md describes the
// method and the results.
//
// The flag -rows selects measurements by name:
//
//   - A page (pages.go) is a request to a web application, with its sessions in Holdfast, Redis, or PostgreSQL.
//   - A session's whole life (life.go) is a steady load of visits, from the login to the logout or the expiry.
//   - The capacity (capacity.go) is thousands of such visits of Next.js with Django at once, with their event streams.
//   - A cell (cells.go) is a load of one kind, such as 64 clients that create sessions. It is measured with a normal and with
//     a large store, and with the peers NATS and Redis (peers.go).
//   - The Redis port (redisport.go) is compared with redis-server, and forward authentication (forwardauth.go) with oauth2-proxy.
//   - A scenario (scenarios.go) is an event, such as a restart. Peers lose their leaders in peerfailover.go.
//
// Package load paces most requests. Comparisons with NATS send them through the Go client (library.go). The program is a module of its own, so that the server's go.mod does not name the client
// libraries of the peers. It ends all processes that it started. On Linux the kernel ends them even if this program is
// killed.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/results"
)

func main() { os.Exit(harness.Main("bench", parseFlags, run)) }

// bench holds the state of one run.
type bench struct {
	config
	out      io.Writer
	work     string // directory of this run, which is deleted at its end
	children harness.Children
	results  results.Bench
}

func run(ctx context.Context, cfg config) error {
	return (&bench{config: cfg, out: os.Stdout}).run(ctx)
}

// run makes the selected measurements. The first failure ends it.
func (b *bench) run(ctx context.Context) (err error) {
	if err := os.MkdirAll(b.dir, 0o700); err != nil {
		return err
	}
	if b.work, err = os.MkdirTemp(b.dir, "holdfast-bench-"); err != nil {
		return err
	}
	defer func() {
		b.children.KillAll()
		err = errors.Join(err, os.RemoveAll(b.work))
	}()
	b.results = results.Bench{Origin: results.Here(b.commit), Versions: map[string]string{}}
	b.say("%s, data in %s", b.results.Machine, b.work)
	if b.quick {
		b.say("smoke run with small stores: its figures are meaningless")
	}
	// The cells come last, because the peers run until the end of the program.
	for _, measure := range []func(context.Context) error{b.measurePages, b.measureLives, b.measureCapacity, b.measureScenarios, b.measurePeerFailovers, b.measureRedisPort, b.measureCheck, b.measureCells} {
		if err := measure(ctx); err != nil {
			return err
		}
	}
	return b.save()
}

// save writes the results so far, if the flag -record names a file.
func (b *bench) save() error {
	if b.record == "" {
		return nil
	}
	return results.Write(b.record, b.results)
}

// noteVersion records the first line that a program prints about its version.
func (b *bench) noteVersion(ctx context.Context, name, program string, args ...string) {
	out, err := exec.CommandContext(ctx, program, args...).Output()
	if err != nil {
		out = []byte("unknown")
	}
	b.results.Versions[name], _, _ = strings.Cut(string(out), "\n")
}

func (b *bench) selected(row string) bool { return slices.Contains(b.rows, row) }

// say prints what the program does.
func (b *bench) say(format string, args ...any) {
	fmt.Fprintf(os.Stderr, "%s  %s\n", time.Now().Format("15:04:05"), fmt.Sprintf(format, args...))
}

// report prints and records the result of a scenario.
func (b *bench) report(row, figure, note string) {
	b.results.Events = append(b.results.Events, results.Event{Row: row, Figure: figure, Note: note})
	b.print(row, figure, note)
}

func (b *bench) print(row, figure, note string) {
	fmt.Fprintf(b.out, "%-15s  %-45s  %s\n", row, figure, note)
}

func milliseconds(us float64) string { return fmt.Sprintf("%.2f ms", us/1e3) }
