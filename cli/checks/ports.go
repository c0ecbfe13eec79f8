package checks

import (
	"context"
	"errors"
	"io/fs"
	"net"
	"net/http"
	"slices"
	"syscall"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/server/health"
)

// ports checks that the server's ports are free, or in use by the server itself.
func (c *localChecks) ports(ctx context.Context) []health.Finding {
	if c.cfg.NodeID == "" && c.cfg.Config == "" {
		return nil // the operator has not described a server, so there are no ports to check
	}
	id, waiting := c.servingNode(ctx)
	if id != "" && id == c.cfg.NodeID && c.failed {
		return []health.Finding{health.Failure("ports", "wait until it has ended, or stop it", "another process runs node %s at %s", id, c.cfg.HTTPAddr)}
	}
	if id != "" && id == c.cfg.NodeID {
		found := []health.Finding{health.Well("ports", "node %s is running here at %s", id, c.cfg.HTTPAddr)}
		if waiting != "" {
			found = append(found, health.Failure("ready", "do what its log says: "+health.CommandsFor(c.runtime, id).Log, "this node is not ready: %s", waiting))
		}
		return found
	}
	var found []health.Finding
	for _, fault := range c.cfg.TryPorts() {
		remedy := "check the address"
		switch {
		case id != "" && fault.Flag == "http-addr":
			remedy = "use other ports: node " + id + " runs here, and each node on a machine needs its own"
		case errors.Is(fault, syscall.EADDRINUSE):
			_, port, _ := net.SplitHostPort(fault.Addr) // an address in use is valid
			remedy = "as root, run ss -ltnup 'sport = :" + port + "', and stop the process that it shows; or set " + settings.Variable(fault.Flag) + " to another port"
			if fault.Flag == "cluster-addr" {
				remedy += ", and use the same one in " + settings.Variable("advertise-addr")
			}
		case errors.Is(fault, syscall.EADDRNOTAVAIL):
			remedy = "use an address of this machine (ip addr lists them), or :PORT for all"
		case errors.Is(fault, fs.ErrPermission):
			remedy = c.lowPortRemedy()
		}
		found = append(found, health.Failure("ports", remedy, "%v", fault))
	}
	switch {
	case found != nil:
		return found
	case c.used:
		return []health.Finding{health.Warning("node", "start it; if it stops again, the end of its log says why: "+health.CommandsFor(c.runtime, c.cfg.NodeID).Log, "node %s is not running", c.cfg.NodeID)}
	}
	return []health.Finding{health.Well("ports", "all ports are free")}
}

// lowPortRemedy says how to let the server listen on a port below 1024. PrivateUsers=yes would take the capability away.
func (c *localChecks) lowPortRemedy() string {
	const folder = "/etc/systemd/system/holdfast.service.d"
	switch c.runtime {
	case clusterstatus.RuntimeKubernetes, clusterstatus.RuntimeContainer:
		return "use a port above 1023, and publish it as this one"
	}
	return "use a port above 1023; or run as root: mkdir -p " + folder + "; (echo '[Service]'; echo AmbientCapabilities=CAP_NET_BIND_SERVICE; " +
		"echo CapabilityBoundingSet=CAP_NET_BIND_SERVICE; echo PrivateUsers=no) >" + folder + "/ports.conf; systemctl daemon-reload; systemctl restart --no-block holdfast"
}

// servingNode returns the id of the node that responds at --http-addr, or "" if none does. If the node is not ready, "waiting" says
// why.
func (c *localChecks) servingNode(ctx context.Context) (id, waiting string) {
	ctx, cancel := context.WithTimeout(ctx, doctorTimeout)
	defer cancel()
	live, _, err := fetch(ctx, anyCertificate, OwnURL(c.cfg)+"/livez")
	if err != nil || live.StatusCode != http.StatusOK {
		return "", ""
	}
	return live.Header.Get("Holdfast-Node"), unready(ctx, anyCertificate, OwnURL(c.cfg))
}

// joins checks that the other nodes in --join can be reached. A new node needs at least one of them.
func (c *localChecks) joins(ctx context.Context) (found []health.Finding) {
	for _, addr := range c.cfg.JoinAddrs() {
		host, port, _ := net.SplitHostPort(addr)
		ips, _ := net.DefaultResolver.LookupHost(ctx, host) // an unknown name is reported below
		if addr == c.cfg.GossipAddr || c.cfg.GossipAddr == ":"+port && slices.ContainsFunc(ips, isOwnHost) {
			continue
		}
		if err := reach(ctx, addr); err != nil {
			found = append(found, health.Warning("join", health.Connect, "no node responds at %s: %v", addr, err))
		} else {
			found = append(found, health.Well("join", "%s can be reached by TCP", addr))
		}
	}
	if found == nil && c.cfg.BootstrapExpect > 1 {
		found = append(found, health.Warning("join", "list the other nodes' gossip addresses in --join; in a shell, quote a list that contains spaces",
			"this node expects %d nodes, and knows no address of another one", c.cfg.BootstrapExpect))
	}
	return found
}

// reach opens a TCP connection to addr and closes it.
func reach(ctx context.Context, addr string) error {
	ctx, cancel := context.WithTimeout(ctx, doctorTimeout)
	defer cancel()
	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", addr)
	if err != nil {
		return err
	}
	return conn.Close()
}

// hostOf returns addr without its port.
func hostOf(addr string) string {
	if host, _, err := net.SplitHostPort(addr); err == nil {
		return host
	}
	return addr
}
