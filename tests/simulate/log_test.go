package simulate

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"sync"
)

// verbose is set by HOLDFAST_TEST_LOG=1. All log lines are then printed immediately.
var verbose = os.Getenv("HOLDFAST_TEST_LOG") != ""

// logTail keeps the end of a node's log.
type logTail struct {
	node *node

	mu   sync.Mutex
	kept [keptLines]string // a ring buffer
	next int
}

const keptLines = 300

// add adds a message of the simulation.
func (l *logTail) add(words string) { fmt.Fprintf(l, "at=%s *** %s\n", l.now(), words) }

// now returns the time in seconds since the start of the run, like all times in the report.
func (l *logTail) now() string { return fmt.Sprintf("%.3f", l.node.world.record.Now().Seconds()) }

// Write adds one line.
func (l *logTail) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.kept[l.next%keptLines] = l.node.id + " " + string(line)
	if verbose {
		fmt.Fprint(os.Stderr, l.kept[l.next%keptLines])
	}
	l.next++
	return len(line), nil
}

// write prints the lines, the oldest first.
func (l *logTail) write(w io.Writer) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i := max(0, l.next-keptLines); i < l.next; i++ {
		fmt.Fprint(w, l.kept[i%keptLines])
	}
}

func (l *logTail) logger() *slog.Logger {
	options := slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey {
			return slog.String("at", l.now())
		}
		return a
	}}
	if verbose {
		options.Level = slog.LevelDebug
	}
	return slog.New(logHandler{slog.NewTextHandler(l, &options), l.node})
}

// logHandler is the slog handler of a node. It also records new leaders: a node logs "leading" once it has applied the first
// entry of its term.
type logHandler struct {
	slog.Handler
	node *node
}

func (h logHandler) Handle(ctx context.Context, r slog.Record) error {
	if r.Message == "leading" {
		r.Attrs(func(a slog.Attr) bool {
			if a.Key == "term" {
				h.node.world.ledger.leads(h.node, a.Value.Uint64())
			}
			return true
		})
	}
	return h.Handler.Handle(ctx, r)
}

func (h logHandler) WithAttrs(more []slog.Attr) slog.Handler {
	return logHandler{h.Handler.WithAttrs(more), h.node}
}
