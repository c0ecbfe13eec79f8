package tests

import (
	"fmt"
	"slices"

	"github.com/holdfastdb/holdfast/internal/testing/results"
)

// The calls of a page load in a browser, without and with 30 prefetched links. The example's browser test pins the first.
const dashboardCalls, prefetchingCalls = 6, 40

const visitSeconds, loadsPerVisit, readsPerVisit = 300, 20, 50

// heldLoad returns the run with the most users that the cluster held.
func (f figures) heldLoad() results.Load {
	held := slices.DeleteFunc(record[results.Bench](f.t, "capacity").Loads, func(l results.Load) bool { return !l.Held() })
	if len(held) == 0 {
		f.t.Fatal("capacity.json has no load that was held")
	}
	most := slices.MaxFunc(held, func(a, b results.Load) int { return a.Users - b.Users })
	if most.CallsPerPage != dashboardCalls {
		f.t.Fatalf("capacity.json assumes %d calls per page, and the dashboard makes %d", most.CallsPerPage, dashboardCalls)
	}
	return most
}

func (f figures) capacity() string {
	l := f.heldLoad()
	return fmt.Sprintf("**Three nodes carried %s active users of Next.js with Django, on two cores that they shared with the load.** "+
		"That's %s calls and %s logins per second,\nat %d calls per page load. **Plan for half of that, %s**, to leave room for peaks and the loss of a node.",
		grouped(l.Users), rounded(l.PerSecond), rounded(float64(l.Users)/visitSeconds), l.CallsPerPage, grouped(l.Users/2))
}

// estimates scales half of the held load by the cores, and by the CPU time of a visit with other calls.
func (f figures) estimates() string {
	l := f.heldLoad()
	measured, base := 1e3*l.NodeCores*visitSeconds/float64(l.Users), slices.Max(f.ourLives(lifeCPU))
	perCall := (measured - base) / (loadsPerVisit * dashboardCalls)
	rows := []string{fmt.Sprintf("Estimated users to plan for, on three machines with | Next.js with Django | With 30 prefetched links (%d calls per page) | Django alone", prefetchingCalls)}
	for _, cores := range []int{1, 2, 4} {
		row := fmt.Sprintf("%d %s each", cores, []string{"core", "cores"}[min(cores-1, 1)])
		for _, calls := range []float64{loadsPerVisit * dashboardCalls, loadsPerVisit * prefetchingCalls, readsPerVisit} {
			row += " | " + rounded(float64(l.Users)/2*float64(3*cores)/2*measured/(base+calls*perCall))
		}
		rows = append(rows, row)
	}
	return table(rows) + fmt.Sprintf("\n\nThe measured visit cost the nodes %.0f ms of CPU time. "+
		"The last two columns add or subtract %.2f ms for each call through the leader.", measured, perCall)
}

// loads has a column for each run.
func (f figures) loads() string {
	ms := func(us float64) string { return fmt.Sprintf("%.0f ms", us/1e3) }
	seconds := func(us float64) string { return pause(us / 1e6) }
	type load = results.Load
	var rows []string
	for _, row := range []struct {
		title string
		cell  func(load) string
	}{
		{"Active users", func(l load) string { return grouped(l.Users) }},
		{"Held", func(l load) string { return map[bool]string{true: "Yes", false: "No"}[l.Held()] }},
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
		{"**After the leader is killed:** failed calls", func(l load) string { return grouped(l.Kills[0].Failed) }},
		{"Pause, and slowest call", func(l load) string { return seconds(l.Kills[0].Pause) + ", " + seconds(l.Kills[0].Slowest) }},
		{"Broken streams", func(l load) string { return grouped(l.Kills[0].StreamsBroken) }},
		{"Time until they're open again, median and longest", func(l load) string {
			return seconds(l.Kills[0].ReturnP50) + ", " + seconds(l.Kills[0].ReturnMax)
		}},
		{"Streams that found no node below `--max-streams`", func(l load) string { return grouped(l.Kills[0].StreamsRejected) }},
	} {
		text := row.title
		for _, l := range record[results.Bench](f.t, "capacity").Loads {
			text += " | " + row.cell(l)
		}
		rows = append(rows, text)
	}
	return table(rows)
}
