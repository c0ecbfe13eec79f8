package cluster

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/cluster/raftnet"
	"github.com/holdfastdb/holdfast/cluster/wire"
	"github.com/holdfastdb/holdfast/cluster/wire/simnet"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/storage/room"
)

// beginTransfer makes the leader send 1.5 MiB to a follower at the given rate. The library's deadline is hours away.
func (s *sim) beginTransfer(bytesPerSecond int) (leader, late *simNode) {
	s.converge()
	leader = s.leader()
	late = s.others(leader.id)[0]
	leader.node.transport.Load().TimeoutScale >>= 10
	s.kill(late.id)
	for i := range 6 {
		time.Sleep(2 * time.Second)
		s.mustSet(leader, fmt.Sprint(i), strings.Repeat("x", 256<<10))
	}
	time.Sleep(2 * time.Second)
	s.net.Limit(leader.id, late.id, bytesPerSecond)
	s.start(late.id)
	s.eventually(10*time.Second, "an export", func() bool { return leader.node.counts.Exported.Load() == 1 })
	time.Sleep(500 * time.Millisecond)
	return leader, late
}

// vanish ends a node as if its machine had failed. Nothing resets the leader's connections.
func (s *sim) vanish(leader, one *simNode) {
	for range 20 { // each call stalls one connection
		s.net.Stall(leader.id, one.id)
	}
	s.kill(one.id)
}

func (s *sim) holdsEntries(leader *simNode) bool {
	return leader.node.snapshots.AwaitedEntries(1<<30) > 0
}

func TestOutgoing_EndsWhenTheReceiverReturnsOnAnotherMachine(t *testing.T) {
	for _, downtime := range []time.Duration{0, 5 * time.Second, 30 * time.Second} {
		t.Run(downtime.String(), func(t *testing.T) {
			simulate(t, 3, tinyLog, func(s *sim) {
				leader, late := s.beginTransfer(1 << 20)
				s.vanish(leader, late)
				time.Sleep(downtime)
				returned := s.start(late.id)
				s.eventually(30*time.Second, "the node catches up", func() bool { return returned.Ready() == nil })
			})
		})
	}
}

func TestOutgoing_EndsWithItsLifetime(t *testing.T) {
	var free atomic.Int64
	withRoom := func(c *Config) {
		tinyLog(c)
		c.Room = &room.Room{
			Mark:  100 << 20,
			Disk:  func() (int64, int64) { return free.Load(), 1 << 40 },
			Table: func() (int64, int64) { return 0, 0 },
		}
	}
	for name, end := range map[string]func(s *sim, leader, late *simNode){
		"term": func(s *sim, leader, _ *simNode) { s.isolate(leader.id) },
		"membership": func(s *sim, leader, late *simNode) {
			must.Get(s.change(leader, Change{Verb: VerbRemove, ID: late.id}))(s.t)
		},
		"room":    func(*sim, *simNode, *simNode) { free.Store(20 << 20) },
		"silence": func(*sim, *simNode, *simNode) { time.Sleep(receiverSilence) },
	} {
		t.Run(name, func(t *testing.T) {
			free.Store(1 << 30)
			simulate(t, 3, withRoom, func(s *sim) {
				leader, late := s.beginTransfer(1 << 20)
				s.vanish(leader, late)
				time.Sleep(30 * time.Second)
				if !s.holdsEntries(leader) {
					s.t.Fatal("the transfer has ended too soon")
				}
				end(s, leader, late)
				s.eventually(5*time.Second, "the log is released", func() bool { return !s.holdsEntries(leader) })
			})
		})
	}
}

// inPackets makes a large write arrive bit by bit on a narrow link.
type inPackets struct{ wire.Network }

type packetConn struct{ *simnet.Conn }

func (n inPackets) Dial(ctx context.Context, id, protocol string) (net.Conn, error) {
	conn, err := n.Network.Dial(ctx, id, protocol)
	if err != nil {
		return nil, err
	}
	return packetConn{conn.(*simnet.Conn)}, nil
}

func (c packetConn) Write(p []byte) (int, error) {
	for packet := range slices.Chunk(p, 2048) {
		if _, err := c.Conn.Write(packet); err != nil {
			return 0, err
		}
	}
	return len(p), nil
}

func TestOutgoing_OutlastsASlowReceiver(t *testing.T) {
	const long = receiverSilence + 30*time.Second
	for name, phases := range map[string]script{"export": {exporting: {long}}, "import": {exporting: {time.Second}, importing: {long}}} {
		t.Run(name, func(t *testing.T) {
			simulateLarge(t, 3, phases.takes, func(l *largeSim) {
				leader := l.beginExport()
				l.eventually(2*long, "n3 catches up", func() bool { return l.nodes["n3"].node.Ready() == nil })
				if exports := leader.node.counts.Exported.Load(); exports != 1 {
					l.t.Errorf("%d exports", exports)
				}
			})
		})
	}
	t.Run("link", func(t *testing.T) {
		simulate(t, 3, func(c *Config) { tinyLog(c); c.Network = inPackets{c.Network} }, func(s *sim) {
			leader, late := s.beginTransfer(3 << 10)
			s.net.Delay(late.id, leader.id, 2*raftnet.CallTimeout) // so only the data shows that the receiver lives
			time.Sleep(long)
			if exports := leader.node.counts.Exported.Load(); exports != 1 || !s.holdsEntries(leader) {
				s.t.Errorf("the transfer was aborted, and there were %d exports", exports)
			}
		})
	})
}
