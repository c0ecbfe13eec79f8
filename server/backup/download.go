package backup

import (
	"context"
	"errors"
	"io"
	"os"

	"github.com/holdfastdb/holdfast/api/operator"
	"github.com/holdfastdb/holdfast/server/peers"
	"github.com/holdfastdb/holdfast/session"
)

// partBytes is how much of an archive a member sends at once. In base64, it fits into cluster.MaxQueryBytes.
const partBytes = 512 << 10

// partRequest and filePart are the question and the response of peers.ArchivePart.
type partRequest struct {
	Name   string `json:"name"`
	Offset int64  `json:"offset"`
}

type filePart struct {
	Size int64  `json:"size"` // of the whole file
	Data []byte `json:"data"`
}

var errKnownDamaged = errors.New("it's damaged, so choose another one")

// readPart reads a part of an archive in the directory.
func (s *Schedule) readPart(ctx context.Context, r partRequest) (filePart, error) {
	if s == nil || !scheduledPattern.MatchString(r.Name) {
		return filePart{}, errNoArchive
	}
	part, err := try(ctx, s.folder, folderTimeout, func() (filePart, error) {
		file, err := openRegular(s.folder.path, r.Name)
		if err != nil {
			return filePart{}, err
		}
		defer file.Close()
		if r.Offset == 0 && s.knownDamaged(r.Name) {
			return filePart{}, errKnownDamaged
		}
		data, err := io.ReadAll(io.NewSectionReader(file, r.Offset, partBytes))
		return filePart{file.size, data}, err
	})
	switch {
	case os.IsNotExist(err):
		return part, errNoArchive
	case err != nil:
		return part, session.ErrNotFound.With("%s cannot read the backup: %v", s.cfg.NodeID, err)
	}
	return part, nil
}

// Open implements operator.StoredArchives.
func (a Stored) Open(ctx context.Context, member, name string) (operator.Archive, error) {
	file := &remoteFile{ask: func(offset int64) (filePart, error) {
		ctx, cancel := context.WithTimeout(ctx, folderTimeout+listTimeout)
		defer cancel()
		part, err := peers.Ask[filePart](ctx, a.Cluster, member, peers.ArchivePart, partRequest{name, offset})
		return part, peers.ForClient(err, session.ErrNotFound.With("%s does not respond: start it to read its backups", member))
	}}
	var err error
	if file.part, err = file.ask(0); err != nil {
		return operator.Archive{}, err
	}
	return operator.Archive{ReadCloser: io.NopCloser(file), Size: file.part.Size, Name: name}, nil
}

// remoteFile reads a member's file part by part.
type remoteFile struct {
	ask    func(offset int64) (filePart, error)
	part   filePart // with the bytes that weren't read yet
	offset int64
}

func (f *remoteFile) Read(into []byte) (n int, err error) {
	if f.offset >= f.part.Size {
		return 0, io.EOF
	}
	if len(f.part.Data) == 0 {
		next, err := f.ask(f.offset)
		if err != nil {
			return 0, err
		}
		if next.Size != f.part.Size || len(next.Data) == 0 {
			return 0, errors.New("the file has changed")
		}
		f.part = next
	}
	n = copy(into, f.part.Data)
	f.part.Data, f.offset = f.part.Data[n:], f.offset+int64(n)
	return n, nil
}
