package api

import (
	"cmp"
	"errors"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/service/figures"
	"github.com/holdfastdb/holdfast/session"
)

// metrics are the Prometheus metrics of the HTTP server.
type metrics struct {
	inFlight atomic.Int64
	streams  atomic.Int64
	noRoom   prometheus.Counter
	requests *prometheus.CounterVec
	routes   map[*request.Route]*routeMetrics
	problems map[session.Code]prometheus.Counter
	figures  *figures.Requests
}

// routeMetrics are the metrics of one route. They are looked up only once, because a lookup by labels takes as long as
// reading a session.
type routeMetrics struct {
	durations [2]prometheus.Observer                     // for the route's own method and for HEAD
	counters  [2][500]atomic.Pointer[prometheus.Counter] // the second index is the status minus 100
	inFigures bool                                       // the console's charts include the route
}

func newMetrics(registerer prometheus.Registerer, table []*request.Route, connections func() int, counts *figures.Requests) (*metrics, error) {
	m := &metrics{
		figures: cmp.Or(counts, new(figures.Requests)),
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "holdfast_http_requests_total", Help: "Completed requests; code is the HTTP status.",
		}, []string{"route", "method", "code"}),
		noRoom: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "holdfast_http_event_streams_rejected_total", Help: "Event streams rejected with 503 at --max-streams.",
		}),
		routes:   make(map[*request.Route]*routeMetrics),
		problems: make(map[session.Code]prometheus.Counter),
	}
	problems := prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "holdfast_http_problems_total", Help: "Error responses by error code.",
	}, []string{"problem"})
	for code := range request.ProblemTypes {
		m.problems[code] = problems.WithLabelValues(string(code))
	}
	durations := prometheus.NewHistogramVec(prometheus.HistogramOpts{
		Name: "holdfast_http_request_duration_seconds", Help: "Seconds from receiving a request's headers to sending the response.",
		Buckets: []float64{.00005, .0001, .00025, .0005, .001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5},
	}, []string{"route", "method"})
	inFlight := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "holdfast_http_requests_in_flight", Help: "Requests in progress.",
	}, func() float64 { return float64(m.inFlight.Load()) })
	open := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "holdfast_http_connections", Help: "Open client connections.",
	}, func() float64 { return float64(connections()) })
	streams := prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "holdfast_http_event_streams", Help: "Open event streams.",
	}, func() float64 { return float64(m.streams.Load()) })
	for _, rt := range table {
		m.routes[rt] = &routeMetrics{inFigures: strings.HasPrefix(rt.Path, "/api/") && rt.Path != batchPath} // not what operators and load balancers ask, and no call twice
		for i, method := range methodsOf(rt) {
			m.routes[rt].durations[i] = durations.WithLabelValues(rt.Path, method)
		}
	}
	var faults []error
	for _, collector := range []prometheus.Collector{m.requests, m.noRoom, problems, durations, inFlight, open, streams} {
		faults = append(faults, registerer.Register(collector))
	}
	return m, errors.Join(faults...)
}

// methodsOf returns the methods that a route serves, which are also its labels. Methods sent by clients never become labels, because clients could
// create any number of time series.
func methodsOf(r *request.Route) []string {
	if r.Method == "GET" {
		return []string{"GET", "HEAD"}
	}
	return []string{r.Method}
}

func (m *metrics) observe(c *request.Call) {
	if c.Status < 100 || c.Status > 599 {
		return
	}
	if counter := m.problems[c.Code]; counter != nil {
		counter.Inc()
	}
	which := 0
	if c.Route.Method == "GET" && c.Request.Method == "HEAD" {
		which = 1
	}
	if c.NoRoom && c.Status == http.StatusServiceUnavailable { // not 499, because an alert subtracts these from the errors
		m.noRoom.Inc()
	}
	if !c.Streamed { // the duration of a stream is not a response time
		of, took := m.routes[c.Route], time.Since(c.Started)
		of.durations[which].Observe(took.Seconds())
		if of.inFigures {
			m.figures.Observe(c.Route.Writes, took, outcomeOf(c))
		}
	}
	m.count(c.Route, which, c.Status)
}

func outcomeOf(c *request.Call) figures.Outcome {
	switch {
	case c.Status >= http.StatusInternalServerError && !c.NoRoom:
		return figures.Failed
	case c.Status >= http.StatusBadRequest:
		return figures.Rejected
	}
	return figures.Succeeded
}

// count counts one response by route, method and status. It is also called for requests that are rejected before they
// reach a handler.
func (m *metrics) count(rt *request.Route, which, status int) {
	slot := &m.routes[rt].counters[which][status-100]
	counter := slot.Load()
	if counter == nil {
		made := m.requests.WithLabelValues(rt.Path, methodsOf(rt)[which], strconv.Itoa(status))
		counter = &made
		slot.Store(counter)
	}
	(*counter).Inc()
}

// metricsPage serves GET /metrics, unless MetricsOnAdmin is set.
func (s *Server) metricsPage(c *request.Call) error {
	if s.cfg.MetricsHandler == nil || s.cfg.MetricsOnAdmin {
		return session.ErrNotFound.With("no resource has this path")
	}
	s.cfg.MetricsHandler.ServeHTTP(c, c.Request)
	return nil
}
