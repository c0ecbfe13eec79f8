package cluster

import (
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/cluster/testlog"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// ward is a cluster whose nodes can become slow.
type ward struct {
	*sim
	logs    map[string]*hangingLog
	starved sync.Map // the ids of the nodes that lack CPU time
}

func inWard(t *testing.T, size int, configure func(*Config), test func(w *ward)) {
	t.Helper()
	logs, disks := slowDisks(0)
	w := &ward{logs: logs}
	simulate(t, size, func(c *Config) {
		disks(c)
		id, log := c.NodeID, logs[c.NodeID]
		c.SyncDisk = func() { time.Sleep(log.delay()) }
		c.CPUShare = func(time.Duration) float64 {
			if _, starved := w.starved.Load(id); starved {
				return 0.05
			}
			return 1
		}
		if configure != nil {
			configure(c)
		}
	}, func(s *sim) {
		w.sim = s
		defer w.heal()
		test(w)
	})
}

func (w *ward) heal() {
	w.net.HealAll()
	w.starved.Clear()
	for _, log := range w.logs {
		log.setDelay(0)
	}
}

// A sickness makes one node slow.
type sickness func(w *ward, id string)

func slowDisk(d time.Duration) sickness {
	return func(w *ward, id string) { w.logs[id].setDelay(d) }
}

func narrowLinks(rate int) sickness {
	return func(w *ward, id string) {
		for _, other := range w.others(id) {
			w.net.Limit(id, other.id, rate)
			w.net.Limit(other.id, id, rate)
		}
	}
}

// starve delays a node's appends, too, because fake time can't withhold the CPU.
func starve(w *ward, id string) {
	w.starved.Store(id, nil)
	w.logs[id].setDelay(700 * time.Millisecond)
}

func farAway(w *ward, id string) {
	for _, other := range w.others(id) {
		w.net.Delay(id, other.id, 150*time.Millisecond)
	}
}

// crowd is what the users of "browse" have seen.
type crowd struct {
	saved, failed atomic.Int64
	slowest       atomic.Int64 // in nanoseconds
}

var requests atomic.Int64

// browse lets users save through a node about once a second each, for the given time. They wait 10 seconds, as the clients do.
func (s *sim) browse(through *simNode, users, size int, during time.Duration) *crowd {
	seen, end := new(crowd), time.Now().Add(during)
	var all sync.WaitGroup
	for user := range users {
		all.Go(func() {
			time.Sleep(time.Duration(user) * time.Second / time.Duration(users))
			for ; time.Now().Before(end); time.Sleep(time.Second) {
				began, command := time.Now(), fmt.Appendf(nil, "b%d set k %s", requests.Add(1), strings.Repeat("x", size))
				ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
				_, _, err := through.node.Propose(ctx, command)
				cancel()
				if err != nil {
					seen.failed.Add(1)
					continue
				}
				seen.saved.Add(1)
				seen.slowest.Store(max(seen.slowest.Load(), int64(time.Since(began))))
			}
		})
	}
	all.Wait()
	return seen
}

func (s *sim) term() uint64 { return s.leader().node.raft.Load().CurrentTerm() }

var sicknesses = []struct {
	name string
	part string
	make sickness
}{
	{"syncs of 400 ms", clusterstatus.SlowDisk, slowDisk(400 * time.Millisecond)},
	{"syncs of 1 s", clusterstatus.SlowDisk, slowDisk(time.Second)},
	{"syncs of 4 s", clusterstatus.SlowDisk, slowDisk(4 * time.Second)},
	{"links of 10 KB/s", clusterstatus.SlowNetwork, narrowLinks(10_000)},
	{"links of 30 KB/s", clusterstatus.SlowNetwork, narrowLinks(30_000)},
	{"links of 80 KB/s", clusterstatus.SlowNetwork, narrowLinks(80_000)},
	{"a narrow way in", clusterstatus.SlowNetwork, func(w *ward, id string) {
		for _, other := range w.others(id) {
			w.net.Limit(other.id, id, 30_000)
		}
	}},
	{"a narrow way out", clusterstatus.SlowNetwork, func(w *ward, id string) {
		for _, other := range w.others(id) {
			w.net.Limit(id, other.id, 30_000)
		}
	}},
	{"little CPU time", clusterstatus.SlowCPU, starve},
}

func TestCheckup_SlowLeaderHandsOver(t *testing.T) {
	for _, size := range []int{3, 5} {
		for i, c := range sicknesses {
			if size == 5 && i%3 != 1 { // a sample is enough
				continue
			}
			t.Run(fmt.Sprintf("%s of %d", c.name, size), func(t *testing.T) {
				inWard(t, size, nil, func(w *ward) {
					sick := w.leader()
					through := w.others(sick.id)[0]
					w.browse(through, 30, 4000, time.Second)
					c.make(w, sick.id)
					if seen := w.browse(through, 30, 4000, 8*time.Second); seen.failed.Load() > 0 {
						w.t.Errorf("%d writes failed", seen.failed.Load())
					}
					term := w.term()
					if seen := w.browse(through, 30, 4000, 5*time.Second); seen.failed.Load() > 0 || seen.slowest.Load() > int64(50*time.Millisecond) {
						w.t.Errorf("later, %d writes failed, and one took %s", seen.failed.Load(), time.Duration(seen.slowest.Load()))
					}
					if w.leader() == sick || w.term() != term {
						w.t.Errorf("%s leads in term %d, after term %d", w.leader().id, w.term(), term)
					}
					found := sick.node.report().Details.Findings
					if len(found) != 1 || !strings.Contains(found[0].Text, "because its "+c.part+" was slow") {
						w.t.Errorf("the former leader reports %+v", found)
					}
					w.heal()
					w.converge()
				})
			})
		}
	}
}

func TestCheckup_NamesASlowFollower(t *testing.T) {
	for _, c := range sicknesses {
		t.Run(c.name, func(t *testing.T) {
			inWard(t, 3, nil, func(w *ward) {
				leader, term := w.leader(), w.term()
				sick, healthy := w.others(leader.id)[0], w.others(leader.id)[1]
				slowParts := func() (parts string) {
					for _, m := range must.Get(healthy.node.Status(w.t.Context()))(w.t).Members {
						if m.Slow != "" && !m.Healthy {
							parts += m.ID + " " + m.Slow
						}
					}
					return parts
				}
				c.make(w, sick.id)
				var others sync.WaitGroup
				defer others.Wait()
				others.Go(func() { w.browse(sick, 30, 4000, 12*time.Second) })
				if seen := w.browse(leader, 30, 4000, 10*time.Second); seen.failed.Load() > 0 || seen.slowest.Load() > int64(50*time.Millisecond) {
					w.t.Errorf("%d writes failed, and one took %s", seen.failed.Load(), time.Duration(seen.slowest.Load()))
				}
				if got, want := slowParts(), sick.id+" "+c.part; got != want || w.term() != term {
					w.t.Errorf("the status names %q, want %q; the term rose by %d", got, want, w.term()-term)
				}
				w.heal()
				w.browse(leader, 2, 100, 40*time.Second)
				if got := slowParts(); got != "" {
					w.t.Errorf("after the repair, the status names %q", got)
				}
			})
		})
	}
}

func TestCheckup_LeaderStaysIfAllAreSlow(t *testing.T) {
	for _, c := range []struct {
		name        string
		make        sickness
		users, size int
	}{
		{"syncs of 1 s", slowDisk(time.Second), 30, 4000},
		{"syncs of 4 s", slowDisk(4 * time.Second), 30, 4000},
		{"little CPU time", starve, 30, 4000},
		{"far apart", farAway, 30, 4000},
		{"links of 30 KB/s", narrowLinks(30_000), 30, 4000},
		{"an overload of 300 KB/s", narrowLinks(300_000), 100, 16_000},
		{"an overload of 2 MB/s", narrowLinks(2_000_000), 100, 30_000},
	} {
		t.Run(c.name, func(t *testing.T) {
			inWard(t, 3, nil, func(w *ward) {
				leader, term := w.leader(), w.term()
				w.browse(leader, 30, 100, time.Second)
				for _, id := range w.ids {
					c.make(w, id)
				}
				before := leader.node.mark.applied()
				w.browse(leader, c.users, c.size, 15*time.Second)
				if slow := leader.node.report().Slow; w.term() != term || len(slow) > 0 {
					w.t.Errorf("the term rose by %d, and these are slow: %v", w.term()-term, slow)
				}
				if entries := leader.node.mark.applied() - before; entries < 5 {
					w.t.Errorf("only %d entries were committed", entries)
				}
			})
		})
	}
}

func TestCheckup_FullLinkIsNotNarrow(t *testing.T) {
	inWard(t, 3, nil, func(w *ward) {
		leader := w.leader()
		w.browse(leader, 1, 1, time.Second)
		for _, id := range w.ids {
			narrowLinks(10_000_000)(w, id)
		}
		if _, faster := leader.node.checkups.compareUplink(w.t.Context(), probeTime, 0); len(faster) > 0 {
			w.t.Errorf("after all links have recovered, these are faster: %v", faster)
		}
		narrowLinks(100_000)(w, leader.id)
		for committed, want := range map[float64]int{0: 2, 1_400_000: 0, 10_000_000: 0} {
			if _, faster := leader.node.checkups.compareUplink(w.t.Context(), probeTime, committed); len(faster) != want {
				w.t.Errorf("beside %.0f bytes per second, these are faster: %v", committed, faster)
			}
			time.Sleep(2 * time.Minute) // until the probes have left the links
		}
	})
}

// A message with the whole backlog would time out again and again.
func TestReplication_BacklogCrossesANarrowLink(t *testing.T) {
	inWard(t, 3, nil, func(w *ward) {
		leader := w.leader()
		for _, id := range w.ids {
			narrowLinks(300_000)(w, id)
		}
		w.browse(leader, 30, 100_000, time.Second)
		time.Sleep(20 * time.Second)
		w.mustSet(leader, "k", "v")
	})
}

func TestCheckup_LeaderStaysIfTheOthersAreNoMajority(t *testing.T) {
	for _, c := range sicknesses {
		t.Run(c.name, func(t *testing.T) {
			inWard(t, 3, nil, func(w *ward) {
				leader, term := w.leader(), w.term()
				w.kill(w.others(leader.id)[0].id)
				time.Sleep(5 * time.Second)
				c.make(w, leader.id)
				w.browse(leader, 10, 4000, 10*time.Second)
				if w.term() != term {
					w.t.Error("the leader handed over")
				}
			})
		})
	}
}

func TestResign_LeaderWithTheLongestLogStaysOut(t *testing.T) {
	inWard(t, 3, nil, func(w *ward) {
		for range 10 {
			sick, term := w.leader(), w.term()
			narrowLinks(1000)(w, sick.id)
			_, _ = w.set(sick, "k", strings.Repeat("x", 50_000), 300*time.Millisecond) // only the leader has this entry
			sick.node.transport.Load().Resign(term, stayOut)
			w.eventually(time.Second, "it has stepped down", func() bool { return !sick.node.Leading() })
			if w.leader() == sick {
				w.t.Fatal("it leads again")
			}
			w.heal()
			time.Sleep(3 * time.Second)
		}
	})
}

func TestHandover_AvoidsVotersThatCannotKeepLeading(t *testing.T) {
	resigns := func(sick sickness) func(*ward, *simNode) {
		return func(w *ward, leader *simNode) {
			sick(w, leader.id)
			w.browse(leader, 30, 4000, 6*time.Second)
		}
	}
	transfers := func(syncs time.Duration) func(*ward, *simNode) {
		return func(w *ward, leader *simNode) {
			w.logs[leader.id].setDelay(syncs)
			_, _ = w.set(leader, "k", "v", 1100*time.Millisecond)
			must.Do(w.t, leader.node.TransferLeadership(w.t.Context()))
		}
	}
	for name, handOver := range map[string]func(*ward, *simNode){
		"slow disk": resigns(slowDisk(time.Second)), "narrow links": resigns(narrowLinks(30_000)),
		"transfer": transfers(0), "transfer of a sick leader": transfers(4 * time.Second),
	} {
		for _, trouble := range []string{"draining", "disk low", "storage lost"} {
			t.Run(name+"/"+trouble, func(t *testing.T) {
				var troubles sync.Map
				var log testlog.Log
				configure := func(c *Config) {
					reportsTroubles(&troubles)(c)
					c.Logger = slog.New(slog.NewTextHandler(&log, nil)).With("node", c.NodeID)
				}
				inWard(t, 3, configure, func(w *ward) {
					leader, term := w.leader(), w.term()
					unable, able := w.others(leader.id)[0], w.others(leader.id)[1] // a tie favors the first
					troubles.Store(unable.id, trouble)
					if trouble == "draining" {
						unable.node.BeginDrain()
					}
					time.Sleep(time.Second)
					handOver(w, leader)
					next, logged := w.leader(leader.id), log.String()
					if !strings.Contains(logged, `transferred" node=`+leader.id+" component=cluster to="+able.id) {
						w.t.Errorf("%s didn't choose %s:\n%s", leader.id, able.id, logged)
					}
					// A sick leader doesn't wait until both followers have its last entries, and the longer log wins.
					behind := name != "transfer" && strings.Contains(logged, `last index is greater" node=`+unable.id)
					elections := w.term() - term
					if elections > 2 || !behind && (next != able || elections != 1) {
						w.t.Errorf("%s leads after %d elections, want %s after one, or two if its log was shorter", next.id, elections, able.id)
					}
				})
			})
		}
	}
}

// reportsTroubles makes each node report the trouble that is stored under its id.
func reportsTroubles(troubles *sync.Map) func(*Config) {
	return func(c *Config) {
		id := c.NodeID
		c.Details = func() (d clusterstatus.Details) {
			trouble, _ := troubles.Load(id)
			d.DiskLow = trouble == "disk low"
			if trouble == "storage lost" {
				d.StorageLost = "raft.db is gone"
			}
			return d
		}
	}
}

// A follower that is short of disk would give the leadership back, unless the slow leader is short of disk, too.
func TestCheckup_AllFollowersAreShortOfDisk(t *testing.T) {
	for _, leaderToo := range []bool{false, true} {
		var troubles sync.Map
		inWard(t, 3, reportsTroubles(&troubles), func(w *ward) {
			leader := w.leader()
			for _, id := range w.ids {
				if id != leader.id || leaderToo {
					troubles.Store(id, "disk low")
				}
			}
			w.logs[leader.id].setDelay(time.Second)
			w.browse(leader, 30, 100, 8*time.Second)
			if handedOver := w.leader() != leader; handedOver != leaderToo {
				w.t.Errorf("the leader is short of disk: %v, and handed over: %v", leaderToo, handedOver)
			}
		})
	}
}

func TestCheckup_FormerLeaderStaysOutOnlyIfTheOthersAreAMajority(t *testing.T) {
	for _, majority := range []bool{false, true} {
		inWard(t, 3, nil, func(w *ward) {
			leader := w.leader()
			voter := raft.ServerID(w.others(leader.id)[0].id)
			if !majority {
				w.kill(w.others(leader.id)[1].id)
			}
			for _, log := range w.logs {
				log.setDelay(400 * time.Millisecond)
			}
			w.browse(leader, 30, 100, 5*time.Second)
			w.net.Isolate(leader.id)
			w.eventually(2*time.Second, "its term has ended", func() bool { return !leader.node.Leading() })
			time.Sleep(100 * time.Millisecond)
			err := leader.node.transport.Load().RequestPreVote(voter, leader.node.membership.address(voter), new(raft.RequestPreVoteRequest), new(raft.RequestPreVoteResponse))
			if staysOut := strings.Contains(fmt.Sprint(err), "given up its leadership"); staysOut != majority {
				w.t.Errorf("the others are a majority: %v, and a pre-vote returned %v", majority, err)
			}
		})
	}
}

func TestCheckup_LeaderStaysAfterOneStall(t *testing.T) {
	inWard(t, 3, nil, func(w *ward) {
		leader, term := w.leader(), w.term()
		w.browse(leader, 30, 100, time.Second)
		time.AfterFunc(1200*time.Millisecond, w.logs[leader.id].hang())
		w.browse(leader, 30, 100, 10*time.Second)
		if w.term() != term {
			w.t.Error("the leader handed over")
		}
	})
}

func TestCheckup_OneCooldownForTheCluster(t *testing.T) {
	inWard(t, 3, nil, func(w *ward) {
		var handovers []time.Time
		var users sync.WaitGroup
		defer users.Wait()
		users.Go(func() { w.browse(w.nodes["n1"], 30, 100, time.Minute) })
		sick := w.leader()
		for range 3 { // the sickness follows the leadership
			w.heal()
			w.logs[sick.id].setDelay(time.Second)
			successor := w.leader(sick.id)
			time.Sleep(time.Second) // until the former leader has noticed
			// The cooldown starts when a leader resigns. The time until its successor leads varies.
			resigned := sick.node.checkups.last.Load()
			if resigned == nil {
				w.t.Fatalf("%s lost its leadership without a handover", sick.id)
			}
			sick, handovers = successor, append(handovers, resigned.at)
		}
		for i, at := range handovers[1:] {
			if gap := at.Sub(handovers[i]); gap < handoverCooldown {
				w.t.Errorf("two handovers were %s apart", gap)
			}
		}
	})
}

func TestCheckup_OutranksLeaderZone(t *testing.T) {
	zones := func(c *Config) { c.Zone, c.LeaderZone = "zone of "+c.NodeID, "zone of n2" }
	inWard(t, 3, zones, func(w *ward) {
		preferred := w.nodes["n2"].node
		for _, unfit := range []time.Duration{minUnfit, 2 * minUnfit} {
			w.eventually(2*leaderZoneInterval, "n2 leads", preferred.Leading)
			w.logs["n2"].setDelay(time.Second)
			w.browse(w.nodes["n1"], 10, 100, 5*time.Second)
			w.heal()
			term := w.term()
			time.Sleep(unfit - 5*time.Second)
			if preferred.Leading() || w.term() != term {
				w.t.Fatalf("n2 led again within %s", unfit)
			}
		}
	})
}
