package check

import (
	"slices"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
)

func TestDegrees_Verdicts(t *testing.T) {
	const s = time.Second
	visits := func(n int, way string, at, took time.Duration, outcome history.Outcome) []history.Visit {
		return slices.Repeat([]history.Visit{{Way: way, Kind: history.Patch, Outcome: outcome, Call: at, Return: at + took}}, n)
	}
	fault := func(d history.Degree, bursts ...history.Burst) history.Fault {
		return history.Fault{From: 5 * s, Undone: 20 * s, To: 22 * s, OneSick: d != history.Even, Degree: d, Bursts: bursts}
	}
	rate := func(perSecond float64, failedLogouts int) history.Burst {
		return history.Burst{Offered: 80, PerSecond: perSecond, FailedLogouts: failedLogouts}
	}
	const python, ok, failed = history.PythonClient, history.OK, history.Unknown
	slow, verySlow, frozen, even := fault(history.Slow), fault(history.VerySlow), fault(history.Frozen), fault(history.Even)
	for name, c := range map[string]struct {
		fault   history.Fault
		visits  []history.Visit
		elected time.Duration
		broken  []string
	}{
		"delays in the first ten seconds":   {fault: verySlow, visits: visits(20, python, 14*s, 4*s, ok), elected: 9 * s},
		"delays after ten seconds":          {fault: verySlow, visits: visits(20, python, 16*s, s, ok), broken: []string{"I21"}},
		"one library of two stays slow":     {fault: verySlow, visits: append(visits(900, history.GoClient, 16*s, 0, ok), visits(9, python, 16*s, s, ok)...), broken: []string{"I21"}},
		"quick calls after the fault":       {fault: verySlow, visits: append(visits(9, python, 16*s, s, ok), visits(900, python, 21*s, 0, ok)...), broken: []string{"I21"}},
		"a busy machine":                    {fault: verySlow, visits: append(visits(20, python, 4*s, s/2, ok), visits(20, python, 16*s, s, ok)...)},
		"delays by a mildly slow node":      {fault: slow, visits: visits(20, python, 16*s, s, ok)},
		"a library's early failure":         {fault: slow, visits: visits(1, python, 6*s, s, failed), broken: []string{"I21"}},
		"a load balancer's early failure":   {fault: verySlow, visits: visits(1, "nginx", 6*s, s, failed)},
		"a load balancer's late failure":    {fault: verySlow, visits: visits(1, "nginx", 16*s, s, failed), broken: []string{"I21"}},
		"a library sheds the burst":         {fault: fault(history.Even, rate(115, 0), rate(78, 0))},
		"a library prolongs the overload":   {fault: fault(history.Even, rate(115, 0), rate(78, 0), rate(60, 0)), broken: []string{"I22"}},
		"a logout fails":                    {fault: fault(history.Even, rate(115, 0), rate(115, 1)), broken: []string{"I22"}},
		"plain HTTP collapses too":          {fault: fault(history.Even, rate(10, 0), rate(10, 0)), broken: []string{"I22"}},
		"an election while all are slow":    {fault: even, elected: 9 * s, broken: []string{"I23"}},
		"an election before all are slow":   {fault: even, elected: 4 * s},
		"a frozen node costs a second":      {fault: frozen, visits: visits(5, python, 6*s, 5*s/4, ok)},
		"a frozen node costs a whole limit": {fault: frozen, visits: visits(1, python, 6*s, 6*s, ok), broken: []string{"I24"}},
	} {
		h := &history.History{Visits: c.visits, Faults: []history.Fault{c.fault}, Leaderships: []history.Leadership{{At: c.elected}}}
		var broken []string
		for _, v := range Judge(h, Demands{}).Verdicts {
			if v.Result == Broken {
				broken = append(broken, v.Invariant)
			}
		}
		if !slices.Equal(broken, c.broken) {
			t.Errorf("%s: %v are broken, want %v", name, broken, c.broken)
		}
	}
}
