package sessionops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/output"
)

const (
	// workers is the number of a list's entries that are handled at once. More would slow down other users' logins.
	workers = 16
	// stopGrace is how long running jobs may continue after Ctrl-C, so that their outcome is known.
	// It must be long enough for an erasure, which waits a second for webhooks.
	stopGrace = 3 * time.Second
)

var errInterrupted = errors.New("interrupted")

// A job handles the i-th entry of a list. It must use only the context, the nodes, and the console that it's given. It
// returns an error to stop the list.
type job func(ctx context.Context, r *remote.Remote, c output.Console, i int) error

// forEach runs a job for each of n entries, several at once, and prints the jobs' output in the list's order. On a
// terminal, it first shows a progress bar with the label, unless that's empty.
//
// After a job's error or the end of ctx, it only finishes the jobs that are running. It returns how many entries it has
// tried, which are the first ones, and why it stopped.
func forEach(ctx context.Context, r *remote.Remote, c output.Console, label string, n int, do job) (tried int, err error) {
	running, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(stopGrace, cancel) })()

	// A bar would overwrite the output, which therefore waits for the end.
	bar, hasBar := &output.Bar{}, label != "" && n > 1 && output.IsTerminal(c.Err)
	if hasBar {
		bar = output.NewShareBar(c.Err, label)
	}
	var mu sync.Mutex
	var finished int
	out := orderedOutput{waiting: make(map[int]*heldOutput)}
	work := func(own *remote.Remote) {
		mu.Lock()
		defer mu.Unlock()
		for tried < n && err == nil && ctx.Err() == nil {
			i, held := tried, &heldOutput{}
			tried++
			mu.Unlock()
			fault := do(running, own, held.console(c), i)
			mu.Lock()
			err, out.waiting[i] = cmp.Or(err, fault), held
			r.Addrs = own.Addrs // later calls also begin with a node that has responded
			finished++
			bar.Update(fmt.Sprintf("%s: %d of %d", label, finished, n), float64(finished)/float64(n))
			if !hasBar {
				out.flush()
			}
		}
	}
	var pool sync.WaitGroup
	first := r.ForList()
	for range min(n, workers) {
		own := *first // a call reorders the addresses
		pool.Go(func() { work(&own) })
	}
	pool.Wait()
	bar.Close()
	out.flush()
	switch {
	case tried == n || err != nil:
		return tried, err
	case errors.Is(ctx.Err(), context.Canceled):
		return tried, errInterrupted
	}
	return tried, ctx.Err()
}

// orderedOutput prints the output of jobs in the list's order.
type orderedOutput struct {
	waiting map[int]*heldOutput // of finished jobs, by position
	next    int
}

// flush prints everything that doesn't have to wait for an earlier job.
func (o *orderedOutput) flush() {
	for ; o.waiting[o.next] != nil; o.next++ {
		for _, write := range *o.waiting[o.next] {
			_, _ = write.to.Write(write.text) // the program reports incomplete output when the command ends
		}
		delete(o.waiting, o.next)
	}
}

// heldOutput is what one job has printed.
type heldOutput []heldWrite

type heldWrite struct {
	to   io.Writer
	text []byte
}

// console returns a console that holds back what is meant for c.
func (h *heldOutput) console(c output.Console) output.Console {
	return output.Console{Out: holder{h, c.Out}, Err: holder{h, c.Err}}
}

type holder struct {
	held *heldOutput
	to   io.Writer
}

func (h holder) Write(text []byte) (int, error) {
	*h.held = append(*h.held, heldWrite{h.to, slices.Clone(text)})
	return len(text), nil
}
