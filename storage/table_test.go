package storage

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"testing"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// TestMain reduces the number of runs of the test that compares a table with a map, because
// each run waits for the disk several hundred times. Set the flag -rapid.checks for more
// runs.
func TestMain(m *testing.M) {
	if err := flag.Set("rapid.checks", "30"); err != nil {
		panic(err)
	}
	flag.Parse()
	os.Exit(m.Run())
}

// quiet returns options for tests. With them, the table flushes only on request and
// reserves little address space.
func quiet() Options {
	return Options{FlushInterval: time.Hour, InitialMmapSize: 1 << 20}
}

// newTestTable opens a table. At the end of the test, the table is closed and its file is
// checked.
func newTestTable(t testing.TB, o Options) *Table {
	t.Helper()
	table := must.Get(Open(filepath.Join(t.TempDir(), "state.db"), o))(t)
	t.Cleanup(func() {
		must.Do(t, table.Close())
		checkFile(t, table.path)
	})
	return table
}

func checkFile(t testing.TB, path string) {
	t.Helper()
	db, _, err := openFile(path, 1<<20, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	_ = db.View(func(tx *bbolt.Tx) error {
		for err := range tx.Check() {
			t.Error(err)
		}
		return tx.Bucket(dataBucket).ForEach(func(k, v []byte) error {
			if _, err := checkedValue(k, v); err != nil {
				t.Error(err)
			}
			return nil
		})
	})
}

func put(table *Table, pairs map[string]string) {
	var b Batch
	for k, v := range pairs {
		b.Put([]byte(k), []byte(v))
	}
	table.Write(&b)
}

func contents(t interface {
	Helper()
	Fatal(...any)
}, table *Table,
) map[string]string {
	got := map[string]string{}
	var last []byte
	must.Do(t, table.Scan(nil, nil, func(k, v []byte) bool {
		if last != nil && bytes.Compare(last, k) >= 0 {
			t.Fatal("the scan is not in order")
		}
		last = bytes.Clone(k)
		got[string(k)] = string(v)
		return true
	}))
	return got
}

func TestTable_ReadsNewestOfThreeLevels(t *testing.T) {
	o := quiet()
	held := make(chan struct{})
	frozen := make(chan struct{})
	calls := 0
	o.Step = func(name string) error {
		if name == "frozen" {
			if calls++; calls == 2 {
				close(frozen)
				<-held
			}
		}
		return nil
	}
	table := newTestTable(t, o)
	put(table, map[string]string{"a": "disk", "b": "disk", "c": "disk", "d": "disk"})
	table.Advance(1, 1)
	must.Do(t, table.Flush(t.Context(), 1, 1))
	var b Batch
	b.Put([]byte("b"), []byte("frozen"))
	b.Delete([]byte("c"))
	table.Write(&b)
	table.Advance(2, 1)
	flushed := make(chan error)
	go func() { flushed <- table.Flush(context.Background(), 2, 1) }()
	<-frozen
	var top Batch
	top.Put([]byte("c"), []byte("memory"))
	top.Delete([]byte("d"))
	table.Write(&top)
	table.Advance(3, 1)
	want := map[string]string{"a": "disk", "b": "frozen", "c": "memory"}
	if got := contents(t, table); !maps.Equal(got, want) {
		t.Errorf("three levels read as %v", got)
	}
	if got := table.Durable().Index; got != 1 {
		t.Errorf("durable %d while the flush is held", got)
	}
	close(held)
	if err := <-flushed; err != nil {
		t.Fatal(err)
	}
	if got := contents(t, table); !maps.Equal(got, want) {
		t.Errorf("after the flush: %v", got)
	}
}

func TestPeek_BorrowsOnlyLargeValuesOfTheFile(t *testing.T) {
	table, large := newTestTable(t, quiet()), string(make([]byte, maxRecentBytes))
	put(table, map[string]string{"large": large, "small": "v", "deleted": large})
	table.Advance(1, 1)
	must.Do(t, table.Flush(t.Context(), 1, 1))
	var b Batch
	b.Put([]byte("new"), []byte(large))
	b.Delete([]byte("deleted"))
	table.Write(&b)
	table.Advance(2, 1)
	for key, want := range map[string]string{"large": large, "small": "v", "new": large, "deleted": "", "missing": ""} {
		check := func(value []byte, borrowed bool) error {
			if string(value) != want || (value == nil) != (want == "") || borrowed != (key == "large") {
				t.Errorf("%s: %d bytes, borrowed: %v", key, len(value), borrowed)
			}
			return nil
		}
		must.Do(t, table.Peek([]byte(key), check))
		must.Do(t, table.View(func(r Reader) error { return r.Peek([]byte(key), check) }))
	}
}

func TestWrite_FullMemtableSlowsThenBlocks(t *testing.T) {
	o := quiet()
	o.FlushBytes = 10_000
	frozen, held := holdFlushes(&o)
	table := newTestTable(t, o)
	index := uint64(0)
	entry := func(bytes int) (took time.Duration) {
		began := time.Now()
		index++
		put(table, map[string]string{fmt.Sprint(index): string(make([]byte, bytes))})
		table.Advance(index, 1)
		return time.Since(began)
	}
	entry(10_000)
	<-frozen
	entry(50_000) // half of the way from slowAt to stopAt
	for _, bytes := range []int{1, 30_000} {
		if took := entry(bytes); took < slowWait/2 {
			t.Errorf("behind a flush an entry took %v alone", took)
		}
	}
	wrote := make(chan struct{})
	go func() { entry(1); close(wrote) }()
	select {
	case <-wrote:
		t.Error("the writer was not held")
	case <-time.After(3 * slowWait):
	}
	close(held)
	<-wrote
}

func TestTable_DetectsFlippedByte(t *testing.T) {
	path := filepath.Join(t.TempDir(), "broken.db")
	o := quiet()
	var told []error
	o.OnError = func(err error) { told = append(told, err) }
	broken := must.Get(Open(path, o))(t)
	defer broken.Close()
	// The bucket must have more than one small pair. bbolt may copy a very small bucket
	// into memory, and the open table would then not see the changed byte in the file.
	put(broken, map[string]string{"key": "value-to-be-broken", "large": string(sampleValue(10_000, 1))})
	broken.Advance(1, 1)
	must.Do(t, broken.Flush(t.Context(), 1, 1))
	data := must.Get(os.ReadFile(path))(t)
	file := must.Get(os.OpenFile(path, os.O_WRONLY, 0))(t)
	data = bytes.ReplaceAll(data, []byte("value-to-be-broken"), []byte("Value-to-be-broken"))
	must.Get(file.WriteAt(data, 0))(t)
	must.Do(t, file.Close())
	must.Do(t, os.WriteFile(path+".copy", data, 0o600))
	if reopened, err := Open(path+".copy", quiet()); !errors.Is(err, ErrCorrupt) {
		t.Errorf("a table with that byte was opened: %v, %v", reopened, err)
	}
	if _, _, err := broken.Get([]byte("key")); !errors.Is(err, ErrCorrupt) {
		t.Errorf("Get: %v", err)
	}
	if err := broken.Scan(nil, nil, func(k, v []byte) bool { return true }); !errors.Is(err, ErrCorrupt) {
		t.Errorf("Scan: %v", err)
	}
	scanBack := func(r Reader) error { return r.ScanBack(nil, []byte("z"), func(k, v []byte) bool { return true }) }
	if err := broken.View(scanBack); !errors.Is(err, ErrCorrupt) {
		t.Errorf("ScanBack: %v", err)
	}
	if len(told) != 1 || !errors.Is(told[0], ErrCorrupt) {
		t.Errorf("told of it: %v", told)
	}
	e := must.Get(broken.Export())(t)
	if err := e.Each(Steady, func(k, v []byte) error { return nil }); !errors.Is(err, ErrCorrupt) {
		t.Errorf("Export: %v", err)
	}
	must.Do(t, e.Close())
}

func TestOpen_RejectsNewerFormatAndLockedFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "state.db")
	db, _, err := openFile(path, 1<<20, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := Open(path, quiet()); !errors.Is(err, ErrLocked) {
		t.Errorf("a locked file: %v", err)
	}
	must.Do(t, db.Update(func(tx *bbolt.Tx) error {
		return tx.Bucket(metaBucket).Put(formatKey, binary.BigEndian.AppendUint16(nil, FormatVersion+1))
	}))
	must.Do(t, db.Close())
	if _, err := Open(path, quiet()); !errors.Is(err, ErrNewerFormat) {
		t.Errorf("a newer format: %v", err)
	}
}

func TestFlush_RecordsConfigurationAndGreaterIndex(t *testing.T) {
	table := newTestTable(t, quiet())
	put(table, map[string]string{"a": "1"})
	table.Advance(3, 1)
	table.Configure([]byte("servers"), 4)
	must.Do(t, table.Flush(t.Context(), 7, 2))
	if p := table.Durable(); p.Index != 7 || p.Term != 2 || string(p.Configuration) != "servers" || p.ConfigurationIndex != 4 {
		t.Errorf("%+v", p)
	}
	e := must.Get(table.Export())(t)
	defer e.Close()
	if e.Point.Index != 7 || string(e.Point.Configuration) != "servers" {
		t.Errorf("the export is of %+v", e.Point)
	}
}

func TestFlush_FailureReportedOnceWithoutBlocking(t *testing.T) {
	o := quiet()
	o.FlushBytes = 1
	told := make(chan error, 2)
	o.OnError = func(err error) { told <- err }
	gone := errors.New("the disk is gone")
	o.Step = func(name string) error {
		if name == "written" {
			return gone
		}
		return nil
	}
	table := must.Get(Open(filepath.Join(t.TempDir(), "state.db"), o))(t)
	put(table, map[string]string{"a": "1"})
	table.Advance(1, 1)
	if err := table.Flush(t.Context(), 1, 1); !errors.Is(err, gone) {
		t.Errorf("Flush: %v", err)
	}
	if err := <-told; !errors.Is(err, gone) {
		t.Errorf("OnError: %v", err)
	}
	for i := range uint64(10) {
		put(table, map[string]string{fmt.Sprint(i): "a writer goes on until the node has stopped"})
		table.Advance(2+i, 1)
	}
	if v, ok, err := table.Get([]byte("a")); string(v) != "1" || !ok || err != nil {
		t.Errorf("Get: %s, %v, %v", v, ok, err)
	}
	if err := table.Flush(t.Context(), 99, 1); !errors.Is(err, gone) {
		t.Errorf("another Flush: %v", err)
	}
	if err := table.Import(Point{Index: 100}, nil); !errors.Is(err, gone) {
		t.Errorf("Import: %v", err)
	}
	if err := table.Close(); !errors.Is(err, gone) {
		t.Errorf("Close: %v", err)
	}
	if err := table.Close(); err != nil {
		t.Errorf("a second Close: %v", err)
	}
	if len(told) != 0 {
		t.Error("it was told twice")
	}
}

func TestOpen_ReadsVersion1(t *testing.T) {
	data := must.Get(os.ReadFile(filepath.Join("testdata", "v1.db")))(t)
	path := filepath.Join(t.TempDir(), "state.db")
	must.Do(t, os.WriteFile(path, data, 0o600))
	table := must.Get(Open(path, quiet()))(t)
	defer table.Close()
	if got := contents(t, table); !maps.Equal(got, map[string]string{"a": "1", "b": ""}) {
		t.Errorf("%v", got)
	}
	if p := table.Durable(); p.Index != 42 || p.Term != 7 || string(p.Configuration) != "c" || p.ConfigurationIndex != 41 {
		t.Errorf("%+v", p)
	}
}

func TestTaken_CountsEachWrite(t *testing.T) {
	table := newTestTable(t, quiet())
	var b Batch
	for i := range uint64(2*writeChunk + 1) {
		b.Put(scattered('k', i), nil)
	}
	table.Write(&b)
	if got := table.Taken(); got != 2*writeChunk+1 {
		t.Errorf("the table has taken %d writes of %d", got, 2*writeChunk+1)
	}
	for i := range uint64(2*writeChunk + 1) {
		if _, ok, err := table.Get(scattered('k', i)); !ok || err != nil {
			t.Fatalf("pair %d: %v, %v", i, ok, err)
		}
	}
}
