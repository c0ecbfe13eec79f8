package lifecycle

import (
	"context"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"
)

// Interruptible returns a context that ends at the first SIGINT or SIGTERM. A second signal calls beforeExit and ends the
// process.
func Interruptible(ctx context.Context, beforeExit ...func()) (context.Context, func()) {
	ctx, cancel := context.WithCancel(ctx)
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	stopped := make(chan struct{})
	go func() {
		select {
		case <-signals:
			cancel()
		case <-stopped:
			return
		}
		select {
		case <-signals:
			for _, do := range beforeExit {
				do()
			}
			os.Exit(1)
		case <-stopped:
		}
	}()
	return ctx, func() {
		signal.Stop(signals)
		close(stopped)
		cancel()
	}
}

// Signals returns a channel that receives signals of this kind from now on. Without the channel, a signal that arrives while
// a node starts or stops would end the process.
func Signals(kind os.Signal) <-chan os.Signal {
	signals := make(chan os.Signal, 1) // one pending signal is enough, as further ones ask for the same
	signal.Notify(signals, kind)
	return signals
}

// StartAgain replaces this process by a new one with the same arguments and environment. It returns only if that fails.
func StartAgain() error {
	program, err := os.Executable()
	if err != nil {
		return err
	}
	return syscall.Exec(program, os.Args, os.Environ())
}

// OnEach calls a function for each signal, until the returned function is called. The returned function waits for a call
// in progress.
func OnEach(signals <-chan os.Signal, do func()) (stop func()) {
	stopped := make(chan struct{})
	var calls sync.WaitGroup
	calls.Go(func() {
		for {
			select {
			case <-signals:
				do()
			case <-stopped:
				return
			}
		}
	})
	return func() {
		close(stopped)
		calls.Wait()
	}
}

// Within calls a function that may hang in a system call, and reports whether it returned in time. If not, it keeps running.
func Within(limit time.Duration, do func()) bool {
	done := make(chan struct{})
	go func() {
		defer close(done)
		do()
	}()
	select {
	case <-done:
		return true
	case <-time.After(limit):
		return false
	}
}

// Pause waits for d, and reports false if ctx ended first.
func Pause(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}
