package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/load"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/needed"
	"github.com/holdfastdb/holdfast/internal/testing/results"
	_ "github.com/holdfastdb/holdfast/internal/testing/uncached"
)

func TestBench_MeasuresEveryRowOnRealNodes(t *testing.T) {
	needed.Program(t, "redis-server")
	cfg := must.Get(parseFlags([]string{"-quick", "-root", "../..", "-bin", "../../bin/holdfast", "-dir", t.TempDir(), "-peers", "redis", "-against", "../../bin/holdfast"}))(t)
	cfg.record, cfg.commit = filepath.Join(t.TempDir(), "results.json"), "abc"
	var out strings.Builder
	must.Do(t, (&bench{config: cfg, out: &out}).run(t.Context()))
	lines := make(map[string]int)
	for line := range strings.Lines(out.String()) {
		name, figures, _ := strings.Cut(line, " ")
		lines[name]++
		if name == "get-64" && strings.Contains(figures, "ERRORS") {
			t.Error(line)
		}
	}
	for _, name := range rowNames() {
		if lines[name] == 0 {
			t.Errorf("%s has no result", name)
		}
	}
	if n := lines["get-64"]; n != 4 {
		t.Errorf("get-64 was measured with %d stores, want three of Holdfast, and Redis", n)
	}
	var recorded results.Bench
	must.Do(t, results.Read(cfg.record, &recorded))
	if n := strings.Count(out.String(), "\n"); len(recorded.Pages)+len(recorded.Lives)+len(recorded.Loads)+len(recorded.Cells)+len(recorded.Events) != n || recorded.Commit != "abc" || !strings.Contains(recorded.Versions["redis"], "v=") {
		t.Errorf("%d results were printed, and the file has %+v", n, recorded)
	}
	if run := recorded.Loads[0]; run.PerSecond == 0 || run.Kills[leaderKills-1].Elections == 0 || run.Restart.Elections == 0 {
		t.Errorf("the row capacity made no calls, or missed an election: %+v", run)
	}
}

func TestParseFlags_RunsTheFullCapacityOnlyByName(t *testing.T) {
	for args, want := range map[string]bool{"": false, "-quick": true, "-rows capacity": true} {
		cfg := must.Get(parseFlags(strings.Fields(args)))(t)
		if got := slices.Contains(cfg.rows, capacityRow); got != want {
			t.Errorf("with %q, the row is selected: %t", args, got)
		}
	}
}

func TestBench_ResumesLargeStore(t *testing.T) {
	dir := t.TempDir()
	open := func(sessions int) []string {
		cfg := config{bin: "../../bin/holdfast", dir: dir, runs: 1, rows: []string{"get-64"}, sizes: smokeSizes}
		cfg.large = sessions
		must.Do(t, run(t.Context(), cfg))
		tokens := must.Get(os.ReadFile(filepath.Join(dir, "large-store", "tokens")))(t)
		return strings.Fields(string(tokens))
	}
	first := open(200)
	file := must.Get(os.OpenFile(filepath.Join(dir, "large-store", "tokens"), os.O_APPEND|os.O_WRONLY, 0))(t)
	if _, err := file.WriteString("hfs_0123\n"); err != nil { // the machine failed while this token was written
		t.Fatal(err)
	}
	file.Close()
	second := open(500)
	if len(first) != 200 || len(second) != 501 || !slices.Equal(first, second[:200]) {
		t.Errorf("%d tokens at first, %d later", len(first), len(second))
	}
}

func TestParseFlags_ReportsAllErrorsAtOnce(t *testing.T) {
	_, err := parseFlags([]string{"-rows", "nothing", "-peers", "mysql", "surplus"})
	for _, want := range []string{"nothing", "mysql", "surplus"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q is not in: %v", want, err)
		}
	}
}

func TestSelectRows_MatchesByPrefix(t *testing.T) {
	got, err := selectRows("get,join")
	if want := []string{"get-64", "get-256", "join"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("%v, %v", got, err)
	}
}

func TestFigure_MarksLatencyUnderOverload(t *testing.T) {
	r := results.Cell{PerSecond: 500, P50: 900, P99: 5000}
	for _, test := range []struct {
		cell  cell
		text  string
		value float64
	}{
		{cell{profile: load.Patch}, "500/s", 500},
		{cell{profile: load.Patch, rate: 500}, "0.90 ms", 900},
		{cell{profile: load.Patch, rate: 2000}, "0.90 ms (overloaded: 500/s)", 900},
	} {
		if text, value := test.cell.figure(r); text != test.text || value != test.value {
			t.Errorf("%+v: %q, %v", test.cell, text, value)
		}
	}
}
