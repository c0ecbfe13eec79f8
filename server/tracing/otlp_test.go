package tracing

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfastdb/holdfast/api"
	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// collector is a fake collector. It calls respond with the time since the first attempt.
type collector struct {
	respond  func(ctx context.Context, since time.Duration) (*http.Response, error)
	attempts []time.Time
	logged   strings.Builder
	registry *prometheus.Registry
}

func (c *collector) RoundTrip(r *http.Request) (*http.Response, error) {
	c.attempts = append(c.attempts, time.Now())
	return c.respond(r.Context(), time.Since(c.attempts[0]))
}

func response(status int, body, retryAfter string) (*http.Response, error) {
	return &http.Response{StatusCode: status, Header: http.Header{"Retry-After": {retryAfter}}, Body: io.NopCloser(strings.NewReader(body))}, nil
}

// trace opens a Tracer and records the given number of spans.
func (c *collector) trace(t *testing.T, spans int) *Tracer {
	c.registry = prometheus.NewRegistry()
	tracer := must.Get(Open(Config{
		Endpoint: "http://collector.invalid", Ratio: 1, Logger: slog.New(slog.NewTextHandler(&c.logged, nil)), Metrics: c.registry, transport: c,
	}))(t)
	for range spans {
		_, end := tracer.Begin(t.Context(), time.Now(), "")
		end(api.Traced{})
	}
	return tracer
}

// counts returns the numbers of lost and of sent spans.
func (c *collector) counts(t *testing.T) (lost, sent int) {
	families := must.Get(c.registry.Gather())(t) // sorted by name
	return int(families[0].Metric[0].Counter.GetValue()), int(families[1].Metric[0].Counter.GetValue())
}

func TestExport_RetriesOnlyTransientFailures(t *testing.T) {
	const spans = 3
	for _, c := range []struct {
		name             string
		status           int // 0: the connection is refused
		body, retryAfter string
		outage           time.Duration
		lost, attempts   int // attempts: 0 for several
	}{
		{name: "restart", outage: 20 * time.Second},
		{name: "429", status: 429, outage: time.Second},
		{name: "502", status: 502, outage: time.Second},
		{name: "503", status: 503, outage: 50 * time.Second},
		{name: "504", status: 504, outage: time.Second},
		{name: "long outage", status: 503, outage: time.Hour, lost: spans},
		{name: "Retry-After in seconds", status: 429, retryAfter: "30", outage: 30 * time.Second, attempts: 2},
		{name: "Retry-After as a date", status: 503, retryAfter: "Sat, 01 Jan 2000 00:00:40 GMT", outage: 30 * time.Second, attempts: 2},
		{name: "Retry-After beyond the limit", status: 429, retryAfter: "3600", outage: time.Second, lost: spans, attempts: 1},
		{name: "400", status: 400, outage: time.Second, lost: spans, attempts: 1},
		{name: "500", status: 500, outage: time.Second, lost: spans, attempts: 1},
		{name: "partial success", status: 200, body: `{"partialSuccess":{"rejectedSpans":"1"}}`, outage: time.Second, lost: 1, attempts: 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			fake := &collector{respond: func(_ context.Context, since time.Duration) (*http.Response, error) {
				switch {
				case since >= c.outage:
					return response(http.StatusOK, "", "")
				case c.status == 0:
					return nil, syscall.ECONNREFUSED
				}
				return response(c.status, c.body, c.retryAfter)
			}}
			tracer := fake.trace(t, spans)
			time.Sleep(2 * exportTimeout)
			lost, sent := fake.counts(t)
			must.Do(t, tracer.Close())
			if lost != c.lost || sent != spans-c.lost || strings.Count(fake.logged.String(), "spans are lost") != min(1, c.lost) {
				t.Errorf("%s: %d lost, %d sent, log: %s", c.name, lost, sent, &fake.logged)
			}
			if got := len(fake.attempts); c.attempts > 0 && got != c.attempts || got > 20 {
				t.Errorf("%s: %d attempts", c.name, got)
			}
		})
	}
}

func TestExport_QueueIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fake := &collector{respond: func(_ context.Context, since time.Duration) (*http.Response, error) {
			if since < time.Second {
				return nil, syscall.ECONNREFUSED
			}
			return response(http.StatusOK, "", "")
		}}
		tracer := fake.trace(t, maxQueued+100)
		time.Sleep(exportTimeout)
		must.Do(t, tracer.Close())
		if lost, sent := fake.counts(t); lost != 100 || sent != maxQueued || strings.Count(fake.logged.String(), "the queue is full") != 1 {
			t.Errorf("%d lost, %d sent, log: %s", lost, sent, &fake.logged)
		}
	})
}

func TestClose_DoesNotWaitForCollector(t *testing.T) {
	for want, respond := range map[time.Duration]func(context.Context, time.Duration) (*http.Response, error){
		0: func(context.Context, time.Duration) (*http.Response, error) { return response(503, "", "30") },
		closeTimeout: func(ctx context.Context, _ time.Duration) (*http.Response, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			fake := &collector{respond: respond}
			tracer := fake.trace(t, 1000) // more than one batch
			synctest.Wait()
			began := time.Now()
			must.Do(t, tracer.Close())
			if lost, _ := fake.counts(t); time.Since(began) != want || lost != 1000 {
				t.Errorf("Close took %s, want %s; %d lost", time.Since(began), want, lost)
			}
		})
	}
}
