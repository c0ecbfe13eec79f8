package backup

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/session"
)

// writeHourly writes archives an hour of fake time apart, and returns the name of the last one.
func writeHourly(t *testing.T, s *Schedule, count int) string {
	t.Helper()
	for range count {
		time.Sleep(time.Hour)
		must.Do(t, s.write(t.Context()))
	}
	return must.Get(s.archives(t.Context()))(t)[0].name
}

// damage cuts an archive short, has the schedule verify it, and returns its former bytes.
func damage(t *testing.T, s *Schedule, name string) []byte {
	t.Helper()
	path := filepath.Join(s.folder.path, name)
	whole := must.Get(os.ReadFile(path))(t)
	must.Do(t, os.WriteFile(path, whole[:len(whole)-1], 0o600))
	if must.Get(s.contents(t.Context(), name))(t).Whole {
		t.Fatal("the damage isn't noticed")
	}
	return whole
}

func TestDamage_IsRememberedUntilRepair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		s, _ := newTestSchedule(dir, time.Hour, 3)
		name := writeHourly(t, s, 2)
		check := func(when string, s *Schedule, damaged bool, newest time.Time) {
			t.Helper()
			list := mergeArchives([]nodeArchives{s.report(t.Context())})
			_, err := s.readPart(t.Context(), partRequest{Name: name})
			if s.Status().Damaged != damaged || list.Archives[0].Damaged != damaged || list.Archives[1].Damaged || (err != nil) != damaged {
				t.Errorf("%s: status %+v, list %+v, download %v", when, s.Status(), list.Archives, err)
			}
			if !s.Figures().Newest.Equal(newest) || list.Newest != newest.UTC().Format(time.RFC3339) {
				t.Errorf("%s: the newest is from %v in the metrics and %s in the list, want %v", when, s.Figures().Newest, list.Newest, newest)
			}
		}
		whole := damage(t, s, name)
		check("after the verification", s, true, time.Now().Add(-time.Hour))

		restarted, _ := newTestSchedule(dir, time.Hour, 3)
		scheduleFor(t, restarted, 0)
		check("after a restart", restarted, true, time.Now().Add(-time.Hour))

		must.Do(t, os.WriteFile(filepath.Join(dir, name), whole, 0o600))
		must.Get(restarted.contents(t.Context(), name))(t)
		check("after a repair", restarted, false, time.Now())
	})
}

func TestDamage_IsForgottenAfterDeletion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, _ := newTestSchedule(t.TempDir(), 0, 3)
		writeHourly(t, s, 2)
		for _, want := range []string{time.Now().Add(-time.Hour).UTC().Format(time.RFC3339), ""} {
			name := writeHourly(t, s, 0)
			damage(t, s, name)
			scheduleFor(t, s, time.Minute)
			if !s.Status().Damaged {
				t.Error("the damage is forgotten, although the file is still there")
			}
			must.Do(t, os.Remove(filepath.Join(s.folder.path, name)))
			scheduleFor(t, s, time.Minute)
			if got := s.Status(); got.Damaged || got.At != want {
				t.Errorf("after the deletion: %+v, want a good backup from %q", got, want)
			}
		}
	})
}

func TestDamage_DisplacesNoGoodArchive(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		s, _ := newTestSchedule(dir, time.Hour, 2)
		good, damaged := writeHourly(t, s, 1), writeHourly(t, s, 1)
		damage(t, s, damaged)
		if order := byWorth(must.Get(s.archives(t.Context()))(t), time.Hour); order[1].name != damaged {
			t.Errorf("a full disk deletes %s first", order[1].name)
		}
		third := writeHourly(t, s, 1)
		if got := namesIn(t, dir); !slices.Contains(got, good) || !slices.Contains(got, damaged) || s.Status().Damaged {
			t.Errorf("after one more archive: %q, %+v", got, s.Status())
		}
		fourth := writeHourly(t, s, 1)
		if got := namesIn(t, dir); !slices.Equal(got, []string{third, fourth}) {
			t.Errorf("after two more archives: %q", got)
		}
	})
}

func TestDamage_ReadErrorIsNone(t *testing.T) {
	dir := t.TempDir()
	s, _ := newTestSchedule(dir, time.Hour, 3)
	must.Do(t, s.write(t.Context()))
	plain := namesIn(t, dir)[0]
	whole := must.Get(os.ReadFile(filepath.Join(dir, plain)))(t)
	encrypted := scheduledName(session.Index{Cluster: scheduleCluster, Index: 9}, time.Now(), "0123456789abcdef")
	for _, name := range []string{plain, encrypted} {
		for read := range len(whole) + 1 {
			file := io.MultiReader(bytes.NewReader(whole[:read]), iotest.ErrReader(syscall.EIO))
			if got, err := s.verify(t.Context(), name, file, 0); err == nil || s.knownDamaged(name) {
				t.Fatalf("%s, an error after %d bytes: %+v, %v", name, read, got, err)
			}
		}
	}
	if _, err := s.verify(t.Context(), encrypted, bytes.NewReader(whole), 0); err != nil || !s.knownDamaged(encrypted) {
		t.Errorf("an encrypted archive with other bytes isn't marked: %v", err)
	}
}

func TestDamage_IsRememberedWithoutMark(t *testing.T) {
	s, _ := newTestSchedule(filepath.Join(t.TempDir(), "unwritable"), time.Hour, 3)
	name := scheduledName(session.Index{Cluster: scheduleCluster, Index: 1}, time.Now(), "")
	must.Get(s.verify(t.Context(), name, bytes.NewReader(nil), 0))(t)
	if !s.knownDamaged(name) {
		t.Error("the damage is forgotten")
	}
}
