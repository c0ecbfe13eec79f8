package cluster

import (
	"testing"
	"time"
)

// The leader computes a wrong state at entry 6. At entry 5, the state hashes of all voters
// were equal. These older comparisons must not outvote the first voter that reports a
// different hash for entry 6.
func TestStateHash_OlderComparisonsDoNotCount(t *testing.T) {
	var f followers
	f.reset()
	var ours hashes
	voters := []string{"leader", "a", "b"}
	hear := func(id string, index, hash uint64) follower {
		return f.update(id, askBody{applied: index, hashIndex: index, hash: hash}, index, &ours, time.Hour)
	}
	ours.record(5, 50)
	ours.record(6, 61) // the leader's state is wrong: the other nodes have the hash 60
	hear("a", 5, 50)
	hear("b", 5, 50)

	one := hear("a", 6, 60)
	if one.differs != 6 {
		t.Fatalf("%+v", one)
	}
	if agree, differ := f.countAgreement(voters, "leader", one.differs); agree != 1 || differ != 1 {
		t.Errorf("before b has told of it: %d agree, %d differ", agree, differ)
	}
	hear("b", 6, 60)
	if agree, differ := f.countAgreement(voters, "leader", one.differs); agree != 1 || differ != 2 {
		t.Errorf("both have told: %d agree, %d differ", agree, differ)
	}

	// If b's hash equals the leader's at a later index, b does agree with the leader.
	ours.record(7, 70)
	hear("b", 7, 70)
	if agree, differ := f.countAgreement(voters, "leader", one.differs); agree != 2 || differ != 1 {
		t.Errorf("b agrees later: %d agree, %d differ", agree, differ)
	}
	if again := hear("a", 7, 71); again.differs != 6 || again.compared != 7 {
		t.Errorf("the first difference is forgotten: %+v", again)
	}
	if healed := hear("a", 7, 70); healed.differs != 0 {
		t.Errorf("an archive has made it equal: %+v", healed)
	}
}

func TestStateHash_OverruledNodeDoesNotCountAgainstTheLeader(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader := s.leader()
		for _, one := range s.others(leader.id) {
			s.spoil(one)
			s.mustSet(leader, "k", one.id)
			time.Sleep(10 * time.Second)
		}
		s.mustStop(s.others(leader.id)[0], ErrDiverged)
		if err := leader.node.Err(); err != nil {
			s.t.Errorf("the only node with the right state has stopped: %v", err)
		}
	})
}
