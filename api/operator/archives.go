package operator

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/session"
)

// Archives saves and restores backups. Errors meant for clients are *session.Error values.
type Archives interface {
	// Save makes an archive that holds every write acknowledged before the call. An archive of many gigabytes takes
	// minutes. Only ctx limits the time. The caller closes the archive.
	Save(ctx context.Context) (Archive, error)
	// Restore reads an archive to its end and applies it only if it is complete. Only ctx limits the time. If ctx ends
	// too early, repeat the call with the same archive to continue the restore.
	Restore(ctx context.Context, archive io.Reader, want session.Restore) (session.RestoreOutcome, error)
}

// RestoreResponse is the response of PUT /cluster/snapshot. The counts are those of session.RestoreOutcome.
type RestoreResponse struct {
	session.RestoreCounts
	Sessions *session.RestoreCounts `json:"sessions,omitempty"`
	Unowned  uint64                 `json:"skipped_unowned,omitempty"`
	Events   uint64                 `json:"skipped_events,omitempty"`
	Keys     []session.RestoredKey  `json:"keys,omitempty"`
	Index    uint64                 `json:"index"`
	Cluster  string                 `json:"cluster"` // 16 hex digits
	TookMS   int64                  `json:"took_ms"`
	Repeated bool                   `json:"repeated,omitempty"`
}

// Archive is a backup of the cluster's table.
type Archive struct {
	io.ReadCloser
	Size  int64  // bytes
	Name  string // suggested file name
	Index session.Index
}

// transferIdle is the time without progress after which a download or an upload is aborted.
const transferIdle = 30 * time.Second

// transferChunk is the number of bytes that a download sends before it extends the write deadline.
const transferChunk = 256 << 10

var errNoArchives = session.ErrNotFound.With("this server is not configured for backups")

// SaveSnapshot serves GET /cluster/snapshot.
func (s *Server) SaveSnapshot(c *request.Call) error {
	if s.Archives == nil {
		return errNoArchives
	}
	return sendArchive(c, s.Archives.Save)
}

// sendArchive sends the archive that a function opens.
func sendArchive(c *request.Call, open func(context.Context) (Archive, error)) error {
	c.Streamed = true
	if c.Request.Method == http.MethodHead { // do not make an archive only to report its size
		c.SetHeader(request.HeaderContentType, "application/octet-stream")
		c.WriteHeader(http.StatusOK)
		return nil
	}
	ctx, cancel := c.ContextUntilDrain()
	defer cancel()
	control := http.NewResponseController(c)
	if err := control.SetWriteDeadline(time.Time{}); err != nil {
		return err
	}
	archive, err := open(ctx)
	if err != nil {
		return err
	}
	defer archive.Close()
	c.Index = archive.Index
	c.SetHeader(request.HeaderContentType, "application/octet-stream")
	c.SetHeader("Content-Disposition", `attachment; filename="`+archive.Name+`"`)
	c.SetHeader(request.HeaderContentLen, strconv.Itoa(int(archive.Size)))
	c.WriteHeader(http.StatusOK)
	piece := make([]byte, transferChunk)
	for left := archive.Size; ctx.Err() == nil; {
		n, err := archive.Read(piece)
		if n > 0 {
			if control.SetWriteDeadline(time.Now().Add(transferIdle)) != nil {
				break
			}
			if _, err := c.Write(piece[:n]); err != nil {
				break
			}
		}
		// The client may hang up after the last byte, before another read could report the end.
		if left -= int64(n); errors.Is(err, io.EOF) || left == 0 && err == nil {
			return nil
		}
		if err != nil {
			c.Log().Error("reading a backup failed during its download", "error", err, "request_id", c.ID)
			break
		}
	}
	// Abort the connection. The client received fewer bytes than Content-Length announced, so it knows that the archive
	// is incomplete.
	panic(http.ErrAbortHandler)
}

// RestoreSnapshot serves PUT /cluster/snapshot. Once the archive is uploaded, the restore continues even if the client
// disconnects, because a partial restore is useless. It stops if the caller's key is revoked.
func (s *Server) RestoreSnapshot(c *request.Call) error {
	if s.Archives == nil {
		return errNoArchives
	}
	sessions, there, err := c.Query("sessions")
	switch {
	case err != nil:
		return err
	case there && sessions != "all" && sessions != "none" && sessions != "revert":
		return session.ErrInvalidRequest.With("the parameter sessions must be all, none, or revert")
	case c.Request.Header[request.HeaderContentCode] != nil:
		return session.ErrUnsupportedMediaType.With("the backup must not have a Content-Encoding")
	}
	keys, withKeys, err := c.Query("keys")
	if err != nil {
		return err
	}
	if withKeys && keys != "all" {
		return session.ErrInvalidRequest.With("the parameter keys must be all, or be left out")
	}
	c.Streamed = true
	control := http.NewResponseController(c)
	if err := control.SetWriteDeadline(time.Time{}); err != nil {
		return err
	}
	ctx, cancel := c.DetachedContext()
	defer cancel()
	want := session.Restore{Sessions: sessions, Keys: withKeys, FileKeys: map[session.KeyHash]string{}}
	for _, k := range s.Keys.File() {
		want.FileKeys[k.Hash()] = k.Name
	}
	done, err := s.Archives.Restore(ctx, &upload{body: c.Request.Body, control: control}, want)
	if deadline := control.SetWriteDeadline(time.Now().Add(transferIdle)); err == nil {
		err = deadline
	}
	if err != nil {
		return err
	}
	c.Index = done.Index
	response := RestoreResponse{
		RestoreCounts: done.RestoreCounts, Unowned: done.Unowned, Index: done.Index.Index, Repeated: done.Repeated,
		Events: done.Events, Keys: done.Keys,
		Cluster: fmt.Sprintf("%016x", done.Index.Cluster), TookMS: time.Since(c.Started).Milliseconds(),
	}
	if done.Apart {
		response.Sessions = &done.Sessions
	}
	return c.RespondJSON(http.StatusOK, response)
}

// upload is a request body of unlimited size. Reading fails if the body makes no progress for transferIdle.
type upload struct {
	body    io.Reader
	control *http.ResponseController
}

// Read implements io.Reader. It reports an interrupted upload as an invalid request.
func (u *upload) Read(p []byte) (int, error) {
	if err := u.control.SetReadDeadline(time.Now().Add(transferIdle)); err != nil {
		return 0, err
	}
	n, err := u.body.Read(p)
	switch {
	case errors.Is(err, io.EOF):
		// Remove the deadline, so that it does not apply to the next request on this connection.
		if err := u.control.SetReadDeadline(time.Time{}); err != nil {
			return n, err
		}
	case err != nil:
		err = session.ErrInvalidRequest.With("the upload ended early or stalled for 30 s; nothing was changed")
	}
	return n, err
}
