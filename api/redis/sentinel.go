package redis

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
)

// nodes is what SENTINEL returns: the master, and the other nodes, which clients may ask as well. Addresses are "host:port".
type nodes struct {
	master string // empty if none is known
	others []string
}

// SetNodes sets the address that SENTINEL names as the master, and the addresses of the other nodes. The master is empty while there
// is none. If the master has changed, SetNodes notifies the clients that have subscribed to switchMaster.
func (s *Server) SetNodes(master string, others []string) {
	former := s.nodes.Swap(&nodes{master, others})
	if master == "" || master == former.master {
		return
	}
	s.each(func(c *conn) {
		if c.awaitsMaster.Load() {
			s.running.Go(c.tellMaster)
		}
	})
}

// master returns the address that SENTINEL names. Every node accepts every command. So while no master is known, this node names
// itself, unless it cannot serve reads: then it returns "", and clients ask another node.
//
// Clients ask at once when the master dies, often before the other nodes notice, and node-redis pauses for a second if it cannot
// connect to the address. So a master that does not respond counts as unknown until the next SetNodes.
func (c *conn) master() string {
	if known := c.srv.nodes.Load(); known.master != "" && !c.srv.leaderResponds() {
		c.srv.nodes.CompareAndSwap(known, &nodes{others: known.others})
	}
	if master := c.srv.nodes.Load().master; master != "" || !c.srv.cfg.Ready() {
		return master
	}
	return c.nodeAddr()
}

func (s *Server) leaderResponds() bool {
	ctx, cancel := context.WithTimeout(s.ctx, leaderTimeout)
	defer cancel()
	return s.cfg.LeaderResponds(ctx)
}

// nodeAddr returns Config.NodeAddr. If that has no host, it returns the address to which this client has connected.
func (c *conn) nodeAddr() string {
	host, port, _ := net.SplitHostPort(c.srv.cfg.NodeAddr)
	if ip, err := netip.ParseAddr(host); host != "" && (err != nil || !ip.IsUnspecified()) {
		return c.srv.cfg.NodeAddr
	}
	host, _, _ = net.SplitHostPort(c.net.LocalAddr().String())
	return net.JoinHostPort(host, port)
}

// usualNames are the names of the master in the documentation of Holdfast and of Redis. SENTINEL MASTERS lists them, because it does
// not say which name the client looks for.
var usualNames = []string{"holdfast", "mymaster"}

// masterNames are the names by which clients have asked for the master. Each notification about a new master contains such a name.
// Some clients subscribe on one connection and ask on another, so the names are shared by all connections.
type masterNames struct {
	mu    sync.Mutex
	asked []string // without usualNames; the last one was asked for most recently
}

// note remembers a name. It ignores names with a space: such a name could put a false address into the notifications of other clients.
func (m *masterNames) note(name string) {
	if name == "" || !validName(name) || slices.Contains(usualNames, name) {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.asked = append(slices.DeleteFunc(m.asked, func(known string) bool { return known == name }), name)
	m.asked = m.asked[max(0, len(m.asked)-maxMasterNames):]
}

func (m *masterNames) all() []string {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Concat(usualNames, m.asked)
}

// sentinelCommand is SENTINEL. Clients that are configured for Redis Sentinel ask any node for the address of the master. The name of
// the master does not matter. There are no replicas, because a client would send them no writes.
func sentinelCommand() *command {
	none := subcommand{3, func(c *conn, _ [][]byte) { c.out.Array(0) }}
	return beginsAs("sentinel", group("sentinel", map[string]subcommand{
		"get-master-addr-by-name": {3, func(c *conn, args [][]byte) {
			master := c.findMaster(string(args[2]))
			if master == "" {
				c.out.NullArray()
				return
			}
			host, port, _ := net.SplitHostPort(master)
			writeStrings(&c.out, []string{host, port})
		}},
		"master": {3, func(c *conn, args [][]byte) {
			name := string(args[2])
			master := c.findMaster(name)
			if master == "" {
				c.out.Error("ERR No such master with that name")
				return
			}
			c.writeMaster(name, master)
		}},
		"masters": {2, func(c *conn, _ [][]byte) {
			master := c.master()
			if master == "" {
				c.out.Array(0)
				return
			}
			c.out.Array(len(usualNames))
			for _, name := range usualNames {
				c.writeMaster(name, master)
			}
		}},
		"sentinels": {3, func(c *conn, _ [][]byte) {
			others := c.srv.nodes.Load().others
			c.out.Array(len(others))
			for _, addr := range others {
				host, port, _ := net.SplitHostPort(addr)
				c.out.Map(4)
				writeEach(&c.out, "name", addr, "ip", host, "port", port, "flags", "sentinel")
			}
		}},
		"replicas": none, "slaves": none,
	}))
}

// findMaster returns the address of the master for a client that looks for it by a name, or "". It notes what the client learns.
func (c *conn) findMaster(name string) string {
	c.srv.names.note(name)
	master := c.master()
	c.toldMaster = cmp.Or(master, c.toldMaster)
	return master
}

func (c *conn) writeMaster(name, master string) {
	host, port, _ := net.SplitHostPort(master)
	others := len(c.srv.nodes.Load().others)
	c.out.Map(7)
	writeEach(&c.out, "name", name, "ip", host, "port", port, "flags", "master", "num-slaves", "0",
		"num-other-sentinels", strconv.Itoa(others), "quorum", strconv.Itoa((others+1)/2+1))
}

// beginsAs wraps a command that shows what a client takes this node for: a Sentinel or a data server. The first such command on a
// connection sets the redis_mode that INFO reports there.
//
// StackExchange.Redis requires the mode "sentinel" of a Sentinel, and the mode "standalone" of a data server. It sends SENTINEL to
// both before it reads INFO, but it sends CLIENT or CONFIG first to a data server.
func beginsAs(mode string, cmd *command) *command {
	run := cmd.run
	cmd.run = func(c *conn, args [][]byte) {
		if c.mode == "" {
			c.mode = mode
		}
		run(c, args)
	}
	return cmd
}
