package raftstore

import (
	"context"
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// memoryTable is a table in memory. Its state consists only of a log position and a
// configuration.
type memoryTable struct {
	index, term uint64
	durable     *memoryTable
	conf        []byte
}

func (m *memoryTable) Durable() (index, term uint64, configuration []byte, configurationIndex uint64) {
	if m.durable == nil {
		return 0, 0, nil, 0
	}
	return m.durable.index, m.durable.term, m.durable.conf, 1
}

func (m *memoryTable) Flush(index, term uint64) error {
	if index > m.index {
		m.index, m.term = index, term
	}
	m.durable = &memoryTable{index: m.index, term: m.term, conf: m.conf}
	return nil
}

func (m *memoryTable) Export(w io.Writer) (index, term uint64, configuration []byte, configurationIndex uint64, err error) {
	_, err = io.WriteString(w, "the whole state")
	return m.durable.index, m.durable.term, m.durable.conf, 1, err
}

// newTestSnapshots returns a store on an empty table. The test sets *applied to the index
// up to which the node has applied the log.
func newTestSnapshots(t *testing.T) (s *SnapshotStore, m *memoryTable, applied *uint64, failed *error) {
	t.Helper()
	m, applied, failed = new(memoryTable), new(uint64), new(error)
	fail := func(err error) { *failed = err }
	s = must.Get(OpenSnapshots(t.TempDir(), SnapshotConfig{
		Running: t.Context(), Counts: new(SnapshotCounts), Machine: m,
		Applied: func() uint64 { return *applied }, Watch: NewWatchdog(time.Minute, fail), Fail: fail,
	}))(t)
	return s, m, applied, failed
}

// votersOnly returns a configuration in which all nodes are voters.
func votersOnly(ids ...string) (c raft.Configuration) {
	for _, id := range ids {
		c.Servers = append(c.Servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(id)})
	}
	return c
}

func TestSnapshots_EmptySinkFlushesTable(t *testing.T) {
	s, m, _, _ := newTestSnapshots(t)
	if list, err := s.List(); err != nil || len(list) != 0 {
		t.Fatalf("an empty machine lists %v, %v", list, err)
	}
	conf := votersOnly("a")
	m.index, m.term, m.conf = 5, 2, raft.EncodeConfiguration(conf)
	for _, c := range []struct{ index, want uint64 }{{3, 5}, {9, 9}} {
		sink := must.Get(s.Create(1, c.index, 2, conf, 1, nil))(t)
		must.Do(t, sink.Close())
		list, err := s.List()
		if err != nil || len(list) != 1 || list[0].Index != c.want || !slices.Equal(list[0].Configuration.Servers, conf.Servers) {
			t.Errorf("after %d: %+v, %v", c.index, list, err)
		}
	}
}

func TestSnapshots_OpenReportsExportIndexAndSize(t *testing.T) {
	s, m, _, _ := newTestSnapshots(t)
	m.index, m.term, m.conf = 5, 2, raft.EncodeConfiguration(votersOnly("a"))
	must.Do(t, m.Flush(0, 0))
	meta, archive, err := s.Open(durableID)
	if err != nil {
		t.Fatal(err)
	}
	raw, err := io.ReadAll(archive)
	if err != nil || int64(len(raw)) != meta.Size || meta.Index != 5 || meta.Term != 2 {
		t.Errorf("%+v for %d bytes, %v", meta, len(raw), err)
	}
	if err := archive.Close(); err != nil {
		t.Error(err)
	}
	if left, _ := os.ReadDir(s.spool); len(left) != 0 {
		t.Errorf("%v is left in the spool", left)
	}
}

func TestSnapshots_ReceivedOpensByIDButIsUnlisted(t *testing.T) {
	s, m, _, _ := newTestSnapshots(t)
	conf := votersOnly("a")
	sink := must.Get(s.Create(1, 7, 2, conf, 1, nil))(t)
	must.Get(io.WriteString(sink, "an archive"))(t)
	must.Do(t, sink.Close())
	if list, err := s.List(); err != nil || len(list) != 0 {
		t.Errorf("it is listed before it is imported: %v, %v", list, err)
	}
	if index, _, _, _ := m.Durable(); index != 0 {
		t.Error("it point the table")
	}
	meta, archive, err := s.Open(sink.ID())
	if err != nil || meta.Index != 7 || meta.Size != 10 {
		t.Fatalf("%+v, %v", meta, err)
	}
	raw, err := io.ReadAll(archive)
	if string(raw) != "an archive" || err != nil {
		t.Errorf("%q, %v", raw, err)
	}
	_ = archive.Close()
	if _, _, err := s.Open(sink.ID()); err == nil {
		t.Error("it can be opened twice")
	}
}

func TestSnapshots_ShutdownCancelsTransfers(t *testing.T) {
	s, m, _, _ := newTestSnapshots(t)
	running, stop := context.WithCancel(t.Context())
	s.Running = running
	m.index, m.term, m.conf = 5, 2, raft.EncodeConfiguration(votersOnly("a"))
	received, err := s.Create(1, 7, 2, votersOnly("a"), 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	_, err = io.WriteString(received, "an archive")
	must.Do(t, errors.Join(err, received.Close(), m.Flush(0, 0)))
	stop()
	if _, _, err := s.Open(durableID); !errors.Is(err, context.Canceled) {
		t.Errorf("the export goes on: %v", err)
	}
	_, archive, err := s.Open(received.ID())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.ReadAll(archive); !errors.Is(err, context.Canceled) {
		t.Errorf("the import goes on: %v", err)
	}
	_ = archive.Close()
}

func TestSnapshots_RejectOlderSnapshot(t *testing.T) {
	s, _, applied, _ := newTestSnapshots(t)
	*applied = 8
	sink, _ := s.Create(1, 7, 2, raft.Configuration{}, 1, nil)
	_, _ = io.WriteString(sink, "an archive")
	must.Do(t, sink.Close())
	if _, _, err := s.Open(sink.ID()); err == nil || !strings.Contains(err.Error(), "not newer") {
		t.Error(err)
	}
}

func TestSnapshots_CancelLeavesNothing(t *testing.T) {
	s, _, _, _ := newTestSnapshots(t)
	sink, _ := s.Create(1, 7, 2, raft.Configuration{}, 1, nil)
	_, _ = io.WriteString(sink, "half an arch")
	if err := sink.Cancel(); err != nil {
		t.Error(err)
	}
	if _, _, err := s.Open(sink.ID()); err == nil {
		t.Error("it can be opened")
	}
}
