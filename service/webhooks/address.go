package webhooks

import (
	"fmt"
	"net/netip"
	"slices"
)

// specialRanges lists the ranges within public address space, and the better known ones outside it, that a webhook must
// not reach. Sources are IANA's registries of special-purpose addresses (RFC 6890). The order matters: the first range
// that contains an address names the reason.
var specialRanges = []struct {
	prefix netip.Prefix
	kind   string
}{
	{netip.MustParsePrefix("0.0.0.0/8"), "unspecified"},
	{netip.MustParsePrefix("10.0.0.0/8"), "private"},
	{netip.MustParsePrefix("100.64.0.0/10"), "shared by a provider's customers"},
	{netip.MustParsePrefix("127.0.0.0/8"), "loopback"},
	{netip.MustParsePrefix("168.63.129.16/32"), "a cloud provider's metadata service"},
	{netip.MustParsePrefix("169.254.0.0/16"), "link-local, which includes metadata services"},
	{netip.MustParsePrefix("172.16.0.0/12"), "private"},
	{netip.MustParsePrefix("192.0.0.0/24"), "reserved for protocols"},
	{netip.MustParsePrefix("192.0.2.0/24"), "reserved for documentation"},
	{netip.MustParsePrefix("192.31.196.0/24"), "reserved for protocols"},
	{netip.MustParsePrefix("192.52.193.0/24"), "reserved for protocols"},
	{netip.MustParsePrefix("192.88.99.0/24"), "reserved for protocols"},
	{netip.MustParsePrefix("192.168.0.0/16"), "private"},
	{netip.MustParsePrefix("192.175.48.0/24"), "reserved for protocols"},
	{netip.MustParsePrefix("198.18.0.0/15"), "reserved for benchmarks"},
	{netip.MustParsePrefix("198.51.100.0/24"), "reserved for documentation"},
	{netip.MustParsePrefix("203.0.113.0/24"), "reserved for documentation"},
	{netip.MustParsePrefix("224.0.0.0/4"), "multicast"},
	{netip.MustParsePrefix("240.0.0.0/4"), "reserved"},

	{netip.MustParsePrefix("::/128"), "unspecified"},
	{netip.MustParsePrefix("::1/128"), "loopback"},
	{netip.MustParsePrefix("64:ff9b::/96"), "translated to IPv4 (NAT64)"},
	{netip.MustParsePrefix("64:ff9b:1::/48"), "translated to IPv4 (NAT64)"},
	{netip.MustParsePrefix("2001::/23"), "reserved for protocols"},
	{netip.MustParsePrefix("2001:db8::/32"), "reserved for documentation"},
	{netip.MustParsePrefix("2002::/16"), "a tunnel to IPv4 (6to4)"},
	{netip.MustParsePrefix("2620:4f:8000::/48"), "reserved for protocols"},
	{netip.MustParsePrefix("3fff::/20"), "reserved for documentation"},
	{netip.MustParsePrefix("fc00::/7"), "private"},
	{netip.MustParsePrefix("fe80::/10"), "link-local"},
	{netip.MustParsePrefix("fec0::/10"), "private"},
	{netip.MustParsePrefix("ff00::/8"), "multicast"},
}

// publicIPv6 is the only range from which public unicast addresses of IPv6 are assigned.
var publicIPv6 = netip.MustParsePrefix("2000::/3")

// checkAddress returns an error if a webhook must not connect to an address: it is neither a public unicast address nor
// in one of the allowed ranges. An IPv4 address that is mapped into IPv6 counts as the IPv4 address.
func checkAddress(address netip.Addr, allowed []netip.Prefix) error {
	address = address.Unmap().WithZone("")
	if inRanges(address, allowed) {
		return nil
	}
	if kind := specialKind(address); kind != "" {
		return fmt.Errorf("the address %s is %s: --webhook-allow would have to include it", address, kind)
	}
	return nil
}

// specialKind says what kind of address this is, or returns "" for a public unicast address.
func specialKind(address netip.Addr) string {
	if !address.IsValid() {
		return "invalid"
	}
	for _, r := range specialRanges {
		if r.prefix.Contains(address) {
			return r.kind
		}
	}
	if address.Is6() && !publicIPv6.Contains(address) {
		return "reserved"
	}
	return ""
}

func inRanges(address netip.Addr, ranges []netip.Prefix) bool {
	address = address.Unmap().WithZone("")
	return slices.ContainsFunc(ranges, func(prefix netip.Prefix) bool { return prefix.Contains(address) })
}
