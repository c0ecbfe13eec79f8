package harness

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/internal/child"
)

// Node is one holdfast server of a Cluster. Changes of Args, Bin and Env apply from the next start.
type Node struct {
	ID string
	Site
	cluster *Cluster
	args    []string
	process atomic.Pointer[child.Process]
}

// LogFile returns the path of the node's log. A restarted node appends to the same file.
func (n *Node) LogFile() string { return filepath.Join(n.cluster.cfg.Dir, n.ID+".log") }

// Start starts the node or restarts it. Its output is appended to the log file.
func (n *Node) Start() error {
	log, err := os.OpenFile(n.LogFile(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close() // the child has a descriptor of its own
	line := slices.Concat(n.Within, []string{cmp.Or(n.Bin, n.cluster.cfg.Bin)}, n.args, n.Args)
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Stderr, cmd.Env = log, append(cmd.Environ(), n.Env...)
	process, err := n.cluster.children.Run(cmd)
	if err != nil {
		return err
	}
	n.process.Store(process)
	return nil
}

// Running reports whether the node's process is running.
func (n *Node) Running() bool {
	process := n.process.Load()
	return process != nil && !process.Ended()
}

// Kill ends the node with SIGKILL if it is running.
func (n *Node) Kill() {
	if n.Running() {
		n.Child().Kill()
	}
}

// Child returns the node's latest process, which may have ended.
func (n *Node) Child() *child.Process { return n.process.Load() }

// AwaitReady waits until /readyz responds with 200. If the process has ended, AwaitReady returns an error immediately.
func (n *Node) AwaitReady(ctx context.Context) error {
	return Poll(ctx, StartTimeout, func() error {
		if n.Child().Ended() {
			return Permanent{Err: fmt.Errorf("the process ended: %v", n.Child().State())}
		}
		return n.Responds(ctx, "/readyz")
	})
}

// Terminate makes the node drain and shut down. It returns an error if that fails or takes longer than ctx allows.
func (n *Node) Terminate(ctx context.Context) error {
	if err := n.Child().Terminate(ctx); err != nil {
		return fmt.Errorf("stop %s: %w", n.ID, err)
	}
	return nil
}

// Responds returns nil if the path responds with 200 without credentials, and otherwise the reason.
func (n *Node) Responds(ctx context.Context, path string) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	_, _, err := n.Request(ctx, http.MethodGet, path, "", "")
	return err
}

// Request sends a request and returns the header and the body of the response. A status of 300 or more is an error. The body of
// the request is JSON or empty.
func (n *Node) Request(ctx context.Context, method, path, authorization, body string) (http.Header, []byte, error) {
	request, err := http.NewRequestWithContext(ctx, method, "http://"+n.HTTPAddr+path, strings.NewReader(body))
	if err != nil {
		return nil, nil, err
	}
	request.Close = true // do not reuse the connection, because the node may restart before the next request
	if authorization != "" {
		request.Header.Set("Authorization", authorization)
	}
	if body != "" {
		request.Header.Set("Content-Type", "application/json")
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, nil, err
	}
	defer response.Body.Close()
	raw, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode >= 300 {
		err = fmt.Errorf("%s %s of %s: status %d: %.300s", method, path, n.ID, response.StatusCode, raw)
	}
	return response.Header, raw, err
}
