package holdfast

import (
	"context"
	"crypto/rand"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	fastjson "github.com/goccy/go-json"

	"github.com/holdfastdb/holdfast/client/internal/secret"
)

const (
	// busyReads is how many reads must be running before they try to share requests. Below that, waiting for company costs more
	// than it saves.
	busyReads = 8
	// The limits of a batch. It fits into the buffer from which a load balancer retries.
	maxBatchCalls = 64
	maxCallBytes  = 900
	// largeBody is the size of a response from which escaping it in a batch costs more than a request of its own.
	largeBody = 8 << 10
	// Reads go alone for longRest after their batch has failed, because a proxy may treat that route differently. They do so for
	// shortRest after a sign that batches don't pay: a large response, or a batch in which most reads had to be repeated.
	longRest  = time.Minute
	shortRest = time.Second
)

// batches lets the reads of a busy process share requests to /api/batch/. A read never waits for another request, and only joins
// a batch that hasn't been sent. So it never gets a result that was requested before it began.
type batches struct {
	exchange      func(context.Context, *node, *request) (*answer, error)
	authorization secret.Text // the header of the calls that may share a request
	gather        func()      // lets the goroutines that are ready to run join a batch

	running atomic.Int64

	mu      sync.Mutex
	open    map[batchGroup]*batch
	resting map[batchGroup]time.Time // until when
}

// batchGroup identifies the reads that may share a request. Local reads must not wait for strong ones, nor sessions for
// items, which can be much larger.
type batchGroup struct {
	node          *node
	strong, items bool
}

type batch struct {
	body  []byte
	calls int

	waiting atomic.Int64 // the calls that still want their results; the last one to give up cancels the request
	ctx     context.Context
	cancel  context.CancelCauseFunc

	done    chan struct{} // closed once the next fields are set
	failure *answer       // a temporary error of the whole batch
	err     error
	results []batchResult // nil if each call must go alone
}

type batchResult struct {
	Status  int          `json:"status"`
	Headers answerHeader `json:"headers"`
	Text    string       `json:"body"`
	Bytes   []byte       `json:"body_base64"`
}

func newBatches(exchange func(context.Context, *node, *request) (*answer, error), key string) *batches {
	return &batches{
		exchange: exchange, authorization: secret.Hide("Bearer " + key), gather: runtime.Gosched,
		open: map[batchGroup]*batch{}, resting: map[batchGroup]time.Time{},
	}
}

// send makes one exchange with a node, in a batch if possible.
func (b *batches) send(ctx context.Context, node *node, r *request) (a *answer, err error) {
	if !r.batchable {
		return b.exchange(ctx, node, r)
	}
	defer b.running.Add(-1)
	group := batchGroup{node, r.header.Get("Holdfast-Consistency") != "", r.path != currentPath}
	if b.running.Add(1) >= busyReads {
		a, err = b.share(ctx, group, r)
	}
	if a == nil && err == nil {
		a, err = b.exchange(ctx, node, r)
	}
	if err == nil && len(a.body) > largeBody {
		b.rest(group, shortRest)
	}
	return a, err
}

// rest makes a group's reads go alone for at least this long.
func (b *batches) rest(group batchGroup, length time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if until := time.Now().Add(length); until.After(b.resting[group]) {
		b.resting[group] = until
	}
}

// share returns a read's result from a batch, or nothing if the read must go alone.
func (b *batches) share(ctx context.Context, group batchGroup, r *request) (*answer, error) {
	var buffer [maxCallBytes]byte
	call := b.appendCall(buffer[:0], r)
	if call == nil {
		return nil, nil
	}
	joined, position := b.join(group, call)
	if joined == nil {
		return nil, nil
	}
	if position == 0 {
		b.gather()
		if b.seal(group, joined) == 1 {
			return nil, nil
		}
		go b.post(group, joined)
	}
	select {
	case <-joined.done:
		return joined.answer(position)
	case <-ctx.Done():
	}
	if joined.waiting.Add(-1) == 0 {
		joined.cancel(ctx.Err())
		<-joined.done // by then, the idle connections to a dead machine are closed
	}
	return nil, explain(ctx, group.node, ctx.Err())
}

// appendCall appends a read as JSON. It returns nil if the read needs a request of its own.
func (b *batches) appendCall(to []byte, r *request) []byte {
	if r.header.Get("Authorization") != b.authorization.Reveal() || !plain(r.path) {
		return nil
	}
	to = append(append(append(to, `{"method":"GET","path":"`...), r.path...), `","headers":{`...)
	separator := `"`
	for name, values := range r.header {
		if !plain(values[0]) {
			return nil
		}
		if name != "Authorization" {
			to = append(append(append(to, separator...), name...), `":"`...)
			to, separator = append(append(to, values[0]...), '"'), `,"`
		}
	}
	if to = append(to, "}},"...); len(to) > maxCallBytes {
		return nil
	}
	return to
}

// plain reports whether a text is ASCII, and needs no escapes in JSON.
func plain(text string) bool {
	return !strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r > '~' || r == '"' || r == '\\' })
}

// join adds a call to the group's open batch, or to a new one, and returns its position. The batch is nil if the group rests.
func (b *batches) join(group batchGroup, call []byte) (*batch, int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if time.Until(b.resting[group]) > 0 {
		return nil, 0
	}
	joined := b.open[group]
	if joined == nil || joined.calls == maxBatchCalls {
		joined = &batch{body: []byte(`{"calls":[`), done: make(chan struct{})}
		joined.ctx, joined.cancel = context.WithCancelCause(context.Background())
		b.open[group] = joined
	}
	joined.body = append(joined.body, call...)
	joined.calls++
	joined.waiting.Add(1)
	return joined, joined.calls - 1
}

// seal lets no more calls join a batch, and returns their number.
func (b *batches) seal(group batchGroup, sealed *batch) int {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.open[group] == sealed {
		delete(b.open, group)
	}
	return sealed.calls
}

// post sends a batch, and stores the outcome in it.
func (b *batches) post(group batchGroup, sent *batch) {
	defer close(sent.done)
	// The Idempotency-Key only tells net/http and load balancers that they may send the request again.
	header := http.Header{"Authorization": {b.authorization.Reveal()}, "Content-Type": {"application/json"}, "Idempotency-Key": {rand.Text()}}
	if !group.strong {
		header.Set("Holdfast-Wait", "no")
	}
	body := append(sent.body[:len(sent.body)-1], "]}"...)
	a, err := b.exchange(sent.ctx, group.node, &request{method: http.MethodPost, path: "/api/batch/", header: header, body: body})
	response := struct {
		Results []batchResult `json:"results"`
	}{make([]batchResult, 0, sent.calls)}
	if err != nil || passing(a.status) {
		sent.failure, sent.err = a, err
	} else if a.status == http.StatusOK && fastjson.Unmarshal(a.body, &response) == nil && len(response.Results) == sent.calls {
		sent.results = response.Results
	}
	repeated := 0
	for i := range sent.results {
		if sent.results[i].belongsAlone() {
			repeated++
		}
	}
	if sent.results == nil {
		b.rest(group, longRest)
	} else if repeated > sent.calls/2 {
		b.rest(group, shortRest)
	}
}

// belongsAlone reports whether the read would have delayed its batch, or whether other results may have left no room for it.
func (r *batchResult) belongsAlone() bool {
	return r.Status == http.StatusTooEarly || r.Status == http.StatusServiceUnavailable && strings.Contains(r.Text, `"code":"overloaded"`)
}

// answer returns the result of one call, or nothing if the call must go alone.
func (b *batch) answer(position int) (*answer, error) {
	if b.results == nil || b.results[position].belongsAlone() {
		return b.failure, b.err
	}
	result := &b.results[position]
	return &answer{result.Status, result.Headers, append([]byte(result.Text), result.Bytes...)}, nil
}
