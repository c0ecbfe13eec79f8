package gossip

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
)

// resolve looks up HOST:PORT and returns all its addresses, because memberlist accepts no host
// names. An empty host means 0.0.0.0.
func (c Config) resolve(ctx context.Context, addr string) ([]netip.AddrPort, error) {
	host, service, err := net.SplitHostPort(addr)
	if err != nil {
		return nil, err
	}
	port, err := net.DefaultResolver.LookupPort(ctx, "tcp", service)
	if err != nil {
		return nil, err
	}
	if host == "" {
		return []netip.AddrPort{netip.AddrPortFrom(netip.IPv4Unspecified(), uint16(port))}, nil
	}
	lookup := net.DefaultResolver.LookupNetIP
	if c.lookup != nil {
		lookup = c.lookup
	}
	ips, err := lookup(ctx, "ip", host)
	if err != nil {
		return nil, err
	}
	addrs := make([]netip.AddrPort, 0, len(ips))
	for _, ip := range ips {
		if ip.Is4() || !ip.IsLinkLocalUnicast() {
			addrs = append(addrs, netip.AddrPortFrom(ip.Unmap(), uint16(port)))
		}
	}
	if len(addrs) == 0 {
		return nil, fmt.Errorf("%s is a link-local address, which gossip cannot use: it has a meaning on one network interface only", host)
	}
	return addrs, nil
}

// reachable returns the address that this node announces if it listens on all interfaces: that
// of its cluster port. The argument "current" is the address that it announces now, or the zero
// value.
func (c Config) reachable(ctx context.Context, current netip.Addr) (netip.Addr, error) {
	interfaces, err := net.InterfaceAddrs()
	if err != nil {
		return netip.Addr{}, fmt.Errorf("look for an address to announce: %w", err)
	}
	var own []netip.Addr
	for _, a := range interfaces {
		if network, err := netip.ParsePrefix(a.String()); err == nil {
			own = append(own, network.Addr())
		}
	}
	var named []netip.Addr
	if c.ClusterAddr != "" {
		addrs, err := c.resolve(ctx, c.ClusterAddr)
		if err != nil && current.IsValid() {
			return current, nil // the name server does not respond now
		}
		for _, a := range addrs {
			named = append(named, a.Addr())
		}
	}
	host, _, _ := net.SplitHostPort(c.ClusterAddr) // resolve has checked it
	if _, err := netip.ParseAddr(host); err != nil && host != "localhost" {
		// On Debian, /etc/hosts says that the machine's own name means 127.0.1.1. Other
		// machines cannot reach it there.
		named = slices.DeleteFunc(named, netip.Addr.IsLoopback)
	}
	best := choose(named, own, current)
	if !best.IsValid() {
		best = choose(own, own, current)
	}
	if !best.IsValid() {
		return best, fmt.Errorf("no network interface has an address to announce, and neither has %q", c.ClusterAddr)
	}
	return best, nil
}

// choose returns the most suitable of some addresses, or the zero value if none can be
// announced. It keeps the current address if possible. Otherwise, it prefers those of this
// machine's interfaces, because a name server may still know an earlier address.
func choose(addrs, own []netip.Addr, current netip.Addr) netip.Addr {
	if slices.Contains(addrs, current) {
		return current
	}
	rank := func(ip netip.Addr) int {
		if slices.Contains(own, ip) {
			return 2 * rankOf(ip)
		}
		return rankOf(ip)
	}
	var best netip.Addr
	for _, ip := range addrs {
		if rank(ip) > rank(best) {
			best = ip
		}
	}
	return best
}

// rankOf returns how suitable ip is as the address that this node announces: a private address
// is better than a public one, and loopback suffices for a cluster on one machine. IPv4 is
// preferred to IPv6 of the same kind. 0 means that ip cannot be used.
func rankOf(ip netip.Addr) int {
	rank := 0
	switch {
	case ip.IsPrivate():
		rank = 6
	case ip.IsGlobalUnicast():
		rank = 4
	case ip.IsLoopback():
		rank = 2
	default:
		return 0
	}
	if ip.Is4() {
		rank++
	}
	return rank
}
