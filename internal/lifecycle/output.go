package lifecycle

import (
	"bytes"
	"io"
	"os/signal"
	"sync"
	"syscall"
	"time"
)

const (
	// maxQueuedBytes limits the lines that wait for the reader.
	maxQueuedBytes = 4 << 20
	// Flush waits flushAll for the whole queue. Then it keeps only the newest lastBytes, and waits flushLast for those.
	flushAll, flushLast = time.Second, 2 * time.Second
	lastBytes           = 16 << 10
)

// Output writes lines to stdout or stderr without ever blocking its callers. If the reader stalls, Output drops the oldest
// lines, because the newest ones say why a process exits.
type Output struct {
	to     io.Writer
	report func(dropped uint64)

	mu                sync.Mutex
	lines             [][]byte
	size              int           // of lines, in bytes
	emptied           chan struct{} // closed when the queue has been written; nil while there is nothing to write
	dropped, reported uint64
}

// NewOutput returns an Output that calls report when the reader is back after lines were dropped. report may write directly to
// the reader. From now on, the process also outlives its reader: a write fails instead of raising SIGPIPE.
func NewOutput(to io.Writer, report func(dropped uint64)) *Output {
	signal.Ignore(syscall.SIGPIPE)
	return &Output{to: to, report: report}
}

// Write queues one line. It never fails.
func (o *Output) Write(line []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.lines, o.size = append(o.lines, bytes.Clone(line)), o.size+len(line)
	if o.size > maxQueuedBytes {
		o.trim(maxQueuedBytes / 2) // one large gap needs fewer reports than many small ones
	}
	if o.emptied == nil {
		o.emptied = make(chan struct{})
		go o.writeQueued()
	}
	return len(line), nil
}

// trim drops the oldest lines until the rest fits into size, but never the newest line. The caller holds o.mu.
func (o *Output) trim(size int) {
	for o.size > size && len(o.lines) > 1 {
		o.pop()
		o.dropped++
	}
}

func (o *Output) pop() (line []byte) {
	line, o.lines[0] = o.lines[0], nil
	o.lines, o.size = o.lines[1:], o.size-len(line)
	return line
}

// writeQueued writes until the queue is empty. It releases o.mu whenever it may block.
func (o *Output) writeQueued() {
	o.mu.Lock()
	defer o.mu.Unlock()
	for len(o.lines) > 0 {
		line := o.pop()
		o.mu.Unlock()
		_, err := o.to.Write(line)
		o.mu.Lock()
		if err != nil {
			o.dropped++
		} else if gap := o.dropped - o.reported; gap > 0 {
			o.reported = o.dropped
			o.mu.Unlock()
			o.report(gap)
			o.mu.Lock()
		}
	}
	close(o.emptied)
	o.emptied = nil
}

// Dropped returns the number of lines that were dropped or couldn't be written.
func (o *Output) Dropped() uint64 {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.dropped
}

// Flush waits a limited time for the queued lines. Call it before the process exits.
func (o *Output) Flush() {
	o.flush(maxQueuedBytes, flushAll)
	o.flush(lastBytes, flushLast)
}

func (o *Output) flush(size int, limit time.Duration) {
	o.mu.Lock()
	o.trim(size)
	emptied := o.emptied
	o.mu.Unlock()
	if emptied == nil {
		return
	}
	select {
	case <-emptied:
	case <-time.After(limit):
	}
}
