package main

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/cli/checks"
	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
)

// plugin runs `holdfast check` against one fake node for each handler. For a nil handler, no node listens at the address.
func plugin(t *testing.T, key string, args []string, nodes ...http.Handler) (code int, line string) {
	t.Helper()
	var addrs []string
	for _, n := range nodes {
		if n == nil {
			addrs = append(addrs, testkit.DeadAddr(t))
			continue
		}
		node := httptest.NewServer(n)
		t.Cleanup(node.Close)
		addrs = append(addrs, node.URL)
	}
	args = append([]string{"check", "--addr", strings.Join(addrs, ",")}, args...)
	if key != "" {
		args = append(args, "--key", key)
	}
	code, line, errs := holdfast(t, nil, args...)
	if errs != "" {
		t.Errorf("on stderr, which no monitoring reads: %s", errs)
	}
	if strings.Contains(line, "hfo_") {
		t.Errorf("the key is printed: %s", line)
	}
	return code, line
}

// pluginForm is the format of the monitoring plugins' guidelines: one line of text, then the performance data.
var pluginForm = regexp.MustCompile(`^HOLDFAST (OK|WARNING|CRITICAL|UNKNOWN): [^|\n]+( \|( [a-z_]+=-?[0-9.]+(s|%)?;[~0-9.:-]*;[~0-9.:-]*;0)+)?\n$`)

const wellMetrics = `# TYPE holdfast_cluster_failure_tolerance gauge
holdfast_cluster_failure_tolerance 1
# TYPE holdfast_cluster_member_lag_entries gauge
holdfast_cluster_member_lag_entries{node="n2"} 3
holdfast_cluster_member_lag_entries{node="n3"} 7
# TYPE holdfast_cluster_freshness_age_seconds gauge
holdfast_cluster_freshness_age_seconds 0.125
# TYPE holdfast_disk_free_bytes gauge
holdfast_disk_free_bytes 6e+09
# TYPE holdfast_disk_size_bytes gauge
holdfast_disk_size_bytes 1e+10
`

func statusWith(member string) string {
	return `{"cluster":"00000000000000aa","leader":"n1","term":7,"healthy":true,"failure_tolerance":1,"members":[
{"id":"n1","voter":true,"state":"leader","last_contact_ms":12,"healthy":true},{"id":"n2","voter":true,"state":"follower","last_contact_ms":14,"healthy":true},` + member + `]}`
}

const wellMember = `{"id":"n3","voter":true,"state":"follower","last_contact_ms":11,"lag":2,"healthy":true}`

// anyProgram responds with 200 on every path, as the server of a single-page app does.
var anyProgram = http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})

func TestCheck_ActsAsMonitoringPlugin(t *testing.T) {
	leader, follower := testkit.Pages{Leads: true, Metrics: wellMetrics}, testkit.Pages{}
	soon := fmt.Sprintf("# TYPE %s gauge\n%s %d\n", checks.SeriesCertificate, checks.SeriesCertificate, time.Now().Add(24*time.Hour).Unix())
	open := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer open.Close()
	lost := func(addr string) string { // two of three voters are down, and n3 has this address
		s := testkit.ClusterOf("", testkit.MemberIn("n1", "follower"), testkit.MemberIn("n2", clusterstatus.StateDown), testkit.MemberIn("n3", clusterstatus.StateDown))
		s.Members[2].ClusterAddr = addr
		raw := must.Get(json.Marshal(s))(t)
		return string(raw)
	}
	withStatus := func(text string) testkit.Pages { return testkit.Pages{NotReady: true, Status: text} }
	alone := testkit.Pages{NotReady: true}
	oneOf := func(members int) testkit.Pages {
		return testkit.Pages{Metrics: fmt.Sprintf("holdfast_cluster_members %d\n", members)}
	}
	const key = "hfo_secret"
	for _, c := range []struct {
		name  string
		key   string
		args  []string
		nodes []http.Handler
		code  int
		want  []string
	}{
		{"three nodes that are well", "", nil, []http.Handler{follower, leader, follower}, 0, []string{"HOLDFAST OK: 3 nodes healthy", "is the leader", "survives the loss of 1 more node", "nodes=3;;;0 down=0;~:0;~:1;0 tolerance=1;1:;0:;0 lag=7;~:999;~:99999;0 fresh=0.125s;~:2;~:5;0", "disk_free=60%;20:;10:;0"}},
		{"another program", "", nil, []http.Handler{anyProgram}, 2, []string{"CRITICAL", "lacks the header Holdfast-Node"}},
		{"one of three is gone", "", nil, []http.Handler{leader, follower, nil}, 1, []string{"WARNING", "does not respond", "down=1;"}},
		{"a fourth was removed", "", nil, []http.Handler{leader, follower, oneOf(3), nil}, 1, []string{"if its node was removed, take it out of --addr"}},
		{"a fourth member is gone", "", nil, []http.Handler{leader, follower, oneOf(4), nil}, 1, []string{"does not respond"}},
		{"one may be gone", "", []string{"--warn-down", "2"}, []http.Handler{leader, follower, nil}, 0, []string{"OK: 2 of 3 nodes healthy", "down=1;~:1;~:1;0"}},
		{"two of three are gone", "", nil, []http.Handler{follower, nil, nil}, 2, []string{"CRITICAL"}},
		{"the only one is gone", "", nil, []http.Handler{nil}, 2, []string{"CRITICAL", "does not respond"}},
		{"the only one is not ready", "", nil, []http.Handler{testkit.Pages{NotReady: true}}, 2, []string{"is not ready (fresh: last proof / is 7s old)"}},
		{"the leader says that none may be lost", "", nil, []http.Handler{testkit.Pages{Leads: true, Metrics: "holdfast_cluster_failure_tolerance 0\n"}}, 1, []string{"WARNING: survives the loss of 0 more nodes"}},
		{"a disk is filling", "", nil, []http.Handler{testkit.Pages{Leads: true, Metrics: "holdfast_disk_free_bytes 15\nholdfast_disk_size_bytes 100\n"}}, 1, []string{"15 % of the disk"}},
		{"a disk is nearly full", "", nil, []http.Handler{testkit.Pages{Leads: true, Metrics: "holdfast_disk_free_bytes 5\nholdfast_disk_size_bytes 100\n"}}, 2, []string{"5 % of the disk", "disk_free=5%"}},
		{"a certificate ends", "", nil, []http.Handler{testkit.Pages{Leads: true, Metrics: soon}}, 2, []string{"CRITICAL", "cluster certificate", "24h"}},
		{"metrics that break off are none", "", []string{"--warn-tolerance", "0"}, []http.Handler{testkit.Pages{Leads: true, Metrics: wellMetrics + "holdfast_disk_free_bytes{"}}, 0, []string{"OK: 1 node healthy; "}},
		{"a node that was not fresh for long", "", []string{"--warn-fresh", "10ms", "--crit-fresh", "1m"}, []http.Handler{leader}, 1, []string{"last confirmed that it is up to date 125ms ago"}},
		{"the whole cluster", key, nil, []http.Handler{testkit.Pages{Status: statusWith(wellMember)}}, 0, []string{"OK: 3 nodes healthy; n1 is the leader; survives the loss of 1 more node", "nodes=3"}},
		{"a member is down", key, nil, []http.Handler{testkit.Pages{Status: statusWith(`{"id":"n3","voter":true,"state":"down","last_contact_ms":-1,"detail":"does not respond"}`)}}, 1, []string{"WARNING: n3 does not respond", "down=1"}},
		{"a member lags", key, nil, []http.Handler{testkit.Pages{Status: statusWith(`{"id":"n3","voter":true,"state":"follower","lag":200000,"healthy":true}`)}}, 2, []string{"CRITICAL: n3 is 200000 entries behind"}},
		{"no leader", key, nil, []http.Handler{testkit.Pages{Status: strings.Replace(statusWith(wellMember), `"leader":"n1"`, `"leader":""`, 1)}}, 2, []string{"there is no leader"}},
		{"a name that would break the line", key, nil, []http.Handler{testkit.Pages{Status: statusWith(`{"id":"a|b\nc","state":"down","detail":"x"}`)}}, 1, []string{"a/b c x"}},
		{"a key that is refused", "hfo_wrong", nil, []http.Handler{testkit.Pages{Status: statusWith(wellMember)}}, 3, []string{"UNKNOWN", "401 key_invalid"}},
		{"a key that is refused, and a node that is gone", "hfo_wrong", nil, []http.Handler{follower, nil}, 1, []string{"WARNING", "401 key_invalid"}},
		{"the majority is lost", key, nil, []http.Handler{withStatus(lost(""))}, 2, []string{"HOLDFAST CRITICAL: 2 of 3 voters are down: n2, n3. Writes fail |"}},
		{"not all nodes are named", "", nil, []http.Handler{alone, nil}, 2, []string{"does not respond"}},
		{"nodes are gone, but a leader is known", "", nil, []http.Handler{testkit.Pages{Metrics: "holdfast_cluster_voters 3\nholdfast_cluster_leader_known 1\n"}, nil, nil}, 2, []string{"does not respond"}},
		{"the port of a node that is down is open", key, nil, []http.Handler{withStatus(lost(open.Addr().String()))}, 2, []string{"there is no leader"}},
		{"another node knows a leader", key, nil, []http.Handler{withStatus(lost("")), testkit.Pages{Status: statusWith(wellMember)}}, 1, []string{"WARNING: http://127.0.0.1"}},
		{"wrong usage", "", []string{"--warn-lag", "x", "--crit-disk", "50", "--no"}, []http.Handler{leader}, 3, []string{"UNKNOWN", "unknown flag --no", `--warn-lag: "x" is not a whole number`, "crit-disk 50: must not be less severe than warn-disk 20"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			code, line := plugin(t, c.key, c.args, c.nodes...)
			if code != c.code {
				t.Errorf("exit code %d, want %d", code, c.code)
			}
			if !pluginForm.MatchString(line) {
				t.Errorf("no line of a plugin: %q", line)
			}
			for _, want := range c.want {
				if !strings.Contains(line, want) {
					t.Errorf("%q is not in %q", want, line)
				}
			}
		})
	}
}

func TestCheckLive_NeedsNoQuorum(t *testing.T) {
	lonely := testkit.Pages{NotReady: true}
	if code, line := plugin(t, "", []string{"--live"}, lonely); code != pluginOK || !strings.Contains(line, "is alive") {
		t.Errorf("a node without a quorum: %d %q", code, line)
	}
	for name, dead := range map[string]http.Handler{"nobody": nil, "something else": http.NotFoundHandler(), "another program": anyProgram} {
		if code, line := plugin(t, "", []string{"--live"}, lonely, dead); code != pluginCritical || !strings.Contains(line, "/livez") {
			t.Errorf("%s: %d %q", name, code, line)
		}
	}
}

// Only life counts: the certificate may name another host than the loopback address.
func TestCheckLive_DetectsTLS(t *testing.T) {
	node := httptest.NewTLSServer(testkit.Pages{NotReady: true})
	t.Cleanup(node.Close)
	for _, addr := range []string{node.Listener.Addr().String(), node.URL} {
		if code, line, _ := holdfast(t, nil, "check", "--live", "--addr", addr); code != pluginOK || !strings.Contains(line, "is alive") {
			t.Errorf("%s: %d %q", addr, code, line)
		}
	}
}

// Compose files have copied the health check of released images, which names port 8080, and then another port was set.
func TestCheckLive_UsesPortFromEnvironment(t *testing.T) {
	node := httptest.NewServer(testkit.Pages{NotReady: true})
	t.Cleanup(node.Close)
	environ := []string{"HOLDFAST_NODE_ID=n1", "HOLDFAST_HTTP_ADDR=" + node.Listener.Addr().String()}
	for _, c := range []struct {
		environ []string
		code    int
	}{{environ, pluginOK}, {nil, pluginCritical}} {
		if code, line, _ := holdfast(t, c.environ, "check", "--live", "--addr", testkit.DeadAddr(t)); code != c.code {
			t.Errorf("with %q: %d %q", c.environ, code, line)
		}
	}
}

// A node that accepts a connection but does not respond counts as down. It must not delay the responses of the other
// nodes.
func TestCheck_FinishesWhenNodeHangs(t *testing.T) {
	released := make(chan struct{})
	hanging := http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		select {
		case <-released:
		case <-r.Context().Done():
		}
	})
	t.Cleanup(func() { close(released) })
	code, line := plugin(t, "hfo_secret", []string{"--timeout", "2s"}, hanging, testkit.Pages{Status: statusWith(wellMember)})
	if code != pluginWarning || !strings.Contains(line, "does not respond") || !strings.Contains(line, "tolerance=1") {
		t.Error(code, line)
	}
}

func TestCheck_UnknownIfNodesWereLeftOut(t *testing.T) {
	const three = "holdfast_cluster_members 3\n"
	follower, leader := testkit.Pages{Metrics: three, Status: statusWith(wellMember)}, testkit.Pages{Leads: true, Metrics: wellMetrics + three}
	n1, hidden := testkit.Pages{ID: "n1", Metrics: three}, testkit.Pages{} // the latter has its metrics at --admin-addr
	for _, c := range []struct {
		name, args string
		nodes      []http.Handler
		code       int
		want       string
	}{
		{"one follower", "", []http.Handler{follower}, 3, "only 1 of 3 nodes: list every node"},
		{"two followers", "", []http.Handler{follower, follower}, 3, "only 2 of 3"},
		{"the leader, which may be a follower next time", "", []http.Handler{leader}, 3, "only 1 of 3"},
		{"three names of one node", "", []http.Handler{n1, n1, n1}, 3, "only 1 of 3"},
		{"two nodes without metrics", "", []http.Handler{hidden, hidden}, 3, "only 2 of an unknown number"},
		{"three nodes without metrics", "", []http.Handler{hidden, hidden, hidden}, 0, "doesn't list were not checked"},
		{"all nodes", "", []http.Handler{follower, follower, follower}, 0, "OK: 3 nodes healthy |"},
		{"all nodes, and one twice", "", []http.Handler{n1, n1, follower, follower}, 0, "OK: 3 nodes healthy |"},
		{"a dead node", "", []http.Handler{nil}, 2, "refused |"},
		{"a follower and a key", "--key hfo_secret", []http.Handler{follower}, 0, "3 nodes healthy"},
		{"a follower on purpose", "--warn-tolerance 0", []http.Handler{follower}, 0, "doesn't list were not checked"},
		{"two servers with one name", "--warn-tolerance 0", []http.Handler{n1, testkit.Pages{ID: "n1", NotReady: true}}, 2, "not ready"},
	} {
		if code, line := plugin(t, "", strings.Fields(c.args), c.nodes...); code != c.code || !strings.Contains(line, c.want) {
			t.Errorf("%s: exit code %d, %s", c.name, code, line)
		}
	}
}
