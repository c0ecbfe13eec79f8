package request

import (
	"errors"
	"fmt"
	"net/netip"
	"strings"
	"time"
)

const (
	defaultCookieName = "holdfast" // preceded by __Host-, unless cookies are insecure
	hostPrefix        = "__Host-"
	securePrefix      = "__Secure-"
	maxCookieName     = 64 // bytes
)

// Cookie configures the cookies in which browsers keep their tokens. The zero value suits an application with a single
// host.
type Cookie struct {
	// Name is the name of the token cookie. The index cookie has the same name with the suffix "-index". Default:
	// __Host-holdfast, or holdfast with InsecureCookies.
	Name string
	// Domain makes browsers send the cookies to all hosts of this domain. Default: only to the host that set them.
	Domain string
	// Path is the path prefix for which browsers send the cookies. Default: /.
	Path string
	// SameSite is lax (default), strict or none.
	SameSite string
	// Partitioned makes browsers that block third-party cookies keep the cookies of a page in a frame on another site,
	// separately for each such site. It needs SameSite none.
	Partitioned bool
	// MaxAge limits how long a browser keeps its token. 0 means as long as the session can last. A negative value means
	// until the browser is closed.
	MaxAge time.Duration
	// FormerName is a second cookie name under which tokens are still read, for changing Name without logging users out.
	FormerName string
}

// withDefaults returns the settings with defaults for the empty fields.
func (k Cookie) withDefaults(insecure bool) Cookie {
	if k.Name == "" {
		k.Name = defaultCookieName
		if !insecure {
			k.Name = hostPrefix + k.Name
		}
	}
	if k.Path == "" {
		k.Path = "/"
	}
	if k.SameSite == "" {
		k.SameSite = "lax"
	}
	k.Domain = strings.ToLower(strings.TrimPrefix(k.Domain, "."))
	return k
}

// Validate returns an error for every setting with which browsers would silently reject the cookies.
func (k Cookie) Validate(insecure bool) error {
	var faults []error
	fault := func(format string, args ...any) { faults = append(faults, fmt.Errorf(format, args...)) }
	domain := k.Domain
	k = k.withDefaults(insecure)
	for _, named := range []struct{ flag, name string }{{"cookie-name", k.Name}, {"cookie-former-name", k.FormerName}} {
		switch {
		case !isCookieName(named.name) && named.name != "":
			fault("%s %q: must be up to %d letters, digits, \"-\", \"_\" and \".\"", named.flag, named.name, maxCookieName)
		case insecure && (hasPrefixFold(named.name, hostPrefix) || hasPrefixFold(named.name, securePrefix)):
			fault("%s %q: browsers reject a cookie with this prefix without Secure: choose another name or remove --insecure-cookies", named.flag, named.name)
		}
	}
	if k.FormerName == k.Name {
		fault("cookie-former-name %q: must differ from cookie-name", k.FormerName)
	}
	if domain != "" && !isCookieDomain(k.Domain) {
		fault("cookie-domain %q: must be the common domain of the hosts, such as example.com", domain)
	}
	if k.Path[0] != '/' || !PrintableASCII(k.Path) || strings.Contains(k.Path, ";") {
		fault("cookie-path %q: must begin with / and consist of printable ASCII characters except the semicolon", k.Path)
	}
	if hasPrefixFold(k.Name, hostPrefix) && (k.Domain != "" || k.Path != "/") {
		fault("cookie-name %q: browsers reject a cookie with this prefix that has a domain or a path other than /: choose a name without %s, such as __Secure-holdfast", k.Name, hostPrefix)
	}
	switch k.SameSite {
	case "lax", "strict":
	case "none":
		if insecure {
			fault("cookie-same-site none: browsers require Secure with this value: remove --insecure-cookies")
		}
	default:
		fault("cookie-same-site %q: must be lax, strict or none", k.SameSite)
	}
	if k.Partitioned && k.SameSite != "none" {
		fault("cookie-partitioned: browsers send cookies to frames on other sites only with cookie-same-site none: set both")
	}
	return errors.Join(faults...)
}

func hasPrefixFold(text, prefix string) bool {
	return len(text) >= len(prefix) && strings.EqualFold(text[:len(prefix)], prefix)
}

func isCookieName(text string) bool {
	return text != "" && len(text) <= maxCookieName && !strings.ContainsFunc(text, func(r rune) bool {
		return !('a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9' || strings.ContainsRune("-_.", r))
	})
}

// isCookieDomain reports whether browsers accept a text as a cookie domain: a name with several labels, or localhost,
// but not an IP address.
func isCookieDomain(text string) bool {
	if _, err := netip.ParseAddr(text); err == nil || len(text) > 253 || !strings.Contains(text, ".") && text != "localhost" {
		return false
	}
	for label := range strings.SplitSeq(text, ".") {
		if label == "" || len(label) > 63 || strings.Trim(label, "abcdefghijklmnopqrstuvwxyz0123456789-") != "" {
			return false
		}
	}
	return true
}
