package clusterops

import (
	"net"
	"testing"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
)

// `holdfast cluster restart` replaces {node} and {host} in the operator's command with texts that the nodes report. A
// malicious node must not be able to run another command on the operator's machine.
func TestRestart_PreventsCommandInjection(t *testing.T) {
	for _, host := range []string{"192.0.2.1", "2001:db8::1", "fe80::1%eth0", "::1", "n1.example.org", "holdfast_1"} {
		got, err := restartCommand(`ssh "{host}" 'restart {node} {x}'`, clusterstatus.Member{ID: "n1", ClusterAddr: net.JoinHostPort(host, "7000")})
		if want := `ssh "` + host + `" 'restart n1 {x}'`; got != want || err != nil {
			t.Errorf("%q %v, want %q", got, err, want)
		}
	}
	for _, host := range []string{"", "-oProxyCommand=reboot", "a b", "$(reboot)", "`reboot`", "a;reboot", `a"`, "a'", "a\nreboot", "a&", "*", "a|b", "{node}"} {
		for _, m := range []clusterstatus.Member{{ID: "n1", ClusterAddr: host + ":7000"}, {ID: host, ClusterAddr: "h:7000"}} {
			if got, err := restartCommand("ssh {host} {node}", m); err == nil {
				t.Errorf("%q became %q", host, got)
			}
		}
	}
}

func TestSameProcess_NeedsEqualStartTimes(t *testing.T) {
	for started, want := range map[[2]string]bool{{"a", "a"}: true, {"a", "b"}: false, {"", "a"}: false, {"", ""}: false} {
		if got := sameProcess(clusterstatus.Member{Started: started[0]}, clusterstatus.Member{Started: started[1]}); got != want {
			t.Errorf("%q: %v", started, got)
		}
	}
}
