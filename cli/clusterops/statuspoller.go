package clusterops

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/output"
)

const (
	// pollTimeout is how long one node may take to respond before the next is asked.
	pollTimeout = 3 * time.Second
	// maxLearnedAddrs limits how many addresses of members a statusPoller remembers.
	maxLearnedAddrs = 64
)

// Status asks the nodes for the state of the cluster. It prefers a response that names a leader: a node that knows no leader
// may be cut off.
func Status(ctx context.Context, r *remote.Remote) (clusterstatus.Status, error) {
	nodes := &statusPoller{given: r.Addrs}
	return nodes.ask(ctx, r.Key)
}

// statusPoller polls the state of a cluster and remembers the last response.
type statusPoller struct {
	given   []string              // addresses that the operator gave
	learned []string              // addresses of members in the last status
	from    string                // the address that responded last
	status  *clusterstatus.Status // the response to the last poll; nil if no node responded
	seen    bool                  // a node has responded at least once
	silence string                // why no node responded to the last poll
}

// ask polls once, and returns an error if no node responds.
func (w *statusPoller) ask(ctx context.Context, key string) (clusterstatus.Status, error) {
	if err := w.poll(ctx, key); err != nil {
		return clusterstatus.Status{}, err
	}
	if w.status == nil {
		return clusterstatus.Status{}, errors.New(w.silence)
	}
	return *w.status, nil
}

// poll asks the nodes in turn, starting with the one that responded last. It uses a response without a leader only if no
// other node knows a leader: a node that is cut off knows none. It returns an error only if a node rejects the request.
func (w *statusPoller) poll(ctx context.Context, key string) error {
	var faults []error
	var leaderless *clusterstatus.Status
	var leaderlessFrom string
	r := &remote.Remote{Key: key}
	for _, addr := range w.order() {
		var status clusterstatus.Status
		asking, cancel := context.WithTimeout(ctx, pollTimeout)
		err := r.SendOne(asking, addr, http.MethodGet, "/cluster/status", nil, &status)
		cancel()
		if rejected, ok := errors.AsType[*remote.Rejection](err); ok && rejected.Status/100 == 4 {
			return err
		}
		switch {
		case err != nil:
			faults = append(faults, err)
		case status.Leader == "":
			if leaderless == nil {
				leaderless, leaderlessFrom = &status, addr
			}
		default:
			w.recordResponse(addr, &status)
			return nil
		}
	}
	if leaderless != nil {
		w.recordResponse(leaderlessFrom, leaderless)
		return nil
	}
	w.status, w.silence = nil, output.OneLine(faults).Error()
	return nil
}

func (w *statusPoller) order() []string {
	order := slices.Concat(w.given, w.learned)
	if i := slices.Index(order, w.from); i > 0 {
		order = slices.Concat(order[i:i+1], order[:i], order[i+1:])
	}
	return order
}

// recordResponse is called when a node has returned its status. It stores the status and the addresses of the other members, so
// that poll can ask them if this node stops responding. The stored addresses use TLS if any given address does.
func (w *statusPoller) recordResponse(addr string, status *clusterstatus.Status) {
	w.from, w.status, w.seen, w.silence = addr, status, true, ""
	scheme := "http://"
	if slices.ContainsFunc(w.given, remote.UsesTLS) {
		scheme = "https://"
	}
	var learned []string
	for _, m := range status.Members {
		base, err := remote.BaseURL(scheme + m.HTTPAddr)
		if err != nil || len(learned) == maxLearnedAddrs { // an address without a host, such as ":8080", cannot be used from here
			continue
		}
		known := slices.ContainsFunc(w.given, func(given string) bool {
			named, _ := remote.BaseURL(given) // no error: the flag was validated
			return named == base
		})
		if !known {
			learned = append(learned, base)
		}
	}
	if len(learned) > 0 {
		w.learned = learned
	}
}
