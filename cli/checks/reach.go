package checks

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/server/health"
	"github.com/holdfastdb/holdfast/service/webhooks"
	"github.com/holdfastdb/holdfast/session"
)

// ExamineCluster asks the nodes in --addr whether they are ready, and what they see of the cluster.
func (d *Doctor) ExamineCluster(ctx context.Context) []health.Finding {
	limited, cancel := context.WithTimeout(ctx, doctorTimeout)
	defer cancel()
	nodes := probe(limited, d.Addrs)
	found := []health.Finding{nodesFound(nodes)}
	if d.Key == "" {
		return append(found, health.Warning("status", "set an operator key in "+settings.Variable("key"), "without a key only the nodes of --addr are checked, not the whole cluster"))
	}
	status, err := statusFrom(ctx, d.Key, nodes)
	rejected, responded := errors.AsType[*remote.Rejection](err)
	switch {
	case responded && rejected.Status == http.StatusNotFound:
		where := "by a load balancer that blocks /cluster/"
		if slices.ContainsFunc(nodes, func(n probed) bool { return n.metrics != nil }) {
			where = "at an --admin-addr"
		}
		return append(found, health.Warning("status", remote.UseNodeAddr, "the state of the cluster is not served %s", where))
	case responded && rejected.Status/100 == 4:
		return append(found, health.Failure("status", "use a valid operator key; root on a node needs none: unset "+settings.Variable("key"), "%v", err))
	case err != nil:
		return append(found, health.Failure("status", "read the logs of the nodes", "%v", err))
	case status == nil: // no node responds, which nodesFound reports
		return found
	}
	if stopped := stoppedAmong(nodes, status); stopped != "" {
		found[0] = health.Failure("nodes", "start the stopped nodes again, or leave them out of --addr", "no response from %s", stopped)
	}
	if slices.ContainsFunc(d.Addrs, remote.UsesTLS) {
		*status = health.WithHTTPS(*status)
	}
	saved := d.lastAudited(ctx, "snapshot.save")
	if !saved.IsZero() && saved.Before(d.lastAudited(ctx, "snapshot.restore")) {
		saved = time.Time{} // that backup lacks what was restored
	}
	report := health.WithSavedBackup(health.Report(*status, d.webhooks(ctx), time.Now()), *status, saved, time.Now())
	return slices.Concat(found, report, d.ExamineKeys(ctx), d.examineStores(ctx))
}

// lastAudited returns when the audit trail last recorded an action that didn't fail, or the zero time if it has no recent one.
func (d *Doctor) lastAudited(ctx context.Context, action string) time.Time {
	ctx, cancel := context.WithTimeout(ctx, doctorTimeout)
	defer cancel()
	var page struct {
		Entries []struct {
			Time      time.Time `json:"time"`
			RequestID string    `json:"request_id"`
			Failure   string    `json:"failure"`
		} `json:"entries"`
	}
	path := fmt.Sprintf("/api/audit/?action=%s&limit=%d&after=%s", action, session.MaxEventLimit, session.AuditAfter(time.Now().Add(-health.BackupDue)))
	_ = d.Ask(ctx, http.MethodGet, path, &page) // after an error, only the nodes' own backups count
	failed := make(map[string]bool)
	for _, entry := range slices.Backward(page.Entries) {
		if entry.Failure != "" { // this entry follows the one for the attempt
			failed[entry.RequestID] = true
		} else if !failed[entry.RequestID] {
			return entry.Time
		}
	}
	return time.Time{}
}

// stoppedAmong lists the addresses that don't respond, if stopped members can account for all problems of the nodes. The status
// has no HTTP address of a member that is down, so only their numbers can be compared.
func stoppedAmong(nodes []probed, status *clusterstatus.Status) string {
	var silent []string
	for _, n := range nodes {
		if !n.alive {
			silent = append(silent, n.addr)
		} else if n.problem != "" {
			return ""
		}
	}
	stopped := slices.DeleteFunc(slices.Clone(status.Members), func(m clusterstatus.Member) bool { return m.Detail != clusterstatus.DetailStopped })
	if len(silent) > len(stopped) {
		return ""
	}
	return strings.Join(silent, ", ")
}

// webhooks asks the cluster for its webhooks. It returns nothing if the nodes run a release without them.
func (d *Doctor) webhooks(ctx context.Context) []webhooks.Webhook {
	ctx, cancel := context.WithTimeout(ctx, doctorTimeout)
	defer cancel()
	var list struct {
		Webhooks []webhooks.Webhook `json:"webhooks"`
	}
	_ = d.Ask(ctx, http.MethodGet, "/cluster/webhooks/", &list) // other checks report nodes that do not respond
	return list.Webhooks
}

// nodesFound reports the nodes that do not respond or are not ready.
func nodesFound(nodes []probed) health.Finding {
	var problems []string
	for _, n := range nodes {
		if n.problem != "" {
			problems = append(problems, n.problem)
		}
	}
	if problems == nil {
		return health.Well("nodes", "all nodes of --addr are ready")
	}
	return health.Failure("nodes", "start any nodes that aren't running; if one stops again or is not ready, its log says what to do: "+health.CommandsFor(health.Runtime(), "POD").Log+
		"; if one is running but does not respond, open its HTTP port to this machine", "%s", strings.Join(problems, ", "))
}
