package main

import (
	"fmt"
	"log"
	"math"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/internal/testing/results"
)

// The quantities of a cell.
var (
	perSecond = func(c results.Cell) float64 { return c.PerSecond }
	p50       = func(c results.Cell) float64 { return c.P50 / 1e3 }
	p99       = func(c results.Cell) float64 { return c.P99 / 1e3 }
	cpu       = func(c results.Cell) float64 { return c.CPU / 1e3 }
)

// runs returns one quantity for each run of a row with a store.
func runs(name, row, store string, quantity func(results.Cell) float64) []float64 {
	var values []float64
	for _, c := range record[results.Bench](name).Cells {
		if c.Row != row || c.Store != store {
			continue
		}
		if c.Errors > 0 && store != "nats" { // the block "throughput" states those of NATS
			log.Fatalf("%s.json: %d requests of %s failed with %s", name, c.Errors, row, store)
		}
		values = append(values, quantity(c))
	}
	if len(values) == 0 {
		log.Fatalf("%s.json has no row %s for %s", name, row, store)
	}
	return values
}

// compared returns three columns: the medians of two stores, and the range of their ratio within each run.
func compared(name, row, store, other string, quantity func(results.Cell) float64, format func(float64) string) string {
	ours, theirs := runs(name, row, store, quantity), runs(name, row, other, quantity)
	return format(median(ours)) + " | " + format(median(theirs)) + " | " + ratioRange(ours, theirs)
}

func eventsOf(name, row string) []results.Event {
	events := slices.DeleteFunc(record[results.Bench](name).Events, func(e results.Event) bool { return e.Row != row })
	if len(events) == 0 {
		log.Fatalf("%s.json has no row %s", name, row)
	}
	return events
}

func versionOf(name, program string) string {
	version := regexp.MustCompile(`[ v=](\d+\.\d+\.\d+)`).FindStringSubmatch(record[results.Bench](name).Versions[program])
	if version == nil {
		log.Fatalf("%s.json has no version of %s", name, program)
	}
	return version[1]
}

// pauses returns the write pauses of a fault, in seconds.
func pausesOf(fault string) (seconds []float64) {
	all := record[results.Failovers]("elections")
	for _, ms := range all.Pauses[fault] {
		seconds = append(seconds, float64(ms)/1e3)
	}
	if len(seconds) < 30 || all.Nodes != 3 || all.Disk != "disk" {
		log.Fatalf("elections.json needs 30 trials of %s, on three nodes and a disk; it has %d", fault, len(seconds))
	}
	return seconds
}

// headline repeats figures of the other blocks.
func headline() string {
	rate := func(row string) string { return rounded(median(runs("bench", row, "Holdfast", perSecond))) }
	redisRate := pageRatios(ourPage("page-express", "write"), "redis", func(p results.Page) float64 { return 1 / pageRate(p) })
	toNATS := func(rows ...string) string {
		var all []float64
		for _, row := range rows {
			all = append(all, ratios(runs("bench", row, "Holdfast", perSecond), runs("bench", row, "nats", perSecond))...)
		}
		return span(all)
	}
	planned := loadOf(plannedRecord)
	killed, cut := pausesOf("kill-leader"), pausesOf("cut-leader")
	return strings.Join([]string{
		"- [Plan for " + grouped(planned.Users) + " people](docs/sizing.md#how-many-users-a-cluster-carries) browsing at once, " +
			"on three nodes that share two cores. We simulated their traffic, so your apps need their own cores.",
		"- [At full load](docs/performance.md#throughput), those nodes serve either " + rate("get-64") + " local reads or " +
			rate("create-64") + " logins per second.",
		fmt.Sprintf("- [If the leader crashes](docs/performance.md#failover), writes and Django's reads typically wait %s. "+
			"If it loses its network, they wait %s. The longest waits were %s and %s.",
			pause(median(killed)), pause(median(cut)), pause(slices.Max(killed)), pause(slices.Max(cut))),
		fmt.Sprintf("- **[Redis is faster](docs/performance.md#what-a-page-costs)**: %.0f to %.0f times, on an Express route that "+
			"only writes its session. That's one Redis server that saves nothing to disk. "+
			"With Holdfast, your app needs %s more CPU time per page.", slices.Min(redisRate), slices.Max(redisRate), extraCPU(isOurs)),
		"- Compared with NATS JetStream, another replicated store, Holdfast serves " + toNATS("get-64", "get-256") + " times as many reads, " +
			toNATS("patch-64") + " times as many updates, and " + toNATS("create-64", "create-256") + " times as many logins. " +
			"Both are called through their Go libraries.",
	}, "\n")
}

func lifeCPU(l results.Life) float64 { return l.CPU / 1e3 }

// lives returns one quantity for each run of whole lives with a store.
func lives(store string, quantity func(results.Life) float64) (values []float64) {
	for _, l := range record[results.Bench]("life").Lives {
		if l.Store == store {
			values = append(values, quantity(l))
		}
	}
	if len(values) == 0 {
		log.Fatalf("life.json has no run of %s", store)
	}
	return values
}

// ourLives pools Holdfast's runs with and without the removal of events, which differ less than the runs do.
func ourLives(quantity func(results.Life) float64) []float64 {
	return append(lives("Holdfast", quantity), lives("removing events", quantity)...)
}

func life() string {
	row := func(title, unit string, step float64, quantity func(results.Life) float64) string {
		for _, values := range [][]float64{ourLives(quantity), lives("nats", quantity)} {
			title += fmt.Sprintf(" | %.0f to %.0f %s", step*math.Floor(slices.Min(values)/step), step*math.Ceil(slices.Max(values)/step), unit)
		}
		return title
	}
	disk := func(l results.Life) float64 { return l.Disk }
	return table([]string{
		"Per basic visit, on all nodes together | Holdfast | NATS " + versionOf("life", "nats"),
		row("CPU time", "ms", 1, lifeCPU),
		row("Written to disk", "KB", 10, func(l results.Life) float64 { return l.Written / 1e3 }),
	}) + fmt.Sprintf("\n\nHoldfast needs %.1f KB of disk space per session, and NATS %.1f KB.",
		median(ourLives(disk))/1e3, median(lives("nats", disk))/1e3)
}

func perSession() string {
	return fmt.Sprintf("A session with 500 bytes of data takes **%s** on every node, as [measured](performance.md#large-stores) with a million of them.",
		strings.Replace(eventsOf("large", "disk")[0].Figure, "GB", "KB", 1))
}

func peerFailover() string {
	rows := []string{"Another store's leader is killed | Median write pause | Longest"}
	names := map[string]string{"nats": "NATS", "redis": "Redis Sentinel"}
	for _, e := range eventsOf("failover", "peer-failover") {
		peer, _, _ := strings.Cut(e.Note, ":")
		_, longest, _ := strings.Cut(e.Note, "the longest ")
		rows = append(rows, names[peer]+" "+versionOf("failover", peer)+" | "+coarse(e.Figure+" | "+longest))
	}
	return table(rows)
}

// line is a row of a table, and the benchmark that it shows.
type line struct{ title, row string }

func throughput() string {
	rows := []string{"Requests per second | Holdfast | NATS " + versionOf("bench", "nats") + " | Ratio | App's CPU time per call: Holdfast | NATS"}
	inApp := func(row, store string) string {
		return fmt.Sprintf(" | %.0f µs", median(runs("bench", row, store, func(c results.Cell) float64 { return c.ClientCPU })))
	}
	for _, l := range []line{
		{"Reads, 64 clients", "get-64"},
		{"Reads, 256 clients", "get-256"},
		{"Updates, 64 clients", "patch-64"},
		{"Logins, 1 client", "create-1"},
		{"Logins, 64 clients", "create-64"},
		{"Logins, 256 clients", "create-256"},
	} {
		rows = append(rows, l.title+" | "+compared("bench", l.row, "Holdfast", "nats", perSecond, rounded)+inApp(l.row, "Holdfast")+inApp(l.row, "nats"))
	}
	return table(rows)
}

func latency() string {
	turns := func(store string) string {
		best := runs("bench", "create-at-500", store, func(c results.Cell) float64 { return c.P99Min / 1e3 })
		worst := runs("bench", "create-at-500", store, func(c results.Cell) float64 { return c.P99Max / 1e3 })
		return fmt.Sprintf("%.1f to %s", slices.Min(best), milliseconds(slices.Max(worst)))
	}
	return table([]string{
		"Per login, at 500 per second | Holdfast | NATS | Ratio",
		"Median latency | " + compared("bench", "create-at-500", "Holdfast", "nats", p50, milliseconds),
		"99th percentile, median round | " + compared("bench", "create-at-500", "Holdfast", "nats", p99, milliseconds),
		"99th percentile, all rounds | " + turns("Holdfast") + " | " + turns("nats") + " | ",
		"CPU time | " + compared("bench", "create-at-500", "Holdfast", "nats", cpu, milliseconds),
	})
}

func ports() string {
	rows := []string{"Requests per second, 64 clients | Compared with | Holdfast | The other | Ratio"}
	for _, l := range []line{{"`GET`", "redis-get"}, {"`GET` with `--redis-consistency=local`", "redis-local"}, {"`SET`", "redis-set"}} {
		rows = append(rows, l.title+" | Redis "+versionOf("ports", "redis-server")+" | "+compared("ports", l.row, "Holdfast", "redis-server", perSecond, rounded))
	}
	return table(append(rows,
		"`/auth/check` | oauth2-proxy | "+compared("ports", "check-64", "Holdfast", "oauth2-proxy", perSecond, rounded)))
}

func failover() string {
	rows := []string{"Failure | Median write pause | Longest"}
	for _, l := range []line{
		{"The leader's process is killed", "kill-leader"},
		{"The leader's machine goes silent", "cut-leader"},
		{"30% of packets are lost", "loss"},
		{"The leader's disk hangs", "hang-disk"},
	} {
		pauses := pausesOf(l.row)
		rows = append(rows, l.title+" | "+pause(median(pauses))+" | "+pause(slices.Max(pauses)))
	}
	return table(rows)
}

func largeStores() string {
	events := []string{"With a million sessions | Result"}
	for _, l := range []line{
		{"A node's heap, without the page cache", "heap"},
		{"Restarting a killed node", "restart"},
	} {
		events = append(events, l.title+" | "+eventsOf("large", l.row)[0].Figure)
	}
	events = append(events, "Removing them all after they expire at once | "+eventsOf("expiry", "expiry")[0].Figure)
	backup := eventsOf("large", "archive")
	events = append(events, "Adding a node under load | "+eventsOf("large", "join")[0].Figure, "A backup | "+backup[0].Figure+", "+backup[1].Figure)
	rows := []string{"Requests per second, 64 clients | Large store ÷ normal store"}
	for _, l := range []line{{"Reads", "get-64"}, {"Updates", "patch-64"}, {"Logins", "create-64"}} {
		rows = append(rows, l.title+" | "+ratioRange(runs("large", l.row, "large store", perSecond), runs("large", l.row, "Holdfast", perSecond)))
	}
	cost := ratios(runs("large", "patch-64", "large store", cpu), runs("large", "patch-64", "Holdfast", cpu))
	return coarse(table(events)) + "\n\n" + table(rows) + fmt.Sprintf("\n\nAn update takes %.0f to %.0f%% more "+
		"CPU time in the large store, because more updates touch a disk page of their own.", 100*slices.Min(cost)-100, 100*slices.Max(cost)-100)
}

func search() string {
	events := eventsOf("search", "search")
	if len(events) != 6 {
		log.Fatalf("search.json has %d figures, want 6", len(events))
	}
	cached, cold := events[:3], events[3:]
	rows := []string{"A search of a million sessions | In the page cache | On disk"}
	for i, title := range []string{"Duration", "Median read, before and during", "Median update, before and during"} {
		rows = append(rows, title+" | "+cached[i].Figure+" | "+cold[i].Figure)
	}
	return coarse(regexp.MustCompile(` \(.\d+%\)`).ReplaceAllString(table(rows), ""))
}
