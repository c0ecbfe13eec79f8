// Package httpclient builds every HTTP client and transport of the binary, so that none keeps using a dead connection. It doesn't
// know whom they call.
package httpclient

import (
	"net/http"
	"time"
)

const (
	// pingAfter is how long an HTTP/2 connection may be silent before it gets a ping.
	pingAfter = 5 * time.Second
	// pingTimeout is as long as a token refresh may take. A shorter one would cut off a provider that only pauses, and lose its tokens.
	pingTimeout = 10 * time.Second
)

// WithPings makes a transport close an HTTP/2 connection that has been silent for 15 seconds, and returns the transport. A request
// that times out leaves such a connection open, so all later requests would fail until the kernel gives up after 15 minutes.
func WithPings(transport *http.Transport) *http.Transport {
	transport.HTTP2 = &http.HTTP2Config{SendPingTimeout: pingAfter, PingTimeout: pingTimeout}
	return transport
}

// NewTransport returns a transport with pings, and otherwise with the defaults of net/http.
func NewTransport() *http.Transport {
	return WithPings(http.DefaultTransport.(*http.Transport).Clone())
}

// New returns a client that follows no redirects, because a request's secrets are only for the address that it names. A nil
// transport stands for NewTransport, and a zero timeout for no limit.
func New(transport http.RoundTripper, timeout time.Duration) *http.Client {
	if transport == nil {
		transport = NewTransport()
	}
	return &http.Client{
		Transport: transport, Timeout: timeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}
