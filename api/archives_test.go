package api

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfastdb/holdfast/session"
)

// memoryArchives implements Archives with a single archive in memory.
type memoryArchives struct {
	archive []byte
	fail    error
	broken  error         // if set, reading the saved archive ends with this error
	begun   chan struct{} // if set, each save or restore sends a value to it and waits until ctx ends

	mu       sync.Mutex
	closed   int
	restored []byte // archive of the last restore
	sessions string // "all", "none" or "", as passed to the last restore
}

func (s *memoryArchives) Restore(ctx context.Context, archive io.Reader, sessions string) (session.RestoreOutcome, error) {
	raw, err := io.ReadAll(archive)
	if err != nil {
		return session.RestoreOutcome{}, err
	}
	if s.begun != nil {
		s.begun <- struct{}{}
		<-ctx.Done()
		return session.RestoreOutcome{}, ctx.Err()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.restored, s.sessions = raw, sessions
	return session.RestoreOutcome{RestoreCounts: session.RestoreCounts{Restored: 3, Dead: 2, Unchanged: 1}, Index: session.Index{Cluster: 0x99, Index: 50}}, s.fail
}

func (s *memoryArchives) Save(ctx context.Context) (Archive, error) {
	if s.begun != nil {
		s.begun <- struct{}{}
		<-ctx.Done()
		return Archive{}, ctx.Err()
	}
	if s.fail != nil {
		return Archive{}, s.fail
	}
	var r io.Reader = bytes.NewReader(s.archive)
	if s.broken != nil {
		r = io.MultiReader(r, errReader{s.broken})
	}
	size := int64(len(s.archive))
	if s.broken != nil {
		size++
	}
	return Archive{
		ReadCloser: shelved{r, s}, Size: size, Name: "holdfast-1122334455667788-42.archive",
		Index: session.Index{Cluster: testCluster, Index: 42},
	}, nil
}

type errReader struct{ error }

func (r errReader) Read([]byte) (int, error) { return 0, r.error }

type shelved struct {
	io.Reader
	of *memoryArchives
}

func (s shelved) Close() error {
	s.of.mu.Lock()
	defer s.of.mu.Unlock()
	s.of.closed++
	return nil
}

func (s *memoryArchives) closes() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.closed
}

func TestAnOperatorDownloadsAnArchiveInTheConsole(t *testing.T) {
	s := &memoryArchives{archive: []byte("archive")}
	n := newNode(t, func(c *Config) { c.Archives = s })
	n.console(supportAlice).do("GET", "/cluster/snapshot/", "").wantCode(403, "forbidden")
	n.entries()
	ada := n.console(operatorAda)
	ada.do("HEAD", "/cluster/snapshot/", "").want(200)
	if got := ada.do("GET", "/cluster/snapshot/", "").want(200); got.body != "archive" {
		t.Errorf("the archive is %q", got.body)
	}
	if diff := cmp.Diff([]string{"(ada@example.com) snapshot.save"}, n.entries()); diff != "" {
		t.Errorf("the audit trail: %s", diff)
	}
	if log := n.log.String(); !strings.Contains(log, `"path":"/cluster/snapshot/","route":"/cluster/snapshot/","status":200`) {
		t.Errorf("the log does not have the download: %s", log)
	}
}

func TestAnArchiveIsSentWholeToAnOperatorAlone(t *testing.T) {
	s := &memoryArchives{archive: bytes.Repeat([]byte("archive "), 1<<17)}
	n := newNode(t, func(c *Config) { c.Archives = s })
	got := n.do("GET", "/cluster/snapshot", "", bearer(n.operator)).want(200)
	if got.body != string(s.archive) || got.header.Get("Content-Length") != "1048576" || got.header.Get("Holdfast-Index") != "1122334455667788.42" {
		t.Errorf("%d bytes, %v", len(got.body), got.header)
	}
	if got := got.header.Get("Content-Disposition"); got != `attachment; filename="holdfast-1122334455667788-42.archive"` {
		t.Error(got)
	}
	if head := n.do("HEAD", "/cluster/snapshot/", "", bearer(n.operator)).want(200); head.body != "" || s.closes() != 1 {
		t.Errorf("HEAD: %q, %d closed", head.body, s.closes())
	}
	s.fail = session.ErrOverloaded
	n.do("GET", "/cluster/snapshot/", "", bearer(n.operator)).wantCode(503, "overloaded")
	if s.closes() != 1 {
		t.Errorf("%d archives closed", s.closes())
	}
	none := newNode(t, nil)
	none.do("GET", "/cluster/snapshot/", "", bearer(none.operator)).wantCode(404, "not_found")
}

// doUnchecked sends a request without checking the answer against docs/openapi.yaml, because that check reads the whole
// answer first.
func (n *node) doUnchecked(ctx context.Context, method, path string, body io.Reader) (*http.Response, error) {
	request := must(http.NewRequestWithContext(ctx, method, "http://"+n.addr+path, body))
	request.Header.Set("Authorization", "Bearer "+n.operator)
	return n.client.Transport.(*contract).next.RoundTrip(request)
}

// begin sends such a request, and returns a channel for its error.
func (n *node) begin(ctx context.Context, method, path string) <-chan error {
	finished := make(chan error, 1)
	go func() {
		got, err := n.doUnchecked(ctx, method, path, nil)
		if err == nil {
			err = got.Body.Close()
		}
		finished <- err
	}()
	return finished
}

func TestAnArchiveThatBreaksOffDoesNotLookWhole(t *testing.T) {
	s := &memoryArchives{archive: make([]byte, 1<<20), broken: errors.New("the disk is gone")}
	n := newNode(t, func(c *Config) { c.Archives = s })
	got, err := n.doUnchecked(t.Context(), "GET", "/cluster/snapshot/", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer got.Body.Close()
	if _, err := io.ReadAll(got.Body); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("read with %v", err)
	}
	if s.closes() != 1 || !strings.Contains(n.log.String(), "the disk is gone") {
		t.Error("the archive was not closed, or nobody was told")
	}
}

func TestASaveEndsWhenItsClientGoesOrTheNodeDrains(t *testing.T) {
	for _, end := range []string{"client", "drain"} {
		s := &memoryArchives{begun: make(chan struct{})}
		n := newNode(t, func(c *Config) { c.Archives = s })
		ctx, cancel := context.WithCancel(t.Context())
		done := n.begin(ctx, "GET", "/cluster/snapshot/")
		<-s.begun
		if end == "client" {
			cancel()
		} else {
			n.server.Drain()
		}
		if err := <-done; (err != nil) != (end == "client") {
			t.Errorf("%s: %v", end, err)
		}
		cancel()
	}
}

func TestAnArchiveOfAnySizeIsRestoredForAnOperatorAlone(t *testing.T) {
	s := &memoryArchives{}
	n := newNode(t, func(c *Config) { c.Archives = s })
	archive := strings.Repeat("archive ", 1<<17) // larger than the limit for any other request body
	as := "Content-Type: application/octet-stream"
	got := n.do("PUT", "/cluster/snapshot?sessions=none", archive, as, bearer(n.operator)).want(200)
	if !strings.HasPrefix(got.body, `{"restored":3,"skipped_dead":2,"unchanged":1,"index":50,"cluster":"0000000000000099","took_ms":`) {
		t.Error(got.body)
	}
	if string(s.restored) != archive || s.sessions != "none" || got.header.Get("Holdfast-Index") != "0000000000000099.50" {
		t.Errorf("%d bytes, %q, %v", len(s.restored), s.sessions, got.header)
	}
	n.do("PUT", "/cluster/snapshot/", "short", as, bearer(n.operator)).want(200)
	if string(s.restored) != "short" || s.sessions != "" {
		t.Errorf("%q %q", s.restored, s.sessions)
	}
	s.restored = nil
	n.do("PUT", "/cluster/snapshot/", "x", as, bearer(n.service)).wantCode(403, "forbidden")
	n.do("PUT", "/cluster/snapshot/", "x", as).wantCode(401, "key_invalid")
	for _, query := range []string{"sessions=some", "sessions=", "sessions=all&sessions=none"} {
		n.do("PUT", "/cluster/snapshot/?"+query, "x", as, bearer(n.operator)).wantCode(400, "invalid_request")
	}
	n.do("PUT", "/cluster/snapshot/", "x", as, "Content-Encoding: gzip", bearer(n.operator)).wantCode(415, "unsupported_media_type")
	if s.restored != nil {
		t.Error("something was restored")
	}
	s.fail = session.ErrInvalidRequest.With("the backup is damaged")
	n.do("PUT", "/cluster/snapshot/", "x", as, bearer(n.operator)).wantCode(400, "invalid_request")
	none := newNode(t, nil)
	none.do("PUT", "/cluster/snapshot/", "x", as, bearer(none.operator)).wantCode(404, "not_found")
}

// An upload that makes progress may take longer than the timeouts of other requests allow.
func TestAnUploadOutlastsTheTimeoutsOfOtherRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &memoryArchives{}
		n := newNodeInMemory(t, func(c *Config) {
			c.Archives, c.readTimeout, c.writeTimeout, c.RequestTimeout = s, 50*time.Millisecond, 50*time.Millisecond, 50*time.Millisecond
		})
		r, w := io.Pipe()
		go func() {
			pace := time.NewTicker(60 * time.Millisecond)
			defer pace.Stop()
			for range 5 {
				<-pace.C
				_, _ = w.Write([]byte("piece "))
			}
			_ = w.Close()
		}()
		got, err := n.doUnchecked(t.Context(), "PUT", "/cluster/snapshot/", r)
		if err != nil {
			t.Fatal(err)
		}
		defer got.Body.Close()
		if got.StatusCode != 200 || string(s.restored) != strings.Repeat("piece ", 5) {
			t.Errorf("%d, %q", got.StatusCode, s.restored)
		}
	})
}

func TestAnUploadThatBreaksOffRestoresNothing(t *testing.T) {
	s := &memoryArchives{}
	n := newNode(t, func(c *Config) { c.Archives = s })
	r, w := io.Pipe()
	go func() {
		_, _ = w.Write(make([]byte, 1<<20))
		_ = w.CloseWithError(errors.New("the operator's machine is gone"))
	}()
	if got, err := n.doUnchecked(t.Context(), "PUT", "/cluster/snapshot/", r); err == nil {
		got.Body.Close()
		t.Error(got.Status)
	}
	n.do("GET", "/livez", "").want(200)
	if s.restored != nil {
		t.Error("it was restored")
	}
}

func TestARestoreGoesOnWithoutItsClientAndEndsWhenTheNodeDrains(t *testing.T) {
	s := &memoryArchives{begun: make(chan struct{})}
	n := newNode(t, func(c *Config) { c.Archives = s })
	ctx, cancel := context.WithCancel(t.Context())
	done := n.begin(ctx, "PUT", "/cluster/snapshot/")
	<-s.begun
	cancel()
	if <-done == nil {
		t.Error("an answer")
	}
	if n.server.metrics.inFlight.Load() != 1 {
		t.Error("the restore did not go on")
	}
	n.server.Drain() // end the request, because the clean-up waits for it
}
