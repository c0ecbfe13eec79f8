package storage

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/bbolt"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/storage/room"
)

// one returns a function for Import that fills the table with a single pair.
func one(key, value string) func(func(k, v []byte) error) error {
	return func(put func(k, v []byte) error) error { return put([]byte(key), []byte(value)) }
}

func TestExport_SurvivesImportWithoutBlockingIt(t *testing.T) {
	table := newTestTable(t, quiet())
	put(table, map[string]string{"a": "old"})
	table.Advance(1, 1)
	must.Do(t, table.Flush(t.Context(), 1, 1))
	e := must.Get(table.Export())(t)
	must.Do(t, table.Import(Point{Index: 9, Term: 2}, one("a", "new")))
	got := map[string]string{}
	must.Do(t, e.Each(Steady, func(k, v []byte) error { got[string(k)] = string(v); return nil }))
	if e.Point.Index != 1 || !maps.Equal(got, map[string]string{"a": "old"}) {
		t.Errorf("the export is %v at %d", got, e.Point.Index)
	}
	if got := contents(t, table); !maps.Equal(got, map[string]string{"a": "new"}) {
		t.Errorf("the table is %v", got)
	}
	for range 2 {
		must.Do(t, e.Close())
	}
}

func TestImport_FailureKeepsOldState(t *testing.T) {
	gone := errors.New("the archive ends here")
	for name, c := range map[string]struct {
		at    string
		fatal bool
	}{
		"while it is filled":  {at: "filling"},
		"before the rename":   {at: "import written"},
		"after it, for good":  {at: "import renamed", fatal: true},
		"with a bad key":      {at: "bad key"},
		"with nothing at all": {at: "nothing"},
	} {
		t.Run(name, func(t *testing.T) {
			told := make(chan error, 1)
			o := quiet()
			o.OnError = func(err error) { told <- err }
			o.Step = func(name string) error {
				if name == c.at {
					return gone
				}
				return nil
			}
			table := must.Get(Open(filepath.Join(t.TempDir(), "state.db"), o))(t)
			put(table, map[string]string{"a": "old"})
			table.Advance(1, 1)
			err := table.Import(Point{Index: 9, Term: 2}, func(put func(k, v []byte) error) error {
				switch c.at {
				case "bad key":
					return put(nil, nil)
				case "nothing":
					return gone
				}
				return errors.Join(put([]byte("a"), []byte("new")), o.Step("filling"))
			})
			if err == nil {
				t.Fatal("the import passed")
			}
			if c.fatal {
				if err := <-told; !errors.Is(err, gone) {
					t.Errorf("OnError: %v", err)
				}
				if err := table.Flush(t.Context(), 9, 2); !errors.Is(err, gone) {
					t.Errorf("Flush: %v", err)
				}
				if err := table.Close(); !errors.Is(err, gone) {
					t.Errorf("Close: %v", err)
				}
				return
			}
			if got := contents(t, table); !maps.Equal(got, map[string]string{"a": "old"}) {
				t.Errorf("the table is %v", got)
			}
			must.Do(t, table.Flush(t.Context(), 2, 1))
			must.Do(t, table.Close())
			checkFile(t, table.path)
			if again, err := Open(table.path, quiet()); err != nil || again.Durable().Index != 2 {
				t.Errorf("it opens as another: %v", err)
			} else if err := again.Close(); err != nil {
				t.Error(err)
			}
			if _, err := os.Stat(table.path + importSuffix); !errors.Is(err, os.ErrNotExist) {
				t.Errorf("the failed import was left: %v", err)
			}
		})
	}
}

func TestFlush_FailsIfImportOvertakesIt(t *testing.T) {
	table := newTestTable(t, quiet())
	put(table, map[string]string{"a": "1"})
	table.Advance(5, 1)
	table.Configure([]byte("servers"), 5)
	filling, fill := make(chan struct{}), make(chan struct{})
	imported := make(chan error)
	go func() {
		imported <- table.Import(Point{Index: 5, Term: 1}, func(put func(k, v []byte) error) error {
			close(filling)
			<-fill
			return nil
		})
	}()
	<-filling
	flushed := make(chan error)
	go func() { flushed <- table.Flush(context.Background(), 5, 1) }()
	for !wanted(table) {
		runtime.Gosched()
	}
	close(fill)
	if err := <-imported; err != nil {
		t.Error(err)
	}
	if err := <-flushed; err == nil {
		t.Error("the flush of a configuration that is gone passed")
	}
}

func wanted(table *Table) bool {
	table.mu.RLock()
	defer table.mu.RUnlock()
	return table.wanted
}

// holdFlushes makes each flush send to the first channel and then wait until the second one is closed.
func holdFlushes(o *Options) (frozen, held chan struct{}) {
	frozen, held = make(chan struct{}, 8), make(chan struct{})
	o.Step = func(name string) error {
		if name == "frozen" {
			frozen <- struct{}{}
			<-held
		}
		return nil
	}
	return frozen, held
}

func TestFlush_EndsWithContext(t *testing.T) {
	o := quiet()
	_, held := holdFlushes(&o)
	table := newTestTable(t, o)
	put(table, map[string]string{"a": "1"})
	table.Advance(1, 1)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := table.Flush(ctx, 1, 1); !errors.Is(err, context.Canceled) {
		t.Error(err)
	}
	close(held)
}

func TestClose_ReleasesWaiters(t *testing.T) {
	o := quiet()
	o.FlushBytes = 1000
	frozen, held := holdFlushes(&o)
	table := newTestTable(t, o)
	put(table, map[string]string{"a": string(make([]byte, 2000))})
	table.Advance(1, 1)
	<-frozen
	put(table, map[string]string{"b": string(make([]byte, 9000))})
	table.Advance(2, 1)
	var waiting sync.WaitGroup
	waiting.Go(func() { put(table, map[string]string{"c": "x"}); table.Advance(3, 1) })
	waiting.Go(func() { _ = table.Flush(context.Background(), 2, 1) })
	waiting.Go(func() {
		if err := table.Close(); err != nil {
			t.Error(err)
		}
	})
	waiting.Go(func() { _ = table.Import(Point{Index: 4}, one("d", "y")) })
	close(held)
	waiting.Wait()
}

func TestClose_LaterCallsFail(t *testing.T) {
	table := newTestTable(t, quiet())
	put(table, map[string]string{"a": "1"})
	table.Advance(1, 1)
	must.Do(t, table.Close())
	if _, _, err := table.Get([]byte("a")); err == nil {
		t.Error("Get passed")
	}
	if err := table.Scan(nil, nil, func(k, v []byte) bool { return true }); err == nil {
		t.Error("Scan passed")
	}
	if _, err := table.Export(); err == nil {
		t.Error("Export passed")
	}
	if err := table.Import(Point{Index: 2}, one("a", "2")); err == nil {
		t.Error("Import passed")
	}
	if err := table.Flush(t.Context(), 2, 1); err == nil {
		t.Error("Flush passed")
	}
	_ = table.Stats()
}

func TestOpen_RemovesOnlyOwnUnfinishedImport(t *testing.T) {
	path := filepath.Join(t.TempDir(), "state.db")
	table := must.Get(Open(path, quiet()))(t)
	must.Do(t, os.WriteFile(path+importSuffix, []byte("half"), 0o600))
	if _, err := Open(path, quiet()); !errors.Is(err, ErrLocked) {
		t.Fatal(err)
	}
	if _, err := os.Stat(path + importSuffix); err != nil {
		t.Errorf("a process that was refused took an import away: %v", err)
	}
	must.Do(t, table.Close())
	table = must.Get(Open(path, quiet()))(t)
	if _, err := os.Stat(path + importSuffix); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("an unfinished import was left: %v", err)
	}
	must.Do(t, table.Close())
}

// The file outgrows its mapping, so the export has to wait for the flush. This test hangs if that wait stops fake time.
func TestExport_WaitsForASlowFlush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := quiet()
		o.Step = func(string) error { time.Sleep(time.Second); return nil }
		table := newTestTable(t, o)
		put(table, map[string]string{"a": "1"})
		table.Advance(1, 1)
		go func() { _ = table.Flush(t.Context(), 0, 0) }()
		synctest.Wait()

		export := must.Get(table.Export())(t)
		defer export.Close()
		if export.Point.Index != 1 {
			t.Errorf("the export is at index %d, want 1", export.Point.Index)
		}
	})
}

// Get, Scan and Export run while the table is flushed and imported, and while its
// file outgrows the memory mapping. No result may mix two states of the table.
func TestTable_ReadsStayConsistentUnderConcurrency(t *testing.T) {
	for name, mapping := range map[string]int{"a mapping to spare": 1 << 30, "a mapping outgrown": 1 << 15} {
		t.Run(name, func(t *testing.T) {
			o := quiet()
			o.FlushBytes, o.InitialMmapSize = 20_000, mapping
			table := newTestTable(t, o)
			stop := make(chan struct{})
			var readers sync.WaitGroup
			read := func(fn func() error) {
				readers.Go(func() {
					for {
						select {
						case <-stop:
							return
						default:
						}
						if err := fn(); err != nil {
							t.Error(err)
							return
						}
					}
				})
			}
			read(func() error {
				return table.View(func(r Reader) error {
					var values []string
					err := r.Scan([]byte("x"), []byte("y"), func(k, v []byte) bool { values = append(values, string(v)); return true })
					for i := range values {
						if values[i] != values[0] || len(values) != 4 {
							return fmt.Errorf("half an entry: %v", values)
						}
					}
					return err
				})
			})
			last := 0
			read(func() error {
				v, ok, err := table.Get([]byte("x1"))
				before := last
				if last, _ = strconv.Atoi(string(v)); err == nil && (last < before || !ok && before > 0) {
					err = fmt.Errorf("read %q after %d", v, before)
				}
				return err
			})
			read(func() error {
				e, err := table.Export()
				if err != nil {
					return err
				}
				defer e.Close()
				return errors.Join(e.Each(Steady, func(k, v []byte) error { return nil }), e.CheckChanges(Steady))
			})
			for i := uint64(1); i <= 300; i++ {
				four := map[string]string{}
				for k := range 4 {
					four[fmt.Sprintf("x%d", k)] = fmt.Sprint(i)
				}
				if i%100 == 0 {
					must.Do(t, table.Import(Point{Index: i, Term: 1}, func(put func(k, v []byte) error) error {
						var err error
						for k, v := range four {
							err = errors.Join(err, put([]byte(k), []byte(v)))
						}
						return err
					}))
					continue
				}
				four[fmt.Sprintf("z%d", i)] = string(make([]byte, 3000))
				put(table, four)
				table.Advance(i, 1)
			}
			close(stop)
			readers.Wait()
		})
	}
}

func TestCheckFile_DetectsMoveAfterImport(t *testing.T) {
	table := newTestTable(t, quiet())
	must.Do(t, table.Import(Point{Index: 1, Term: 1}, func(func(key, value []byte) error) error { return nil }))
	if err := table.CheckFile(); err != nil {
		t.Errorf("after an import: %v", err)
	}
	aside := table.path + ".aside"
	must.Do(t, os.Rename(table.path, aside))
	if err := table.CheckFile(); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("after the file was moved: %v", err)
	}
	must.Do(t, os.Rename(aside, table.path))
	if err := table.CheckFile(); err != nil {
		t.Errorf("after the file was moved back: %v", err)
	}
}

func TestImport_WorksWithoutDirectory(t *testing.T) {
	dir, aside := t.TempDir(), t.TempDir()
	t.Setenv("TMPDIR", aside)
	table := must.Get(Open(filepath.Join(dir, "state.db"), quiet()))(t)
	defer table.Close()
	must.Do(t, os.RemoveAll(dir))
	for i := range uint64(2) {
		must.Do(t, table.Import(Point{Index: 9 + i, Term: 2}, one("a", "new")))
	}
	put(table, map[string]string{"b": "later"})
	table.Advance(11, 2)
	must.Do(t, table.Flush(t.Context(), 11, 2))
	if got := contents(t, table); !maps.Equal(got, map[string]string{"a": "new", "b": "later"}) {
		t.Errorf("the table is %v", got)
	}
	if err := table.CheckFile(); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("CheckFile: %v", err)
	}
	if left, err := os.ReadDir(aside); err != nil || len(left) > 0 {
		t.Errorf("%v is left, %v", left, err)
	}
}

func TestImport_StopsAtTheFloor(t *testing.T) {
	o := quiet()
	o.Room = &room.Room{Mark: 8 << 20}
	table := newTestTable(t, o)
	free := int64(5 << 20)
	o.Room.Table, o.Room.Disk = table.Usage, func() (int64, int64) { return free, 1 << 30 }
	large := one("a", strings.Repeat("x", importBytes))
	err := table.Import(Point{Index: 9, Term: 2}, large)
	if _, ok := errors.AsType[*room.Error](err); !ok || len(contents(t, table)) > 0 {
		t.Fatalf("the import ended with %v", err)
	}
	free = 7 << 20
	must.Do(t, table.Import(Point{Index: 9, Term: 2}, large))
	if f := o.Room.Measure(); f.Temporary != 0 || f.TableUsed < importBytes {
		t.Errorf("%+v", f)
	}
}

func TestUsage_CountsPagesThatTheLastFlushFreed(t *testing.T) {
	table := newTestTable(t, quiet())
	must.Do(t, table.Import(Point{Index: 9, Term: 2}, one("a", strings.Repeat("x", 1<<20))))
	put(table, map[string]string{"a": "small"})
	table.Advance(10, 2)
	must.Do(t, table.Flush(t.Context(), 10, 2))
	if used, unused := table.Usage(); used >= 1<<20 || unused < 1<<20 {
		t.Errorf("%d bytes are used, and %d unused", used, unused)
	}
}

func TestUsage_FileFromAMachineWithLargerPages(t *testing.T) {
	path := filepath.Join(t.TempDir(), "table.db")
	must.Do(t, must.Get(bbolt.Open(path, 0o600, &bbolt.Options{PageSize: 4 * os.Getpagesize()}))(t).Close())
	table := must.Get(Open(path, quiet()))(t)
	defer table.Close()
	flushPairs(t, table, 1, map[string]string{"a": strings.Repeat("x", 2<<20)})
	flushPairs(t, table, 2, map[string]string{"a": "small"})
	if used, unused := table.Usage(); unused < 2<<20 {
		t.Errorf("%d bytes are used, and %d unused", used, unused)
	}
}
