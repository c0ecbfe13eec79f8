package backup

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/server/datadir"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/storage/durable"
	"github.com/holdfastdb/holdfast/storage/room"
)

const (
	// scheduleRetry is the pause after a failed attempt.
	scheduleRetry = time.Minute
	// restorePoll is how often the schedule checks whether a restore has ended.
	restorePoll = time.Second
	// damagePoll applies while the newest archive is damaged: it's how often the schedule checks whether the file is gone.
	damagePoll = 2 * time.Second
	// beginTimeout is how long an operator's request for an archive waits until the archive begins.
	beginTimeout = 2 * time.Second
	// maxArchiveReads limits how many archives are read at the same time to say what they contain.
	maxArchiveReads = 2
	// partKept is the age at which an unfinished archive of another node is deleted. That node may still be writing a younger
	// one.
	partKept = 24 * time.Hour
)

// Schedule writes archives into a folder, one at a time: at a fixed interval, after a restore, and on request. It
// deletes the oldest ones. The interval is counted from the time of the newest archive in the folder, not from the start of
// this process: a restart neither skips an archive nor makes an additional one.
//
// The folder may be missing or unresponsive, for example because a NAS is down. The node starts, serves and stops nevertheless,
// and the schedule tries again every minute.
type Schedule struct {
	cfg    Config
	folder folder
	mount  datadir.ArchiveMount

	freeBytes func(dir string) (int64, error)

	asked chan chan struct{} // requests for an archive; Run closes the channel that it receives once the archive has begun
	reads chan struct{}      // holds one value for each archive that is being read

	unmarked sync.Map // names of damaged archives whose mark couldn't be written, as on a disk that became read-only

	running atomic.Bool // an archive is being written
	crowded atomic.Bool // the last archive has replaced older ones early
	last    atomic.Pointer[scheduled]
	failing atomic.Pointer[failing] // nil if the last attempt succeeded
	made    atomic.Uint64
	fails   atomic.Uint64
}

// NewSchedule returns a schedule, or nil if there is no folder for archives. It does not look at the folder, which may hang.
func NewSchedule(cfg Config) (*Schedule, error) {
	if cfg.Dir == "" {
		return nil, nil
	}
	dir, err := filepath.Abs(cfg.Dir) // operators see it, and copy archives from there
	if err != nil {
		return nil, fmt.Errorf("snapshot-dir: %w", err)
	}
	return &Schedule{
		cfg: cfg, folder: newFolder(dir), mount: datadir.ArchiveMount{DataDir: cfg.DataDir}, freeBytes: datadir.FreeBytes,
		asked: make(chan chan struct{}), reads: make(chan struct{}, maxArchiveReads),
	}, nil
}

// Figures are a schedule's metrics.
type Figures struct {
	Newest            time.Time     // zero if there is no archive; damaged ones don't count
	Bytes             int64         // of the newest archive
	Took              time.Duration // 0 if an earlier process wrote the newest archive
	Written, Failures uint64
}

// Figures returns the metrics.
func (s *Schedule) Figures() Figures {
	f := Figures{Written: s.made.Load(), Failures: s.fails.Load()}
	last := s.newest()
	if last.isDamaged() {
		last = last.fallback
	}
	if last != nil {
		f.Newest, f.Bytes, f.Took = last.at, last.bytes, last.took
	}
	return f
}

// scheduled describes the newest archive, for the metrics and the cluster's status.
type scheduled struct {
	at      time.Time
	bytes   int64
	took    time.Duration
	cluster uint64

	damaged  bool
	fallback *scheduled // if it's damaged: the newest archive that isn't, or nil
}

// describeLatest describes the archive that was written last. "kept" must not be empty.
func describeLatest(kept []keptArchive, now time.Time) *scheduled {
	a := latest(kept, now)
	last := &scheduled{at: a.at, bytes: a.bytes, cluster: a.state.Cluster, damaged: a.damaged}
	if good := undamaged(kept); a.damaged && len(good) > 0 {
		last.fallback = describeLatest(good, now)
	}
	return last
}

// newest returns the newest archive, or nil if there is none since the last restore.
func (s *Schedule) newest() *scheduled {
	if last := s.last.Load(); last != nil && last.cluster == s.cfg.Cluster() {
		return last
	}
	return nil
}

// failing describes the attempts that failed since the last archive.
type failing struct {
	attempts uint64
	reason   string // of the last one
}

// Run writes archives until ctx ends.
func (s *Schedule) Run(ctx context.Context) {
	wait := min(s.cfg.Every, scheduleRetry)
	err := s.probe(ctx)
	switch {
	case ctx.Err() != nil:
		return
	case err == nil:
		wait = s.due(ctx, time.Now())
	case s.cfg.Every == 0:
		s.cfg.Logger.Warn("backups will fail: this node cannot write to --snapshot-dir now", "dir", s.folder.path, "error", err)
	default:
		s.failed(err)
	}
	for s.await(ctx, wait) {
		err := s.write(ctx)
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			s.failed(err)
			wait = min(s.cfg.Every, scheduleRetry)
		default:
			s.failing.Store(nil)
			wait = s.due(ctx, time.Now())
		}
		s.running.Store(false)
	}
}

// failed counts a failure for the metrics and the cluster's status.
func (s *Schedule) failed(err error) {
	s.fails.Add(1)
	s.failing.Store(&failing{s.failures().attempts + 1, reasonOf(err)})
	s.cfg.Logger.Error("a backup failed: this node keeps serving requests, and will try again", "dir", s.folder.path, "error", err)
}

func (s *Schedule) failures() failing {
	if f := s.failing.Load(); f != nil {
		return *f
	}
	return failing{}
}

// await returns when the next archive is due, after the given time or a restore, or when an operator asks for one. It
// returns false once ctx has ended.
func (s *Schedule) await(ctx context.Context, wait time.Duration) bool {
	var due, poll <-chan time.Time
	if s.cfg.Every > 0 {
		due, poll = time.After(wait), time.Tick(restorePoll)
	}
	recheck := time.Tick(damagePoll)
	for {
		select {
		case <-ctx.Done():
			return false
		case <-recheck:
			if s.newest().isDamaged() { // otherwise, the folder's disks may sleep
				s.reloadNewest(ctx)
			}
		case <-poll:
			if s.newest() == nil && s.failing.Load() == nil {
				due, poll = time.After(restorePoll), nil // a restore still revokes keys after it has changed the cluster's ID
			}
		case <-due:
			s.running.Store(true)
			return true
		case begun := <-s.asked:
			s.running.Store(true)
			close(begun)
			return true
		}
	}
}

// begin makes Run write an archive at once, and returns when it has begun.
func (s *Schedule) begin(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, beginTimeout)
	defer cancel()
	if !s.running.Load() {
		begun := make(chan struct{})
		select {
		case s.asked <- begun:
			<-begun
			return nil
		case <-ctx.Done():
		}
	}
	if s.running.Load() {
		return session.ErrChangeRefused.With("%s is already writing a backup: wait until it has ended", s.cfg.NodeID)
	}
	return session.ErrChangeRefused.With("%s is not ready yet: wait, or choose another node", s.cfg.NodeID)
}

// due returns how long to wait for the next archive. It is at most one interval, even if the clock was set back.
func (s *Schedule) due(ctx context.Context, now time.Time) time.Duration {
	kept, err := s.archives(ctx)
	if err != nil || len(kept) == 0 {
		return 0 // s.write reports it if the folder cannot be read
	}
	last := describeLatest(kept, now)
	if s.newest() == nil {
		s.last.Store(last)
	}
	return max(0, min(s.cfg.Every, last.at.Add(s.cfg.Every).Sub(now)))
}

// latest returns the archive that was written last. After a rollback of the data disk, it doesn't have the highest index.
func latest(kept []keptArchive, now time.Time) keptArchive {
	last := kept[0]
	for _, a := range kept {
		if a.at.After(last.at) && !a.at.After(now) {
			last = a
		}
	}
	return last
}

// write makes one archive. It then deletes the oldest ones if there are more than s.cfg.Keep, or if logins need their space.
func (s *Schedule) write(ctx context.Context) error {
	if err := s.prepare(ctx); err != nil {
		return err
	}
	disk := s.sharedDisk(ctx)
	added, err := s.add(ctx, disk)
	// Delete the surplus also after a failure. Perhaps it has filled the disk.
	if old := s.retain(ctx, disk, added); old != nil && err == nil {
		// Do not return this error. The new archive is good, and after an error the caller would soon write another one.
		s.cfg.Logger.Error("could not delete an old backup", "dir", s.folder.path, "error", old)
	}
	return err
}

// prepare makes the folder if it does not exist, and deletes what a crash has left there.
func (s *Schedule) prepare(ctx context.Context) error {
	return s.folder.do(ctx, folderTimeout, func() error {
		if err := s.mount.Check(s.folder.path); err != nil {
			return err
		}
		if err := os.MkdirAll(s.folder.path, 0o700); err != nil {
			return err
		}
		s.sweepParts()
		return nil
	})
}

// probe checks that this process can write to the folder, so that an operator learns it at the start and not when the next
// archive is due.
func (s *Schedule) probe(ctx context.Context) error {
	if err := s.prepare(ctx); err != nil {
		return err
	}
	part, err := s.create(ctx)
	if err != nil {
		return err
	}
	return s.discard(ctx, part)
}

// add writes an archive, and returns its name. If it fails, it leaves no file. "disk" is nil for a folder on a separate disk.
func (s *Schedule) add(ctx context.Context, disk *dataDisk) (string, error) {
	began := time.Now()
	part, err := s.create(ctx)
	if err != nil {
		return "", err
	}
	var file io.Seeker = part
	var to io.Writer = folderFile{ctx: ctx, folder: s.folder, to: &spaceLimitedWriter{to: part, dir: s.folder.path, keepFree: s.cfg.KeepFree}}
	if disk != nil {
		temporary := s.cfg.Room.Track(part)
		defer temporary.Close()
		file, to = temporary, temporary
	}
	at, size, digest, err := s.fill(ctx, part, file, to)
	if stopped, ok := errors.AsType[*room.Error](err); ok {
		err = noRoomOnDataDisk("%v", stopped)
	}
	if err == nil && disk != nil {
		older, unlisted := s.archives(ctx)
		err = cmp.Or(unlisted, disk.admit(size, older))
	}
	name := scheduledName(at, began, digest)
	path := filepath.Join(s.folder.path, name)
	if err == nil {
		err = s.folder.do(ctx, folderTimeout, func() error { return os.Rename(part.Name(), path) })
	}
	if err != nil {
		_ = s.discard(ctx, part) // if this fails, the next attempt deletes the file
		return "", err
	}
	s.made.Add(1)
	s.last.Store(&scheduled{at: began, bytes: size, took: time.Since(began), cluster: at.Cluster})
	s.cfg.Logger.Info("archive written", "file", path, "index", at.String(), "bytes", size, "took", time.Since(began).String())
	err = s.folder.do(ctx, folderTimeout, func() error {
		_ = part.Close() // its content is synced
		return errors.Join(durable.SyncDir(s.folder.path), s.mount.Remember(s.folder.path))
	})
	if err != nil {
		// The archive is complete, so this is no reason to write another one.
		s.cfg.Logger.Warn("a power cut may undo the creation of the newest backup", "file", path, "error", err)
	}
	return name, nil
}

// create creates the file for an unfinished archive. Each node always uses the same name, so that failed attempts leave one
// file at most, even if it cannot be deleted.
func (s *Schedule) create(ctx context.Context) (*os.File, error) {
	path := filepath.Join(s.folder.path, fmt.Sprintf("%s%016x-%s%s", partPrefix, s.cfg.Cluster(), s.cfg.NodeID, datadir.PartSuffix))
	return try(ctx, s.folder, folderTimeout, func() (*os.File, error) {
		if err := datadir.RemoveIfThere(path); err != nil {
			return nil, err
		}
		return os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_EXCL, 0o600)
	})
}

func (s *Schedule) discard(ctx context.Context, part *os.File) error {
	return s.folder.do(ctx, folderTimeout, func() error {
		_ = part.Close()
		return datadir.RemoveIfThere(part.Name())
	})
}

// fill writes an archive and reads it back, because older archives are deleted once this one exists. The digest is empty unless the
// archive is encrypted. "file" and "to" wrap part, as writeArchive needs it.
func (s *Schedule) fill(ctx context.Context, part *os.File, file io.Seeker, to io.Writer) (at session.Index, size int64, digest string, err error) {
	save := s.cfg.Save
	if len(s.cfg.Recipients) > 0 {
		save = encrypting(save, s.cfg.Recipients, &digest)
	}
	at, size, err = writeArchive(ctx, file, to, save)
	if err != nil {
		return at, 0, "", err
	}
	// A slow drive may need long for this. At this point, the archive no longer keeps the table from reusing its space.
	timeout := folderTimeout + time.Duration(size/slowestDrive)*time.Second
	if err := s.folder.do(ctx, timeout, part.Sync); err != nil {
		return at, 0, "", err
	}
	written := bufio.NewReaderSize(folderFile{ctx: ctx, folder: s.folder, from: part}, 1<<20)
	if digest != "" {
		err = CheckDigest(written, digest)
	} else {
		_, err = format.ReadArchive(ctx, written, nil)
	}
	if err != nil {
		return at, 0, "", fmt.Errorf("the backup is damaged after it was written: %w", err)
	}
	return at, size, digest, nil
}

// retain deletes old archives. "added" is the name of the new one, or empty after a failure.
func (s *Schedule) retain(ctx context.Context, disk *dataDisk, added string) error {
	kept, err := s.archives(ctx)
	old := s.surplus(kept)
	if i := slices.IndexFunc(kept, func(a keptArchive) bool { return a.name == added }); i >= 0 && disk != nil {
		early := disk.displaced(kept[i].bytes, slices.Concat(kept[:i], kept[i+1:]), old, s.cfg.Every)
		s.crowded.Store(len(early) > 0)
		if len(early) > 0 {
			s.cfg.Logger.Warn("deleting the oldest backups early, to leave disk space for logins", "backups", len(early), "remedy", dataDiskRemedy)
		}
		old = append(old, early...)
	}
	if err != nil || len(old) == 0 {
		return err
	}
	return s.folder.do(ctx, folderTimeout, func() (err error) {
		for _, a := range old {
			path := filepath.Join(s.folder.path, a.name)
			failed := datadir.RemoveIfThere(path)
			if failed == nil { // a damaged archive that stays must keep its mark
				failed = datadir.RemoveIfThere(path + markSuffix)
			}
			err = errors.Join(err, failed)
		}
		return err
	})
}

// surplus returns the archives to delete, so that the newest s.cfg.Keep remain. Archives that another one has followed within half
// an interval are counted separately: otherwise an operator who saves several times during an incident would delete the
// archives from before it. Archives written after a rollback of the data disk are also counted separately, because their indexes
// are lower than those of older archives. Damaged archives don't count, and stay until s.cfg.Keep good ones have followed them.
// "kept" must be sorted by index, highest first.
func (s *Schedule) surplus(kept []keptArchive) (old []keptArchive) {
	var planned, additional int
	var next time.Time // of the last one that counts as planned
	good := undamaged(kept)
	for _, a := range kept {
		if a.damaged {
			if planned+additional >= s.cfg.Keep {
				old = append(old, a)
			}
			continue
		}
		count := &planned
		if planned > 0 && next.Sub(a.at) < s.cfg.Every/2 {
			count = &additional
		} else {
			next = a.at
		}
		if *count++; *count > s.cfg.Keep && a != latest(good, time.Now()) {
			old = append(old, a)
		}
	}
	return old
}

// sweepParts deletes unfinished archives that a crash has left.
func (s *Schedule) sweepParts() {
	names, _ := filepath.Glob(filepath.Join(s.folder.path, partPrefix+"*"+datadir.PartSuffix)) // the only possible error is a malformed pattern
	for _, name := range names {
		stat, err := os.Lstat(name)
		if err != nil || !stat.Mode().IsRegular() || time.Since(stat.ModTime()) < partKept {
			continue
		}
		if err := datadir.RemoveIfThere(name); err != nil {
			s.cfg.Logger.Warn("could not delete an unfinished backup", "file", name, "error", err)
		}
	}
}
