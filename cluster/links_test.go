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

// With a multiplier, a stopped node counts as keeping up for longer than one second.
func TestLinks_RestartBreaksNone(t *testing.T) {
	for _, multiplier := range []int{1, 5} {
		t.Run(fmt.Sprint(multiplier), func(t *testing.T) {
			simulate(t, 3, func(c *Config) { c.RaftMultiplier = multiplier }, func(s *sim) {
				s.converge()
				leader := s.leader()
				id := s.others(leader.id)[1].id
				for i := range 30 {
					time.Sleep(3 * time.Second)
					s.kill(id)
					time.Sleep(time.Duration(i) * 170 * time.Millisecond)
					must.Get(s.start(id).Read(s.t.Context(), 0, true))(s.t)
					for _, m := range must.Get(leader.node.Status(s.t.Context()))(s.t).Members {
						if strings.Contains(m.Detail, "can't connect") {
							s.t.Errorf("after restart %d of %s, %s is unhealthy: %s", i, id, m.ID, m.Detail)
						}
					}
				}
			})
		})
	}
}

// All nodes serve while n2 leads, and n2 knows that n1 couldn't reach n3.
func TestLinks_LeaderZoneWaitsForABrokenLink(t *testing.T) {
	simulate(t, 3, func(c *Config) { c.Zone, c.LeaderZone = c.NodeID, "n1" }, func(s *sim) {
		s.eventually(time.Minute, "n1 leads", s.nodes["n1"].node.Leading)
		time.Sleep(time.Second)
		s.mustChange(s.leader(), Change{Verb: VerbTransfer, ID: "n2"})
		s.net.Cut("n1", "n3")
		time.Sleep(leaderZoneInterval + 10*time.Second)
		if err := s.nodes["n3"].node.Ready(); err != nil {
			s.t.Errorf("%s leads, and n3 serves nothing: %v", s.leader().id, err)
		}
		s.net.HealAll()
		s.eventually(time.Minute, "n1 leads again", s.nodes["n1"].node.Leading)
	})
}

// The cause of a broken link may be on either end, and the leader keeps a majority with the other one.
func TestLinks_EitherEndMayLeave(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		s.converge()
		leader := s.leader()
		ends := s.others(leader.id)
		s.net.Cut(ends[0].id, ends[1].id)
		time.Sleep(15 * time.Second)
		for _, end := range ends {
			for _, verb := range []Verb{VerbDrain, VerbDemote, VerbRemove} {
				if _, err := s.change(leader, Change{Verb: verb, ID: end.id, DryRun: true}); err != nil {
					s.t.Errorf("%s %s: %v", verb, end.id, err)
				}
			}
		}
		s.mustChange(leader, Change{Verb: VerbRemove, ID: ends[1].id, Force: true})
		s.mustSet(leader, "k", "v")
	})
}

func TestLinks_PlanStartsFromTheStatus(t *testing.T) {
	simulate(t, 5, nil, func(s *sim) {
		s.converge()
		leader := s.leader()
		followers := s.others(leader.id)
		for _, f := range followers[:3] {
			s.net.Cut(f.id, followers[3].id)
		}
		time.Sleep(linksTested)
		s.expectTolerance(leader, 1)
		if e := must.Get(s.change(leader, Change{Verb: VerbDrain, ID: followers[0].id, DryRun: true}))(s.t); e.ToleranceBefore != 1 || e.Tolerance != 0 {
			s.t.Errorf("%+v, want a tolerance of 1 before and 0 after", e)
		}
	})
}

func TestLinks_SlowLeaderMindsBrokenLinks(t *testing.T) {
	inWard(t, 5, nil, func(w *ward) {
		w.converge()
		leader := w.leader()
		followers := w.others(leader.id)
		w.net.Cut(followers[0].id, followers[1].id)
		time.Sleep(linksTested)
		slowDisk(700*time.Millisecond)(w, leader.id)
		w.browse(leader, 10, 100, 30*time.Second)
		for _, f := range followers {
			if err := f.node.Ready(); err != nil {
				w.t.Errorf("%s leads, and %s serves nothing: %v", w.leader().id, f.id, err)
			}
		}
	})
}
