package settings

import (
	"net/netip"
	"strings"
)

// IsLoopback reports whether a host name or IP address stands for this machine only.
func IsLoopback(host string) bool {
	addr, err := netip.ParseAddr(host)
	return err == nil && addr.IsLoopback() || host == "localhost"
}

// IsLinkLocal reports whether a host is an IPv6 address like fe80::1%eth0, which has a meaning on one network interface
// only. The address may have brackets.
func IsLinkLocal(host string) bool {
	addr, err := netip.ParseAddr(strings.Trim(host, "[]"))
	return err == nil && addr.Is6() && addr.IsLinkLocalUnicast()
}
