package output

import (
	"io"
	"time"

	"github.com/jedib0t/go-pretty/v6/progress"
)

// Bar shows the progress of one task on a terminal. On any other writer it prints nothing, so that logs and pipes stay
// readable.
type Bar struct {
	writer  progress.Writer
	tracker *progress.Tracker // nil if nothing is printed
	done    chan struct{}
}

// shareSteps is the number of steps of a bar that shows a fraction.
const shareSteps = 1000

// NewByteBar starts a bar that counts the bytes written to it. A total below 1 means that the total is unknown.
func NewByteBar(w io.Writer, name string, total int64) *Bar {
	return newBar(w, &progress.Tracker{Message: name, Total: max(total, 0), Units: progress.UnitsBytes},
		progress.StyleVisibility{Percentage: total > 0, Tracker: true, Speed: true, Value: true, Time: true})
}

// NewShareBar starts a bar that shows the share passed to Update.
func NewShareBar(w io.Writer, name string) *Bar {
	return newBar(w, &progress.Tracker{Message: name, Total: shareSteps}, progress.StyleVisibility{Percentage: true, Tracker: true})
}

func newBar(w io.Writer, tracker *progress.Tracker, visible progress.StyleVisibility) *Bar {
	b := &Bar{}
	if !IsTerminal(w) {
		return b
	}
	b.writer = progress.NewWriter()
	b.writer.SetOutputWriter(w)
	b.writer.SetUpdateFrequency(200 * time.Millisecond)
	b.writer.SetStyle(progress.StyleBlocks)
	b.writer.Style().Visibility = visible
	b.writer.AppendTracker(tracker)
	b.writer.SetAutoStop(true) // Stop has no effect if Close calls it before Render has begun
	b.tracker, b.done = tracker, make(chan struct{})
	go func() {
		defer close(b.done)
		b.writer.Render()
	}()
	return b
}

// Write implements io.Writer. It counts the bytes and drops them.
func (b *Bar) Write(p []byte) (int, error) {
	if b.tracker != nil {
		b.tracker.Increment(int64(len(p)))
	}
	return len(p), nil
}

// Update shows a message and a share between 0 and 1.
func (b *Bar) Update(message string, share float64) {
	if b.tracker == nil {
		return
	}
	b.tracker.UpdateMessage(message)
	b.tracker.SetValue(int64(min(share, 0.999) * shareSteps)) // the library ends the bar when it reaches the total
}

// Close completes the bar and waits until it is drawn.
func (b *Bar) Close() {
	if b.tracker == nil {
		return
	}
	b.tracker.MarkAsDone()
	b.writer.Stop()
	<-b.done
}
