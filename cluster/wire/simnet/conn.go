package simnet

import (
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// windowBytes is the maximum amount of unread data in one direction of a connection
// in memory.
const windowBytes = 1 << 20

// pipe is a connection in memory. It has a stream for each direction.
type pipe struct {
	network *Network
	// ids are the two nodes. The node ids[0] has opened the connection to ids[1].
	ids      [2]string
	protocol string
	used     atomic.Uint64 // the value of Network.writes at the last write
	stalled  bool          // protected by Network.mu

	mu      sync.Mutex
	changed *sync.Cond
	// streams[i] contains the data that the node ids[i] has sent.
	streams [2]stream
	// ends[i] is the state of the connection at the node ids[i].
	ends [2]end
}

type stream struct {
	condition
	queue []chunk
	size  int
	// finished means that the sender has closed the connection. The receiver still gets the
	// queued data, and then io.EOF.
	finished bool
}

type chunk struct {
	due  time.Time
	data []byte
}

type end struct {
	closed      bool
	read, write deadline
}

func newPipe(nw *Network, ids [2]string, protocol string) *pipe {
	p := &pipe{network: nw, ids: ids, protocol: protocol}
	p.changed = sync.NewCond(&p.mu)
	return p
}

// adjust applies the current faults between the two nodes to the pipe.
func (p *pipe) adjust(now [2]condition) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i := range p.streams {
		p.streams[i].condition = now[i]
		p.streams[i].cut = now[i].cut || p.stalled
	}
	p.changed.Broadcast()
}

func (p *pipe) broadcast() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.changed.Broadcast()
}

// Conn is one end of a connection in memory.
type Conn struct {
	pipe *pipe
	side int
}

// PeerID returns the id of the other node.
func (c *Conn) PeerID() string { return c.pipe.ids[1-c.side] }

// LocalAddr returns this node's id as an address.
func (c *Conn) LocalAddr() net.Addr { return addr(c.pipe.ids[c.side]) }

// RemoteAddr returns the other node's id as an address.
func (c *Conn) RemoteAddr() net.Addr { return addr(c.pipe.ids[1-c.side]) }

func (c *Conn) fault(op string, err error) error {
	return &net.OpError{Op: op, Net: "memory", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
}

func (c *Conn) Read(b []byte) (int, error) {
	p := c.pipe
	p.mu.Lock()
	defer p.mu.Unlock()
	own, in := &p.ends[c.side], &p.streams[1-c.side]
	for {
		switch {
		case own.closed:
			return 0, c.fault("read", net.ErrClosed)
		case own.read.passed():
			return 0, c.fault("read", os.ErrDeadlineExceeded)
		case len(b) == 0:
			return 0, nil
		}
		if n := in.take(b); n > 0 {
			p.changed.Broadcast()
			return n, nil
		}
		if in.finished && len(in.queue) == 0 && !in.cut {
			return 0, io.EOF
		}
		p.changed.Wait()
	}
}

func (c *Conn) Write(b []byte) (int, error) {
	p := c.pipe
	p.used.Store(p.network.writes.Add(1))
	p.mu.Lock()
	defer p.mu.Unlock()
	own, out := &p.ends[c.side], &p.streams[c.side]
	total := 0
	for {
		switch {
		case own.closed:
			return total, c.fault("write", net.ErrClosed)
		case own.write.passed():
			return total, c.fault("write", os.ErrDeadlineExceeded)
		case p.ends[1-c.side].closed && !p.streams[1-c.side].cut && !out.cut:
			return total, c.fault("write", syscall.ECONNRESET)
		case total == len(b):
			return total, nil
		}
		if n := min(windowBytes-out.size, len(b)-total); n > 0 {
			delay := out.delay + out.narrow.pass(n)
			out.put(b[total:total+n], delay)
			if delay > 0 {
				time.AfterFunc(delay, p.broadcast)
			}
			total += n
			p.changed.Broadcast()
			if total == len(b) {
				return total, nil
			}
		}
		p.changed.Wait()
	}
}

// Close closes the connection in both directions. The other node can still read what was
// written before.
func (c *Conn) Close() error {
	p := c.pipe
	p.mu.Lock()
	own := &p.ends[c.side]
	if own.closed {
		p.mu.Unlock()
		return nil
	}
	own.closed = true
	own.read.set(p, time.Time{})
	own.write.set(p, time.Time{})
	p.streams[c.side].finished = true
	over := p.ends[1-c.side].closed
	p.changed.Broadcast()
	p.mu.Unlock()
	if over {
		p.network.forget(p)
	}
	return nil
}

// SetDeadline sets the deadline for reads and writes, including those that are already
// waiting. The zero time means no deadline.
func (c *Conn) SetDeadline(t time.Time) error {
	return c.set(t, true, true)
}

// SetReadDeadline sets the deadline for reads, including those that are already waiting.
// The zero time means no deadline.
func (c *Conn) SetReadDeadline(t time.Time) error {
	return c.set(t, true, false)
}

// SetWriteDeadline sets the deadline for writes, including those that are already waiting.
// The zero time means no deadline.
func (c *Conn) SetWriteDeadline(t time.Time) error {
	return c.set(t, false, true)
}

func (c *Conn) set(t time.Time, read, write bool) error {
	p := c.pipe
	p.mu.Lock()
	defer p.mu.Unlock()
	own := &p.ends[c.side]
	if own.closed {
		return c.fault("set deadline", net.ErrClosed)
	}
	if read {
		own.read.set(p, t)
	}
	if write {
		own.write.set(p, t)
	}
	p.changed.Broadcast()
	return nil
}

// put appends a copy of the data to the queue of this stream.
func (s *stream) put(b []byte, delay time.Duration) {
	var due time.Time
	if delay > 0 {
		due = time.Now().Add(delay)
	}
	s.queue = append(s.queue, chunk{due: due, data: append([]byte(nil), b...)})
	s.size += len(b)
}

// take moves data that has arrived from the queue into the buffer b, and returns how many
// bytes it has moved.
func (s *stream) take(b []byte) int {
	if s.cut {
		return 0
	}
	total := 0
	for len(s.queue) > 0 && total < len(b) {
		head := &s.queue[0]
		if !head.due.IsZero() && time.Now().Before(head.due) {
			break
		}
		n := copy(b[total:], head.data)
		total += n
		head.data = head.data[n:]
		if len(head.data) == 0 {
			s.queue = s.queue[1:]
		}
	}
	s.size -= total
	return total
}

// deadline is a deadline for reads or writes. When it passes, it wakes all readers and
// writers of the pipe.
type deadline struct {
	at    time.Time
	timer *time.Timer
}

func (d *deadline) passed() bool { return !d.at.IsZero() && !time.Now().Before(d.at) }

func (d *deadline) set(p *pipe, at time.Time) {
	if d.timer != nil {
		d.timer.Stop()
		d.timer = nil
	}
	d.at = at
	if wait := time.Until(at); !at.IsZero() && wait > 0 {
		d.timer = time.AfterFunc(wait, p.broadcast)
	}
}
