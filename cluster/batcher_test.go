package cluster

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/cluster/wire"
)

// runBatcher returns a batcher whose batches succeed once the given function returns.
func runBatcher(t *testing.T, atOnce int, send func(commands int)) *batcher {
	b := &batcher{atOnce: atOnce, closed: t.Context(), tasks: new(wire.Tasks)}
	b.send = func(commands [][]byte) ([]commandResult, error) {
		send(len(commands))
		return make([]commandResult, len(commands)), nil
	}
	t.Cleanup(func() {
		b.tasks.Close()
		b.tasks.Wait()
	})
	return b
}

// tiny returns as many commands of one byte.
func tiny(commands int) [][]byte { return slices.Repeat([][]byte{[]byte("x")}, commands) }

// submit gives one command to the batcher, and returns when nothing moves any more.
func submit(ctx context.Context, b *batcher) <-chan commandResult {
	result := make(chan commandResult, 1)
	go func() { result <- b.do(ctx, tiny(1))[0] }()
	synctest.Wait()
	return result
}

func TestBatcher_GroupsQueuedCommands(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		var sizes []int
		b := runBatcher(t, entriesAtOnce, func(commands int) {
			mu.Lock()
			sizes = append(sizes, commands)
			mu.Unlock()
			time.Sleep(time.Second)
		})
		var last <-chan commandResult
		for range 601 {
			last = submit(t.Context(), b)
		}
		<-last
		mu.Lock()
		defer mu.Unlock()
		if sizes[1] != maxBatchCommands || sizes[2] != 600-maxBatchCommands {
			t.Errorf("batches of %v", sizes)
		}
	})
}

func TestBatcher_LimitsBatchesInFlight(t *testing.T) {
	for _, atOnce := range []int{entriesAtOnce, forwardsAtOnce} {
		synctest.Test(t, func(t *testing.T) {
			var inFlight atomic.Int64
			release := make(chan struct{})
			b := runBatcher(t, atOnce, func(int) {
				inFlight.Add(1)
				<-release
			})
			for range 2 * forwardsAtOnce {
				submit(t.Context(), b)
			}
			if got := int(inFlight.Load()); got != atOnce {
				t.Errorf("%d batches are in flight, want %d", got, atOnce)
			}
			close(release)
		})
	}
}

// Callers that got their responses together send their next commands a moment later. Many of them share
// a batch again, and the second of a few goes at once.
func TestBatcher_RegroupsManyReturningCallers(t *testing.T) {
	for _, c := range []struct{ callers, want int }{{gatherFrom, gatherFrom}, {gatherFrom - 1, 1}} {
		synctest.Test(t, func(t *testing.T) {
			sizes := make(chan int, 3)
			b := runBatcher(t, forwardsAtOnce, func(commands int) { sizes <- commands })
			b.do(t.Context(), tiny(c.callers))
			synctest.Wait()
			for range c.callers {
				submit(t.Context(), b)
				if len(sizes) == 2 {
					break
				}
				time.Sleep(gatherLimit / 100)
			}
			if got := [2]int{<-sizes, <-sizes}; got != [2]int{c.callers, c.want} {
				t.Errorf("%d callers: batches of %v", c.callers, got)
			}
		})
	}
}

// Most users don't wait for each other's responses. If each batch waited for as many commands as the last one had, batches and
// latency would keep growing.
func TestBatcher_SteadyArrivalsRarelyWaitLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const took = 8 * time.Millisecond
		b := runBatcher(t, entriesAtOnce, func(int) { time.Sleep(took) })
		waits := make([]time.Duration, 16_000)
		var callers sync.WaitGroup
		for i := range waits {
			callers.Go(func() {
				began := time.Now()
				b.do(t.Context(), tiny(1))
				waits[i] = time.Since(began)
			})
			time.Sleep(250 * time.Microsecond)
		}
		callers.Wait()
		slices.Sort(waits)
		if most := waits[len(waits)*95/100]; most > 2*took+gatherLimit {
			t.Errorf("one caller in 20 waited %v or longer", most)
		}
	})
}

// On a busy machine, callers need longer than gatherLimit to return.
func TestBatcher_SlowCallersShareBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const group, rounds, took = 64, 200, 8 * time.Millisecond
		var batches atomic.Int64
		b := runBatcher(t, entriesAtOnce, func(int) { batches.Add(1); time.Sleep(took) })
		var callers sync.WaitGroup
		for i := range group {
			callers.Go(func() {
				for range rounds {
					time.Sleep(time.Duration(i) * 100 * time.Microsecond)
					b.do(t.Context(), tiny(1))
				}
			})
		}
		callers.Wait()
		if n := batches.Load(); n > rounds*11/10 {
			t.Errorf("%d batches for %d rounds", n, rounds)
		}
	})
}

func TestBatcher_LoneWriteAfterBulkWaitsBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const took = 10 * time.Millisecond
		b := runBatcher(t, entriesAtOnce, func(int) { time.Sleep(took) })
		b.do(t.Context(), tiny(100))
		began := time.Now()
		if waited := b.do(t.Context(), tiny(1))[0].sent.Sub(began); waited > gatherLimit {
			t.Errorf("the write waited %v for others", waited)
		}
	})
}

func TestBatcher_CallerStopsWaitingAtOnce(t *testing.T) {
	for name, c := range map[string]struct {
		deadline, cancel, closing, latest time.Duration
	}{
		"a deadline":     {deadline: time.Second, latest: time.Second},
		"a cancel":       {deadline: time.Minute, cancel: time.Millisecond, latest: time.Millisecond},
		"a closing node": {deadline: time.Minute, closing: time.Millisecond, latest: time.Millisecond},
	} {
		synctest.Test(t, func(t *testing.T) {
			b := runBatcher(t, entriesAtOnce, func(int) { <-t.Context().Done() })
			closed, closeNode := context.WithCancel(t.Context())
			defer closeNode()
			b.closed = closed
			ctx, cancel := context.WithTimeout(t.Context(), c.deadline)
			defer cancel()
			if c.cancel > 0 {
				time.AfterFunc(c.cancel, cancel)
			}
			if c.closing > 0 {
				time.AfterFunc(c.closing, closeNode)
			}
			began := time.Now()
			if err := b.do(ctx, tiny(1))[0].err; err == nil || time.Since(began) > c.latest {
				t.Errorf("%s: %v after %v", name, err, time.Since(began))
			}
		})
	}
}

// Callers whose commands left alone share a batch as soon as there are many of them.
func TestBatcher_MergesManySmallBatches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sizes, response := make(chan int, 2*gatherFrom), make(chan bool)
		b := runBatcher(t, forwardsAtOnce, func(commands int) {
			sizes <- commands
			<-response
		})
		defer close(response)
		for range gatherFrom {
			submit(t.Context(), b)
		}
		for range gatherFrom { // each caller sends its next command when it has its response
			response <- true
			synctest.Wait()
			submit(t.Context(), b)
		}
		for range gatherFrom {
			if got := <-sizes; got != 1 {
				t.Errorf("a first batch has %d commands", got)
			}
		}
		if got := <-sizes; got != gatherFrom {
			t.Errorf("the next batch has %d commands", got)
		}
	})
}

func TestBatcher_SlowBatchDelaysOthersBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const far = 300 * time.Millisecond
		var under, most int
		var mu sync.Mutex
		count := func(n int) {
			mu.Lock()
			defer mu.Unlock()
			under += n
			most = max(most, under)
		}
		b := runBatcher(t, entriesAtOnce, func(int) {
			count(1)
			time.Sleep(far)
			count(-1)
		})
		var callers sync.WaitGroup
		for range 2000 {
			time.Sleep(time.Millisecond)
			callers.Go(func() {
				began := time.Now()
				b.do(t.Context(), tiny(1))
				if took := time.Since(began); took > far+maxBatchWait {
					t.Errorf("it took %s", took)
				}
			})
		}
		callers.Wait()
		if limit := int(far/maxBatchWait) + 1; most > limit {
			t.Errorf("%d batches were under way, and %d suffice", most, limit)
		}
	})
}

func TestBatcher_SendsLargeCommandAlone(t *testing.T) {
	sizes := make(chan int, 3)
	b := runBatcher(t, entriesAtOnce, func(commands int) { sizes <- commands })
	large := make([]byte, maxBatchBytes+1)
	b.do(t.Context(), [][]byte{large, large, []byte("x")})
	if len(sizes) != 3 || b.bytes != 0 {
		t.Errorf("%d batches, and %d bytes are left", len(sizes), b.bytes)
	}
}

func TestBatcher_CancelReportsWhetherCommandWasSent(t *testing.T) {
	for _, nodeCloses := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			batches, release := 0, make(chan struct{})
			b := runBatcher(t, entriesAtOnce, func(int) {
				batches++
				<-release
			})
			ctx, end := context.WithCancel(t.Context())
			if nodeCloses {
				b.closed, ctx = ctx, t.Context()
			}
			sent, queued := submit(ctx, b), submit(ctx, b)
			end()
			if r := <-sent; !errors.Is(r.err, errAttemptUnknown) {
				t.Errorf("in flight: %+v", r)
			}
			if r := <-queued; !errors.Is(r.err, errNotExecuted) {
				t.Errorf("queued: %+v", r)
			}
			close(release)
			if r := <-submit(ctx, b); !errors.Is(r.err, errNotExecuted) {
				t.Errorf("too late: %+v", r)
			}
			time.Sleep(time.Second)
			if batches != 1 || b.bytes != 0 {
				t.Errorf("%d batches were sent, and %d bytes are left", batches, b.bytes)
			}
		})
	}
}
