package cluster

import (
	"fmt"
	"testing"
	"time"
)

// slowDisks returns a function that gives each node a log store whose appends take at least
// d. It also returns a map of these log stores by node id.
func slowDisks(d time.Duration) (map[string]*hangingLog, func(*Config)) {
	logs := make(map[string]*hangingLog)
	return logs, func(c *Config) {
		logs[c.NodeID] = &hangingLog{LogStore: c.Logs, slow: d}
		c.Logs, c.DiskTimeout = logs[c.NodeID], time.Hour
	}
}

func TestEarlyAppend_DisksWriteInParallel(t *testing.T) {
	const disk = 20 * time.Millisecond
	_, configure := slowDisks(disk)
	simulate(t, 3, configure, func(s *sim) {
		leader := s.leader()
		// After the first write, the leader knows where the followers' logs end. From then on it
		// sends them new entries before its own append has finished.
		s.mustSet(leader, "first", "x")
		for i := range 5 {
			time.Sleep(time.Second)
			began := time.Now()
			s.mustSet(leader, "k", fmt.Sprint(i))
			if took := time.Since(began); took < disk || took >= 2*disk {
				t.Errorf("a write took %s, an append %s", took, disk)
			}
		}
		s.converge()
	})
}

// A follower may store an entry before the leader does. The entry must not be committed
// until the leader's own append has finished.
func TestEarlyAppend_CommitWaitsForLeaderDisk(t *testing.T) {
	logs, configure := slowDisks(0)
	simulate(t, 3, configure, func(s *sim) {
		leader := s.leader()
		index := s.mustSet(leader, "k", "old")
		s.converge() // both followers have responded
		goOn := logs[leader.id].hang()
		defer goOn()
		response := make(chan error, 1)
		go func() {
			_, _, err := leader.node.Propose(s.t.Context(), []byte("early set k new"))
			response <- err
		}()
		for _, one := range s.others(leader.id) {
			s.eventually(time.Second, "the followers have the entry", func() bool {
				last, err := one.stores.LastIndex()
				return err == nil && last == index+1
			})
		}
		time.Sleep(300 * time.Millisecond)
		select {
		case err := <-response:
			t.Fatalf("it was answered: %v", err)
		default:
		}
		for _, id := range s.ids {
			if got := s.nodes[id].machine.get("k"); got != "old" {
				t.Errorf("%s has applied %q", id, got)
			}
		}
		goOn()
		if err := <-response; err != nil {
			t.Error(err)
		}
		s.converge()
	})
}

// Followers learn with the next entry that an entry is committed. If none follows, a read that needs
// the entry must not wait, and other reads see it soon.
func TestReplication_LastWriteAppliesPromptly(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader := s.leader()
		for i, one := range s.others(leader.id) {
			time.Sleep(time.Second)
			value := fmt.Sprint(i)
			index := s.mustSet(leader, "k", value)
			began := time.Now()
			s.mustRead(one, "k", value, index, false)
			if took := time.Since(began); took > time.Millisecond {
				t.Errorf("the read took %s", took)
			}
			s.mustSet(leader, "k", "last")
			time.Sleep(10 * time.Millisecond)
			for _, id := range s.ids {
				if got := s.nodes[id].machine.get("k"); got != "last" {
					t.Errorf("%s has %q", id, got)
				}
			}
		}
	})
}

// A distant follower gets each entry at once. With one sync for each, a slow disk would fall further and further behind.
func TestEarlyAppend_CombinesEntriesForADistantSlowDisk(t *testing.T) {
	inWard(t, 3, nil, func(w *ward) {
		leader := w.leader()
		followers := w.others(leader.id)
		w.kill(followers[0].id)
		farAway(w, followers[1].id)
		slowDisk(300*time.Millisecond)(w, followers[1].id)
		seen := w.browse(leader, 30, 100, 30*time.Second)
		if slowest := time.Duration(seen.slowest.Load()); seen.failed.Load() > 0 || slowest > 2*time.Second {
			t.Errorf("%d writes failed, and one took %s", seen.failed.Load(), slowest)
		}
	})
}
