package cluster

import (
	"testing"
	"time"
)

// bulkSteps does bulk work with up to one step each millisecond, and returns the number of steps.
func (s *sim) bulkSteps(on *simNode, during time.Duration) (steps int) {
	for end := time.Now().Add(during); time.Now().Before(end); time.Sleep(time.Millisecond) {
		if on.node.AdmitBulk() {
			steps++
		}
	}
	return steps
}

func TestAdmitBulk_WaitsForMemberThatFallsBehind(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader := s.leader()
		others := s.others(leader.id)
		resume := others[0].machine.pause()
		defer resume()
		s.mustSet(leader, "a", "1")
		time.Sleep(300 * time.Millisecond)
		for _, on := range []*simNode{leader, others[1]} {
			if steps := s.bulkSteps(on, 500*time.Millisecond); steps != firstWindow {
				t.Errorf("%s took %d steps while a member was behind", on.id, steps)
			}
		}
		resume()
		if steps := s.bulkSteps(leader, time.Second); steps < 900 {
			t.Errorf("%d steps after the member caught up", steps)
		}
	})
}

func TestAdmitBulk_IgnoresAbsentAndDistantMembers(t *testing.T) {
	for name, fault := range map[string]func(s *sim, leader, member string){
		"dead":    func(s *sim, _, member string) { s.kill(member) },
		"cut off": func(s *sim, _, member string) { s.isolate(member) },
		"distant": func(s *sim, leader, member string) { s.net.Delay(leader, member, 40*time.Millisecond) },
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, nil, func(s *sim) {
				leader := s.leader()
				fault(s, leader.id, s.others(leader.id)[0].id)
				s.bulkSteps(leader, appliedTimeout+10*time.Millisecond)
				if steps := s.bulkSteps(leader, 5*time.Second); steps < 4900 {
					t.Errorf("only %d of 5000 steps", steps)
				}
			})
		})
	}
}
