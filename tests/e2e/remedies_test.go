package e2e

import (
	"net"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
)

func TestDoctor_RescueCommandWorksIfNodesListenEverywhere(t *testing.T) {
	t.Parallel()
	c := newProcesses(t, harness.ClusterConfig{Size: 3})
	survivor := c.nodes[0]
	survivor.Args = []string{"--http-addr", ":0", "--cluster-addr", ":0"}
	for _, n := range c.nodes {
		n.start()
	}
	testkit.Eventually(t, "the node is ready", func() bool { return survivor.logged(`"msg":"ready"`) })
	host, _, _ := net.SplitHostPort(survivor.GossipAddr)
	survivor.HTTPAddr = host + regexp.MustCompile(`"http_addr":"[^"]*(:\d+)"`).FindStringSubmatch(survivor.log())[1]
	c.nodes[1].Kill()
	c.nodes[2].Kill()
	var command string
	testkit.Eventually(t, "doctor suggests a rescue", func() bool {
		_, said := c.holdfast("doctor")
		command = regexp.MustCompile(`rescue --addr \S+`).FindString(said)
		return command != ""
	})
	c.says(exitFailed, command, "On n1 ("+host+")", "holdfast recover")
}

func TestDoctor_ExplainsACopyOfTheLeadersID(t *testing.T) {
	t.Parallel()
	c := startProcesses(t, 3)
	spare := c.others(c.leader())[0]
	spare.stop()
	must.Do(t, os.RemoveAll(spare.Dir))
	spare.Args = []string{"--node-id", c.leader().ID, "--bootstrap-expect", "3"}
	spare.start()
	testkit.Eventually(t, "the node rejects the operator key", func() bool {
		_, said := c.holdfast("doctor", "--addr", spare.HTTPAddr)
		return strings.Contains(said, "unset HOLDFAST_KEY, and run the command with --cluster-key-file")
	})
	testkit.Eventually(t, "with the cluster key, doctor names the remedy", func() bool {
		_, said, _ := holdfast(t, nil, "doctor", "--addr", spare.HTTPAddr, "--cluster-key-file", c.ClusterKeyFile())
		return strings.Contains(said, "ID is taken") && strings.Contains(said, "its own HOLDFAST_NODE_ID")
	})
	spare.Kill()
	spare.Args = nil
	spare.start()
	spare.awaitReady()
}
