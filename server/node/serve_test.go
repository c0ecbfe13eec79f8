package node

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"syscall"
	"testing"
	"testing/synctest"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
	"github.com/holdfastdb/holdfast/server/health"
)

func TestSystemd_StatusShowsFirstFailure(t *testing.T) {
	address := testkit.SocketPath(t)
	socket := must.Get(net.ListenUnixgram("unixgram", &net.UnixAddr{Name: address, Net: "unixgram"}))(t)
	defer socket.Close()
	t.Setenv("NOTIFY_SOCKET", address)
	logFindings(slog.New(slog.DiscardHandler), "this node cannot start", []health.Finding{
		health.Failure("data-dir", "chown -R holdfast /data", "it belongs to root"), health.Failure("disk", "free space", "it is full"),
	})
	said := make([]byte, 1000)
	n, err := socket.Read(said)
	if got := string(said[:n]); err != nil || got != "STATUS=it belongs to root: chown -R holdfast /data" {
		t.Errorf("%q, %v", got, err)
	}
}

func TestContinueAfter_IgnoresEINTRWhileStopping(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		failed, starts := errors.New("cannot start"), 0
		startAgain := func() error { starts++; return failed }
		if err := continueAfter(t.Context(), syscall.EINTR, startAgain); !errors.Is(err, failed) || starts != 1 {
			t.Errorf("a running node: %v after %d starts", err, starts)
		}
		stopped, stop := context.WithCancel(t.Context())
		stop()
		if err := continueAfter(stopped, syscall.EINTR, startAgain); err != nil || starts != 1 {
			t.Errorf("a stopped node: %v after %d starts", err, starts)
		}
	})
}
