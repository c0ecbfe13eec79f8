package raftnet

import (
	"io"
	"time"

	"github.com/holdfastdb/holdfast/cluster/wire"
)

// incomingSnapshot is the data of a snapshot that the leader is sending. The Raft library reads
// it in its main loop, without a deadline, and handles no vote until it's done. If the leader's
// machine failed during the transfer, the cluster could have no leader until TCP noticed.
//
// A read therefore fails once the leader has sent neither data nor heartbeats for the timeout of
// a call. Either condition alone would abort healthy transfers: data stalls when packets are
// lost, and heartbeats queue behind the data on a slow link.
type incomingSnapshot struct {
	data      io.Reader
	leader    string
	transport *Transport
}

func (s *incomingSnapshot) Read(p []byte) (int, error) {
	done := make(chan struct{})
	defer close(done)
	watch := time.AfterFunc(s.transport.timeout, func() {
		for s.transport.hearsLeader() {
			select {
			case <-done:
				return
			case <-time.After(s.transport.turn):
			}
		}
		s.transport.stream.interrupt(s.leader)
	})
	defer watch.Stop()
	return s.data.Read(p)
}

// hearsLeader reports whether the leader has sent a message within the timeout of a call.
func (g *Transport) hearsLeader() bool {
	r := g.raft.Load()
	return r != nil && time.Since(r.LastContact()) < g.timeout
}

// interrupt makes reads from another node fail. The Raft library then closes those connections.
func (s *Connections) interrupt(peer string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for conn := range s.open {
		if wire.PeerID(conn) == peer {
			_ = conn.SetReadDeadline(time.Now()) // fails only if the connection is closed
		}
	}
}
