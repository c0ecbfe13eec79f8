package node

import (
	"context"
	"errors"

	"github.com/holdfastdb/holdfast/api"
	"github.com/holdfastdb/holdfast/api/operator"
	"github.com/holdfastdb/holdfast/cluster"
	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/cluster/pki"
	"github.com/holdfastdb/holdfast/server/diskwatch"
	"github.com/holdfastdb/holdfast/service"
	"github.com/holdfastdb/holdfast/session"
)

// clusterView adapts a cluster node to the interface that package api declares.
type clusterView struct {
	node       *cluster.Node
	disk       *diskwatch.Space
	checkFiles func(context.Context)
}

func (v clusterView) IsLeader() bool { return v.node.Leading() }

func (v clusterView) Ready(context.Context) []api.Check {
	var checks []api.Check
	for _, c := range v.node.Checks() {
		check := api.Check{Name: c.Name, OK: c.Err == nil}
		if c.Err != nil {
			check.Detail = c.Err.Error()
		}
		checks = append(checks, check)
	}
	return append(checks, v.disk.Check())
}

func (v clusterView) Applied(ctx context.Context, index uint64) (on, missing []string, err error) {
	on, missing, err = v.node.Applied(ctx, index)
	return on, missing, service.AsSession(err)
}

func (v clusterView) Status(ctx context.Context) (clusterstatus.Status, error) {
	v.checkFiles(ctx)
	status, err := v.node.Status(ctx)
	return status, service.AsSession(err)
}

func (v clusterView) Change(ctx context.Context, c operator.MembershipChange) (operator.MembershipEffect, error) {
	verb := cluster.Verb(c.Action)
	if c.Action == operator.ActionTransfer {
		verb = cluster.VerbTransfer
	}
	e, err := v.node.Change(ctx, cluster.Change{Verb: verb, ID: c.Node, Force: c.Force, DryRun: c.DryRun})
	return operator.MembershipEffect{
		Action: c.Action, Node: e.ID, Changed: e.Changed, Leader: e.Leader, VotersBefore: e.VotersBefore, Voters: e.Voters,
		FailureToleranceBefore: e.ToleranceBefore, FailureTolerance: e.Tolerance,
	}, rejectedChange(err)
}

// rejectedChange maps the errors of package cluster about a rejected change to error codes of the API.
func rejectedChange(err error) error {
	for reason, code := range map[error]*session.Error{
		cluster.ErrUnknownMember: session.ErrNotFound, cluster.ErrUnsafe: session.ErrQuorumAtRisk, cluster.ErrImpossible: session.ErrChangeRefused,
	} {
		if errors.Is(err, reason) {
			return code.With("%v", err)
		}
	}
	return service.AsSession(err)
}

// RotateKey implements api.Cluster: it performs one step of a cluster key rotation.
func (v clusterView) RotateKey(ctx context.Context, step, key string) (operator.KeyStep, error) {
	var given *pki.Key
	if key != "" {
		keys, err := pki.ParseKeys(key)
		if err != nil || len(keys) != 1 {
			return operator.KeyStep{}, session.ErrInvalidRequest.With("key must be one cluster key of %d hex digits", 2*pki.KeyBytes)
		}
		given = &keys[0]
	}
	made, err := v.node.RotateKey(ctx, step, given)
	if errors.Is(err, cluster.ErrImpossible) {
		return operator.KeyStep{}, session.ErrChangeRefused.With("%v", err)
	}
	if err != nil {
		return operator.KeyStep{}, service.AsSession(err)
	}
	response := operator.KeyStep{Step: made.Step, Key: made.Key, Done: made.Done, Missing: make([]operator.KeyMissing, 0, len(made.Missing))}
	for _, m := range made.Missing {
		response.Missing = append(response.Missing, operator.KeyMissing{ID: m.ID, Reason: m.Reason})
	}
	return response, nil
}
