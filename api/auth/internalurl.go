package auth

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/internal/httpclient"
)

// InternalURL is a second address of a login provider, at which nodes call it. Browsers use the public one, which is also in
// tokens. Both are http or https addresses without a slash at the end.
type InternalURL struct{ Public, Internal string }

// ParseInternalURLs parses the values of --provider-internal-url. It returns all faults at once.
func ParseInternalURLs(texts []string) ([]InternalURL, error) {
	var urls []InternalURL
	var faults []error
	for _, text := range texts {
		public, internal, _ := strings.Cut(text, "=")
		u := InternalURL{strings.TrimRight(public, "/"), strings.TrimRight(internal, "/")}
		switch {
		case strings.ContainsAny(text, "?#") || validAddress(u.Public) != nil || validAddress(u.Internal) != nil:
			faults = append(faults, fmt.Errorf("provider-internal-url %q: must be PUBLIC=INTERNAL, two http or https addresses, such as https://sso.example.com=http://keycloak:8080", text))
		case slices.ContainsFunc(urls, func(other InternalURL) bool { return other.Public == u.Public }):
			faults = append(faults, fmt.Errorf("provider-internal-url %q: %s already has an internal address", text, u.Public))
		}
		urls = append(urls, u)
	}
	return urls, errors.Join(faults...)
}

// Serves reports whether the provider with this issuer is at the public address.
func (u InternalURL) Serves(issuer string) bool {
	_, ok := u.internal(issuer)
	return ok
}

// internal returns the internal address for a public one, or false if this is the address of something else.
func (u InternalURL) internal(address string) (string, bool) {
	return replaceBase(address, u.Public, u.Internal)
}

// public returns the public address of an endpoint in a discovery document that was read at the internal address. Some providers
// derive these addresses from that of the request, and others take only the host from its headers.
func (u InternalURL) public(endpoint string) string {
	public, _ := url.Parse(u.Public)
	seen, _ := url.Parse(u.Internal) // ParseInternalURLs has checked both
	seen.Host = public.Host
	for _, base := range []string{u.Internal, seen.String()} {
		if found, ok := replaceBase(endpoint, base, u.Public); ok {
			return found
		}
	}
	return endpoint
}

// replaceBase replaces the beginning of an address. It returns false if the address does not begin with "from".
func replaceBase(address, from, to string) (string, bool) {
	rest, ok := strings.CutPrefix(address, from)
	return to + rest, ok && (rest == "" || rest[0] == '/' || rest[0] == '?')
}

// tls returns the settings for connections to the internal address. Some providers have a certificate for their internal name
// there, and others, such as an ingress, that for the public name. Either proves that it is the provider.
func (u InternalURL) tls() *tls.Config {
	public, _ := url.Parse(u.Public)
	internal, _ := url.Parse(u.Internal)
	config := &tls.Config{ServerName: public.Hostname(), InsecureSkipVerify: true} // VerifyConnection verifies the certificate
	config.VerifyConnection = func(state tls.ConnectionState) error {
		chain := x509.VerifyOptions{Roots: config.RootCAs, Intermediates: x509.NewCertPool()}
		for _, cert := range state.PeerCertificates[1:] {
			chain.Intermediates.AddCert(cert)
		}
		leaf := state.PeerCertificates[0]
		if _, err := leaf.Verify(chain); err != nil {
			return err
		}
		if leaf.VerifyHostname(public.Hostname()) == nil {
			return nil
		}
		return leaf.VerifyHostname(internal.Hostname())
	}
	return config
}

// providerTransport sends requests to login providers. Those for a public address with an internal one go there, with the
// headers of a reverse proxy, so the provider sends the same responses as to browsers.
type providerTransport struct {
	*http.Transport // for all other addresses
	urls            []InternalURL
	internal        []*http.Transport // for each of urls
}

func newProviderTransport(urls []InternalURL) *providerTransport {
	open := func() *http.Transport {
		transport := httpclient.NewTransport()
		transport.MaxResponseHeaderBytes = 64 << 10
		return transport
	}
	t := &providerTransport{Transport: open(), urls: urls}
	fromEnvironment := t.Proxy
	t.Proxy = func(r *http.Request) (*url.URL, error) {
		if r.URL.Scheme == "http" {
			return nil, nil // the proxy in HTTP_PROXY would see the client secret and the users' tokens
		}
		return fromEnvironment(r)
	}
	for _, u := range urls {
		transport := open()
		transport.TLSClientConfig = u.tls()
		transport.Proxy = nil // it leads to the outside, where nobody knows internal names
		t.internal = append(t.internal, transport)
	}
	return t
}

// RoundTrip implements http.RoundTripper.
func (t *providerTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	for i, u := range t.urls {
		address, ok := u.internal(request.URL.String())
		if !ok {
			continue
		}
		internal := request.Clone(request.Context())
		internal.Host = request.URL.Host
		internal.Header.Set("X-Forwarded-Host", request.URL.Host)
		internal.Header.Set("X-Forwarded-Proto", request.URL.Scheme)
		var err error
		if internal.URL, err = url.Parse(address); err != nil {
			return nil, err
		}
		response, err := t.internal[i].RoundTrip(internal)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", target(internal), err)
		}
		return response, nil
	}
	return t.Transport.RoundTrip(request)
}

// target describes where a request goes. At an internal address, a proxy may not know the public host name.
func target(r *http.Request) string {
	if r.Host == "" || r.Host == r.URL.Host {
		return r.URL.String()
	}
	return fmt.Sprintf("%s (host name %s)", r.URL, r.Host)
}

// CloseIdleConnections closes all connections that are not in use.
func (t *providerTransport) CloseIdleConnections() {
	t.Transport.CloseIdleConnections()
	for _, transport := range t.internal {
		transport.CloseIdleConnections()
	}
}
