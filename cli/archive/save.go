package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"

	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/server/backup"
	"github.com/holdfastdb/holdfast/server/datadir"
	"github.com/holdfastdb/holdfast/snapshot/encryption"
	"github.com/holdfastdb/holdfast/storage/durable"
)

// checkTarget returns an error if an archive must not be saved at this path. The finished archive replaces the file of
// that name, so a device, a pipe or a link would be lost.
func checkTarget(path string, overwrite bool) error {
	there, err := os.Lstat(path)
	switch {
	case err != nil: // usually there is no such file; any other problem is reported when the file is created
		return nil
	case !there.Mode().IsRegular():
		return fmt.Errorf("%s is not a regular file, and the backup would replace it: choose another name, or - for standard output", output.Printable(path))
	case !overwrite:
		return fmt.Errorf("%s already exists: choose another name, or add --overwrite", output.Printable(path))
	}
	return nil
}

// Save downloads an archive, and encrypts it if there are recipients. The file gets its final name only after it has been read back without an error.
func Save(ctx context.Context, stderr io.Writer, r *remote.Remote, from Source, path string, overwrite bool, to encryption.Recipients) (*Info, error) {
	if err := checkTarget(path, overwrite); err != nil {
		return nil, err
	}
	// The temporary name is unique, so that two processes that save to the same path do not write to the same file.
	// The file is created first, because doctor counts every download as a backup.
	part, err := os.CreateTemp(filepath.Dir(path), filepath.Base(path)+".*"+datadir.PartSuffix) // mode 0600
	if err != nil {
		return nil, err
	}
	_ = durable.InheritOwner(part) // network drives may reject this, and the archive is good nevertheless
	response, addr, err := r.Download(ctx, from.path())
	if err != nil {
		return nil, errors.Join(err, part.Close(), os.Remove(part.Name()))
	}
	defer response.Body.Close()
	info, digest, err := from.receive(ctx, stderr, part, response, to)
	from.reportDamage(ctx, r, err)
	if err = errors.Join(err, durable.Close(part)); err != nil {
		return nil, errors.Join(fmt.Errorf("%s: the download is incomplete: %w", addr, err), os.Remove(part.Name()))
	}
	if err := readBack(part.Name(), digest); err != nil {
		return nil, errors.Join(fmt.Errorf("the backup was damaged on its way to the disk: %w", err), os.Remove(part.Name()))
	}
	info.File = path
	if err := os.Rename(part.Name(), path); err != nil {
		return nil, errors.Join(err, datadir.RemoveIfThere(part.Name()))
	}
	if err := durable.SyncDir(filepath.Dir(path)); err != nil {
		fmt.Fprintf(stderr, "warning: the backup is complete, but a power cut may undo its creation: %v\n", err)
	}
	return info, nil
}

// receive verifies a download on its way to w.
func (s Source) receive(ctx context.Context, stderr, w io.Writer, response *http.Response, to encryption.Recipients) (info *Info, digest string, err error) {
	bar := output.NewByteBar(stderr, "save", response.ContentLength)
	defer bar.Close()
	if s.stored.Encrypted { // only the digest in its name can be checked
		contents, digest, err := backup.DescribeEncrypted(s.stored.Name, io.TeeReader(response.Body, io.MultiWriter(w, bar)), response.ContentLength)
		if err != nil {
			return nil, "", err
		}
		return &Info{File: "-", ArchiveContents: contents}, digest, nil
	}
	held, digest, err := backup.Encrypt(ctx, w, io.TeeReader(response.Body, bar), to)
	info = describe("-", &held, response.ContentLength, err)
	info.Encrypted = len(to) > 0
	return info, digest, err
}

func readBack(path, digest string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	return backup.CheckDigest(file, digest)
}

// Stream writes an archive to c.Out and verifies it on the way. After an error, c.Out has a part of an archive, which must not
// be kept.
func Stream(ctx context.Context, c output.Console, r *remote.Remote, from Source, to encryption.Recipients) (*Info, error) {
	if output.IsTerminal(c.Out) {
		return nil, errors.New("a backup cannot be shown on a terminal: name a file instead of -, or redirect the output")
	}
	response, addr, err := r.Download(ctx, from.path())
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	info, _, err := from.receive(ctx, c.Err, c.Out, response, to)
	from.reportDamage(ctx, r, err)
	if err == nil {
		err = syncFile(c.Out)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: the backup is not complete, do not keep it: %w", addr, err)
	}
	return info, nil
}

// syncFile syncs w if it is a regular file. A network drive may not report before that that it is full.
func syncFile(w io.Writer) error {
	file, ok := output.FileOf(w)
	if !ok {
		return nil
	}
	stat, err := file.Stat()
	if err != nil || !stat.Mode().IsRegular() {
		return err
	}
	return file.Sync()
}
