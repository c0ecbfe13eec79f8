package world

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/internal/testing/harness"
)

// Trace uses strace to make a node's fsync calls on one file fail or hang, or on all if "file" is empty. The argument "effect" uses
// strace's notation, for example "error=EIO:when=1" or "delay_enter=60000000". Trace returns when strace is attached. The function that it
// returns detaches strace.
func (w *World) Trace(ctx context.Context, node int, file, effect string) (end func() error, err error) {
	strace, err := harness.Program("strace")
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(strace, "-f", "-p", strconv.Itoa(w.Nodes[node].Child().PID()),
		"-o", w.traceFile(node), "-e", "trace=fdatasync,fsync", "-e", "inject=fdatasync,fsync:"+effect)
	if file != "" {
		cmd.Args = append(cmd.Args, "-P", file)
	}
	said, err := cmd.StderrPipe()
	if err != nil {
		return nil, err
	}
	child, err := w.children.Run(cmd)
	if err != nil {
		return nil, err
	}
	stop := context.AfterFunc(ctx, child.Kill) // otherwise the wait for strace's output could last forever
	defer stop()
	lines := bufio.NewScanner(said)
	for lines.Scan() {
		if strings.Contains(lines.Text(), "attached") {
			return func() error { child.Kill(); return nil }, nil
		}
	}
	child.Kill()
	return nil, fmt.Errorf("strace could not attach to %s", name(node))
}

func (w *World) traceFile(node int) string {
	return filepath.Join(w.cfg.Dir, "strace-"+name(node)+".log")
}

// DelayedSyncs returns how many syncs the node's latest Trace has delayed.
func (w *World) DelayedSyncs(node int) (int, error) {
	log, err := os.ReadFile(w.traceFile(node))
	return strings.Count(string(log), "(DELAYED)"), err
}

// LimitFiles sets the limit of open files of a running node and returns the previous limit.
func (w *World) LimitFiles(node, files int) (before int, err error) {
	pid := strconv.Itoa(w.Nodes[node].Child().PID())
	out, err := output("", "prlimit", "--pid", pid, "--nofile", "--noheadings", "--raw", "--output", "SOFT")
	if err != nil {
		return 0, err
	}
	if before, err = strconv.Atoi(strings.TrimSpace(string(out))); err != nil {
		return 0, err
	}
	return before, run("", "prlimit", "--pid", pid, fmt.Sprintf("--nofile=%d:", files))
}
