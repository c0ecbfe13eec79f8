package e2e

import (
	"os"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
)

func TestSignals_HandledFromStartupToShutdown(t *testing.T) {
	c := newProcesses(t, harness.ClusterConfig{Size: 1})
	n := c.nodes[0]
	// The cluster key file is a named pipe, so the starting node blocks until the test writes the key.
	must.Do(t, syscall.Mkfifo(n.keyFile(), 0o600))
	n.Args = []string{"--cluster-key-file", n.keyFile()}
	n.start()
	var key *os.File
	testkit.Eventually(t, "the node reads its cluster key", func() (reads bool) {
		var err error
		key, err = os.OpenFile(n.keyFile(), os.O_WRONLY|syscall.O_NONBLOCK, 0)
		return err == nil // ENXIO until the node has opened the pipe
	})
	defer key.Close()
	n.signal(syscall.SIGHUP)
	n.signal(syscall.SIGUSR1)
	// Replace the pipe with a regular file, which a reload can read.
	must.Do(t, os.Remove(n.keyFile()))
	keys := c.readClusterKeys(c.ClusterKeyFile())
	c.giveKeys(n, keys...)
	must.Get(key.WriteString(keys[0].Reveal() + "\n"))(t)
	key.Close()
	n.awaitReady()
	testkit.Eventually(t, "the node has read its files again", func() bool { return n.logged("reloaded keys") })
	testkit.Eventually(t, "the node has checked its data", func() bool { return n.logged("checked all stored data") })

	n.signal(syscall.SIGABRT) // as the watchdog of systemd does
	if state := n.awaitEnd(); state.Sys().(syscall.WaitStatus).Signal() != syscall.SIGABRT || !n.logged("goroutine ") {
		t.Errorf("ended by %v, want SIGABRT, and stacks in the log", state)
	}
	n.start()
	n.awaitReady()

	ended := make(chan struct{})
	var hangups sync.WaitGroup
	defer hangups.Wait()
	defer close(ended)
	hangups.Go(func() {
		every := time.NewTicker(time.Millisecond)
		defer every.Stop()
		for {
			select {
			case <-every.C:
				_ = n.Child().Signal(syscall.SIGHUP) // fails once the process has ended
			case <-ended:
				return
			}
		}
	})
	n.stop() // checks that the signals did not cut it short
}
