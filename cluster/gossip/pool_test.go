package gossip

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
	"go.uber.org/goleak"

	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m)
}

const limit = 30 * time.Second

// until waits for the given function to return true.
func until(t *testing.T, what string, ok func() bool) {
	t.Helper()
	tick := time.NewTicker(2 * time.Millisecond)
	defer tick.Stop()
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	for !ok() {
		select {
		case <-tick.C:
		case <-ctx.Done():
			t.Fatalf("it never came to this: %s", what)
		}
	}
}

// quick reduces the timings of memberlist to about a tenth.
func quick(s *memberlist.Config) {
	s.ProbeInterval = 100 * time.Millisecond
	s.ProbeTimeout = 50 * time.Millisecond
	s.GossipInterval = 10 * time.Millisecond
	s.PushPullInterval = 300 * time.Millisecond
	s.SuspicionMult = 2
	s.TCPTimeout = time.Second
	s.DeadNodeReclaimTime = 50 * time.Millisecond
}

func key(n byte) [32]byte { return [32]byte{n, 1, 2, 3} }

func config(id string, join ...string) Config {
	return Config{
		ID: id, ClusterAddr: "127.0.0.1:1" + id[1:], BindAddr: "127.0.0.1:0", Join: join, Keys: [][32]byte{key(1)},
		Logger: slog.New(slog.DiscardHandler), rejoinInterval: 100 * time.Millisecond, tune: quick,
	}
}

func open(t *testing.T, c Config) *Pool {
	t.Helper()
	p := must.Get(Open(c))(t)
	t.Cleanup(func() { shut(t, p) })
	return p
}

func shut(t *testing.T, p *Pool) {
	t.Helper()
	if err := p.Close(); err != nil {
		t.Error(err)
	}
}

func sees(p *Pool, ids ...string) bool { return slices.Equal(p.Members(), ids) }

func TestJoin_OneSeedFindsAllNodes(t *testing.T) {
	a := open(t, config("n1"))
	b := open(t, config("n2", a.Addr()))
	c := open(t, config("n3", a.Addr()))
	for _, p := range []*Pool{a, b, c} {
		until(t, "all see all", func() bool { return sees(p, "n1", "n2", "n3") })
	}
	select {
	case <-a.Changed():
	default:
		t.Error("Changed tells nothing of the new nodes")
	}
	for id, want := range map[string]string{"n1": "127.0.0.1:11", "n3": "127.0.0.1:13"} {
		if addr, ok := b.Address(id); !ok || addr != want {
			t.Errorf("%s is at %q, %v", id, addr, ok)
		}
	}
	if addr, ok := a.Address("n9"); ok {
		t.Errorf("a stranger is at %s", addr)
	}
}

func TestJoin_FindsLateSeed(t *testing.T) {
	addr := must.Get(harness.FreeAddrs(1))(t)[0]
	a := open(t, config("n1", "no-such-host.invalid:1", addr))
	late := config("n2")
	late.BindAddr = addr
	b := open(t, late)
	until(t, "they meet", func() bool { return sees(a, "n1", "n2") && sees(b, "n1", "n2") })
}

func TestMembers_DropsLeavingAndDeadNodes(t *testing.T) {
	a := open(t, config("n1"))
	b := open(t, config("n2", a.Addr()))
	c := open(t, config("n3", a.Addr()))
	until(t, "they meet", func() bool { return sees(a, "n1", "n2", "n3") && sees(b, "n1", "n2", "n3") })
	b.Leave(t.Context())
	b.Leave(t.Context())
	until(t, "the leaver is gone", func() bool { return sees(a, "n1", "n3") })
	shut(t, b)
	shut(t, c)
	until(t, "the dead is gone", func() bool { return sees(a, "n1") })
	if addr, ok := a.Address("n3"); !ok || addr != "127.0.0.1:13" {
		t.Errorf("the dead node's address is %q, %v", addr, ok)
	}
	b.Leave(t.Context())
}

func TestOpen_RejectsInvalidConfig(t *testing.T) {
	a := open(t, config("n1"))
	for want, change := range map[string]func(*Config){
		"no gossip key": func(c *Config) { c.Keys = nil },
		"600":           func(c *Config) { c.ClusterAddr = strings.Repeat("x", 600) },
		"missing port":  func(c *Config) { c.BindAddr = "nonsense" },
		"in use":        func(c *Config) { c.BindAddr = a.Addr() },
	} {
		c := config("n2")
		change(&c)
		if _, err := Open(c); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	shut(t, a)
	if err := a.Close(); err != nil {
		t.Errorf("second close: %v", err)
	}
}

// A drain may have no time left. If the other nodes leave at the same moment, the announcement is never sent.
func TestLeave_ReturnsAfterDeadline(t *testing.T) {
	mute := config("n1")
	mute.tune = func(s *memberlist.Config) { s.GossipInterval, s.ProbeInterval, s.PushPullInterval = 0, 0, 0 }
	a := must.Get(Open(mute))(t) // without a cleanup, because Close waits for Leave
	mute.ID, mute.Join = "n2", []string{a.Addr()}
	open(t, mute)
	until(t, "they meet", func() bool { return sees(a, "n1", "n2") })
	expired, cancel := context.WithTimeout(t.Context(), 0)
	defer cancel()
	var left atomic.Bool
	go func() {
		a.Leave(expired)
		left.Store(true)
	}()
	until(t, "Leave returns", left.Load)
	shut(t, a)
}
