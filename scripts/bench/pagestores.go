package main

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/internal/child"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
)

// pageStores are the servers in which the applications keep sessions: three nodes of Holdfast, one Redis server that never syncs,
// and one PostgreSQL server with its defaults.
type pageStores struct {
	*bench
	apps    string // the directory with the built applications
	env     []string
	pids    map[string][]int // by store
	nodes   *cluster
	servers []*child.Process
}

func (p *pageStores) start(ctx context.Context) error {
	home, err := os.UserHomeDir()
	if err != nil {
		return err
	}
	tools := filepath.Join(home, ".cache/holdfast/pages/bin")
	p.apps = filepath.Join(home, ".cache/holdfast/page-apps")
	p.env = append(os.Environ(), "PATH="+tools+":"+os.Getenv("PATH"), "NODE_ENV=production", "NEXT_TELEMETRY_DISABLED=1", "PGDATA="+filepath.Join(p.work, "postgres"))
	p.say("building the applications")
	if out, err := exec.CommandContext(ctx, filepath.Join(p.root, "scripts/bench/pages/prepare"), cmp.Or(p.clients, p.root), p.apps).CombinedOutput(); err != nil {
		return fmt.Errorf("build the applications: %w\n%s", err, out)
	}
	for _, program := range []string{"node", "python", "postgres", "redis-server"} {
		p.noteVersion(ctx, program, filepath.Join(tools, program), "--version")
	}
	if p.nodes, err = p.startCluster(ctx, 1, harness.ClusterConfig{}); err != nil {
		return err
	}
	redis, redisAddr, err := p.serve(ctx, "redis-server --bind $HOST --port $PORT --save '' --protected-mode no", "")
	if err != nil {
		return err
	}
	p.servers = append(p.servers, redis)
	notRoot := ""
	if os.Getuid() == 0 {
		notRoot = "unshare --map-user=1 " // PostgreSQL doesn't run as root
	}
	postgres, postgresAddr, err := p.serve(ctx, notRoot+`sh -c 'initdb --no-sync -E UTF8 -U postgres && exec postgres -h $HOST -p $PORT -k ""'`, "")
	if err != nil {
		return err
	}
	p.servers = append(p.servers, postgres)
	p.pids = map[string][]int{"holdfast": p.nodes.pids(), "redis": {redis.PID()}, "postgres": {postgres.PID()}}
	host, port, _ := net.SplitHostPort(postgresAddr)
	// A process uses one node, and two of three use a follower. Leave the leader out, so that chance doesn't decide.
	leader, err := p.nodes.Leader(ctx)
	if err != nil {
		return err
	}
	followers := slices.DeleteFunc(p.nodes.Addrs(), func(addr string) bool { return addr == leader.HTTPAddr })
	p.env = append(p.env, "HOLDFAST_ADDR="+strings.Join(followers, ","), "HOLDFAST_KEY="+p.nodes.Service,
		"REDIS_URL=redis://"+redisAddr, "PGHOST="+host, "PGPORT="+port, "PGUSER=postgres")
	return nil
}

// serve runs a shell command that listens on $HOST and $PORT, and waits until it does.
func (p *pageStores) serve(ctx context.Context, command, store string) (process *child.Process, addr string, err error) {
	free, err := harness.FreeAddrs(1)
	if err != nil {
		return nil, "", err
	}
	log, err := os.CreateTemp(p.work, "log-")
	if err != nil {
		return nil, "", err
	}
	defer log.Close() // the child has a descriptor of its own
	host, port, _ := net.SplitHostPort(free[0])
	cmd := exec.Command("sh", "-c", "exec "+command)
	cmd.Dir, cmd.Stderr, cmd.Env = p.apps, log, slices.Concat(p.env, []string{"HOST=" + host, "PORT=" + port, "STORE=" + store})
	if process, err = p.children.Run(cmd); err != nil {
		return nil, "", err
	}
	return process, free[0], harness.Poll(ctx, harness.StartTimeout, func() error {
		if process.Ended() {
			said, _ := os.ReadFile(log.Name())
			return harness.Permanent{Err: fmt.Errorf("%s has ended: %s", command, said)}
		}
		conn, err := net.Dial("tcp", free[0])
		if err != nil {
			return err
		}
		return conn.Close()
	})
}

func (p *pageStores) stop() {
	for _, server := range p.servers {
		interrupt(server)
	}
	if p.nodes != nil {
		p.nodes.Kill()
	}
}

// interrupt lets a process end its own children, and kills it if that takes long.
func interrupt(process *child.Process) {
	_ = process.Signal(os.Interrupt) // it may have ended already
	select {
	case <-process.Done():
	case <-time.After(5 * time.Second):
		process.Kill()
	}
}
