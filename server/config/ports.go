package config

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"strconv"
)

// PortError says why a node cannot listen at the address that a flag sets.
type PortError struct {
	Flag, Addr string
	Err        error
}

func (e *PortError) Error() string { return e.Flag + ": " + e.Err.Error() }

func (e *PortError) Unwrap() error { return e.Err }

// TryPorts listens for a moment on all addresses of a node, and returns those that fail. It replaces port 0 of a client address.
func (c *Config) TryPorts() (faults []*PortError) {
	clusterAddr, gossipAddr := c.ClusterAddr, c.GossipAddr // package cluster chooses a port for 0
	for _, p := range []struct {
		flag string
		addr *string
	}{
		{"http-addr", &c.HTTPAddr},
		{"redis-addr", &c.RedisAddr},
		{"console-addr", &c.ConsoleAddr},
		{"admin-addr", &c.AdminAddr},
		{"cluster-addr", &clusterAddr},
		{"gossip-addr", &gossipAddr},
	} {
		if *p.addr == "" {
			continue
		}
		listener, err := Listen(p.flag, *p.addr)
		if err == nil {
			defer listener.Close() // only at the end, so that a port that two flags name is noticed
			*p.addr = listener.Addr().String()
		}
		if err == nil && p.flag == "gossip-addr" {
			err = tryPacket(p.flag, *p.addr)
		}
		if fault, failed := errors.AsType[*PortError](err); failed {
			faults = append(faults, fault)
		}
	}
	return faults
}

// Listen opens the TCP port that a flag sets. Its error is a *PortError.
func Listen(flag, addr string) (net.Listener, error) {
	// Go's default is multipath TCP. In older kernels, it lacks the socket options with which api.Server rejects new
	// connections when it shuts down (api/httpconn/finish_linux.go).
	var plain net.ListenConfig
	plain.SetMultipathTCP(false)
	listener, err := plain.Listen(context.Background(), "tcp", addr)
	if err != nil {
		return nil, &PortError{flag, addr, err}
	}
	return listener, nil
}

// tryPacket returns an error if this node cannot receive UDP packets at an address.
func tryPacket(flag, addr string) error {
	conn, err := net.ListenPacket("udp", addr)
	if err != nil {
		return &PortError{flag, addr, err}
	}
	return conn.Close()
}

func isHostPort(addr string) bool {
	_, _, err := net.SplitHostPort(addr)
	return err == nil
}

// IsReachable reports whether others can connect to an address: it names a host and a port, and not all interfaces.
func IsReachable(addr string) bool {
	host, port, err := net.SplitHostPort(addr)
	number, _ := strconv.ParseUint(port, 10, 16)
	ip, _ := netip.ParseAddr(host) // the zero value for a name
	return err == nil && host != "" && number != 0 && !ip.IsUnspecified()
}

// Reachable returns the address under which others reach a port of this node. If the node listens on all interfaces, the
// address has the host of --advertise-addr or --cluster-addr.
func (c Config) Reachable(listening string) string {
	host, port, err := net.SplitHostPort(listening)
	if err != nil {
		return listening
	}
	if ip, err := netip.ParseAddr(host); err != nil || !ip.IsUnspecified() {
		return listening
	}
	if host, _, err = net.SplitHostPort(cmp.Or(c.AdvertiseAddr, c.ClusterAddr)); err != nil {
		return listening
	}
	return net.JoinHostPort(host, port)
}
