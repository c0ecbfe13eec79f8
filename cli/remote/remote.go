package remote

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/internal/httpclient"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/session"
)

const (
	DefaultAddr = "127.0.0.1:8081"
	// askTimeout is longer than the node's own deadline for a request, so that the caller receives the node's response.
	askTimeout = 10 * time.Second
	// MaxResponse limits the size of a response. A list of 200 sessions with 64 KiB each takes 13 MiB, if the node does not
	// end the page earlier.
	MaxResponse = 32 << 20
)

// Remote holds the flags of a command that sends requests to running nodes.
type Remote struct {
	Addrs  []string
	Key    string // an API key, or what checkKey has chosen in its place
	Output string
	// ExtraTime is added to the time limit of each request, for a node that must wait for somebody else.
	ExtraTime time.Duration

	clusterKeyFile string
	flags          *settings.Flags
	idempotencyKey string       // shared by all attempts of one write
	client         *http.Client // see ForList
}

func (r *Remote) Flags(f *settings.Flags) {
	r.NodeFlags(f)
	f.WordVarP(&r.Output, "output", "o", output.Table, "table or json")
}

// NodeFlags declares the flags that say where to send requests, and with which key.
func (r *Remote) NodeFlags(f *settings.Flags) {
	r.flags = f
	f.NamesVar(&r.Addrs, "addr", []string{DefaultAddr}, "comma-separated nodes, as HOST:PORT or URLs; if one doesn't respond, the next one is used")
	f.StringVar(&r.Key, "key", "", "service, operator or support key; prefer setting "+settings.Variable("key")+", because other users of this machine can see flags")
	ClusterKeyFlag(f, &r.clusterKeyFile)
}

// ClusterKeyFlag declares the flag with which every command finds the cluster key.
func ClusterKeyFlag(f *settings.Flags, path *string) {
	f.PathVar(path, "cluster-key-file", packagedClusterKey, "without a key, requests are signed with the cluster key in this file, and have an operator's permissions")
}

func (r *Remote) Check() error {
	return errors.Join(
		settings.OneOf("output", cmp.Or(r.Output, output.Table), output.Table, output.JSON),
		settings.Check(len(r.Addrs) > 0, "addr: at least one node is required"),
		CheckAddrs(r.Addrs),
		r.checkKey(),
	)
}

// CheckAddrs returns an error for each address that BaseURL rejects, joined.
func CheckAddrs(addrs []string) error {
	var faults []error
	for _, addr := range addrs {
		_, err := BaseURL(addr)
		faults = append(faults, err)
	}
	return errors.Join(faults...)
}

// BaseURL converts the address of a node, HOST:PORT or a URL without a path, to a URL to which a path can be appended.
func BaseURL(addr string) (string, error) {
	text := addr
	if !strings.Contains(text, "://") {
		text = "http://" + text
		if trusted.Load().isAt(addr) {
			text = "https://" + addr
		}
	}
	if !strings.Contains(text, "%25") {
		text = strings.Replace(text, "%", "%25", 1) // the zone of an IPv6 address, such as fe80::1%eth0
	}
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" || (u.Scheme != "http" && u.Scheme != "https") || strings.Trim(u.Path, "/") != "" || u.User != nil {
		return "", fmt.Errorf("addr %q: must be HOST:PORT, http://HOST:PORT or https://HOST[:PORT]", addr)
	}
	return (&url.URL{Scheme: u.Scheme, Host: u.Host}).String(), nil
}

// UsesTLS reports whether requests to an address use HTTPS. If so, they must also use it for the members that this node names.
func UsesTLS(addr string) bool {
	base, _ := BaseURL(addr)
	return strings.HasPrefix(base, "https://")
}

// Rejection is the error for a response with an error status. Its texts come from the problem document (RFC 9457) in the
// response.
type Rejection struct {
	addr      string
	signed    bool // with the cluster key
	inherited bool // the key is from the environment, and isn't an operator's
	Status    int
	Code      string `json:"code"`
	Title     string `json:"title"`
	Detail    string `json:"detail"`
}

func (r *Rejection) Error() string {
	sentence := cmp.Or(r.Detail, r.Title, http.StatusText(r.Status))
	text := fmt.Sprintf("%s responds: %s (%d", r.addr, output.Printable(strings.TrimSuffix(sentence, ".")), r.Status)
	if r.Code != "" {
		text += " " + output.Printable(r.Code)
	}
	text += ")"
	if r.Code == "" && (r.Status == http.StatusNotFound || r.Status == http.StatusRequestEntityTooLarge) {
		text += "; this response isn't from Holdfast's API, so a load balancer may have blocked the request: " + UseNodeAddr
	}
	if r.signed && r.Status == http.StatusUnauthorized {
		text += "; no key is set, so the request was signed with the cluster key of this machine: set " + settings.Variable("key") + " to an operator key of that cluster"
	}
	if r.inherited && r.Code == string(session.CodeForbidden) {
		text += "; the key comes from the variable HOLDFAST_KEY, perhaps from an app's .env: " +
			"to act as an operator, run unset HOLDFAST_KEY on a node, or set it to an operator key"
	}
	return text
}

// UseNodeAddr is the remedy if an address doesn't serve the routes for operators.
const UseNodeAddr = "set --addr to a node's own address, its --http-addr"

// IsNotFound reports whether a node has responded with 404. A load balancer's 404 doesn't count.
func IsNotFound(err error) bool {
	rejected, responded := errors.AsType[*Rejection](err)
	return responded && rejected.Status == http.StatusNotFound && rejected.Code != ""
}

// NeedsChange reports whether a request would fail in the same way if it were repeated, because its key, its address, or the
// server's certificate is wrong.
func NeedsChange(err error) bool {
	if rejected, responded := errors.AsType[*Rejection](err); responded {
		return rejected.Status/100 == 3 || slices.Contains([]int{
			http.StatusBadRequest, http.StatusUnauthorized, http.StatusForbidden, http.StatusNotFound, http.StatusRequestEntityTooLarge,
		}, rejected.Status)
	}
	_, lasting := errors.AsType[lastingError](err)
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	_, noTLS := errors.AsType[tls.RecordHeaderError](err)
	name, lookedUp := errors.AsType[*net.DNSError](err)
	return lasting || untrusted || noTLS || errors.Is(err, http.ErrSchemeMismatch) || lookedUp && name.IsNotFound
}

// FixFirst returns the advice to repeat a command. If that alone can't help with err, the advice says so.
func FixFirst(err error, repeat string) string {
	if NeedsChange(err) {
		return "fix that, and then " + repeat
	}
	return repeat
}

// Ask sends a request to one node after the other until one responds, and decodes the response into out. It skips nodes that
// cannot be reached or that respond with 503, except for upgrade_pending, which concerns the whole cluster. A skipped node may
// execute the request all the same, even much later, so all attempts of a write have the same Idempotency-Key. If a route
// ignores that header, its requests must be safe to repeat, and the response describes the last execution, which may have
// changed nothing.
func (r *Remote) Ask(ctx context.Context, method, path string, out any) error {
	return r.Send(ctx, method, path, nil, out)
}

// Send is like Ask, but also sends a request body, which it encodes as JSON. Both "in" and "out" may be nil.
func (r *Remote) Send(ctx context.Context, method, path string, in, out any) error {
	_, err := r.Write(ctx, method, path, in, out)
	return err
}

// Write is like Send, but also reports whether a skipped node may have executed the request, or a part of it.
func (r *Remote) Write(ctx context.Context, method, path string, in, out any) (resumed bool, err error) {
	var body []byte
	if in != nil {
		if body, err = json.Marshal(in); err != nil {
			return false, err
		}
	}
	once := *r
	once.idempotencyKey = rand.Text()
	var faults []error
	for i, addr := range r.Addrs {
		err := once.SendOne(ctx, addr, method, path, body, out)
		rejected, responded := errors.AsType[*Rejection](err)
		final := responded && (rejected.Status != http.StatusServiceUnavailable || rejected.Code == string(session.CodeUpgradePending))
		if err == nil || final || ctx.Err() != nil {
			r.prefer(i)
			return resumed, err
		}
		resumed = resumed || mayHaveRun(err)
		faults = append(faults, err)
	}
	return resumed, oneLine(faults)
}

// oneLine joins the errors of several nodes. NeedsChange is true for the result if it's true for each of them.
func oneLine(faults []error) error {
	joined := output.OneLine(faults)
	if slices.ContainsFunc(faults, func(err error) bool { return err != nil && !NeedsChange(err) }) {
		return joined
	}
	return lastingError{joined}
}

type lastingError struct{ error }

// mayHaveRun reports whether a failed request may have had an effect: the node says so, or the connection broke after it was opened.
func mayHaveRun(err error) bool {
	if rejected, responded := errors.AsType[*Rejection](err); responded {
		return rejected.Code == string(session.CodeOutcomeUnknown)
	}
	dial, network := errors.AsType[*net.OpError](err)
	return !network || dial.Op != "dial"
}

// CountTooLow is the warning for a write that was retried on another node, whose response counts only its own work.
const CountTooLow = "the count may be too low, because it leaves out an earlier attempt on another node"

// prefer makes the next call begin with the i-th node.
func (r *Remote) prefer(i int) { r.Addrs = slices.Concat(r.Addrs[i:], r.Addrs[:i]) }

// ForList returns a copy of r that reuses its connections. If such a connection breaks, net/http may repeat the request,
// with the same Idempotency-Key.
func (r *Remote) ForList() *Remote {
	reusing := *r
	reusing.client = listClient
	return &reusing
}

// SendOne sends a request to one node, and decodes the response into out, which may be nil.
func (r *Remote) SendOne(ctx context.Context, addr, method, path string, body []byte, out any) error {
	err := r.sendOne(ctx, addr, method, path, body, out)
	rejected, responded := errors.AsType[*Rejection](err)
	looks := method == http.MethodGet && strings.HasPrefix(path, "/cluster/")
	if !responded || rejected.Code != string(session.CodeStaleNode) || r.Signs() || !looks {
		return err
	}
	// A node that is cut off accepts hardly any API key, because the others may have revoked it. It still accepts the cluster key, which
	// is used only to look at the cluster: a change must not get more rights than the API key has.
	signing := &Remote{Key: ClusterKey(r.clusterKeyFile)}
	if signing.Key == "" {
		return err
	}
	return signing.sendOne(ctx, addr, method, path, body, out)
}

func (r *Remote) sendOne(ctx context.Context, addr, method, path string, body []byte, out any) error {
	ctx, cancel := context.WithTimeout(ctx, askTimeout+r.ExtraTime)
	defer cancel()
	request, err := r.NewRequest(ctx, addr, method, path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	if body != nil {
		request.Header.Set("Content-Type", "application/json")
	}
	if r.idempotencyKey != "" && method != http.MethodGet {
		request.Header.Set("Idempotency-Key", r.idempotencyKey)
	}
	response, err := Do(cmp.Or(r.client, AskClient), addr, request)
	if err != nil {
		return err
	}
	return Decode(addr, response, out)
}

// NewRequest returns a request to one node, with the API key or signed with the cluster key.
func (r *Remote) NewRequest(ctx context.Context, addr, method, path string, body io.Reader) (*http.Request, error) {
	base, err := BaseURL(addr)
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, method, base+path, body)
	if err != nil {
		return nil, err
	}
	if err := r.authorize(request); err != nil {
		return nil, err
	}
	return request, nil
}

// Do sends a request to the node at addr. A response with another status than 2xx is returned as a Rejection. The caller must
// close the body of the response.
func Do(client *http.Client, addr string, request *http.Request) (*http.Response, error) {
	response, err := client.Do(request)
	if err != nil {
		// Leave out the text that net/http adds, which repeats the method and the address.
		if inner, ok := errors.AsType[*url.Error](err); ok {
			err = inner.Err
		}
		return nil, fmt.Errorf("%s does not respond: %w", addr, err)
	}
	if response.StatusCode/100 == 2 {
		return response, nil
	}
	defer response.Body.Close()
	defer time.AfterFunc(askTimeout, func() { response.Body.Close() }).Stop() // TransferClient has no time limit
	raw, err := readResponse(addr, response.Body)
	if err != nil {
		return nil, err
	}
	rejected := &Rejection{addr: addr, Status: response.StatusCode}
	_ = json.Unmarshal(raw, rejected) // without a problem document, the error contains only the status
	rejected.signed = strings.HasPrefix(request.Header.Get("Authorization"), auth.ClusterScheme)
	key, isBearer := strings.CutPrefix(request.Header.Get("Authorization"), "Bearer ")
	rejected.inherited = isBearer && !strings.HasPrefix(key, "hfo_") && strings.Contains(os.Getenv(settings.Variable("key")), key)
	return nil, rejected
}

// Decode reads the response of the node at addr into out, which may be nil, and closes it.
func Decode(addr string, response *http.Response, out any) error {
	defer response.Body.Close()
	raw, err := readResponse(addr, response.Body)
	if err != nil || out == nil {
		return err
	}
	if err := json.NewDecoder(bytes.NewReader(raw)).Decode(out); err != nil {
		return fmt.Errorf("the response of %s is not JSON: %w", addr, err)
	}
	return nil
}

func readResponse(addr string, body io.Reader) ([]byte, error) {
	raw, err := io.ReadAll(io.LimitReader(body, MaxResponse+1))
	switch {
	case err != nil:
		return nil, fmt.Errorf("the response of %s ended early: %w", addr, err)
	case len(raw) > MaxResponse:
		return nil, fmt.Errorf("%s responds with more than %d MiB: check whether this is a Holdfast node", addr, MaxResponse>>20)
	}
	return raw, nil
}

// ReadAtMost reads a body that must not be longer than limit.
func ReadAtMost(body io.Reader, limit int64) (io.Reader, error) {
	raw, err := io.ReadAll(io.LimitReader(body, limit+1))
	if err == nil && int64(len(raw)) > limit {
		err = fmt.Errorf("the response has more than %d bytes", limit)
	}
	return bytes.NewReader(raw), err
}

// listClient keeps more idle connections than a list has workers.
var listClient = httpclient.New(httpclient.WithPings(&http.Transport{
	MaxIdleConnsPerHost: 64, IdleConnTimeout: time.Second, DialTLSContext: dialTLS,
}), 0)

// AskClient opens a new connection for each request. Commands for lists of users and transfers of backups use other clients.
var AskClient = httpclient.New(httpclient.WithPings(&http.Transport{Proxy: nil, DisableKeepAlives: true, DialTLSContext: dialTLS}), 0)
