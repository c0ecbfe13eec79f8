package fault

import (
	"context"
	"fmt"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
	"github.com/holdfastdb/holdfast/internal/testing/chaos/traffic"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
)

// overload sends far more requests than the cluster can process, from clients that do not pause. That must not cause an
// election.
func overload(ctx context.Context, s *Injection) error {
	const clients = 1024
	elections := s.Elections()
	ctx, stop := context.WithTimeout(ctx, 4*time.Second)
	defer stop()
	var outcomes [history.Rejected + 1]atomic.Int64
	var running sync.WaitGroup
	for i := range clients {
		running.Go(func() {
			for n := uint64(1); ctx.Err() == nil; n++ {
				response := s.Transport.Do(ctx, i%s.Size(), traffic.Request{Kind: history.Create, N: n})
				outcomes[response.Outcome].Add(1)
			}
		})
	}
	running.Wait()
	s.addProof("%d clients: %d logins succeeded, %d were refused, %d got no answer; there were %d elections",
		clients, outcomes[history.OK].Load(), outcomes[history.Rejected].Load(), outcomes[history.Unknown].Load(), s.Elections()-elections)
	return nil
}

// exhaustFiles lowers a node's limit of open files, so that it can open only a few more, and opens many connections to the
// node.
func exhaustFiles(ctx context.Context, s *Injection) error {
	const spare, wanted = 16, 200
	n := s.all()[0]
	s.addHit(n)
	open, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", s.Nodes[n].Child().PID()))
	if err != nil {
		return err
	}
	before, err := s.LimitFiles(n, len(open)+spare)
	if err != nil {
		return err
	}
	s.onUndo(func() error {
		if !s.Nodes[n].Running() { // a node that needs a new file for its log at this moment ends itself
			return s.Start(n)
		}
		_, err := s.LimitFiles(n, before)
		return err
	})
	dialer := net.Dialer{Timeout: 5 * time.Second}
	for range wanted {
		if connection, err := dialer.DialContext(ctx, "tcp", s.Nodes[n].HTTPAddr); err == nil {
			defer connection.Close()
		}
	}
	if err := s.awaitLog(ctx, n, syscall.EMFILE.Error()); err != nil {
		return err
	}
	s.addProof("%s could open %d more files, and logged too many open files during %d connections", s.id(n), spare, wanted)
	return harness.Pause(ctx, 2*time.Second)
}
