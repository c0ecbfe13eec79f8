package devcluster

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/child"
	"github.com/holdfastdb/holdfast/internal/lifecycle"
	"github.com/holdfastdb/holdfast/internal/settings"
)

// server is one server process. If it dies, `holdfast dev` starts it again.
type server struct {
	cluster          *localCluster
	id               string
	httpAddr         string
	program          string
	args             []string
	logPath, pidPath string
	wasReady         atomic.Bool                   // set once the server has been ready; a server that dies before that is not restarted
	process          atomic.Pointer[child.Process] // the latest one; nil before the first start
	pause            atomic.Int64                  // nanoseconds until the next start if chaos killed the process, otherwise 0
}

func newServer(c *localCluster, program string, i int) *server {
	id := fmt.Sprintf("n%d", i+1)
	n := &server{
		cluster: c, id: id, program: program, httpAddr: loopback(c.port(DefaultPort, i)),
		logPath: filepath.Join(c.files.Dir, id+".log"), pidPath: filepath.Join(c.files.Dir, id+".pid"),
	}
	n.args = []string{
		"server", "--node-id", id, "--data-dir", filepath.Join(c.files.Dir, id),
		"--http-addr", n.httpAddr, "--redis-addr", loopback(c.port(devRedisPort, i)), "--console-addr", loopback(c.port(devConsolePort, i)),
		"--cluster-addr", loopback(c.port(devClusterPort, i)),
		"--gossip-addr", loopback(c.port(devGossipPort, i)),
		"--join", strings.Join(c.addrs(devGossipPort), ","), "--bootstrap-expect", strconv.Itoa(c.flags.Nodes),
		"--cluster-key-file", c.files.ClusterKey(), "--keys-file", c.files.Keys(),
		"--trusted-proxies", "127.0.0.1/32", "--insecure-cookies", "--drain-timeout", "3s",
		"--drain-wait", "0s", // no need to wait for a load balancer, because all nodes stop at once
		"--webhook-allow", "127.0.0.0/8", // receivers in development run on this machine
		"--snapshot-dir", filepath.Join(c.files.Dir, "archives", id), "--snapshot-schedule", "1h",
	}
	if !c.flags.hasServerFlag("--writable-keys") { // the tour and the guides write these fields with a token alone
		n.args = append(n.args, "--writable-keys", "cart,coupon,theme")
	}
	if !c.flags.hasIssuer() {
		n.args = append(n.args, "--jwt-issuer", Issuer, "--jwt-audience", Audience, "--jwt-jwks-file", c.files.Jwks())
	}
	if c.flags.ForwardAuth {
		n.args = append(n.args, c.forwardAuthFlags()...)
	}
	if len(c.flags.ProtectedKeys) > 0 {
		n.args = append(n.args, "--protected-keys", strings.Join(c.flags.ProtectedKeys, ","))
	}
	for _, arg := range c.flags.ServerFlags {
		n.args = append(n.args, strings.ReplaceAll(arg, "{node}", id))
	}
	return n
}

// ownFlags are the flags that connect the servers with each other and with the balancers. Users cannot change them.
var ownFlags = []string{
	"--node-id", "--data-dir", "--http-addr", "--redis-addr", "--redis-advertise-addr", "--console-addr", "--cluster-addr", "--advertise-addr", "--gossip-addr",
	"--join", "--bootstrap-expect", "--cluster-key-file", "--keys-file",
}

// CheckServerFlags returns an error if these arguments are not flags that a user may set for the servers. The servers check
// the rest.
func CheckServerFlags(args []string) error {
	if len(args) > 0 && !strings.HasPrefix(args[0], "--") {
		return fmt.Errorf("unexpected argument %q: only flags for the nodes may follow --", args[0])
	}
	for _, arg := range args {
		if name, _, _ := strings.Cut(arg, "="); slices.Contains(ownFlags, name) {
			return fmt.Errorf("%s cannot be changed: holdfast dev sets it for each server; --port moves all ports", name)
		}
	}
	return nil
}

// hasIssuer reports whether the servers accept the logins of another provider. They reject those of Files.Login then,
// because user ids have no prefix only with a single issuer.
func (d *Options) hasIssuer() bool {
	return d.ForwardAuth || d.hasServerFlag("--jwt-issuer") || d.hasServerFlag("--auth-oidc-issuer")
}

func (d *Options) hasServerFlag(name string) bool {
	return slices.ContainsFunc(d.ServerFlags, func(arg string) bool { return arg == name || strings.HasPrefix(arg, name+"=") })
}

// supervise keeps the server running until ctx ends. It returns an error if the server ends before it was ever ready.
func (n *server) supervise(ctx context.Context) error {
	log, err := os.OpenFile(n.logPath, os.O_CREATE|os.O_WRONLY|os.O_TRUNC|os.O_APPEND, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	for {
		state, err := n.runOnce(ctx, log)
		if ctx.Err() != nil {
			return nil
		}
		if err == nil {
			err = errors.New(state.String())
		}
		if !n.wasReady.Load() {
			return fmt.Errorf("%s ended before it was ready (%w)\n%s", n.id, err, n.lastLogLines())
		}
		wait, wanted := n.restartPause()
		if !wanted {
			n.cluster.term.say("%s died (%v); it restarts in %s", n.id, err, wait)
		}
		if state != nil && state.Exited() { // the server was not killed by a signal, so its log says why it ended
			n.cluster.term.say("%s", n.lastLogLines())
		}
		if !lifecycle.Pause(ctx, wait) {
			return nil
		}
		if !wanted {
			n.cluster.term.say("%s starts again", n.id)
		}
	}
}

// runOnce starts the server and waits until it ends. When ctx ends, runOnce sends SIGTERM to the server, and SIGKILL if it
// still runs after devStopTime.
func (n *server) runOnce(ctx context.Context, log *os.File) (*os.ProcessState, error) {
	cmd := exec.Command(n.program, n.args...)
	cmd.Stdout, cmd.Stderr = log, log
	// The HOLDFAST_ variables are meant for `holdfast dev`, and would change the settings of its servers.
	cmd.Env = slices.DeleteFunc(os.Environ(), func(variable string) bool { return strings.HasPrefix(variable, settings.EnvPrefix) })
	process, err := child.Start(cmd)
	if err != nil {
		return nil, err
	}
	n.process.Store(process)
	if err := os.WriteFile(n.pidPath, fmt.Appendln(nil, process.PID()), 0o600); err != nil {
		n.cluster.term.say("%s: %v", n.id, err)
	}
	defer os.Remove(n.pidPath)
	select {
	case <-process.Done():
		return process.State(), nil
	case <-ctx.Done():
	}
	stopping, cancel := context.WithTimeout(context.WithoutCancel(ctx), devStopTime)
	defer cancel()
	if err := process.Terminate(stopping); errors.Is(err, context.DeadlineExceeded) {
		n.cluster.term.say("%s did not stop within %s and was killed", n.id, devStopTime)
	}
	return nil, ctx.Err()
}

// kill sends SIGKILL to the server and waits until it has ended. It reports whether the server was running. After the given
// pause, supervise starts the server again.
func (n *server) kill(pause time.Duration) bool {
	process := n.process.Load()
	n.pause.Store(int64(pause))
	if process == nil || process.Signal(os.Kill) != nil { // it has ended already
		n.pause.Store(0)
		return false
	}
	<-process.Done()
	return true
}

// restartPause returns how long to wait before the server is started again, and whether chaos killed it.
func (n *server) restartPause() (wait time.Duration, wanted bool) {
	wait = time.Duration(n.pause.Swap(0))
	return cmp.Or(wait, devRestartPause), wait != 0
}

func (n *server) ready(ctx context.Context) bool { return RespondsOK(ctx, n.httpAddr, "/readyz") }
func (n *server) leads(ctx context.Context) bool { return RespondsOK(ctx, n.httpAddr, "/leaderz") }

// checkDisk returns an error if the server rejects logins because its disk is nearly full.
func (n *server) checkDisk(ctx context.Context) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+n.httpAddr+"/readyz?verbose", nil)
	if err != nil {
		return err
	}
	response, err := remote.AskClient.Do(request)
	if err != nil {
		return nil // it isn't listening yet
	}
	defer response.Body.Close()
	var page struct {
		Checks []struct{ Name, Detail string }
	}
	_ = json.NewDecoder(response.Body).Decode(&page) // without checks, nothing is known about the disk
	for _, check := range page.Checks {
		if check.Name == "disk" && check.Detail != "" {
			return errors.New(check.Detail)
		}
	}
	return nil
}

// RespondsOK reports whether the health page at the given path responds with 200 within a second.
func RespondsOK(ctx context.Context, addr, path string) bool {
	return respondsOK(ctx, remote.AskClient, addr, path)
}

func respondsOK(ctx context.Context, client *http.Client, addr, path string) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+path, nil)
	if err != nil {
		return false
	}
	response, err := client.Do(request)
	if err != nil {
		return false
	}
	_, _ = io.Copy(io.Discard, response.Body) // so that the connection can be used again
	response.Body.Close()
	return response.StatusCode == http.StatusOK
}

// lastLogLines returns the last lines of the server's log, each with the server's id in front.
func (n *server) lastLogLines() string {
	const lines, size = 5, 8 << 10
	file, err := os.Open(n.logPath)
	if err != nil {
		return n.id + "| " + err.Error()
	}
	defer file.Close()
	if stat, err := file.Stat(); err == nil && stat.Size() > size {
		_, _ = file.Seek(-size, 2)
	}
	raw := make([]byte, size)
	got, _ := file.Read(raw)
	tail := bytes.Split(bytes.TrimSpace(raw[:got]), []byte("\n"))
	tail = tail[max(0, len(tail)-lines):]
	for i, line := range tail {
		tail[i] = append([]byte(n.id+"| "), line...)
	}
	return string(bytes.Join(tail, []byte("\n")))
}
