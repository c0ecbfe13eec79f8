package datadir

import (
	"bytes"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestReserve_ReleasedAndRecreatedWithFreeSpace(t *testing.T) {
	dir := t.TempDir()
	r := NewReserve(dir, 4096, 1000, slog.New(slog.DiscardHandler))
	there := func() bool {
		stat, err := os.Stat(filepath.Join(dir, ReserveFile))
		if err == nil && stat.Size() != 4096 {
			t.Errorf("a reserve of %d bytes", stat.Size())
		}
		return err == nil
	}
	r.Open(1 << 40)
	if there() {
		t.Error("it was made before the node has started")
	}
	r.Look(9441) // 1000 + 250 + 2 * 4096 is 9442
	if there() || r.Kept.Load() {
		t.Error("it was made where there is not enough room")
	}
	for i, step := range []struct {
		free  int64
		there bool
		gave  bool
	}{
		{free: 9442, there: true},
		{free: 9000, there: true},
		{free: 250, there: true}, // the reserve is deleted only if fewer than 250 bytes are free
		{free: 249, gave: true},
		{free: 249 + 4096},
		{free: 9441},
		{free: 9442, there: true},
	} {
		if gave := r.Look(step.free); gave != step.gave || there() != step.there || r.Kept.Load() != step.there {
			t.Errorf("step %d, %d bytes free: given back %v, there %v", i, step.free, gave, there())
		}
	}
	// The next process uses the existing file.
	next := NewReserve(dir, 4096, 1000, slog.New(slog.DiscardHandler))
	next.Open(5000)
	if !next.Kept.Load() {
		t.Error("a reserve that is there was not taken up")
	}
	if !next.GiveBack("a test") || there() || next.GiveBack("a test") || next.Released.Load() != 1 {
		t.Error("it is given back once")
	}
}

func TestReserve_DeletesUnwantedAndPartialFiles(t *testing.T) {
	dir := t.TempDir()
	path := filepath.Join(dir, ReserveFile)
	must.Do(t, os.WriteFile(path, make([]byte, 100), 0o600))
	if err := os.WriteFile(path+".new", make([]byte, 100), 0o600); err != nil { // left by a process that was killed
		t.Fatal(err)
	}
	r := NewReserve(dir, 0, 1000, slog.New(slog.DiscardHandler))
	r.Open(1 << 40)
	if entries, err := os.ReadDir(dir); err != nil || len(entries) != 0 {
		t.Errorf("no reserve is wanted, and there is one: %v, %v", entries, err)
	}
	full := NewReserve(dir, 4096, 0, slog.New(slog.DiscardHandler))
	full.alloc = func(*os.File, int64) error { return syscall.ENOSPC }
	full.Open(1 << 40)
	full.Look(1 << 40)
	if entries, err := os.ReadDir(dir); err != nil || len(entries) != 0 || full.Kept.Load() {
		t.Errorf("what could not be allocated is there: %v, %v", entries, err)
	}
}

// ZFS accepts fallocate and allocates nothing. The reserve file must have its blocks all the same.
func TestReserve_AllocatesDiskBlocks(t *testing.T) {
	const size = 3<<20 + 5
	for name, alloc := range map[string]func(*os.File, int64) error{
		"allocated": allocate,
		"written":   func(*os.File, int64) error { return nil },
		"sparse":    (*os.File).Truncate,
	} {
		t.Run(name, func(t *testing.T) {
			r := NewReserve(t.TempDir(), size, 0, slog.New(slog.DiscardHandler))
			r.alloc = alloc
			r.Look(1 << 40)
			stat := must.Get(os.Stat(r.path))(t)
			if stat.Size() != size || allocated(stat) < size {
				t.Errorf("%d bytes in %d on disk", stat.Size(), allocated(stat))
			}
		})
	}
}

func TestReserve_LogsIfFileStaysSparse(t *testing.T) {
	var log bytes.Buffer
	r := NewReserve(t.TempDir(), 1<<20, 0, slog.New(slog.NewTextHandler(&log, nil)))
	r.Look(1 << 40)
	if err := errors.Join(os.Truncate(r.path, 0), os.Truncate(r.path, r.Size)); err != nil { // as if it was compressed
		t.Fatal(err)
	}
	for range reserveChecks - 1 {
		r.Look(1 << 40)
	}
	if !r.Kept.Load() {
		t.Error("it was given up before the file system could count its blocks")
	}
	for range 10 {
		r.Look(1 << 40)
	}
	if _, err := os.Stat(r.path); err == nil || r.Kept.Load() || strings.Count(log.String(), "raise --disk-low-bytes") != 1 {
		t.Errorf("%v, kept %t, log: %s", err, r.Kept.Load(), &log)
	}
	next := NewReserve(filepath.Dir(r.path), 1<<20, 0, slog.New(slog.DiscardHandler))
	must.Do(t, errors.Join(os.WriteFile(r.path, nil, 0o600), os.Truncate(r.path, r.Size)))
	if next.Open(1 << 40); next.Kept.Load() {
		t.Error("a sparse file of an earlier process counts as a reserve")
	}
}
