package cluster

import (
	"errors"
	"strings"
	"sync"
	"testing"
	"time"
)

// The library's own transfer would reject all writes until the snapshot has arrived (hashicorp/raft#696).
func TestHandover_NeverToAVoterThatReceivesASnapshot(t *testing.T) {
	configure := func(c *Config) {
		c.Zone, c.LeaderZone = "zone of "+c.NodeID, "zone of n3"
		c.TrailingEntries, c.SnapshotBytes = 1, 1<<20
	}
	simulate(t, 3, configure, func(s *sim) {
		s.kill("n3")
		leader, term := s.leader(), s.term()
		s.mustSet(leader, "first", "x") // the leader retries this entry until n3 is back
		time.Sleep(time.Second)
		for _, key := range []string{"a", "b", "c"} {
			s.mustSet(leader, key, strings.Repeat("x", 700_000))
			time.Sleep(2 * time.Second)
		}
		s.net.Limit(leader.id, "n3", 20_000)
		s.start("n3")
		s.eventually(time.Minute, "a snapshot is being sent", func() bool { return leader.node.transport.Load().SendsSnapshot("n3") })
		var operator sync.WaitGroup
		operator.Go(func() {
			for range 3 {
				if _, err := s.change(leader, Change{Verb: VerbTransfer, ID: "n3"}); !errors.Is(err, ErrImpossible) {
					s.t.Errorf("a transfer to n3 ended with %v", err)
				}
			}
		})
		seen := s.browse(leader, 10, 10, 70*time.Second)
		operator.Wait()
		if seen.failed.Load() > 0 || seen.slowest.Load() > int64(50*time.Millisecond) || s.term() != term {
			s.t.Errorf("%d writes failed, one took %s, and the term rose by %d", seen.failed.Load(), time.Duration(seen.slowest.Load()), s.term()-term)
		}
		s.net.HealAll()
		s.eventually(3*time.Minute, "n3 leads", s.nodes["n3"].node.Leading)
	})
}

func TestHandover_FailurePausesWritesBriefly(t *testing.T) {
	for name, fault := range map[string]func(w *ward, leader, target string){
		"the target can't catch up": func(w *ward, _, target string) { w.logs[target].setDelay(time.Minute) },
		"the target freezes": func(w *ward, leader, target string) {
			time.AfterFunc(70*time.Millisecond, func() { w.isolate(target) })
		},
	} {
		t.Run(name, func(t *testing.T) {
			inWard(t, 3, nil, func(w *ward) {
				leader, term := w.leader(), w.term()
				target := w.others(leader.id)[0].id
				w.net.Delay(leader.id, target, 30*time.Millisecond) // the leader's third call arrives after the freeze
				var users sync.WaitGroup
				var seen *crowd
				users.Go(func() { seen = w.browse(leader, 20, 10, 10*time.Second) })
				time.Sleep(time.Second)
				fault(w, leader.id, target)
				for range 3 {
					if err := leader.node.membership.transferLeadership(w.t.Context(), target); err == nil {
						w.t.Error("the transfer succeeded")
					}
					time.Sleep(time.Second)
				}
				users.Wait()
				if seen.failed.Load() > 0 || time.Duration(seen.slowest.Load()) > maxHandoverPause+2*retryPause || w.term() != term {
					w.t.Errorf("%d writes failed, one took %s, and the term rose by %d", seen.failed.Load(), time.Duration(seen.slowest.Load()), w.term()-term)
				}
				w.heal()
				time.Sleep(time.Minute)
			})
		})
	}
}

func TestHandover_AvoidsAFormerSlowLeader(t *testing.T) {
	inWard(t, 3, nil, func(w *ward) {
		sick := w.leader()
		w.logs[sick.id].setDelay(time.Second)
		w.browse(w.others(sick.id)[0], 10, 10, 5*time.Second)
		w.heal()
		w.converge()
		for range 4 {
			leader := w.leader()
			w.mustChange(leader, Change{Verb: VerbTransfer})
			if w.leader(leader.id) == sick {
				w.t.Fatal("the slow node leads again")
			}
		}
	})
}

func TestHandover_OperatorReplacesASickLeader(t *testing.T) {
	for _, c := range sicknesses {
		t.Run(c.name, func(t *testing.T) {
			// Equal figures keep the leader from handing over by itself.
			blind := func(c *Config) { c.CPUShare = func(time.Duration) float64 { time.Sleep(3 * time.Second); return 0 } }
			inWard(t, 3, blind, func(w *ward) {
				sick := w.leader()
				through := w.others(sick.id)[0]
				w.browse(through, 30, 4000, time.Second)
				c.make(w, sick.id)
				var users sync.WaitGroup
				defer users.Wait()
				users.Go(func() { w.browse(through, 30, 4000, 20*time.Second) })
				time.Sleep(10 * time.Second)
				if !sick.node.Leading() || sick.node.membershipLock.Acquire(w.t.Context(), 1) != nil {
					w.t.Fatal("the sick node doesn't lead: this tests nothing")
				}
				defer sick.node.membershipLock.Release(1)
				began := time.Now()
				w.mustChange(sick, Change{Verb: VerbTransfer})
				w.mustSet(w.leader(sick.id), "k", "v")
				if took := time.Since(began); took > 3*time.Second {
					w.t.Errorf("the transfer and a write took %s", took)
				}
			})
		})
	}
}
