package clusterops

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/api/operator"
	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/lifecycle"
	"github.com/holdfastdb/holdfast/internal/output"
)

// MoveOptions holds the flags of `holdfast cluster move-to`.
type MoveOptions struct {
	remote.Remote
	DryRun, Yes bool
}

// Move gives the votes and the leadership to the nodes of one zone. With the output "json", it prints which steps it has taken, and
// which are left.
func Move(ctx context.Context, c output.Console, o *MoveOptions, zone string) error {
	steps := c
	if o.Output == output.JSON {
		steps.Out = io.Discard
	}
	done, left, err := move(ctx, steps, o, zone)
	if err != nil && ctx.Err() != nil {
		err = errors.New("interrupted: the cluster keeps working; run the same command to continue")
	}
	if o.Output == output.Table {
		return err
	}
	return errors.Join(err, output.WriteJSON(c.Out, struct {
		Done []string `json:"done"`
		Left []string `json:"left"`
	}{append([]string{}, done...), append([]string{}, left...)}))
}

// move takes one step after the other. After each, it reads the status again and plans the rest. So the cluster works after an
// interruption, and the same command continues.
func move(ctx context.Context, c output.Console, o *MoveOptions, zone string) (done, left []string, err error) {
	nodes, failures := statusPoller{given: o.Addrs}, 0
	for {
		status, err := nodes.ask(ctx, o.Key)
		if err != nil {
			return done, left, err
		}
		steps, err := planMove(status, zone)
		if err != nil {
			// After a step, the new leader or a busy node may need a moment.
			if failures++; len(done) == 0 || failures == moveTries || !lifecycle.Pause(ctx, time.Second) {
				return done, left, err
			}
			continue
		}
		left = left[:0]
		for i, step := range steps {
			left = append(left, step.Will)
			if len(done)+failures == 0 {
				fmt.Fprintf(c.Out, "%d. %s\n", i+1, output.Printable(step.Will))
			}
		}
		if len(steps) == 0 {
			fmt.Fprintf(c.Out, "done: all voters are in zone %s, and %s is the leader\n", output.Printable(zone), output.Printable(status.Leader))
		}
		if len(steps) == 0 || o.DryRun {
			return done, left, nil
		}
		if len(done)+failures == 0 && !o.Yes {
			if err := c.Confirm(ctx, "Take these steps? Users stay logged in. [yes/no] "); err != nil {
				return done, left, err
			}
		}
		err = steps[0].Run(ctx, &o.Remote, c)
		if err == nil {
			done, left, failures = append(done, steps[0].Will), left[1:], 0
			continue
		}
		// A step may take effect although it has failed, such as a transfer to a distant node. The next plan will tell.
		if failures++; failures == moveTries || !lifecycle.Pause(ctx, time.Second) {
			return done, left, fmt.Errorf("%s: %w; the cluster keeps working; %s", output.Printable(steps[0].Will), err,
				remote.FixFirst(err, "run the same command to continue"))
		}
	}
}

// moveTries is how often a step is tried.
const moveTries = 5

// planMove returns the steps that are left. The nodes of the zone get their votes first, and the others lose theirs last, so that
// there is a majority at any time.
func planMove(s clusterstatus.Status, zone string) ([]Change, error) {
	if s.Leader == "" {
		return nil, errors.New("the cluster has no leader: run holdfast rescue, which says what to do")
	}
	var promote, demote []Change
	successor := ""
	zones := make(map[string]bool)
	for _, m := range s.Members {
		if m.State == clusterstatus.StateDown {
			return nil, fmt.Errorf("%s does not respond, so its zone is unknown: start it, or remove it with holdfast cluster remove", output.Printable(m.ID))
		}
		zones[m.Zone] = true
		switch {
		case m.Zone != zone && m.Voter:
			demote = append(demote, MemberChange(operator.ActionDemote, m.ID, "demotes %s", "%s is a non-voter"))
		case m.Zone != zone || m.Role == cluster.RoleReader:
		case !m.Voter:
			promote = append(promote, MemberChange(operator.ActionPromote, m.ID, "promotes %s", "%s is a voter"))
			fallthrough
		default:
			if successor == "" || m.ID == s.Leader {
				successor = m.ID
			}
		}
	}
	switch {
	case len(zones) == 1 && zones[""]:
		return nil, errors.New("no member has a zone: set --zone on the nodes, and restart them")
	case !zones[zone]:
		return nil, fmt.Errorf("no member is in zone %q; the zones are %s", zone, output.Printable(strings.Join(slices.Sorted(maps.Keys(zones)), " ")))
	case successor == "":
		return nil, fmt.Errorf("all members in zone %q are readers, which cannot vote: start them with --role voter, and demote them until you need them", zone)
	case successor == s.Leader:
		return append(promote, demote...), nil
	}
	return slices.Concat(promote, []Change{TransferLeadership(successor)}, demote), nil
}
