package gossip

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net/netip"
	"testing"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/cluster/testlog"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// This test fails if memberlist changes the text that isOtherKey looks for.
func TestJoin_BothSidesLogOtherKeyOnce(t *testing.T) {
	var here, there testlog.Log
	logging := func(c Config, to *testlog.Log) Config {
		c.Logger = slog.New(slog.NewTextHandler(to, nil))
		return c
	}
	right := open(t, logging(config("n1"), &there))
	c := logging(config("n2", right.Addr()), &here)
	c.Keys = [][32]byte{key(9)}
	wrong := open(t, c)
	until(t, "both say so", func() bool {
		return here.Count("level=WARN", "has another cluster key", "addr="+right.Addr()) == 1 &&
			there.Count("level=WARN", "gossip refused", "from=127.0.0.1:", "another cluster key") == 1
	})
	until(t, "the reason is known", func() bool { return wrong.Unreached()[right.Addr()] == clusterstatus.ReasonOtherKey })
	for range 5 {
		if _, err := wrong.list.Join([]string{right.Addr()}); err == nil {
			t.Fatal("it was let in")
		}
	}
	if n := here.Count("level=WARN") + there.Count("level=WARN"); n > 4 {
		t.Errorf("%d warnings", n)
	}
}

func TestUnreached_ReportsReasonPerAddress(t *testing.T) {
	gone := open(t, config("n1"))
	addr := gone.Addr()
	must.Do(t, gone.Close())
	c := config("n2", addr, "nowhere:7101")
	c.lookup = func(_ context.Context, _, host string) ([]netip.Addr, error) {
		ip, err := netip.ParseAddr(host)
		return []netip.Addr{ip}, err
	}
	want := map[string]string{addr: clusterstatus.ReasonRefused, "nowhere:7101": clusterstatus.ReasonUnknownHost}
	p := open(t, c)
	until(t, "the reasons are known", func() bool { return maps.Equal(p.Unreached(), want) })
}

func TestDescribeFailure_ReturnsOneLine(t *testing.T) {
	err := errors.New("1 error occurred:\n\t* Failed to join 192.0.2.12:7101: dial tcp 192.0.2.12:7101: connect: no route to host\n\n")
	if got := describeFailure(err); got != clusterstatus.ReasonNoRoute {
		t.Errorf("%q", got)
	}
}
