package gossip

import (
	"log/slog"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/holdfastdb/holdfast/cluster/testlog"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestRestart_AcceptedAtNewAddress(t *testing.T) {
	a := open(t, config("n1"))
	b := open(t, config("n2", a.Addr()))
	c := open(t, config("n3", a.Addr()))
	until(t, "they meet", func() bool { return sees(a, "n1", "n2", "n3") && sees(c, "n1", "n2", "n3") })
	before := b.Addr()
	shut(t, b) // like a crash: b does not announce that it leaves
	moved := config("n2", a.Addr())
	moved.ClusterAddr = "127.0.0.1:222"
	again := open(t, moved)
	if again.Addr() == before {
		t.Skip("NOT CHECKED: a restart with another port: the system gave the same port again")
	}
	for _, p := range []*Pool{a, c, again} {
		until(t, "the new address is believed", func() bool {
			addr, _ := p.Address("n2")
			return sees(p, "n1", "n2", "n3") && addr == "127.0.0.1:222"
		})
	}
}

func TestRestart_AcceptedBeforeNextRejoin(t *testing.T) {
	rarely := func(c Config) Config {
		c.rejoinInterval = time.Hour
		c.tune = func(s *memberlist.Config) {
			quick(s)
			s.PushPullInterval = time.Hour
			// n1 rejects the new address of n2 for one second. The first messages about
			// the new address arrive earlier, so n2 must repeat them.
			s.DeadNodeReclaimTime = time.Second
		}
		return c
	}
	a := open(t, rarely(config("n1")))
	b := open(t, rarely(config("n2", a.Addr())))
	until(t, "they meet", func() bool { return sees(a, "n1", "n2") && sees(b, "n1", "n2") })
	shut(t, b)
	moved := rarely(config("n2", a.Addr()))
	moved.ClusterAddr = "127.0.0.1:222"
	open(t, moved)
	until(t, "the new address is believed", func() bool { addr, _ := a.Address("n2"); return addr == "127.0.0.1:222" })
}

func TestRestart_AcceptedWithNewMetadata(t *testing.T) {
	b := open(t, config("n2"))
	// Each call increases memberlist's incarnation number, which a restart resets. The node must still be alone:
	// with a peer, UpdateNode waits for a broadcast that memberlist can drop during a join.
	for range 3 {
		must.Do(t, b.list.UpdateNode(limit))
	}
	a := open(t, config("n1", b.Addr()))
	until(t, "they meet", func() bool { return sees(a, "n1", "n2") })
	moved := config("n2", a.Addr())
	moved.BindAddr = b.Addr()
	moved.ClusterAddr = "127.0.0.1:222"
	shut(t, b)
	open(t, moved)
	until(t, "the new address is believed", func() bool { addr, _ := a.Address("n2"); return addr == "127.0.0.1:222" })
}

func TestRestart_ReceivesNothingUntilListIsCreated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		created, receiving := make(chan struct{}), make(chan any, 2)
		network := listTransport{&transport{NetTransport: &memberlist.NetTransport{}}, created}
		go func() { receiving <- network.PacketCh() }()
		go func() { receiving <- network.StreamCh() }()
		synctest.Wait()
		before := len(receiving)
		close(created)
		synctest.Wait()
		if after := len(receiving); before != 0 || after != 2 {
			t.Errorf("memberlist has %d channels during Create and %d afterward, want 0 and 2", before, after)
		}
	})
}

func TestRestart_AllNodesMeetWithoutSeeds(t *testing.T) {
	dir := t.TempDir()
	start := func(id, bind string, join ...string) *Pool {
		c := config(id, join...)
		c.PeersFile = filepath.Join(dir, id)
		if bind != "" {
			c.BindAddr = bind
		}
		return open(t, c)
	}
	a := start("n1", "")
	b := start("n2", "", a.Addr())
	until(t, "they meet", func() bool { return sees(a, "n1", "n2") && sees(b, "n1", "n2") })
	atA, atB := a.Addr(), b.Addr()
	shut(t, a)
	shut(t, b)
	a = start("n1", atA)
	if addr, ok := a.Address("n2"); !ok || addr != "127.0.0.1:12" {
		t.Errorf("remembered %q, %v", addr, ok)
	}
	b = start("n2", atB)
	until(t, "they meet again", func() bool { return sees(a, "n1", "n2") && sees(b, "n1", "n2") })
}

func TestAddresses_IncludeGossipIPForHostName(t *testing.T) {
	named := config("n1")
	named.ClusterAddr = "n1.example.com:7001"
	a := open(t, named)
	b := open(t, config("n2", a.Addr()))
	until(t, "they meet", func() bool { return sees(b, "n1", "n2") })
	for id, want := range map[string][]string{"n1": {"n1.example.com:7001", "127.0.0.1:7001"}, "n2": {"127.0.0.1:12"}, "n3": nil} {
		if got := b.Addresses(id); !slices.Equal(got, want) {
			t.Errorf("%s is at %v, want %v", id, got, want)
		}
	}
}

func TestDuplicates_ReportsSharedNodeID(t *testing.T) {
	var log testlog.Log
	first := config("n1")
	first.Logger = slog.New(slog.NewTextHandler(&log, nil))
	a := open(t, first)
	b := open(t, config("n2", a.Addr()))
	until(t, "they meet", func() bool { return sees(a, "n1", "n2") })
	twin := open(t, config("n2", a.Addr()))
	until(t, "the conflict is logged", func() bool {
		return log.Count("a node ID is announced from two addresses", "known="+b.Addr(), "refused="+twin.Addr()) == 1
	})
	if got := a.Duplicates()["n2"]; got != [2]string{b.Addr(), twin.Addr()} {
		t.Errorf("the nodes with the id n2 are said to be at %v", got)
	}
	until(t, "the twin knows too", twin.roster.contested)
	if addr, _ := a.Address("n2"); addr != "127.0.0.1:12" {
		t.Errorf("the twin was believed: %s", addr)
	}
}
