// Package tracing sends spans to an OpenTelemetry collector. No other package imports OpenTelemetry: api and cluster each declare
// the Tracer that they need, which keeps the library and its dependency on net/http out of the lower layers.
//
// The exporter in otlp.go is our own. The library's exporter would add grpc, genproto and protobuf, about 60 packages, for one
// POST, and every collector accepts JSON on the same port and path.
//
// A trace does not continue on the leader, because a batch mixes the commands of many requests. The span "forward" covers the
// leader's work. Spans never contain a path, query, header, body, address, user or error text, because callers may put tokens
// there.
package tracing

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"

	"github.com/holdfastdb/holdfast/api"
	"github.com/holdfastdb/holdfast/cluster"
)

// Config is the configuration of a Tracer.
type Config struct {
	Endpoint        string // the collector's base URL
	NodeID, Version string
	// Ratio is the fraction of requests without a traceparent header that are traced. For the others, the header decides.
	Ratio   float64
	Logger  *slog.Logger
	Metrics prometheus.Registerer

	transport http.RoundTripper // only tests set it
}

// Tracer implements api.Tracer.
type Tracer struct {
	tracer            trace.Tracer
	provider          *sdktrace.TracerProvider
	beginClose, abort context.CancelFunc
}

// Open starts sending spans to a collector.
func Open(cfg Config) (*Tracer, error) {
	t := new(Tracer)
	var closing, aborted context.Context
	closing, t.beginClose = context.WithCancel(context.Background())
	aborted, t.abort = context.WithCancel(context.Background())
	exporter := newOTLP(closing, aborted, cfg)
	if err := errors.Join(cfg.Metrics.Register(exporter.sent), cfg.Metrics.Register(exporter.lost)); err != nil {
		return nil, fmt.Errorf("register metrics: %w", err)
	}
	t.provider = sdktrace.NewTracerProvider(
		sdktrace.WithSampler(sdktrace.ParentBased(sdktrace.TraceIDRatioBased(cfg.Ratio))),
		sdktrace.WithResource(resource.NewSchemaless(
			attribute.String("service.name", "holdfast"), attribute.String("service.instance.id", cfg.NodeID),
			attribute.String("service.version", cfg.Version),
		)),
		sdktrace.WithSpanProcessor(newQueue(exporter)),
	)
	t.tracer = t.provider.Tracer("github.com/holdfastdb/holdfast")
	return t, nil
}

// Close tries to send the last spans for at most closeTimeout. Lost spans are logged, and are no error.
func (t *Tracer) Close() error {
	t.beginClose()
	defer time.AfterFunc(closeTimeout, t.abort).Stop()
	return t.provider.Shutdown(context.Background())
}

// ForCluster returns the tracer for package cluster.
func (t *Tracer) ForCluster() cluster.Tracer { return clusterTracing{t.tracer} }

// Begin implements api.Tracer.
func (t *Tracer) Begin(ctx context.Context, began time.Time, traceparent string) (context.Context, func(api.Traced)) {
	if traceparent != "" {
		ctx = propagation.TraceContext{}.Extract(ctx, propagation.MapCarrier{"traceparent": traceparent})
	}
	ctx, span := t.tracer.Start(ctx, "request", trace.WithSpanKind(trace.SpanKindServer), trace.WithTimestamp(began))
	if !span.IsRecording() {
		return ctx, nil
	}
	return ctx, func(seen api.Traced) {
		span.SetName(seen.Method + " " + seen.Route)
		span.SetAttributes(
			attribute.String("http.request.method", seen.Method), attribute.String("http.route", seen.Route),
			attribute.Int("http.response.status_code", seen.Status), attribute.String("holdfast.request_id", seen.RequestID),
		)
		if seen.Problem != "" {
			span.SetAttributes(attribute.String("holdfast.problem", string(seen.Problem)))
		}
		if seen.Streamed {
			span.SetAttributes(attribute.Bool("holdfast.event_stream", true))
		}
		if seen.Status >= 500 {
			span.SetStatus(codes.Error, string(seen.Problem))
		}
		span.End()
	}
}

// clusterTracing implements cluster.Tracer with OpenTelemetry.
type clusterTracing struct{ tracer trace.Tracer }

func (t clusterTracing) Traced(ctx context.Context) bool {
	return trace.SpanFromContext(ctx).IsRecording()
}

func (t clusterTracing) Begin(ctx context.Context, name string) (context.Context, func(error)) {
	ctx, span := t.tracer.Start(ctx, name)
	return ctx, func(err error) {
		failSpan(span, err)
		span.End()
	}
}

func (t clusterTracing) Record(ctx context.Context, s cluster.Span) {
	_, span := t.tracer.Start(ctx, s.Name, trace.WithTimestamp(s.Began))
	if s.Commands > 0 {
		span.SetAttributes(attribute.Int("holdfast.batch_commands", s.Commands))
	}
	if s.Node != "" {
		span.SetAttributes(attribute.String("holdfast.leader", s.Node))
	}
	failSpan(span, s.Err)
	span.End(trace.WithTimestamp(s.Ended))
}

// failSpan marks a span as failed. It records a code and not the text of the error, which may quote data of the request.
func failSpan(span trace.Span, err error) {
	if err == nil {
		return
	}
	reason := "failed"
	if known, ok := errors.AsType[interface {
		error
		Unavailable() string
	}](err); ok {
		reason = known.Unavailable()
	}
	span.SetStatus(codes.Error, reason)
}
