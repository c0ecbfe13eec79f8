package holdfast

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"

	fastjson "github.com/goccy/go-json"

	"github.com/holdfastdb/holdfast/client/internal/secret"
)

// caller makes calls with one credential: a session token, a login JWT, or only the service key. With a token or a JWT,
// each read sends the latest log index from earlier answers, so that a node whose data is older waits before it
// answers. With only the service key, reads do not send this index: they concern many users, and would have to wait for
// writes to other users' sessions.
type caller struct {
	client   *Client
	terms    terms // options that apply to all its calls
	jwt      secret.Text
	hasToken bool // whether the credential is a session token, even an empty one

	mu    sync.Mutex
	token secret.Text // a rotation replaces it
	index string
	seen  string // position in the event stream from which UserSession.Events starts
}

func (c *Client) service(options []Option) *caller {
	return &caller{client: c, terms: terms{}.with(options)}
}

// newHolder returns a caller whose credential is a session token. The token may be invalid.
func (c *Client) newHolder(token string, options []Option) *caller {
	holder := c.service(options)
	holder.hasToken, holder.token, holder.index = true, secret.Hide(token), holder.terms.index
	return holder
}

// content is a request body with its Content-Type.
type content struct {
	media string
	bytes []byte
}

func jsonContent(v any) (*content, error) {
	body, err := json.Marshal(v)
	if err != nil {
		return nil, fmt.Errorf("holdfast: %w", err)
	}
	return &content{"application/json", validJSON(body)}, nil
}

// read sends a GET request. The argument "subject" is the id of the session or the path of the item that is read, or ""
// if the request reads several of them.
func (c *caller) read(ctx context.Context, subject, path string, t terms) (*answer, error) {
	return c.call(ctx, &request{method: http.MethodGet, path: path, header: c.consistencyHeader(subject, t)}, t)
}

// ask sends a read as a POST request with a JSON body, because its parameters may be too long for a URL.
func (c *caller) ask(ctx context.Context, path string, question any, t terms) (*answer, error) {
	body, err := jsonContent(question)
	if err != nil {
		return nil, err
	}
	header := c.consistencyHeader("", t)
	header.Set("Content-Type", body.media)
	return c.call(ctx, &request{method: http.MethodPost, path: path, header: header, body: body.bytes}, t)
}

// writeRequest is a write without its body.
type writeRequest struct {
	method, path string
	subject      string // id of the session or path of the item; "" for several
	header       http.Header
}

// write sends a write with an Idempotency-Key, so the cluster executes it only once even if the client retries it.
func (c *caller) write(ctx context.Context, w writeRequest, body *content, t terms) (*answer, error) {
	r := &request{method: w.method, path: w.path, header: w.header}
	if r.header == nil {
		r.header = make(http.Header, 8)
	}
	if t.idempotency == "" {
		t.idempotency = rand.Text()
	}
	set(r.header, "Idempotency-Key", t.idempotency)
	set(r.header, "If-Match", t.match)
	if body != nil {
		r.header.Set("Content-Type", body.media)
		r.body = body.bytes
	}
	a, err := c.call(ctx, r, t)
	// Remember the answer's index even if the write was refused. After a version conflict, the next read must include
	// the write that changed the version.
	if a != nil {
		c.client.written.note(w.subject, a.index())
	}
	return a, err
}

// writeJSON sends a write whose body is v, encoded as JSON.
func (c *caller) writeJSON(ctx context.Context, w writeRequest, v any, t terms) (*answer, error) {
	body, err := jsonContent(v)
	if err != nil {
		return nil, err
	}
	return c.write(ctx, w, body, t)
}

// consistencyHeader returns the headers that tell a node how recent its answer must be.
func (c *caller) consistencyHeader(subject string, t terms) http.Header {
	header := make(http.Header, 8)
	set(header, "Holdfast-Index", c.known(subject, t))
	if t.strong {
		header.Set("Holdfast-Consistency", "strong")
	}
	return header
}

// known returns the value for the header Holdfast-Index of a read. A node answers the read only after it has applied
// this index. The argument "subject" is the id of the session or the path of the item that is read, or "" if the
// request reads several of them.
func (c *caller) known(subject string, t terms) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return later(later(t.index, c.index), c.client.written.about(subject))
}

// call sends a request and returns the answer. For a status of 300 or more it returns both the answer and an error.
func (c *caller) call(ctx context.Context, r *request, t terms) (*answer, error) {
	c.identify(r.header, t)
	if t.noTouch {
		r.header.Set("Holdfast-Touch", "no")
	}
	for name, values := range r.header {
		if strings.ContainsFunc(values[0], func(r rune) bool { return r < ' ' || r == 0x7f }) {
			return nil, &Error{Code: CodeInvalidRequest, Detail: name + " contains a control character"}
		}
	}
	a, err := c.client.transport.call(ctx, r)
	if err != nil {
		return nil, err
	}
	if c.hasToken || c.jwt != nil {
		c.saw(a.index())
	}
	// Every answer of a node has an index. An answer without one comes from something else, such as a load balancer, and
	// is an error even if its status is 200.
	if a.status >= http.StatusMultipleChoices || a.index() == "" {
		err := c.refusal(a)
		if err.Code == CodeUnexpectedAnswer && strings.Contains(r.path, "%2F") {
			err.Detail = fmt.Sprintf("a proxy responded with status %d, perhaps because the key contains a slash: "+
				"Apache needs AllowEncodedSlashes NoDecode, and nocanon in ProxyPass", a.status)
		}
		return a, err
	}
	return a, nil
}

// refusal converts an answer that is not a success to an error. If the call has sent no credential, the error names the
// missing setting.
func (c *caller) refusal(a *answer) *Error {
	err := answerError(a)
	if a.status == http.StatusUnauthorized && c.client.key == nil && c.jwt == nil && !c.hasToken {
		err.Code, err.Detail = CodeKeyInvalid, "HOLDFAST_KEY is not set, and this call needs a service key"
	}
	return err
}

func (c *caller) saw(index string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.index = later(c.index, index)
	if at, ok := parseIndex(c.index); ok {
		c.seen = strconv.FormatUint(at.index, 10) + "-4294967295"
	}
}

// identify sets the headers with the credentials, and with the IP address and user agent from the option ForClient.
func (c *caller) identify(header http.Header, t terms) {
	token := c.sentToken()
	if c.jwt == nil && c.client.key != nil {
		header.Set("Authorization", "Bearer "+c.client.key.Reveal())
		set(header, "Holdfast-Session", token)
		set(header, "Holdfast-Authority", t.authority)
		set(header, "Holdfast-Client-Ip", t.ip)
		set(header, "Holdfast-Client-User-Agent", t.agent)
		return
	}
	switch {
	case c.jwt != nil:
		header.Set("Authorization", "Bearer "+c.jwt.Reveal())
	case c.hasToken:
		header.Set("Authorization", "Session "+token)
	}
	set(header, "X-Forwarded-For", t.ip) // nodes believe this header if they trust the sender as a proxy
	set(header, "User-Agent", t.agent)
}

// sentToken returns the session token to send, or "".
func (c *caller) sentToken() string {
	if !c.hasToken {
		return ""
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return headerValue(c.token.Reveal())
}

// headerValue returns the credential, or "malformed" if a header cannot carry it. The cluster refuses "malformed". If
// the credential were omitted instead, the request would run with the rights of the service key. The length is limited
// to that of the longest login JWT, because nodes accept only 32 KiB of headers in total.
func headerValue(credential string) string {
	if len(credential) > 16<<10 || !printable(credential) {
		return "malformed"
	}
	return credential
}

// setToken replaces the session token for all later calls.
func (c *caller) setToken(token string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.token = secret.Hide(token)
}

func set(header http.Header, name, value string) {
	if value != "" {
		header.Set(name, value)
	}
}

// decode decodes the JSON body of an answer into a new T.
func decode[T any](a *answer, err error) (*T, error) { return decodeWith[T](json.Unmarshal, a, err) }

// decodeSession is decode for the frequent answers with one session, where encoding/json would take a fifth of a read's CPU time.
// The faster library uses package unsafe, so it gets only the types that TestDecodeSession_AgreesWithStandardLibrary checks.
func decodeSession[T Created | sessionAnswer](a *answer, err error) (*T, error) {
	return decodeWith[T](fastjson.Unmarshal, a, err)
}

func decodeWith[T any](unmarshal func([]byte, any) error, a *answer, err error) (*T, error) {
	if err != nil {
		return nil, err
	}
	v := new(T)
	if err := unmarshal(a.body, v); err != nil {
		detail := "the response cannot be read: check that this client is as new as the nodes"
		return nil, &Error{Code: CodeUnexpectedAnswer, Status: a.status, Detail: detail, cause: err}
	}
	return v, nil
}

// query appends a query to path. The argument "pairs" contains the name of a parameter, its value, the next name, and
// so on. Parameters with an empty value are left out.
func query(path string, pairs ...string) string {
	separator := "?"
	for i := 0; i < len(pairs); i += 2 {
		if pairs[i+1] != "" {
			path += separator + pairs[i] + "=" + url.QueryEscape(validText(pairs[i+1]))
			separator = "&"
		}
	}
	return path
}

// page appends the paging parameters to path. The argument "place" is the name of the parameter that holds the
// position: "cursor" or "after", depending on the endpoint.
func (t terms) page(path, place string, pairs ...string) string {
	if t.limit != 0 {
		pairs = append(pairs, "limit", strconv.Itoa(t.limit))
	}
	return query(path, append(pairs, place, t.after)...)
}
