package archive

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/holdfastdb/holdfast/api/operator"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/server/backup"
	"github.com/holdfastdb/holdfast/snapshot"
	"github.com/holdfastdb/holdfast/snapshot/encryption"
)

// Info describes an archive file. It is the JSON output of `holdfast snapshot inspect`.
type Info struct {
	File string `json:"file"`
	operator.ArchiveContents
	Kind          string    `json:"kind"`
	FormatVersion int       `json:"format_version"`
	Term          uint64    `json:"term"`
	Time          time.Time `json:"time"` // the same time as ArchiveContents.At
	NotBefores    uint64    `json:"not_befores"`
	EndedLogins   uint64    `json:"ended_logins"`
	StateHash     string    `json:"state_hash"`
	APIKeys       int       `json:"api_keys"` // valid ones

	held *format.Contents // nil if it's encrypted, so that only the file was checked
}

// Inspect reads and verifies a whole archive, from standard input if the path is "-". For a damaged archive it returns both a
// description and an error that says why the archive cannot be restored. If the file is not an archive, or the keys don't open it,
// the description is nil.
func Inspect(ctx context.Context, stderr io.Writer, path string, keys encryption.Identities) (*Info, error) {
	file, err := open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return inspect(ctx, stderr, path, file, keys)
}

func open(path string) (*os.File, error) {
	switch {
	case path != "-":
		return os.Open(path)
	case output.IsTerminal(os.Stdin):
		return nil, errors.New("- stands for standard input, which is a terminal: name a file, or pipe the backup in")
	}
	return os.Stdin, nil
}

func inspect(ctx context.Context, stderr io.Writer, path string, file *os.File, keys encryption.Identities) (info *Info, err error) {
	stat, err := file.Stat()
	if err != nil {
		return nil, err
	}
	bar := output.NewByteBar(stderr, "read", stat.Size())
	defer bar.Close()
	archive, encrypted, err := keys.Decrypt(io.TeeReader(file, bar))
	if err == nil {
		var size byteCount
		held, fault := format.ReadArchive(ctx, io.TeeReader(archive, &size), nil)
		if err = fault; fault == nil || !errors.Is(fault, snapshot.ErrForeign) && ctx.Err() == nil {
			if !encrypted {
				size = max(size, byteCount(stat.Size()))
			}
			info = describe(path, &held, int64(size), fault)
			info.Encrypted = encrypted
		}
	}
	if err != nil {
		err = fmt.Errorf("%s: %w", output.Printable(path), err)
	}
	return info, err
}

// byteCount is a writer that only counts.
type byteCount int64

func (n *byteCount) Write(p []byte) (int, error) {
	*n += byteCount(len(p))
	return len(p), nil
}

// describe describes an archive from the results of format.ReadArchive and its size without encryption.
func describe(path string, held *format.Contents, size int64, fault error) *Info {
	info := &Info{
		held: held, File: path, ArchiveContents: backup.Describe(held, size, fault),
		Kind: held.Header.Kind.String(), FormatVersion: snapshot.Version, Term: held.Header.Term, Time: held.Time(),
		NotBefores: held.NotBefores, EndedLogins: held.EndedLogins, StateHash: fmt.Sprintf("%016x", held.Header.Hash),
	}
	info.APIKeys = len(info.validKeys())
	return info
}

func (v *Info) Print(w io.Writer) {
	state := "whole"
	if !v.Whole {
		state = "INCOMPLETE: the following was read before the error, and is not reliable"
	}
	if v.Encrypted {
		state += ", encrypted"
	}
	if v.held == nil {
		output.WriteTable(w, []any{"backup", ""}, [][]any{{"file", v.File}, {"state", state}, {"written", v.At}, {"size", fmt.Sprintf("%d bytes", v.Bytes)}})
		return
	}
	keys := fmt.Sprint(v.APIKeys)
	if v.held.CheckKeys() != nil {
		keys = fmt.Sprintf("none, because its cluster hadn't reached feature level %d", format.LevelKeyBackups)
	}
	output.WriteTable(w, []any{"backup", ""}, [][]any{
		{"file", v.File},
		{"state", state},
		{"kind", fmt.Sprintf("%s, format version %d", v.Kind, v.FormatVersion)},
		{"cluster", v.Cluster},
		{"index", fmt.Sprintf("%d, term %d", v.Index, v.Term)},
		{"last write", v.Time.Format(time.RFC3339)},
		{"sessions", fmt.Sprintf("%d of %d users, %d of them anonymous", v.Sessions, v.Users, v.Anonymous)},
		{"remembered", fmt.Sprintf("%d from \"log out everywhere\", %d from a provider", v.NotBefores, v.EndedLogins)},
		{"events", fmt.Sprint(v.Events)},
		{"items", fmt.Sprint(v.Items)},
		{"API keys", keys},
		{"audit trail", fmt.Sprintf("%d entries", v.Audits)},
		{"size", fmt.Sprintf("%d bytes, %d unpacked", v.Bytes, v.RawBytes)},
		{"sha256", v.SHA256},
	})
}
