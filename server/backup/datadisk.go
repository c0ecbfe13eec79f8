package backup

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/server/health"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/storage/room"
)

// negligible is the divisor for a share of disk space that is not worth deleting an archive for.
const negligible = 16

// dataDisk describes the space on a disk that has both the data directory and the archives. It's measured before each new
// archive. Logins stop if archives fill that disk, so these rules apply:
//
//   - An unfinished archive counts as a temporary file, so logins go on while it exists next to the older ones.
//   - Once logins have little room to grow, the archives stop taking more: a new one replaces older ones.
//   - An archive is rejected only if it can't be written, or endangers logins even after replacing all the others.
//
// An archive is deleted only after a newer one has been verified.
type dataDisk struct {
	mark  int64 // the free space at which logins stop
	spare int64 // the free space above the mark
	table int64 // the bytes in use
}

// sharedDisk measures the data directory's disk if the backup folder is on it, and otherwise returns nil. Two folders count as
// being on one disk if they report the same free space. Device numbers can't tell: btrfs subvolumes and ZFS datasets have
// their own numbers, but share their space.
func (s *Schedule) sharedDisk(ctx context.Context) *dataDisk {
	before := s.cfg.Room.Measure()
	free, err := try(ctx, s.folder, folderTimeout, func() (int64, error) { return s.freeBytes(s.folder.path) })
	now := s.cfg.Room.Measure()
	if err != nil || now.Size == 0 || free < min(before.Free, now.Free)-room.Step || free > max(before.Free, now.Free)+room.Step {
		return nil
	}
	mark := cmp.Or(now.Mark, room.DefaultFloor)
	return &dataDisk{mark: mark, spare: now.Free + now.Temporary - mark, table: now.TableUsed}
}

// admit returns an error if a new archive of this size endangers logins: it leaves them little room, and less than it takes.
func (d *dataDisk) admit(size int64, older []keptArchive) error {
	if growth := size - bytesOf(older); growth > 0 && d.spare-growth < min(growth, d.mark/4) {
		return noRoomOnDataDisk("not enough disk space: the backup would take %d of the %d MiB that are left for logins",
			growth>>20+1, max(0, d.spare)>>20)
	}
	return nil
}

// displaced returns the archives that a new one replaces in addition to the surplus. "older" has the newest archive first.
func (d *dataDisk) displaced(size int64, older, surplus []keptArchive, every time.Duration) (early []keptArchive) {
	if size+bytesOf(older) <= d.spare/negligible {
		return nil // deleting all of them wouldn't help logins
	}
	wanted := max(d.mark/4, size+d.table/4) // for the next archive, and for the table to grow
	// Without the last term, one more byte would cost a second archive each time.
	lacking := size - bytesOf(surplus) - max(0, d.spare-wanted, min(size, d.spare)/negligible)
	candidates := slices.DeleteFunc(byWorth(older, every), func(a keptArchive) bool { return slices.Contains(surplus, a) })
	allowed := bytesOf(candidates) - lacking
	for _, a := range candidates {
		if a.bytes <= allowed {
			allowed -= a.bytes
		} else {
			early = append(early, a)
		}
	}
	return early
}

// byWorth sorts archives so that those to delete first come last. An archive that follows another within half an interval
// is an extra save, and is worth less than any scheduled one. So saves during an incident replace each other. A damaged
// archive is worth the least.
func byWorth(newestFirst []keptArchive, every time.Duration) []keptArchive {
	var planned, onDemand []keptArchive
	good := undamaged(newestFirst)
	for i, a := range good {
		if i+1 < len(good) && a.at.Sub(good[i+1].at).Abs() < every/2 {
			onDemand = append(onDemand, a)
		} else {
			planned = append(planned, a)
		}
	}
	damaged := slices.DeleteFunc(slices.Clone(newestFirst), func(a keptArchive) bool { return !a.damaged })
	return slices.Concat(planned, onDemand, damaged)
}

func bytesOf(archives []keptArchive) (sum int64) {
	for _, a := range archives {
		sum += a.bytes
	}
	return sum
}

const dataDiskRemedy = "move --snapshot-dir off the data directory's disk, grow that disk, or delete old backups and other files from it"

func noRoomOnDataDisk(format string, args ...any) error {
	return session.ErrDiskLow.With(format+": "+dataDiskRemedy, args...)
}

// Findings returns a warning if the last backup had to delete older ones to leave disk space for logins.
func (s *Schedule) Findings() []health.Finding {
	if s == nil || !s.crowded.Load() {
		return nil
	}
	return []health.Finding{health.Warning("archives", "move --snapshot-dir off the data directory's disk, grow that disk, or lower --snapshot-keep",
		"it keeps fewer backups than --snapshot-keep, to leave disk space for logins")}
}
