package clusterops

import (
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/output"
)

func TestRotateKey_SaysEachReasonOnce(t *testing.T) {
	var out strings.Builder
	k := &keyRotation{stdout: &out, remote: &remote.Remote{Output: output.Table}}
	for _, reason := range []string{
		"n1 rename /etc/.cluster.key.new-17 /etc/cluster.key: device or resource busy",
		"n1 rename /etc/.cluster.key.new-4093 /etc/cluster.key: device or resource busy",
		"n2 read tcp 127.0.0.1:50001->127.0.0.1:7001: connection reset by peer",
		"n1 rename /etc/.cluster.key.new-5 /etc/cluster.key: device or resource busy",
		"n2 read tcp 127.0.0.1:50002->127.0.0.1:7001: connection reset by peer",
		"n3 rename /etc/.cluster.key.new-5 /etc/cluster.key: device or resource busy",
	} {
		k.say("install waits: %s", reason)
	}
	if strings.Count(out.String(), "\n") != 3 {
		t.Error(out.String())
	}
}
