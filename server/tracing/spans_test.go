package tracing_test

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"github.com/holdfastdb/holdfast/server/node/nodetest"
	"github.com/holdfastdb/holdfast/server/tracing"
)

// spanReceiver is an OTLP receiver that keeps the spans it gets.
type spanReceiver struct {
	*httptest.Server
	mu    sync.Mutex
	raw   []string
	spans []tracing.OTLPSpan
	nodes map[string]bool // service.instance.id
}

func newSpanReceiver(t *testing.T) *spanReceiver {
	r := &spanReceiver{nodes: make(map[string]bool)}
	r.Server = httptest.NewServer(r)
	t.Cleanup(r.Close)
	return r
}

func (r *spanReceiver) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	raw, err := io.ReadAll(request.Body)
	var message tracing.OTLPRequest
	if err != nil || request.URL.Path != "/v1/traces" || request.Method != "POST" || request.Header.Get("Content-Type") != "application/json" {
		http.Error(w, "no OTLP", http.StatusBadRequest)
		return
	}
	if err := json.Unmarshal(raw, &message); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.raw = append(r.raw, string(raw))
	for _, resource := range message.ResourceSpans {
		r.nodes[attributeOf(resource.Resource.Attributes, "service.instance.id")] = true
		for _, scope := range resource.ScopeSpans {
			r.spans = append(r.spans, scope.Spans...)
		}
	}
}

func attributeOf(all []tracing.OTLPPair, key string) string {
	for _, a := range all {
		if a.Key == key {
			switch {
			case a.Value.Text != nil:
				return *a.Value.Text
			case a.Value.Integer != nil:
				return *a.Value.Integer
			}
		}
	}
	return ""
}

// trace returns the spans of one trace by their names.
func (r *spanReceiver) trace(id string) map[string]tracing.OTLPSpan {
	r.mu.Lock()
	defer r.mu.Unlock()
	found := make(map[string]tracing.OTLPSpan)
	for _, s := range r.spans {
		if s.TraceID == id {
			found[s.Name] = s
		}
	}
	return found
}

func (r *spanReceiver) received() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return strings.Join(r.raw, "\n")
}

const (
	traceOfRead  = "0af7651916cd43dd8448eb211c80319c"
	traceOfWrite = "4bf92f3577b34da6a3ce929d0e0e4736"
	callersSpan  = "b7ad6b7169203331"
)

func parentOf(id, flags string) string { return "00-" + id + "-" + callersSpan + "-" + flags }

func TestSpans_ReachCollectorWithoutSecrets(t *testing.T) {
	receiver := newSpanReceiver(t)
	// With the race detector on a busy machine, the nodes' handshakes and heartbeats outlast the default timeouts.
	c := nodetest.NewCluster(t, 3, "--trace-endpoint", receiver.URL+"/", "--trace-ratio", "0", nodetest.SteadyLeader)
	leader := c.Leader()
	other := c.Nodes[0]
	if other == leader {
		other = c.Nodes[1]
	}
	session := other.Login()
	other.Ask("PATCH", "/api/sessions/current/", session, `{"canary":"user-data-canary"}`, "Traceparent", parentOf(traceOfWrite, "01"), "Tracestate", "canary=state-canary")
	other.Ask("GET", "/api/sessions/current/?canary=query-canary", session, "", "Traceparent", parentOf(traceOfRead, "01"), "Holdfast-Consistency", "strong")
	other.Ask("GET", "/api/sessions/by-id/path-canary/", "Bearer "+c.Service, "", "Traceparent", parentOf(traceOfRead, "01"))
	leader.Ask("PATCH", "/api/sessions/current/", session, `{"n":1}`, "Traceparent", parentOf(traceOfWrite, "01"))
	// None of these requests is traced. The first has a traceparent that forbids it. The second has none, and
	// --trace-ratio is 0. The third has an invalid traceparent. The last is a health check.
	other.Ask("GET", "/api/stats/", "Bearer "+c.Service, "", "Traceparent", parentOf(traceOfRead, "00"))
	other.Ask("GET", "/api/stats/", "Bearer "+c.Service, "")
	other.Ask("GET", "/api/stats/", "Bearer "+c.Service, "", "Traceparent", "00-"+c.Service+"-01")
	other.Ask("GET", "/readyz", "", "", "Traceparent", parentOf(traceOfRead, "01"))

	for _, n := range c.Nodes {
		n.Stop() // sends the spans that are still queued
	}
	write := receiver.trace(traceOfWrite)
	request := write["PATCH /api/sessions/current/"]
	if request.ParentID != callersSpan || request.Kind != 2 || attributeOf(request.Attributes, "http.response.status_code") != "200" ||
		attributeOf(request.Attributes, "http.route") != "/api/sessions/current/" {
		t.Errorf("the request's span: %+v", request)
	}
	propose := write["propose"]
	if propose.TraceID == "" || write["queue"].ParentID == "" || write["commit"].TraceID == "" || write["forward"].TraceID == "" {
		t.Errorf("a write through a follower and one through the leader: %+v", write)
	}
	if got := attributeOf(write["forward"].Attributes, "holdfast.leader"); got != leader.Args[1] {
		t.Errorf("forwarded to %q", got)
	}
	read := receiver.trace(traceOfRead)
	if barrier := read["read barrier"]; barrier.ParentID != read["GET /api/sessions/current/"].SpanID || barrier.End < barrier.Start {
		t.Errorf("a strong read: %+v", read)
	}
	if _, there := read["GET /api/sessions/by-id/:id/"]; !there {
		t.Errorf("a route is shown by its pattern: %+v", read)
	}
	all := receiver.received()
	for _, name := range []string{"/api/stats/", "/readyz"} {
		if strings.Contains(all, name) {
			t.Errorf("%s was traced", name)
		}
	}
	token := strings.TrimPrefix(session, "Session ")
	for _, secret := range []string{token, token[len(token)-20:], c.Service, c.Operator, "canary", "user|"} {
		if strings.Contains(all, secret) {
			t.Errorf("%q is in a span", secret)
		}
	}
	if len(receiver.nodes) != 2 {
		t.Errorf("spans of %v", receiver.nodes)
	}
}
