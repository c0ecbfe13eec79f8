package clusterops

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/lifecycle"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/session/duration"
)

// Watch holds the flags of `holdfast cluster watch`.
type Watch struct {
	remote.Remote
	Interval time.Duration
}

func (w *Watch) Check() error {
	return errors.Join(w.Remote.Check(),
		settings.Check(w.Interval >= 10*time.Millisecond && w.Interval <= time.Hour, "interval %s: must be between 10ms and 1h", duration.Format(w.Interval)))
}

// Run polls the state of the cluster and prints the changes until ctx ends. It returns an error if a node rejects the
// request, because a retry would not help.
func (w *Watch) Run(ctx context.Context, stdout io.Writer) error {
	seen := &statusPoller{given: w.Addrs}
	var terminal *screen
	if output.IsTerminal(stdout) && w.Output == output.Table {
		terminal = new(screen)
	}
	for {
		before := *seen
		err := seen.poll(ctx, w.Key)
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			return err
		}
		changes := before.changes(seen)
		switch now := time.Now(); {
		case terminal != nil:
			err = terminal.draw(stdout, seen, changes, now)
		case len(changes) > 0:
			err = printChanges(stdout, w.Output, seen, changes, now)
		}
		if err != nil {
			return err
		}
		if !lifecycle.Pause(ctx, w.Interval) {
			return nil
		}
	}
}

// printChanges writes one line for each change, or with JSON one object for all changes since the last poll.
func printChanges(stdout io.Writer, format string, w *statusPoller, changes []string, now time.Time) error {
	at := now.UTC().Format("2006-01-02T15:04:05.000Z")
	if format == output.JSON {
		line := struct {
			Time    string                `json:"time"`
			From    string                `json:"from,omitempty"`
			Changes []string              `json:"changes"`
			Status  *clusterstatus.Status `json:"status"`
		}{at, w.from, changes, w.status}
		if w.status == nil {
			line.From = ""
		}
		encoder := json.NewEncoder(output.JSONEscaper{W: stdout})
		encoder.SetEscapeHTML(false)
		return encoder.Encode(line)
	}
	for _, change := range changes {
		if _, err := fmt.Fprintf(stdout, "%s  %s\n", at, change); err != nil {
			return err
		}
	}
	return nil
}

// screenHistory limits the number of recent changes on a screen.
const screenHistory = 10

// screen is what a terminal shows.
type screen struct {
	recently []string // recent changes
	lines    int      // number of lines that the next update replaces
}

// draw replaces the status that the terminal shows.
func (s *screen) draw(stdout io.Writer, w *statusPoller, changes []string, now time.Time) error {
	for _, change := range changes {
		s.recently = append(s.recently, now.Format(time.TimeOnly)+"  "+change)
	}
	s.recently = s.recently[max(0, len(s.recently)-screenHistory):]
	var picture bytes.Buffer
	if w.status == nil {
		fmt.Fprintf(&picture, "%s  no node responds: %s\n", now.Format(time.TimeOnly), output.Printable(w.silence))
	} else {
		fmt.Fprintf(&picture, "%s  as %s sees it\n\n", now.Format(time.TimeOnly), w.from)
		PrintStatus(&picture, *w.status)
	}
	fmt.Fprintf(&picture, "\n%s\n", strings.Join(s.recently, "\n"))
	up := ""
	if s.lines > 0 {
		up = fmt.Sprintf("\x1b[%dA", s.lines)
	}
	s.lines = bytes.Count(picture.Bytes(), []byte("\n"))
	_, err := fmt.Fprintf(stdout, "%s\r\x1b[J%s%s%s", up, output.WrapOff, picture.Bytes(), output.WrapOn)
	return err
}
