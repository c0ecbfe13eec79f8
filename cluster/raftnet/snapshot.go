package raftnet

import (
	"context"
	"io"
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/cluster/wire"
)

// PendingSnapshot is a snapshot that Raft has opened, but that isn't exported yet. The Raft library opens snapshots for dead nodes
// and ended terms, too, and repeats a failed export without a pause.
type PendingSnapshot struct {
	Archive // nil before the export
	Meta    *raft.SnapshotMeta
	// Export exports the snapshot. It may wait for as long as the snapshot is wanted.
	Export func(receiver string, wanted func() bool) (*raft.SnapshotMeta, Archive, error)
}

// Archive is an exported snapshot.
type Archive interface {
	io.ReadCloser
	// Lifetime ends when the transfer must be aborted, and at the latest when the archive is closed.
	Lifetime() context.Context
}

// export exports the snapshot, and updates the request, because the table may have moved on since Raft opened it.
func (p *PendingSnapshot) export(receiver raft.ServerID, args *raft.InstallSnapshotRequest, wanted func() bool) error {
	meta, archive, err := p.Export(string(receiver), wanted)
	if err != nil {
		return err
	}
	p.Archive, *p.Meta = archive, *meta // after the transfer, Raft reads from Meta where the receiver's log continues
	args.LastLogIndex, args.LastLogTerm, args.Size = meta.Index, meta.Term, meta.Size
	args.Configuration, args.ConfigurationIndex = raft.EncodeConfiguration(meta.Configuration), meta.ConfigurationIndex
	return nil
}

// Close implements io.Closer.
func (p *PendingSnapshot) Close() error {
	if p.Archive == nil {
		return nil
	}
	return p.Archive.Close()
}

// snapshotConn sends one snapshot. If that times out, the receiver's next one gets twice the time. The Raft library derives
// the deadline only from the archive's size, so a slow link or a long import would fail in every attempt.
type snapshotConn struct {
	net.Conn
	receiver string
	times    *sync.Map // Connections.snapshotTimes
	began    time.Time
	allowed  time.Duration
}

func (c *snapshotConn) SetDeadline(deadline time.Time) error {
	c.began, c.allowed = time.Now(), time.Until(deadline)
	if longer, ok := c.times.LoadAndDelete(c.receiver); ok {
		c.allowed = max(c.allowed, longer.(time.Duration))
	}
	return c.Conn.SetDeadline(c.began.Add(c.allowed))
}

func (c *snapshotConn) Close() error {
	if time.Since(c.began) >= c.allowed {
		c.times.Store(c.receiver, 2*c.allowed)
	}
	return c.Conn.Close()
}

// receiveSnapshot passes a snapshot to Raft and waits for the import, so that the next request is compared with the new state.
//
// It rejects a snapshot of an earlier term, and only acknowledges one whose entries this node has applied. Raft would read both in
// its main loop. It would also import the latter, and forget the membership changes that follow it in the log.
func (g *Transport) receiveSnapshot(rpc raft.RPC, args *raft.InstallSnapshotRequest) {
	if r := g.raft.Load(); r != nil && (args.Term < r.CurrentTerm() || args.LastLogIndex <= g.applied()) {
		g.tasks.Go(func() {
			_, err := io.Copy(io.Discard, rpc.Reader)
			term := r.CurrentTerm()
			rpc.Respond(&raft.InstallSnapshotResponse{Term: term, Success: args.Term >= term}, err)
		})
		return
	}
	data := &incomingSnapshot{data: rpc.Reader, leader: string(args.ID), term: args.Term, transport: g}
	imported := make(chan raft.RPCResponse, 1)
	g.enqueue(raft.RPC{Command: args, Reader: data, RespChan: imported})
	select {
	case result := <-imported:
		rpc.Respond(result.Response, result.Error)
	case <-g.stop:
	}
}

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
	term      uint64
	transport *Transport
}

func (s *incomingSnapshot) Read(p []byte) (int, error) {
	done := make(chan struct{})
	defer close(done)
	watch := time.AfterFunc(s.transport.timeout, func() {
		for s.transport.hearsLeader(s.term) {
			select {
			case <-done:
				return
			case <-time.After(s.transport.stagger):
			}
		}
		s.transport.stream.interrupt(s.leader)
	})
	defer watch.Stop()
	return s.data.Read(p)
}

// hearsLeader reports whether the leader of a term has sent a message within the timeout of a call. A later leader's
// heartbeats don't count, because Raft also reads a former leader's snapshot to its end, only to discard it.
func (g *Transport) hearsLeader(term uint64) bool {
	r := g.raft.Load()
	return r != nil && r.CurrentTerm() == term && time.Since(r.LastContact()) < g.timeout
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
