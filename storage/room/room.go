// Package room knows how much room a node has on its disk, and how much it needs. It also limits the node's temporary files, so
// that the log and the table can always write.
//
// All limits follow from the mark, --disk-low-bytes:
//
//	mark + 2 tables   below this, the node warns (Figures.Needed)
//	mark              logins stop, but temporary files and unused pages count as free (Figures.Short)
//	mark × 1/2        temporary files stop (Figures.Floor)
//	mark × 3/8        logins stop, no matter what uses the space (Room.Critical)
//	mark × 1/4        downloads and outgoing snapshots fail, which frees their files (Room.CheckSending)
//
// The package never deletes anything to make room.
package room

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/storage/durable"
)

// Step is how much a file may grow between two checks of the free space.
const Step = 1 << 20

// DefaultFloor is the space that files leave free if the mark is 0.
const DefaultFloor = 16 << 20

// freeingTime is how long a file system may take to report a deleted file's space as free. btrfs commits every 30 seconds.
const freeingTime = 45 * time.Second

// Room is the space on one node's disk. A nil Room has no limits.
type Room struct {
	Mark  int64
	Disk  func() (free, size int64)   // zeros if unknown
	Table func() (used, unused int64) // the bytes in the table's pages

	temporary, freeing atomic.Int64
}

// Figures describe a Room at one moment, in bytes. Size is 0 if the free space is unknown.
type Figures struct {
	Mark, Free, Size       int64
	Temporary              int64 // in the node's temporary files
	Freeing                int64 // in those that were just deleted, which Free may or may not include
	TableUsed, TableUnused int64
}

// Measure returns the current figures.
func (r *Room) Measure() Figures {
	if r == nil {
		return Figures{}
	}
	f := r.measureDisk()
	f.TableUsed, f.TableUnused = r.Table()
	return f
}

// measureDisk leaves out the table, which may be waiting for the very export that asks.
func (r *Room) measureDisk() Figures {
	free, size := r.Disk()
	return Figures{Mark: r.Mark, Free: free, Size: size, Temporary: r.temporary.Load(), Freeing: r.freeing.Load()}
}

// Critical reports whether the disk is about to fill up behind temporary files, which stay while logins or a restore go on. It
// asks the disk only while there are such files, so every write can call it.
func (r *Room) Critical() bool {
	if r.temporary.Load()+r.freeing.Load() == 0 {
		return false
	}
	free, size := r.Disk()
	return size > 0 && free < r.Mark/8*3
}

// CheckSending returns an error if the files that are being sent must be deleted. Rejecting logins isn't enough, because
// this node must also store those that other nodes accept.
func (r *Room) CheckSending() error {
	if r == nil {
		return nil
	}
	if now := r.measureDisk(); now.Size > 0 && now.Free < now.Floor()/2 {
		return fmt.Errorf("only %d MiB of disk space are left, so the archive must be deleted", now.Free>>20)
	}
	return nil
}

// Needed returns the free space that a node needs to catch up, back up, or compact: an archive and a second table on top of the
// mark, minus the part that it has already written.
func (f Figures) Needed() int64 { return max(0, 2*f.TableUsed+f.Mark-f.Temporary) }

// Short reports whether the node is below the mark. If it was, it needs a quarter more, or the result could change with every write.
func (f Figures) Short(was bool) bool {
	free, limit := f.Free+f.Temporary, f.Mark
	if was {
		limit += f.Mark / 4
	} else {
		free += f.Freeing
	}
	// Half of the room must be outside of the table: the log can't use its pages, and a large value needs adjacent ones.
	return free+min(f.TableUnused, free) < limit
}

// Floor returns the space that temporary files leave free.
func (f Figures) Floor() int64 { return cmp.Or(f.Mark/2, DefaultFloor) }

// Error means that a file was stopped at the floor.
type Error struct {
	Written                int64 // the file's size
	Free, Temporary, Floor int64 // as in Figures
}

func (e *Error) Error() string {
	return fmt.Sprintf("not enough disk space: after %d MiB were written, %d MiB were free, and %d MiB must stay free",
		e.Written>>20, e.Free>>20, e.Floor>>20)
}

// Claim is one temporary file's share of a Room.
type Claim struct {
	Room *Room
	size int64
	// budget is the most that free space and temporary files could add up to when the claim began. It's needed on btrfs, which
	// reports written space as free until its next commit, even after an fsync.
	budget int64
}

// Grow returns an *Error unless the file may grow to the given size.
func (c *Claim) Grow(size int64) error {
	if c.Room == nil || size <= c.size {
		return nil
	}
	more := max(size-c.size, Step)
	f := c.Room.measureDisk()
	if c.size == 0 {
		c.budget = f.Free + f.Temporary + f.Freeing
	}
	if free := min(f.Free, c.budget-f.Temporary); f.Size > 0 && free-more < f.Floor() {
		return &Error{Written: c.size, Free: free, Temporary: f.Temporary, Floor: f.Floor()}
	}
	c.size += more
	c.Room.temporary.Add(more)
	return nil
}

// Release ends the claim. Call it just before you free the space.
func (c *Claim) Release() {
	size := c.size
	if size == 0 {
		return
	}
	c.size = 0
	c.Room.freeing.Add(size)
	c.Room.temporary.Add(-size)
	time.AfterFunc(freeingTime, func() { c.Room.freeing.Add(-size) })
}

// File is a temporary file that is written once, and then read. It doesn't embed os.File, whose ReadFrom would bypass Write.
type File struct {
	io.Reader
	file   *os.File
	claim  Claim
	size   int64 // written so far
	length int64 // of the file, which is ahead of the writes until Seek
	sent   int   // bytes since the last check of the free space
}

// TempFile is like durable.TempFile, but the file counts as temporary, and stops at the floor.
func (r *Room) TempFile(dir string) (*File, error) {
	file, err := durable.TempFile(dir)
	if err != nil {
		return nil, err
	}
	return r.Track(file), nil
}

// Track makes an empty file count as temporary until it's closed.
func (r *Room) Track(file *os.File) *File {
	return &File{Reader: file, file: file, claim: Claim{Room: r}}
}

// Write implements io.Writer.
func (f *File) Write(p []byte) (int, error) {
	f.size += int64(len(p))
	if err := f.claim.Grow(f.size); err != nil {
		return 0, err
	}
	// Extend the file before writing. If a write extends it, XFS reserves up to twice its size, which is more than we claimed.
	// Each Truncate on XFS waits for the disk, so extend the file in large steps.
	if f.size > f.length {
		f.length = f.size + 16*Step
		if err := f.file.Truncate(f.length); err != nil {
			return 0, err
		}
	}
	return f.file.Write(p)
}

// Seek implements io.Seeker. It first cuts the file to what was written.
func (f *File) Seek(offset int64, whence int) (int64, error) {
	if f.length > f.size {
		f.length = f.size
		if err := f.file.Truncate(f.length); err != nil {
			return 0, err
		}
	}
	return f.file.Seek(offset, whence)
}

// Send is Read for a receiver that may be slow. It fails before the disk fills up behind the file.
func (f *File) Send(p []byte) (int, error) {
	if f.sent >= Step {
		if err := f.claim.Room.CheckSending(); err != nil {
			return 0, err
		}
		f.sent = 0
	}
	n, err := f.Read(p)
	f.sent += n
	return n, err
}

// Close ends the claim, and deletes the file if it came from TempFile.
func (f *File) Close() error {
	f.claim.Release()
	return f.file.Close()
}
