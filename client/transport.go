package holdfast

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"regexp"
	"strings"
	"time"
)

const (
	readyTimeout = time.Second // limits a readiness check
	longestPause = time.Second // limits the pause after all nodes have failed

	// The first hastyAttempts of a call may end early if another node seems to work. They check that after probeTime, and
	// then every lookInterval. Later attempts get the whole timeout.
	hastyAttempts = 2
	lookInterval  = 250 * time.Millisecond

	// A node seems busy if it rejects a save as overloaded, or fails it after busyTime for a reason other than an election.
	// The retry then waits for its turn, which it checks every turnInterval.
	busyTime     = 2 * time.Second
	turnInterval = 100 * time.Millisecond

	// silentTime is the time without an answer from any node after which the client logs a warning.
	silentTime = time.Second
)

// slowRoutes matches the paths for which a healthy node may need seconds. Waiting for them is no reason for a warning.
var slowRoutes = regexp.MustCompile(`^/(cluster/|api/(sessions/(invalidate-all|current/access-token)|users/erase|backchannel-logout|items/[^/]+)/(\?|$))`)

// request is a request that any node may answer. It must be safe to send repeatedly.
type request struct {
	method string
	path   string // including the query
	header http.Header
	body   []byte

	batchable bool // it reads one session or item, and may share a request with other such reads
}

// kind groups the requests that take about equally long.
type kind int

const (
	kindRead kind = iota
	kindSave      // a write that waits its turn on a busy node, unlike logouts and rotations
	kindOther
	kinds
)

func (r *request) kind() kind {
	path, _, _ := strings.Cut(r.path, "?")
	switch {
	case r.method == http.MethodGet:
		return kindRead
	case r.method == http.MethodPatch && strings.HasPrefix(path, "/api/"),
		r.method == http.MethodPut && strings.HasPrefix(path, "/api/items/"),
		r.method == http.MethodPost && (strings.HasSuffix(path, "/create/") || strings.HasSuffix(path, "/increment/")):
		return kindSave
	}
	return kindOther
}

// transport sends requests to a node that can answer. After a temporary error it tries the next node. When all nodes
// have failed, it pauses and starts again, until the call's timeout.
type transport struct {
	http           *http.Client
	nodes          *nodes
	timeout        time.Duration // for a whole call
	attemptTimeout time.Duration
	batches        *batches // nil with Config.Transport, which may expect each call's request and context

	open context.Context // ends when the client is closed
}

// call sends a request until a node gives an answer that is not a temporary error, and returns that answer.
func (t *transport) call(caller context.Context, r *request) (*answer, error) {
	deadline := time.Now().Add(t.timeout)
	if earlier, ok := caller.Deadline(); ok && earlier.Before(deadline) {
		deadline = earlier
	}
	timeout := t.attemptTimeout
	if r.method == http.MethodGet && r.header.Get("Holdfast-Consistency") == "" {
		timeout /= 3 // a write may have to wait for an election, but a local read does not
	}
	kind, quick := r.kind(), r.batchable || !slowRoutes.MatchString(r.path)
	if quick {
		silence := time.AfterFunc(silentTime, t.nodes.reportSilence)
		defer silence.Stop()
	}
	for attempt := 1; ; attempt++ {
		t.nodes.checkFailed(t.ready)
		node, began := t.nodes.next(), time.Now()
		var shouldLeave func() bool
		if quick && attempt <= hastyAttempts && t.nodes.haveSpare() {
			shouldLeave = func() bool { return t.nodes.shouldLeave(node, kind, began, t.ready) }
		} else if attempt == hastyAttempts && t.nodes.haveSpare() {
			// The first attempt of a slow call may have waited for a frozen node, and this may be that node.
			shouldLeave = func() bool { return t.nodes.isSilent(node, t.ready) }
		}
		a, err := t.attempt(caller, node, r, min(timeout, time.Until(deadline)), shouldLeave)
		if quick {
			t.nodes.timed(node, kind, began, err == nil && a.status < http.StatusBadRequest)
		}
		if err == nil && !passing(a.status) {
			t.nodes.answered(node)
			return a, nil
		}
		if err == nil {
			err = answerError(a)
		}
		stopped := caller.Err()
		if stopped == nil || errors.Is(stopped, context.DeadlineExceeded) || time.Since(began) >= overdueTime {
			t.nodes.fail(node, err)
		}
		if stopped != nil {
			return nil, interrupted(caller, err)
		}
		busy := errors.Is(err, &Error{Code: CodeOverloaded}) || !errors.Is(err, &Error{Code: CodeNoLeader}) && time.Since(began) >= busyTime
		for wait := t.backoff(attempt); ; wait = turnInterval {
			if time.Until(deadline) <= wait {
				return nil, err
			}
			if !pause(caller, wait) {
				return nil, interrupted(caller, err)
			}
			if !busy || kind != kindSave || t.nodes.takeTurn() {
				break
			}
		}
	}
}

// interrupted returns the error for a call whose context has ended. If the caller's deadline has passed, the error
// includes the detail of lastErr, the error of the last attempt.
func interrupted(caller context.Context, lastErr error) error {
	if !errors.Is(caller.Err(), context.DeadlineExceeded) {
		return fmt.Errorf("holdfast: %w", context.Cause(caller))
	}
	err := &Error{Code: CodeTimeout, Detail: "no node responded within the caller's deadline", cause: caller.Err()}
	if known, ok := lastErr.(*Error); ok {
		err.Detail += " (" + known.Detail + ")"
	}
	return err
}

// attempt sends a request to one node. It gives up after the timeout, or as soon as shouldLeave, which may be nil, returns
// true. Its errors are always of type *Error.
func (t *transport) attempt(ctx context.Context, node *node, r *request, timeout time.Duration, shouldLeave func() bool) (*answer, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if shouldLeave != nil {
		watch := time.AfterFunc(probeTime, func() {
			for !shouldLeave() && pause(ctx, lookInterval) {
			}
			cancel()
		})
		defer watch.Stop()
	}
	if t.batches != nil {
		return t.batches.send(ctx, node, r)
	}
	return t.exchange(ctx, node, r)
}

// exchange sends one request, and reads the response.
func (t *transport) exchange(ctx context.Context, node *node, r *request) (*answer, error) {
	reused, began := false, time.Now()
	traced := httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{GotConn: func(c httptrace.GotConnInfo) { reused = c.Reused }})
	response, err := t.send(traced, node, r, bytes.NewReader(r.body))
	if err != nil {
		late := errors.Is(errors.Join(ctx.Err(), context.Cause(ctx)), context.DeadlineExceeded) // for a batch, that is the cause
		if reused && (late || time.Since(began) >= overdueTime) {
			t.http.CloseIdleConnections() // a NAT may have forgotten them all, or they may all lead to the same dead machine
		}
		return nil, explain(ctx, node, err)
	}
	defer response.Body.Close()
	a, err := readAnswer(response)
	if err != nil {
		return nil, explain(ctx, node, err)
	}
	t.nodes.heard(node)
	return a, nil
}

// send sends a request to one node, with the given body. The caller closes the body of the response.
func (t *transport) send(ctx context.Context, node *node, r *request, body io.Reader) (*http.Response, error) {
	out, err := http.NewRequestWithContext(ctx, r.method, node.url+r.path, body)
	if err != nil {
		return nil, err
	}
	out.Header = r.header
	return t.http.Do(out)
}

// explain converts the network error of a request to an *Error that names the node. If ctx has ended, the error is a
// timeout.
func explain(ctx context.Context, node *node, err error) *Error {
	var outer *url.Error // unwrap it, because it has the whole URL, with the key of an item
	if errors.As(err, &outer) {
		err = outer.Err
	}
	if ctx.Err() != nil {
		return &Error{Code: CodeTimeout, Detail: node.url + " did not respond in time", cause: err}
	}
	detail := fmt.Sprintf("%s cannot be reached (%v): check the address, and that the node runs", node.url, err)
	return &Error{Code: CodeUnreachable, Detail: detail, cause: err}
}

// backoff returns the pause after an attempt. It is 0 until all nodes have been tried, and then grows with each round.
func (t *transport) backoff(attempt int) time.Duration {
	round := attempt / len(t.nodes.all)
	if round == 0 {
		return 0
	}
	wait := min(longestPause, 50*time.Millisecond<<min(round, 10))
	return wait/2 + rand.N(wait/2)
}

// ready reports whether a node may serve requests.
func (t *transport) ready(node *node) bool {
	a, err := t.attempt(t.open, node, &request{method: http.MethodGet, path: "/readyz"}, readyTimeout, nil)
	return err == nil && a.status < http.StatusInternalServerError
}

// pause waits for the given time. It returns false if ctx ends first.
func pause(ctx context.Context, wait time.Duration) bool {
	timer := time.NewTimer(wait)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-ctx.Done():
		return false
	}
}
