package request

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/julienschmidt/httprouter"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/session"
)

// Header names in net/http's canonical form. Direct map access avoids the canonicalisation in Get and Set.
const (
	HeaderAllow        = "Allow"
	HeaderAuth         = "Authorization"
	HeaderCacheControl = "Cache-Control"
	headerConnection   = "Connection"
	HeaderContentCode  = "Content-Encoding"
	HeaderContentLen   = "Content-Length"
	HeaderContentType  = "Content-Type"
	HeaderCookie       = "Cookie"
	HeaderETag         = "Etag"
	HeaderIfMatch      = "If-Match"
	HeaderIfNoneMatch  = "If-None-Match"
	HeaderLastEventID  = "Last-Event-Id"
	HeaderLocation     = "Location"
	HeaderRetryAfter   = "Retry-After"
	headerSetCookie    = "Set-Cookie"
	headerChallenge    = "Www-Authenticate"

	HeaderClientIP    = "Holdfast-Client-Ip"
	HeaderClientUA    = "Holdfast-Client-User-Agent"
	HeaderAuthority   = "Holdfast-Authority"
	HeaderConsistency = "Holdfast-Consistency"
	HeaderExpiresIn   = "Holdfast-Expires-In"
	headerHint        = "Holdfast-Hint"
	HeaderIdempotency = "Idempotency-Key"
	HeaderIndex       = "Holdfast-Index"
	HeaderLogin       = "Holdfast-Login"
	HeaderMoved       = "Holdfast-Moved"
	HeaderNode        = "Holdfast-Node"
	HeaderOwner       = "Holdfast-Owner"
	HeaderRequestID   = "Holdfast-Request-Id"
	HeaderSession     = "Holdfast-Session"
	HeaderSessionID   = "Holdfast-Session-Id"
	HeaderTouch       = "Holdfast-Touch"
	HeaderTTL         = "Holdfast-Ttl"
)

// Header values that many responses share. net/http copies them when it writes the head and never changes them.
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

// Call is one request and its response. It is also the http.ResponseWriter of handlers from other packages, and records
// the response for the log and the metrics.
type Call struct {
	node     *Node
	w        http.ResponseWriter
	Request  *http.Request
	Ctx      context.Context // ends at the request's deadline
	deadline deadlineContext // the first value of ctx
	Started  time.Time
	ID       string
	Route    *Route
	Params   httprouter.Params
	sent     []parameter // the parsed query; nil until a parameter is read

	Client session.Client
	Caller caller      // set by Authorize
	Staff  *auth.Staff // who makes the request with the console; nil for any other request
	// SentKey is the key that FindKey has found, or that of the staff member. It's never nil. Unlike the caller's, it may be a proxy's.
	SentKey   *auth.Key
	Applicant *auth.Login          // who tries to log in, for NoteRejectedLogin; nil if unknown
	RetryID   *session.Idempotency // set for a route that is Remembered

	Index  session.Index // Holdfast-Index of the response; zero stands for the index that this node has applied
	Code   session.Code  // code of the problem document; empty if the response is no problem document
	Status int           // 0 until the head is written
	Size   int           // bytes of the body

	// values saves an allocation for each of the first headers that SetHeader adds. An empty string marks an unused slot.
	values [4]string

	Streamed bool // the response is an event stream or an archive
	batched  bool // see JoinBatch
	NoRoom   bool // the request is for an event stream, and the node has reached its limit of those
	// Scripted is set if the request has a credential that browsers never send on their own. So no page shows or embeds the response.
	Scripted bool
	// Unfinished is set if a retry must run the handler again, although it has succeeded; see handleOnce.
	Unfinished bool
	// staleCookies is set if the browser may have further token cookies, besides the one that this request uses.
	staleCookies bool
	hasAPIKey    bool // SentKey is neither the console's nor the cluster key

	shares *shares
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

// ClockGap returns how far the log's clock is ahead of the true time. That is usually zero.
func (c *Call) ClockGap() time.Duration {
	if c.node.cfg.ClockGap == nil {
		return 0
	}
	return c.node.cfg.ClockGap()
}

// InTrueTime converts a session's times and the present from the log's clock to the true time, which Auth.Time and other people's
// clocks show. It converts them together, because clients subtract one from another.
func (c *Call) InTrueTime(of *session.Session, now session.Time) (*session.Session, session.Time) {
	gap := c.ClockGap()
	if gap == 0 {
		return of, now
	}
	s := *of
	for _, at := range []*session.Time{&s.CreatedAt, &s.UpdatedAt, &s.LastActiveAt, &s.AbsoluteExpiresAt} {
		*at = at.Add(-gap)
	}
	// No login is newer than the session's token. One that seems so was timed by a clock that agrees with the log's.
	if s.Auth.Time > s.SecretSetAt.Add(session.MaxAuthAhead-gap) {
		s.Auth.Time = s.Auth.Time.Add(-gap)
	}
	return &s, now.Add(-gap)
}

// SetHeader sets a header of the response to one value. The key must be in canonical form.
func (c *Call) SetHeader(key, value string) {
	n := slices.Index(c.values[:], "")
	if n < 0 || value == "" {
		c.w.Header()[key] = []string{value}
		return
	}
	c.values[n] = value
	c.w.Header()[key] = c.values[n : n+1 : n+1]
}

// Header, WriteHeader and Write implement http.ResponseWriter for handlers from other packages.
func (c *Call) Header() http.Header { return c.w.Header() }

func (c *Call) WriteHeader(status int) {
	if status >= 200 && c.Status == 0 {
		c.head(status)
	}
}

func (c *Call) Write(body []byte) (int, error) {
	if c.Status == 0 {
		c.head(http.StatusOK)
	}
	n, err := c.w.Write(body)
	c.Size += n
	return n, err
}

// Unwrap gives http.ResponseController access to the connection.
func (c *Call) Unwrap() http.ResponseWriter { return c.w }

// head writes the status and the headers that responses share.
func (c *Call) head(status int) {
	h := c.w.Header()
	if _, there := h[HeaderCacheControl]; !there {
		h[HeaderCacheControl] = noStore
	}
	h["X-Content-Type-Options"] = noSniff
	if !c.Scripted { // with these two, net/http would need a fifth more time for the head of a session
		h["Content-Security-Policy"] = noFrames
		h["Cross-Origin-Resource-Policy"] = ownOrigin
	}
	if c.Request.TLS != nil {
		h["Strict-Transport-Security"] = httpsOnly
	}
	h[HeaderNode] = c.node.nodeHeader
	if _, there := h[HeaderIndex]; !there {
		if c.Index.IsZero() {
			c.Index = c.node.services.Sessions.Index()
		}
		c.SetHeader(HeaderIndex, c.Index.String())
	}
	if _, there := h[HeaderRequestID]; !there {
		c.SetHeader(HeaderRequestID, c.ID)
	}
	if c.node.Draining() || len(c.Request.TransferEncoding) > 0 {
		// A draining node closes its connections. RFC 9112, section 6.1 requires closing the connection after a chunked
		// request that also had a Content-Length. net/http hides this header, so close the connection after every
		// chunked request.
		h[headerConnection] = closeConn
	}
	c.Status = status
	c.w.WriteHeader(status)
}

// Respond sends a JSON body. The caller may reuse body afterwards.
func (c *Call) Respond(status int, body []byte) error {
	h := c.w.Header()
	if _, there := h[HeaderContentType]; !there {
		h[HeaderContentType] = jsonContent
	}
	return c.Send(status, body)
}

func (c *Call) Send(status int, body []byte) error {
	if len(body) > netHTTPSetsLength {
		c.SetHeader(HeaderContentLen, strconv.Itoa(len(body)))
	}
	c.head(status)
	c.Size = len(body)
	c.transmit(body)
	return nil
}

// NoContent responds with status 204 and no body.
func (c *Call) NoContent() error {
	c.head(http.StatusNoContent)
	return nil
}

// RespondJSON sends value as JSON. Use it for rare calls only: encoding/json is slower than the functions in sessionjson.go.
func (c *Call) RespondJSON(status int, value any) error {
	body, err := json.Marshal(value)
	if err != nil {
		return err
	}
	return c.Respond(status, append(body, '\n'))
}

// RespondCount responds to a call that changed several sessions or items. The body is {"<what>":n,"index":i}, where n is how
// many were changed and i is the index of the write. The argument "extra" may contain further JSON members, each
// preceded by a comma: ,"name":value.
func (c *Call) RespondCount(what string, outcome session.Outcome, extra []byte) error {
	c.ReportWrite(outcome.Index)
	return c.Respond(http.StatusOK, fmt.Appendf(nil, `{"%s":%d,"index":%d%s}`+"\n", what, outcome.Count, outcome.Index.Index, extra))
}

// RespondResult sends the result of a function as JSON, unless the function has failed.
func (c *Call) RespondResult(value any, err error) error {
	if err != nil {
		return err
	}
	return c.RespondJSON(http.StatusOK, value)
}
