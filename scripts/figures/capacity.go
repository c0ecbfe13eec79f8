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

// heldLoad returns the run with the most users that a cluster held. capacity-held.json is the last record with such a run.
func heldLoad() results.Load {
	held := slices.DeleteFunc(record[results.Bench]("capacity-held").Loads, func(l results.Load) bool { return !l.Held() })
	if len(held) == 0 {
		log.Fatal("capacity-held.json has no load that was held")
	}
	most := slices.MaxFunc(held, func(a, b results.Load) int { return a.Users - b.Users })
	if most.CallsPerPage != dashboardCalls {
		log.Fatalf("capacity-held.json assumes %d calls per page, and the dashboard makes %d", most.CallsPerPage, dashboardCalls)
	}
	return most
}

// latestLoad returns the run of capacity.json with so many users.
func latestLoad(users int) results.Load {
	all := record[results.Bench]("capacity").Loads
	i := slices.IndexFunc(all, func(l results.Load) bool { return l.Users == users })
	if i < 0 {
		log.Fatalf("capacity.json has no run with %d users", users)
	}
	return all[i]
}

func capacity() string {
	l := heldLoad()
	return fmt.Sprintf("**Three nodes carried %s active users of Next.js with Django, on two cores that they shared with the load.** "+
		"That's %s calls and %s logins per second,\nat %d calls per page load. **Plan for half of that, %s**, to leave room for peaks and the loss of a node.",
		grouped(l.Users), rounded(l.PerSecond), rounded(float64(l.Users)/visitSeconds), l.CallsPerPage, grouped(l.Users/2))
}

// estimates scales half of the held load by the cores, and by the CPU time of a visit with other calls.
func estimates() string {
	l := heldLoad()
	measured, base := 1e3*l.NodeCores*visitSeconds/float64(l.Users), slices.Max(ourLives(lifeCPU))
	perCall := (measured - base) / (loadsPerVisit * dashboardCalls)
	rows := []string{fmt.Sprintf("Estimated users to plan for, on three machines with | Next.js with Django | With 30 prefetched links (%d calls per page) | Django alone", prefetchingCalls)}
	for _, size := range []struct {
		title string
		cores float64
	}{{"Half a core each, as on Render", .5}, {"1 core each", 1}, {"2 cores each", 2}, {"4 cores each", 4}} {
		row := size.title
		for _, calls := range []float64{loadsPerVisit * dashboardCalls, loadsPerVisit * prefetchingCalls, readsPerVisit} {
			row += " | " + rounded(float64(l.Users)/2*3*size.cores/2*measured/(base+calls*perCall))
		}
		rows = append(rows, row)
	}
	return table(rows) + fmt.Sprintf("\n\nThe measured visit cost the nodes %.0f ms of CPU time. "+
		"The last two columns add or subtract %.2f ms for each call through the leader.", measured, perCall)
}

// loads has a column for the held load, and one for each of the latest runs.
func loads() string {
	ms := func(us float64) string { return fmt.Sprintf("%.0f ms", us/1e3) }
	type load = results.Load
	var rows []string
	for _, row := range []struct {
		title string
		cell  func(load) string
	}{
		{"Active users", func(l load) string { return grouped(l.Users) }},
		{"Met the targets", func(l load) string { return map[bool]string{true: "Yes", false: "No"}[l.Held()] }},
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
		{"A node's peak resident memory", func(l load) string {
			if l.PeakResident == 0 {
				return "Not recorded"
			}
			return fmt.Sprintf("%.0f MiB", l.PeakResident/(1<<20))
		}},
	} {
		text := row.title
		for _, l := range append([]load{heldLoad()}, record[results.Bench]("capacity").Loads...) {
			text += " | " + row.cell(l)
		}
		rows = append(rows, text)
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

// disruptions has a column for the median and the worst of several kills, for a single kill, and for a restart.
func disruptions() string {
	type disruption = results.Disruption
	type column struct {
		of      []disruption
		summary func([]float64) float64
	}
	heading, columns := "Active users", []column(nil)
	add := func(l results.Load, title string, summary func([]float64) float64, of ...disruption) {
		heading, columns = heading+" | "+grouped(l.Users)+": "+title, append(columns, column{of, summary})
	}
	for _, l := range record[results.Bench]("capacity").Loads {
		if len(l.Kills) == 1 {
			add(l, "one kill", median, l.Kills...)
			continue
		}
		add(l, "median kill", median, l.Kills...)
		add(l, "worst kill", slices.Max, l.Kills...)
		add(l, "rolling restart", median, l.Restart)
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
		for _, c := range columns {
			text += " | " + row.format(c.summary(each(c.of, row.quantity)))
		}
		rows = append(rows, text)
	}
	return table(rows)
}
