package main

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/harness"
)

const (
	idleMinutes      = 2 // the shortest idle timeout with the default --touch-interval
	leaderReads      = loadsPerVisit * dashboardCalls
	frontendRequests = visitRequests + leaderReads
	strongRead       = "Holdfast-Consistency: strong\r\n"
)

// frontend makes the calls of Next.js with Django, and holds an event stream for each visit. It counts failed calls instead
// of returning them.
type frontend struct {
	*cluster
	*pools
	visiting context.Context // ends the streams
	minute   time.Duration
	tally    tally
	streams  sync.WaitGroup
	open     atomic.Int64 // streams

	lastStart time.Time // of a node

	mu      sync.Mutex
	logouts []*visit // that were acknowledged
	missing []string // IDs of sessions that were rejected in the middle of their visits
}

func newFrontend(visiting context.Context, c *cluster, minute time.Duration) *frontend {
	return &frontend{cluster: c, pools: newPools(c.Addrs()), visiting: visiting, minute: minute}
}

func (f *frontend) login(ctx context.Context, v *visit) error {
	v.node = int(v.number % nodeCount)
	response, _ := f.call(ctx, v, http.MethodPost, "create", "", loginBody(v, idleMinutes*time.Minute))
	if v.token = tokenIn(response); v.token == "" {
		return nil
	}
	browser := *v
	f.streams.Go(func() { f.follow(&browser) })
	return nil
}

// read spreads the reads through the leader evenly over the visit.
func (f *frontend) read(ctx context.Context, v *visit) error {
	const reads = frontendRequests - visitUpdates
	header := ""
	if v.reads++; v.reads*leaderReads%reads < leaderReads {
		header = strongRead
	}
	_, err := f.call(ctx, v, http.MethodGet, "current", header, nil)
	return f.noteMissing(ctx, v, err)
}

func (f *frontend) update(ctx context.Context, v *visit, step uint64) error {
	_, err := f.call(ctx, v, http.MethodPatch, "current", "", updateBody(step))
	return f.noteMissing(ctx, v, err)
}

func (f *frontend) logout(ctx context.Context, v *visit) error {
	if _, err := f.call(ctx, v, http.MethodDelete, "current", "", nil); err == nil {
		f.mu.Lock()
		defer f.mu.Unlock()
		f.logouts = append(f.logouts, v)
	}
	return nil
}

// noteMissing ends a visit whose session is gone, and keeps the session's ID for checkMissing. It asks the leader at once,
// because a session that was rejected by mistake would expire later, too.
func (f *frontend) noteMissing(ctx context.Context, v *visit, err error) error {
	if !errors.Is(err, errNotFound) {
		return nil
	}
	if _, err := f.retry(ctx, v, f.request(v, http.MethodGet, "current", strongRead, nil)); err == nil {
		return errors.New("a live session was rejected")
	}
	id, _, _ := strings.Cut(strings.TrimPrefix(v.token, "hfs_"), ".")
	v.token = ""
	f.mu.Lock()
	defer f.mu.Unlock()
	f.missing = append(f.missing, id)
	return nil
}

// checkMissing returns how many sessions have expired in the middle of their visits, as they do in an outage of a minute or two.
// It returns an error if a session is gone without an event "expired", because the cluster has then lost it.
func (f *frontend) checkMissing(ctx context.Context) (expired int, err error) {
	f.mu.Lock()
	missing := f.missing
	f.missing = nil
	f.mu.Unlock()
	for _, id := range missing {
		err := harness.Poll(ctx, outageLimit, func() error { // the sweeper may be behind
			_, events, err := get(ctx, f.Nodes[0], "/api/events/?consistency=strong&session_id="+id, "Bearer "+f.Service)
			switch {
			case err != nil || bytes.Contains(events, []byte(`"type":"expired"`)):
				return err
			case bytes.Contains(events, []byte(`"type":"created"`)):
				return fmt.Errorf("it hasn't expired, and its events are %s", events)
			}
			return harness.Permanent{Err: errors.New("an acknowledged login was lost")}
		})
		if err != nil {
			return 0, fmt.Errorf("session %s was rejected: %w", id, err)
		}
	}
	return len(missing), nil
}

// checkLogouts returns an error if the leader still has a session whose logout was acknowledged. It returns how many it has
// checked: those of the last minute. An older session may have expired anyway, because nodes record activity only once a minute.
func (f *frontend) checkLogouts(ctx context.Context) (checked int, err error) {
	f.mu.Lock()
	logouts := slices.Clone(f.logouts)
	f.mu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, outageLimit)
	defer cancel()
	for _, v := range logouts {
		if time.Since(v.due) > time.Minute {
			continue
		}
		if _, err := f.retry(ctx, v, f.request(v, http.MethodGet, "current", strongRead, nil)); !errors.Is(err, errNotFound) {
			return checked, fmt.Errorf("reading a session after its logout returned %v", err)
		}
		checked++
	}
	return checked, nil
}

// call makes one call, and adds it to the tally.
func (f *frontend) call(ctx context.Context, v *visit, method, route, header string, body []byte) ([]byte, error) {
	if v.token == "" && method != http.MethodPost {
		return nil, errors.New("the visit has no session")
	}
	writes := method != http.MethodGet
	if writes {
		header = fmt.Sprintf("Idempotency-Key: %s\r\nContent-Type: application/json\r\nContent-Length: %d\r\n", rand.Text(), len(body))
	}
	sendDelay := time.Since(v.due)
	response, err := f.retry(ctx, v, f.request(v, method, route, header, body))
	if method == http.MethodDelete && errors.Is(err, errNotFound) { // an earlier attempt has ended the session
		err = nil
	}
	if writes && err == nil {
		v.index = response.header.Get("Holdfast-Index")
	}
	f.tally.note(func(s *observed) {
		now := time.Now()
		s.sendDelays = append(s.sendDelays, sendDelay)
		if writes {
			s.writes = append(s.writes, now.Sub(v.due))
		} else {
			s.reads = append(s.reads, now.Sub(v.due))
		}
		if err != nil {
			s.failed++
			s.lastFailure = now
		} else if writes || header == strongRead {
			s.pause, s.leaderResponded = max(s.pause, now.Sub(s.leaderResponded)), now
		}
	})
	return response.body, err
}

func (f *frontend) request(v *visit, method, route, header string, body []byte) []byte {
	if v.token != "" {
		header += "Holdfast-Session: " + v.token + "\r\nHoldfast-Index: " + v.index + "\r\n"
	}
	const format = "%s /api/sessions/%s/ HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer %s\r\n" +
		"Holdfast-Client-Ip: " + browserIP + "\r\nHoldfast-Client-User-Agent: " + browser + "\r\n%s\r\n%s"
	return fmt.Appendf(nil, format, method, route, f.Service, header, body)
}

// follow holds a visit's event stream until the visit ends. If all nodes reject it, the browser tries again after half a minute.
func (f *frontend) follow(v *visit) {
	ctx, cancel := context.WithDeadline(f.visiting, v.due.Add(visitMinutes*f.minute))
	defer cancel()
	s := stream{visit: v}
	for failures := 1; ; failures++ {
		err := f.listen(ctx, &s)
		if err == nil || ctx.Err() != nil {
			return
		}
		wait := backoff(failures)
		if errors.Is(err, errBroken) {
			failures, wait, s.broke = 1, spread(f.minute/60), time.Now()
			f.tally.note(func(s *observed) { s.broken++ })
		}
		if errors.Is(err, errOverloaded) && failures > nodeCount {
			failures, wait = 0, f.minute/2
			f.tally.note(func(s *observed) { s.rejected++ })
		}
		v.node = (v.node + 1) % nodeCount
		if harness.Pause(ctx, wait) != nil {
			return
		}
	}
}

// stream is what a visit's event stream keeps from one connection to the next.
type stream struct {
	*visit
	resume string    // the header Last-Event-ID
	broke  time.Time // zero until a connection breaks
}

var errBroken = errors.New("the stream broke")

// listen reads the stream on one connection. It returns nil once the session has ended.
func (f *frontend) listen(ctx context.Context, s *stream) error {
	c, err := f.dial(ctx, s.node)
	if err != nil {
		return err
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	head, err := c.send(ctx, f.request(s.visit, http.MethodGet, "current/events", "Accept: text/event-stream\r\n"+s.resume, nil))
	if err != nil {
		return err
	}
	if head.StatusCode != http.StatusOK {
		if _, err = finish(head); errors.Is(err, errNotFound) {
			return nil
		}
		return err
	}
	if err := c.SetDeadline(time.Time{}); err != nil {
		return err
	}
	f.open.Add(1)
	defer f.open.Add(-1)
	if !s.broke.IsZero() {
		f.tally.note(func(seen *observed) { seen.returns = append(seen.returns, time.Since(s.broke)) })
	}
	for lines := bufio.NewScanner(head.Body); lines.Scan(); {
		if id, found := bytes.CutPrefix(lines.Bytes(), []byte("id: ")); found {
			s.resume = fmt.Sprintf("Last-Event-ID: %s\r\n", id)
		} else if lines.Text() == "event: revoked" {
			return nil
		}
	}
	return errBroken
}

// tally collects what the users observe. All goroutines share it.
type tally struct {
	mu   sync.Mutex
	seen observed
}

type observed struct {
	reads, writes   []time.Duration // from when each call was due
	sendDelays      []time.Duration // how late this program began each call
	failed          int
	lastFailure     time.Time
	pause           time.Duration // the longest time without a successful call through the leader
	leaderResponded time.Time

	broken, rejected int             // streams
	returns          []time.Duration // of the broken streams that are open again
}

func (t *tally) note(change func(*observed)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	change(&t.seen)
}

// take returns what was observed since the last call.
func (t *tally) take() (seen observed) {
	t.note(func(s *observed) {
		seen, *s = *s, observed{leaderResponded: time.Now()}
		seen.pause = max(seen.pause, time.Since(seen.leaderResponded))
	})
	return seen
}
