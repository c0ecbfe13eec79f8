package cluster

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/cluster/raftstore"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// diskSnapshot returns a function that rolls a running node back to its present log and table. The node must then be down.
func (s *sim) diskSnapshot(one *simNode) (rollBack func()) {
	index, term, _ := one.machine.Applied()
	must.Do(s.t, one.machine.Flush(index, term))
	stores, table := raft.NewInmemStore(), one.disk.table.clone()
	for i := must.Get(one.stores.FirstIndex())(s.t); i <= must.Get(one.stores.LastIndex())(s.t); i++ {
		l := new(raft.Log)
		must.Do(s.t, errors.Join(one.stores.GetLog(i, l), stores.StoreLog(l)))
	}
	for _, key := range []string{"CurrentTerm", "LastVoteTerm", "LastVoteCand", string(raftstore.KeyJoinIndex)} {
		if value, err := one.stores.Get([]byte(key)); err == nil {
			must.Do(s.t, stores.Set([]byte(key), value))
		}
		must.Do(s.t, stores.SetUint64([]byte(key), must.Get(one.stores.GetUint64([]byte(key)))(s.t)))
	}
	return func() { one.stores, one.disk = stores, &disk{table: table} }
}

func TestHistory_NodeWithANewerDiskStopsBeforeItServesAndKeepsItsData(t *testing.T) {
	for name, c := range map[string]struct {
		writes           int // after the rollback; the newer disk has 20
		elections        int // that only the newer disk has seen
		trimmed, restart bool
		unflushed        bool // only the newer disk's log has the writes
	}{
		"shorter log":                    {writes: 0},
		"longer log":                     {writes: 40},
		"longer log, restarted leader":   {writes: 40, restart: true},
		"log that only a snapshot holds": {writes: 40, trimmed: true},
		"higher term":                    {elections: 4},
		"higher term, longer log":        {elections: 4, writes: 40},
		"higher term, restarted leader":  {elections: 4, writes: 40, restart: true},
		"higher term, only in the log":   {elections: 4, writes: 40, unflushed: true},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, func(cfg *Config) {
				if c.trimmed {
					cfg.SnapshotBytes, cfg.TrailingEntries = 1, 1
				}
			}, func(s *sim) {
				newer := s.nodes["n3"]
				s.mustSet(s.leader(), "logout", "no")
				s.converge()
				rollBacks := []func(){s.diskSnapshot(s.nodes["n1"]), s.diskSnapshot(s.nodes["n2"])}
				index, term, _ := newer.machine.Applied()
				must.Do(t, newer.machine.Flush(index, term))
				older := newer.disk.table.clone()
				for range c.elections {
					must.Do(t, s.leader().node.TransferLeadership(s.t.Context()))
					time.Sleep(2 * time.Second)
				}
				for range 20 {
					s.mustSet(s.leader(), "logout", "yes")
				}
				s.converge()
				rollBacks = append(rollBacks, s.diskSnapshot(newer))
				for i, id := range s.ids {
					s.kill(id)
					rollBacks[i]()
				}
				if c.unflushed {
					newer.disk.table = older
				}
				before := newer.disk.table.clone()

				s.start("n1")
				s.start("n2")
				for range c.writes {
					s.mustSet(s.leader(), "other", "value")
				}
				time.Sleep(5 * time.Second)
				if c.restart {
					for _, id := range []string{"n1", "n2"} {
						index, term, _ := s.nodes[id].machine.Applied()
						must.Do(t, s.nodes[id].machine.Flush(index, term))
						s.kill(id)
						s.start(id)
					}
				}
				s.leader()
				time.Sleep(2 * time.Second)
				s.start("n3")
				if value, err := s.read(newer, "logout", 0, false, 5*time.Second); err == nil {
					t.Errorf("n3 serves %q", value)
				}
				s.mustStop(newer, ErrOtherHistory)
				if index, hash := newer.machine.Hash(); index != before.HashIndex || hash != before.Hash {
					t.Errorf("n3's state has changed: it's at index %d instead of %d", index, before.HashIndex)
				}
				s.kill("n3")
				s.mustSet(s.leader(), "after", "it")
			})
		})
	}
}

func TestHistory_HealthyNodeStarts(t *testing.T) {
	for name, prepare := range map[string]func(s *sim, leader *simNode){
		"uncommitted tail": func(s *sim, leader *simNode) {
			s.isolate(leader.id)
			for range 20 {
				_, _ = s.set(leader, "lost", "write", time.Millisecond)
			}
			s.mustSet(s.leader(leader.id), "other", "write")
			s.net.HealAll()
		},
		"a serving member lags behind": func(s *sim, leader *simNode) {
			lagging := s.others(leader.id)[0]
			s.isolate(lagging.id)
			s.mustSet(leader, "missed", "write")
			s.kill(s.others(leader.id)[1].id)
			s.diskSnapshot(leader)
			s.kill(leader.id)
			s.net.HealAll()
		},
		"an unreachable member": func(s *sim, leader *simNode) { s.isolate(s.others(leader.id)[0].id) },
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, nil, func(s *sim) {
				leader := s.leader()
				s.mustSet(leader, "logout", "yes")
				s.converge()
				s.diskSnapshot(leader) // flushes the table
				prepare(s, leader)
				s.kill(leader.id)
				began := time.Now()
				s.start(leader.id)
				if took := time.Since(began); took > time.Second {
					t.Errorf("the start took %s", took)
				}
				s.mustSet(leader, "after", "the start")
			})
		})
	}
}

func TestStatus_MemberIsDownIfAnotherClustersNodeTakesItsPlace(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader := s.leader()
		replaced := s.others(leader.id)[0]
		s.isolate(replaced.id)
		replaced.machine.mu.Lock()
		replaced.machine.state.Cluster++
		replaced.machine.mu.Unlock()
		replaced.node.transport.Load().Close() //nolint:errcheck // it only reports from now on
		s.net.HealAll()
		status := must.Get(leader.node.Status(s.t.Context()))(t)
		at := slices.IndexFunc(status.Members, func(m clusterstatus.Member) bool { return m.ID == replaced.id })
		if status.Healthy || at < 0 || status.Members[at].State != clusterstatus.StateDown || !strings.Contains(status.Members[at].Detail, clusterstatus.ReasonOtherCluster) {
			t.Errorf("%+v", status)
		}
	})
}
