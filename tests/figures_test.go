package tests

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/results"
)

var update = flag.Bool("update", false, "write the figures from docs/results into the manual")

// figureBlock matches a generated part of a page.
var figureBlock = regexp.MustCompile(`(?s)<!-- ([a-z-]+) -->\n.*?<!-- end -->`)

// Each measured figure in the manual is in a block that is generated from docs/results.
func TestFigures_MatchRecordedResults(t *testing.T) {
	t.Chdir("..")
	f := figures{t}
	for page, blocks := range map[string]map[string]func() string{
		"README.md": {"headline": f.headline},
		"docs/performance.md": {
			"pages": f.pages, "page-details": f.pageDetails,
			"capacity": f.capacity, "life": f.life, "peer-failover": f.peerFailover, "throughput": f.throughput, "latency": f.latency,
			"ports": f.ports, "failover": f.failover, "large-stores": f.largeStores, "search": f.search, "origins": f.origins,
		},
		"docs/proof.md":                     {"totals": f.totals},
		"docs/contributing/test-methods.md": {"degrees": f.degrees, "pairs": f.pairs, "soak": f.soak},
	} {
		text := string(must.Get(os.ReadFile(page))(t))
		want := text
		for _, match := range figureBlock.FindAllStringSubmatch(text, -1) {
			generate, known := blocks[match[1]]
			if !known {
				t.Fatalf("%s: no function generates the block %s", page, match[1])
			}
			want = strings.Replace(want, match[0], fmt.Sprintf("<!-- %s -->\n%s\n<!-- end -->", match[1], generate()), 1)
			delete(blocks, match[1])
		}
		for name := range blocks {
			t.Errorf("%s has no block %s", page, name)
		}
		if *update {
			must.Do(t, os.WriteFile(page, []byte(want), 0o644))
		} else if text != want {
			t.Errorf("%s differs from docs/results; run: make docs", page)
		}
	}
}

// figures generates the blocks. It fails the test if a record lacks a measurement.
type figures struct{ t *testing.T }

func record[T any](t *testing.T, name string) (all T) {
	must.Do(t, results.Read("docs/results/"+name+".json", &all))
	return all
}

// The quantities of a cell.
var (
	perSecond = func(c results.Cell) float64 { return c.PerSecond }
	p50       = func(c results.Cell) float64 { return c.P50 / 1e3 }
	cpu       = func(c results.Cell) float64 { return c.CPU / 1e3 }
)

// runs returns one quantity for each run of a row with a store.
func (f figures) runs(name, row, store string, quantity func(results.Cell) float64) []float64 {
	var values []float64
	for _, c := range record[results.Bench](f.t, name).Cells {
		if c.Row != row || c.Store != store {
			continue
		}
		if c.Errors > 0 && store != "nats" { // the block "throughput" states those of NATS
			f.t.Errorf("%s.json: %d requests of %s failed with %s", name, c.Errors, row, store)
		}
		values = append(values, quantity(c))
	}
	if len(values) == 0 {
		f.t.Fatalf("%s.json has no row %s for %s", name, row, store)
	}
	return values
}

// compared returns three columns: the medians of two stores, and the range of their ratio within each run.
func (f figures) compared(name, row, store, other string, quantity func(results.Cell) float64, format func(float64) string) string {
	ours, theirs := f.runs(name, row, store, quantity), f.runs(name, row, other, quantity)
	return format(median(ours)) + " | " + format(median(theirs)) + " | " + ratioRange(ours, theirs)
}

func (f figures) events(name, row string) []results.Event {
	events := slices.DeleteFunc(record[results.Bench](f.t, name).Events, func(e results.Event) bool { return e.Row != row })
	if len(events) == 0 {
		f.t.Fatalf("%s.json has no row %s", name, row)
	}
	return events
}

func (f figures) version(name, program string) string {
	version := regexp.MustCompile(`[ v=](\d+\.\d+\.\d+)`).FindStringSubmatch(record[results.Bench](f.t, name).Versions[program])
	if version == nil {
		f.t.Fatalf("%s.json has no version of %s", name, program)
	}
	return version[1]
}

// pauses returns the write pauses of a fault on three nodes, in seconds.
func (f figures) pauses(fault string) []float64 {
	var seconds []float64
	for _, ms := range record[results.Chaos](f.t, "elections").Rows[fault+"/3"].Pauses {
		seconds = append(seconds, float64(ms)/1e3)
	}
	if len(seconds) < 5 {
		f.t.Fatalf("elections.json has only %d occurrences of %s", len(seconds), fault)
	}
	return seconds
}

// headline repeats figures of the other blocks.
func (f figures) headline() string {
	rate := func(row string) string { return rounded(median(f.runs("bench", row, "Holdfast", perSecond))) }
	return f.pageHeadline() + fmt.Sprintf("Three nodes that share two cores serve [%s reads or %s logins per second](docs/performance.md#throughput).\n"+
		"By our estimate, three machines with two cores each carry [%s active users](docs/performance.md#how-many-users-a-cluster-carries).\n"+
		"When the leader's process is killed, writes and reads through the leader pause for %.2f seconds. When its machine goes silent, they pause for %.2f seconds "+
		"([medians](docs/performance.md#failover)).", rate("get-64"), rate("create-64"), grouped(f.activeUsers(6)),
		median(f.pauses("kill-leader")), median(f.pauses("cut-leader")))
}

func lifeCPU(l results.Life) float64 { return l.CPU / 1e3 }

// lives returns one quantity for each run of whole lives with a store.
func (f figures) lives(store string, quantity func(results.Life) float64) (values []float64) {
	for _, l := range record[results.Bench](f.t, "life").Lives {
		if l.Store == store {
			values = append(values, quantity(l))
		}
	}
	if len(values) == 0 {
		f.t.Fatalf("life.json has no run of %s", store)
	}
	return values
}

const visitSeconds = 300

// visitCPU returns the milliseconds of the costliest run that removes events, as a cluster does once it's old enough.
func (f figures) visitCPU() float64 {
	return math.Ceil(slices.Max(f.lives("removing events", lifeCPU)))
}

// activeUsers is the manual's formula, rounded down to thousands.
func (f figures) activeUsers(cores int) int {
	return int(float64(cores)/2*visitSeconds/f.visitCPU()) * 1000
}

func (f figures) capacity() string {
	rows := []string{"Three machines with | Active users | Logins per second"}
	for _, cores := range []int{1, 2, 4} {
		users := f.activeUsers(3 * cores)
		rows = append(rows, fmt.Sprintf("%d %s each | %s | %s", cores, []string{"core", "cores"}[min(cores-1, 1)], grouped(users), rounded(float64(users)/visitSeconds)))
	}
	return table(rows) + fmt.Sprintf("\n\n```text\nactive users = cores of all three machines ÷ 2 × %d s per visit ÷ %.3f s of CPU time per visit\n```", visitSeconds, f.visitCPU()/1e3)
}

func (f figures) life() string {
	rows := []string{"Per session | Holdfast | With removal of events | NATS " + f.version("life", "nats") + " | Holdfast ÷ NATS"}
	for _, q := range []struct {
		title, format string
		of            func(results.Life) float64
	}{
		{"CPU time, all nodes", "%.1f ms", lifeCPU},
		{"Written to disk, all nodes", "%.0f KB", func(l results.Life) float64 { return l.Written / 1e3 }},
		{"Disk space on one node", "%.1f KB", func(l results.Life) float64 { return l.Disk / 1e3 }},
	} {
		row := q.title
		for _, store := range []string{"Holdfast", "removing events", "nats"} {
			row += " | " + fmt.Sprintf(q.format, median(f.lives(store, q.of)))
		}
		rows = append(rows, row+" | "+ratioRange(f.lives("Holdfast", q.of), f.lives("nats", q.of)))
	}
	return table(rows)
}

func (f figures) peerFailover() string {
	rows := []string{"Another store's leader is killed | Median write pause | Longest"}
	names := map[string]string{"nats": "NATS", "redis": "Redis Sentinel"}
	for _, e := range f.events("failover", "peer-failover") {
		peer, _, _ := strings.Cut(e.Note, ":")
		_, longest, _ := strings.Cut(e.Note, "the longest ")
		rows = append(rows, names[peer]+" "+f.version("failover", peer)+" | "+e.Figure+" | "+longest)
	}
	return table(rows)
}

// line is a row of a table, and the benchmark that it shows.
type line struct{ title, row string }

func (f figures) throughput() string {
	rows := []string{"Requests per second | Holdfast | NATS " + f.version("bench", "nats") + " | Ratio"}
	for _, l := range []line{
		{"Reads, 64 clients", "get-64"},
		{"Reads, 256 clients", "get-256"},
		{"Updates, 64 clients", "patch-64"},
		{"Logins, 1 client", "create-1"},
		{"Logins, 64 clients", "create-64"},
		{"Logins, 256 clients", "create-256"},
	} {
		rows = append(rows, l.title+" | "+f.compared("bench", l.row, "Holdfast", "nats", perSecond, rounded))
	}
	return table(rows)
}

func (f figures) latency() string {
	return table([]string{
		"Per login, at 500 per second | Holdfast | NATS | Ratio",
		"Median latency | " + f.compared("bench", "create-at-500", "Holdfast", "nats", p50, milliseconds),
		"CPU time | " + f.compared("bench", "create-at-500", "Holdfast", "nats", cpu, milliseconds),
	})
}

func (f figures) ports() string {
	rows := []string{"Requests per second, 64 clients | Compared with | Holdfast | The other | Ratio"}
	for _, l := range []line{{"`GET`", "redis-get"}, {"`GET` with `--redis-consistency=local`", "redis-local"}, {"`SET`", "redis-set"}} {
		rows = append(rows, l.title+" | Redis "+f.version("ports", "redis-server")+" | "+f.compared("ports", l.row, "Holdfast", "redis-server", perSecond, rounded))
	}
	return table(append(rows,
		"`/auth/check` | oauth2-proxy | "+f.compared("ports", "check-64", "Holdfast", "oauth2-proxy", perSecond, rounded)))
}

func (f figures) failover() string {
	rows := []string{"Failure | Median write pause | Longest | Trials"}
	for _, l := range []line{
		{"The leader's process is killed", "kill-leader"},
		{"The leader's machine goes silent", "cut-leader"},
		{"30% of packets are lost", "loss"},
		{"The leader's disk hangs", "hang-disk"},
	} {
		pauses := f.pauses(l.row)
		rows = append(rows, fmt.Sprintf("%s | %.2f s | %.2f s | %s", l.title, median(pauses), slices.Max(pauses), grouped(len(pauses))))
	}
	return table(rows)
}

func (f figures) largeStores() string {
	events := []string{"With a million sessions | Result"}
	for _, l := range []line{
		{"A node's heap, without the page cache", "heap"},
		{"A node's data directory", "disk"},
		{"Restarting a killed node", "restart"},
	} {
		events = append(events, l.title+" | "+f.events("large", l.row)[0].Figure)
	}
	events = append(events, "Removing them all after they expire at once | "+f.wholeSeconds(f.events("expiry", "expiry")[0].Figure))
	backup := f.events("large", "archive")
	events = append(events, "Adding a node under load | "+f.events("large", "join")[0].Figure, "A backup | "+backup[0].Figure+", "+backup[1].Figure)
	rows := []string{"Requests per second, 64 clients | Large store ÷ normal store"}
	for _, l := range []line{{"Reads", "get-64"}, {"Updates", "patch-64"}, {"Logins", "create-64"}} {
		rows = append(rows, l.title+" | "+ratioRange(f.runs("large", l.row, "large store", perSecond), f.runs("large", l.row, "Holdfast", perSecond)))
	}
	return table(events) + "\n\n" + table(rows)
}

func (f figures) search() string {
	events := f.events("search", "search")
	if len(events) != 6 {
		f.t.Fatalf("search.json has %d figures, want 6", len(events))
	}
	cached, cold := events[:3], events[3:]
	cached[0].Figure, cold[0].Figure = f.wholeSeconds(cached[0].Figure), f.wholeSeconds(cold[0].Figure)
	rows := []string{"A search of a million sessions | In the page cache | On disk"}
	for i, title := range []string{"Duration", "Median read, before and during", "Median update, before and during"} {
		rows = append(rows, title+" | "+cached[i].Figure+" | "+cold[i].Figure)
	}
	return table(rows)
}

// wholeSeconds rounds a figure such as "10.67 s". A single run doesn't justify more digits.
func (f figures) wholeSeconds(figure string) string {
	return fmt.Sprintf("%.0f s", must.Get(strconv.ParseFloat(strings.TrimSuffix(figure, " s"), 64))(f.t))
}

func (f figures) origins() string {
	rows := []string{"Record | Commit | Date | Machine"}
	for _, name := range []string{"pages", "life", "bench", "ports", "large", "search", "expiry", "failover", "elections"} {
		o := record[results.Origin](f.t, name)
		rows = append(rows, fmt.Sprintf("[%s.json](results/%[1]s.json) | %s | %s | %s", name, o.Commit, o.Date, o.Machine))
	}
	return table(rows)
}

func (f figures) totals() string {
	chaos, simulated := record[results.Chaos](f.t, "chaos"), record[results.Simulation](f.t, "simulation")
	if chaos.Disk != "disk" {
		f.t.Errorf("chaos.json was recorded with the data in %s; use -dir", chaos.Disk)
	}
	return table([]string{
		"Total | [Real processes](results/chaos.json) | [Simulation](results/simulation.json)",
		"Commit | " + chaos.Commit + " | " + simulated.Commit,
		"Runs | " + grouped(chaos.Runs+len(chaos.FailedRuns)) + " | " + grouped(simulated.Seeds),
		"Runs that failed | " + grouped(len(chaos.FailedRuns)) + " | " + grouped(len(simulated.Broken)),
		"Runs that hung, crashed, or were interrupted | " + grouped(chaos.Repeated+len(chaos.Unfinished)) + " | " + grouped(unfinished(simulated)),
		"Faults injected | " + grouped(chaos.Faults) + " | " + grouped(simulated.Faults),
		"Leaders killed | " + grouped(chaos.LeadersKilled) + " | not counted",
		"Leader changes | " + grouped(chaos.LeaderChanges) + " | " + grouped(simulated.Failovers),
		"Responses checked | " + grouped(chaos.Responses) + " | " + grouped(simulated.Operations),
	}) + fmt.Sprintf("\n\nOf the real responses, %s came from the Redis port, %s from forward authentication, %s from tests of API keys, and %s from `revoke-all`.",
		grouped(chaos.ByFeature["redis"]), grouped(chaos.ByFeature["forward_auth"]), grouped(chaos.ByFeature["api_keys"]), grouped(chaos.ByFeature["revoke_all"]))
}

func (f figures) degrees() string {
	all := record[results.Chaos](f.t, "degrees")
	clients := []string{"plain HTTP", history.GoClient, history.JavaScriptClient, history.PythonClient}
	slow := []string{"Fault | Times | Leader changes | Longest pause of writes | Slowest call of a library"}
	bursts := []string{"Successful writes per second | Times | Plain HTTP | Go | JavaScript | Python"}
	for _, key := range slices.Sorted(maps.Keys(all.Rows)) {
		row := all.Rows[key]
		line := fmt.Sprintf("`%s` | %d", strings.TrimSuffix(key, "/3"), len(row.Pauses))
		if row.Writes == nil {
			slow = append(slow, fmt.Sprintf("%s | %d | %.1f s | %.1f s", line, row.NewLeaders, float64(slices.Max(row.Pauses))/1e3, float64(row.Slowest)/1e3))
			continue
		}
		for _, client := range clients {
			if len(row.Writes[client]) == 0 {
				f.t.Fatalf("degrees.json has no %s through %s", key, client)
			}
			line += fmt.Sprintf(" | %d", slices.Min(row.Writes[client]))
		}
		bursts = append(bursts, line)
	}
	return fmt.Sprintf("[%d minutes](../results/degrees.json) on commit %s injected %d faults. Failed runs: %d. Runs that didn't finish: %d. Each figure is the worst one.\n\n%s\n\n%s",
		all.Seconds/60, all.Commit, all.Faults, len(all.FailedRuns), all.Repeated+len(all.Unfinished), table(slow), table(bursts))
}

// pairs returns a table with a row for each recorded condition, and a column for each loss.
func (f figures) pairs() string {
	all := record[results.Chaos](f.t, "pairs")
	var conditions, losses []string
	runs, failed := 0, 0
	for name, pair := range all.Pairs {
		condition, loss, _ := strings.Cut(name, "+")
		conditions, losses = append(conditions, condition), append(losses, loss)
		for _, run := range pair {
			runs++
			if run.Failure != "" {
				failed++
			}
		}
	}
	slices.Sort(conditions)
	slices.Sort(losses)
	conditions, losses = slices.Compact(conditions), slices.Compact(losses)
	rows := []string{"Condition | `" + strings.Join(losses, "` | `") + "`"}
	for _, condition := range conditions {
		line := "`" + condition + "`"
		for _, loss := range losses {
			var cells []string
			for _, run := range all.Pairs[condition+"+"+loss] {
				cells = append(cells, pairCell(run))
			}
			line += " | " + strings.Join(cells, ", ")
		}
		rows = append(rows, line)
	}
	return fmt.Sprintf("[%d runs](../results/pairs.json) on commit %s covered %d pairs. Failed runs: %d.\n\n%s", runs, all.Commit, len(all.Pairs), failed, table(rows))
}

func pairCell(run results.Pair) string {
	cell := fmt.Sprintf("%.1f", run.Seconds)
	switch {
	case run.Seconds == 0:
		cell = "no result"
	case run.NotLost != "":
		cell = "not transferred"
	case !run.Recovered:
		cell = "no recovery"
	}
	if run.NoPromise != "" {
		cell = "(" + cell + ")"
	}
	if run.Failure != "" {
		cell = "**" + cell + "**"
	}
	return cell
}

// unfinished counts the runs that started without ending, whether or not they were repeated.
func unfinished(s results.Simulation) int { return int(s.NextSeed-s.FirstSeed) - s.Seeds + s.Repeated }

func (f figures) soak() string {
	s, level, grew, files := record[results.Soak](f.t, "soak-full"), 0, []string{}, []string{}
	for _, series := range s.Series {
		if series.Failed() {
			grew = append(grew, series.Name)
		} else if series.Verdict == results.Level {
			level++
		}
		if strings.Contains(series.Name, "table.db") {
			files = append(files, fmt.Sprintf("%s, last three quarters | %d, %d, %d", series.Name, series.Lows[0], series.Lows[1], series.Lows[2]))
		}
	}
	return table(append([]string{
		fmt.Sprintf("[%d minutes at full load](../results/soak-full.json) | Commit %s", s.Seconds/60, s.Commit),
		"Logins | " + grouped(s.Logins), "Leaders killed | " + grouped(s.LeadersKilled), "Failed requests | " + grouped(s.Failed),
		"Measures that stayed level | " + grouped(level), "Measures that grew | " + cmp.Or(strings.Join(grew, ", "), "None"),
	}, files...))
}

func ratios(ours, theirs []float64) []float64 {
	each := make([]float64, len(ours))
	for i := range ours {
		each[i] = ours[i] / theirs[i]
	}
	return each
}

func ratioRange(ours, theirs []float64) string {
	each := ratios(ours, theirs)
	return fmt.Sprintf("%.2f to %.2f", slices.Min(each), slices.Max(each))
}

func median(values []float64) float64 { return slices.Sorted(slices.Values(values))[len(values)/2] }

func milliseconds(ms float64) string { return fmt.Sprintf("%.1f ms", ms) }

// rounded formats a number to the nearest ten, or hundred if it's large.
func rounded(n float64) string {
	step := 10
	if n >= 2000 {
		step = 100
	}
	return grouped((int(n) + step/2) / step * step)
}

func grouped(n int) string {
	if n < 1000 {
		return fmt.Sprint(n)
	}
	return fmt.Sprintf("%s,%03d", grouped(n/1000), n%1000)
}

// table returns a Markdown table. The first row is the heading.
func table(rows []string) string {
	rule := strings.Repeat("|---", strings.Count(rows[0], " | ")+1) + "|"
	return "| " + rows[0] + " |\n" + rule + "\n| " + strings.Join(rows[1:], " |\n| ") + " |"
}
