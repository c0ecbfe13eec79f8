package backup

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/storage/room"
)

// newTransfers returns Transfers for a table of 160 MiB and a mark of 100 MiB. Its restores run out of room.
func newTransfers(t *testing.T, freeMiB int64) *Transfers {
	save := func(_ context.Context, w io.Writer) (session.Index, error) {
		_, err := w.Write(make([]byte, 2<<20))
		return session.Index{}, err
	}
	restore := func(context.Context, io.ReadSeeker, session.Restore) (session.RestoreOutcome, error) {
		return session.RestoreOutcome{}, session.ErrDiskLow
	}
	disk := &room.Room{
		Mark:  100 << 20,
		Disk:  func() (int64, int64) { return freeMiB << 20, 400 << 20 },
		Table: func() (int64, int64) { return 160 << 20, 0 },
	}
	return NewTransfers(Config{DataDir: t.TempDir(), Room: disk, Save: save, Logger: slog.New(slog.DiscardHandler)}, restore)
}

func TestTransfers_SaveRejectsOnlyWhatDoesNotFit(t *testing.T) {
	a := newTransfers(t, 52)
	archive := must.Get(a.Save(t.Context()))(t)
	during := a.cfg.Room.Measure().Needed() >> 20
	must.Do(t, archive.Close())
	if after := a.cfg.Room.Measure().Needed() >> 20; during != 418 || after != 420 {
		t.Errorf("the node needs %d MiB during the download, and %d MiB after it", during, after)
	}
	_, err := newTransfers(t, 51).Save(t.Context())
	if !errors.Is(err, session.ErrDiskLow) || !strings.Contains(err.Error(), "51 MiB were free, and 50 MiB must stay free") {
		t.Error(err)
	}
}

// btrfs reports the same free space until its next commit.
func TestTransfers_SaveStopsBeforeItsWritesShow(t *testing.T) {
	for mib, fits := range map[int]bool{10: true, 11: false} {
		a := newTransfers(t, 60)
		a.cfg.Save = func(_ context.Context, w io.Writer) (_ session.Index, err error) {
			for i := 0; i < mib && err == nil; i++ {
				_, err = w.Write(make([]byte, 1<<20))
			}
			return session.Index{}, err
		}
		archive, err := a.Save(t.Context())
		if (err == nil) != fits {
			t.Fatalf("%d MiB: %v", mib, err)
		}
		if fits {
			if read := must.Get(io.Copy(io.Discard, archive))(t); read != 10<<20 {
				t.Errorf("the archive has %d bytes", read)
			}
			must.Do(t, archive.Close())
		}
	}
}

// The other nodes have no archive on their disks, so they keep accepting logins, which this node must store.
func TestTransfers_DownloadEndsBeforeTheDiskIsFull(t *testing.T) {
	for free, ends := range map[int64]bool{25: false, 24: true} {
		a := newTransfers(t, 52)
		archive := must.Get(a.Save(t.Context()))(t)
		must.Get(archive.Read(make([]byte, 100)))(t)
		a.cfg.Room.Disk = func() (int64, int64) { return free << 20, 400 << 20 }
		if _, err := io.Copy(io.Discard, archive); (err != nil) != ends {
			t.Errorf("with %d MiB: %v", free, err)
		}
		must.Do(t, archive.Close())
	}
}

func TestTransfers_RestoreWithoutRoomSaysHowToGoOn(t *testing.T) {
	for free, want := range map[int64]string{50: "nothing was changed", 51: "restore the same backup"} {
		_, err := newTransfers(t, free).Restore(t.Context(), strings.NewReader("archive"), session.Restore{})
		if !errors.Is(err, session.ErrDiskLow) || !strings.Contains(err.Error(), want) {
			t.Errorf("with %d MiB: %v", free, err)
		}
	}
}
