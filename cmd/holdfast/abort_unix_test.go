//go:build linux || darwin || freebsd

package main

import (
	"bytes"
	"os"
	"os/exec"
	"runtime/debug"
	"strings"
	"sync"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/holdfastdb/holdfast/server/config"
)

// fatalEnds are functions that crash the process, as a bug in Go code would. The test runs each of them in a process of its
// own.
var fatalEnds = map[string]func(){
	"panic": func() { panic("on purpose") },
	"panic in a goroutine": func() {
		go func() { panic("on purpose") }()
		select {}
	},
	"nil pointer": func() {
		var none *config.Config
		none.NodeID = "x"
	},
	"stack overflow": func() {
		debug.SetMaxStack(1 << 20)
		var deeper func(n int) int
		deeper = func(n int) int { return deeper(n+1) + 1 }
		deeper(0)
	},
	"unlocked mutex": func() { new(sync.Mutex).Unlock() },
}

func init() { programs["holdfast-fatal"] = endFatally }

func endFatally() {
	abortOnPanic()
	var limit unix.Rlimit
	if err := unix.Getrlimit(unix.RLIMIT_CORE, &limit); err != nil || limit.Cur != 0 {
		os.Exit(exitFailed) // abortOnPanic has not disabled core files
	}
	fatalEnds[os.Args[1]]()
}

func TestFatalError_AbortsWithStackTrace(t *testing.T) {
	for end := range fatalEnds {
		t.Run(end, func(t *testing.T) {
			t.Parallel()
			var said bytes.Buffer
			cmd := exec.CommandContext(t.Context(), "holdfast-fatal", end)
			cmd.Stderr = &said
			err := cmd.Run()
			if got := signalOf(cmd.ProcessState); got != syscall.SIGABRT {
				t.Errorf("ended by %v (%v), want SIGABRT", got, err)
			}
			if !strings.Contains(said.String(), "goroutine ") {
				t.Errorf("no stack was printed: %.2000s", said.String())
			}
		})
	}
}

// signalOf returns the signal that ended a process, or -1 if it exited.
func signalOf(state *os.ProcessState) syscall.Signal {
	return state.Sys().(syscall.WaitStatus).Signal()
}
