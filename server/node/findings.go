package node

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/api/operator"
	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/server/health"
	"github.com/holdfastdb/holdfast/service"
	"github.com/holdfastdb/holdfast/service/webhooks"
)

// webhooksTimeout is how long the list of webhooks may take. It needs the leader.
const webhooksTimeout = time.Second

// findings implements operator.FindingsFunc: it checks the cluster as this node sees it. Without a leader, the findings have nothing
// about webhooks.
func (s *Server) findings(ctx context.Context) (operator.Findings, error) {
	status, err := s.node.Status(ctx)
	if err != nil {
		return operator.Findings{}, service.AsSession(err)
	}
	if response, ok := leaving(status, s.cfg.NodeID); ok {
		return response, nil
	}
	var hooks []webhooks.Webhook
	if status.Leader != "" {
		ctx, cancel := context.WithTimeout(ctx, webhooksTimeout)
		defer cancel()
		hooks, _ = s.webhooks.Load().List(ctx) // an error means that the leader does not respond, which other findings report
	}
	if s.cfg.TLSCert != "" {
		status = health.WithHTTPS(status)
	}
	found := health.Report(status, hooks, time.Now())
	return operator.Findings{Level: health.Worst(found), Summary: health.Summary(status, found), Findings: found}, nil
}

// leaving returns the findings of a node that is draining and has left the others. It knows no leader, which says nothing about
// the cluster.
func leaving(status clusterstatus.Status, id string) (response operator.Findings, ok bool) {
	ok = status.Leader == "" && slices.ContainsFunc(status.Members, func(m clusterstatus.Member) bool {
		return m.ID == id && m.State == clusterstatus.StateDraining
	})
	return operator.Findings{
		Level: health.Warn, Findings: []health.Finding{},
		Summary: fmt.Sprintf("%s is draining and stops soon. Open the console of another node.", id),
	}, ok
}
