package node_test

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
	"github.com/holdfastdb/holdfast/server/config"
	"github.com/holdfastdb/holdfast/server/node"
	"github.com/holdfastdb/holdfast/server/node/nodetest"
)

// onLine is the destination of a log. It is called with each line.
type onLine func(line string)

func (f onLine) Write(line []byte) (int, error) {
	f(string(line))
	return len(line), nil
}

// open opens a node as `holdfast server` does. It calls logged for each line of the log.
func open(t *testing.T, args []string, logged onLine) (*node.Server, error) {
	t.Helper()
	cfg, faults := config.Parse(args, nil)
	if faults != nil {
		t.Fatal(faults)
	}
	return node.Open(cfg, slog.New(slog.NewJSONHandler(logged, &slog.HandlerOptions{Level: slog.LevelDebug})), prometheus.NewRegistry())
}

func TestStartup_PortsStayClosedUntilNodeServes(t *testing.T) {
	clients := testkit.FreePorts(t, 4)
	c := nodetest.NewCluster(t, 1, "--http-addr", clients[0], "--redis-addr", clients[1], "--console-addr", clients[2], "--admin-addr", clients[3])
	c.Nodes[0].Stop()
	checked := false
	server := must.Get(open(t, c.Nodes[0].Args, func(line string) {
		if !strings.Contains(line, "initial configuration") { // logged by Raft after the table was opened, and before the API
			return
		}
		checked = true
		for _, addr := range clients {
			if conn, err := net.Dial("tcp", addr); !errors.Is(err, syscall.ECONNREFUSED) {
				t.Errorf("while the node starts, %s answers %v, %v", addr, conn, err)
			}
			local, _ := net.ResolveTCPAddr("tcp", addr)
			outgoing := net.Dialer{LocalAddr: local}
			if _, err := outgoing.Dial("tcp", clients[0]); runtime.GOOS == "linux" && !errors.Is(err, syscall.EADDRINUSE) {
				t.Errorf("while the node starts, an outgoing connection can take %s: %v", addr, err)
			}
		}
	}))(t)
	if !checked {
		t.Error("the log did not show that the node starts")
	}
	ctx, stop := context.WithCancel(t.Context())
	stopped := make(chan error, 1)
	go func() { stopped <- server.Run(ctx) }()
	if !server.AwaitReady(t.Context()) {
		t.Fatal("the node is not ready")
	}
	for _, addr := range clients {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			t.Error(err)
			continue
		}
		conn.Close()
	}
	stop()
	must.Do(t, errors.Join(<-stopped, server.Close()))
}

func TestStartup_ChecksPortsBeforeCreatingDataDir(t *testing.T) {
	c := nodetest.NewCluster(t, 1)
	taken := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer taken.Close()
	dir := filepath.Join(t.TempDir(), "data")
	for _, flag := range []string{"http-addr", "redis-addr", "console-addr", "admin-addr", "cluster-addr", "gossip-addr"} {
		args := append(c.Nodes[0].Args, "--cluster-addr", "127.0.0.1:0", "--gossip-addr", "127.0.0.1:0", "--data-dir", dir, "--"+flag, taken.Addr().String())
		_, err := open(t, args, func(string) {})
		if err == nil || !errors.Is(err, syscall.EADDRINUSE) || !strings.HasPrefix(err.Error(), flag+": ") {
			t.Errorf("--%s with a port in use: %v", flag, err)
		}
		if _, err := os.Stat(dir); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("the data directory exists: %v", err)
		}
	}
}
