package check

import (
	"slices"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
)

func TestVisitors_Verdicts(t *testing.T) {
	const s = time.Second
	visit := func(at, took time.Duration, outcome history.Outcome) history.Visit {
		return history.Visit{Way: history.GoClient, Session: "a", Kind: history.Read, Outcome: outcome, Call: at, Return: at + took, Lasts: 20 * s}
	}
	early := []history.Visit{visit(10*s, 0, history.OK), visit(29*s, 0, history.Dead)}
	failed := []history.Visit{visit(10*s, s, history.Unknown)}
	unknownNode := slices.Clone(early)
	unknownNode[0].Node = history.UnknownNode
	sick := history.Fault{From: 5 * s, To: 30 * s, OneSick: true}
	for name, c := range map[string]struct {
		visits   []history.Visit
		fault    history.Fault
		i19, i20 int
	}{
		"expired":                      {visits: []history.Visit{early[0], visit(30*s, 0, history.Dead)}},
		"logged out early":             {visits: early, i19: 1},
		"her node crashed at once":     {visits: early, fault: history.Fault{Nodes: []uint8{0}, From: 11 * s, To: 12 * s}},
		"her node crashed later":       {visits: early, fault: history.Fault{Nodes: []uint8{0}, From: 15 * s, To: 16 * s}, i19: 1},
		"her node drained":             {visits: early, fault: history.Fault{Nodes: []uint8{0}, From: 11 * s, To: 12 * s, Orderly: true}, i19: 1},
		"another node crashed":         {visits: early, fault: history.Fault{Nodes: []uint8{1}, From: 11 * s, To: 12 * s}, i19: 1},
		"any node may have been hers":  {visits: unknownNode, fault: history.Fault{Nodes: []uint8{1}, From: 11 * s, To: 12 * s}},
		"no node crashed":              {visits: unknownNode, i19: 1},
		"a failure with one sick node": {visits: failed, fault: sick, i20: 1},
		"a failure in an outage":       {visits: failed, fault: history.Fault{From: 5 * s, To: 30 * s}},
		"a first delay":                {visits: slices.Repeat([]history.Visit{visit(6*s, s, history.OK)}, 20), fault: sick},
		"a lasting delay":              {visits: slices.Repeat([]history.Visit{visit(9*s, s, history.OK)}, 20), fault: sick, i20: 1},
		"a busy machine":               {visits: slices.Repeat([]history.Visit{visit(4*s, s/4, history.OK), visit(9*s, s/2, history.OK)}, 20), fault: sick},
		"a delay on a busy machine":    {visits: slices.Repeat([]history.Visit{visit(4*s, s/4, history.OK), visit(9*s, s, history.OK)}, 20), fault: sick, i20: 1},
	} {
		write := history.Op{Kind: history.Create, Outcome: history.OK, Call: 13 * s, Return: 13 * s}
		r := &run{History: &history.History{Nodes: []string{"n1", "n2"}, Visits: c.visits, Faults: []history.Fault{c.fault}, Ops: []history.Op{write}}}
		if i19, i20 := r.stayedLoggedIn().breaches, r.unhurt().breaches; i19 != c.i19 || i20 != c.i20 {
			t.Errorf("%s: %d breaches of I19 and %d of I20, want %d and %d", name, i19, i20, c.i19, c.i20)
		}
	}
}
