package holdfast

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/client/internal/logouts"
	"github.com/holdfastdb/holdfast/client/internal/secret"
	"github.com/holdfastdb/holdfast/client/internal/servicekey"
)

// Config configures a Client. The zero value reads HOLDFAST_ADDR and HOLDFAST_KEY.
type Config struct {
	// Addresses are the addresses of the nodes or of a load balancer, such as "192.0.2.1:8081" or
	// "https://holdfast.internal". Default: HOLDFAST_ADDR, separated by commas, or http://127.0.0.1:8080.
	Addresses []string
	// Key is the service key "hfk_…". Default: HOLDFAST_KEY. Without a key, calls need a session token or a login JWT.
	Key string
	// Timeout limits a call with all its attempts. Default: 10s. A context may end the call earlier.
	Timeout time.Duration
	// AttemptTimeout limits one attempt on one node. Default: 6s, because nodes answer within 5s. Reads without the
	// option Strong get a third of this time, because they never wait for the election of a leader. While another
	// node seems to work, most calls leave a sick node after about a second.
	AttemptTimeout time.Duration
	// TLS configures https, for example with a private certificate authority or a client certificate.
	TLS *tls.Config
	// Transport replaces the client's own HTTP transport, for example by a twin.Twin, a cluster in memory for tests. If
	// it is set, TLS is ignored, and each call gets a request of its own.
	Transport http.RoundTripper
}

// Client is a client of a Holdfast cluster. It is safe for concurrent use. Use one Client for the whole process.
// Printing it shows no key or token.
type Client struct {
	transport *transport
	key       secret.Text
	written   writeIndexes
	reads     readCache
	logouts   logouts.Log
	stop      context.CancelFunc
	keyless   sync.Once       // logs that there is no key
	own       *http.Transport // nil if Config.Transport is set
}

func init() {
	servicekey.Of = func(client any) string { return client.(*Client).key.Reveal() }
	logouts.Of = func(items any) *logouts.Log { return &items.(*Items).caller.client.logouts }
}

// New returns a client. It does not connect to the cluster yet.
func New(config Config) (*Client, error) {
	addresses := config.Addresses
	if len(addresses) == 0 {
		addresses = pastedAddresses(os.Getenv("HOLDFAST_ADDR"))
	}
	if len(addresses) == 0 {
		addresses = []string{defaultAddress}
	}
	nodes, err := newNodes(addresses)
	if err != nil {
		return nil, err
	}
	key := pastedKey(cmp.Or(config.Key, os.Getenv("HOLDFAST_KEY")))
	if key != "" && (!strings.HasPrefix(key, "hfk_") && !strings.HasPrefix(key, "hfo_") || !printable(key)) {
		return nil, errors.New("holdfast: the key must begin with hfk_: create one with holdfast keys create")
	}
	c := &Client{key: secret.Hide(key)}
	sender := config.Transport
	if sender == nil {
		c.own = newHTTPTransport(config.TLS)
		sender = c.own
	}
	c.transport = &transport{
		http:           &http.Client{Transport: sender, CheckRedirect: noRedirects},
		nodes:          nodes,
		timeout:        cmp.Or(config.Timeout, 10*time.Second),
		attemptTimeout: cmp.Or(config.AttemptTimeout, 6*time.Second),
	}
	if c.own != nil && key != "" {
		c.transport.batches = newBatches(c.transport.exchange, key)
	}
	c.transport.open, c.stop = context.WithCancel(context.Background())
	return c, nil
}

// noRedirects makes the HTTP client return a redirect instead of following it. Otherwise the key could be sent to
// another host.
func noRedirects(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }

// dialTimeout limits the time to connect. If a name has several addresses, such as that of a headless service in
// Kubernetes, the dialer divides this time among them. Without a limit it would wait for the first one, whose machine may be
// dead, and never try the others.
const dialTimeout = 6 * time.Second

// newHTTPTransport returns a transport that keeps many idle connections, because all requests go to the same few hosts.
// It uses HTTP/1 only, so that concurrent requests do not share a connection: if one connection hangs, the others still
// work.
func newHTTPTransport(config *tls.Config) *http.Transport {
	var protocols http.Protocols
	protocols.SetHTTP1(true)
	return &http.Transport{
		Proxy:               proxy,
		DialContext:         (&net.Dialer{Timeout: dialTimeout}).DialContext,
		TLSClientConfig:     config.Clone(),
		Protocols:           &protocols,
		DisableCompression:  true, // nodes do not compress, and a proxy that does would change the ETag
		MaxIdleConnsPerHost: 256,
		IdleConnTimeout:     90 * time.Second, // less than the two minutes after which nodes close idle connections
		TLSHandshakeTimeout: 5 * time.Second,
	}
}

// proxy returns the proxy in HTTPS_PROXY for https addresses. It ignores HTTP_PROXY, because that proxy would see the key.
func proxy(r *http.Request) (*url.URL, error) {
	if r.URL.Scheme == "http" {
		return nil, nil
	}
	return http.ProxyFromEnvironment(r)
}

// Close closes idle connections, and ends the goroutines that check whether nodes are ready. Running calls continue.
func (c *Client) Close() {
	c.stop()
	c.transport.nodes.close()
	if c.own != nil {
		c.own.CloseIdleConnections()
	}
}

// Index returns the index of the latest write by this client, or "". Pass it to WithIndex to make another client's read
// include that write.
func (c *Client) Index() string { return c.written.about("") }

// printable reports whether a text can be sent as a credential in a header.
func printable(text string) bool {
	return text != "" && !strings.ContainsFunc(text, func(r rune) bool { return r <= ' ' || r > '~' })
}
