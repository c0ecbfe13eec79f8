package tracing

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
)

const (
	// traceTimeout limits one request to the collector.
	traceTimeout = 10 * time.Second
	// traceCloseTimeout limits how long a stopping node sends the last spans.
	traceCloseTimeout = 2 * time.Second
	// traceWarnPause is the shortest time between two log messages about spans that could not be sent.
	traceWarnPause = time.Minute
)

// otlp is a span exporter that sends OTLP over HTTP in its JSON encoding (OpenTelemetry Protocol 1.x, "OTLP/HTTP Request").
// It replaces the exporter of the OpenTelemetry library, which would add grpc and protobuf to the binary: see
// the package comment. Spans that the collector refuses are dropped and counted.
type otlp struct {
	url    string
	client *http.Client
	log    *slog.Logger

	sent, lost prometheus.Counter // spans

	mu     sync.Mutex
	warned time.Time
}

func newOTLP(endpoint string, log *slog.Logger) *otlp {
	return &otlp{
		url: strings.TrimSuffix(endpoint, "/") + "/v1/traces", log: log,
		client: &http.Client{
			Timeout: traceTimeout,
			// Do not follow redirects: spans go to the configured collector only.
			CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		},
		sent: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "holdfast_trace_spans_sent_total", Help: "Spans that the trace collector accepted.",
		}),
		lost: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "holdfast_trace_spans_lost_total", Help: "Spans that the trace collector didn't accept.",
		}),
	}
}

// ExportSpans implements sdktrace.SpanExporter. It logs errors and returns nil, because the SDK would write a returned error
// to stderr.
func (o *otlp) ExportSpans(ctx context.Context, spans []sdktrace.ReadOnlySpan) error {
	lost, err := o.post(ctx, spans)
	if err != nil {
		o.warn(err)
	}
	o.lost.Add(float64(lost))
	o.sent.Add(float64(len(spans) - lost))
	return nil
}

// Shutdown implements sdktrace.SpanExporter.
func (o *otlp) Shutdown(context.Context) error {
	o.client.CloseIdleConnections()
	return nil
}

// post sends the spans to the collector. It returns how many of them are lost, and why.
func (o *otlp) post(ctx context.Context, spans []sdktrace.ReadOnlySpan) (lost int, err error) {
	body, err := json.Marshal(encodeSpans(spans))
	if err != nil {
		return len(spans), err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, o.url, bytes.NewReader(body))
	if err != nil {
		return len(spans), err
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := o.client.Do(request)
	if err != nil {
		return len(spans), err
	}
	defer response.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(response.Body, 64<<10)) // all of it, so that the connection can be used again
	if response.StatusCode/100 != 2 {
		return len(spans), fmt.Errorf("the collector answers %s", response.Status)
	}
	// A collector that accepts only a part answers 200 as well (opentelemetry.io/docs/specs/otlp, "Partial Success").
	var answer struct {
		PartialSuccess struct {
			RejectedSpans json.Number `json:"rejectedSpans"`
			ErrorMessage  string      `json:"errorMessage"`
		} `json:"partialSuccess"`
	}
	_ = json.Unmarshal(text, &answer) // the answer may be empty
	rejected, _ := answer.PartialSuccess.RejectedSpans.Int64()
	if rejected <= 0 {
		return 0, nil
	}
	return int(min(rejected, int64(len(spans)))), fmt.Errorf("the collector rejects %d: %s", rejected, answer.PartialSuccess.ErrorMessage)
}

func (o *otlp) warn(err error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if now := time.Now(); now.Sub(o.warned) > traceWarnPause {
		o.warned = now
		o.log.Warn("spans are lost", "error", err)
	}
}

// These types are the part of OTLP's ExportTraceServiceRequest that is used here. In the JSON encoding names are
// lowerCamelCase, ids are hex, and 64-bit integers are strings.
type (
	otlpRequest struct {
		ResourceSpans []otlpResource `json:"resourceSpans"`
	}
	otlpResource struct {
		Resource   otlpAttributes `json:"resource"`
		ScopeSpans []otlpScope    `json:"scopeSpans"`
	}
	otlpAttributes struct {
		Attributes []otlpPair `json:"attributes"`
	}
	otlpScope struct {
		Scope struct {
			Name string `json:"name"`
		} `json:"scope"`
		Spans []otlpSpan `json:"spans"`
	}
	otlpSpan struct {
		TraceID    string     `json:"traceId"`
		SpanID     string     `json:"spanId"`
		ParentID   string     `json:"parentSpanId,omitempty"`
		Name       string     `json:"name"`
		Kind       int        `json:"kind"`
		Start      string     `json:"startTimeUnixNano"`
		End        string     `json:"endTimeUnixNano"`
		Attributes []otlpPair `json:"attributes,omitempty"`
		Status     otlpStatus `json:"status"`
	}
	otlpStatus struct {
		Code    int    `json:"code,omitempty"` // 2 is an error
		Message string `json:"message,omitempty"`
	}
	otlpPair struct {
		Key   string    `json:"key"`
		Value otlpValue `json:"value"`
	}
	otlpValue struct {
		Text    *string `json:"stringValue,omitempty"`
		Integer *string `json:"intValue,omitempty"`
		Bool    *bool   `json:"boolValue,omitempty"`
	}
)

// encodeSpans encodes spans of one trace provider, which all have the same resource and scope.
func encodeSpans(spans []sdktrace.ReadOnlySpan) otlpRequest {
	scope := otlpScope{}
	resource := otlpResource{}
	for _, s := range spans {
		scope.Scope.Name = s.InstrumentationScope().Name
		resource.Resource.Attributes = encodeAttributes(s.Resource().Attributes())
		scope.Spans = append(scope.Spans, encodeSpan(s))
	}
	resource.ScopeSpans = []otlpScope{scope}
	return otlpRequest{ResourceSpans: []otlpResource{resource}}
}

func encodeSpan(s sdktrace.ReadOnlySpan) otlpSpan {
	nanos := func(t time.Time) string { return strconv.FormatInt(t.UnixNano(), 10) }
	span := otlpSpan{
		TraceID: s.SpanContext().TraceID().String(), SpanID: s.SpanContext().SpanID().String(), Name: s.Name(),
		Kind: 1, Start: nanos(s.StartTime()), End: nanos(s.EndTime()), Attributes: encodeAttributes(s.Attributes()),
	}
	if s.SpanKind() == trace.SpanKindServer {
		span.Kind = 2
	}
	if s.Parent().HasSpanID() {
		span.ParentID = s.Parent().SpanID().String()
	}
	if s.Status().Code == codes.Error {
		span.Status = otlpStatus{Code: 2, Message: s.Status().Description}
	}
	return span
}

func encodeAttributes(all []attribute.KeyValue) []otlpPair {
	pairs := make([]otlpPair, 0, len(all))
	for _, a := range all {
		pair := otlpPair{Key: string(a.Key)}
		switch a.Value.Type() {
		case attribute.INT64:
			pair.Value.Integer = new(strconv.FormatInt(a.Value.AsInt64(), 10))
		case attribute.BOOL:
			pair.Value.Bool = new(a.Value.AsBool())
		default:
			pair.Value.Text = new(a.Value.String())
		}
		pairs = append(pairs, pair)
	}
	return pairs
}
