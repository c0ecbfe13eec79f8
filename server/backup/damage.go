package backup

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/api/operator"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/server/datadir"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/snapshot"
	"github.com/holdfastdb/holdfast/snapshot/encryption"
)

// markSuffix names the empty file that marks an archive as damaged. The mark outlives a restart, and nodes that share the
// folder see it. The archive keeps its name, so that another verification can clear the mark.
const markSuffix = ".damaged"

// IsDamage reports whether an archive's bytes caused an error. A failed read is no damage, and neither is a later release's format.
func IsDamage(err error) bool {
	return errors.Is(err, snapshot.ErrDamaged) || errors.Is(err, snapshot.ErrForeign) || errors.Is(err, format.ErrArchiveKind)
}

// verify describes an archive of the folder, and remembers whether it's damaged.
func (s *Schedule) verify(ctx context.Context, name string, file io.Reader, size int64) (operator.ArchiveContents, error) {
	var contents operator.ArchiveContents
	var err error
	if strings.HasSuffix(name, encryption.Suffix) {
		contents, _, err = DescribeEncrypted(name, file, size)
	} else {
		var held format.Contents
		held, err = format.ReadArchive(ctx, file, nil)
		contents = Describe(&held, size, err)
	}
	switch {
	case ctx.Err() != nil:
		return operator.ArchiveContents{}, ctx.Err()
	case err == nil, IsDamage(err):
		s.remember(context.WithoutCancel(ctx), name, err)
	case !errors.Is(err, snapshot.ErrNewer):
		return operator.ArchiveContents{}, session.ErrNotFound.With("%s cannot read the backup: %v", s.cfg.NodeID, err)
	}
	return contents, nil
}

// remember marks an archive as damaged, or clears its mark if damage is nil.
func (s *Schedule) remember(ctx context.Context, name string, damage error) {
	path := filepath.Join(s.folder.path, name)
	if damage != nil {
		s.cfg.Logger.Error("a backup is damaged: check its disk", "file", path, "error", damage)
	}
	err := s.folder.do(ctx, folderTimeout, func() error {
		if damage == nil {
			return datadir.RemoveIfThere(path + markSuffix)
		}
		mark, err := os.OpenFile(path+markSuffix, os.O_CREATE|os.O_EXCL, 0o600)
		if os.IsExist(err) {
			return nil
		}
		if err != nil {
			return err
		}
		return mark.Close()
	})
	s.unmarked.Delete(name)
	if err != nil && damage != nil {
		s.unmarked.Store(name, true)
		s.cfg.Logger.Warn("could not mark a backup as damaged: a restart forgets the damage", "file", path, "error", err)
	}
	s.reloadNewest(ctx)
}

// knownDamaged reports whether the last verification of an archive has failed. It must run in a step of the folder.
func (s *Schedule) knownDamaged(name string) bool {
	_, unmarked := s.unmarked.Load(name)
	_, err := os.Lstat(filepath.Join(s.folder.path, name+markSuffix))
	return unmarked || err == nil
}

// reloadNewest updates the metrics and the cluster's status if the newest archive is or was damaged.
func (s *Schedule) reloadNewest(ctx context.Context) {
	for {
		before := s.last.Load()
		kept, err := s.archives(ctx)
		if err != nil {
			return
		}
		var last *scheduled
		if len(kept) > 0 {
			last = describeLatest(kept, time.Now())
		}
		if before != nil && !before.damaged && !last.isDamaged() {
			return
		}
		if s.last.CompareAndSwap(before, last) { // fails if an archive was written or verified during the listing
			return
		}
	}
}

func (a *scheduled) isDamaged() bool { return a != nil && a.damaged }

// undamaged returns the archives that aren't known to be damaged.
func undamaged(kept []keptArchive) []keptArchive {
	return slices.DeleteFunc(slices.Clone(kept), func(a keptArchive) bool { return a.damaged })
}
