package simulate

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/results"
)

var (
	firstSeed     = flag.Uint64("seed", 1, "first seed; each run uses the next one")
	leastFor      = flag.Duration("for", 0, "minimum duration of the test")
	resultsFile   = flag.String("record", "", "file for the totals, rewritten when a run starts or ends; a series with the same commit and faults is continued")
	commit        = flag.String("commit", "", "commit of the source, for -record")
	leastFailover = flag.Int("failovers", 0, "minimum number of failovers")
)

// TestSimulation makes one run for each seed. It uses all processors.
func TestSimulation(t *testing.T) {
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // runs need little memory but produce much garbage
	s := &series{all: results.Simulation{Origin: results.Here(*commit), Pattern: *faultPattern, FirstSeed: *firstSeed, NextSeed: *firstSeed, Broken: []uint64{}}, began: time.Now(), told: time.Now()}
	if one, ok := chosenSeed(); ok {
		s.all.FirstSeed, s.all.NextSeed = one, one
		s.one(t)
		return
	}
	s.resume(t)
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for s.more() && !(t.Failed() && failfast()) {
				s.one(t)
				if s.due() {
					s.print(t)
				}
			}
		})
	}
	workers.Wait()
	s.print(t)
}

// failfast reports whether the flag -failfast is set. With this flag, the testing package skips all runs after a failure, so
// TestSimulation stops.
func failfast() bool { return flag.Lookup("test.failfast").Value.String() == "true" }

var seedPattern = regexp.MustCompile(`/\^?seed=(\d+)\$?$`)

// chosenSeed returns the seed in the -run flag.
func chosenSeed() (seed uint64, ok bool) {
	m := seedPattern.FindStringSubmatch(flag.Lookup("test.run").Value.String())
	if m == nil {
		return 0, false
	}
	seed, err := strconv.ParseUint(m[1], 10, 64)
	return seed, err == nil
}

// series holds the runs of one process.
type series struct {
	began   time.Time
	earlier float64 // seconds that the series ran before it was resumed

	mu    sync.Mutex
	all   results.Simulation
	again []uint64  // unfinished seeds of an earlier process that haven't started again
	told  time.Time // when the totals were last printed
}

// resume continues the series in the -record file, if it has the same commit, machine, and faults.
func (s *series) resume(t *testing.T) {
	var recorded results.Simulation
	if err := results.Read(*resultsFile, &recorded); err != nil && !errors.Is(err, fs.ErrNotExist) {
		t.Fatal(err)
	}
	if recorded.Commit == s.all.Commit && recorded.Machine == s.all.Machine && recorded.Pattern == s.all.Pattern {
		s.all, s.earlier, s.again = recorded, recorded.Seconds, slices.Clone(recorded.Unfinished)
	}
}

// print prints the totals so far as one line of JSON. The last line contains the final totals.
func (s *series) print(t *testing.T) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.told = time.Now()
	s.save(t)
	line, err := json.Marshal(s.all)
	if err != nil {
		panic(err) // the struct contains only numbers and strings
	}
	fmt.Printf("%s\n", line)
}

// save writes the -record file. The caller holds the lock.
func (s *series) save(t *testing.T) {
	s.all.Seconds = s.earlier + time.Since(s.began).Seconds()
	if *resultsFile != "" {
		if err := results.Write(*resultsFile, s.all); err != nil {
			t.Error(err)
		}
	}
}

// due reports whether the totals were last printed more than a minute ago.
func (s *series) due() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Since(s.told) > time.Minute
}

// more reports whether another run is needed. Without the flags -for and -failovers there are only a few runs, because the
// race detector makes them slow.
func (s *series) more() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.again) > 0 {
		return true
	}
	if *leastFor == 0 && *leastFailover == 0 {
		return s.all.NextSeed < s.all.FirstSeed+defaultRuns
	}
	return time.Since(s.began) < *leastFor || s.all.Failovers < *leastFailover
}

const defaultRuns = 2

// runTimeout limits the real time of one run. A run hangs if a goroutine waits for a lock whose holder sleeps, because fake
// time then stands still.
const runTimeout = 5 * time.Minute

// start returns the seed of the next run, and records it as unfinished.
func (s *series) start(t *testing.T) (seed uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer s.save(t)
	if len(s.again) > 0 {
		seed, s.again = s.again[0], s.again[1:]
		s.all.Repeated++
		return seed
	}
	seed = s.all.NextSeed
	s.all.NextSeed++
	s.all.Unfinished = append(s.all.Unfinished, seed)
	return seed
}

func (s *series) one(t *testing.T) {
	seed := s.start(t)
	t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
		alarm := time.AfterFunc(runTimeout, func() {
			debug.SetTraceback("all")
			panic(fmt.Sprintf("seed %d has not ended within %s", seed, runTimeout))
		})
		defer alarm.Stop()
		r := simulate(t, seed)
		wrong := r.judge()
		s.add(t, r, len(wrong) > 0)
		if len(wrong) > 0 || testing.Verbose() {
			// Print this immediately. The testing package prints logs only when the test ends, and a long test may be interrupted
			// before that.
			var story strings.Builder
			r.write(&story, wrong)
			fmt.Print(&story)
		}
		if len(wrong) > 0 {
			t.Errorf("seed %d: %s", seed, wrong[0])
		}
	})
}

func (s *series) add(t *testing.T, r *run, broken bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	defer s.save(t)
	s.all.Unfinished = slices.DeleteFunc(s.all.Unfinished, func(seed uint64) bool { return seed == r.seed })
	s.all.Seeds++
	s.all.Failovers += r.failovers()
	s.all.Operations += len(r.history.Ops)
	s.all.States += len(r.history.States)
	s.all.Archives += int(r.archives.Load())
	s.all.Faults += len(r.injected)
	s.all.Simulated += r.lasted.Seconds()
	if broken {
		s.all.Broken = append(s.all.Broken, r.seed)
	}
}

func TestSeries_RepeatsASeedThatNeverEnded(t *testing.T) {
	defer func(file string) { *resultsFile = file }(*resultsFile)
	*resultsFile = filepath.Join(t.TempDir(), "simulation.json")
	crashed := &series{all: results.Simulation{Origin: results.Here("abc"), NextSeed: 7}}
	crashed.start(t)

	resumed := &series{all: results.Simulation{Origin: results.Here("abc"), NextSeed: 1}}
	resumed.resume(t)
	if first, second := resumed.start(t), resumed.start(t); first != 7 || second != 8 || resumed.all.Repeated != 1 {
		t.Errorf("the series resumes with the seeds %d and %d, and has the totals %+v", first, second, resumed.all)
	}
}
