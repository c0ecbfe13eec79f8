package datadir

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/holdfastdb/holdfast/storage/durable"
)

// ReserveFile is the name of the reserve file in the data directory.
const ReserveFile = "reserve"

// Reserve is a file that only takes up disk space. Other programs may fill the disk even after this node has stopped
// accepting writes that need space. The node then deletes the file, so that logouts, the log and flushes can continue until
// the operator has freed space. The file must really take up its size, or deleting it would free nothing. So Reserve looks at
// the blocks that the file system has allocated. If they are too few, as on ZFS or after compression, it fills the file with
// random data.
//
// When the file is created and deleted depends on the free space, on the limit --disk-low-bytes, and on the file's size:
//
//	        free >= 1.25 limit + 2 size
//	none ───────────────────────────────▶ kept
//	     ◀───────────────────────────────
//	        free < limit/4, or a write failed because the disk is full
//
// Below the limit, the node rejects logins. The file is created only if enough space remains above the limit, so that the
// file is never the reason for a rejection.
type Reserve struct {
	path  string
	Size  int64 // bytes; 0 disables the reserve
	mark  int64 // --disk-low-bytes: with less free space, the node rejects logins
	log   *slog.Logger
	alloc func(file *os.File, size int64) error

	Kept     atomic.Bool
	Released atomic.Uint64
	said     bool // the log already says that there is no space for the reserve
	checks   int  // how many more times Look checks whether the file takes up its size
	useless  bool // this file system allocates no blocks for the file
}

// reserveChecks is how many times Look checks a new reserve file, once a second. ZFS counts the blocks of a file only after
// some seconds.
const reserveChecks = 30

func NewReserve(dir string, size, mark int64, log *slog.Logger) *Reserve {
	return &Reserve{path: filepath.Join(dir, ReserveFile), Size: size, mark: mark, log: log, alloc: allocate}
}

// Open looks for the reserve file that an earlier process has left. It deletes the file if the disk is nearly full or if
// the file has another size than configured. It never creates the file; Look does that once the node has started.
func (r *Reserve) Open(free int64) {
	// Delete the unfinished file of a process that was killed while it allocated the reserve.
	if err := os.Remove(r.path + ".new"); err != nil && !errors.Is(err, fs.ErrNotExist) {
		r.log.Warn("could not delete an unfinished reserve file", "error", err)
	}
	stat, err := os.Stat(r.path)
	if err == nil && stat.Size() == r.Size && r.Size > 0 && allocated(stat) >= r.Size {
		r.Kept.Store(true)
	} else if err == nil {
		if err := os.Remove(r.path); err != nil {
			r.log.Warn("could not delete the reserve file", "error", err)
		}
	}
	if r.Kept.Load() && free < r.critical() {
		r.GiveBack("the disk is almost full")
	}
}

// critical returns the number of free bytes below which the reserve is deleted.
func (r *Reserve) critical() int64 { return max(r.mark/4, 1) }

// needed returns how many bytes must be free before the reserve is created. With the reserve, the free space then stays
// well above --disk-low-bytes.
func (r *Reserve) needed() int64 { return r.mark + r.mark/4 + 2*r.Size }

// Look deletes or creates the reserve, depending on the number of free bytes. It reports whether it deleted the reserve.
func (r *Reserve) Look(free int64) (gave bool) {
	switch {
	case r.Size == 0 || r.useless:
	case r.Kept.Load() && free < r.critical():
		return r.GiveBack("the disk is almost full")
	case r.Kept.Load() && r.checks > 0:
		r.check()
	case !r.Kept.Load() && free >= r.needed():
		r.said = false
		if err := r.make(); err != nil {
			r.log.Warn("could not create the reserve file", "error", err)
			return false
		}
		r.checks = reserveChecks
		r.Kept.Store(true)
		r.log.Info("created the reserve file", "bytes", r.Size)
	case !r.Kept.Load() && !r.said:
		r.said = true
		r.log.Warn("not enough disk space for the reserve file", "free_bytes", free, "needed_bytes", r.needed())
	}
	return false
}

// check deletes a new reserve file if it still does not take up its size at the last check.
func (r *Reserve) check() {
	stat, err := os.Stat(r.path)
	if err == nil && allocated(stat) >= r.Size {
		r.checks = 0
		return
	}
	if r.checks--; r.checks > 0 || err != nil {
		return
	}
	r.useless = true
	r.Kept.Store(false)
	r.log.Warn("this file system keeps no disk space for the reserve file, so this node has no reserve: raise --disk-low-bytes by the size of the reserve", "until", "restart",
		"bytes", r.Size, "allocated_bytes", allocated(stat))
	if err := os.Remove(r.path); err != nil {
		r.log.Warn("could not delete the reserve file", "error", err)
	}
}

// GiveBack deletes the reserve, and reports whether there was one. Any goroutine may call it at any time.
func (r *Reserve) GiveBack(why string) bool {
	if !r.Kept.CompareAndSwap(true, false) {
		return false
	}
	if err := os.Remove(r.path); err != nil && !errors.Is(err, fs.ErrNotExist) {
		r.log.Error("could not delete the reserve file to free disk space", "error", err)
		return false
	}
	r.Released.Add(1)
	r.log.Error("deleted the reserve file because the disk is almost full: free disk space", "reason", why, "bytes", r.Size)
	return true
}

// make allocates a file under another name and renames it, so that the reserve is always complete.
func (r *Reserve) make() (err error) {
	beside := r.path + ".new"
	file, err := os.OpenFile(beside, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	err = r.alloc(file, r.Size)
	if stat, unknown := file.Stat(); err == nil && (unknown != nil || allocated(stat) < r.Size) {
		err = writeRandom(file, r.Size)
	}
	if err = errors.Join(err, durable.Close(file)); err == nil {
		err = os.Rename(beside, r.path)
	}
	if err != nil {
		return errors.Join(fmt.Errorf("allocate %d bytes: %w", r.Size, err), os.Remove(beside))
	}
	return nil
}

// writeRandom fills the file with data that no file system can compress.
func writeRandom(file *os.File, size int64) error {
	random := rand.NewChaCha8([32]byte{})
	_, err := io.Copy(io.NewOffsetWriter(file, 0), io.LimitReader(random, size))
	return err
}
