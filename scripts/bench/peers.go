package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/internal/load"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
)

// peers lists the other products that Holdfast can be compared with. Each has three nodes, which have every write on disk before
// they acknowledge it.
var peers = map[string]struct {
	program  string // of its nodes
	failover func(context.Context, *peerNodes) (failover, error)
	start    func(context.Context, *peerNodes) (driver, error)
	lives    bool // its driver is a lifeDriver
}{
	"nats":  {"nats-server", natsFailover, asDriver(startNATS), true},
	"redis": {"redis-server", sentinelFailover, asDriver(startRedis), false},
}

func asDriver[D driver](start func(context.Context, *peerNodes) (D, error)) func(context.Context, *peerNodes) (driver, error) {
	return func(ctx context.Context, n *peerNodes) (driver, error) { return start(ctx, n) }
}

func checkPeer(name string) error {
	p, known := peers[name]
	if !known {
		return fmt.Errorf("unknown peer %q; use nats or redis", name)
	}
	if _, err := harness.Program(p.program); err != nil {
		return fmt.Errorf("%s is not installed, or is not in PATH", p.program)
	}
	return nil
}

// driver is a client of a peer. Many goroutines call it at once, each with its own number, by which the load is spread
// over the nodes.
type driver interface {
	create(ctx context.Context, client int, key string, session []byte) error
	get(ctx context.Context, client int, key string) error
	// patch atomically changes the same members of a session's data as the patches of package load.
	patch(ctx context.Context, client int, key string, step uint64) error
}

const (
	peerClients  = 512       // the most clients of a cell
	peerTTL      = time.Hour // the default idle timeout of Holdfast
	maxConflicts = 8         // how often a patch is tried if other writes change the session meanwhile
)

var (
	errNotFound = holdfast.ErrSessionInvalid // for all stores
	errConflict = errors.New("too many conflicts")
)

// peerSessions sends the requests of package load to a peer.
type peerSessions struct {
	driver  driver
	samples *load.Samples
	created atomic.Uint64
	patches atomic.Uint64
	keys    []string // of the first sessions, which reads and patches use
}

// startPeer starts the nodes of a peer and creates sessions.
func (b *bench) startPeer(ctx context.Context, name string) (store, error) {
	n, d, err := b.startPeerNodes(ctx, name)
	if err != nil {
		return store{}, err
	}
	return b.fillPeer(ctx, n, d)
}

func (b *bench) newPeerNodes(ctx context.Context, name string) (*peerNodes, error) {
	b.say("%s: starting three nodes", name)
	b.noteVersion(ctx, name, peers[name].program, "--version")
	dir, err := os.MkdirTemp(b.work, "peer-")
	return &peerNodes{dir: dir, name: name, children: &b.children}, err
}

func (b *bench) startPeerNodes(ctx context.Context, name string) (*peerNodes, driver, error) {
	n, err := b.newPeerNodes(ctx, name)
	if err != nil {
		return nil, nil, err
	}
	d, err := peers[name].start(ctx, n)
	if err != nil {
		return nil, nil, n.withLogs(err)
	}
	return n, d, nil
}

func (b *bench) fillPeer(ctx context.Context, n *peerNodes, d driver) (store, error) {
	s := &peerSessions{driver: d, samples: load.NewSamples(mathrand.Uint64(), 0), keys: make([]string, b.some)}
	r, err := load.Run(ctx, load.Options{Profile: load.Create, Clients: peerClients, Count: uint64(b.some), Send: s.send})
	if err == nil && r.Errors > 0 {
		err = errors.New(r.MostFrequentError())
	}
	active := &peerSessions{driver: d}
	for i := range b.active {
		active.keys = append(active.keys, s.keys[i*b.some/b.active])
	}
	return store{name: n.name, options: load.Options{Send: s.send}, active: &load.Options{Send: active.send}, pids: n.pids(), dirs: n.dirs()}, err
}

func (s *peerSessions) send(ctx context.Context, client int, kind string) error {
	ctx, cancel := context.WithTimeout(ctx, load.DefaultTimeout)
	defer cancel()
	if kind == "create" {
		return s.create(ctx, client)
	}
	key := s.keys[mathrand.IntN(len(s.keys))]
	if kind == "patch" {
		return s.driver.patch(ctx, client, key, 1_000_000_000+s.patches.Add(1))
	}
	return s.driver.get(ctx, client, key)
}

func (s *peerSessions) create(ctx context.Context, client int) error {
	number, key := s.created.Add(1)-1, rand.Text()+rand.Text()
	if err := s.driver.create(ctx, client, key, peerSession(s.samples.At(number), "")); err != nil {
		return err
	}
	if number < uint64(len(s.keys)) {
		s.keys[number] = key
	}
	return nil
}

// peerSession returns a new session as a peer stores it, with further JSON fields, each after a comma.
func peerSession(sample load.Sample, fields string) []byte {
	return fmt.Appendf(sample.AppendOwner([]byte{'{'}), `,"created_at":%d%s,"data":%s}`, time.Now().UnixMilli(), fields, sample.Data)
}

// patched returns a stored session after a patch. It is for peers that cannot change a part of a value.
func patched(session []byte, step uint64) ([]byte, error) {
	var stored struct {
		UserID    string                     `json:"user_id"`
		TenantID  string                     `json:"tenant_id"`
		CreatedAt int64                      `json:"created_at"`
		IP        string                     `json:"ip,omitempty"`
		UserAgent string                     `json:"user_agent,omitempty"`
		Data      map[string]json.RawMessage `json:"data"`
	}
	if err := json.Unmarshal(session, &stored); err != nil {
		return nil, err
	}
	stored.Data["needs_onboarding"] = json.RawMessage("false")
	stored.Data["subscription_plan"] = json.RawMessage(`"professional"`)
	stored.Data["step"] = strconv.AppendUint(nil, step, 10)
	return json.Marshal(stored)
}
