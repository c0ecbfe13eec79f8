package tracing

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"

	"github.com/holdfastdb/holdfast/internal/httpclient"
	"github.com/holdfastdb/holdfast/internal/lifecycle"
)

const (
	// maxQueued limits the spans that wait to be sent. Further spans are dropped, so that requests never wait for the collector.
	maxQueued = 4096
	// postTimeout limits one request to the collector, and exportTimeout all attempts to send one batch.
	postTimeout   = 10 * time.Second
	exportTimeout = time.Minute
	// The pause between two attempts doubles from minPause to maxPause.
	minPause = 500 * time.Millisecond
	maxPause = 8 * time.Second
	// closeTimeout limits how long a stopping node sends the last spans.
	closeTimeout = 2 * time.Second
	// warnPause is the shortest time between two log messages about lost spans.
	warnPause = time.Minute
)

// otlp is a span exporter that sends OTLP over HTTP in its JSON encoding (opentelemetry.io/docs/specs/otlp, "OTLP/HTTP").
type otlp struct {
	url    string
	client *http.Client
	log    *slog.Logger

	queued     atomic.Int64       // spans that are neither sent nor lost yet
	sent, lost prometheus.Counter // spans

	closing context.Context // ends when the node stops: each batch then gets one last attempt
	aborted context.Context // ends closeTimeout later

	mu     sync.Mutex
	warned time.Time
}

func newOTLP(closing, aborted context.Context, cfg Config) *otlp {
	return &otlp{
		url: strings.TrimSuffix(cfg.Endpoint, "/") + "/v1/traces", log: cfg.Logger, closing: closing, aborted: aborted,
		client: httpclient.New(cfg.transport, postTimeout),
		sent: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "holdfast_trace_spans_sent_total", Help: "Spans that the trace collector accepted.",
		}),
		lost: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "holdfast_trace_spans_lost_total", Help: "Spans that the trace collector didn't accept.",
		}),
	}
}

// queue is the SDK's batch processor with a limit of our own, because the SDK doesn't say when it drops a span.
type queue struct {
	sdktrace.SpanProcessor
	exporter *otlp
}

func newQueue(o *otlp) queue {
	return queue{sdktrace.NewBatchSpanProcessor(o, sdktrace.WithMaxQueueSize(maxQueued)), o}
}

// OnEnd implements sdktrace.SpanProcessor.
func (q queue) OnEnd(span sdktrace.ReadOnlySpan) {
	if q.exporter.queued.Add(1) > maxQueued {
		q.exporter.finish(1, 1, errQueueFull)
		return
	}
	q.SpanProcessor.OnEnd(span)
}

var errQueueFull = errors.New("the queue is full: the collector is unavailable or too slow for --trace-ratio")

// ExportSpans implements sdktrace.SpanExporter. It logs errors and returns nil, because the SDK would write a returned error
// to stderr.
func (o *otlp) ExportSpans(_ context.Context, spans []sdktrace.ReadOnlySpan) error {
	lost, err := o.export(spans)
	o.finish(len(spans), lost, err)
	return nil
}

// finish counts spans that have left the queue.
func (o *otlp) finish(spans, lost int, reason error) {
	o.queued.Add(int64(-spans))
	o.lost.Add(float64(lost))
	o.sent.Add(float64(spans - lost))
	if reason != nil {
		o.warn(reason)
	}
}

// Shutdown implements sdktrace.SpanExporter.
func (o *otlp) Shutdown(context.Context) error {
	o.client.CloseIdleConnections()
	return nil
}

// transient is a failure after which OTLP tells clients to retry.
type transient struct {
	error
	retryAfter time.Duration // 0 if the collector has not said
}

// export sends spans, and retries after transient failures. It returns how many spans are lost, and why.
func (o *otlp) export(spans []sdktrace.ReadOnlySpan) (lost int, err error) {
	body, err := json.Marshal(encodeSpans(spans))
	if err != nil {
		return len(spans), err
	}
	deadline := time.Now().Add(exportTimeout)
	for pause := minPause; ; pause = min(2*pause, maxPause) {
		rejected, err := o.post(body)
		if err == nil || rejected > 0 {
			return min(rejected, len(spans)), err
		}
		failure, retry := errors.AsType[transient](err)
		wait := max(failure.retryAfter, pause/2+rand.N(pause/2)) // random, so that nodes don't retry in step
		if !retry || o.closing.Err() != nil || wait > time.Until(deadline) {
			return len(spans), err
		}
		lifecycle.Pause(o.closing, wait)
	}
}

// post makes one attempt. It returns a number above 0 only if the collector has accepted the request but rejected some spans.
func (o *otlp) post(body []byte) (rejected int, err error) {
	request, err := http.NewRequestWithContext(o.aborted, http.MethodPost, o.url, bytes.NewReader(body))
	if err != nil {
		return 0, err
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := o.client.Do(request)
	if err != nil {
		return 0, transient{error: err}
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(response.Body, 64<<10)) // all of it, so that the connection can be used again
	if response.StatusCode/100 != 2 {
		return 0, statusError(response)
	}
	// A collector that accepts only a part responds with 200 as well (opentelemetry.io/docs/specs/otlp, "Partial Success").
	var result struct {
		PartialSuccess struct {
			RejectedSpans json.Number `json:"rejectedSpans"`
			ErrorMessage  string      `json:"errorMessage"`
		} `json:"partialSuccess"`
	}
	_ = json.Unmarshal(text, &result) // the response may be empty
	count, _ := strconv.Atoi(result.PartialSuccess.RejectedSpans.String())
	if count <= 0 {
		return 0, nil
	}
	return count, fmt.Errorf("the collector rejected %d: %s", count, result.PartialSuccess.ErrorMessage)
}

func statusError(response *http.Response) error {
	err := fmt.Errorf("the collector responded with %s", response.Status)
	switch response.StatusCode {
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return transient{err, retryAfter(response.Header.Get("Retry-After"))}
	}
	return err
}

// retryAfter parses the header Retry-After, which holds seconds or a date. It returns 0 for anything else.
func retryAfter(header string) time.Duration {
	if seconds, err := strconv.ParseUint(header, 10, 32); err == nil {
		return time.Duration(seconds) * time.Second
	}
	if at, err := http.ParseTime(header); err == nil {
		return time.Until(at)
	}
	return 0
}

func (o *otlp) warn(err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if now := time.Now(); now.Sub(o.warned) > warnPause {
		o.warned = now
		o.log.Warn("spans are lost", "error", err)
	}
}
