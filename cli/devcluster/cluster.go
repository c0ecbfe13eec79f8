package devcluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/cli/clusterops"
	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/lifecycle"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/server/datadir"
	"github.com/holdfastdb/holdfast/session/duration"
)

const (
	DefaultDir = ".holdfast-dev"
	// DefaultPort is the port of the balancer. The nodes listen for HTTP on the ports after it. With another --port, all
	// ports of the cluster are shifted by the same amount. The ports below are chosen so that two clusters never collide
	// if their --port differs by a multiple of 50.
	DefaultPort    = 8080
	devClusterPort = 7000
	devGossipPort  = 7515
	devRedisPort   = 7390 // of the balancer; the nodes have the ports after it
	devConsolePort = 7610 // the same
	maxDevNodes    = 9

	devReadyTime    = time.Minute      // how long to wait until all nodes are ready
	devStopTime     = 15 * time.Second // how long to wait until a node has drained; then it is killed
	devRestartPause = 5 * time.Second  // pause before a dead node is restarted, so that users can watch a failover
)

// Options are the flags of `holdfast dev`.
type Options struct {
	Nodes                int
	DataDir              string
	Port                 int
	ProtectedKeys        []string
	ForwardAuth          bool
	Chaos                bool
	ChaosFor, ChaosEvery time.Duration
	ChaosRate            int
	// ServerFlags are further flags for all servers, which CheckServerFlags accepts. {node} stands for the server's name.
	ServerFlags []string
}

func (d *Options) Check() error {
	const lowestPort, highestPort = DefaultPort - devClusterPort + 1, 65535 - maxDevNodes
	return errors.Join(
		settings.Check(d.Nodes >= 1 && d.Nodes <= maxDevNodes, "nodes %d: must be 1 to %d", d.Nodes, maxDevNodes),
		settings.Check(!d.Chaos || d.Nodes >= 3, "chaos needs at least 3 nodes, because a smaller cluster can't lose one"),
		settings.Check(d.ChaosFor == 0 || d.ChaosFor > 0 && d.Chaos, "chaos-for: must be positive, and needs --chaos"),
		settings.Check(d.ChaosEvery >= time.Second, "chaos-every %s: must be at least 1s", duration.Format(d.ChaosEvery)),
		settings.Check(d.ChaosRate >= 1 && d.ChaosRate <= maxChaosRate, "chaos-rate %d: must be 1 to %d", d.ChaosRate, maxChaosRate),
		settings.Check(d.Port >= lowestPort && d.Port <= highestPort, "port %d: must be %d to %d", d.Port, lowestPort, highestPort),
		settings.Check(!d.ForwardAuth || d.Port <= 65535+DefaultPort-devProviderPort, "port %d: is too high for --forward-auth", d.Port),
		settings.Required("data-dir", d.DataDir),
	)
}

// localCluster is the cluster that one `holdfast dev` process runs.
type localCluster struct {
	flags    *Options
	files    Files
	nodes    []*server
	balancer *balancer
	term     *terminal
}

// Run runs a development cluster until ctx ends. Then it stops all servers and waits until they have ended.
func Run(ctx context.Context, flags *Options, stdout io.Writer) error {
	if flags.Chaos && flags.hasIssuer() {
		return errors.New("--chaos needs the login issuer of holdfast dev: omit --jwt-issuer and --forward-auth")
	}
	dir, err := filepath.Abs(flags.DataDir)
	if err != nil {
		return err
	}
	lock, err := lockDir(dir)
	if err != nil {
		return err
	}
	defer lock.Close()
	files, err := OpenFiles(dir)
	if err != nil {
		return err
	}
	if err := files.EnsureRedisKey(); err != nil {
		return err
	}
	if there := files.nodes(); there > 0 && there != flags.Nodes {
		return fmt.Errorf("%s holds a cluster of %d nodes: use --nodes %d, or another --data-dir", dir, there, there)
	}
	term, flush := newTerminal(stdout)
	defer flush()
	c := &localCluster{flags: flags, files: files, term: term}
	program, err := os.Executable()
	if err != nil {
		return err
	}
	for i := range flags.Nodes {
		c.nodes = append(c.nodes, newServer(c, program, i))
	}
	return c.serve(ctx)
}

// lockDir creates and locks a data directory, so that this process touches no file of another `holdfast dev`.
func lockDir(dir string) (*datadir.DirLock, error) {
	if err := datadir.PrivateDir(dir); err != nil {
		return nil, err
	}
	lock, err := datadir.LockDir(dir)
	if errors.Is(err, datadir.ErrDirInUse) {
		return nil, fmt.Errorf("a development cluster is already running with %s: use it, or start another one with another --data-dir and --port", dir)
	}
	return lock, err
}

// serve opens the balancers' ports, and runs the nodes behind them.
func (c *localCluster) serve(ctx context.Context) (err error) {
	if err := c.checkPorts(); err != nil {
		return err
	}
	if err := c.announce(); err != nil {
		return err
	}
	defer os.Remove(c.files.addrs())
	listener, err := net.Listen("tcp", loopback(c.flags.Port))
	if err != nil {
		return err
	}
	redis, err := net.Listen("tcp", c.redisAddr())
	if err != nil {
		return errors.Join(err, listener.Close())
	}
	console, err := net.Listen("tcp", loopback(c.port(devConsolePort, -1)))
	if err != nil {
		return errors.Join(err, listener.Close(), redis.Close())
	}
	c.balancer = NewBalancer(c.addrs(DefaultPort))
	serving := c.balancer.Start(listener)
	defer func() { err = errors.Join(err, c.balancer.Close(), <-serving) }()
	balancing, stop := context.WithCancel(context.WithoutCancel(ctx))
	servingRedis := make(chan error, 1)
	go func() { servingRedis <- balanceRedis(balancing, redis, c.balancer, c.addrs(devRedisPort)) }()
	defer func() {
		stop()
		err = errors.Join(err, <-servingRedis)
	}()
	consoleBalancer := c.balancer.forPorts(c.addrs(devConsolePort))
	consoleBalancer.server.Handler = c.withExperiment(consoleBalancer.server.Handler)
	servingConsole := consoleBalancer.Start(console)
	defer func() { err = errors.Join(err, consoleBalancer.Close(), <-servingConsole) }()
	if c.flags.ForwardAuth {
		stopApp, fault := c.serveForwardAuth()
		if fault != nil {
			return fault
		}
		defer func() { err = errors.Join(err, stopApp()) }()
	}
	return c.run(ctx)
}

// checkPorts returns an error if a port of the cluster is in use. Without this check, `holdfast dev` could mistake another
// program on that port for one of its servers.
func (c *localCluster) checkPorts() error {
	ports := []int{c.flags.Port, c.port(devRedisPort, -1), c.port(devConsolePort, -1)}
	for i := range c.nodes {
		ports = append(ports, c.port(DefaultPort, i), c.port(devRedisPort, i), c.port(devConsolePort, i), c.port(devClusterPort, i), c.port(devGossipPort, i))
	}
	if c.flags.ForwardAuth {
		ports = append(ports, c.port(devAppPort, -1), c.port(devProviderPort, -1))
	}
	for _, port := range ports {
		listener, err := net.Listen("tcp", loopback(port))
		if err := c.release(listener, err, fmt.Sprintf("port %d", port)); err != nil {
			return err
		}
	}
	for i := range c.nodes {
		port := c.port(devGossipPort, i)
		socket, err := net.ListenPacket("udp", loopback(port))
		if err := c.release(socket, err, fmt.Sprintf("UDP port %d", port)); err != nil {
			return err
		}
	}
	return nil
}

// release closes a socket that checkPorts has opened, or explains why it couldn't be opened.
func (c *localCluster) release(socket io.Closer, err error, port string) error {
	switch {
	case errors.Is(err, syscall.EADDRINUSE):
		return fmt.Errorf("%s is taken: if Holdfast already runs there, use it; otherwise: %s", port, startOn(c.flags.Port+1400))
	case err != nil:
		return err
	}
	return socket.Close()
}

// startOn returns the command that starts a cluster on this port, with make if the user has used make.
func startOn(port int) string {
	if os.Getenv("MAKELEVEL") != "" { // make sets it
		return fmt.Sprintf("make run ARGS='--port %d'", port)
	}
	return fmt.Sprintf("%s dev --port %d", programName(), port)
}

// run starts the nodes and prints how to use them. When ctx ends or chaos returns, it stops all nodes.
func (c *localCluster) run(ctx context.Context) error {
	// The servers run longer than ctx, so that they can still serve the last requests of --chaos.
	serving, stop := context.WithCancelCause(context.WithoutCancel(ctx))
	defer stop(nil)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var running sync.WaitGroup
	c.term.say("starting %s, with logs in %s", output.Count(len(c.nodes), "node"), filepath.Join(c.files.Dir, "n*.log"))
	for _, n := range c.nodes {
		running.Go(func() {
			if err := n.supervise(serving); err != nil {
				cancel(err)
			}
		})
	}
	err := c.use(ctx)
	c.term.say("stopping the nodes")
	stop(nil)
	running.Wait()
	return err
}

// use waits until all nodes are ready, and prints how to use the cluster. Then it runs chaos if --chaos is set, and
// otherwise waits until ctx ends. It returns nil if the user interrupts it.
func (c *localCluster) use(ctx context.Context) error {
	err := c.awaitReady(ctx)
	if err == nil {
		if fault := c.finishUpgrade(ctx); fault != nil {
			c.term.say("the data keeps its older feature level: %v", fault)
		}
		link, fault := c.consoleLink(ctx)
		if fault != nil {
			link = c.consoleURL() // which asks for the operator key
			c.term.say("%v", fault)
		}
		var guide string
		guide, err = c.guide(link)
		c.term.say("%s", guide)
	}
	switch {
	case err == nil && c.flags.Chaos:
		err = c.chaos(ctx)
	case err == nil:
		<-ctx.Done()
	}
	if cause := context.Cause(ctx); cause != nil && !errors.Is(cause, context.Canceled) {
		return cause // a server failed to start
	}
	if ctx.Err() != nil && !errors.Is(err, output.ErrReported) {
		return nil
	}
	return err
}

func (c *localCluster) awaitReady(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, devReadyTime)
	defer cancel()
	for _, n := range c.nodes {
		for ready := false; !ready; {
			ready = n.ready(ctx) // nodes are ready if all their disks are nearly full
			if err := n.checkDisk(ctx); err != nil {
				return fmt.Errorf("%w; free disk space, use a --data-dir on another disk, or add -- --disk-low-bytes 16MiB", err)
			}
			if !ready && !lifecycle.Pause(ctx, 100*time.Millisecond) {
				return fmt.Errorf("%s did not become ready within %s; its log is %s", n.id, duration.Format(devReadyTime), n.logPath)
			}
		}
		n.wasReady.Store(true)
	}
	return nil
}

// finishUpgrade raises the feature level of an older release's data. Nobody rolls a development cluster back, and it rarely runs for a day.
func (c *localCluster) finishUpgrade(ctx context.Context) error {
	key, err := c.files.ReadKey(auth.RoleOperator)
	if err != nil {
		return err
	}
	nodes := &remote.Remote{Addrs: c.addrs(DefaultPort), Key: key}
	status, err := clusterops.Status(ctx, nodes)
	if err != nil || status.NextLevel == 0 {
		return err
	}
	_, err = clusterops.FinishUpgrade(ctx, nodes)
	return err
}

// addrs returns an address of each node. The base is the one that the method port takes.
func (c *localCluster) addrs(base int) []string {
	addrs := make([]string, c.flags.Nodes)
	for i := range addrs {
		addrs[i] = loopback(c.port(base, i))
	}
	return addrs
}

// redisAddr returns the address of the balancer for Redis clients.
func (c *localCluster) redisAddr() string { return loopback(c.port(devRedisPort, -1)) }

// port returns a port of the node with index i, or of the balancer for -1. With the base DefaultPort, it is the port for HTTP;
// with the bases below DefaultPort, it is the port for the cluster, for gossip, for Redis and for the console.
func (c *localCluster) port(base, i int) int {
	if base == devConsolePort && i >= 5 {
		i += 10 // the ports between the fifth and the sixth node belong to other clusters
	}
	return base + 1 + i + c.flags.Port - DefaultPort
}

func loopback(port int) string { return fmt.Sprintf("127.0.0.1:%d", port) }
