package node

import (
	"context"
	"errors"
	"fmt"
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

// traceQueue limits the number of spans that wait to be sent. Further spans are dropped, so that requests never wait for
// the collector.
const traceQueue = 4096

// tracing implements api.Tracer with OpenTelemetry, which package api does not import.
type tracing struct {
	tracer trace.Tracer
	close  func(context.Context) error
}

// openTracing returns a tracer that sends its spans to the given exporter. A traceparent header decides whether its
// request is traced. Of the requests without this header, the given ratio is traced, chosen at random.
func openTracing(node, version string, ratio float64, exporter sdktrace.SpanExporter) *tracing {
	provider := sdktrace.NewTracerProvider(
		sdktrace.WithSampler(sdktrace.ParentBased(sdktrace.TraceIDRatioBased(ratio))),
		sdktrace.WithResource(resource.NewSchemaless(
			attribute.String("service.name", "holdfast"), attribute.String("service.instance.id", node),
			attribute.String("service.version", version),
		)),
		sdktrace.WithBatcher(exporter, sdktrace.WithMaxQueueSize(traceQueue), sdktrace.WithExportTimeout(traceTimeout)),
	)
	return &tracing{tracer: provider.Tracer("github.com/holdfastdb/holdfast"), close: provider.Shutdown}
}

// Begin implements api.Tracer.
func (t *tracing) Begin(ctx context.Context, began time.Time, traceparent string) (context.Context, func(api.Traced)) {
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

var (
	_ api.Tracer     = (*tracing)(nil)
	_ cluster.Tracer = clusterTracing{}
)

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

// openTracing starts tracing if --trace-endpoint is set.
func (s *Server) openTracing() error {
	if s.cfg.TraceEndpoint == "" {
		return nil
	}
	exporter := newOTLP(s.cfg.TraceEndpoint, s.log.With("component", "tracing"))
	for _, c := range []prometheus.Counter{exporter.sent, exporter.lost} {
		if err := s.registry.Register(c); err != nil {
			return fmt.Errorf("register metrics: %w", err)
		}
	}
	s.tracing = openTracing(s.cfg.NodeID, s.cfg.Version, s.cfg.TraceRatio, exporter)
	s.opened("tracing", func() error {
		ctx, cancel := context.WithTimeout(context.Background(), traceCloseTimeout)
		defer cancel()
		if err := s.tracing.close(ctx); err != nil {
			// Do not return this error: lost spans do not make the shutdown a failure.
			s.log.Warn("could not send the last spans", "error", err)
		}
		return nil
	})
	return nil
}
