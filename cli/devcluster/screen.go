package devcluster

import (
	"fmt"
	"io"
	"sync"

	"github.com/holdfastdb/holdfast/internal/lifecycle"
	"github.com/holdfastdb/holdfast/internal/output"
)

// clearLine is the escape sequence that moves the cursor to the start of its line and clears the line (ECMA-48).
const clearLine = "\r\x1b[2K"

// terminal lets several goroutines print whole lines above a status line, which is updated in place. If the output is not a
// terminal, there is no status line.
type terminal struct {
	mu     sync.Mutex
	w      io.Writer
	screen bool
	status string // the status line; empty if there is none
}

// newTerminal returns a terminal that never blocks, so that paused output doesn't keep a node from restarting. Call flush before
// the process exits.
func newTerminal(w io.Writer) (t *terminal, flush func()) {
	queue := lifecycle.NewOutput(w, func(dropped uint64) {
		fmt.Fprintf(w, "dropped %d lines because stdout was blocked or closed\n", dropped)
	})
	return &terminal{w: queue, screen: output.IsTerminal(w)}, queue.Flush
}

func (t *terminal) say(format string, args ...any) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.status == "" {
		fmt.Fprintf(t.w, format+"\n", args...)
		return
	}
	fmt.Fprintf(t.w, clearLine+format+"\n", args...)
	t.draw()
}

// refresh replaces the status line. An empty status removes it.
func (t *terminal) refresh(status string) {
	if !t.screen {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	fmt.Fprint(t.w, clearLine)
	t.status = status
	t.draw()
}

func (t *terminal) draw() {
	if t.status != "" {
		fmt.Fprint(t.w, output.WrapOff+t.status+output.WrapOn)
	}
}
