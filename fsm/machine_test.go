package fsm

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/storage"
)

func TestOpen_RejectsInconsistentTable(t *testing.T) {
	for name, c := range map[string]struct {
		key, value []byte
		says       string
	}{
		"meta":        {format.MetaStateKey, []byte{1}, "meta"},
		"hash":        {format.MetaHashKey, []byte{1}, "state hash"},
		"too far":     {format.MetaHashKey, format.EncodeHash(99, 0), "entry 99"},
		"incarnation": {format.IncarnationKey(1), []byte{1}, "incarnation"},
	} {
		t.Run(name, func(t *testing.T) {
			table := must.Get(storage.Open(t.TempDir()+"/t.db", storage.Options{InitialMmapSize: 1 << 20}))(t)
			defer table.Close()
			m := must.Get(Open(table))(t)
			m.Begin(1, 1, 1000, 1)
			var b storage.Batch
			b.Put(c.key, c.value)
			table.Write(&b)
			table.Advance(2, 1)
			must.Do(t, table.Flush(t.Context(), 2, 1))
			if _, err := Open(table); err == nil || !strings.Contains(err.Error(), c.says) {
				t.Errorf("got %v, want %q", err, c.says)
			}
		})
	}
}

func TestRejectError_PanicsOnUnknownError(t *testing.T) {
	if p := rejectError(session.ErrVersionConflict.With("other words")); p.Code != format.CodeVersionConflict || p.Detail != "other words" {
		t.Errorf("got %+v", p)
	}
	if p := rejectError(session.ErrVersionConflict); p.Code != format.CodeVersionConflict || p.Detail != "" {
		t.Errorf("got %+v", p)
	}
	defer func() {
		if fault := fmt.Sprint(recover()); !strings.Contains(fault, "disk on fire") {
			t.Errorf("panicked with %v", fault)
		}
	}()
	rejectError(errors.New("disk on fire"))
}

// For a moment after an entry was written to the table, Machine.Index still returns the previous
// index. So a read must return the index of the state from which it has read.
func TestGet_ReturnsIndexOfStateRead(t *testing.T) {
	m := newWaitingMachine(t)
	m.Begin(1, 1, 1000, 7)
	before := *m.position.Load()
	m.Begin(2, 1, 1000, 7)
	m.position.Store(&before) // as if the last entry was written to the table, but position was not updated yet
	_, there, seen, err := m.Get(format.MetaStateKey)
	if want := (session.Index{Cluster: 7, Index: 2}); err != nil || !there || seen.Index != want {
		t.Errorf("read the state %v, %v, want %v", seen.Index, err, want)
	}
}

func TestHandlers_MatchTheTableOfLevels(t *testing.T) {
	for number := range 256 {
		want := 0
		if number < len(handlers) {
			want = len(handlers[number])
		}
		if got := format.CommandType(number).Versions(); int(got) != want {
			t.Errorf("command %d has %d handlers, but commandLevels has %d versions", number, want, got)
		}
	}
}
