package world

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
)

// Means is a set of capabilities that some faults need.
type Means uint8

// The capabilities.
const (
	Hosts     Means = 1 << iota // each node has its own network and disk
	Tracer                      // strace, to delay system calls or make them fail
	Hooks                       // a binary with crash points, built with the tag chaos
	Release                     // a binary of the previous release
	Regions                     // Config.Trip
	Balancers                   // HAProxy and nginx
)

func (m Means) String() string {
	for _, one := range []struct {
		means Means
		what  string
	}{
		{Hosts, "root on Linux with iproute2, nftables and e2fsprogs"},
		{Tracer, "strace"},
		{Hooks, "a binary built with the tag chaos"},
		{Release, "a binary of the previous release"},
		{Regions, "nodes in two regions (-trip 80ms)"},
		{Balancers, "haproxy and nginx"},
	} {
		if m&one.means != 0 {
			return one.what
		}
	}
	return "nothing"
}

// Config describes the cluster and its environment.
type Config struct {
	Bin, HooksBin, OlderBin string // holdfast binaries; the last two are optional
	RelayBin                string // the binary of client/internal/relay
	Clients                 string // the directory with the client libraries
	Relays                  string // the directory with the relays for JavaScript and Python
	Samples                 string // the directory with the load balancers' files
	Dir                     string // directory for all files of the nodes; the caller removes it
	Size                    int    // number of nodes
	Namespaces              bool   // the program runs in the namespaces that EnterNamespaces made
	DiskBytes               int64  // size of each node's disk
	Args                    []string
	// Trip is the time that a packet takes to another region and back. A minority of the nodes is there. 0 means one region.
	Trip time.Duration
	// Start selects the binary that all nodes start with: Hooks for the one with crash points, Release for the previous release, 0 for the
	// binary under test.
	Start Means
}

// World is a cluster of real processes with methods to inject faults.
type World struct {
	*harness.Cluster
	Transport *Transport
	cfg       Config
	disks     []*disk   // none on loopback
	bridges   []delayed // the bridges that Delay has inserted, the oldest first
	closeTrip func() (int, error)
	balancers map[string]string // the addresses of those that run, by name
	lastUses  []atomic.Int64    // see LastUse

	children    harness.Children
	to          *history.Recorder
	watchers    sync.WaitGroup
	stop        context.CancelFunc
	leaderships leaderships
}

// Open starts a cluster and returns when it has a leader. It records the cluster's leaders and state hashes with the
// given recorder.
func Open(ctx context.Context, cfg Config, to *history.Recorder) (*World, error) {
	w := &World{cfg: cfg, to: to, balancers: make(map[string]string), lastUses: make([]atomic.Int64, cfg.Size)}
	sites, err := w.prepareSites()
	if err != nil {
		return nil, errors.Join(err, w.Close())
	}
	nodes := harness.ClusterConfig{Bin: cfg.Bin, Dir: cfg.Dir, Size: cfg.Size, Args: cfg.Args, Sites: sites}
	nodes.RedisNamespace = redisNamespace
	nodes.Args = slices.Concat(nodes.Args, forwardAuthArgs, []string{"--writable-keys", "n"})
	cluster, err := harness.StartCluster(ctx, &w.children, nodes)
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start %d nodes: %w", cfg.Size, err), w.Close())
	}
	w.Cluster = cluster
	w.Transport = newTransport(w.Service, w.Addrs())
	w.Transport.operator = w.Operator
	w.Transport.useRedis(w.Redis, w.RedisAddrs())
	watching, stop := context.WithCancel(context.WithoutCancel(ctx))
	w.stop = stop
	for i := range w.Nodes {
		w.watchers.Go(func() {
			if err := w.watchLog(watching, i); err != nil {
				fmt.Fprintln(os.Stderr, "the leaders in a log are unknown:", err)
			}
		})
	}
	w.watchers.Go(func() { w.watchStates(watching) })
	w.watchers.Go(func() {
		if err := w.watchHost(watching); err != nil {
			fmt.Fprintln(os.Stderr, "the host's own delays are unknown:", err)
		}
	})
	if _, err := w.Leader(ctx); err != nil {
		return nil, errors.Join(err, w.Close())
	}
	return w, nil
}

// Means returns the capabilities of a world with this configuration.
func (c Config) Means() (m Means) {
	if installed("strace") {
		m |= Tracer
	}
	if installed("haproxy") && installed("nginx") {
		m |= Balancers
	}
	if c.HooksBin != "" {
		m |= Hooks
	}
	if c.OlderBin != "" {
		m |= Release
	}
	if c.Namespaces {
		m |= Hosts
	}
	if c.Namespaces && c.Trip > 0 {
		m |= Regions
	}
	return m
}

func installed(program string) bool {
	_, err := harness.Program(program)
	return err == nil
}

// prepareSites creates the addresses and data directories of all nodes, and selects the binary that runs there.
func (w *World) prepareSites() ([]harness.Site, error) {
	sites, err := w.makeSites()
	for i := range sites {
		switch w.cfg.Start {
		case Hooks:
			sites[i].Bin = w.cfg.HooksBin
			// Compact the log more often, because some crash points are reached only then.
			sites[i].Args = []string{"--snapshot-bytes", "65536", "--trailing-bytes", "16384"}
		case Release:
			sites[i].Bin = w.cfg.OlderBin
		}
	}
	return sites, err
}

// makeSites creates a network and a disk for each node. Without namespaces, the nodes have only loopback addresses.
func (w *World) makeSites() (sites []harness.Site, err error) {
	if !w.cfg.Namespaces {
		return harness.OnLoopback(w.cfg.Dir, w.cfg.Size)
	}
	if err := makeNetwork(w.cfg.Size); err != nil {
		return nil, err
	}
	for i := range w.cfg.Size {
		dir := filepath.Join(w.cfg.Dir, name(i))
		d, err := newDisk(dir+".img", dir, w.cfg.DiskBytes)
		if err != nil {
			return nil, fmt.Errorf("make the disk of %s: %w", name(i), err)
		}
		w.disks = append(w.disks, d)
		sites = append(sites, site(i, filepath.Join(dir, "data")))
		sites[i].Args = []string{"--zone", Here}
		if w.cfg.Trip > 0 && slices.Contains(w.Region(), i) {
			sites[i].Args = []string{"--zone", There}
		}
	}
	if w.cfg.Trip > 0 {
		w.closeTrip, err = w.Delay(w.cfg.Trip/2, time.Millisecond, w.Region()...)
	}
	return sites, err
}

// The zones of the nodes: those of this region, and those of the other one.
const (
	Here  = "here"
	There = "there"
)

// Region returns the nodes in the other region.
func (w *World) Region() []int {
	var nodes []int
	for n := w.cfg.Size/2 + 1; n < w.cfg.Size; n++ {
		nodes = append(nodes, n)
	}
	return nodes
}

// SetOlder selects the release that a node uses from its next start: the previous one, or the one under test.
func (w *World) SetOlder(node int, older bool) {
	w.Nodes[node].Bin = w.cfg.Bin
	if older {
		w.Nodes[node].Bin = w.cfg.OlderBin
	}
}

// Close ends all processes and removes networks and disks.
func (w *World) Close() error {
	w.children.KillAll()
	if w.stop != nil {
		w.stop()
	}
	w.watchers.Wait()
	var faults []error
	for _, d := range w.disks {
		faults = append(faults, d.unmount(), os.Remove(d.image))
	}
	if w.closeTrip != nil {
		_, err := w.closeTrip()
		faults = append(faults, err)
	}
	if w.cfg.Namespaces {
		faults = append(faults, removeNetwork(w.cfg.Size))
	}
	return errors.Join(faults...)
}

// Size returns the number of nodes that formed the cluster.
func (w *World) Size() int { return w.cfg.Size }

// Now returns the time since the history began.
func (w *World) Now() time.Duration { return w.to.Now() }

// Terminate sends SIGTERM to a node and waits until it has drained and ended. A failed shutdown is an error.
func (w *World) Terminate(ctx context.Context, node int) error {
	defer w.Transport.closeIdle(node)
	return w.Nodes[node].Terminate(ctx)
}

// Kill ends a node with SIGKILL.
func (w *World) Kill(node int) {
	w.Nodes[node].Kill()
	w.Transport.closeIdle(node)
}

// Start starts a node. It does nothing if the node is running.
func (w *World) Start(node int) error {
	if w.Nodes[node].Running() {
		return nil
	}
	w.Transport.closeIdle(node) // if the process ended by itself, its idle connections were not closed yet
	return w.Nodes[node].Start()
}

// healthTime is how long AwaitHealth waits before it gives up.
const healthTime = 60 * time.Second

// AwaitHealth waits until every node is ready, all nodes are members, and the cluster reports that it is healthy and
// tolerates the failure of a minority.
func (w *World) AwaitHealth(ctx context.Context) error {
	return harness.Poll(ctx, healthTime, func() error {
		for _, n := range w.Nodes {
			if !n.Running() {
				return harness.Permanent{Err: fmt.Errorf("%s has ended: %v", n.ID, n.Child().State())}
			}
			if err := n.Responds(ctx, "/readyz"); err != nil {
				return err
			}
			// A node stays ready for some seconds without its leader. A strong read proves that it has caught up.
			if _, _, err := n.Request(ctx, "GET", "/api/sessions/?user_id=nobody&consistency=strong", "Bearer "+w.Service, ""); err != nil {
				return err
			}
		}
		s, err := w.Status(ctx, w.Nodes[0])
		if err != nil {
			return err
		}
		if tolerance := (w.Size() - 1) / 2; !s.Healthy || s.FailureTolerance < tolerance || len(s.Members) != w.Size() {
			return fmt.Errorf("the cluster is not healthy: %+v", s)
		}
		return nil
	})
}
