package api

import (
	"context"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/session"
)

// Tracer creates spans for requests.
type Tracer interface {
	// Begin starts the span of a request that arrived at the given time. The argument "traceparent" is the client's W3C
	// Trace Context header, unchecked, or "". The request is handled with the returned context. The returned function
	// is called once, after the response. It is nil if the request is not traced.
	Begin(ctx context.Context, began time.Time, traceparent string) (_ context.Context, end func(Traced))
}

// Traced holds the attributes of a span. None of them is a text chosen by the caller, because that could contain a
// token.
type Traced struct {
	Method    string // the route's method or HEAD, never another text from the client
	Route     string // the route's pattern, not the requested path
	Status    int
	Problem   session.Code // "" if the response is not a problem document
	RequestID string
	Streamed  bool // the duration includes the whole event stream
}

const headerTraceparent = "Traceparent"

// trace starts the span of a request after its route is known. Health checks are frequent and get no span. The client's
// tracestate is ignored, because it may contain anything and would be passed on.
func (s *Server) trace(c *request.Call) (end func(Traced)) {
	if s.cfg.Tracer == nil || c.Route.Probe {
		return nil
	}
	traceparent := ""
	if sent := c.Request.Header[headerTraceparent]; len(sent) == 1 {
		traceparent = sent[0]
	}
	c.Ctx, end = s.cfg.Tracer.Begin(c.Ctx, c.Started, traceparent)
	return end
}

func spanOf(c *request.Call) Traced {
	method := c.Route.Method
	if slices.Contains(methodsOf(c.Route), c.Request.Method) {
		method = c.Request.Method
	}
	return Traced{
		Method: method, Route: c.Route.Path, Status: c.Status, Problem: c.Code, RequestID: c.ID, Streamed: c.Streamed,
	}
}
