package backup

import (
	"bufio"
	"cmp"
	"context"
	"encoding/hex"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/api/operator"
	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/snapshot/encryption"
)

const (
	partPrefix   = "holdfast-unfinished-"
	scheduleTime = "20060102T150405Z"
	// maxListedArchives limits how many archives of one node the HTTP API lists.
	maxListedArchives = 1000
)

// scheduledPattern matches the names that scheduledName returns: cluster id, index, time, and the digest of an encrypted file.
var scheduledPattern = regexp.MustCompile(`^holdfast-([0-9a-f]{16})-([0-9]{1,20})-([0-9]{8}T[0-9]{6}Z)(?:\.archive|-([0-9a-f]{16})\.archive\.age)$`)

// scheduledName names an archive. A node can't read an encrypted one, so that name has a digest, with which it can still find damage.
func scheduledName(at session.Index, made time.Time, digest string) string {
	name := strings.TrimSuffix(archiveName(at), ".archive") + "-" + made.UTC().Format(scheduleTime)
	if digest == "" {
		return name + ".archive"
	}
	return name + "-" + digest + ".archive" + encryption.Suffix
}

// keptArchive is an archive in the directory, as its name describes it.
type keptArchive struct {
	name  string
	at    time.Time
	state session.Index // the state that it contains
	bytes int64

	damaged bool // its last verification has failed
}

// archives lists this cluster's archives, the newest first. The order is that of the log index, because clocks may be
// wrong.
func (s *Schedule) archives(ctx context.Context) ([]keptArchive, error) {
	all, err := s.allArchives(ctx)
	own := s.cfg.Cluster()
	return slices.DeleteFunc(all, func(a keptArchive) bool { return a.state.Cluster != own }), err
}

// allArchives lists the archives in the folder, also those of other clusters. In each cluster, the newest comes first.
func (s *Schedule) allArchives(ctx context.Context) ([]keptArchive, error) {
	return try(ctx, s.folder, folderTimeout, s.readFolder)
}

func (s *Schedule) readFolder() ([]keptArchive, error) {
	entries, err := os.ReadDir(s.folder.path)
	if err != nil {
		return nil, err
	}
	var kept []keptArchive
	for _, entry := range entries {
		parts := scheduledPattern.FindStringSubmatch(entry.Name())
		if parts == nil || !entry.Type().IsRegular() {
			continue
		}
		state, indexErr := session.ParseIndex(parts[1] + "." + parts[2])
		at, timeErr := time.Parse(scheduleTime, parts[3])
		info, infoErr := entry.Info()
		if indexErr == nil && timeErr == nil && infoErr == nil { // otherwise the name is invalid, or the file was deleted
			kept = append(kept, keptArchive{entry.Name(), at, state, info.Size(), s.knownDamaged(entry.Name())})
		}
	}
	slices.SortFunc(kept, func(a, b keptArchive) int {
		return cmp.Or(cmp.Compare(b.state.Index, a.state.Index), b.at.Compare(a.at))
	})
	return kept, nil
}

// nodeArchives is a member's response to a request for its archives. Never rename or remove a field, because the other
// nodes may run another release.
type nodeArchives struct {
	operator.ArchivingNode
	Archives []operator.StoredArchive `json:"archives"`
}

// report lists the archives in the directory and says how this node writes them.
func (s *Schedule) report(ctx context.Context) nodeArchives {
	if s == nil {
		return nodeArchives{}
	}
	failed := s.failures()
	r := nodeArchives{ArchivingNode: operator.ArchivingNode{
		Dir: s.folder.path, ScheduleSeconds: int64(s.cfg.Every / time.Second), Keep: s.cfg.Keep, Running: s.running.Load(), Failures: failed.attempts, Error: failed.reason,
	}}
	all, err := s.allArchives(ctx)
	if err != nil {
		r.Error = err.Error()
	}
	own := s.cfg.Cluster()
	for _, a := range all[:min(len(all), maxListedArchives)] {
		r.Archives = append(r.Archives, operator.StoredArchive{
			Name: a.name, At: a.at.Format(time.RFC3339), Bytes: a.bytes, Index: a.state.String(), Former: a.state.Cluster != own,
			Encrypted: strings.HasSuffix(a.name, encryption.Suffix), Damaged: a.damaged,
		})
	}
	return r
}

// Status describes the archives for the cluster's status. It is nil if this node has no directory for them.
func (s *Schedule) Status() *clusterstatus.Archive {
	if s == nil {
		return nil
	}
	a := &clusterstatus.Archive{
		Failures: s.fails.Load(), Failing: s.failing.Load() != nil, Running: s.running.Load(), ScheduleSeconds: int64(s.cfg.Every / time.Second),
	}
	if last := s.newest(); last != nil {
		a.At, a.Bytes, a.Damaged = last.at.UTC().Format(time.RFC3339), last.bytes, last.damaged
	}
	return a
}

// contents reads an archive of the directory to its end, and remembers whether it's damaged. The name comes from a request: it
// must be that of an archive, and os.Root keeps symbolic links from leading out of the directory.
func (s *Schedule) contents(ctx context.Context, name string) (operator.ArchiveContents, error) {
	if s == nil || !scheduledPattern.MatchString(name) {
		return operator.ArchiveContents{}, errNoArchive
	}
	select {
	case s.reads <- struct{}{}:
		defer func() { <-s.reads }()
	default:
		return operator.ArchiveContents{}, session.ErrOverloaded.With("%s is already reading %d backups: try again later", s.cfg.NodeID, maxArchiveReads)
	}
	file, err := try(ctx, s.folder, folderTimeout, func() (*archiveOnDisk, error) { return openRegular(s.folder.path, name) })
	switch {
	case os.IsNotExist(err):
		return operator.ArchiveContents{}, errNoArchive
	case err != nil:
		return operator.ArchiveContents{}, session.ErrNotFound.With("%s cannot read the backup: %v", s.cfg.NodeID, err)
	}
	defer s.folder.do(ctx, folderTimeout, file.Close) //nolint:errcheck // nothing was written
	in := bufio.NewReaderSize(folderFile{ctx: ctx, folder: s.folder, from: file}, 1<<20)
	return s.verify(ctx, name, in, file.size)
}

// Describe describes an archive from the results of format.ReadArchive and the size of its file.
func Describe(held *format.Contents, size int64, fault error) operator.ArchiveContents {
	contents := operator.ArchiveContents{
		Whole: fault == nil, Cluster: fmt.Sprintf("%016x", held.Header.Cluster), Index: held.Header.Index, At: held.Time().UTC().Format(time.RFC3339Nano),
		Sessions: held.Sessions, Users: held.Users, Anonymous: held.Anonymous, Items: held.Items, Events: held.Events,
		Audits: held.Audits, Documents: held.Documents, Bytes: size, RawBytes: held.RawBytes, SHA256: hex.EncodeToString(held.Checksum),
	}
	if fault != nil {
		contents.Fault = fault.Error()
	}
	return contents
}

var errNoArchive = session.ErrNotFound.With("the node has no backup with this name: it may have been deleted because a newer one was written")

// archiveOnDisk is an open file and its size.
type archiveOnDisk struct {
	*os.File
	size int64
}

// openRegular opens a regular file in a directory.
func openRegular(dir, name string) (*archiveOnDisk, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, err
	}
	defer root.Close()
	stat, err := root.Lstat(name)
	if err != nil {
		return nil, err
	}
	if !stat.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", name)
	}
	file, err := root.Open(name)
	return &archiveOnDisk{file, stat.Size()}, err
}
