package request

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/session"
)

// maxForwardedHops limits how many forwarding proxies are examined.
const maxForwardedHops = 32

// proxies are the address ranges of trusted proxies.
type proxies []netip.Prefix

func (p proxies) trusts(address netip.Addr) bool {
	return slices.ContainsFunc(p, func(prefix netip.Prefix) bool { return prefix.Contains(address) })
}

// FromProxy reports whether the request comes directly from a trusted proxy.
func (c *Call) FromProxy() bool {
	peer, err := netip.ParseAddrPort(c.Request.RemoteAddr)
	return err == nil && c.node.proxies.trusts(peer.Addr().Unmap().WithZone(""))
}

// Address returns the sender's IP address. For a backend, the field Client has its user's instead.
func (c *Call) Address() string { return c.node.proxies.clientIP(c.Request) }

// ClientIP returns the IP address of the client that sent a request, also if a trusted proxy has forwarded it.
func (n *Node) ClientIP(r *http.Request) string {
	ip := n.proxies.clientIP(r)
	if n.cfg.OnUntrustedProxy != nil && n.proxies.ignoresHeaders(r) {
		n.cfg.OnUntrustedProxy(ip)
	}
	return ip
}

// ignoresHeaders reports whether a request names its client, but comes from a peer that isn't a trusted proxy.
func (p proxies) ignoresHeaders(r *http.Request) bool {
	if r.Header["X-Forwarded-For"] == nil && r.Header["Forwarded"] == nil {
		return false
	}
	peer, err := netip.ParseAddrPort(r.RemoteAddr)
	return err == nil && !p.trusts(peer.Addr().Unmap().WithZone(""))
}

// clientIP returns the client's IP address.
//
// If the peer of the connection is not a trusted proxy, this is the peer's address. Otherwise it is the last address in
// X-Forwarded-For that is not a trusted proxy. Addresses before that one could be forged by the client. Without
// X-Forwarded-For, the header Forwarded (RFC 7239) is used.
func (p proxies) clientIP(r *http.Request) string {
	var peer netip.AddrPort
	if len(p) > 0 {
		peer, _ = netip.ParseAddrPort(r.RemoteAddr)
	}
	if !peer.IsValid() {
		host, _ := SplitHost(r.RemoteAddr)
		return host
	}
	address := peer.Addr().Unmap().WithZone("")
	if !p.trusts(address) {
		return address.String()
	}
	hops := forwardedFor(r.Header)
	for i := len(hops) - 1; i >= 0 && i >= len(hops)-maxForwardedHops; i-- {
		hop, ok := ParseHop(hops[i])
		if !ok {
			break // "unknown", an obfuscated name or an invalid address: use the last known address
		}
		address = hop
		if !p.trusts(hop) {
			break
		}
	}
	return address.String()
}

// forwardedFor returns the addresses in X-Forwarded-For or, without this header, in Forwarded. They are in the order in
// which the proxies appended them.
func forwardedFor(h http.Header) []string {
	if lines := h["X-Forwarded-For"]; len(lines) > 0 {
		return strings.Split(strings.Join(lines, ","), ",")
	}
	var hops []string
	for _, line := range h["Forwarded"] {
		for _, element := range splitUnquoted(line, ',') {
			hop := "" // stays empty if the element has no parameter "for"
			for _, pair := range splitUnquoted(element, ';') {
				name, value, _ := strings.Cut(strings.Trim(pair, " \t"), "=")
				if strings.EqualFold(name, "for") {
					hop = strings.Trim(value, `"`)
				}
			}
			hops = append(hops, hop)
		}
	}
	return hops
}

// splitUnquoted splits text at separators outside quoted strings.
func splitUnquoted(text string, separator byte) []string {
	var parts []string
	quoted, from := false, 0
	for i := 0; i < len(text); i++ {
		switch {
		case quoted && text[i] == '\\':
			i++
		case text[i] == '"':
			quoted = !quoted
		case !quoted && text[i] == separator:
			parts = append(parts, text[from:i])
			from = i + 1
		}
	}
	return append(parts, text[from:])
}

// ParseHop parses an IP address with or without a port. An IPv6 address may have brackets.
func ParseHop(text string) (netip.Addr, bool) {
	text = strings.Trim(text, " \t")
	if withPort, err := netip.ParseAddrPort(text); err == nil {
		return withPort.Addr().Unmap().WithZone(""), true
	}
	text = strings.TrimSuffix(strings.TrimPrefix(text, "["), "]")
	address, err := netip.ParseAddr(text)
	if err != nil {
		return netip.Addr{}, false
	}
	return address.Unmap().WithZone(""), true
}

// parseClientIP reads Holdfast-Client-IP.
func parseClientIP(text string) (string, error) {
	address, err := netip.ParseAddr(strings.Trim(text, " \t"))
	if err != nil {
		return "", session.ErrInvalidRequest.With("the header Holdfast-Client-IP must be an IPv4 or IPv6 address without a port")
	}
	return address.Unmap().WithZone("").String(), nil
}
