package main

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/results"
	"github.com/holdfastdb/holdfast/scripts/chaos/fault"
)

func TestParseFlags_ValidatesAndAppliesShort(t *testing.T) {
	if _, err := parseFlags([]string{"-faults", "nothing", "-nodes", "4", "-for", "-1s"}); err == nil {
		t.Error("no fault of three is found")
	}
	c, err := parseFlags([]string{"-short", "-for", "1h"})
	if err != nil || len(c.sizes) != 2 || len(c.faults) != 16 || c.lasts > time.Minute {
		t.Errorf("a short run is %+v, %v", c, err)
	}
}

func TestPlans_DegreesAndPairsRunOnceOnThreeNodes(t *testing.T) {
	plans := must.Get(parseFlags([]string{"-faults", "kill-leader,cpu-2-leader,far-all+kill-*", "-nodes", "3,5"}))(t).plans()
	var runs []string
	for _, p := range plans {
		runs = append(runs, fmt.Sprint(p.recorded().Faults, "/", p.size))
	}
	if want := []string{"kill-leader/3", "kill-leader/5", "cpu-2-leader/3", "far-all+kill-leader/3", "far-all+kill-follower/3"}; !slices.Equal(runs, want) {
		t.Errorf("the runs are %v, want %v", runs, want)
	}
}

func TestRecord_RepeatsARunThatNeverEnded(t *testing.T) {
	c := must.Get(parseFlags([]string{"-faults", "kill-leader,cut-leader", "-record", filepath.Join(t.TempDir(), "chaos.json")}))(t)
	hung, failed := plan{rows: c.faults, size: 5, lasts: time.Minute, seed: 7}, plan{rows: c.faults, size: 3, lasts: time.Minute, seed: 8}
	must.Do(t, c.recordStart(hung))
	must.Do(t, c.recordStart(failed))
	must.Do(t, c.recordEnd(failed, nil, errors.New("no cluster formed")))

	again := must.Get(c.unfinishedPlans())(t)
	if len(again) != 1 || again[0].recorded() != hung.recorded() {
		t.Fatalf("the runs to repeat are %+v", again)
	}
	must.Do(t, c.recordStart(again[0]))
	must.Do(t, c.recordEnd(again[0], &outcome{History: &history.History{}}, nil))
	var all results.Chaos
	must.Do(t, results.Read(c.record, &all))
	if all.Runs != 1 || all.Repeated != 1 || len(all.Unfinished) != 0 || !slices.Equal(all.FailedRuns, []string{"seed 8, 3 nodes: no cluster formed"}) {
		t.Errorf("the record is %+v", all)
	}
}

func TestRecord_KeepsPairsThatRunSideBySide(t *testing.T) {
	c := must.Get(parseFlags([]string{"-faults", "far-all+*", "-record", filepath.Join(t.TempDir(), "pairs.json")}))(t)
	slow := &outcome{Faults: []fault.Occurrence{{Survival: &history.Survival{From: time.Second, To: 12 * time.Second, Recovered: true}}}}
	plans := c.plans()
	faults := make([]error, len(plans))
	var runs sync.WaitGroup
	for i, p := range plans {
		runs.Go(func() { faults[i] = c.recordStart(p) })
	}
	runs.Wait()
	must.Do(t, errors.Join(faults...))
	must.Do(t, c.recordEnd(plans[0], slow, errors.New("I25 is broken")))

	var all results.Chaos
	must.Do(t, results.Read(c.record, &all))
	failed := results.Pair{Seconds: 11, Recovered: true, Failure: "I25 is broken"}
	if len(all.Pairs) != len(plans) || all.Pairs["far-all+kill-leader"][0] != failed || all.Pairs["far-all+stop-leader"][0] != unfinishedPair {
		t.Errorf("the record is %+v", all.Pairs)
	}
}
