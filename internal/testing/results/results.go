// Package results defines the files in docs/results, from which the manual takes its figures. `make bench` and `make chaos`
// write them. A file holds the runs of one commit; Git has the older ones.
package results

import (
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"time"
)

// Origin records the commit, the date, and the machine of a measurement.
type Origin struct {
	Commit  string `json:"commit"`
	Date    string `json:"date"`
	Machine string `json:"machine"`
}

// Here returns the origin of a run that begins now.
func Here(commit string) Origin {
	machine := fmt.Sprintf("%d cores", runtime.NumCPU())
	if model := procValue("/proc/cpuinfo", "model name"); model != "" {
		machine += " of " + model
	}
	var kib float64
	if _, err := fmt.Sscan(procValue("/proc/meminfo", "MemTotal"), &kib); err == nil {
		machine += fmt.Sprintf(", %.0f GiB", kib/(1<<20))
	}
	return Origin{commit, time.Now().UTC().Format(time.DateOnly), fmt.Sprintf("%s, %s/%s, %s", machine, runtime.GOOS, runtime.GOARCH, runtime.Version())}
}

// procValue returns a value from a file with lines of the form "name: value", or "" on systems without that file.
func procValue(path, name string) string {
	text, _ := os.ReadFile(path)
	for line := range strings.Lines(string(text)) {
		if key, value, _ := strings.Cut(line, ":"); strings.TrimSpace(key) == name {
			return strings.TrimSpace(value)
		}
	}
	return ""
}

// Page is the cost of one kind of page of a web application with one store. Times are in microseconds.
type Page struct {
	Row         string  `json:"row"`
	Page        string  `json:"page"`
	Connections int     `json:"connections"`
	Store       string  `json:"store"`
	PerSecond   float64 `json:"per_second"`
	AppCPU      float64 `json:"app_cpu_us"`
	Ratio       float64 `json:"app_cpu_ratio"` // to the same page with Redis
	StoreCPU    float64 `json:"store_cpu_us"`
	BackendCPU  float64 `json:"backend_cpu_us,omitempty"` // of Django behind Next.js
	Calls       float64 `json:"calls,omitempty"`          // to the nodes
}

// Bench holds the results of `make bench`.
type Bench struct {
	Origin
	Versions map[string]string `json:"versions,omitempty"` // of the other programs that were measured
	Pages    []Page            `json:"pages,omitempty"`
	Lives    []Life            `json:"lives,omitempty"`
	Loads    []Load            `json:"loads,omitempty"`
	Cells    []Cell            `json:"cells,omitempty"`
	Events   []Event           `json:"events,omitempty"`
}

// Life holds what a session cost one store, from login to logout or expiry, averaged over one run.
type Life struct {
	Store     string  `json:"store"`
	Run       int     `json:"run"`
	PerSecond float64 `json:"per_second"`
	// These are per life, summed over the store's processes.
	CPU     float64 `json:"cpu_us"`
	Written float64 `json:"bytes_written"`
	Disk    float64 `json:"disk_bytes"` // on one node after the run, per stored session
}

// Load is one run with a number of active users of Next.js with Django. Times are in microseconds.
type Load struct {
	Users        int     `json:"users"`
	CallsPerPage int     `json:"calls_per_page"`
	PerSecond    float64 `json:"per_second"`
	Failed       int     `json:"failed"`
	P50          float64 `json:"p50_us"`
	P99          float64 `json:"p99_us"`
	WriteP99     float64 `json:"write_p99_us"`
	SendDelayP99 float64 `json:"send_delay_p99_us"` // the benchmark's own part of the latency
	NodeCores    float64 `json:"node_cores"`        // of all nodes together
	BenchCores   float64 `json:"bench_cores"`

	// These are the highest values of any node.
	OldestDue    float64 `json:"oldest_due_s"`
	PeakResident float64 `json:"peak_resident_bytes"`
	PeakHeap     float64 `json:"peak_heap_bytes"`
	HeapGrowth   float64 `json:"heap_growth"` // the peak in the second half, divided by that in the first

	Streams         int64 `json:"streams"` // open at the end
	StreamsBroken   int   `json:"streams_broken"`
	StreamsRejected int   `json:"streams_rejected"`

	Kills   []Disruption `json:"kills"`            // of the leader
	Restart Disruption   `json:"restart,omitzero"` // of all nodes in turn
}

// Disruption is what the users of a Load observed while nodes were killed or restarted.
type Disruption struct {
	Elections       uint64  `json:"elections"`           // by how much the term rose
	PeakResident    float64 `json:"peak_resident_bytes"` // of any node, since it started
	Failed          int     `json:"failed"`
	Recovery        float64 `json:"recovery_us"` // from the last start of a node to the last failed call
	Expired         int     `json:"expired"`     // sessions whose idle timeout ran out in the middle of a visit
	Pause           float64 `json:"pause_us"`    // without a successful call through the leader
	Slowest         float64 `json:"slowest_call_us"`
	StreamsBroken   int     `json:"streams_broken"`
	StreamsRejected int     `json:"streams_rejected"`
	StreamsReturned int     `json:"streams_returned"` // the visits of the other broken streams ended first
	ReturnP50       float64 `json:"return_p50_us"`
	ReturnMax       float64 `json:"return_max_us"`
	LogoutsChecked  int     `json:"logouts_checked"`
}

// Cell is one run of one load with one store.
type Cell struct {
	Row       string  `json:"row"`
	Store     string  `json:"store"`
	Run       int     `json:"run"`
	PerSecond float64 `json:"per_second"`
	P50       float64 `json:"p50_us"`
	P99       float64 `json:"p99_us"` // of the median round
	P99Min    float64 `json:"p99_min_us"`
	P99Max    float64 `json:"p99_max_us"`
	Errors    uint64  `json:"errors"`
	CPU       float64 `json:"cpu_us"`                  // per request, summed over the store's processes
	ClientCPU float64 `json:"client_cpu_us,omitempty"` // per request, in the benchmark's process
}

// Event is the result of a scenario, such as a restart.
type Event struct {
	Row    string `json:"row"`
	Figure string `json:"figure"`
	Note   string `json:"note"`
}

// Failovers holds one run of `make chaos`.
type Failovers struct {
	Origin
	Disk  string `json:"disk"` // "memory" or "disk"
	Nodes int    `json:"nodes"`
	// Pauses has, for each fault, the longest time without acknowledged writes in each of its occurrences.
	Pauses map[string][]int64 `json:"pauses_ms"`
}

// Median returns the middle value, or the mean of the two middle ones.
func Median[T ~int64 | ~float64](values []T) T {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}

// Read reads a file of results.
func Read(path string, into any) error {
	raw, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	if err := json.Unmarshal(raw, into); err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

// deepLine matches the line breaks that json.MarshalIndent puts inside a single measurement.
var deepLine = regexp.MustCompile(`\n\t\t\t+|\n\t\t([}\]])`)

// Write saves results as JSON. Each measurement gets one line, which keeps diffs readable.
func Write(path string, all any) error {
	text, err := json.MarshalIndent(all, "", "\t")
	if err != nil {
		return err
	}
	return os.WriteFile(path, append(deepLine.ReplaceAll(text, []byte("$1")), '\n'), 0o644)
}
