package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/cluster/raftstore"
	"github.com/holdfastdb/holdfast/cluster/wire/simnet"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// harmText changes the last letter of a text wherever a file contains it.
func harmText(t *testing.T, path, text string) {
	t.Helper()
	raw := mustRead(t, path)
	if !strings.Contains(string(raw), text) {
		t.Fatalf("%q is not in %s", text, path)
	}
	file := must.Get(os.OpenFile(path, os.O_WRONLY, 0))(t)
	defer file.Close()
	harmed := strings.ReplaceAll(string(raw), text, text[:len(text)-1]+"?")
	must.Get(file.WriteAt([]byte(harmed), 0))(t)
}

// leading waits until one of the given nodes leads, and returns it.
func leading(t *testing.T, nodes []*Node) *Node {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	for pause(ctx, ctx, time.Millisecond) == nil {
		for _, n := range nodes {
			if n.Leading() {
				return n
			}
		}
	}
	t.Fatal("nobody leads")
	return nil
}

// A leader reads entries from its log file to send them to a follower that lags. If such
// an entry is damaged, the leader must stop and not send it. The other nodes, whose
// entries are intact, must continue.
func TestDamagedLog_LeaderStopsWithoutSendingIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, ids := t.TempDir(), []string{"a", "b", "c"}
		network := simnet.New()
		var nodes []*Node
		var machines []*testMachine
		for _, id := range ids {
			m := openTestMachine(new(disk))
			n := must.Get(Open(Config{
				NodeID: id, DataDir: filepath.Join(dir, id), BootstrapExpect: 3, LogCacheBytes: 1,
				Network: network.Node(id), Peers: &memPeers{ids: ids},
			}, m))(t)
			nodes, machines = append(nodes, n), append(machines, m)
		}
		defer func() { closeAll(t, nodes) }()
		leader := leading(t, nodes)
		behind := nodes[(slices.Index(nodes, leader)+1)%3]
		third := nodes[(slices.Index(nodes, leader)+2)%3]
		network.Isolate(behind.cfg.NodeID)
		for i := range 20 {
			propose(t, leader, fmt.Sprintf("r%d set k%d rotten%dvalue", i, i, i))
		}
		harmText(t, filepath.Join(dir, leader.cfg.NodeID, LogFile), "rotten3value")
		network.HealAll()
		select {
		case <-leader.Done():
		case <-time.After(20 * time.Second):
			t.Fatal("the leader goes on")
		}
		if !errors.Is(leader.Err(), ErrCorrupt) {
			t.Errorf("it stopped because of %v", leader.Err())
		}
		rest := []*Node{behind, third}
		next := leading(t, rest)
		propose(t, next, "last set last v")
		ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
		defer cancel()
		must.Get(behind.Read(ctx, 0, true))(t)
		state := machines[slices.Index(nodes, behind)].snapshot()
		for i := range 20 {
			if got := state.Values[fmt.Sprint("k", i)]; got != fmt.Sprintf("rotten%dvalue", i) {
				t.Errorf("k%d is %q", i, got)
			}
		}
	})
}

func TestDamagedLog_FileIsRejected(t *testing.T) {
	dir := t.TempDir()
	n := must.Get(Open(Config{
		NodeID: "a", DataDir: filepath.Join(dir, "a"), BootstrapExpect: 1,
		Network: simnet.New().Node("a"), Peers: &memPeers{ids: []string{"a"}},
	}, openTestMachine(new(disk))))(t)
	propose(t, n, "r1 set k v")
	closeAll(t, []*Node{n})
	path := filepath.Join(dir, "a", LogFile)
	whole := mustRead(t, path)
	for name, harm := range map[string]func(raw []byte) []byte{
		"cut short":          func(raw []byte) []byte { return raw[:4*os.Getpagesize()] },
		"cut to one page":    func(raw []byte) []byte { return raw[:os.Getpagesize()] },
		"one meta page":      func(raw []byte) []byte { raw[16+20] ^= 1; return raw },
		"the other one":      func(raw []byte) []byte { raw[os.Getpagesize()+16+20] ^= 1; return raw },
		"a bucket's name":    func(raw []byte) []byte { return []byte(strings.ReplaceAll(string(raw), "logs", "logt")) },
		"the term's name":    func(raw []byte) []byte { return []byte(strings.ReplaceAll(string(raw), "CurrentTerm", "CurrentTesm")) },
		"not bbolt's at all": func(raw []byte) []byte { return []byte(strings.Repeat("no log\n", len(raw)/7)) },
	} {
		t.Run(name, func(t *testing.T) {
			must.Do(t, os.WriteFile(path, harm(bytes.Clone(whole)), 0o600))
			if err := Inspect(filepath.Join(dir, "a")); !errors.Is(err, ErrCorrupt) {
				t.Errorf("Inspect: %v", err)
			}
			file, err := raftstore.Open(filepath.Join(dir, "a"))
			if err == nil {
				_ = file.Close()
			}
			if !errors.Is(err, ErrCorrupt) {
				t.Errorf("open: %v", err)
			}
		})
	}
	must.Do(t, os.WriteFile(path, whole, 0o600))
	if err := Inspect(filepath.Join(dir, "a")); err != nil {
		t.Errorf("the undamaged file: %v", err)
	}
}

// damagedLog panics like bbolt at a damaged page.
type damagedLog struct {
	raft.LogStore
	damaged *atomic.Bool
}

func (l damagedLog) FirstIndex() (uint64, error) {
	if l.damaged.Load() {
		panic("invalid page type")
	}
	return l.LogStore.FirstIndex()
}

func TestCompaction_DamageDoesNotHangShutdown(t *testing.T) {
	var damaged atomic.Bool
	simulate(t, 1, func(c *Config) {
		tinyLog(c)
		c.Logs = damagedLog{c.Logs, &damaged}
	}, func(s *sim) {
		leader := s.leader()
		damaged.Store(true)
		s.mustSet(leader, "k", strings.Repeat("x", 2000))
		s.mustStop(leader, ErrCorrupt)
	})
}
