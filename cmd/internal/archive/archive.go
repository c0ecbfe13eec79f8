package archive

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/holdfastdb/holdfast/api"
	"github.com/holdfastdb/holdfast/cmd/internal/backup"
	"github.com/holdfastdb/holdfast/cmd/internal/output"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/snapshot"
)

// Info describes an archive file. It is the JSON output of `holdfast snapshot inspect`.
type Info struct {
	File string `json:"file"`
	api.ArchiveContents
	Kind          string    `json:"kind"`
	FormatVersion int       `json:"format_version"`
	Term          uint64    `json:"term"`
	Time          time.Time `json:"time"` // the same time as ArchiveContents.At
	NotBefores    uint64    `json:"not_befores"`
	EndedLogins   uint64    `json:"ended_logins"`
	StateHash     string    `json:"state_hash"`
}

// Inspect reads and verifies a whole archive. For a damaged archive it returns both a description and an error that says
// why the archive cannot be restored. If the file is not an archive, the description is nil.
func Inspect(ctx context.Context, stderr io.Writer, path string) (*Info, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	stat, err := file.Stat()
	if err != nil {
		return nil, err
	}
	bar := output.NewByteBar(stderr, "read", stat.Size())
	defer bar.Close()
	info, err := describe(ctx, path, io.TeeReader(bufio.NewReaderSize(file, 1<<20), bar), stat.Size())
	if err != nil {
		err = fmt.Errorf("%s: %w", output.Printable(path), err)
	}
	return info, err
}

// describe reads and verifies a whole archive of the given size. It returns the same as Inspect.
func describe(ctx context.Context, path string, archive io.Reader, size int64) (*Info, error) {
	held, fault := format.ReadArchive(ctx, archive, nil)
	info := &Info{
		File: path, ArchiveContents: backup.Describe(&held, size, fault),
		Kind: held.Header.Kind.String(), FormatVersion: snapshot.Version, Term: held.Header.Term, Time: held.Time(),
		NotBefores: held.NotBefores, EndedLogins: held.EndedLogins, StateHash: fmt.Sprintf("%016x", held.Header.Hash),
	}
	if fault != nil && (errors.Is(fault, snapshot.ErrForeign) || ctx.Err() != nil) {
		info = nil
	}
	return info, fault
}

func (v *Info) Print(w io.Writer) {
	state := "whole"
	if !v.Whole {
		state = "NOT whole: what follows is what was read before the fault, and is not to be believed"
	}
	output.WriteTable(w, []any{"archive", ""}, [][]any{
		{"file", v.File},
		{"state", state},
		{"kind", fmt.Sprintf("%s, format version %d", v.Kind, v.FormatVersion)},
		{"cluster", v.Cluster},
		{"index", fmt.Sprintf("%d, term %d", v.Index, v.Term)},
		{"last write", v.Time.Format(time.RFC3339)},
		{"sessions", fmt.Sprintf("%d of %d users, %d of them anonymous", v.Sessions, v.Users, v.Anonymous)},
		{"remembered", fmt.Sprintf("%d log outs everywhere, %d logins that a provider has ended", v.NotBefores, v.EndedLogins)},
		{"events", fmt.Sprint(v.Events)},
		{"items", fmt.Sprint(v.Items)},
		{"audit trail", fmt.Sprintf("%d entries", v.Audits)},
		{"size", fmt.Sprintf("%d bytes, %d unpacked", v.Bytes, v.RawBytes)},
		{"sha256", v.SHA256},
	})
}
