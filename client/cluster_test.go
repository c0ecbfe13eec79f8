package holdfast_test

import (
	"bytes"
	"errors"
	"io"
	"testing"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/internal/must"
	"github.com/holdfastdb/holdfast/client/internal/nodes"
)

func TestCluster_OperatorCallsWork(t *testing.T) {
	ctx := t.Context()
	real := nodes.Start(t)
	hf := must.Get(holdfast.New(holdfast.Config{Addresses: real.Addresses(), Key: real.Operator}))(t)
	defer hf.Close()
	cluster := hf.Cluster()

	var follower string
	eventually(t, "three healthy voters that may use all they know", func() bool {
		status := must.Get(cluster.Status(ctx))(t)
		for _, member := range status.Members {
			if member.FeatureLevel > status.FeatureLevel {
				return false
			}
			if member.State == "follower" && member.Healthy {
				follower = member.ID
			}
		}
		return status.Healthy && status.FailureTolerance == 1 && len(status.Members) == 3
	})
	if effect := must.Get(cluster.TransferLeadership(ctx, follower))(t); effect.Node != follower || !effect.Changed {
		t.Errorf("got %+v", effect)
	}
	if effect := must.Get(cluster.Demote(ctx, follower, holdfast.DryRun()))(t); effect.Changed || effect.Voters != 2 || effect.VotersBefore != 3 {
		t.Errorf("got %+v", effect)
	}
	_, err := cluster.Promote(ctx, "nobody")
	wantError(t, err, holdfast.ErrNotFound)
	for _, step := range []string{"install", "use", "remove"} {
		if done := must.Get(cluster.RotateKey(ctx, step))(t); len(done.Done) != 3 || len(done.Missing) != 0 {
			t.Errorf("%s: got %+v", step, done)
		}
	}

	session := hf.Session(must.Get(hf.Create(ctx, holdfast.NewSession{Data: object{"n": 1}}))(t).Token)
	must.Get(hf.Create(ctx, holdfast.NewSession{IdleTimeout: 3 * time.Minute}))(t)
	must.Get(cluster.Sweep(ctx))(t)
	var archive bytes.Buffer
	must.Do(t, cluster.SaveSnapshot(ctx, &archive))
	must.Get(session.Update(ctx, object{"n": 2}))(t)
	if restored := must.Get(cluster.RestoreSnapshot(ctx, &archive, ""))(t); restored.Restored != 1 || restored.Unchanged != 1 {
		t.Errorf("got %+v", restored)
	}
	wantData(t, must.Get(session.Get(ctx, holdfast.Strong()))(t), `{"n":1}`)

	// The request may go through the node that is removed. If that node stops before it knows the result, the client
	// repeats the request on another node, which answers that there is no such member.
	effect, err := cluster.Remove(ctx, follower)
	if err == nil && (effect.Voters != 2 || !effect.Changed) || err != nil && !errors.Is(err, holdfast.ErrNotFound) {
		t.Errorf("got %+v, %v", effect, err)
	}
	wantData(t, must.Get(session.Get(ctx))(t), `{"n":1}`)
}

func TestCluster_NextSnapshotAvoidsFailedNode(t *testing.T) {
	hf, script := open(t, refused, problem(503, "draining"), problem(403, "forbidden"))
	for i, leaves := range []bool{true, true, false} {
		err := hf.Cluster().SaveSnapshot(t.Context(), io.Discard)
		if left := hf.Home() != "http://"+script.sent[i].URL.Host; left != leaves {
			t.Errorf("after %v: left the node: %v", err, left)
		}
	}
}
