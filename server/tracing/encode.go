package tracing

import (
	"strconv"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
)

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
