package wire

import (
	"context"
	"fmt"
	"net"
	"sync"
	"time"
)

// fallbackAfter is how long a node's first address may take before the next one is tried too.
const fallbackAfter = 300 * time.Millisecond

// connect opens a TCP connection to the first of a node's addresses that responds. It tries an
// address once the previous one has failed or has taken longer than fallbackAfter. So a name
// server that is down does not separate the nodes, and a name with a new address is followed.
//
// The error wraps only that of the first address. A refused connection there shows that the
// node has ended. At the other addresses, it may come from another machine.
func (m *Mux) connect(ctx context.Context, id string, addrs []string) (net.Conn, error) {
	type result struct {
		try  int
		conn net.Conn
		err  error
	}
	results := make(chan result, len(addrs))
	ctx, cancel := context.WithCancel(ctx)
	var dialling sync.WaitGroup
	defer func() {
		cancel()
		dialling.Wait()
		close(results)
		for r := range results {
			if r.err == nil {
				_ = r.conn.Close()
			}
		}
	}()

	dialer := net.Dialer{KeepAliveConfig: keepAlive, Control: LimitSegments}
	faults := make([]error, len(addrs))
	for started, failed := 0, 0; failed < len(addrs); {
		var late <-chan time.Time
		if started < len(addrs) {
			try := started
			dialling.Go(func() {
				conn, err := dialer.DialContext(ctx, "tcp", addrs[try])
				results <- result{try, conn, err}
			})
			started++
			late = time.After(fallbackAfter)
		}
		select {
		case <-late:
		case r := <-results:
			if r.err == nil {
				if r.try > 0 {
					m.logFallback(id, addrs[0], addrs[r.try], faults[0])
				}
				return r.conn, nil
			}
			faults[r.try] = r.err
			failed++
		}
	}
	err := faults[0]
	for _, other := range faults[1:] {
		err = fmt.Errorf("%w; %v", err, other)
	}
	return nil, err
}
