package session

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

const (
	firefox = "Mozilla/5.0 (X11; Linux x86_64; rv:128.0) Gecko/20100101 Firefox/128.0"
	updated = "Mozilla/5.0 (X11; Linux x86_64; rv:131.0) Gecko/20100101 Firefox/131.0"
)

func TestNetworkOf_GroupsAddressesByPrefix(t *testing.T) {
	for _, c := range []struct{ a, b string }{
		{"192.0.2.1", "192.0.2.255"},
		{"192.0.2.1", "::ffff:192.0.2.9"},
		{"2001:db8:1::1", "2001:db8:1:ffff::9"},
		{"fe80::1%eth0", "fe80::2"},
	} {
		a, okA := NetworkOf(c.a)
		b, okB := NetworkOf(c.b)
		if !okA || !okB || a != b || !a.Valid() {
			t.Errorf("%s is of %x, %s of %x", c.a, a, c.b, b)
		}
	}
	if n, ok := NetworkOf("192.0.2.7"); !ok || n != (Network{4, 192, 0, 2}) {
		t.Errorf("192.0.2.7 is of %x", n)
	}
	if n, ok := NetworkOf("2001:db8:1:2::3"); !ok || n != (Network{6, 0x20, 0x01, 0x0d, 0xb8, 0, 1}) {
		t.Errorf("2001:db8:1:2::3 is of %x", n)
	}
	for _, n := range []Network{{}, {5, 1}, {4, 192, 0, 2, 1}} {
		if n.Valid() {
			t.Errorf("%x is taken for a network", n)
		}
	}
	if _, ok := NetworkOf("unix"); ok {
		t.Error("what is no address has a network")
	}
}

// used returns a session that one client has used from each of the addresses in
// turn.
func used(agent string, ips ...string) Session {
	s := Session{IdleTimeout: MaxIdle, AbsoluteExpiresAt: 1 << 40, Device: Device{
		IP: ips[0], UserAgent: agent, FirstIP: ips[0], FirstUserAgent: agent,
	}}
	for i, ip := range ips[1:] {
		s = s.TouchedFrom(Time(i+1), Client{IP: ip, UserAgent: agent})
	}
	return s
}

func TestSuspicious_ComparesWithKnownNetworks(t *testing.T) {
	home := used(firefox, "198.51.100.7", "2001:db8:1::5")
	for name, c := range map[string]struct {
		session Session
		client  Client
		want    string
	}{
		"the second address family":             {used(firefox, "198.51.100.7"), Client{"2001:db8:1::5", firefox}, ""},
		"the second family after IPv6":          {used(firefox, "2001:db8:1::5"), Client{"198.51.100.7", updated}, ""},
		"the second family of another program":  {used(firefox, "198.51.100.7"), Client{"2001:db8:1::5", "curl/8.5.0"}, SuspiciousNetwork},
		"the second family of a hidden program": {used(firefox, "198.51.100.7"), Client{"2001:db8:1::5", ""}, SuspiciousNetwork},
		"the second family, no program known":   {used("", "198.51.100.7"), Client{"2001:db8:1::5", firefox}, ""},
		"IPv4 again":                            {home, Client{"198.51.100.9", firefox}, ""},
		"IPv6 again":                            {home, Client{"2001:db8:1:2::5", firefox}, ""},
		"another IPv4":                          {home, Client{"203.0.113.5", firefox}, SuspiciousNetwork},
		"another IPv6":                          {home, Client{"2001:db8:2::5", firefox}, SuspiciousNetwork},
		"a known network, another program":      {home, Client{"198.51.100.7", "curl/8.5.0"}, SuspiciousUserAgent},
		"a client that is not known":            {home, Client{}, ""},
		"an address where none was known":       {used(firefox, ""), Client{"203.0.113.5", firefox}, ""},
		"no address":                            {home, Client{"unix", firefox}, SuspiciousNetwork},
		"an address after none":                 {used(firefox, "unix"), Client{"203.0.113.5", firefox}, SuspiciousNetwork},
		// A session that an older release has stored has no Networks, only these two
		// addresses.
		"the network of the login": {Session{Device: Device{FirstIP: "198.51.100.7", IP: "203.0.113.5"}}, Client{IP: "198.51.100.8"}, ""},
	} {
		if got := c.session.Suspicious(c.client); got != c.want {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestTouched_KeepsMostRecentNetworks(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		ip := func() string {
			n := rapid.IntRange(0, 11).Draw(t, "network")
			if n%2 == 0 {
				return fmt.Sprintf("192.0.%d.%d", n, rapid.IntRange(0, 255).Draw(t, "host"))
			}
			return fmt.Sprintf("2001:db8:%x::%x", n, rapid.IntRange(0, 0xffff).Draw(t, "host"))
		}
		network := func(ip string) Network { n, _ := NetworkOf(ip); return n }
		login := ip()
		s := used(firefox, login)
		var others []Network // all networks but that of the login, the most recently used last
		for i := range rapid.IntRange(0, 40).Draw(t, "uses") {
			next := ip()
			given := slices.Clone(s.Networks)
			after := s.TouchedFrom(Time(i+1), Client{IP: next, UserAgent: firefox})
			if !slices.Equal(given, s.Networks) {
				t.Fatal("a session was changed in place")
			}
			s = after
			if n := network(next); n != network(login) {
				others = append(slices.DeleteFunc(others, func(o Network) bool { return o == n }), n)
			}
			others = others[max(0, len(others)-MaxNetworks+1):]
		}
		known := map[Network]bool{network(login): true}
		for _, n := range others {
			known[n] = true
		}
		got := map[Network]bool{}
		for n := range s.networks() {
			got[n] = true
		}
		if fmt.Sprint(got) != fmt.Sprint(known) || len(got) > MaxNetworks {
			t.Fatalf("it remembers %v, want %v", got, known)
		}
		if len(known) <= 2 && s.Networks != nil && network(s.Device.IP) != network(login) {
			t.Fatalf("%v are stored beside the two that the device names", s.Networks)
		}
	})
}
