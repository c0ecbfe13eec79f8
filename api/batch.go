package api

import (
	"bufio"
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/holdfastdb/holdfast/api/budget"
	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/session"
)

const batchPath = "/api/batch/"

const (
	// maxBatchCalls limits the calls of one batch.
	maxBatchCalls = 64
	// maxBatchLargeBytes limits the large items that one batch returns.
	maxBatchLargeBytes = 2 << 20
	// maxBatchWorkers limits the goroutines that run the calls of all batches, because each needs a large stack. Beyond that, a batch
	// runs one call after the other.
	maxBatchWorkers = 1024
)

var errBatchFull = session.ErrOverloaded.With("the other large items of this batch have filled its response: send this read again")

// headerWait, with the value "no", asks for status 425 instead of the result of each read that would delay its batch.
const headerWait = "Holdfast-Wait"

// inheritedHeaders are the headers of a batch that also apply to its calls.
var inheritedHeaders = []string{
	request.HeaderAuth, headerTraceparent, "X-Forwarded-For", "Forwarded",
	request.HeaderAuthority, request.HeaderClientIP, request.HeaderClientUA, request.HeaderIndex, request.HeaderTouch,
}

// batchHeaders are the headers that a call in a batch may have. Its key and its address are those of the batch.
var batchHeaders = []string{
	request.HeaderSession, request.HeaderAuthority, request.HeaderClientIP, request.HeaderClientUA, request.HeaderConsistency, request.HeaderIndex, request.HeaderTouch,
	request.HeaderContentType, request.HeaderIdempotency, request.HeaderIfMatch, request.HeaderIfNoneMatch, request.HeaderLogin, request.HeaderOwner, request.HeaderTTL,
}

// resultHeaders are the headers that the result of a call keeps, with their names in the result.
var resultHeaders = func() (all [][2]string) {
	for _, name := range []string{request.HeaderContentType, request.HeaderETag, request.HeaderExpiresIn, request.HeaderIndex, request.HeaderMoved, request.HeaderRequestID, request.HeaderRetryAfter, request.HeaderSessionID, request.HeaderTTL} {
		all = append(all, [2]string{name, strings.ToLower(name)})
	}
	return all
}()

// batchCall is one request in a batch. It has at most one of the two bodies.
type batchCall struct {
	Method  string            `json:"method"`
	Path    string            `json:"path"`
	Headers map[string]string `json:"headers"`
	Text    string            `json:"body"`
	Bytes   []byte            `json:"body_base64"`
}

// batch serves POST /api/batch/. Each call passes through serve like a request of its own, so it's authorized, limited, and
// counted in the same way. If one call doesn't belong in a batch, none runs.
func (s *Server) batch(c *request.Call) error {
	if _, err := c.ForAllUsers("each call of a batch names its own session"); err != nil {
		return err
	}
	requests, err := s.batchRequests(c)
	if err != nil {
		return err
	}
	results := s.runCalls(c, requests)
	size := 0
	for i := range results {
		size += 512 + results[i].Len()*4/3
	}
	body := append(make([]byte, 0, size), `{"results":[`...)
	for i := range results {
		body = append(results[i].appendTo(body), ',')
	}
	return c.Respond(http.StatusOK, append(body[:len(body)-1], "]}\n"...))
}

// beginsWithRead reports whether the first call of a batch looks like a read, in which case all of them are. It leaves the body unread.
func beginsWithRead(c *request.Call) bool {
	body := bufio.NewReader(c.Request.Body)
	c.Request.Body = io.NopCloser(body)
	beginning, _ := body.Peek(body.Size())
	return bytes.Contains(beginning, []byte(`"GET"`))
}

// runCalls serves the calls of a batch.
func (s *Server) runCalls(c *request.Call, requests []*http.Request) []batchResult {
	results := make([]batchResult, len(requests))
	memory := &batchMemory{share: c.Results(), until: c.Started.Add(session.MaxQueueTime), waiter: make(chan struct{}, 1)}
	var workers sync.WaitGroup
	for i, r := range requests {
		result := &results[i]
		result.memory = memory
		if _, immediate := r.Context().(neverWait); immediate {
			result.record(s, r)
			continue
		}
		r = r.WithContext(session.WithQueueTime(c.Ctx, time.Since(c.Started))) // a call that begins late gets no more time
		if s.batchWorkers.Add(1) > maxBatchWorkers {
			s.batchWorkers.Add(-1)
			result.record(s, r)
			runtime.Gosched() // the node is overloaded, and Raft must not wait for hundreds of whole batches
			continue
		}
		workers.Go(func() {
			defer s.batchWorkers.Add(-1)
			result.record(s, r)
		})
	}
	workers.Wait()
	return results
}

// batchRequests reads the calls of a batch.
func (s *Server) batchRequests(c *request.Call) ([]*http.Request, error) {
	at, err := c.Consistency()
	if err != nil {
		return nil, err
	}
	body, err := c.ReadBody(true)
	if err != nil {
		return nil, err
	}
	var batch struct {
		Calls []batchCall `json:"calls"`
	}
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.DisallowUnknownFields()
	if !utf8.Valid(body) || decoder.Decode(&batch) != nil || decoder.More() {
		return nil, session.ErrInvalidRequest.With(`the body must be {"calls":[…]}, and each call may have only method, path, headers, and body or body_base64`)
	}
	if len(batch.Calls) == 0 || len(batch.Calls) > maxBatchCalls {
		return nil, session.ErrInvalidRequest.With("a batch needs 1 to %d calls, got %d", maxBatchCalls, len(batch.Calls))
	}
	requests := make([]*http.Request, len(batch.Calls))
	for i, one := range batch.Calls {
		if (one.Method == http.MethodGet) != (batch.Calls[0].Method == http.MethodGet) {
			return nil, session.ErrInvalidRequest.With("send reads and writes in separate batches, so that no read waits for a write")
		}
		if requests[i], err = s.batchRequest(c, &one, at); err != nil {
			return nil, session.ErrInvalidRequest.With("calls[%d]: %v", i, err)
		}
	}
	return requests, nil
}

// batchRequest returns the request that one call stands for. It's at least as consistent as the batch, and has no more authority.
func (s *Server) batchRequest(c *request.Call, one *batchCall, at session.Consistency) (*http.Request, error) {
	target, err := url.ParseRequestURI(one.Path)
	if err != nil || !strings.HasPrefix(one.Path, "/api/") || !s.routes.batches(one.Method, target.EscapedPath()) {
		return nil, errors.New("a batch can only read or patch the current session, and read, put, touch, or delete single items")
	}
	if one.Text != "" && one.Bytes != nil {
		return nil, errors.New("send either body or body_base64")
	}
	body := append(one.Bytes, one.Text...)
	r := *c.Request
	r.Method, r.URL, r.RequestURI, r.Header = one.Method, target, one.Path, make(http.Header, len(one.Headers)+2)
	r.Body, r.ContentLength = io.NopCloser(bytes.NewReader(body)), int64(len(body))
	for name, value := range one.Headers {
		name = http.CanonicalHeaderKey(name)
		if !slices.Contains(batchHeaders, name) || strings.ContainsFunc(value, unicode.IsControl) {
			return nil, fmt.Errorf("a call may have only these headers, without control characters: %s", strings.Join(batchHeaders, ", "))
		}
		r.Header[name] = append(r.Header[name], strings.Trim(value, " "))
	}
	if at.Strong || !at.AtLeast.IsZero() && r.Header[request.HeaderIndex] != nil { // a strong read includes both indexes
		r.Header[request.HeaderConsistency] = []string{"strong"}
	}
	for _, name := range inheritedHeaders {
		if values := c.Request.Header[name]; values != nil && (r.Header[name] == nil || name == request.HeaderAuthority) {
			r.Header[name] = values
		}
	}
	if r.Method == http.MethodGet && c.Request.Header.Get(headerWait) == "no" {
		ctx, cancel := context.WithCancelCause(context.WithoutCancel(r.Context()))
		r = *r.WithContext(neverWait{ctx, cancel})
	}
	return &r, checkHeadSize(&r)
}

// errWouldWait is the cause of a neverWait that has ended.
var errWouldWait = errors.New("the read would delay its batch")

// neverWait is a context that ends as soon as anything waits on it. A read that a node can serve from its own table never
// does. So this finds every other read, whether it needs the leader, an index, or a commit.
type neverWait struct {
	context.Context
	cancel context.CancelCauseFunc
}

func (n neverWait) Done() <-chan struct{} {
	n.cancel(errWouldWait)
	return n.Context.Done()
}

// belongsAlone reports whether a call has failed only because it's in a batch whose client repeats such calls alone.
func belongsAlone(ctx context.Context, err error) bool {
	_, repeats := ctx.(neverWait)
	return repeats && (err == errBatchFull || context.Cause(ctx) == errWouldWait)
}

// batchResult is the http.ResponseWriter of one call.
type batchResult struct {
	status int
	header http.Header
	bytes.Buffer

	memory       *batchMemory
	held, wanted int // see Hold
}

// batchMemory is what the calls of one batch have read together.
type batchMemory struct {
	share  *budget.Share
	until  time.Time     // when the calls stop waiting for a larger share
	waiter chan struct{} // holds a value while a call waits for one

	mu           sync.Mutex
	waiting      bool // the share belongs to the call that waits
	bytes, large int
}

// Hold implements session.Meter.
func (b *batchResult) Hold(bytes int) error {
	all := b.memory
	all.mu.Lock()
	defer all.mu.Unlock()
	more, large := bytes-b.held, 0
	if bytes > session.SmallItemBytes {
		large = more
	}
	switch total := all.bytes + more; {
	case more <= 0:
		return nil
	case all.large+large > maxBatchLargeBytes:
		return errBatchFull
	case all.waiting || !all.share.Fits(total):
		b.wanted = total
		return session.ErrMustWait
	}
	b.held, all.bytes, all.large = bytes, all.bytes+more, all.large+large
	return nil
}

// Await implements session.Meter. The batch keeps its share meanwhile, because its other calls keep their results.
func (b *batchResult) Await(ctx context.Context) error {
	all := b.memory
	all.waiter <- struct{}{}
	defer func() { <-all.waiter }()
	all.setWaiting(true)
	defer all.setWaiting(false)
	return all.share.Reserve(ctx, b.wanted, time.Until(all.until))
}

func (m *batchMemory) setWaiting(waiting bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.waiting = waiting
}

func (b *batchResult) Header() http.Header    { return b.header }
func (b *batchResult) WriteHeader(status int) { b.status = status }

// record serves one call. After a panic, which serve has logged, only that call fails.
func (b *batchResult) record(s *Server, r *http.Request) {
	defer func() {
		if recover() != nil {
			*b = batchResult{status: http.StatusInternalServerError}
		}
	}()
	b.header = make(http.Header)
	c := s.calls.Begin(b, r, nil)
	c.JoinBatch(b)
	s.serve(c)
}

func (b *batchResult) appendTo(dst []byte) []byte {
	dst = append(request.AppendInt(append(dst, `{"status":`...), int64(b.status)), `,"headers":{`...)
	for _, name := range resultHeaders {
		if values := b.header[name[0]]; values != nil {
			dst = append(request.AppendString(dst, name[1]), ':')
			dst = append(request.AppendString(dst, values[0]), ',')
		}
	}
	dst = bytes.TrimSuffix(dst, []byte(","))
	if utf8.Valid(b.Bytes()) {
		return append(session.AppendString(append(dst, `},"body":`...), b.Bytes()), '}')
	}
	return append(base64.StdEncoding.AppendEncode(append(dst, `},"body_base64":"`...), b.Bytes()), `"}`...)
}
