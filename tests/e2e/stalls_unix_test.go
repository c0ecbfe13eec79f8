//go:build linux || darwin || freebsd

package e2e

import (
	"bufio"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
)

// stalls has a row for each outside party that a node can wait for. A function configures a node before its start, and returns
// the function that stalls the party once the cluster runs. DNS is tested in cluster/gossip and cluster/wire.
var stalls = map[string]func(t *testing.T, n *processNode) (stall func()){
	"log reader": func(t *testing.T, n *processNode) func() {
		n.Args = []string{"--access-log", "all"}
		pipe := pipeAt(t, n.LogFile())
		return func() { fill(pipe) }
	},
	"systemd": func(t *testing.T, n *processNode) func() {
		addr := &net.UnixAddr{Net: "unixgram", Name: testkit.SocketPath(t)}
		closeAtEnd(t, must.Get(net.ListenUnixgram(addr.Net, addr))(t))
		n.Env = []string{"NOTIFY_SOCKET=" + addr.Name, "WATCHDOG_USEC=1000000"}
		return func() {
			for written := 1; written > 0; { // one sender's buffer may fill up before the receiver's queue
				written = fill(closeAtEnd(t, must.Get(net.DialUnix(addr.Net, nil, addr))(t)))
			}
		}
	},
	"trace collector": func(t *testing.T, n *processNode) func() {
		url, awaitCall := silentServer(t)
		n.Args = []string{"--trace-endpoint", url, "--trace-ratio", "1"}
		n.Env = []string{"OTEL_BSP_SCHEDULE_DELAY=10"} // milliseconds until a span is sent
		return func() {
			n.create(`{}`)
			awaitCall()
		}
	},
	"identity provider": func(t *testing.T, n *processNode) func() {
		url, awaitCall := silentServer(t)
		n.Args = []string{"--jwt-issuer", url, "--jwt-audience", "shop"}
		return func() {
			encode := base64.RawURLEncoding.EncodeToString
			claims := fmt.Appendf(nil, `{"iss":%q,"aud":"shop","sub":"ada","iat":%d,"exp":%d}`, url, time.Now().Unix(), time.Now().Unix()+60)
			jwt := encode([]byte(`{"alg":"EdDSA","kid":"new"}`)) + "." + encode(claims) + "." + encode(make([]byte, 64))
			send(t, n.HTTPAddr, "POST /api/sessions/create/ HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer "+jwt+"\r\n\r\n")
			awaitCall()
		}
	},
	"webhook receiver": func(t *testing.T, n *processNode) func() {
		url, awaitCall := silentServer(t)
		n.Args = []string{"--webhook-allow", "127.0.0.0/8"}
		return func() {
			must.Do(t, n.cluster.CreateWebhook(t.Context(), n.Node, url, "session.created"))
			n.create(`{}`)
			awaitCall()
		}
	},
	"backup folder": func(t *testing.T, n *processNode) func() {
		n.Args = []string{"--snapshot-dir", t.TempDir(), "--snapshot-schedule", "1h"}
		return func() {
			n.stop()
			hang(t, filepath.Join(n.Dir, "archives-mount"), func() { n.start() }) // the first access to the folder reads this file
			n.awaitReady()
		}
	},
	"cluster key file": func(t *testing.T, n *processNode) func() {
		n.cluster.giveKeys(n, n.cluster.readClusterKeys(n.cluster.ClusterKeyFile())...)
		n.Args = []string{"--cluster-key-file", n.keyFile()}
		return func() { hang(t, n.keyFile(), func() { n.signal(syscall.SIGHUP) }) }
	},
	"cluster certificate": func(t *testing.T, n *processNode) func() {
		cert, _ := testkit.Certificate(t)
		n.Args = []string{"--cluster-ca", cert}
		return func() { hang(t, cert, func() { n.signal(syscall.SIGHUP) }) }
	},
	"clients": func(t *testing.T, n *processNode) func() {
		n.Args = []string{"--drain-timeout", "2s"}
		return func() {
			operator := " HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer " + n.cluster.Operator + "\r\n"
			for _, request := range []string{
				"GET /livez HT",
				"PUT /cluster/snapshot" + operator + "Content-Length: 1000\r\n\r\n",
				strings.Repeat("GET /cluster/snapshot"+operator+"\r\n", 3),
				"GET /api/sessions/current/events/ HTTP/1.1\r\nHost: localhost\r\nAuthorization: " + n.create(`{}`) + "\r\n\r\n",
				strings.Repeat("GET /openapi.json HTTP/1.1\r\nHost: localhost\r\n\r\n", 200),
			} {
				send(t, n.HTTPAddr, request)
			}
			subscriber := send(t, n.RedisAddr, "AUTH "+n.cluster.Redis+"\r\nHELLO 3\r\nSUBSCRIBE +switch-master\r\n")
			must.Do(t, subscriber.SetWriteDeadline(time.Now().Add(time.Second)))
			_, _ = io.WriteString(subscriber, strings.Repeat("PING "+strings.Repeat("x", 4000)+"\r\n", 8000)) // until the node stops reading
		}
	},
}

func TestStall_LeavesLoginsElectionsAndShutdownAlone(t *testing.T) {
	for name, prepare := range stalls {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newProcesses(t, harness.ClusterConfig{Size: 3, RedisNamespace: "app"})
			var begin []func()
			for _, n := range c.nodes {
				begin = append(begin, prepare(t, n))
				n.start()
			}
			for _, n := range c.nodes {
				n.awaitReady()
			}
			for _, stall := range begin {
				stall()
			}
			logIn := func(nodes []*processNode) {
				for _, n := range nodes {
					n.awaitReady()
					if got := n.ask("GET", "/api/sessions/current/", n.create(`{}`), "", "Holdfast-Consistency", "strong"); got.Status != http.StatusOK {
						t.Fatal(got)
					}
				}
			}
			logIn(c.nodes)
			must.Do(t, c.Transfer(t.Context(), c.leader().Node, ""))
			logIn(c.nodes)
			leader := c.leader()
			leader.Kill()
			rest := c.others(leader)
			logIn(rest)
			rest[0].signal(syscall.SIGTERM)
			if state := rest[0].awaitEnd(); !state.Success() {
				t.Errorf("after SIGTERM: %v", state)
			}
		})
	}
}

func TestLog_LastLinesFollowAStall(t *testing.T) {
	t.Parallel()
	c := newProcesses(t, harness.ClusterConfig{Size: 1, Args: []string{"--access-log", "all"}})
	n := c.nodes[0]
	pipe := pipeAt(t, n.LogFile())
	fill(pipe)
	n.start()
	n.awaitReady()
	for strings.Contains(n.ask("GET", "/metrics", "", "").Body, "\nholdfast_log_lines_dropped_total 0\n") {
		for range 1000 {
			n.ask("GET", strings.Repeat("/path", 100), "", "")
		}
	}
	n.signal(syscall.SIGTERM)
	must.Do(t, pipe.SetReadDeadline(time.Now().Add(waitTimeout)))
	lines := bufio.NewScanner(pipe)
	for _, want := range []string{`"msg":"dropped log lines`, `"msg":"stopped"`} {
		for !strings.Contains(lines.Text(), want) {
			if !lines.Scan() {
				t.Fatalf("the log lacks %s: %v", want, lines.Err())
			}
		}
	}
}

func closeAtEnd[T io.Closer](t *testing.T, c T) T {
	t.Cleanup(func() { c.Close() })
	return c
}

// send writes to a new connection, and never reads from it.
func send(t *testing.T, addr, text string) net.Conn {
	conn := closeAtEnd(t, must.Get(net.Dial("tcp", addr))(t))
	must.Get(io.WriteString(conn, text))(t)
	return conn
}

// pipeAt creates a named pipe and keeps it open, so that a writer blocks once the pipe is full.
func pipeAt(t *testing.T, path string) *os.File {
	must.Do(t, syscall.Mkfifo(path, 0o600))
	t.Cleanup(func() { os.Remove(path) })
	return closeAtEnd(t, must.Get(os.OpenFile(path, os.O_RDWR|syscall.O_NONBLOCK, 0))(t))
}

// fill writes until the next write would block, and returns the number of bytes.
func fill(to syscall.Conn) (written int) {
	raw, _ := to.SyscallConn()
	_ = raw.Control(func(fd uintptr) {
		for ; ; written++ {
			if _, err := syscall.Write(int(fd), []byte("\n")); err != nil {
				return
			}
		}
	})
	return written
}

// hang replaces a file with one whose reads never return, as on a mount whose server is down. It calls a function that makes a
// node read the file, and waits until the node has opened it.
func hang(t *testing.T, path string, read func()) {
	must.Do(t, os.RemoveAll(path))
	must.Do(t, syscall.Mkfifo(path, 0o600))
	read()
	testkit.Eventually(t, "a node reads "+path, func() bool {
		pipe, err := os.OpenFile(path, os.O_WRONLY|syscall.O_NONBLOCK, 0) // fails without a reader
		closeAtEnd(t, pipe)
		return err == nil
	})
}

// silentServer returns the URL of a server that never responds, and a function that waits until a node has connected to it.
func silentServer(t *testing.T) (url string, awaitCall func()) {
	listener := closeAtEnd(t, must.Get(net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)}))(t))
	return "http://" + listener.Addr().String(), func() {
		must.Do(t, listener.SetDeadline(time.Now().Add(waitTimeout)))
		closeAtEnd(t, must.Get(listener.Accept())(t))
	}
}
