package gossip

import (
	"context"
	"errors"
	"net/netip"
	"strings"
	"sync/atomic"
	"testing"
)

func addrs(text string) []netip.Addr {
	var list []netip.Addr
	for field := range strings.FieldsSeq(text) {
		list = append(list, netip.MustParseAddr(field))
	}
	return list
}

func TestAdvertise_ChoosesBestAddress(t *testing.T) {
	const own = "127.0.0.1 fe80::1 192.0.2.1 198.51.100.1 2001:db8::1"
	for _, c := range []struct{ name, addrs, current, want string }{
		{"the one of a second network card", "198.51.100.1", "", "198.51.100.1"},
		{"published by another machine", "203.0.113.1", "", "203.0.113.1"},
		{"an earlier one that a name server still knows", "203.0.113.1 198.51.100.1", "", "198.51.100.1"},
		{"IPv6 and IPv4", "2001:db8::1 198.51.100.1", "", "198.51.100.1"},
		{"a name server that changes the order", "198.51.100.1 192.0.2.1", "192.0.2.1", "192.0.2.1"},
		{"a machine that has moved", "198.51.100.1", "192.0.2.1", "198.51.100.1"},
		{"this machine only", "127.0.0.1", "", "127.0.0.1"},
		{"any", "0.0.0.0", "", "invalid IP"},
	} {
		current, _ := netip.ParseAddr(c.current)
		if got := choose(addrs(c.addrs), addrs(own), current); got.String() != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}

func TestAdvertise_FollowsClusterAddressHost(t *testing.T) {
	var found atomic.Pointer[netip.Addr] // nil while the name server does not respond
	resolveTo := func(text string) { addr := netip.MustParseAddr(text); found.Store(&addr) }
	resolveTo("198.51.100.1")
	c := config("n1")
	c.BindAddr, c.ClusterAddr = ":0", "n1.example.com:7001"
	c.lookup = func(context.Context, string, string) ([]netip.Addr, error) {
		if addr := found.Load(); addr != nil {
			return []netip.Addr{*addr}, nil
		}
		return nil, errors.New("no answer")
	}
	p := open(t, c)
	announces := func(host string) func() bool {
		return func() bool { return strings.HasPrefix(p.Addr(), host+":") && sees(p, "n1") }
	}
	if !announces("198.51.100.1")() {
		t.Errorf("announces %s", p.Addr())
	}
	resolveTo("198.51.100.2")
	until(t, "the node follows its name", announces("198.51.100.2"))
	found.Store(nil)
	if addr, err := c.reachable(t.Context(), netip.MustParseAddr("198.51.100.2")); err != nil || addr.String() != "198.51.100.2" {
		t.Errorf("without a name server: %s, %v", addr, err)
	}
	// Debian writes the machine's own name into /etc/hosts with this address.
	resolveTo("127.0.1.1")
	until(t, "the node announces another address", func() bool { return !announces("198.51.100.2")() && sees(p, "n1") })
	if announces("127.0.1.1")() {
		t.Error("other machines are told a loopback address")
	}
}
