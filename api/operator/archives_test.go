package operator_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfastdb/holdfast/api"
	. "github.com/holdfastdb/holdfast/api/internal/apitest"
	"github.com/holdfastdb/holdfast/api/operator"
	"github.com/holdfastdb/holdfast/session"
)

// memoryArchives implements Archives with a single archive in memory.
type memoryArchives struct {
	archive []byte
	fail    error
	broken  error         // if set, reading the saved archive ends with this error
	atEnd   func()        // if set, it's called after the last byte of the saved archive, and reading fails once ctx ends
	begun   chan struct{} // if set, each save or restore sends a value to it and waits until ctx ends

	mu       sync.Mutex
	closed   int
	restored []byte // archive of the last restore
	want     session.Restore
}

func (s *memoryArchives) Restore(ctx context.Context, archive io.Reader, want session.Restore) (session.RestoreOutcome, error) {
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
	s.restored, s.want = raw, want
	return session.RestoreOutcome{RestoreCounts: session.RestoreCounts{Restored: 3, Dead: 2, Unchanged: 1}, Index: session.Index{Cluster: 0x99, Index: 50}}, s.fail
}

func (s *memoryArchives) Save(ctx context.Context) (operator.Archive, error) {
	if s.begun != nil {
		s.begun <- struct{}{}
		<-ctx.Done()
		return operator.Archive{}, ctx.Err()
	}
	if s.fail != nil {
		return operator.Archive{}, s.fail
	}
	var r io.Reader = bytes.NewReader(s.archive)
	if s.broken != nil {
		r = io.MultiReader(r, errReader(func() error { return s.broken }))
	}
	if s.atEnd != nil {
		r = io.MultiReader(r, errReader(func() error { s.atEnd(); <-ctx.Done(); return ctx.Err() }))
	}
	size := int64(len(s.archive))
	if s.broken != nil {
		size++
	}
	return operator.Archive{
		ReadCloser: shelved{r, s}, Size: size, Name: "holdfast-1122334455667788-42.archive",
		Index: session.Index{Cluster: TestCluster, Index: 42},
	}, nil
}

type errReader func() error

func (r errReader) Read([]byte) (int, error) { return 0, r() }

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

func TestSnapshot_DownloadInTheConsole(t *testing.T) {
	s := &memoryArchives{archive: []byte("archive")}
	n := NewNode(t, func(c *api.Config) { c.Archives = s })
	n.Console(SupportAlice).Do("GET", "/cluster/snapshot/", "").WantCode(403, "forbidden")
	n.Entries()
	ada := n.Console(OperatorAda)
	ada.Do("HEAD", "/cluster/snapshot/", "").Want(200)
	if got := ada.Do("GET", "/cluster/snapshot/", "").Want(200); got.Body != "archive" {
		t.Errorf("the archive is %q", got.Body)
	}
	if diff := cmp.Diff([]string{"(ada@example.com) snapshot.save"}, n.Entries()); diff != "" {
		t.Errorf("the audit trail: %s", diff)
	}
	if log := n.Log.String(); !strings.Contains(log, `"path":"/cluster/snapshot/","route":"/cluster/snapshot/","status":200`) {
		t.Errorf("the log does not have the download: %s", log)
	}
}

func TestSnapshot_OnlyForOperators(t *testing.T) {
	s := &memoryArchives{archive: bytes.Repeat([]byte("archive "), 1<<17)}
	n := NewNode(t, func(c *api.Config) { c.Archives = s })
	got := n.Do("GET", "/cluster/snapshot", "", Bearer(n.Operator)).Want(200)
	if got.Body != string(s.archive) || got.Header.Get("Content-Length") != "1048576" || got.Header.Get("Holdfast-Index") != "1122334455667788.42" {
		t.Errorf("%d bytes, %v", len(got.Body), got.Header)
	}
	if got := got.Header.Get("Content-Disposition"); got != `attachment; filename="holdfast-1122334455667788-42.archive"` {
		t.Error(got)
	}
	if head := n.Do("HEAD", "/cluster/snapshot/", "", Bearer(n.Operator)).Want(200); head.Body != "" || s.closes() != 1 {
		t.Errorf("HEAD: %q, %d closed", head.Body, s.closes())
	}
	s.fail = session.ErrOverloaded
	n.Do("GET", "/cluster/snapshot/", "", Bearer(n.Operator)).WantCode(503, "overloaded")
	if s.closes() != 1 {
		t.Errorf("%d archives closed", s.closes())
	}
	none := NewNode(t, nil)
	none.Do("GET", "/cluster/snapshot/", "", Bearer(none.Operator)).WantCode(404, "not_found")
}

func TestSnapshot_BrokenDownloadFails(t *testing.T) {
	s := &memoryArchives{archive: make([]byte, 1<<20), broken: errors.New("the disk is gone")}
	n := NewNode(t, func(c *api.Config) { c.Archives = s })
	got, err := n.DoUnchecked(t.Context(), "GET", "/cluster/snapshot/", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer got.Body.Close()
	if _, err := io.ReadAll(got.Body); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("read with %v", err)
	}
	if s.closes() != 1 || !strings.Contains(n.Log.String(), "the disk is gone") {
		t.Error("the archive was not closed, or nobody was told")
	}
	if got := n.Entries(); len(got) != 2 || !strings.HasSuffix(got[1], "outcome_unknown") {
		t.Errorf("the audit trail, from which doctor learns of backups: %q", got)
	}
}

// A client hangs up as soon as it has the last byte, which may be before the node has seen the end of the archive.
func TestSnapshot_CompleteDownloadIsNoFailure(t *testing.T) {
	s := &memoryArchives{archive: []byte("archive")}
	n := NewNode(t, func(c *api.Config) { c.Archives = s })
	s.atEnd = n.Server.Drain // it ends the same context
	n.Do("GET", "/cluster/snapshot/", "", Bearer(n.Operator)).Want(200)
	if got := n.Entries(); len(got) != 1 {
		t.Errorf("the audit trail: %q", got)
	}
}

func TestSnapshot_EndsWithClientOrDrain(t *testing.T) {
	s := &memoryArchives{}
	EachProtocol(t, func(c *api.Config) { c.Archives = s }, func(t *testing.T, n *Node) {
		s.begun = make(chan struct{})
		for _, status := range []string{"499", "503"} {
			ctx, cancel := context.WithCancel(t.Context())
			done := n.Begin(ctx, "GET", "/cluster/snapshot/")
			<-s.begun
			if status == "499" {
				cancel()
			} else {
				n.Server.Drain()
			}
			err := <-done
			synctest.Wait()
			if (err != nil) != (status == "499") || !strings.Contains(n.Log.String(), `"status":`+status) {
				t.Errorf("want %s, got %v and %s", status, err, n.Log.String())
			}
			cancel()
		}
	})
}

// stalledConn stops reading after its first bytes, like a suspended process.
type stalledConn struct {
	net.Conn
	left  int
	until <-chan struct{}
}

func (c *stalledConn) Read(p []byte) (int, error) {
	if c.left < 0 {
		<-c.until
	}
	n, err := c.Conn.Read(p)
	c.left -= n
	return n, err
}

func TestSnapshot_StalledClientIsDisconnected(t *testing.T) {
	EachProtocol(t, func(c *api.Config) { c.Archives = &memoryArchives{archive: make([]byte, 3<<20)} }, func(t *testing.T, n *Node) {
		n.Client.Transport.(*Contract).Next.(*http.Transport).DialContext = func(context.Context, string, string) (net.Conn, error) {
			return &stalledConn{Must(n.Connect()), 100_000, t.Context().Done()}, nil
		}
		defer Must(n.DoUnchecked(t.Context(), "GET", "/cluster/snapshot/", nil)).Body.Close()
		for _, open := range []float64{1, 1, 0} {
			Same(t, open, n.Gauge("holdfast_http_requests_in_flight"))
			time.Sleep(29 * time.Second)
		}
	})
}

func TestRestore_AnySizeOnlyForOperators(t *testing.T) {
	s := &memoryArchives{}
	n := NewNode(t, func(c *api.Config) { c.Archives = s })
	archive := strings.Repeat("archive ", 1<<17) // larger than the limit for any other request body
	as := "Content-Type: application/octet-stream"
	got := n.Do("PUT", "/cluster/snapshot?sessions=none", archive, as, Bearer(n.Operator)).Want(200)
	if !strings.HasPrefix(got.Body, `{"restored":3,"skipped_dead":2,"unchanged":1,"index":50,"cluster":"0000000000000099","took_ms":`) {
		t.Error(got.Body)
	}
	if string(s.restored) != archive || s.want.Sessions != "none" || s.want.Keys || got.Header.Get("Holdfast-Index") != "0000000000000099.50" {
		t.Errorf("%d bytes, %+v, %v", len(s.restored), s.want, got.Header)
	}
	n.Do("PUT", "/cluster/snapshot/", "short", as, Bearer(n.Operator)).Want(200)
	if string(s.restored) != "short" || s.want.Sessions != "" || s.want.Keys {
		t.Errorf("%q %+v", s.restored, s.want)
	}
	if n.Do("PUT", "/cluster/snapshot/?sessions=all&keys=all", "short", as, Bearer(n.Operator)).Want(200); !s.want.Keys {
		t.Errorf("%+v", s.want)
	}
	s.restored = nil
	n.Do("PUT", "/cluster/snapshot/", "x", as, Bearer(n.Service)).WantCode(403, "forbidden")
	n.Do("PUT", "/cluster/snapshot/", "x", as).WantCode(401, "key_invalid")
	for _, query := range []string{"sessions=some", "sessions=", "sessions=all&sessions=none", "sessions=all&keys=none", "sessions=all&keys="} {
		n.Do("PUT", "/cluster/snapshot/?"+query, "x", as, Bearer(n.Operator)).WantCode(400, "invalid_request")
	}
	n.Do("PUT", "/cluster/snapshot/", "x", as, "Content-Encoding: gzip", Bearer(n.Operator)).WantCode(415, "unsupported_media_type")
	if s.restored != nil {
		t.Error("something was restored")
	}
	s.fail = session.ErrInvalidRequest.With("the backup is damaged")
	n.Do("PUT", "/cluster/snapshot/", "x", as, Bearer(n.Operator)).WantCode(400, "invalid_request")
	none := NewNode(t, nil)
	none.Do("PUT", "/cluster/snapshot/", "x", as, Bearer(none.Operator)).WantCode(404, "not_found")
}

// An upload that makes progress may take longer than the timeouts of other requests allow.
func TestRestore_OutlastsRequestTimeouts(t *testing.T) {
	s := &memoryArchives{}
	EachProtocol(t, func(c *api.Config) {
		c.Archives, c.ReadTimeout, c.WriteTimeout, c.RequestTimeout = s, 50*time.Millisecond, 50*time.Millisecond, 50*time.Millisecond
	}, func(t *testing.T, n *Node) {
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
		got, err := n.DoUnchecked(t.Context(), "PUT", "/cluster/snapshot/", r)
		if err != nil {
			t.Fatal(err)
		}
		defer got.Body.Close()
		if got.StatusCode != 200 || string(s.restored) != strings.Repeat("piece ", 5) {
			t.Errorf("%d, %q", got.StatusCode, s.restored)
		}
	})
}

func TestRestore_BrokenUploadChangesNothing(t *testing.T) {
	s := &memoryArchives{}
	n := NewNode(t, func(c *api.Config) { c.Archives = s })
	r, w := io.Pipe()
	go func() {
		_, _ = w.Write(make([]byte, 1<<20))
		_ = w.CloseWithError(errors.New("the operator's machine is gone"))
	}()
	if got, err := n.DoUnchecked(t.Context(), "PUT", "/cluster/snapshot/", r); err == nil {
		got.Body.Close()
		t.Error(got.Status)
	}
	n.Do("GET", "/livez", "").Want(200)
	if s.restored != nil {
		t.Error("it was restored")
	}
}

func TestRestore_OutlastsClientButNotDrain(t *testing.T) {
	s := &memoryArchives{begun: make(chan struct{})}
	n := NewNode(t, func(c *api.Config) { c.Archives = s })
	ctx, cancel := context.WithCancel(t.Context())
	done := n.Begin(ctx, "PUT", "/cluster/snapshot/")
	<-s.begun
	cancel()
	if <-done == nil {
		t.Error("an answer")
	}
	if n.Gauge("holdfast_http_requests_in_flight") != 1 {
		t.Error("the restore did not go on")
	}
	n.Server.Drain() // end the request, because the clean-up waits for it
}
