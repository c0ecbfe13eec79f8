package holdfast

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/scripts/harness/must"
	"github.com/holdfastdb/holdfast/scripts/results"
)

var update = flag.Bool("update", false, "write the figures from docs/results into the manual")

// figureBlock matches a generated part of a page.
var figureBlock = regexp.MustCompile(`(?s)<!-- ([a-z-]+) -->\n.*?<!-- end -->`)

// Each measured figure in the manual is in a block that is generated from docs/results.
func TestFigures(t *testing.T) {
	f := figures{t}
	for page, blocks := range map[string]map[string]func() string{
		"README.md": {"headline": f.headline},
		"docs/performance.md": {
			"summary": f.summary, "throughput": f.throughput, "latency": f.latency, "previous-release": f.previousRelease,
			"profile": f.profile, "ports": f.ports, "failover": f.failover, "large-stores": f.largeStores, "origins": f.origins,
		},
		"docs/proof.md": {"totals": f.totals, "stall": f.stall, "soak": f.soak},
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
			t.Errorf("%s differs from docs/results; run: go test . -run TestFigures -update", page)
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
	p99       = func(c results.Cell) float64 { return c.P99 / 1e3 }
	cpu       = func(c results.Cell) float64 { return c.CPU / 1e3 }
)

// runs returns one quantity for each run of a row with a store.
func (f figures) runs(name, row, store string, quantity func(results.Cell) float64) []float64 {
	var values []float64
	for _, c := range record[results.Bench](f.t, name).Cells {
		if c.Row != row || c.Store != store {
			continue
		}
		if c.Errors > 0 {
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
	ratios := ratios(ours, theirs)
	return fmt.Sprintf("%s | %s | %.2f to %.2f", format(median(ours)), format(median(theirs)), slices.Min(ratios), slices.Max(ratios))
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
	for _, ms := range record[results.Chaos](f.t, "chaos").Rows[fault+"/3"].Pauses {
		seconds = append(seconds, float64(ms)/1e3)
	}
	if len(seconds) < 5 {
		f.t.Fatalf("chaos.json has only %d occurrences of %s", len(seconds), fault)
	}
	return seconds
}

func (f figures) headline() string {
	return fmt.Sprintf("%s\nWhen the leader's process is killed, writes pause for %.2f seconds. When its machine goes silent, they pause for %.1f seconds "+
		"([medians](docs/performance.md#failover)).", f.summary(), median(f.pauses("kill-leader")), median(f.pauses("cut-leader")))
}

func (f figures) summary() string {
	thousands := func(row string) float64 { return median(f.runs("bench", row, "Holdfast", perSecond)) / 1000 }
	return fmt.Sprintf("Three nodes that share two cores serve about %.0f,000 reads or %.0f,000 logins per second.", thousands("get-64"), thousands("create-64"))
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
	rows := []string{"Per login | Holdfast | NATS | Ratio"}
	for _, l := range []line{{"500", "create-at-500"}, {"2,000", "create-at-2000"}} {
		rows = append(rows,
			"Median latency at "+l.title+" per second | "+f.compared("bench", l.row, "Holdfast", "nats", p50, milliseconds),
			"99th percentile at "+l.title+" per second | "+f.compared("bench", l.row, "Holdfast", "nats", p99, milliseconds),
			"CPU time at "+l.title+" per second | "+f.compared("bench", l.row, "Holdfast", "nats", cpu, milliseconds))
	}
	return table(rows)
}

func (f figures) previousRelease() string {
	rows := []string{"CPU time per request, compared with " + f.version("bench", "other build") + " | Change in each run"}
	sign := strings.NewReplacer("+0%", "0%", "-0%", "0%", "-", "−")
	for _, l := range []line{
		{"Logins, 64 clients", "create-64"},
		{"Logins, 256 clients", "create-256"},
		{"Logins at 500 per second", "create-at-500"},
		{"Updates, 64 clients", "patch-64"},
		{"Reads, 64 clients", "get-64"},
		{"Reads, 256 clients", "get-256"},
	} {
		var changes []string
		for _, ratio := range ratios(f.runs("bench", l.row, "Holdfast", cpu), f.runs("bench", l.row, "other build", cpu)) {
			changes = append(changes, sign.Replace(fmt.Sprintf("%+.0f%%", 100*(ratio-1))))
		}
		rows = append(rows, l.title+" | "+strings.Join(changes, ", "))
	}
	return table(rows)
}

func (f figures) profile() string {
	rows := []string{"Share of CPU time | Normal store | Large store"}
	large := f.events("large", "profile-large")
	for i, e := range f.events("large", "profile") {
		rows = append(rows, e.Note+" | "+e.Figure+" | "+large[i].Figure)
	}
	return table(rows)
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
		{"The leader's disk hangs (see `--disk-timeout`)", "hang-disk"},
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
	events = append(events, "Removing them all after they expire at once | "+f.events("expiry", "expiry")[0].Figure)
	backup := f.events("large", "archive")
	events = append(events, "Adding a node under load | "+f.events("large", "join")[0].Figure, "A backup | "+backup[0].Figure+", "+backup[1].Figure)
	rows := []string{"Requests per second, 64 clients | Large store | Normal store | Ratio"}
	for _, l := range []line{{"Reads", "get-64"}, {"Updates", "patch-64"}, {"Logins", "create-64"}} {
		rows = append(rows, l.title+" | "+f.compared("large", l.row, "large store", "Holdfast", perSecond, rounded))
	}
	return table(events) + "\n\n" + table(rows)
}

func (f figures) origins() string {
	rows := []string{"Record | Commit | Date | Machine"}
	for _, name := range []string{"bench", "ports", "large", "expiry", "chaos"} {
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
		"Faults injected | " + grouped(chaos.Faults) + " | " + grouped(simulated.Faults),
		"Leaders killed | " + grouped(chaos.LeadersKilled) + " | not counted",
		"Leader changes | " + grouped(chaos.LeaderChanges) + " | " + grouped(simulated.Failovers),
		"Responses checked | " + grouped(chaos.Responses) + " | " + grouped(simulated.Operations),
	}) + fmt.Sprintf("\n\nOf the real responses, %s came from the Redis port, %s from forward authentication, %s from tests of API keys, and %s from `revoke-all`.",
		grouped(chaos.ByFeature["redis"]), grouped(chaos.ByFeature["forward_auth"]), grouped(chaos.ByFeature["api_keys"]), grouped(chaos.ByFeature["revoke_all"]))
}

func (f figures) stall() string {
	s := record[results.Simulation](f.t, "stall")
	return fmt.Sprintf("We tried to reproduce it in [%s runs](results/stall.json) that injected %s faults of those kinds. Failed runs: %d.", grouped(s.Seeds), grouped(s.Faults), len(s.Broken))
}

// soak shows the long runs that have been recorded, and names those that haven't.
func (f figures) soak() string {
	rows := []string{"Record | Commit | Minutes | Logins per second | Leaders killed | Failed requests | Measures that stayed level | Measures that grew"}
	for _, name := range []string{"soak", "soak-full"} {
		if _, err := os.Stat("docs/results/" + name + ".json"); err != nil {
			rows = append(rows, name+".json | not recorded"+strings.Repeat(" | ", 6))
			continue
		}
		s, level, grew := record[results.Soak](f.t, name), 0, []string{}
		for _, series := range s.Series {
			if series.Failed() {
				grew = append(grew, series.Name)
			} else if series.Verdict == results.Level {
				level++
			}
		}
		rows = append(rows, fmt.Sprintf("[%s.json](results/%[1]s.json) | %s | %d | %s | %d | %s | %d | %s",
			name, s.Commit, s.Seconds/60, rounded(float64(s.Logins/s.Seconds)), s.LeadersKilled, grouped(s.Failed), level, cmp.Or(strings.Join(grew, ", "), "None")))
	}
	return table(rows)
}

func ratios(ours, theirs []float64) []float64 {
	each := make([]float64, len(ours))
	for i := range ours {
		each[i] = ours[i] / theirs[i]
	}
	return each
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
