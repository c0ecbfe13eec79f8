package webhooks

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/internal/httpclient"
)

const (
	// SendTimeout is how long a receiver may take to respond.
	SendTimeout = 15 * time.Second
	// fallbackTimeout limits the wait for a connection if the receiver has another address. It allows for one lost packet.
	fallbackTimeout = 2 * time.Second
	// maxRetryAfter limits the pause that a receiver can ask for.
	maxRetryAfter = time.Hour
	// maxErrorBytes limits the text that is stored about a failed request, as JSON.
	maxErrorBytes = 120
)

// Network is how requests reach a receiver. Tests replace it by one in memory.
type Network struct {
	// Resolve returns the addresses of a host name.
	Resolve func(ctx context.Context, host string) ([]netip.Addr, error)
	// Dial connects to an address that has been checked.
	Dial func(ctx context.Context, address netip.AddrPort) (net.Conn, error)
}

// realNetwork uses the system's resolver and TCP.
func realNetwork() Network {
	return Network{
		Resolve: func(ctx context.Context, host string) ([]netip.Addr, error) {
			return net.DefaultResolver.LookupNetIP(ctx, "ip", host)
		},
		Dial: func(ctx context.Context, address netip.AddrPort) (net.Conn, error) {
			return new(net.Dialer).DialContext(ctx, "tcp", address.String())
		},
	}
}

// dialer connects to receivers. It resolves a name once, and connects only to addresses that it has checked itself. So a
// name that changes its address between the check and the connection gains nothing.
type dialer struct {
	network Network
	allowed []netip.Prefix
	plain   bool // the URL begins with http://, which is accepted in the allowed ranges only
}

func (d *dialer) dial(ctx context.Context, _, hostPort string) (net.Conn, error) {
	host, portText, err := net.SplitHostPort(hostPort)
	if err != nil {
		return nil, err
	}
	port, err := strconv.ParseUint(portText, 10, 16)
	if err != nil {
		return nil, fmt.Errorf("the port %q is not a number", portText)
	}
	var addresses []netip.Addr
	if literal, err := netip.ParseAddr(host); err == nil {
		addresses = []netip.Addr{literal}
	} else if addresses, err = d.network.Resolve(ctx, host); err != nil {
		return nil, err
	}
	err = fmt.Errorf("%s has no address", host)
	for i, address := range addresses {
		if rejected := d.check(address); rejected != nil {
			err = rejected
			continue
		}
		timeout := fallbackTimeout
		if i == len(addresses)-1 {
			timeout = SendTimeout // the transport dials without the request's deadline
		}
		attempt, cancel := context.WithTimeout(ctx, timeout)
		conn, failed := d.network.Dial(attempt, netip.AddrPortFrom(address.Unmap(), uint16(port)))
		cancel()
		if failed == nil {
			return conn, nil
		}
		if err = failed; ctx.Err() != nil {
			break
		}
	}
	return nil, err
}

func (d *dialer) check(address netip.Addr) error {
	if d.plain && !inRanges(address, d.allowed) {
		return fmt.Errorf("the URL must begin with https://, because --webhook-allow does not include the address %s", address)
	}
	return checkAddress(address, d.allowed)
}

// sender sends the requests of one webhook.
type sender struct {
	url       string
	transport *http.Transport
}

// newSender returns a sender that uses no proxy. It has connections of its own, so that webhooks do not affect each
// other.
func newSender(to string, network Network, allowed []netip.Prefix) *sender {
	d := &dialer{network: network, allowed: allowed, plain: !strings.HasPrefix(strings.ToLower(to), "https:")}
	return &sender{url: to, transport: httpclient.WithPings(&http.Transport{
		DialContext: d.dial, ForceAttemptHTTP2: true, TLSHandshakeTimeout: SendTimeout, MaxIdleConnsPerHost: maxParallel,
		IdleConnTimeout: 30 * time.Second, MaxResponseHeaderBytes: 64 << 10, DisableCompression: true,
	})}
}

func (s *sender) close() { s.transport.CloseIdleConnections() }

// outcome is the result of one request.
type outcome struct {
	status     int           // 0 if there was no response
	retryAfter time.Duration // what the receiver asked for, or 0
	connected  bool
	problem    string // empty if the receiver has accepted the message
	took       time.Duration
}

func (o *outcome) ok() bool { return o.problem == "" }

// send sends a message once. It follows no redirects.
func (s *sender) send(ctx context.Context, m message, secrets []secret) (o outcome) {
	ctx, cancel := context.WithTimeout(ctx, SendTimeout)
	defer cancel()
	started := time.Now()
	ctx = httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(httptrace.GotConnInfo) { o.connected = true }})
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, s.url, bytes.NewReader(m.body))
	if err != nil {
		o.problem = clipError(err)
		return o
	}
	request.Header = http.Header{
		"Content-Type": {"application/json"}, "User-Agent": {"Holdfast-Webhooks"},
		"Webhook-Id": {m.id}, "Webhook-Timestamp": {strconv.FormatInt(started.Unix(), 10)},
		"Webhook-Signature": {signature(secrets, m.id, started, m.body)},
		// Without a value this header is not sent. It tells the transport that it may repeat the request if the receiver
		// has closed an idle connection.
		"Idempotency-Key": {},
	}
	response, err := s.transport.RoundTrip(request)
	o.took = time.Since(started)
	if err != nil {
		o.problem = clipError(err)
		if ctx.Err() != nil {
			o.problem = fmt.Sprintf("no response within %s", o.took.Round(time.Millisecond))
		}
		return o
	}
	// Reading the body allows the transport to use the connection again.
	_, _ = io.CopyN(io.Discard, response.Body, 16<<10)
	_ = response.Body.Close()
	o.status = response.StatusCode
	if o.status < 200 || o.status > 299 {
		o.problem = fmt.Sprintf("the receiver responded with status %d", o.status)
		if o.status/100 == 3 { // Location is left out, because it can contain a credential
			o.problem += ", and redirects aren't followed: use the final URL, with https and any trailing slash"
		}
		o.retryAfter = parseRetryAfter(response.Header.Get("Retry-After"), time.Now())
	}
	return o
}

// parseRetryAfter returns the pause that the header Retry-After asks for, in seconds or as a date, and 0 if it is
// missing or malformed.
func parseRetryAfter(text string, now time.Time) time.Duration {
	pause := time.Duration(0)
	if seconds, err := strconv.ParseUint(text, 10, 31); err == nil {
		pause = time.Duration(seconds) * time.Second
	} else if at, err := http.ParseTime(text); err == nil {
		pause = at.Sub(now)
	}
	return min(max(pause, 0), maxRetryAfter)
}

// clipError returns a short text without the URL, which may contain a credential.
func clipError(err error) string {
	if wrapped, ok := errors.AsType[*url.Error](err); ok {
		err = wrapped.Err
	}
	return clip(err.Error())
}

func clip(text string) string {
	text = strings.ToValidUTF8(strings.Join(strings.Fields(text), " "), "?")
	size := 0
	for i, r := range text {
		// JSON needs up to 6 bytes for a character. Receivers choose the text, and 1,000 of them must fit in a document.
		if size += len(encode(string(r))) - len(`""`); size > maxErrorBytes {
			return text[:i] + "…"
		}
	}
	return text
}
