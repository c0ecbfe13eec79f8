package cluster

import (
	"errors"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
)

// mount is a file system whose writes can be made to fail. It contains the log, the term and the
// vote of one node.
type mount struct {
	raft.LogStore
	raft.StableStore
	fault atomic.Pointer[error]
}

var readOnly error = syscall.EROFS

func (m *mount) check() error {
	if fault := m.fault.Load(); fault != nil {
		return *fault
	}
	return nil
}

func (m *mount) StoreLogs(logs []*raft.Log) error {
	if err := m.check(); err != nil {
		return err
	}
	return m.LogStore.StoreLogs(logs)
}

func (m *mount) StoreLog(l *raft.Log) error { return m.StoreLogs([]*raft.Log{l}) }

func (m *mount) Set(key, value []byte) error {
	if err := m.check(); err != nil {
		return err
	}
	return m.StableStore.Set(key, value)
}

// mounts gives each node a file system of its own.
func mounts() (map[string]*mount, func(*Config)) {
	all := make(map[string]*mount)
	return all, func(c *Config) {
		all[c.NodeID] = &mount{LogStore: c.Logs, StableStore: c.Stable}
		c.Logs, c.Stable = all[c.NodeID], all[c.NodeID]
	}
}

func TestReadOnlyDisk_MajorityKeepsServingReads(t *testing.T) {
	for name, writable := range map[string]int{"all read-only": 0, "one follower can write": 1} {
		t.Run(name, func(t *testing.T) {
			disks, configure := mounts()
			simulate(t, 3, configure, func(s *sim) {
				leader := s.leader()
				followers := s.others(leader.id)
				index := s.mustSet(leader, "k", "v")
				for _, one := range followers { // they have the entry, and may not know yet that it is committed
					for one.node.raft.Load().LastIndex() < index {
						time.Sleep(10 * time.Microsecond)
					}
				}
				affected := append([]*simNode{leader}, followers[writable:]...)
				for _, one := range affected {
					disks[one.id].fault.Store(&readOnly)
				}
				if _, err := s.set(leader, "k", "lost", time.Second); !errors.Is(err, ErrOutcomeUnknown) {
					t.Errorf("the first write that fails: %v", err)
				}
				time.Sleep(time.Minute) // longer than MaxStaleness and DiskTimeout
				for _, id := range s.ids {
					one := s.nodes[id]
					s.mustRead(one, "k", "v", 0, false)
					s.mustRead(one, "k", "v", 0, true)
					if err := one.node.Ready(); err != nil {
						t.Errorf("%s is not ready: %v", id, err)
					}
				}
				for _, one := range affected {
					began := time.Now()
					if _, err := s.set(one, "k", "lost", time.Second); !errors.Is(err, errRejectsWrites) || time.Since(began) > 0 {
						t.Errorf("%s answers a write after %s with %v", one.id, time.Since(began), err)
					}
					if lost := one.node.report().Details.StorageLost; lost != clusterstatus.StorageReadOnly {
						t.Errorf("%s reports %q", one.id, lost)
					}
				}
				if err := leader.node.Drain(s.t.Context()); !errors.Is(err, errReadOnly) {
					t.Errorf("the leader drains: %v", err)
				}
			})
		})
	}
}

func TestReadOnlyDisk_NodeStopsIfOthersCanWrite(t *testing.T) {
	disks, configure := mounts()
	simulate(t, 3, configure, func(s *sim) {
		old := s.leader()
		s.mustSet(old, "k", "old")
		disks[old.id].fault.Store(&readOnly)
		s.mustSet(s.others(old.id)[0], "k", "new")
		s.mustStop(old, ErrDisk)
		s.mustStop(old, syscall.EROFS)
		s.kill(old.id)
		s.mustRead(s.leader(), "k", "new", 0, true)
	})
}

func TestReadOnlyDisk_RepairedNodesTakeOver(t *testing.T) {
	disks, configure := mounts()
	simulate(t, 3, configure, func(s *sim) {
		old := s.leader()
		s.mustSet(old, "k", "old")
		for _, disk := range disks {
			disk.fault.Store(&readOnly)
		}
		_, _ = s.set(old, "other", "x", time.Second)
		for _, one := range s.others(old.id) {
			s.kill(one.id)
			s.start(one.id) // with a new mount
			s.eventually(10*time.Second, "it is ready", func() bool { return one.node.Ready() == nil })
			s.mustRead(one, "k", "old", 0, true)
		}
		<-old.node.Done()
		s.kill(old.id)
		s.mustSet(s.leader(), "k", "new")
		s.start(old.id)
		s.converge()
		s.mustRead(old, "k", "new", 0, true)
	})
}

func TestDamagedMembers_ListedUntilRecovered(t *testing.T) {
	var d damagedMembers
	began := time.Unix(1_700_000_000, 0)
	if d.heardFrom("n1", began); d.has("n1") {
		t.Error("a member is damaged that has not said so")
	}
	d.Store("n1", began)
	d.heardFrom("n1", began.Add(3*time.Second)) // the process of n1 has not ended yet, so n1 stays listed
	if !d.has("n1") || d.has("n2") {
		t.Errorf("n1 damaged: %t, n2 damaged: %t", d.has("n1"), d.has("n2"))
	}
	if d.heardFrom("n1", began.Add(damagedAtLeast)); d.has("n1") {
		t.Error("n1 is back and still counts as damaged")
	}
}
