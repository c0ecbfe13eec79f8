//lint:file-ignore SA1019 Backups must keep working with X25519 keys.

package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"filippo.io/age"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
	"github.com/holdfastdb/holdfast/server/datadir"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/snapshot"
	"github.com/holdfastdb/holdfast/snapshot/encryption"
	"github.com/holdfastdb/holdfast/storage/room"
)

const scheduleCluster = 0xfeed

// newTestSchedule returns a schedule whose archives have increasing indexes. If the test sets *fail, the next archives
// fail with this error.
func newTestSchedule(dir string, every time.Duration, keep int) (s *Schedule, fail *error) {
	fail = new(error)
	index := uint64(0)
	s, _ = NewSchedule(Config{ // it only fails for a relative path
		NodeID: "n1", DataDir: dir, Dir: dir, Every: every, Keep: keep, Cluster: func() uint64 { return scheduleCluster }, Logger: slog.New(slog.DiscardHandler),
		Save: func(_ context.Context, w io.Writer) (session.Index, error) {
			index++
			return session.Index{Cluster: scheduleCluster, Index: index}, errors.Join(testkit.EmptyArchive(w), *fail)
		},
	})
	return s, fail
}

func namesIn(t *testing.T, dir string) (names []string) {
	t.Helper()
	entries := must.Get(os.ReadDir(dir))(t)
	for _, entry := range entries {
		names = append(names, entry.Name())
	}
	return names
}

// scheduleFor runs a schedule for the given duration of synctest's fake time, and stops it.
func scheduleFor(t *testing.T, s *Schedule, d time.Duration) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() { defer close(done); s.Run(ctx) }()
	time.Sleep(d) // fake time of synctest
	synctest.Wait()
	cancel()
	<-done
}

func TestSchedule_CountsFromNewestArchive(t *testing.T) {
	dir := t.TempDir()
	foreign := []string{
		"notes.txt", "holdfast-000000000000beef-1-20000101T000000Z.archive", "holdfast-000000000000feed-1-20000101T000000Z.archive.bak",
		"holdfast-000000000000feed-1.archive", "xholdfast-000000000000feed-1-20000101T000000Z.archive",
	}
	for _, name := range foreign {
		must.Do(t, os.WriteFile(filepath.Join(dir, name), []byte("x"), 0o600))
	}
	own := func() (names []string) {
		return slices.DeleteFunc(namesIn(t, dir), func(name string) bool { return slices.Contains(foreign, name) })
	}
	synctest.Test(t, func(t *testing.T) {
		s, _ := newTestSchedule(dir, time.Hour, 3)
		scheduleFor(t, s, 30*time.Minute)
		if got := own(); len(got) != 1 || got[0] != "holdfast-000000000000feed-1-20000101T000000Z.archive" {
			t.Fatalf("at once: %v", got)
		}
		// A restart does not change when the next archive is due.
		again, _ := newTestSchedule(dir, time.Hour, 3)
		scheduleFor(t, again, 29*time.Minute)
		if got := own(); len(got) != 1 || again.last.Load() == nil {
			t.Fatalf("after a restart, too soon: %v", got)
		}
		scheduleFor(t, again, time.Minute+time.Second)
		if got := own(); len(got) != 2 {
			t.Fatalf("after a restart, when it is due: %v", got)
		}
		scheduleFor(t, again, 5*time.Hour)
		got := own()
		if len(got) != 3 || !strings.Contains(got[0], "T040000Z") || again.made.Load() != 6 || again.fails.Load() != 0 {
			t.Fatalf("after five hours: %v, %d made", got, again.made.Load())
		}
		stat, err := os.Stat(filepath.Join(dir, got[0]))
		if err != nil || stat.Mode().Perm() != 0o600 {
			t.Errorf("%v, %v", stat.Mode(), err)
		}
		// After the clock was set back by days, the next archive is due after one interval.
		must.Do(t, os.WriteFile(filepath.Join(dir, "holdfast-000000000000feed-99-20000105T000000Z.archive"), nil, 0o600))
		if wait := again.due(t.Context(), time.Now()); wait != time.Hour {
			t.Errorf("with an archive of the future: %s", wait)
		}
	})
	for _, name := range foreign {
		if _, err := os.Stat(filepath.Join(dir, name)); err != nil {
			t.Errorf("%s is gone", name)
		}
	}
}

func TestSchedule_WritesAfterRestore(t *testing.T) {
	for name, c := range map[string]struct {
		every             time.Duration
		fault             error
		written, failures uint64
	}{
		"scheduled":      {every: time.Hour, written: 1},
		"only on demand": {},
		"a full disk":    {every: time.Hour, fault: syscall.ENOSPC, failures: 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			dir := t.TempDir()
			earlier, _ := newTestSchedule(dir, c.every, 1)
			must.Do(t, earlier.write(t.Context()))
			var cluster atomic.Uint64
			cluster.Store(scheduleCluster)
			s, _ := newTestSchedule(dir, c.every, 1)
			s.cfg.Cluster = cluster.Load
			s.cfg.Save = func(_ context.Context, w io.Writer) (session.Index, error) {
				return session.Index{Cluster: cluster.Load(), Index: 2}, errors.Join(testkit.EmptyArchive(w), c.fault)
			}
			time.AfterFunc(time.Minute, func() { cluster.Add(1) })
			scheduleFor(t, s, time.Minute+30*time.Second)

			got, files := s.Figures(), namesIn(t, dir)
			if got.Written != c.written || got.Failures != c.failures || len(files) != 1+int(c.written) {
				t.Errorf("%s: %+v, with the files %v", name, got, files)
			}
			if none := c.written == 0; got.Newest.IsZero() != none || (s.Status().At == "") != none {
				t.Errorf("%s: the newest backup is from %v, and in the status from %q", name, got.Newest, s.Status().At)
			}
		})
	}
}

// The node serves while its folder for archives is missing, and writes an archive soon after the folder is back.
func TestSchedule_FolderAppearsLater(t *testing.T) {
	missing := filepath.Join(t.TempDir(), "file")
	must.Do(t, os.WriteFile(missing, nil, 0o600))
	synctest.Test(t, func(t *testing.T) {
		s, _ := newTestSchedule(filepath.Join(missing, "below"), time.Hour, 3)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go s.Run(ctx)
		time.Sleep(2*time.Minute + time.Second)
		if s.fails.Load() != 3 || !s.Status().Failing {
			t.Errorf("%d failures: %+v", s.fails.Load(), s.Status())
		}
		must.Do(t, os.Remove(missing))
		time.Sleep(time.Minute)
		synctest.Wait()
		if s.made.Load() != 1 || s.Status().Failing {
			t.Errorf("%d archives: %+v", s.made.Load(), s.Status())
		}
	})
}

// Too many old archives may be the reason why the disk is full.
func TestRetention_RunsAfterFailure(t *testing.T) {
	dir := t.TempDir()
	s, fail := newTestSchedule(dir, time.Hour, 2)
	for i := range 5 {
		name := scheduledName(session.Index{Cluster: scheduleCluster, Index: uint64(i)}, time.Unix(1_700_000_000, 0).Add(time.Duration(i)*time.Hour), "")
		must.Do(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
	}
	*fail = syscall.ENOSPC
	if err := s.write(t.Context()); !errors.Is(err, syscall.ENOSPC) {
		t.Error(err)
	}
	if got := namesIn(t, dir); len(got) != 2 || !strings.Contains(got[0], "feed-3-") {
		t.Errorf("kept: %v", got)
	}
}

// After the data disk was rolled back, the folder has archives with higher indexes than the new ones.
func TestSchedule_GoesOnAfterDiskRollback(t *testing.T) {
	for name, c := range map[string]struct {
		every, apart time.Duration // between new archives, and between the earlier ones
		written      uint64
		files        int
	}{
		"scheduled":          {every: time.Hour, apart: time.Hour, written: 3, files: 4},
		"many on demand too": {every: time.Hour, apart: 20 * time.Minute, written: 3, files: 5},
		"only on demand":     {apart: time.Hour, written: 2, files: 4},
	} {
		synctest.Test(t, func(t *testing.T) {
			dir := t.TempDir()
			for i := range 4 {
				lost := session.Index{Cluster: scheduleCluster, Index: uint64(1000 - i)}
				must.Do(t, os.WriteFile(filepath.Join(dir, scheduledName(lost, time.Now().Add(-time.Hour-time.Duration(i)*c.apart), "")), nil, 0o600))
			}
			s, _ := newTestSchedule(dir, c.every, 2)
			save := s.cfg.Save
			s.cfg.Save = func(ctx context.Context, w io.Writer) (session.Index, error) {
				time.Sleep(5 * time.Minute)
				return save(ctx, w)
			}
			if c.every == 0 {
				must.Do(t, errors.Join(s.write(t.Context()), s.write(t.Context())))
			} else {
				scheduleFor(t, s, 2*time.Hour+32*time.Minute)
			}
			restarted, _ := newTestSchedule(dir, c.every, 2)
			restarted.due(t.Context(), time.Now())
			files, age := namesIn(t, dir), time.Since(restarted.Figures().Newest)
			if s.made.Load() != c.written || len(files) != c.files || age > time.Hour {
				t.Errorf("%s: %d written, the newest is %s old, and the files are %v", name, s.made.Load(), age, files)
			}
		})
	}
}

func TestSchedule_LeavesRoomForLoginsOnTheDataDisk(t *testing.T) {
	var empty bytes.Buffer
	must.Do(t, testkit.EmptyArchive(&empty))
	const mark, quarter = 100 << 20, 25 << 20
	size := int64(empty.Len())
	for name, c := range map[string]struct {
		older             []int64 // the sizes of earlier archives
		spare             int64   // the free space above the mark
		separate          bool
		kept              int // after six attempts with a Keep of 4
		rejected, crowded bool
	}{
		"plenty of room":             {spare: quarter + 4*size, kept: 4},
		"tiny next to the room":      {spare: 14 << 20, kept: 4},
		"tight but stable":           {older: []int64{size, size, size, size}, kept: 4},
		"tight, with fewer archives": {older: []int64{size, size, size}, kept: 3, crowded: true},
		"tight, and archives grow":   {older: []int64{size / 2, size / 2, size / 2, size / 2, size}, kept: 3, crowded: true},
		"the only archive grows":     {older: []int64{size - 1}, spare: 2, kept: 1, crowded: true},
		"the first archive":          {spare: 2 * size, kept: 1, crowded: true},
		"it takes the logins' room":  {older: []int64{1}, spare: size, kept: 1, rejected: true},
		"no room to write it":        {older: []int64{size, size}, spare: -2 * quarter, kept: 2, rejected: true},
		"a separate disk":            {separate: true, kept: 4},
	} {
		synctest.Test(t, func(t *testing.T) {
			dir := t.TempDir()
			for i, bytes := range c.older {
				made := time.Now().Add(time.Duration(i-len(c.older)) * time.Hour)
				path := filepath.Join(dir, scheduledName(session.Index{Cluster: scheduleCluster}, made, ""))
				must.Do(t, os.WriteFile(path, make([]byte, bytes), 0o600))
			}
			s, _ := newTestSchedule(dir, time.Hour, 4)
			used := func() int64 { return bytesOf(must.Get(s.readFolder())(t)) }
			capacity, unfinished := mark+c.spare+used(), int64(0)
			free := func() int64 { return capacity - used() - unfinished }

			s.cfg.Room = &room.Room{
				Mark: mark, Disk: func() (int64, int64) { return free(), 1 << 40 }, Table: func() (int64, int64) { return 0, 0 },
			}
			s.freeBytes = func(string) (int64, error) { return free(), nil }
			if c.separate {
				s.freeBytes = func(string) (int64, error) { return 1 << 40, nil }
			}
			save := s.cfg.Save
			s.cfg.Save = func(ctx context.Context, w io.Writer) (session.Index, error) {
				at, err := save(ctx, w)
				if unfinished = size; err == nil && !c.separate && s.cfg.Room.Measure().Short(false) {
					t.Errorf("%s: logins stop during a backup", name)
				}
				unfinished = 0
				return at, err
			}
			for range 6 {
				err := s.write(t.Context())
				if (err != nil) != c.rejected || err != nil && !strings.Contains(reasonOf(err), "move --snapshot-dir") {
					t.Errorf("%s: %v", name, err)
				}
				time.Sleep(time.Hour)
			}
			if files := namesIn(t, dir); len(files) != c.kept || (len(s.Findings()) > 0) != c.crowded {
				t.Errorf("%s: the files are %v, and the findings %v", name, files, s.Findings())
			}
		})
	}
}

func TestDataDisk_DisplacesOnlyWhatIsNeeded(t *testing.T) {
	const day = 24 * time.Hour
	for name, c := range map[string]struct {
		older              []int64 // the sizes of daily archives, the newest first
		onDemand           bool    // the newest followed the next within an hour
		size, spare, table int64
		deleted            string // positions in older
	}{
		"just enough room":          {older: []int64{100, 100}, size: 100, spare: 1100},
		"one byte too little":       {older: []int64{100, 100}, size: 100, spare: 1099, deleted: "1"},
		"a large table":             {older: []int64{100, 100}, size: 100, spare: 2199, table: 8000, deleted: "1"},
		"tiny archives":             {older: []int64{1, 1, 1}, size: 2, spare: 500},
		"one more byte":             {older: []int64{100, 100, 100}, size: 101, spare: 500, deleted: "2"},
		"one more byte, no room":    {older: []int64{100, 100, 100}, size: 101, deleted: "12"},
		"twice the size":            {older: []int64{100, 100, 100}, size: 200, spare: 500, deleted: "12"},
		"small ones would not help": {older: []int64{100, 1, 1}, size: 100, spare: 500, deleted: "0"},
		"a second save on demand":   {older: []int64{100, 100, 100}, onDemand: true, size: 100, spare: 500, deleted: "0"},
	} {
		var older []keptArchive
		for i, bytes := range c.older {
			older = append(older, keptArchive{name: fmt.Sprint(i), bytes: bytes, at: time.Now().Add(-time.Duration(i) * day)})
		}
		if c.onDemand {
			older[0].at = older[1].at.Add(time.Hour)
		}
		disk, deleted := dataDisk{mark: 4000, spare: c.spare, table: c.table}, ""
		for _, a := range disk.displaced(c.size, older, nil, day) {
			deleted += a.name
		}
		if deleted != c.deleted {
			t.Errorf("%s: deleted %q, want %q", name, deleted, c.deleted)
		}
	}
}

func TestDataDisk_AdmitsLargeArchiveThatLeavesEnough(t *testing.T) {
	for spare, admitted := range map[int64]bool{2064: true, 2063: false} {
		disk := dataDisk{mark: 256, spare: spare}
		if err := disk.admit(2000, nil); (err == nil) != admitted {
			t.Errorf("with %d to spare: %v", spare, err)
		}
	}
}

// A new archive must be read back successfully before an older one is deleted.
func TestSchedule_DiscardsCorruptArchive(t *testing.T) {
	dir := t.TempDir()
	s, _ := newTestSchedule(dir, time.Hour, 1)
	must.Do(t, s.write(t.Context()))
	before := namesIn(t, dir)
	s.cfg.Save = func(_ context.Context, w io.Writer) (session.Index, error) {
		var whole bytes.Buffer
		err := testkit.EmptyArchive(&whole)
		_, short := w.Write(whole.Bytes()[:whole.Len()-1])
		return session.Index{Cluster: scheduleCluster, Index: 2}, errors.Join(err, short)
	}
	if err := s.write(t.Context()); !errors.Is(err, snapshot.ErrDamaged) {
		t.Error(err)
	}
	if got := namesIn(t, dir); !slices.Equal(got, before) {
		t.Errorf("%v, and there was %v", got, before)
	}
}

// A clock that was fast has given some archives a name with a future time. Archives that are written after the clock was
// corrected still count as newer, because their log index is higher.
func TestRetention_IgnoresClock(t *testing.T) {
	dir := t.TempDir()
	s, _ := newTestSchedule(dir, time.Hour, 2)
	for _, index := range []uint64{0, 1} {
		name := scheduledName(session.Index{Cluster: scheduleCluster, Index: index}, time.Now().Add(1000*time.Hour), "")
		must.Do(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
	}
	for range 3 { // with the indexes 1, 2 and 3
		must.Do(t, s.write(t.Context()))
	}
	got := namesIn(t, dir)
	if len(got) != 3 || !strings.Contains(got[0], "feed-1-") || !strings.Contains(got[1], "feed-2-") || !strings.Contains(got[2], "feed-3-") {
		t.Errorf("kept: %v", got)
	}
}

func TestRetention_CountsOnDemandSeparately(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		s, _ := newTestSchedule(dir, time.Hour, 3)
		scheduleFor(t, s, 5*time.Hour+45*time.Minute)
		before := namesIn(t, dir)
		for range 10 {
			time.Sleep(time.Minute)
			must.Do(t, s.write(t.Context()))
		}
		after := namesIn(t, dir)
		if len(before) != 3 || len(after) != 6 || !slices.Contains(after, before[1]) || !slices.Contains(after, before[2]) {
			t.Errorf("before: %v, after: %v", before, after)
		}
	})
}

// If an old archive cannot be deleted, the new archive must still count as a success. Otherwise the schedule would try
// again every minute, and new archives would soon replace all older ones.
func TestRetention_FailureKeepsInterval(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		s, _ := newTestSchedule(dir, time.Hour, 1)
		old := filepath.Join(dir, scheduledName(session.Index{Cluster: scheduleCluster}, time.Now().Add(-2*time.Hour), ""))
		// The schedule asks for the cluster id after it has listed the directory. At that moment, the test replaces the
		// old archive with a directory that os.Remove cannot delete.
		s.cfg.Cluster = func() uint64 {
			if s.made.Load() == 1 {
				_ = os.Remove(old)
				_ = os.MkdirAll(filepath.Join(old, "full"), 0o700) // checked below
			}
			return scheduleCluster
		}
		must.Do(t, os.WriteFile(old, nil, 0o600))
		scheduleFor(t, s, 30*time.Minute)
		if _, err := os.Stat(filepath.Join(old, "full")); err != nil || s.made.Load() != 1 || s.fails.Load() != 0 {
			t.Errorf("%d archives within half an hour, %d failures, %v", s.made.Load(), s.fails.Load(), err)
		}
	})
}

func TestSchedule_DeletesOldUnfinishedFiles(t *testing.T) {
	dir := t.TempDir()
	s, _ := newTestSchedule(dir, time.Hour, 3)
	old, young := filepath.Join(dir, partPrefix+"1"+datadir.PartSuffix), filepath.Join(dir, partPrefix+"2"+datadir.PartSuffix)
	for _, path := range []string{old, young} {
		must.Do(t, os.WriteFile(path, nil, 0o600))
	}
	long := time.Now().Add(-25 * time.Hour)
	must.Do(t, os.Chtimes(old, long, long))
	must.Do(t, s.write(t.Context()))
	if got := namesIn(t, dir); len(got) != 2 || slices.Contains(got, filepath.Base(old)) {
		t.Errorf("%v", got)
	}
}

func TestSchedule_WritesOnDemand(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		s, fail := newTestSchedule(dir, 0, 3)
		if err := s.begin(t.Context()); session.CodeOf(err) != session.CodeChangeRefused || !strings.Contains(err.Error(), "not ready") {
			t.Errorf("before the node is ready: %v", err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		go s.Run(ctx)
		time.Sleep(100 * time.Hour)
		if names := namesIn(t, dir); len(names) != 0 {
			t.Fatalf("nobody has asked for %v", names)
		}

		save, wait := s.cfg.Save, make(chan struct{})
		s.cfg.Save = func(ctx context.Context, w io.Writer) (session.Index, error) { <-wait; return save(ctx, w) }
		if err := s.begin(t.Context()); err != nil || !s.report(t.Context()).Running || !s.Status().Running {
			t.Fatalf("%v, %+v", err, s.report(t.Context()))
		}
		if err := s.begin(t.Context()); session.CodeOf(err) != session.CodeChangeRefused || !strings.Contains(err.Error(), "already writing") {
			t.Errorf("a second one: %v", err)
		}
		close(wait)
		synctest.Wait()
		if r := s.report(t.Context()); r.Running || len(r.Archives) != 1 || r.Failures != 0 || s.Status().At != r.Archives[0].At {
			t.Errorf("%+v, %+v", r, s.Status())
		}

		*fail = errors.New("the disk is gone")
		for range 2 {
			must.Do(t, s.begin(t.Context()))
			synctest.Wait()
		}
		if r := s.report(t.Context()); r.Failures != 2 || r.Error != "the disk is gone" || s.Status().Failures != 2 || !s.Status().Failing || len(r.Archives) != 1 {
			t.Errorf("after failures: %+v", r)
		}
		*fail = nil
		must.Do(t, s.begin(t.Context()))
		synctest.Wait()
		if r := s.report(t.Context()); r.Failures != 0 || r.Error != "" || s.Status().Failing || len(r.Archives) != 2 {
			t.Errorf("after the failures: %+v", r)
		}
	})
}

func TestSchedule_NilWithoutFolder(t *testing.T) {
	var none *Schedule
	if _, err := none.contents(t.Context(), "x"); session.CodeOf(err) != session.CodeNotFound {
		t.Error(err)
	}
	if none.Status() != nil || none.report(t.Context()).Dir != "" {
		t.Errorf("%+v, %+v", none.Status(), none.report(t.Context()))
	}
}

func TestSchedule_EncryptsListsAndPrunesWithoutAPrivateKey(t *testing.T) {
	dir, key := t.TempDir(), must.Get(age.GenerateX25519Identity())(t)
	s, fail := newTestSchedule(dir, 0, 2)
	s.cfg.Recipients = encryption.Recipients{key.Recipient()}
	for range 3 {
		must.Do(t, s.write(t.Context()))
	}
	if *fail = errors.New("no state"); s.write(t.Context()) == nil {
		t.Error("a failed archive counts as written")
	}
	listed := s.report(t.Context()).Archives
	if names := namesIn(t, dir); len(names) != 2 || len(listed) != 2 || !listed[0].Encrypted {
		t.Fatalf("the folder has %v, and the list %+v", names, listed)
	}
	path := filepath.Join(dir, listed[0].Name)
	sealed := must.Get(os.ReadFile(path))(t)
	must.Get(format.ReadArchive(t.Context(), must.Get(age.Decrypt(bytes.NewReader(sealed), key))(t), nil))(t)
	if got := must.Get(s.contents(t.Context(), listed[0].Name))(t); !got.Whole || !got.Encrypted || got.Index != 3 {
		t.Errorf("an intact file: %+v", got)
	}
	sealed[len(sealed)-1] ^= 1
	must.Do(t, os.WriteFile(path, sealed, 0o600))
	if got := must.Get(s.contents(t.Context(), listed[0].Name))(t); got.Whole {
		t.Errorf("a flipped bit: %+v", got)
	}
}

func TestEncrypt_DamagedArchiveCannotBeDecrypted(t *testing.T) {
	key := must.Get(age.GenerateX25519Identity())(t)
	var archive, out bytes.Buffer
	must.Do(t, testkit.EmptyArchive(&archive))
	archive.Truncate(archive.Len() - 1)
	if _, _, err := Encrypt(t.Context(), &out, &archive, encryption.Recipients{key.Recipient()}); !errors.Is(err, snapshot.ErrDamaged) {
		t.Fatalf("error %v, want damage", err)
	}
	if plain, err := age.Decrypt(&out, key); err == nil {
		if _, err := io.ReadAll(plain); err == nil {
			t.Error("age accepts the output")
		}
	}
}
