package main

import (
	"fmt"
	"log"
	"slices"

	"github.com/holdfastdb/holdfast/internal/testing/results"
)

// The calls of a page load in a browser, without and with 30 prefetched links. The example's browser test pins the first.
const dashboardCalls, prefetchingCalls = 6, 40

const visitSeconds, loadsPerVisit, readsPerVisit = 300, 20, 50

// The records of the load to plan for, and of twice that load.
const plannedRecord, doubledRecord = "capacity-2500", "capacity-5000"

// loadOf reads a result file of the capacity benchmark, which has exactly one run.
func loadOf(name string) results.Load {
	all := record[results.Bench](name).Loads
	if len(all) != 1 || all[0].CallsPerPage != dashboardCalls {
		log.Fatalf("%s.json must have one run, with the dashboard's %d calls per page", name, dashboardCalls)
	}
	return all[0]
}

func capacity() string {
	l := loadOf(plannedRecord)
	return fmt.Sprintf("**Plan for %s active users of Next.js with Django, on three nodes that share two cores.** "+
		"That's %s calls and %s logins per second,\nat %d calls per page load. It leaves room for peaks and the loss of a node.",
		grouped(l.Users), rounded(l.PerSecond), rounded(float64(l.Users)/visitSeconds), l.CallsPerPage)
}

// estimates scales the planned load by the cores, and by the CPU time of a visit with other calls.
func estimates() string {
	l := loadOf(plannedRecord)
	measured, base := 1e3*l.NodeCores*visitSeconds/float64(l.Users), slices.Max(ourLives(lifeCPU))
	perCall := (measured - base) / (loadsPerVisit * dashboardCalls)
	rows := []string{fmt.Sprintf("Estimated users to plan for, on three machines with | Next.js with Django | With 30 prefetched links (%d calls per page) | Django alone", prefetchingCalls)}
	for _, size := range []struct {
		title string
		cores float64
	}{{"Half a core each, as on Render", .5}, {"1 core each", 1}, {"2 cores each", 2}, {"4 cores each", 4}} {
		row := size.title
		for _, calls := range []float64{loadsPerVisit * dashboardCalls, loadsPerVisit * prefetchingCalls, readsPerVisit} {
			row += " | " + rounded(float64(l.Users)*3*size.cores/2*measured/(base+calls*perCall))
		}
		rows = append(rows, row)
	}
	return table(rows) + fmt.Sprintf("\n\nThe measured visit cost the nodes %.0f ms of CPU time. "+
		"The last two columns add or subtract %.2f ms for each call through the leader.", measured, perCall)
}

// loads has a column for each load.
func loads() string {
	ms := func(us float64) string { return fmt.Sprintf("%.0f ms", us/1e3) }
	type load = results.Load
	var rows []string
	for _, row := range []struct {
		title string
		cell  func(load) string
	}{
		{"Active users", func(l load) string { return grouped(l.Users) }},
		{"Calls per second", func(l load) string { return rounded(l.PerSecond) }},
		{"Failed calls", func(l load) string { return grouped(l.Failed) }},
		{"Median latency", func(l load) string { return milliseconds(l.P50 / 1e3) }},
		{"99th percentile of all calls, and of writes", func(l load) string { return ms(l.P99) + ", " + ms(l.WriteP99) }},
		{"99th percentile of the benchmark's own delay", func(l load) string { return ms(l.SendDelayP99) }},
		{"Cores used by all nodes, and by the benchmark", func(l load) string { return fmt.Sprintf("%.2f, %.2f", l.NodeCores, l.BenchCores) }},
		{"Longest wait of an expired session for removal", func(l load) string { return fmt.Sprintf("%.1f s", l.OldestDue) }},
		{"A node's peak heap, and its growth", func(l load) string {
			return fmt.Sprintf("%.0f MiB, %.0f%%", l.PeakHeap/(1<<20), 100*(l.HeapGrowth-1))
		}},
		{"A node's peak resident memory", func(l load) string { return fmt.Sprintf("%.0f MiB", l.PeakResident/(1<<20)) }},
	} {
		rows = append(rows, row.title+" | "+row.cell(loadOf(plannedRecord))+" | "+row.cell(loadOf(doubledRecord)))
	}
	return table(rows)
}

func pauseOf(d results.Disruption) float64 { return d.Pause / 1e6 }

func each(all []results.Disruption, quantity func(results.Disruption) float64) (values []float64) {
	for _, d := range all {
		values = append(values, quantity(d))
	}
	return values
}

// disruptions has two columns for each load: the worst value of its kills, and its rolling restart.
func disruptions() string {
	type disruption = results.Disruption
	heading, columns := "Active users", [][]disruption(nil)
	for _, l := range []results.Load{loadOf(plannedRecord), loadOf(doubledRecord)} {
		heading += fmt.Sprintf(" | %s: worst kill | %[1]s: rolling restart", grouped(l.Users))
		columns = append(columns, l.Kills, []disruption{l.Restart})
	}
	count := func(n float64) string { return grouped(int(n)) }
	rows := []string{heading}
	for _, row := range []struct {
		title    string
		quantity func(disruption) float64
		format   func(float64) string
	}{
		{"Failed calls", func(d disruption) float64 { return float64(d.Failed) }, count},
		{"Elections", func(d disruption) float64 { return float64(d.Elections) }, count},
		{"Pause", pauseOf, pause},
		{"Slowest call", func(d disruption) float64 { return d.Slowest / 1e6 }, pause},
		{"Broken streams", func(d disruption) float64 { return float64(d.StreamsBroken) }, count},
		{"Time until the last is open again", func(d disruption) float64 { return d.ReturnMax / 1e6 }, pause},
		{"Streams that found no node below `--max-streams`", func(d disruption) float64 { return float64(d.StreamsRejected) }, count},
		{"A node's peak resident memory, in MiB", func(d disruption) float64 { return d.PeakResident / (1 << 20) }, count},
	} {
		text := row.title
		for _, column := range columns {
			text += " | " + row.format(slices.Max(each(column, row.quantity)))
		}
		rows = append(rows, text)
	}
	return table(rows)
}
