package tests

import (
	"flag"
	"fmt"
	"math"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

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
			"pages": f.from(f.pages, "pages"), "life": f.from(f.life, "life"), "peer-failover": f.from(f.peerFailover, "failover"),
			"throughput": f.from(f.throughput, "bench"), "latency": f.from(f.latency, "bench"), "ports": f.from(f.ports, "ports"),
			"failover": f.from(f.failover, "elections"), "large-stores": f.from(f.largeStores, "large", "expiry"),
			"search": f.from(f.search, "search"), "dashboard": f.from(f.dashboard, "pages"), "loads": f.from(f.loads, "capacity"),
		},
		"docs/sizing.md": {"capacity": f.capacity, "estimates": f.estimates, "per-session": f.perSession},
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

// from adds the version and the processor of the given records to a block.
func (f figures) from(block func() string, records ...string) func() string {
	return func() string {
		var origins []string
		for _, name := range records {
			o := record[results.Origin](f.t, name)
			processor, _, _ := strings.Cut(o.Machine, ",")
			origins = append(origins, fmt.Sprintf("commit `%s` (%s), on %s", o.Commit, o.Date, processor))
		}
		return fmt.Sprintf("%s\n\n*Measured at %s.*", block(), strings.Join(slices.Compact(origins), ", and at "))
	}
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

// pauses returns the write pauses of a fault, in seconds.
func (f figures) pauses(fault string) (seconds []float64) {
	all := record[results.Failovers](f.t, "elections")
	for _, ms := range all.Pauses[fault] {
		seconds = append(seconds, float64(ms)/1e3)
	}
	if len(seconds) < 30 || all.Nodes != 3 || all.Disk != "disk" {
		f.t.Fatalf("elections.json needs 30 trials of %s, on three nodes and a disk; it has %d", fault, len(seconds))
	}
	return seconds
}

// headline repeats figures of the other blocks.
func (f figures) headline() string {
	rate := func(row string) string { return rounded(median(f.runs("bench", row, "Holdfast", perSecond))) }
	page := f.dashboardPage()
	expressRate := f.pageRatios(ourPage("page-express", "write"), "redis", pageRate)
	toNATS := func(row string, quantity func(results.Cell) float64) string {
		return ratioRange(f.runs("bench", row, "Holdfast", quantity), f.runs("bench", row, "nats", quantity))
	}
	return table([]string{
		"Figure | Result",
		fmt.Sprintf("CPU time for [the HTML document of a page in Next.js with Django](docs/performance.md#nextjs-with-django) | %s in the nodes, next to %s in Next.js and %s in Django",
			milliseconds(page.StoreCPU/1e3), milliseconds(page.AppCPU/1e3), milliseconds(page.BackendCPU/1e3)),
		"[That app's active users](docs/sizing.md#how-many-users-a-cluster-carries) on three nodes that share two cores | " +
			grouped(f.heldLoad().Users) + " measured, each with an event stream. Prefetched links and [a load balancer's cap on streams](docs/sizing.md#event-streams) lower that.",
		"[Your app's CPU time](docs/performance.md#what-a-page-costs) for a Next.js page that only reads its session | " + f.pageRange("page-next", "read"),
		"The same in Django | " + f.pageRange("page-django", "read"),
		"A Django page that writes it | " + f.pageRange("page-django", "write"),
		"An Express page that writes it | " + f.pageRange("page-express", "write") + ", at " + span(expressRate) + " × Redis's pages per second",
		"[Write pause](docs/performance.md#failover) if the leader is killed, or goes silent | " +
			pause(median(f.pauses("kill-leader"))) + ", or " + pause(median(f.pauses("cut-leader"))) + " (medians)",
		"[Three nodes that share two cores](docs/performance.md#throughput) | " +
			rate("get-64") + " local reads or " + rate("create-64") + " logins per second",
		"[Logins next to three NATS nodes](docs/performance.md#throughput) | " + toNATS("create-256", perSecond) +
			" × the throughput with 256 clients. At 500 per second, " + toNATS("create-at-500", p99) + " × the 99th percentile and " +
			toNATS("create-at-500", cpu) + " × the CPU time.",
	})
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

// ourLives pools Holdfast's runs with and without the removal of events, which differ less than the runs do.
func (f figures) ourLives(quantity func(results.Life) float64) []float64 {
	return append(f.lives("Holdfast", quantity), f.lives("removing events", quantity)...)
}

func (f figures) life() string {
	row := func(title, unit string, step float64, quantity func(results.Life) float64) string {
		for _, values := range [][]float64{f.ourLives(quantity), f.lives("nats", quantity)} {
			title += fmt.Sprintf(" | %.0f to %.0f %s", step*math.Floor(slices.Min(values)/step), step*math.Ceil(slices.Max(values)/step), unit)
		}
		return title
	}
	disk := func(l results.Life) float64 { return l.Disk }
	return table([]string{
		"Per visit, on all nodes together | Holdfast | NATS " + f.version("life", "nats"),
		row("CPU time", "ms", 1, lifeCPU),
		row("Written to disk", "KB", 10, func(l results.Life) float64 { return l.Written / 1e3 }),
	}) + fmt.Sprintf("\n\nHoldfast needs %.1f KB of disk space per session, and NATS %.1f KB.",
		median(f.ourLives(disk))/1e3, median(f.lives("nats", disk))/1e3)
}

func (f figures) perSession() string {
	return fmt.Sprintf("A session with 500 bytes of data takes **%s** on every node, as [measured](performance.md#large-stores) with a million of them.",
		strings.Replace(f.events("large", "disk")[0].Figure, "GB", "KB", 1))
}

func (f figures) peerFailover() string {
	rows := []string{"Another store's leader is killed | Median write pause | Longest"}
	names := map[string]string{"nats": "NATS", "redis": "Redis Sentinel"}
	for _, e := range f.events("failover", "peer-failover") {
		peer, _, _ := strings.Cut(e.Note, ":")
		_, longest, _ := strings.Cut(e.Note, "the longest ")
		rows = append(rows, names[peer]+" "+f.version("failover", peer)+" | "+f.coarse(e.Figure+" | "+longest))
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
	turns := func(store string) string {
		best := f.runs("bench", "create-at-500", store, func(c results.Cell) float64 { return c.P99Min / 1e3 })
		worst := f.runs("bench", "create-at-500", store, func(c results.Cell) float64 { return c.P99Max / 1e3 })
		return fmt.Sprintf("%.1f to %s", slices.Min(best), milliseconds(slices.Max(worst)))
	}
	return table([]string{
		"Per login, at 500 per second | Holdfast | NATS | Ratio",
		"Median latency | " + f.compared("bench", "create-at-500", "Holdfast", "nats", p50, milliseconds),
		"99th percentile, median turn | " + f.compared("bench", "create-at-500", "Holdfast", "nats", p99, milliseconds),
		"99th percentile, all turns | " + turns("Holdfast") + " | " + turns("nats") + " | ",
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
	rows := []string{"Failure | Median write pause | Longest"}
	for _, l := range []line{
		{"The leader's process is killed", "kill-leader"},
		{"The leader's machine goes silent", "cut-leader"},
		{"30% of packets are lost", "loss"},
		{"The leader's disk hangs", "hang-disk"},
	} {
		pauses := f.pauses(l.row)
		rows = append(rows, l.title+" | "+pause(median(pauses))+" | "+pause(slices.Max(pauses)))
	}
	return table(rows)
}

func (f figures) largeStores() string {
	events := []string{"With a million sessions | Result"}
	for _, l := range []line{
		{"A node's heap, without the page cache", "heap"},
		{"Restarting a killed node", "restart"},
	} {
		events = append(events, l.title+" | "+f.events("large", l.row)[0].Figure)
	}
	events = append(events, "Removing them all after they expire at once | "+f.events("expiry", "expiry")[0].Figure)
	backup := f.events("large", "archive")
	events = append(events, "Adding a node under load | "+f.events("large", "join")[0].Figure, "A backup | "+backup[0].Figure+", "+backup[1].Figure)
	rows := []string{"Requests per second, 64 clients | Large store ÷ normal store"}
	for _, l := range []line{{"Reads", "get-64"}, {"Updates", "patch-64"}, {"Logins", "create-64"}} {
		rows = append(rows, l.title+" | "+ratioRange(f.runs("large", l.row, "large store", perSecond), f.runs("large", l.row, "Holdfast", perSecond)))
	}
	cost := ratios(f.runs("large", "patch-64", "large store", cpu), f.runs("large", "patch-64", "Holdfast", cpu))
	return f.coarse(table(events)) + "\n\n" + table(rows) + fmt.Sprintf("\n\nAlthough the rates are similar, an update takes %.0f to %.0f%% more "+
		"CPU time in the large store, because more updates touch a disk page of their own.", 100*slices.Min(cost)-100, 100*slices.Max(cost)-100)
}

func (f figures) search() string {
	events := f.events("search", "search")
	if len(events) != 6 {
		f.t.Fatalf("search.json has %d figures, want 6", len(events))
	}
	cached, cold := events[:3], events[3:]
	rows := []string{"A search of a million sessions | In the page cache | On disk"}
	for i, title := range []string{"Duration", "Median read, before and during", "Median update, before and during"} {
		rows = append(rows, title+" | "+cached[i].Figure+" | "+cold[i].Figure)
	}
	return f.coarse(regexp.MustCompile(` \(.\d+%\)`).ReplaceAllString(table(rows), ""))
}

// coarse rounds each figure in a text, such as "63.24 s". A single run doesn't justify more digits.
func (f figures) coarse(text string) string {
	return regexp.MustCompile(`[\d.]+ (s|ms|MiB)\b`).ReplaceAllStringFunc(text, func(figure string) string {
		number, unit, _ := strings.Cut(figure, " ")
		n := must.Get(strconv.ParseFloat(number, 64))(f.t)
		switch {
		case unit == "ms":
			return milliseconds(n)
		case n >= 20:
			n = 10 * math.Round(n/10)
		}
		return fmt.Sprintf("%.0f %s", n, unit)
	})
}

func ratios(ours, theirs []float64) []float64 {
	each := make([]float64, len(ours))
	for i := range ours {
		each[i] = ours[i] / theirs[i]
	}
	return each
}

func ratioRange(ours, theirs []float64) string {
	return span(ratios(ours, theirs))
}

// span returns the range of some ratios, or one number if its ends look the same.
func span(values []float64) string {
	ends := []string{fmt.Sprintf("%.1f", slices.Min(values)), fmt.Sprintf("%.1f", slices.Max(values))}
	return strings.Join(slices.Compact(ends), " to ")
}

var median = results.Median[float64]

func pause(seconds float64) string {
	if seconds < 0.095 {
		return fmt.Sprintf("%.2f s", seconds)
	}
	return fmt.Sprintf("%.1f s", seconds)
}

// rounded formats a number with two significant digits.
func rounded(n float64) string {
	step := math.Pow(10, max(0, math.Floor(math.Log10(n))-1))
	return grouped(int(math.Round(n/step) * step))
}

func milliseconds(ms float64) string { return fmt.Sprintf("%.1f ms", ms) }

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
