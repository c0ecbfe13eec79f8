package node

import (
	"slices"
	"testing"
)

func TestRedisPorts_FallsBackToSelfAsMaster(t *testing.T) {
	members := []string{"n1", "n2", "n3", "n4"}
	ports := newRedisPorts("n1", "n1:6379")
	ports.learn(redisPort{"n2", "n2:6379"}, true)
	ports.learn(redisPort{"n3", ""}, true)  // without --redis-addr
	ports.learn(redisPort{"n4", ""}, false) // silent
	for leader, want := range map[string]string{"": "", "n1": "n1:6379", "n2": "n2:6379", "n3": "n1:6379", "n4": "n1:6379", "n5": ""} {
		if master, others := ports.find(leader, members); master != want || !slices.Equal(others, []string{"n2:6379"}) {
			t.Errorf("%q leads: the master is %q, want %q; others %q", leader, master, want, others)
		}
	}
	ports.learn(redisPort{"n4", "n4:6379"}, true) // after its upgrade, it tells its address
	ports.learn(redisPort{"n2", ""}, false)       // silent, but known
	if master, others := ports.find("n4", members); master != "n4:6379" || !slices.Equal(others, []string{"n2:6379", "n4:6379"}) {
		t.Errorf("after the upgrade: %q, %q", master, others)
	}
}
