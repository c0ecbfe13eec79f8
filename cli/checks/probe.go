package checks

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"net/url"
	"strings"
	"sync"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"github.com/holdfastdb/holdfast/api"
	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/output"
)

var errNoNode = errors.New("the response lacks the header Holdfast-Node: give the address of a node, not of another program or a proxy")

// probed is what one node shows without an API key: its health, its metrics and its certificate.
type probed struct {
	addr     string
	id       string // empty if the node does not respond
	alive    bool   // the node serves /livez
	leads    bool
	problem  string  // why the node is not ready; empty if it is
	tlsUntil float64 // when the certificate of an https address expires, in Unix time; 0 for http
	// metrics is nil if the node does not serve metrics at this address but at its --admin-addr.
	metrics map[string]*dto.MetricFamily
}

// probe asks all addresses at once. The results are in the order of addrs.
func probe(ctx context.Context, addrs []string) []probed {
	seen := make([]probed, len(addrs))
	var looking sync.WaitGroup
	for i, addr := range addrs {
		looking.Go(func() { seen[i] = probeOne(ctx, addr) })
	}
	looking.Wait()
	return seen
}

func probeOne(ctx context.Context, addr string) probed {
	p := probed{addr: addr}
	base, err := remote.BaseURL(addr)
	if err != nil {
		p.problem = err.Error()
		return p
	}
	live, body, err := fetch(ctx, remote.AskClient, base+"/livez")
	if err != nil {
		p.problem = fmt.Sprintf("%s does not respond: %v", addr, err)
		return p
	}
	p.id = live.Header.Get("Holdfast-Node")
	if live.StatusCode != http.StatusOK {
		p.problem = fmt.Sprintf("%s responds to /livez with %d", addr, live.StatusCode)
		var rejected remote.Rejection
		if json.NewDecoder(body).Decode(&rejected) == nil && rejected.Detail != "" {
			p.problem += " (" + output.Printable(rejected.Detail) + ")"
		}
		return p
	}
	if p.id == "" {
		p.problem = fmt.Sprintf("%s: %v", addr, errNoNode)
		return p
	}
	p.alive = true
	if live.TLS != nil && len(live.TLS.PeerCertificates) > 0 {
		p.tlsUntil = float64(live.TLS.PeerCertificates[0].NotAfter.Unix())
	}
	if reason := unready(ctx, remote.AskClient, base); reason != "" {
		p.problem = fmt.Sprintf("%s is not ready (%s)", addr, reason)
	}
	leads, _, err := fetch(ctx, remote.AskClient, base+"/leaderz")
	p.leads = err == nil && leads.StatusCode == http.StatusOK
	if metrics, body, err := fetch(ctx, remote.AskClient, base+"/metrics"); err == nil && metrics.StatusCode == http.StatusOK {
		parser := expfmt.NewTextParser(model.LegacyValidation)
		// If the response is incomplete, use none of the metrics. Otherwise, a check whose metric is missing would report
		// that all is well.
		if p.metrics, err = parser.TextToMetricFamilies(body); err != nil {
			p.metrics = nil
		}
	}
	return p
}

// unready returns why a node is not ready: the first check of /readyz that fails. It returns "" if the node is ready.
func unready(ctx context.Context, client *http.Client, base string) string {
	ready, body, err := fetch(ctx, client, base+"/readyz?verbose")
	if err != nil {
		return err.Error()
	}
	if ready.StatusCode == http.StatusOK {
		return ""
	}
	var response struct{ Checks []api.Check }
	_ = json.NewDecoder(body).Decode(&response) // without the reason, the status still counts
	for _, c := range response.Checks {
		if !c.OK {
			return strings.TrimSuffix(c.Name+": "+c.Detail, ": ")
		}
	}
	return fmt.Sprintf("status %d", ready.StatusCode)
}

// countNodes counts a node once, however many of the addresses lead to it.
func countNodes(nodes []probed) int {
	names := make(map[string]bool)
	for _, n := range nodes {
		names[cmp.Or(n.id, n.addr)] = true
	}
	return len(names)
}

// metric returns the highest value in all series of a metric, or NaN if there is none.
func (p *probed) metric(name string) float64 {
	highest := math.NaN()
	for _, m := range p.metrics[name].GetMetric() {
		// A series has only one of the three values; the others are 0.
		value := m.GetGauge().GetValue() + m.GetCounter().GetValue() + m.GetUntyped().GetValue()
		if !(value <= highest) {
			highest = value
		}
	}
	return highest
}

// fetch requests a page that needs no key. It returns an error if it cannot read the whole body.
func fetch(ctx context.Context, client *http.Client, page string) (*http.Response, io.Reader, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, page, nil)
	if err != nil {
		return nil, nil, err
	}
	response, err := client.Do(request)
	if err != nil {
		if inner, ok := errors.AsType[*url.Error](err); ok {
			err = inner.Err
		}
		return nil, nil, err
	}
	defer response.Body.Close()
	body, err := remote.ReadAtMost(response.Body, remote.MaxResponse)
	return response, body, err
}
