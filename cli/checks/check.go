package checks

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/server/health"
)

// Plugin holds the flags of `holdfast check`. Monitoring systems read only its exit code and the first line, so it has the
// exit codes of their plugins, unlike all other verbs: 0 OK, 1 WARNING, 2 CRITICAL, and 3 UNKNOWN if the check itself does
// not work, also after wrong usage. It runs every few seconds, so it asks only for what costs the nodes next to nothing;
// `holdfast doctor` does the rest.
type Plugin struct {
	remote.Remote
	Timeout time.Duration
	Live    bool
	limits  limits
}

func (c *Plugin) Flags(f *settings.Flags) {
	f.NamesVar(&c.Addrs, "addr", []string{remote.DefaultAddr}, "nodes to check, HOST:PORT or a URL, separated by commas")
	f.StringVar(&c.Key, "key", "", "operator key, to check the whole cluster by /cluster/status; prefer setting "+settings.Variable("key"))
	f.DurationVar(&c.Timeout, "timeout", 10*time.Second, "time limit for the whole check")
	f.BoolVar(&c.Live, "live", false, "check only that each node's process is alive, not the quorum; without --addr, it finds the node in this container by the node's own settings")
	c.limits.flags(f)
}

func (c *Plugin) Check() error {
	return errors.Join(
		c.limits.check(),
		settings.Check(len(c.Addrs) > 0, "addr: at least one node is required"),
		remote.CheckAddrs(c.Addrs),
		settings.Check(c.Timeout > 0, "timeout must be positive"),
	)
}

// Judge reads the health pages and the metrics of every node. With a key, it also requests the state of the whole cluster. It
// returns findings, and the performance data for the monitoring system. If a node rejects the request with a 4xx status, for example
// because the key is wrong, Judge returns the rejection as an error: the health of the cluster is then unknown. So it is without a
// key if the addresses leave members out.
func (c *Plugin) Judge(ctx context.Context) (found []health.Finding, figures []string, unknown error) {
	probing, cancel := context.WithTimeout(ctx, c.Timeout/2)
	defer cancel()
	nodes := probe(probing, c.Addrs)
	if c.Key == "" {
		found, figures = c.limits.judge(nodes, nil, time.Now())
		return found, figures, c.leftOut(nodes)
	}
	status, err := statusFrom(ctx, c.Key, nodes)
	found, figures = c.limits.judge(nodes, status, time.Now())
	if rejected, responded := errors.AsType[*remote.Rejection](err); responded && rejected.Status/100 == 4 {
		return found, figures, err
	}
	if err != nil {
		found = append(found, health.Failure("status", "", "%v", err))
	}
	return found, figures, nil
}

// leftOut returns an error if members that weren't asked may be down. That doesn't matter to a check that needs no tolerance.
func (c *Plugin) leftOut(nodes []probed) error {
	const remedy = "list every node in --addr, or set an operator key; to check only these addresses, add --warn-tolerance 0"
	const smallestTolerant = 3
	if c.limits.tolerance.warn == 0 || !slices.ContainsFunc(nodes, func(n probed) bool { return n.alive }) {
		return nil
	}
	switch asked, members := countNodes(nodes), clusterSize(nodes); {
	case asked < members:
		return fmt.Errorf("checked only %d of %d nodes: %s", asked, members, remedy)
	case members == 0 && asked < smallestTolerant:
		return fmt.Errorf("checked only %d of an unknown number of nodes: %s", asked, remedy)
	}
	return nil
}
