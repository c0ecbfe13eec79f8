package clusterops

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/holdfastdb/holdfast/api/operator"
	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/output"
)

// Change is one request that changes the membership of the cluster.
type Change struct {
	Node          string // the member that changes, or the next leader; may be empty for a transfer
	Method, Path  string
	Body          any
	Force, DryRun bool
	Will, Did     string // messages that say what the change will do, and what it has done
	// Confirm is called between the plan and the change. It may be nil. If it returns an error, nothing is changed.
	Confirm func(context.Context) error
}

// MemberChange returns a change of one member. The last two arguments are messages, in which %s stands for the member's id.
func MemberChange(action operator.Action, node, will, did string) Change {
	c := Change{
		Node: node, Method: http.MethodPost, Path: "/cluster/nodes/" + url.PathEscape(node) + "/" + string(action),
		Will: fmt.Sprintf(will, node), Did: fmt.Sprintf(did, node),
	}
	if action == operator.ActionRemove {
		c.Method, c.Path = http.MethodDelete, "/cluster/nodes/"+url.PathEscape(node)
	}
	return c
}

// TransferLeadership returns a transfer of the leadership to a member, or to the most up-to-date healthy voter if the id is
// empty.
func TransferLeadership(to string) Change {
	c := Change{Method: http.MethodPost, Path: "/cluster/transfer-leadership", Body: map[string]string{}, Will: "transfers leadership", Did: "leadership was transferred"}
	if to != "" {
		c.Node, c.Body, c.Will, c.Did = to, map[string]string{"to": to}, c.Will+" to "+to, to+" is the leader"
	}
	return c
}

// Run prints how the change affects the failure tolerance, and then makes the change. With DryRun it changes nothing.
func (c Change) Run(ctx context.Context, r *remote.Remote, console output.Console) error {
	plan := console.Out
	if r.Output == output.JSON {
		plan = console.Err
	}
	query := url.Values{}
	if c.Force {
		query.Set("force", "true")
	}
	var effect operator.MembershipEffect
	if c.DryRun || c.Confirm != nil || r.Output == output.Table {
		query.Set("dry_run", "true")
		if err := c.send(ctx, r, query, &effect); err != nil {
			return err
		}
		if c.Confirm != nil || r.Output == output.Table {
			fmt.Fprintf(plan, "%s: %s\n", output.Printable(c.Will), tolerance(effect))
		}
	}
	if !c.DryRun {
		if c.Confirm != nil {
			if err := c.Confirm(ctx); err != nil {
				return err
			}
		}
		query.Del("dry_run")
		// If a node does not respond, Send repeats the request at the next one. If the first attempt has made the change, the
		// second response says that nothing has changed.
		if err := c.send(ctx, r, query, &effect); err != nil {
			return err
		}
	}
	if effect.AuditPending {
		fmt.Fprintln(console.Err, "warning: the audit entry is still missing, and is lost if you stop the node now: wait until holdfast audit shows it")
	}
	if r.Output == output.JSON {
		return output.WriteJSON(console.Out, effect)
	}
	if !c.DryRun {
		done := "done: " + c.Did
		if !effect.Changed {
			done = "nothing to do: " + c.Did
		}
		fmt.Fprintln(console.Out, output.Printable(done))
	}
	return nil
}

// send sends the request. If there is no such member, its error names the members.
func (c Change) send(ctx context.Context, r *remote.Remote, query url.Values, effect *operator.MembershipEffect) error {
	err := r.Send(ctx, c.Method, c.Path+"?"+query.Encode(), c.Body, effect)
	if rejected, responded := errors.AsType[*remote.Rejection](err); responded && rejected.Status == http.StatusNotFound {
		if status, unknown := Status(ctx, r); unknown == nil {
			return errNoMember(c.Node, status)
		}
	}
	return err
}

// errNoMember returns the error for a name that is not the id of a member.
func errNoMember(name string, status clusterstatus.Status) error {
	var ids []string
	for _, m := range status.Members {
		ids = append(ids, m.ID)
	}
	return fmt.Errorf("%q is not a member of the cluster; the members are %s", name, output.Printable(strings.Join(ids, " ")))
}

// tolerance describes how a change affects the number of voters and the number of nodes that the cluster can lose.
func tolerance(e operator.MembershipEffect) string {
	return fmt.Sprintf("%s before, %s after; %s", voters(e.VotersBefore), voters(e.Voters), survives(e.FailureToleranceBefore, e.FailureTolerance))
}

func voters(n int) string { return fmt.Sprintf("%d %s", n, output.Plural(n, "voter")) }

func survives(before, after int) string {
	if after < 0 {
		return "the cluster LOSES ITS QUORUM: writes fail until enough voters are back"
	}
	return fmt.Sprintf("the cluster will tolerate %d node %s (now: %d)", after, output.Plural(after, "failure"), max(0, before))
}
