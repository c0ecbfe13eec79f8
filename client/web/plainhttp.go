package web

import (
	"net/http"
	"net/netip"
	"net/url"
	"strings"
)

// warnOfRejectedCookie logs, once, why a login over plain http does not last.
func (s *Sessions) warnOfRejectedCookie(r *http.Request) {
	if !s.config.InsecureCookies && rejectsSecureCookies(r) {
		s.warnOnce(r.Context(), "a login over http is lost, because browsers reject its cookie: open the site over https, or for a test set web.Config.InsecureCookies",
			"origin", r.Header.Get("Origin"))
	}
}

// rejectsSecureCookies reports whether a page that was opened over plain http has sent the request, so that its browser
// certainly rejects cookies with Secure. Browsers send Sec-Fetch-Site only over https or to their own machine. Behind a
// proxy that ends https, Origin has the scheme that the browser uses.
func rejectsSecureCookies(r *http.Request) bool {
	page, err := url.Parse(r.Header.Get("Origin"))
	if err != nil || page.Scheme != "http" || r.TLS != nil || r.Header.Get("Sec-Fetch-Site") != "" || strings.HasPrefix(r.Header.Get("X-Forwarded-Proto"), "https") {
		return false
	}
	host, _, _ := strings.Cut(r.Header.Get("X-Forwarded-Host"), ",")
	if host == "" {
		host = r.Host
	}
	return page.Host == strings.TrimSuffix(strings.TrimSpace(host), ":80") && !isLocal(page.Hostname())
}

// isLocal reports whether browsers accept cookies with Secure from this host over http.
func isLocal(host string) bool {
	address, err := netip.ParseAddr(host)
	return host == "localhost" || strings.HasSuffix(host, ".localhost") || err == nil && address.IsLoopback()
}
