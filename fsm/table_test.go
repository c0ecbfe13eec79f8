package fsm

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/storage"
)

// newWaitingMachine returns a machine for tests that use only its table.
func newWaitingMachine(t *testing.T) *Machine {
	t.Helper()
	table := must.Get(storage.Open(filepath.Join(t.TempDir(), "table.db"), storage.Options{FlushInterval: time.Hour, InitialMmapSize: 1 << 20}))(t)
	t.Cleanup(func() {
		if err := table.Close(); err != nil {
			t.Error(err)
		}
	})
	m := must.Get(Open(table))(t)
	return m
}

func TestWaiting_BlockedWriteStaysInOneCall(t *testing.T) {
	m := newWaitingMachine(t)
	held, letGo, written := make(chan struct{}), make(chan struct{}), make(chan struct{})
	go func() { // this reader blocks writers, like a reader that waits for a disk that hangs
		if err := m.table.View(func(storage.Reader) error { close(held); <-letGo; return nil }); err != nil {
			t.Error(err)
		}
	}()
	<-held
	if call := m.Waiting(); call != 0 {
		t.Errorf("between entries the machine waits in call %d", call)
	}
	go func() {
		defer close(written)
		var b storage.Batch
		b.Put([]byte("k"), nil)
		m.logTable.Write(&b)
	}()
	var call uint64
	for call == 0 {
		call = m.Waiting()
	}
	for range 1000 {
		if now := m.Waiting(); now != call {
			t.Fatalf("it waits in call %d, and then in %d", call, now)
		}
	}
	close(letGo)
	<-written
	if call := m.Waiting(); call != 0 {
		t.Errorf("after the write the machine waits in call %d", call)
	}
}

func TestWaiting_AdvancesDuringLongScan(t *testing.T) {
	m := newWaitingMachine(t)
	var b storage.Batch
	for i := range byte(100) {
		b.Put([]byte{'k', i}, nil)
	}
	m.logTable.Write(&b)
	last, pairs := uint64(0), 0
	err := m.logTable.Scan(nil, nil, func(key, value []byte) bool {
		call := m.Waiting()
		if call <= last {
			t.Errorf("pair %d is read in call %d, and the one before in %d", pairs, call, last)
		}
		last = call
		pairs++
		return true
	})
	if err != nil || pairs != 100 {
		t.Errorf("%d pairs, %v", pairs, err)
	}
}

// Raft only logs a failed export and tries again, so the table must report the damage.
func TestExport_ReportsDamage(t *testing.T) {
	path := filepath.Join(t.TempDir(), "state.db")
	var reported error
	table := must.Get(storage.Open(path, storage.Options{InitialMmapSize: 1 << 20, OnError: func(err error) { reported = err }}))(t)
	defer table.Close()
	m := must.Get(Open(table))(t)
	value := bytes.Repeat([]byte("rarely read "), 200)
	var b storage.Batch
	b.Put([]byte{format.PrefixSession, 1}, value)
	table.Write(&b)
	m.Begin(1, 1, 1, 1)
	must.Do(t, m.Flush(0, 0))

	file := must.Get(os.OpenFile(path, os.O_RDWR, 0))(t)
	defer file.Close()
	must.Get(file.WriteAt([]byte("R"), int64(bytes.Index(must.Get(os.ReadFile(path))(t), value))))(t)
	if _, _, _, _, err := m.Export(io.Discard); !errors.Is(err, storage.ErrCorrupt) || !errors.Is(reported, storage.ErrCorrupt) {
		t.Errorf("Export returned %q, and OnError got %v", err, reported)
	}
}
