package cluster

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"
)

const trip = 80 * time.Millisecond // from one region to the other and back

// moveAway puts nodes into another region.
func (s *sim) moveAway(ids ...string) {
	for _, id := range ids {
		for _, other := range s.ids {
			if !slices.Contains(ids, other) {
				s.net.Delay(id, other, trip/2)
				s.net.Delay(other, id, trip/2)
			}
		}
	}
}

// cutOff interrupts the network between some nodes and all others.
func (s *sim) cutOff(ids ...string) {
	for _, id := range ids {
		for _, other := range s.ids {
			if !slices.Contains(ids, other) {
				s.net.Cut(id, other)
			}
		}
	}
}

// twoRegions starts three voters in one region and two nodes without a vote in another one.
func twoRegions(t *testing.T, test func(s *sim)) {
	simulate(t, 5, nil, func(s *sim) {
		s.mustChange(s.nodes["n1"], Change{Verb: VerbTransfer, ID: "n1"})
		for _, id := range []string{"n4", "n5"} {
			s.mustChange(s.nodes["n1"], Change{Verb: VerbDemote, ID: id})
		}
		s.moveAway("n4", "n5")
		test(s)
	})
}

// A distant node must get each entry and its commit at once. If it had to respond before it gets the
// next ones, it would also fall behind under load. A strong read must not wait for an earlier question.
func TestRegions_DistantNodeNeedsOneRoundTrip(t *testing.T) {
	for _, every := range []time.Duration{time.Hour, 5 * time.Millisecond} {
		t.Run(fmt.Sprintf("with a write elsewhere every %v", every), func(t *testing.T) {
			twoRegions(t, func(s *sim) {
				ctx, cancel := context.WithCancel(s.t.Context())
				var others sync.WaitGroup
				defer others.Wait()
				defer cancel()
				others.Go(func() {
					for i := 0; ctx.Err() == nil; i++ {
						_ = pause(ctx, ctx, every)
						_, _, _ = s.nodes["n2"].node.Propose(ctx, fmt.Appendf(nil, "other%d set other %d", i, i))
					}
				})
				for i := range 20 {
					time.Sleep(137 * time.Millisecond)
					began := time.Now()
					if _, err := s.read(s.nodes["n5"], "k", 0, true, time.Second); err != nil || time.Since(began) > trip+10*time.Millisecond && i > 3 {
						t.Errorf("strong read %d took %v: %v", i, time.Since(began), err)
					}
					began = time.Now()
					index := s.mustSet(s.nodes["n5"], "k", fmt.Sprint(i))
					s.mustRead(s.nodes["n5"], "k", fmt.Sprint(i), index, false)
					if took := time.Since(began); took > trip+10*time.Millisecond && i > 3 { // the first ones open connections
						t.Errorf("write %d and the read after it took %v", i, took)
					}
				}
			})
		})
	}
}

// An interruption breaks the stream of entries to a distant node. The leader must notice, and begin another one.
func TestRegions_DistantNodeCatchesUpAfterPartition(t *testing.T) {
	twoRegions(t, func(s *sim) {
		for i := range 20 {
			s.mustSet(s.nodes["n1"], "k", fmt.Sprint("before", i))
		}
		s.cutOff("n4", "n5")
		for i := range 400 {
			s.mustSet(s.nodes["n1"], "k", fmt.Sprint(i))
		}
		s.net.HealAll()
		s.moveAway("n4", "n5")
		s.converge()
		time.Sleep(time.Second)
		began := time.Now()
		index := s.mustSet(s.nodes["n5"], "k", "after")
		s.mustRead(s.nodes["n5"], "k", "after", index, false)
		if took := time.Since(began); took > trip+10*time.Millisecond {
			t.Errorf("a write and the read after it took %v", took)
		}
	})
}

// If requests waited in a region that is cut off, they would pile up in the applications.
func TestRegions_CutOffRegionRejectsAtOnce(t *testing.T) {
	twoRegions(t, func(s *sim) {
		there := s.nodes["n5"]
		s.mustRead(there, "k", "v", s.mustSet(there, "k", "v"), false)
		s.cutOff("n4", "n5")
		time.Sleep(maxOutage + 2*time.Second)
		for what, request := range map[string]func() error{
			"read":  func() error { _, err := s.read(there, "k", 0, false, time.Minute); return err },
			"write": func() error { _, err := s.set(there, "k", "late", time.Minute); return err },
		} {
			began := time.Now()
			if err := request(); err == nil || time.Since(began) > 0 {
				t.Errorf("a %s ended after %v with %v", what, time.Since(began), err)
			}
		}
		s.net.HealAll()
		time.Sleep(time.Second)
		s.mustRead(there, "k", "v", 0, true)
	})
}

func TestRegions_LeadershipReturnsToLeaderZone(t *testing.T) {
	zones := func(c *Config) { c.Zone, c.LeaderZone = "zone of "+c.NodeID, "zone of n2" }
	simulate(t, 3, zones, func(s *sim) {
		s.kill("n2")
		if away := s.leader(); away.id == "n2" {
			t.Fatal("a dead node leads")
		}
		s.start("n2")
		s.eventually(2*leaderZoneInterval, "n2 leads", func() bool { return s.nodes["n2"].node.Leading() })
	})
}
