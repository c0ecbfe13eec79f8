package storage

import "time"

// Pace limits the processor time of a long read, such as an export. With a Pace of 2, for
// example, the read sleeps twice as long as it works. Without these pauses, reading a
// million sessions would occupy a core for seconds and delay requests.
//
// A thread with low priority would not help. While such a thread waits for a core, it still
// occupies one of the Go runtime's processors (a P). When the garbage collector stops all
// goroutines, it would have to wait for that thread.
type Pace int

const (
	Full   Pace = 0 // does not sleep; for a process that serves no requests
	Steady Pace = 1 // uses half of a core; for reads whose result somebody waits for
	Gentle Pace = 2 // uses a third of a core, and reads one page at a time; for reads in the background
)

const (
	paceWork  = time.Millisecond // how long a read works before it sleeps
	paceBytes = 16 << 10         // how many bytes are read before the time is checked again
)

// pacer slows a long read or a flush down to its Pace by sleeping in between.
type pacer struct {
	pace  Pace
	hurry func() bool // if set, reports whether to skip the next sleep
	began time.Time   // the end of the last sleep
	bytes int         // number of bytes since the last check of the time
}

// read sleeps if at least paceWork has passed since the last sleep. Call it after each read or
// write with its number of bytes.
func (p *pacer) read(bytes int) {
	if p.bytes += bytes; p.bytes < paceBytes {
		return
	}
	p.bytes = 0
	if time.Since(p.began) >= paceWork && (p.hurry == nil || !p.hurry()) {
		// Do not sleep in proportion to the elapsed time. On a busy machine, the read
		// spends most of that time waiting for a core, and would almost stop.
		time.Sleep(paceWork * time.Duration(p.pace))
		p.began = time.Now()
	}
}
