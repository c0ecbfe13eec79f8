package raftstore

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/needed"
)

// testHalfBytes is so small that a test fills the journal many times.
const testHalfBytes = 32 << 10

// diskImage is the content of a log's files at one moment.
type diskImage struct{ log, journal []byte }

func imageOf(t *testing.T, dir string) (i diskImage) {
	t.Helper()
	var err error
	if i.log, err = os.ReadFile(filepath.Join(dir, LogFile)); err != nil {
		t.Fatal(err)
	}
	// bbolt reserves 16 MiB, of which a test needs little.
	for empty := make([]byte, 4096); bytes.HasSuffix(i.log, empty); {
		i.log = i.log[:len(i.log)-len(empty)]
	}
	if i.journal, err = os.ReadFile(filepath.Join(dir, JournalFile)); err != nil && !errors.Is(err, os.ErrNotExist) {
		t.Fatal(err)
	}
	return i
}

func (i diskImage) write(t *testing.T, dir string) {
	t.Helper()
	path := filepath.Join(dir, LogFile)
	must.Do(t, errors.Join(os.WriteFile(path, i.log, 0o600), os.Truncate(path, 16<<20), os.WriteFile(filepath.Join(dir, JournalFile), i.journal, 0o600)))
}

// entries opens the files of an image, and describes the entries that they contain. It opens
// most of them for reading only, which is faster.
func (i diskImage) entries(t *testing.T) (string, error) {
	t.Helper()
	readOnly := rand.IntN(8) != 0
	dir := must.Get(os.MkdirTemp(t.TempDir(), ""))(t)
	i.write(t, dir)
	s, err := openStore(dir, readOnly, testHalfBytes)
	if err != nil {
		return "", err
	}
	defer s.Close()
	return describe(t, s), os.RemoveAll(dir)
}

func describe(t *testing.T, s *Store) string {
	t.Helper()
	first, err := s.FirstIndex()
	last, lastErr := s.LastIndex()
	must.Do(t, errors.Join(err, lastErr))
	var b strings.Builder
	for index := max(first, 1); index <= last; index++ {
		var l raft.Log
		if err := s.GetLog(index, &l); err != nil {
			t.Fatalf("entry %d of %d to %d: %v", index, first, last, err)
		}
		must.Do(t, checkLog(index, &l))
		fmt.Fprintf(&b, "%d/%d/%d ", l.Index, l.Term, len(l.Data))
	}
	return b.String()
}

func reopen(t *testing.T, dir string) *Store {
	t.Helper()
	s := must.Get(openStore(dir, false, testHalfBytes))(t)
	t.Cleanup(func() { _ = s.Close() })
	s.UseJournal = func() bool { return true }
	return s
}

func openJournaled(t *testing.T) (s *Store, dir string) {
	t.Helper()
	dir = t.TempDir()
	return reopen(t, dir), dir
}

// entriesFrom returns n entries with commands of different sizes, up to the given one.
func entriesFrom(index, term uint64, n, size int) (logs []*raft.Log) {
	for i := range uint64(n) {
		command := bytes.Repeat([]byte{byte(index + i)}, 1+rand.New(rand.NewPCG(index+i, term)).IntN(size))
		logs = append(logs, &raft.Log{Index: index + i, Term: term, Type: raft.LogCommand, Data: EncodeBatch(int64(index), [][]byte{command})})
	}
	return addChecksums(logs)
}

// add appends entriesFrom to the log.
func (s *Store) add(t *testing.T, index, term uint64, n, size int) {
	t.Helper()
	must.Do(t, s.StoreLogs(entriesFrom(index, term, n, size)))
}

// settled waits until no entries are being moved.
func (s *Store) settled(t *testing.T) {
	t.Helper()
	s.appends.Lock()
	defer s.appends.Unlock()
	must.Do(t, s.awaitMove())
}

// The test appends and deletes entries, and fails the power during each operation: of the
// sectors that it writes to the journal, only some reach the disk. The log must then be the
// one before or the one after the operation.
func TestJournal_PowerLossKeepsAppendedEntries(t *testing.T) {
	seed := needed.Seed()
	random := rand.New(rand.NewPCG(seed, 0))
	s, dir := openJournaled(t)
	last, term, cuts := uint64(0), uint64(1), 0
	for range 60 {
		before, was := imageOf(t, dir), describe(t, s)
		first, _ := s.FirstIndex()
		moved, err := s.BoltStore.LastIndex()
		if err != nil {
			t.Fatal(err)
		}
		switch n := random.IntN(20); {
		case n == 0 && last > 3: // the entries of a new leader replace the last ones
			from := last - uint64(random.IntN(3))
			err = s.DeleteRange(from, last)
			last, term = from-1, term+1
		case n < 4 && moved > first: // the beginning of the log is deleted after a snapshot
			err = s.compact(first, first+random.Uint64N(moved-first))
		case n < 8: // some entries are moved
			err = s.moveUpTo(last - min(last, random.Uint64N(5)))
		default:
			count, size := 1+random.IntN(4), 2000
			if n == 8 {
				size = 2 * testHalfBytes
			}
			err = s.StoreLogs(entriesFrom(last+1, term, count, size))
			last += uint64(count)
		}
		if err != nil {
			t.Fatalf("seed %d: %v", seed, err)
		}
		s.settled(t)
		after, is := imageOf(t, dir), describe(t, s)
		if got, err := after.entries(t); err != nil || got != is {
			t.Fatalf("seed %d: after a crash %q, %v; want %q", seed, got, err, is)
		}
		if len(before.journal) != len(after.journal) {
			continue // the journal has grown
		}
		cut := diskImage{log: after.log, journal: slices.Clone(before.journal)}
		for at := 0; at < len(cut.journal); at += sectorBytes {
			if random.IntN(2) == 0 {
				copy(cut.journal[at:at+sectorBytes], after.journal[at:])
			}
		}
		if got, err := cut.entries(t); err != nil || got != was && got != is {
			t.Fatalf("seed %d: after a power cut %q, %v; want %q or %q", seed, got, err, was, is)
		}
		cuts++
	}
	if cuts < 20 {
		t.Errorf("the power failed during %d appends only", cuts)
	}
}

// Some disks return the old content of a sector after they have confirmed a write. The log
// must then be complete, or the node must not start.
func TestJournal_StaleSectorsNeverChangeLog(t *testing.T) {
	add := func(t *testing.T, s *Store, term, first, last uint64) {
		t.Helper()
		for i := first; i <= last; i++ {
			s.add(t, i, term, 1, 100)
		}
	}
	truncate := func(t *testing.T, s *Store, from, to uint64) {
		t.Helper()
		must.Do(t, s.DeleteRange(from, to))
	}
	for _, c := range []struct {
		name string
		// change changes a log with the entries 1 to 10 of term 1.
		change func(t *testing.T, s *Store) *Store
		// old returns the offsets between which the sectors have their old content.
		old     func(s *Store) (from, to int64)
		damaged bool
	}{
		{"the first sector of the half that was moved before a truncation", func(t *testing.T, s *Store) *Store {
			truncate(t, s, 6, 10)
			add(t, s, 2, 6, 7)
			return s
		}, func(s *Store) (from, to int64) { return s.journal.start(0), s.journal.start(0) + sectorBytes }, false},
		{"all sectors of an earlier journal behind the last append", func(t *testing.T, s *Store) *Store {
			truncate(t, s, 8, 10)
			add(t, s, 2, 8, 10)
			must.Do(t, s.Close())
			s = reopen(t, filepath.Dir(s.path))
			add(t, s, 2, 11, 13)
			return s
		}, func(s *Store) (from, to int64) { return s.journal.start(0) + s.journal.used, math.MaxInt64 }, false},
		{"the first sector of the only half in use", func(t *testing.T, s *Store) *Store {
			truncate(t, s, 10, 10)
			add(t, s, 2, 10, 12)
			return s
		}, func(s *Store) (from, to int64) { return s.journal.start(1), s.journal.start(1) + sectorBytes }, true},
		{"a sector between two appends", func(t *testing.T, s *Store) *Store {
			truncate(t, s, 10, 10)
			add(t, s, 2, 10, 12)
			return s
		}, func(s *Store) (from, to int64) {
			return s.journal.start(1) + sectorBytes, s.journal.start(1) + 2*sectorBytes
		}, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, dir := openJournaled(t)
			add(t, s, 1, 1, 10)
			before := imageOf(t, dir).journal
			s = c.change(t, s)
			image, want := imageOf(t, dir), describe(t, s)
			from, to := c.old(s)
			to = min(to, int64(len(image.journal)))
			clear(image.journal[from:to])
			if from < int64(len(before)) {
				copy(image.journal[from:to], before[from:])
			}
			got, err := image.entries(t)
			if c.damaged != errors.Is(err, ErrCorrupt) || !c.damaged && (err != nil || got != want) {
				t.Errorf("%q, %v; want %q", got, err, want)
			}
		})
	}
}

// The entries of a journal and of raft.db must form one log.
func TestJournal_NonconsecutiveEntriesAreDamage(t *testing.T) {
	for _, c := range []struct {
		name      string
		journaled []*raft.Log // after the entries 1 to 5 of term 2 in raft.db
	}{
		{"a gap", entriesFrom(7, 2, 2, 100)},
		{"a lower term", entriesFrom(6, 1, 2, 100)},
		{"another entry 5", entriesFrom(5, 3, 2, 100)},
		{"a gap in the journal", append(entriesFrom(6, 2, 1, 100), entriesFrom(8, 2, 1, 100)...)},
		{"a lower term in the journal", append(entriesFrom(6, 3, 1, 100), entriesFrom(7, 2, 1, 100)...)},
	} {
		t.Run(c.name, func(t *testing.T) {
			s, dir := openJournaled(t)
			must.Do(t, errors.Join(s.BoltStore.StoreLogs(entriesFrom(1, 2, 5, 100)), s.openJournal(), s.journal.append(c.journaled)))
			if got, err := imageOf(t, dir).entries(t); !errors.Is(err, ErrCorrupt) {
				t.Errorf("%q, %v", got, err)
			}
		})
	}
}

// An append at an index that the log already has replaces the entry, also after a crash.
func TestJournal_AppendReplacesExistingEntry(t *testing.T) {
	s, dir := openJournaled(t)
	must.Do(t, errors.Join(s.StoreLogs(entriesFrom(1, 1, 3, 100)), s.StoreLogs(entriesFrom(3, 2, 1, 100))))
	want := describe(t, s)
	if got, err := imageOf(t, dir).entries(t); err != nil || got != want || !strings.Contains(got, "3/2/") {
		t.Errorf("%q, %v; want %q", got, err, want)
	}
}

// Appends wait for a move of the whole journal, so a compaction must not need one.
func TestJournal_CompactionKeepsUnmovedEntries(t *testing.T) {
	s, _ := openJournaled(t)
	logs := NewLogStore(s, 1<<20, NewWatchdog(time.Minute, noFailure(t)), noFailure(t))
	last := uint64(0)
	for s.journal == nil || s.journal.active == 0 {
		last++
		s.add(t, last, 1, 1, 2000)
	}
	must.Do(t, s.emptyJournal())
	moved := last
	must.Do(t, logs.StoreLogs(entriesFrom(last+1, 1, 5, 100)))
	must.Do(t, logs.DeleteRange(1, last+3))
	if first, end, err := logs.Bounds(); first != moved+1 || end != last+5 || err != nil || s.lastMoved() != moved {
		t.Errorf("the log has %d to %d, %v, and %d were moved; want %d to %d", first, end, err, s.lastMoved(), moved+1, last+5)
	}
	must.Do(t, logs.DropReplaced(last+3, 2)) // entries that a snapshot has replaced must all go
	if first, end, err := logs.Bounds(); first != 0 || end != 0 || err != nil {
		t.Errorf("after an import, the log has %d to %d, %v", first, end, err)
	}
}

func TestJournal_FlippedBitLosesNoEntrySilently(t *testing.T) {
	seed := needed.Seed()
	random := rand.New(rand.NewPCG(seed, 0))
	s, dir := openJournaled(t)
	for last := uint64(0); last < 40 || s.journal.used < testHalfBytes/2; last++ {
		s.add(t, last+1, 1, 1, 2000)
	}
	s.settled(t)
	whole, want := imageOf(t, dir), describe(t, s)
	start := int(s.journal.start(s.journal.active))
	found := 0
	for n := range 200 {
		at, bit := start+random.IntN(int(s.journal.used)), random.IntN(8)
		if n%4 == 0 { // the first sector names the log to which the journal belongs
			at = random.IntN(sectorBytes)
		}
		whole.journal[at] ^= 1 << bit
		got, err := whole.entries(t)
		if errors.Is(err, ErrCorrupt) {
			found++
		} else if err != nil || got != want {
			t.Errorf("seed %d, byte %d, bit %d: %q, %v", seed, at, bit, got, err)
		}
		whole.journal[at] ^= 1 << bit
	}
	if found < 50 {
		t.Errorf("%d of 200 found: the test tests nothing", found)
	}
}

func TestJournal_MissingOrForeignFileIsDamage(t *testing.T) {
	s, dir := openJournaled(t)
	other, otherDir := openJournaled(t)
	for _, s := range []*Store{s, other} {
		s.add(t, 1, 1, 3, 100)
	}
	image := imageOf(t, dir)
	for name, journal := range map[string][]byte{"of another log": imageOf(t, otherDir).journal, "empty": nil} {
		if _, err := (diskImage{image.log, journal}).entries(t); !errors.Is(err, ErrCorrupt) {
			t.Errorf("%s: %v", name, err)
		}
	}
	must.Do(t, os.Remove(filepath.Join(dir, JournalFile)))
	if _, err := readJournal(filepath.Join(dir, JournalFile), journalStart{id: 1}, testHalfBytes); !errors.Is(err, ErrCorrupt) {
		t.Errorf("missing: %v", err)
	}
}

// If somebody deletes raft.db, the node has lost its log and joins again. A journal that is
// left over must not change that.
func TestJournal_IgnoredWithoutItsLog(t *testing.T) {
	s, dir := openJournaled(t)
	s.add(t, 1, 1, 3, 100)
	empty := must.Get(OpenFile(t.TempDir(), false))(t)
	path := filepath.Join(filepath.Dir(empty.path), LogFile)
	must.Do(t, empty.Close())
	fresh := must.Get(os.ReadFile(path))(t)
	if got, err := (diskImage{fresh, imageOf(t, dir).journal}).entries(t); err != nil || got != "" {
		t.Errorf("%q, %v", got, err)
	}
}

// Somebody may put a copy of a data directory in the place of one that is in use. The node then
// goes on with the files that it has open, and must not change the copy.
func TestJournal_LeavesReplacedDirectoryAlone(t *testing.T) {
	for name, appended := range map[string]uint64{"with a journal": 3, "before its first append": 0} {
		t.Run(name, func(t *testing.T) {
			other, otherDir := openJournaled(t)
			other.add(t, 1, 1, 5, 100)
			copied := imageOf(t, otherDir)
			s, dir := openJournaled(t)
			for index := range appended {
				s.add(t, index+1, 1, 1, 100)
			}
			must.Do(t, errors.Join(os.Rename(dir, dir+".old"), os.Mkdir(dir, 0o700)))
			copied.write(t, dir)
			must.Do(t, errors.Join(s.StoreLogs(entriesFrom(appended+1, 1, 1, 100)), s.Close()))
			if now := imageOf(t, dir); !bytes.Equal(now.journal, copied.journal) {
				t.Errorf("the journal of the copy has changed: it has %d bytes, not %d", len(now.journal), len(copied.journal))
			}
			if last, err := reopen(t, dir+".old").LastIndex(); last != appended+1 || err != nil {
				t.Errorf("the log that was in use ends at %d, %v; want %d", last, err, appended+1)
			}
		})
	}
}

func TestJournal_VisibleInReadOnlyLog(t *testing.T) {
	s, dir := openJournaled(t)
	s.add(t, 1, 1, 3, 100)
	image, want, copied := imageOf(t, dir), describe(t, s), t.TempDir()
	image.write(t, copied)
	reader := must.Get(OpenFile(copied, true))(t)
	defer reader.Close()
	if got := describe(t, reader); got != want {
		t.Errorf("%q, want %q", got, want)
	}
	if again := imageOf(t, copied); !bytes.Equal(again.log, image.log) || !bytes.Equal(again.journal, image.journal) {
		t.Error("the files have changed")
	}
}
