package request

import (
	"errors"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"

	"golang.org/x/net/idna"
)

func SplitHost(hostPort string) (host, port string) {
	host, port, err := net.SplitHostPort(hostPort)
	if err != nil {
		return strings.Trim(hostPort, "[]"), ""
	}
	return host, port
}

// ParseHostName returns a host name or an IP address, without brackets, in the form that clients send.
func ParseHostName(text string) (string, error) {
	text = strings.ToLower(text)
	if addr, err := netip.ParseAddr(strings.Trim(text, "[]")); err == nil {
		return addr.WithZone("").String(), nil
	}
	for i := range len(text) {
		if text[i] >= 0x80 {
			return idna.Lookup.ToASCII(text)
		}
	}
	if text == "" || strings.ContainsAny(text, " \t/*@:[]") {
		return "", errors.New("must be a host name or an IP address")
	}
	return text, nil
}

// NormalizeOrigin returns an origin in the form that browsers send in the header Origin: in lower case, without the default
// port, and with international names in ASCII. The origins of apps and browser extensions, such as capacitor://localhost,
// stay as they are. Patterns with * are errors, because anybody who can register a matching name would gain access.
func NormalizeOrigin(text string) (string, error) {
	if strings.Contains(text, "*") {
		return "", errors.New("patterns are not supported: list each origin, such as https://app.example.com")
	}
	u, err := url.Parse(text)
	switch {
	case err != nil || u.Scheme == "" || u.Host == "":
		return "", errors.New("must be scheme://host[:port], such as https://app.example.com")
	case strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.Fragment != "" || u.User != nil:
		return "", errors.New("must be only scheme://host[:port], without a user, a path or a query")
	case u.Scheme != "https" && u.Scheme != "http":
		return u.Scheme + "://" + u.Host, nil
	}
	host, err := ParseHostName(u.Hostname())
	if err != nil {
		return "", err
	}
	if strings.Contains(host, ":") {
		host = "[" + host + "]"
	}
	if u.Port() == "" {
		return u.Scheme + "://" + host, nil
	}
	port, err := strconv.ParseUint(u.Port(), 10, 16)
	if err != nil || port == 0 {
		return "", errors.New("the port must be between 1 and 65535")
	}
	if u.Scheme == "https" && port == 443 || u.Scheme == "http" && port == 80 {
		return u.Scheme + "://" + host, nil
	}
	return u.Scheme + "://" + host + ":" + strconv.FormatUint(port, 10), nil
}

// IsCrossOrigin reports whether a browser has sent a write from a page of an origin that isn't trusted.
func (c *Call) IsCrossOrigin(r *http.Request) bool { return c.node.origins.Check(r) != nil }
