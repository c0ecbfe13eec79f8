package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"

	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/storage"
)

const mib = 1 << 20

// measure is something that must not keep growing.
type measure struct {
	of, name string  // a node or ofRows, and what is measured there
	noise    float64 // a rise that means nothing; for rows, the load decides
}

const ofRows = "rows"

var metrics = map[string]measure{
	"go_memstats_next_gc_bytes": {name: "heap goal in MiB", noise: 32}, // twice the live heap, in which bounded buffers fill slowly
	"go_goroutines":             {name: "goroutines", noise: 10},
	"process_open_fds":          {name: "descriptors", noise: 5},
}

// largeFiles holds the noise of each large file in MiB. bbolt grows by 16 MiB at a time.
var largeFiles = map[string]float64{"table.db": 17, "raft.db": 17, "raft.journal": 8}

// sample adds a value to each series.
func (s *soak) sample(ctx context.Context) error {
	now := map[measure]float64{}
	err := errors.Join(s.countRows(now), readMetrics(ctx, s.Nodes[0], now), readMetrics(ctx, s.Nodes[1], now))
	for _, n := range s.Nodes {
		err = errors.Join(err, measureFiles(n, now))
	}
	for m, value := range now {
		if s.series[m] == nil {
			s.series[m] = make([]float64, maxSamples)
		}
		s.series[m][s.samples] = value
	}
	return err
}

func readMetrics(ctx context.Context, n *harness.Node, into map[measure]float64) error {
	ctx, cancel := context.WithTimeout(ctx, harness.StartTimeout)
	defer cancel()
	_, text, err := n.Request(ctx, http.MethodGet, "/metrics", "", "")
	if err != nil {
		return err
	}
	for name, m := range metrics {
		var value float64
		_, rest, _ := strings.Cut(string(text), "\n"+name+" ")
		if _, err := fmt.Sscan(rest, &value); err != nil {
			return fmt.Errorf("read the metric %s of %s: %w", name, n.ID, err)
		}
		if strings.HasSuffix(name, "_bytes") {
			value /= mib
		}
		m.of = n.ID
		into[m] = value
	}
	return nil
}

func measureFiles(n *harness.Node, into map[measure]float64) error {
	return filepath.Walk(n.Dir, func(path string, file fs.FileInfo, err error) error {
		if errors.Is(err, fs.ErrNotExist) { // the node has just removed the file
			return nil
		}
		if err != nil {
			return err
		}
		into[measure{n.ID, "files", 1}]++
		if noise, large := largeFiles[file.Name()]; large {
			into[measure{n.ID, file.Name() + " in MiB", noise}] = float64(file.Size()) / mib
		} else {
			into[measure{n.ID, "other files in KiB", 16}] += float64(file.Size()) / 1024
		}
		return nil
	})
}

// countRows counts the rows in a copy of n2's table by the first byte of their keys. A backup wouldn't do, because it omits
// indexes and expired rows.
func (s *soak) countRows(into map[measure]float64) error {
	path := filepath.Join(s.dir, "copy.db")
	if err := copyTable(s.Nodes[1], path); err != nil {
		return err
	}
	table, err := storage.Open(path, storage.Options{})
	if err != nil {
		return err
	}
	defer table.Close()
	rows, err := table.Export()
	if err != nil {
		return err
	}
	defer rows.Close()
	var counts [256]float64
	err = rows.Each(storage.Full, func(key, _ []byte) error {
		counts[key[0]]++
		return nil
	})
	source, readErr := os.ReadFile("fsm/format/keys.go")
	for prefix, count := range counts {
		if count == 0 {
			continue
		}
		name := fmt.Sprintf("0x%02x", prefix)
		if constant := regexp.MustCompile(`Prefix(\w+) += ` + name).FindSubmatch(source); constant != nil {
			name = string(constant[1])
		}
		into[measure{of: ofRows, name: name}] = count
	}
	return errors.Join(err, readErr)
}

// copyTable pauses the node while it copies the table, so the copy is as consistent as the file after a crash.
func copyTable(n *harness.Node, path string) (err error) {
	to, err := os.Create(path)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, to.Close()) }()
	if err := n.Child().Signal(syscall.SIGSTOP); err != nil {
		return fmt.Errorf("pause %s: %w", n.ID, err)
	}
	defer func() { err = errors.Join(err, n.Child().Signal(syscall.SIGCONT)) }()
	from, err := os.Open(filepath.Join(n.Dir, "table.db"))
	if err != nil {
		return err
	}
	defer from.Close()
	_, err = io.Copy(to, from)
	return err
}
