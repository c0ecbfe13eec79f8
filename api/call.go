package api

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strconv"
	"time"

	"github.com/julienschmidt/httprouter"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/session"
)

// Header names in net/http's canonical form. Direct map access avoids the canonicalisation in Get and Set.
const (
	headerAllow        = "Allow"
	headerAuth         = "Authorization"
	headerCacheControl = "Cache-Control"
	headerConnection   = "Connection"
	headerContentCode  = "Content-Encoding"
	headerContentLen   = "Content-Length"
	headerContentType  = "Content-Type"
	headerCookie       = "Cookie"
	headerETag         = "Etag"
	headerIfMatch      = "If-Match"
	headerIfNoneMatch  = "If-None-Match"
	headerLastEventID  = "Last-Event-Id"
	headerLocation     = "Location"
	headerRetryAfter   = "Retry-After"
	headerSetCookie    = "Set-Cookie"
	headerChallenge    = "Www-Authenticate"

	headerClientIP    = "Holdfast-Client-Ip"
	headerClientUA    = "Holdfast-Client-User-Agent"
	headerAuthority   = "Holdfast-Authority"
	headerConsistency = "Holdfast-Consistency"
	headerExpiresIn   = "Holdfast-Expires-In"
	headerHint        = "Holdfast-Hint"
	headerIdempotency = "Idempotency-Key"
	headerIndex       = "Holdfast-Index"
	headerLogin       = "Holdfast-Login"
	headerNode        = "Holdfast-Node"
	headerOwner       = "Holdfast-Owner"
	headerRequestID   = "Holdfast-Request-Id"
	headerSession     = "Holdfast-Session"
	headerSessionID   = "Holdfast-Session-Id"
	headerTouch       = "Holdfast-Touch"
	headerTTL         = "Holdfast-Ttl"
)

// Header values that many answers share. net/http copies them when it writes the head and never changes them.
var (
	noStore     = []string{"no-store"}
	noSniff     = []string{"nosniff"}
	noFrames    = []string{"default-src 'none'; base-uri 'none'; frame-ancestors 'none'"}
	ownOrigin   = []string{"same-origin"}
	httpsOnly   = []string{"max-age=31536000"} // no includeSubDomains: other hosts of the domain may not have TLS
	jsonContent = []string{"application/json"}
	closeConn   = []string{"close"}
)

// netHTTPSetsLength is the body size up to which net/http sets Content-Length itself.
const netHTTPSetsLength = 2000

// call is one request and its answer. It is also the http.ResponseWriter of handlers from other packages, and records
// the answer for the log and the metrics.
type call struct {
	s         *Server
	w         http.ResponseWriter
	r         *http.Request
	ctx       context.Context // ends at the request's deadline
	deadline  deadlineContext // the first value of ctx
	started   time.Time
	requestID string
	route     *route
	params    httprouter.Params
	sent      []parameter  // the parsed query; nil until a parameter is read
	endSpan   func(Traced) // nil if the request is not traced

	client   session.Client
	staff    *auth.Staff // who makes the request with the console; nil for any other request
	key      *auth.Key   // the API key of the request, once it was found; nil for the console and for signed requests
	keyName  string      // name of the caller's key, for the log
	operator bool        // the caller is an operator
	support  bool        // the caller is support staff
	login    *auth.Login // content of the login JWT, or the user whose login by a service key was refused; nil without either
	// showsKeys is set if the response may name the API keys that caused events. Users don't see them.
	showsKeys bool
	// scripted is set if the request has a credential that browsers never send on their own. So no page shows or embeds the answer.
	scripted bool
	// staleCookies is set if the browser may have further token cookies, besides the one that this request uses.
	staleCookies bool
	// unfinished is set if a retry must run the handler again, although it has succeeded; see handleOnce.
	unfinished bool
	idem       *session.Idempotency // set by handleOnce

	index    session.Index // Holdfast-Index of the answer; zero stands for the index that this node has applied
	code     session.Code  // code of the problem document; empty if the answer is no problem document
	status   int           // 0 until the head is written
	size     int           // bytes of the body
	streamed bool          // the answer was an event stream or an archive

	// values saves an allocation for each of the first headers that the method "set" adds.
	values     [4]string
	usedValues int
}

// newRequestID returns an id that names a request in the logs. It is not secret. The node ignores ids sent by clients, because
// they could forge log lines.
func newRequestID() string {
	var id [12]byte
	var text [2 * len(id)]byte
	binary.LittleEndian.PutUint64(id[:], rand.Uint64())
	binary.LittleEndian.PutUint32(id[8:], rand.Uint32())
	hex.Encode(text[:], id[:])
	return string(text[:])
}

// set sets a header of the answer to one value. The key must be in canonical form.
func (c *call) set(key, value string) {
	if c.usedValues == len(c.values) {
		c.w.Header()[key] = []string{value}
		return
	}
	n := c.usedValues
	c.values[n], c.usedValues = value, n+1
	c.w.Header()[key] = c.values[n : n+1 : n+1]
}

// Header, WriteHeader and Write implement http.ResponseWriter for handlers from other packages.
func (c *call) Header() http.Header { return c.w.Header() }

func (c *call) WriteHeader(status int) {
	if status >= 200 && c.status == 0 {
		c.head(status)
	}
}

func (c *call) Write(body []byte) (int, error) {
	if c.status == 0 {
		c.head(http.StatusOK)
	}
	n, err := c.w.Write(body)
	c.size += n
	return n, err
}

// Unwrap gives http.ResponseController access to the connection.
func (c *call) Unwrap() http.ResponseWriter { return c.w }

// head writes the status and the headers that answers share.
func (c *call) head(status int) {
	h := c.w.Header()
	if _, there := h[headerCacheControl]; !there {
		h[headerCacheControl] = noStore
	}
	h["X-Content-Type-Options"] = noSniff
	if !c.scripted { // with these two, net/http would need a fifth more time for the head of a session
		h["Content-Security-Policy"] = noFrames
		h["Cross-Origin-Resource-Policy"] = ownOrigin
	}
	if c.r.TLS != nil {
		h["Strict-Transport-Security"] = httpsOnly
	}
	h[headerNode] = c.s.nodeHeader
	if _, there := h[headerIndex]; !there {
		c.set(headerIndex, c.answerIndex().String())
	}
	if _, there := h[headerRequestID]; !there {
		c.set(headerRequestID, c.requestID)
	}
	if c.s.draining.Load() || len(c.r.TransferEncoding) > 0 {
		// A draining node closes its connections. RFC 9112, section 6.1 requires closing the connection after a chunked
		// request that also had a Content-Length. net/http hides this header, so close the connection after every
		// chunked request.
		h[headerConnection] = closeConn
	}
	c.status = status
	c.w.WriteHeader(status)
}

func (c *call) answerIndex() session.Index {
	if c.index.IsZero() {
		return c.s.sessions.Index()
	}
	return c.index
}

// answer sends a JSON body. The caller may reuse body afterwards.
func (c *call) answer(status int, body []byte) error {
	h := c.w.Header()
	if _, there := h[headerContentType]; !there {
		h[headerContentType] = jsonContent
	}
	return c.send(status, body)
}

func (c *call) send(status int, body []byte) error {
	if len(body) > netHTTPSetsLength {
		c.set(headerContentLen, strconv.Itoa(len(body)))
	}
	c.head(status)
	c.size = len(body)
	// An error means that the client has disconnected, so there is nobody to report it to.
	_, _ = c.w.Write(body)
	return nil
}

// noContent answers with status 204 and no body.
func (c *call) noContent() error {
	c.head(http.StatusNoContent)
	return nil
}

// answerJSON sends value as JSON. Use it for rare calls only: encoding/json is slower than the functions in sessionjson.go.
func (c *call) answerJSON(status int, value any) error {
	body, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return c.answer(status, append(body, '\n'))
}

// answerResult sends the result of a function as JSON, unless the function has failed.
func (c *call) answerResult(value any, err error) error {
	if err != nil {
		return err
	}
	return c.answerJSON(http.StatusOK, value)
}

// answerCount answers a call that changed several sessions or items. The body is {"<what>":n,"index":i}, where n is how
// many were changed and i is the index of the write. The argument "extra" may contain further JSON members, each
// preceded by a comma: ,"name":value.
func (c *call) answerCount(what string, outcome session.Outcome, extra []byte) error {
	c.reportWrite(outcome.Index)
	return c.answer(http.StatusOK, fmt.Appendf(nil, `{"%s":%d,"index":%d%s}`+"\n", what, outcome.Count, outcome.Index.Index, extra))
}
