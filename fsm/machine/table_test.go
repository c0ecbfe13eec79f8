package machine

import (
	"path/filepath"
	"testing"
	"time"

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
