package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/cluster/wire"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// linksTested is how long a leader may need to find a broken link.
const linksTested = 15 * time.Second

func (s *sim) expectTolerance(leader *simNode, want int) {
	s.t.Helper()
	status := must.Get(leader.node.Status(s.t.Context()))(s.t)
	metric := series(s.t, leader.node)["holdfast_cluster_failure_tolerance"]
	if status.FailureTolerance != want || metric != float64(want) {
		s.t.Fatalf("the status tolerates %d failures and the metric %v, want %d", status.FailureTolerance, metric, want)
	}
}

func TestLinks_CutsLowerTolerance(t *testing.T) {
	for name, c := range map[string]struct {
		nodes, want int
		cuts        [][2]int // between followers
	}{
		"three nodes":             {3, 0, [][2]int{{0, 1}}},
		"five nodes":              {5, 1, [][2]int{{0, 1}}},
		"reaches only the leader": {5, 1, [][2]int{{0, 3}, {1, 3}, {2, 3}}},
		"two halves":              {5, 0, [][2]int{{0, 2}, {0, 3}, {1, 2}, {1, 3}}},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, c.nodes, nil, func(s *sim) {
				s.converge()
				leader := s.leader()
				followers := s.others(leader.id)
				for _, cut := range c.cuts {
					s.net.Cut(followers[cut[0]].id, followers[cut[1]].id)
				}
				time.Sleep(linksTested)
				s.expectTolerance(leader, c.want)
				s.net.HealAll()
				time.Sleep(linkInterval)
				s.expectTolerance(leader, c.nodes/2)
			})
		})
	}
}

// firewall rejects new connections on one link, and leaves established ones open.
type firewall struct {
	wire.Network
	id      string
	blocked *atomic.Value // a [2]string
	delay   *atomic.Int64 // of each rejection
}

func (f firewall) Dial(ctx context.Context, id, protocol string) (net.Conn, error) {
	if f.blocked.Load() == [2]string{f.id, id} {
		time.Sleep(time.Duration(f.delay.Load()))
		return nil, errors.New("prohibited")
	}
	return f.Network.Dial(ctx, id, protocol)
}

func TestLinks_FirewallSparesOpenConnections(t *testing.T) {
	var blocked atomic.Value
	var delay atomic.Int64
	simulate(t, 3, func(c *Config) { c.Network = firewall{c.Network, c.NodeID, &blocked, &delay} }, func(s *sim) {
		time.Sleep(linksTested)
		leader := s.leader()
		a, b := s.others(leader.id)[0], s.others(leader.id)[1]
		blocked.Store([2]string{a.id, b.id})
		time.Sleep(linksTested)
		status := must.Get(b.node.Status(s.t.Context()))(s.t)
		if status.Healthy || !strings.Contains(fmt.Sprint(status), a.id+" can't connect to "+b.id+" (prohibited)") {
			s.t.Errorf("the status doesn't name the link: %+v", status)
		}
		if _, err := s.change(leader, Change{Verb: VerbDrain, ID: leader.id, DryRun: true}); !errors.Is(err, ErrUnsafe) {
			s.t.Errorf("draining the leader: got %v, want ErrUnsafe", err)
		}
		delay.Store(int64(4 * time.Second)) // the follower now responds too late, which must not count as a repair
		time.Sleep(linksTested)
		s.expectTolerance(leader, 0)
		s.kill(b.id)
		s.mustChange(leader, Change{Verb: VerbRemove, ID: b.id})
	})
}

func TestLinks_RestartBreaksNone(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		s.converge()
		leader := s.leader()
		id := s.others(leader.id)[0].id
		for i := range 20 {
			s.kill(id)
			time.Sleep(time.Duration(i) * 100 * time.Millisecond)
			s.start(id)
			if broken := leader.node.checkups.brokenLinks(); broken != nil {
				s.t.Fatalf("after restart %d: %v", i, broken)
			}
			time.Sleep(3 * time.Second)
		}
	})
}
