package e2e

import (
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"maps"
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
	"github.com/holdfastdb/holdfast/server/node/nodetest"
)

var update = flag.Bool("update", false, "write docs/metrics.md anew, from what running nodes show")

const metricsDocument = "../../docs/metrics.md"

// family is one item of docs/metrics.md: all series with the same name.
type family struct {
	kind, help string
	labels     map[string]bool
}

// families are the metrics that nodes export, by name.
type families map[string]*family

func (all families) add(seen *dto.MetricFamily) {
	if ofLibraries.MatchString(seen.GetName()) {
		return
	}
	f := all[seen.GetName()]
	if f == nil {
		f = &family{kind: strings.ToLower(seen.GetType().String()), help: seen.GetHelp(), labels: make(map[string]bool)}
		all[seen.GetName()] = f
	}
	for _, m := range seen.GetMetric() {
		for _, l := range m.GetLabel() {
			f.labels[l.GetName()] = true
		}
	}
}

// scrapeInto adds the metrics of a running node to the given ones.
func scrapeInto(t *testing.T, all families, n *processNode) {
	t.Helper()
	got := n.ask("GET", "/metrics", "", "")
	if got.Status != http.StatusOK {
		t.Fatal(got)
	}
	parser := expfmt.NewTextParser(model.UTF8Validation)
	parsed := must.Get(parser.TextToMetricFamilies(strings.NewReader(got.Body)))(t)
	for _, f := range parsed {
		all.add(f)
	}
}

// ofLibraries matches the metrics of Raft, raft-boltdb and memberlist. docs/metrics.md only names some, because no alert or
// panel uses them.
var ofLibraries = regexp.MustCompile(`^holdfast_(raft|memberlist|libraries)_`)

// runningFamilies returns all metrics that nodes export. Three nodes run in processes of their own, because only then
// do their metrics include those of the process. A fourth node has flags that enable further metrics.
func runningFamilies(t *testing.T) families {
	t.Helper()
	all := make(families)
	cert, key := testkit.Certificate(t)
	c := startProcesses(t, 3, "--cluster-ca", cert)
	session := c.nodes[0].create(`{"n":1}`)
	old := c.leader()
	old.stop()
	rest := c.others(old)
	for _, n := range rest {
		if got := n.ask("PATCH", "/api/sessions/current/", session, `{"n":2}`); got.Status != http.StatusOK {
			t.Fatal(got)
		}
	}
	old.start()
	old.awaitReady()
	c.converge()
	for _, n := range c.nodes {
		n.ask("GET", "/api/sessions/current/", session, "")
		scrapeInto(t, all, n)
	}
	more := nodetest.NewCluster(t, 1, "--tls-cert", cert, "--tls-key", key, "--snapshot-schedule", "1h", "--snapshot-dir", t.TempDir(),
		"--trace-endpoint", "http://127.0.0.1:1", "--trace-ratio", "0", "--redis-addr", "127.0.0.1:0")
	gathered := must.Get(more.Nodes[0].Registry.Gather())(t)
	for _, f := range gathered {
		all.add(f)
	}
	return all
}

// sections are the sections of docs/metrics.md, in order. A metric belongs to the first section whose pattern matches its
// name.
var sections = []struct {
	title, says string
	pattern     *regexp.Regexp
}{
	{title: "HTTP", pattern: regexp.MustCompile(`^holdfast_(http|ready)`)},
	{title: "Redis port", pattern: regexp.MustCompile(`^holdfast_redis_`), says: "These series require `--redis-addr`."},
	{
		title: "Cluster", pattern: regexp.MustCompile(`^holdfast_cluster_`),
		says: "After an election, two nodes may briefly export the series marked *On the leader*, so aggregate those with `max`.",
	},
	{
		title: "Sessions and events", pattern: regexp.MustCompile(`^holdfast_(sessions|sweeper|touches|events)_`),
		says: "Every node reports the same `holdfast_sessions_…` values, so don't sum them.",
	},
	{title: "Webhooks", pattern: regexp.MustCompile(`^holdfast_webhooks_`), says: "Only the leader delivers events."},
	{
		title: "Storage and backups", pattern: regexp.MustCompile(`^holdfast_(storage|disk|log_file|scrub|archive|snapshot)`),
		says: "The archive (backup) series require `--snapshot-schedule`. A scrub checks stored data for corruption.",
	},
	{
		title: "Process", says: "Nodes also export the other standard Go and process metrics.",
		pattern: regexp.MustCompile(`^holdfast_|^(go_goroutines|process_(cpu_seconds_total|max_fds|open_fds|resident_memory_bytes|start_time_seconds))$`),
	},
}

// librarySeries are the series of libraries that a release has documented. People may use them, although no alert does.
const librarySeries = `
holdfast_memberlist_degraded_probe holdfast_memberlist_degraded_timeout holdfast_memberlist_gossip
holdfast_memberlist_health_score holdfast_memberlist_msg_alive holdfast_memberlist_msg_dead holdfast_memberlist_msg_suspect
holdfast_memberlist_node_instances holdfast_memberlist_probeNode holdfast_memberlist_pushPullNode
holdfast_memberlist_queue_broadcasts holdfast_memberlist_size_local holdfast_memberlist_size_remote
holdfast_memberlist_tcp_accept holdfast_memberlist_tcp_connect holdfast_memberlist_tcp_sent holdfast_memberlist_udp_received
holdfast_memberlist_udp_sent holdfast_raft_apply holdfast_raft_barrier holdfast_raft_boltdb_freePageBytes
holdfast_raft_boltdb_freelistBytes holdfast_raft_boltdb_getLog holdfast_raft_boltdb_logBatchSize holdfast_raft_boltdb_logSize
holdfast_raft_boltdb_logsPerBatch holdfast_raft_boltdb_numFreePages holdfast_raft_boltdb_numPendingPages
holdfast_raft_boltdb_openReadTxn holdfast_raft_boltdb_storeLogs holdfast_raft_boltdb_totalReadTxn
holdfast_raft_boltdb_txstats_cursorCount holdfast_raft_boltdb_txstats_nodeCount holdfast_raft_boltdb_txstats_nodeDeref
holdfast_raft_boltdb_txstats_pageAlloc holdfast_raft_boltdb_txstats_pageCount holdfast_raft_boltdb_txstats_rebalance
holdfast_raft_boltdb_txstats_rebalanceTime holdfast_raft_boltdb_txstats_spill holdfast_raft_boltdb_txstats_spillTime
holdfast_raft_boltdb_txstats_split holdfast_raft_boltdb_txstats_write holdfast_raft_boltdb_txstats_writeTime
holdfast_raft_boltdb_writeCapacity holdfast_raft_candidate_electSelf holdfast_raft_candidate_preElectSelf
holdfast_raft_commitNumLogs holdfast_raft_commitTime holdfast_raft_compactLogs holdfast_raft_fsm_apply
holdfast_raft_fsm_applyBatch holdfast_raft_fsm_applyBatchNum holdfast_raft_fsm_enqueue holdfast_raft_fsm_lastRestoreDuration
holdfast_raft_fsm_restore holdfast_raft_fsm_snapshot holdfast_raft_fsm_store_config holdfast_raft_leader_dispatchLog
holdfast_raft_leader_dispatchNumLogs holdfast_raft_leader_lastContact holdfast_raft_leader_oldestLogAge
holdfast_raft_net_getRPCType holdfast_raft_net_rpcDecode holdfast_raft_net_rpcEnqueue holdfast_raft_net_rpcRespond
holdfast_raft_peers holdfast_raft_removeOldLogs holdfast_raft_replication_appendEntries_logs
holdfast_raft_replication_appendEntries_rpc holdfast_raft_replication_heartbeat holdfast_raft_replication_installSnapshot
holdfast_raft_restore holdfast_raft_restoreUserSnapshot holdfast_raft_rpc_appendEntries
holdfast_raft_rpc_appendEntries_processLogs holdfast_raft_rpc_appendEntries_storeLogs holdfast_raft_rpc_installSnapshot
holdfast_raft_rpc_processHeartbeat holdfast_raft_rpc_requestVote holdfast_raft_snapshot_create holdfast_raft_snapshot_persist
holdfast_raft_snapshot_takeSnapshot holdfast_raft_state_candidate holdfast_raft_state_follower holdfast_raft_state_leader
holdfast_raft_thread_fsm_saturation holdfast_raft_thread_main_saturation holdfast_raft_transition_heartbeat_timeout
holdfast_raft_transition_leader_lease_timeout holdfast_raft_verify_leader`

func sectionOf(name string) int {
	for i, s := range sections {
		if s.pattern.MatchString(name) {
			return i
		}
	}
	return -1
}

const metricsPreface = "# Metrics\n\n" +
	"Each node serves Prometheus metrics at `/metrics` on port 8080 (`--http-addr`), or on `--admin-addr` if you set it. The endpoint\n" +
	"exposes no secrets or user data, but it's unauthenticated, so keep it private. See [Monitoring](../deploy/monitoring/README.md) for alerts and a dashboard.\n\n" +
	"Names that end in `_total` are counters, histograms are marked, and the rest are gauges. The\n[glossary](glossary.md) defines terms such as *item*, *fresh*, and *sweep*.\n"

// document returns the text of docs/metrics.md.
func document(all families) []byte {
	var out bytes.Buffer
	out.WriteString(metricsPreface)
	for i, s := range sections {
		fmt.Fprintf(&out, "\n## %s\n\n", s.title)
		if s.says != "" {
			fmt.Fprintf(&out, "%s\n\n", s.says)
		}
		for _, name := range slices.Sorted(maps.Keys(all)) {
			if sectionOf(name) == i {
				out.WriteString(documentItem(name, all[name]))
			}
		}
	}
	out.WriteString("\n## Libraries\n\nThe `holdfast_memberlist_…` and `holdfast_raft_…` series come from HashiCorp's libraries and measure time in milliseconds.\nTheir names don't indicate their types. They include:\n\n")
	fmt.Fprintf(&out, "`%s`.\n", strings.Join(strings.Fields(librarySeries), "`,\n`"))
	return out.Bytes()
}

// documentItem returns the line of docs/metrics.md that describes a metric.
func documentItem(name string, f *family) string {
	var labels, kind string
	if len(f.labels) > 0 {
		labels = "{" + strings.Join(slices.Sorted(maps.Keys(f.labels)), ",") + "}"
	}
	if f.kind != impliedKind(name) {
		kind = " (" + f.kind + ")"
	}
	return fmt.Sprintf("- `%s%s`%s: %s\n", name, labels, kind, strings.TrimSpace(f.help+" "+metricNotes[name]))
}

// impliedKind returns the type that a metric has unless docs/metrics.md names another one.
func impliedKind(name string) string {
	if strings.HasSuffix(name, "_total") {
		return "counter"
	}
	return "gauge"
}

var documentedItem = regexp.MustCompile("(?m)^- `(\\w+)(?:\\{(.*?)\\})?`(?: \\((\\w+)\\))?: (.*)$")

// documented returns the metrics that docs/metrics.md lists.
func documented(t *testing.T) families {
	t.Helper()
	raw := must.Get(os.ReadFile(metricsDocument))(t)
	all := make(families)
	for _, item := range documentedItem.FindAllStringSubmatch(string(raw), -1) {
		f := &family{kind: cmp.Or(item[3], impliedKind(item[1])), help: item[4], labels: make(map[string]bool)}
		for l := range strings.SplitSeq(item[2], ",") {
			if l != "" {
				f.labels[l] = true
			}
		}
		all[item[1]] = f
	}
	return all
}

// With -update, this test generates docs/metrics.md.
func TestManual_MetricsPageMatchesNodes(t *testing.T) {
	seen := runningFamilies(t)
	if *update {
		must.Do(t, os.WriteFile(metricsDocument, document(seen), 0o644))
	}
	written := documented(t)
	for name, f := range seen {
		if !strings.HasPrefix(name, "holdfast_") {
			continue // the metrics of the Go runtime and the process differ between machines
		}
		row := written[name]
		switch {
		case row == nil:
			t.Errorf("%s is shown and not in docs/metrics.md: run make docs", name)
			continue
		case row.kind != f.kind:
			t.Errorf("%s is a %s, docs/metrics.md says %s", name, f.kind, row.kind)
		}
		if !strings.HasPrefix(row.help, f.help) {
			t.Errorf("%s: docs/metrics.md says %q, the node %q: run make docs", name, row.help, f.help)
		}
		if !maps.Equal(row.labels, f.labels) {
			t.Errorf("%s: labels %v, docs/metrics.md has %v", name, f.labels, row.labels)
		}
		checkFamily(t, name, f)
	}
	for name := range written {
		if strings.HasPrefix(name, "holdfast_") && seen[name] == nil {
			t.Errorf("%s is in docs/metrics.md and no node shows it", name)
		}
	}
	for name := range metricNotes {
		if written[name] == nil {
			t.Errorf("there is a note on %s, which does not exist", name)
		}
	}
}

// checkFamily checks a metric's name and help text against Prometheus's conventions, such as base units.
func checkFamily(t *testing.T, name string, f *family) {
	t.Helper()
	if !strings.HasSuffix(f.help, ".") || len(f.help) < 12 {
		t.Errorf("%s: the help text %q is no sentence", name, f.help)
	}
	if counts := strings.HasSuffix(name, "_total"); counts != (f.kind == "counter") {
		t.Errorf("%s is a %s: counters, and they alone, end in _total", name, f.kind)
	}
	bare := strings.TrimSuffix(name, "_total")
	for suffix, unit := range map[string]string{"_seconds": "second", "_bytes": "byte"} {
		if strings.HasSuffix(bare, suffix) && !strings.Contains(strings.ToLower(f.help), unit) {
			t.Errorf("%s: the help text %q does not name the unit", name, f.help)
		}
	}
	for _, wrong := range []string{"_ms", "_milliseconds", "_kb", "_mb", "_percent", "_count", "_sum", "_bucket"} {
		if strings.HasSuffix(bare, wrong) {
			t.Errorf("%s: a name must not end in %s", name, wrong)
		}
	}
}
