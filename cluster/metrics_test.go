package cluster

import (
	"io"
	"strings"
	"testing"
	"time"

	metrics "github.com/hashicorp/go-metrics/compat"
	"github.com/hashicorp/memberlist"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfastdb/holdfast/cluster/wire/simnet"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func countRounds(n *Node) float64 {
	return gathered(n.metrics.rounds)
}

// The libraries use one of two versions of go-metrics, depending on a build tag. With
// either version, the metrics of all libraries must be registered.
func TestMetrics_IncludeAllLibraries(t *testing.T) {
	registry := prometheus.NewRegistry()
	must.Do(t, InstallMetrics(registry))
	// The libraries send their metrics to one global sink. After the test, replace it by one
	// that drops them.
	t.Cleanup(func() {
		silent := metrics.DefaultConfig("none")
		silent.EnableRuntimeMetrics = false // runtime metrics would leave a goroutine running
		_, _ = metrics.NewGlobal(silent, &metrics.BlackholeSink{})
	})
	config := memberlist.DefaultLocalConfig()
	config.BindAddr, config.BindPort, config.LogOutput = "127.0.0.1", 0, io.Discard
	gossip := must.Get(memberlist.Create(config))(t)
	must.Get(gossip.Join([]string{gossip.LocalNode().FullAddress().Addr}))(t)
	defer gossip.Shutdown()

	m := openTestMachine(new(disk))
	n := must.Get(Open(Config{
		NodeID: "a", DataDir: t.TempDir(), BootstrapExpect: 1, Metrics: registry,
		Network: simnet.New().Node("a"), Peers: &memPeers{ids: []string{"a"}},
	}, m))(t)
	propose(t, n, "r1 set k v")
	families := must.Get(registry.Gather())(t)
	names := make(map[string]bool)
	for _, f := range families {
		names[f.GetName()] = true
	}
	for _, name := range []string{
		"holdfast_raft_apply", "holdfast_raft_commitTime", "holdfast_raft_state_leader",
		"holdfast_raft_boltdb_storeLogs", "holdfast_raft_boltdb_logSize",
		"holdfast_memberlist_tcp_connect",
		"holdfast_cluster_batch_commands", "holdfast_cluster_freshness_age_seconds", "holdfast_cluster_elections_won_total",
		"holdfast_cluster_applied_index", "holdfast_cluster_freshness_rounds_total", "holdfast_cluster_forwarded_commands_total",
	} {
		if !names[name] {
			t.Errorf("%s is not there", name)
		}
	}
	if t.Failed() {
		for name := range names {
			if strings.Contains(name, "raft") || strings.Contains(name, "memberlist") {
				t.Log(name)
			}
		}
	}
	must.Do(t, n.Close())
	// After a node is closed, another node can register the same metrics.
	must.Get(newNodeMetrics(n, registry))(t)
}

func gathered(c prometheus.Collector) float64 {
	registry := prometheus.NewRegistry()
	if err := registry.Register(c); err != nil {
		return -1
	}
	families, err := registry.Gather()
	if err != nil || len(families) != 1 {
		return -1
	}
	return families[0].GetMetric()[0].GetCounter().GetValue()
}

func TestMetrics_LagOfAStalledFollower(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader := s.leader()
		one := s.others(leader.id)[0]
		time.Sleep(time.Second)
		resume := one.machine.pause()
		for range 20 {
			s.mustSet(leader, "k", "v")
			time.Sleep(50 * time.Millisecond)
		}
		stalled := one.node.freshness.lag()
		resume()
		time.Sleep(time.Second)
		if after := one.node.freshness.lag(); stalled != 20 || after != 0 {
			s.t.Errorf("the lag is %v during the stall and %v after it, want 20 and 0", stalled, after)
		}
	})
}
