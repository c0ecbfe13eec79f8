package backup

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/session"
)

func TestContents_ReadsWholeArchive(t *testing.T) {
	outside, dir := t.TempDir(), filepath.Join(t.TempDir(), "archives")
	must.Do(t, os.Mkdir(dir, 0o700))
	s, _ := newTestSchedule(dir, time.Hour, 3)
	must.Do(t, s.write(t.Context()))
	whole := namesIn(t, dir)[0]
	got, err := s.contents(t.Context(), whole)
	if err != nil || !got.Whole || got.Fault != "" || got.Bytes == 0 || len(got.SHA256) != 64 {
		t.Fatalf("%+v, %v", got, err)
	}

	raw := must.Get(os.ReadFile(filepath.Join(dir, whole)))(t)
	named := func(index uint64) string {
		return scheduledName(session.Index{Cluster: scheduleCluster, Index: index}, time.Unix(1_700_000_000, 0), "")
	}
	damaged, link, folder, secret := named(7), named(8), named(9), named(10)
	for _, err := range []error{
		os.WriteFile(filepath.Join(dir, damaged), raw[:len(raw)-1], 0o600),
		os.WriteFile(filepath.Join(outside, secret), raw, 0o600),
		os.Symlink(filepath.Join(outside, secret), filepath.Join(dir, link)),
		os.Mkdir(filepath.Join(dir, folder), 0o700),
		os.WriteFile(filepath.Join(dir, "notes.txt"), raw, 0o600),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	if got, err := s.contents(t.Context(), damaged); err != nil || got.Whole || got.Fault == "" {
		t.Errorf("a damaged archive: %+v, %v", got, err)
	}
	for _, name := range []string{
		"", ".", "..", "notes.txt", "../" + filepath.Base(outside) + "/" + secret, filepath.Join(outside, secret), secret, link, folder, whole + "\x00", "./" + whole,
	} {
		if _, err := s.contents(t.Context(), name); session.CodeOf(err) != session.CodeNotFound {
			t.Errorf("%q: %v", name, err)
		}
	}

	ctx, leave := context.WithCancel(t.Context())
	leave()
	if _, err := s.contents(ctx, whole); !errors.Is(err, context.Canceled) {
		t.Errorf("after the caller has left: %v", err)
	}
	for range maxArchiveReads {
		s.reads <- struct{}{}
	}
	if _, err := s.contents(t.Context(), whole); session.CodeOf(err) != session.CodeOverloaded {
		t.Errorf("too many at once: %v", err)
	}
}

func TestReport_MarksArchivesBeforeRestore(t *testing.T) {
	dir := t.TempDir()
	s, _ := newTestSchedule(dir, time.Hour, 3)
	for _, at := range []session.Index{{Cluster: 0xbeef, Index: 9}, {Cluster: scheduleCluster, Index: 1}} {
		must.Do(t, os.WriteFile(filepath.Join(dir, scheduledName(at, time.Unix(1_700_000_000, 0), "")), []byte("12"), 0o600))
	}
	r := s.report(t.Context())
	if len(r.Archives) != 2 || !r.Archives[0].Former || r.Archives[1].Former || r.Archives[1].Index != "000000000000feed.1" || r.Archives[1].Bytes != 2 {
		t.Errorf("%+v", r.Archives)
	}
	if own, err := s.archives(t.Context()); err != nil || len(own) != 1 {
		t.Errorf("%+v, %v", own, err)
	}
	s.folder.path = filepath.Join(dir, "gone")
	if r := s.report(t.Context()); !strings.Contains(r.Error, "gone") || r.Dir == "" {
		t.Errorf("%+v", r)
	}
}

func TestRemoteFile_ReadsAnArchiveOfSeveralParts(t *testing.T) {
	dir := t.TempDir()
	s, _ := newTestSchedule(dir, 0, 1)
	name, content := scheduledName(session.Index{Cluster: scheduleCluster, Index: 1}, time.Now(), ""), bytes.Repeat([]byte("0123456"), partBytes/3)
	must.Do(t, os.WriteFile(filepath.Join(dir, name), content, 0o600))
	file := &remoteFile{ask: func(offset int64) (filePart, error) { return s.readPart(t.Context(), partRequest{name, offset}) }}
	file.part = must.Get(file.ask(0))(t)
	if got := must.Get(io.ReadAll(file))(t); !bytes.Equal(got, content) {
		t.Errorf("%d of %d bytes, or others", len(got), len(content))
	}
	if _, err := s.readPart(t.Context(), partRequest{Name: "../" + name}); !errors.Is(err, session.ErrNotFound) {
		t.Errorf("a path outside the folder: %v", err)
	}
}
