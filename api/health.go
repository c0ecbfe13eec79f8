package api

import (
	"context"
	"encoding/json"
	"net/http"
	"net/http/pprof"
	"slices"
	"strconv"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/api/operator"
	"github.com/holdfastdb/holdfast/session"
)

// Cluster is what the handlers need from the cluster.
type Cluster interface {
	operator.Cluster
	// Ready returns the checks that decide whether this node may serve requests. It must not wait for the network.
	Ready(ctx context.Context) []Check
	// IsLeader reports whether this node is the leader now.
	IsLeader() bool
}

// Check is one condition for /readyz.
type Check struct {
	Name   string `json:"name"`
	OK     bool   `json:"ok"`
	Detail string `json:"detail,omitempty"`
}

// livez serves GET /livez/ with 200 while the process runs.
func (s *Server) livez(c *request.Call) error {
	return c.Respond(http.StatusOK, []byte(`{"status":"ok"}`+"\n"))
}

// readyResponse is the body of GET /readyz.
type readyResponse struct {
	Status string  `json:"status"`
	Checks []Check `json:"checks,omitempty"`
}

// readyz serves GET /readyz/: whether this node may serve requests. A draining node responds with 503 before it stops
// listening. HAProxy needs ?draincode=404, because it takes status 404 to mean "alive, but send no new clients".
func (s *Server) readyz(c *request.Call) error {
	drainCode, err := readDrainCode(c)
	if err != nil {
		return err
	}
	_, verbose, err := c.Query("verbose")
	if err != nil {
		return err
	}
	checks := s.checks(c.Ctx)
	failed := slices.IndexFunc(checks, func(check Check) bool { return !check.OK })
	if failed < 0 {
		response := readyResponse{Status: "ok"}
		if verbose {
			response.Checks = checks
		}
		return c.RespondJSON(http.StatusOK, response)
	}
	code, status := session.CodeStaleNode, http.StatusServiceUnavailable
	switch checks[failed].Name {
	case checkDraining:
		code, status = session.CodeDraining, drainCode
	case CheckDisk:
		code = session.CodeDiskLow
	}
	detail := "This node is not ready: " + checks[failed].Name
	if why := checks[failed].Detail; why != "" {
		detail += ": " + why
	}
	var extra []byte
	if verbose {
		list, err := json.Marshal(checks)
		if err != nil {
			return err
		}
		extra = append([]byte(`,"checks":`), list...)
	}
	c.Problem(code, status, detail, extra)
	return nil
}

// The checks whose failure has its own problem code. Any other failed check is reported as "stale_node".
const (
	CheckDisk     = "disk"
	checkDraining = "draining"
)

// checks returns the node's checks, with "draining" first. That check fails if either this server or the whole node is
// draining.
func (s *Server) checks(ctx context.Context) []Check {
	checks := []Check{{Name: checkDraining, OK: !s.calls.Draining()}}
	for _, check := range s.cluster.Ready(ctx) {
		if check.Name != checks[0].Name {
			checks = append(checks, check)
		} else if checks[0].OK {
			checks[0] = check
		}
	}
	return checks
}

// othersHaveRoom reports whether this node is unready because of its disk, which it is only while a majority has room.
func (s *Server) othersHaveRoom(ctx context.Context) bool {
	return slices.ContainsFunc(s.cluster.Ready(ctx), func(c Check) bool { return c.Name == CheckDisk && !c.OK })
}

// cutOff reports whether this node is unready because no leader has confirmed its state recently.
func (s *Server) cutOff(ctx context.Context) bool {
	return slices.ContainsFunc(s.cluster.Ready(ctx), func(c Check) bool { return c.Name == "fresh" && !c.OK })
}

func readDrainCode(c *request.Call) (int, error) {
	text, there, err := c.Query("draincode")
	if err != nil || !there {
		return http.StatusServiceUnavailable, err
	}
	status, err := strconv.Atoi(text)
	if err != nil || status < 400 || status > 599 {
		return 0, session.ErrInvalidRequest.With("the parameter draincode must be a status from 400 to 599")
	}
	return status, nil
}

// leaderz serves GET /leaderz/ with 200 on the leader and with 429 on all other nodes.
func (s *Server) leaderz(c *request.Call) error {
	if s.cluster.IsLeader() {
		return c.Respond(http.StatusOK, []byte(`{"leader":true}`+"\n"))
	}
	c.Problem(request.CodeNotLeader, http.StatusTooManyRequests, "Another node is the leader, or there is none.", []byte(`,"leader":false`))
	return nil
}

// readyCollector exports the checks of /readyz as metrics, so that operators can see when and why a node was not ready.
type readyCollector struct {
	s            *Server
	ready, check *prometheus.Desc
}

func newReadyCollector(s *Server) *readyCollector {
	return &readyCollector{
		s:     s,
		ready: prometheus.NewDesc("holdfast_ready", "1 if /readyz passes.", nil, nil),
		check: prometheus.NewDesc("holdfast_ready_check", "1 if this /readyz check passes: running, member, fresh, draining (1 if not draining), or disk.", []string{"check"}, nil),
	}
}

// Describe implements prometheus.Collector.
func (r *readyCollector) Describe(descs chan<- *prometheus.Desc) {
	descs <- r.ready
	descs <- r.check
}

// Collect implements prometheus.Collector.
func (r *readyCollector) Collect(to chan<- prometheus.Metric) {
	ready := 1.0
	for _, check := range r.s.checks(context.Background()) {
		ok := 1.0
		if !check.OK {
			ok, ready = 0, 0
		}
		to <- prometheus.MustNewConstMetric(r.check, prometheus.GaugeValue, ok, check.Name)
	}
	to <- prometheus.MustNewConstMetric(r.ready, prometheus.GaugeValue, ready)
}

// AdminHandler serves /metrics, the health endpoints and /debug/pprof/ for operators. It requires no key, so serve it
// only on an address that nobody else can reach.
func (s *Server) AdminHandler() http.Handler {
	mux := http.NewServeMux()
	if s.cfg.MetricsHandler != nil {
		mux.Handle("GET /metrics", s.cfg.MetricsHandler)
		mux.Handle("GET /metrics/{$}", s.cfg.MetricsHandler)
	}
	for _, path := range []string{"/livez", "/readyz", "/leaderz"} {
		mux.Handle(path, s.Handler())
		mux.Handle(path+"/{$}", s.Handler())
	}
	mux.HandleFunc("/debug/pprof/", pprof.Index)
	mux.HandleFunc("/debug/pprof/cmdline", pprof.Cmdline)
	mux.HandleFunc("/debug/pprof/profile", pprof.Profile)
	mux.HandleFunc("/debug/pprof/symbol", pprof.Symbol)
	mux.HandleFunc("/debug/pprof/trace", pprof.Trace)
	return mux
}
