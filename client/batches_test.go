package holdfast

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// batchingNode responds to each read after 100 ms, with the ID of the session token. It counts the requests.
type batchingNode struct {
	batchStatus, callStatus int // 0 for 200
	batchError              error
	hangs                   bool // batches get no response
	padding                 string

	mu            sync.Mutex
	alone, shared int
}

func (n *batchingNode) exchange(ctx context.Context, at *node, r *request) (*answer, error) {
	body := func(token string) string { return `{"session":{"id":"` + token + `"}` + n.padding + "}" }
	header := answerHeader{Index: "0123456789abcdef.1"}
	n.mu.Lock()
	if r.path == currentPath {
		n.alone++
	} else {
		n.shared++
	}
	n.mu.Unlock()
	if !pause(ctx, 100*time.Millisecond) || n.hangs && r.path != currentPath && !pause(ctx, time.Hour) {
		return nil, explain(ctx, at, ctx.Err())
	}
	if r.path == currentPath {
		return &answer{http.StatusOK, header, []byte(body(r.header.Get("Holdfast-Session")))}, nil
	}
	var sent struct {
		Calls []struct{ Headers map[string]string }
	}
	if err := errors.Join(json.Unmarshal(r.body, &sent), n.batchError); err != nil {
		return nil, explain(ctx, at, err)
	}
	var results []batchResult
	for _, call := range sent.Calls {
		if call.Headers["Authorization"] != "" || (r.header.Get("Holdfast-Wait") == "no") == (call.Headers["Holdfast-Consistency"] == "strong") {
			panic(fmt.Sprintf("a batch with %v has a call with %v", r.header, call.Headers))
		}
		results = append(results, batchResult{max(n.callStatus, http.StatusOK), header, body(call.Headers["Holdfast-Session"]), nil})
	}
	text, err := json.Marshal(map[string]any{"results": results})
	return &answer{max(n.batchStatus, http.StatusOK), header, text}, err
}

// client returns a client whose batches wait a millisecond for their calls.
func (n *batchingNode) client(t *testing.T) *Client {
	c, err := New(Config{Addresses: []string{"a.invalid"}, Key: "hfk_key"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	c.transport.batches.exchange, c.transport.batches.gather = n.exchange, func() { time.Sleep(time.Millisecond) }
	return c
}

// readAtOnce starts reads, and returns how many have failed. Those before busyReads go alone.
func readAtOnce(t *testing.T, c *Client, reads int, with func(i int) (context.Context, []Option)) (failed int) {
	errs := make([]error, reads)
	var all sync.WaitGroup
	for i := range reads {
		all.Go(func() {
			ctx, options := with(i)
			var got *Session
			if got, errs[i] = c.Session(fmt.Sprint(i), options...).Get(ctx); errs[i] == nil && got.ID != fmt.Sprint(i) {
				t.Errorf("read %d got the session %s", i, got.ID)
			}
		})
		synctest.Wait()
	}
	all.Wait()
	for _, err := range errs {
		if err != nil {
			failed++
		}
	}
	return failed
}

func TestBatches_ShareOnlyWhatIsSafe(t *testing.T) {
	const first = busyReads - 1 // the first read that finds the process busy
	none := func(int) []Option { return nil }
	for name, c := range map[string]struct {
		node          *batchingNode
		reads, rounds int
		options       func(i int) []Option
		alone, shared int
	}{
		"few reads":          {&batchingNode{}, first, 1, none, first, 0},
		"a batch of one":     {&batchingNode{}, first + 1, 1, none, first + 1, 0},
		"many reads":         {&batchingNode{}, first + 2*maxBatchCalls + 2, 1, none, first, 3},
		"reads that wait":    {&batchingNode{callStatus: http.StatusTooEarly}, first + 5, 2, none, 2 * (first + 5), 1},
		"full batches":       {&batchingNode{callStatus: http.StatusServiceUnavailable, padding: `,"code":"overloaded"`}, first + 5, 1, none, first + 5, 1},
		"a proxy rejects it": {&batchingNode{batchStatus: http.StatusForbidden}, first + 5, 2, none, 2 * (first + 5), 1},
		"large responses":    {&batchingNode{padding: strings.Repeat(" ", largeBody)}, first + 5, 2, none, 2*first + 5, 1},
		"strong and local": {&batchingNode{}, first + 6, 1, func(i int) []Option {
			return [][]Option{nil, {Strong()}}[i%2]
		}, first, 2},
		"unusual user agents": {&batchingNode{}, first + 8, 1, func(i int) []Option {
			return []Option{ForClient("", []string{"Firefox", `"},{"`, "Bj\xf6rn", `\`}[i%4])}
		}, first + 6, 1},
		"long calls": {&batchingNode{}, first + 4, 1, func(int) []Option {
			return []Option{func(t *terms) { t.agent = strings.Repeat("x", maxCallBytes) }}
		}, first + 4, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				client := c.node.client(t)
				for range c.rounds {
					if failed := readAtOnce(t, client, c.reads, func(i int) (context.Context, []Option) { return t.Context(), c.options(i) }); failed > 0 {
						t.Errorf("%d reads failed", failed)
					}
				}
				if c.node.alone != c.alone || c.node.shared != c.shared {
					t.Errorf("got %d single requests and %d batches, want %d and %d", c.node.alone, c.node.shared, c.alone, c.shared)
				}
			})
		})
	}
}

func TestBatches_CancellationAffectsOnlyItsOwnRead(t *testing.T) {
	for _, canceled := range []int{busyReads - 1, busyReads + 1} { // the read that sends the batch, and another one
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			time.AfterFunc(10*time.Millisecond, cancel)
			node := new(batchingNode)
			client := node.client(t)
			failed := make(chan int)
			go func() {
				failed <- readAtOnce(t, client, busyReads+4, func(i int) (context.Context, []Option) {
					return map[bool]context.Context{true: ctx, false: t.Context()}[i == canceled], nil
				})
			}()
			time.Sleep(11 * time.Millisecond)
			if running := client.transport.batches.running.Load(); running != busyReads+3 {
				t.Errorf("%d reads are still running", running)
			}
			if n := <-failed; n != 1 || node.alone != busyReads-1 {
				t.Errorf("%d reads failed, and %d went alone", n, node.alone)
			}
		})
	}
}

func TestBatches_FailedBatchIsRetriedInSingleRequests(t *testing.T) {
	for name, node := range map[string]*batchingNode{
		"draining":    {batchStatus: http.StatusServiceUnavailable},
		"unreachable": {batchError: errors.New("connection reset")},
		"hanging":     {hangs: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				client := node.client(t)
				for round, batches := range []int{1, 1, 2} {
					time.Sleep(time.Duration(round) * longRest / 2)
					failed := readAtOnce(t, client, 4*busyReads, func(int) (context.Context, []Option) { return t.Context(), nil })
					if failed > 0 || node.shared != batches {
						t.Errorf("round %d: %d reads failed, and %d batches were sent", round, failed, node.shared)
					}
				}
			})
		})
	}
}
