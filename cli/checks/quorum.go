package checks

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/server/health"
)

// portTimeout limits each attempt to connect to a cluster port.
const portTimeout = time.Second

// knowsVoters reports whether a status comes from a node that knows the voters. A node with an empty data directory does
// not.
func knowsVoters(s clusterstatus.Status) bool {
	return slices.ContainsFunc(s.Members, func(m clusterstatus.Member) bool { return m.Voter })
}

// statusFrom asks the nodes for the state of the cluster. It leaves out nodes that did not respond to the health checks, and
// returns nil if none is left. If the first response names no leader, statusFrom asks the other nodes too, because the first node may
// be cut off, or may not know the voters.
func statusFrom(ctx context.Context, key string, nodes []probed) (*clusterstatus.Status, error) {
	asked := remote.Remote{Key: key}
	for _, n := range nodes {
		if n.leads {
			asked.Addrs = slices.Insert(asked.Addrs, 0, n.addr)
		} else if n.alive {
			asked.Addrs = append(asked.Addrs, n.addr)
		}
	}
	if len(asked.Addrs) == 0 {
		return nil, nil
	}
	var status clusterstatus.Status
	if err := asked.Ask(ctx, http.MethodGet, "/cluster/status", &status); err != nil {
		return nil, err
	}
	if status.Leader == "" {
		status = combine(append(statusesOf(ctx, &asked, asked.Addrs[1:]), status)) // Ask has moved the node that responded to the front
	}
	markApart(ctx, &status, nodes)
	return &status, nil
}

// combine returns the status that names a leader. Without one, it returns that of a node which knows the voters, and replaces the
// members that are down there by their entries in the others.
func combine(all []clusterstatus.Status) clusterstatus.Status {
	if led := slices.IndexFunc(all, func(s clusterstatus.Status) bool { return s.Leader != "" }); led >= 0 {
		return all[led]
	}
	status := all[max(0, slices.IndexFunc(all, knowsVoters))]
	for i, m := range status.Members {
		for _, other := range all {
			at := slices.IndexFunc(other.Members, func(o clusterstatus.Member) bool { return o.ID == m.ID && o.State != clusterstatus.StateDown })
			if m.State == clusterstatus.StateDown && at >= 0 {
				status.Members[i] = other.Members[at]
			}
		}
	}
	return status
}

// markApart finds the members that are down for the nodes, but respond to this machine over HTTP or at their cluster port. It only does
// so if the majority seems to be lost.
func markApart(ctx context.Context, s *clusterstatus.Status, nodes []probed) {
	if q, leaderless := health.QuorumOf(*s); !leaderless || !q.Lost() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, portTimeout)
	defer cancel()
	var trying sync.WaitGroup
	for i := range s.Members {
		m := &s.Members[i]
		if m.State != clusterstatus.StateDown {
			continue
		}
		trying.Go(func() {
			responses := slices.ContainsFunc(nodes, func(n probed) bool { return n.id == m.ID && n.alive })
			if responses || m.ClusterAddr != "" && reach(ctx, m.ClusterAddr) == nil {
				m.Detail = health.Apart
			}
		})
	}
	trying.Wait()
}

// statusesOf asks several nodes for the state of the cluster, all at once. The status of a node that fails is empty.
func statusesOf(ctx context.Context, asked *remote.Remote, addrs []string) []clusterstatus.Status {
	said := make([]clusterstatus.Status, len(addrs))
	var asking sync.WaitGroup
	for i, addr := range addrs {
		asking.Go(func() {
			if asked.SendOne(ctx, addr, http.MethodGet, "/cluster/status", nil, &said[i]) != nil {
				said[i] = clusterstatus.Status{}
			}
		})
	}
	asking.Wait()
	return said
}
