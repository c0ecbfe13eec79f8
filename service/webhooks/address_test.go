package webhooks

import (
	"net/netip"
	"strings"
	"testing"
)

func TestCheckAddress_AcceptsOnlyPublicUnicast(t *testing.T) {
	for address, rejection := range map[string]string{
		"8.8.8.8": "", "1.1.1.1": "", "100.63.255.255": "", "100.128.0.0": "", "172.15.255.255": "", "172.32.0.0": "",
		"169.253.255.255": "", "192.167.255.255": "", "223.255.255.255": "", "2606:4700::1111": "", "2a00:1450::1": "",
		"::ffff:8.8.8.8": "",

		"0.0.0.0": "unspecified", "0.1.2.3": "unspecified", "::": "unspecified",
		"127.0.0.1": "loopback", "127.255.255.254": "loopback", "::1": "loopback", "::ffff:127.0.0.1": "loopback",
		"10.0.0.1": "private", "172.16.0.1": "private", "172.31.255.255": "private", "192.168.1.1": "private",
		"::ffff:10.1.2.3": "private", "fc00::1": "private", "fd00:ec2::254": "private", "fec0::1": "private",
		"100.100.100.200": "shared", "169.254.169.254": "metadata", "::ffff:169.254.169.254": "metadata",
		"168.63.129.16": "metadata", "192.0.0.192": "protocols", "fe80::1": "link-local", "fe80::1%eth0": "link-local",
		"224.0.0.1": "multicast", "239.255.255.255": "multicast", "ff02::1": "multicast",
		"240.0.0.1": "reserved", "255.255.255.255": "reserved", "198.18.0.1": "benchmarks",
		"192.0.2.1": "documentation", "198.51.100.1": "documentation", "203.0.113.1": "documentation",
		"2001:db8::1": "documentation", "3fff::1": "documentation",
		"64:ff9b::a00:1": "NAT64", "64:ff9b::808:808": "NAT64", "64:ff9b:1::1": "NAT64",
		"2001::1": "protocols", "2002:7f00:1::1": "6to4",
		"::7f00:1": "reserved", "::ffff:0:7f00:1": "reserved", "100::1": "reserved", "5f00::1": "reserved", "4000::1": "reserved",
	} {
		err := checkAddress(netip.MustParseAddr(address), nil)
		switch {
		case rejection == "" && err != nil:
			t.Errorf("%s: %v", address, err)
		case rejection != "" && (err == nil || !strings.Contains(err.Error(), rejection)):
			t.Errorf("%s: %v, want a refusal that mentions %q", address, err, rejection)
		}
	}
	if checkAddress(netip.Addr{}, nil) == nil {
		t.Error("the zero address is accepted")
	}
}

func TestCheckAddress_AllowsOnlyListedPrivateRanges(t *testing.T) {
	allowed := []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("fd00::/8")}
	for address, want := range map[string]bool{
		"127.0.0.1": true, "::ffff:127.0.0.1": true, "fd12::1": true, "fd12::1%eth0": true, "8.8.8.8": true,
		"10.0.0.1": false, "::1": false, "fc00::1": false, "169.254.169.254": false,
	} {
		if got := checkAddress(netip.MustParseAddr(address), allowed) == nil; got != want {
			t.Errorf("%s is accepted: %v, want %v", address, got, want)
		}
	}
}
