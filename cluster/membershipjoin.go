package cluster

import (
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/cluster/raftnet"
	"github.com/holdfastdb/holdfast/storage/crashpoint"
)

// join asks the leader to add this node, whose log is empty, and then starts Raft.
func (fo *formation) join(ctx context.Context, reports []report) error {
	// Try the leaders that the reports name, beginning with the report that has the
	// greatest term. A node that was cut off may name a former leader, which rejects the join.
	slices.SortFunc(reports, func(a, b report) int { return cmp.Compare(b.Term, a.Term) })
	_, known := fo.machine.Level()
	rejection := errors.New("no node knows the leader of the cluster")
	tried := map[string]bool{"": true, fo.cfg.NodeID: true}
	for _, r := range reports {
		if tried[r.Leader] {
			continue
		}
		tried[r.Leader] = true
		if ours := fo.machine.Cluster(); ours != 0 && r.Cluster != 0 && ours != r.Cluster {
			err := otherCluster(ours, r.Cluster, r.Leader)
			fo.stop(err)
			return err
		}
		response, err := fo.call(ctx, r.Leader, methodJoin, encodeJoin(known, fo.store, fo.keys.keyNames()))
		if err != nil {
			rejection = fmt.Errorf("join through %s: %w", r.Leader, err)
			continue
		}
		fo.log.Info("added to the cluster as a non-voter", "leader", r.Leader)
		fo.starting.Lock()
		defer fo.starting.Unlock()
		if err := fo.saveJoin(r.Leader, response); err != nil {
			return err
		}
		return fo.startRaft()
	}
	return rejection
}

var errReplaced = errors.New("another process has joined with the same node ID and another data directory")

// warnRejected logs that this leader rejects a node, once a minute for each reason.
func (ms *membership) warnRejected(message, node string, reason error) {
	if ms.rejected.Allow(node+" "+reason.Error(), time.Now()) {
		ms.log.Warn(message, "node", node, "error", reason)
	}
}

// serveJoin handles another node's request to be added to the cluster. It returns the
// leader's term and the node's join index.
func (ms *membership) serveJoin(ctx context.Context, from string, body []byte) ([]byte, error) {
	if len(body) < knownSize {
		return nil, errMalformed
	}
	if !ms.leading() {
		return nil, errNotExecuted
	}
	if err := ms.membershipLock.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer ms.membershipLock.Release(1)
	level, store, keys := decodeKnown(body)
	err := ms.keys.checkKeys(strings.Fields(string(keys)))
	var joinIndex uint64
	if err == nil {
		joinIndex, err = ms.admit(ctx, from, level, store)
	}
	if err != nil {
		ms.warnRejected("rejected a node that asked to join", from, err)
		return nil, err
	}
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(nil, ms.raft.Load().CurrentTerm()), joinIndex), nil
}

// admit removes the member with the same id, if there is one, and adds the node as a
// non-voter. It returns the node's join index. The node opens its Raft transport only after
// that. It must not vote before, because it may have lost its data, and with it the record of
// its votes. The caller holds membershipLock.
func (ms *membership) admit(ctx context.Context, from string, level uint16, store uint64) (joinIndex uint64, err error) {
	if from == ms.cfg.NodeID {
		return 0, errors.New("a leader cannot join itself")
	}
	if err := ms.checkLevel(from, level); err != nil {
		return 0, err
	}
	r := ms.raft.Load()
	timeout := ms.cfg.scaled(2 * time.Second)
	if ms.configured(from) {
		if ms.alive(ctx, from) {
			return 0, fmt.Errorf("a node %q is already running in the cluster, and two processes can't share an ID; "+
				"stop the other one, or give this one its own ID and data directory", from)
		}
		if err := ms.awaitFuture(r.RemoveServer(raft.ServerID(from), 0, timeout)); err != nil {
			return 0, fmt.Errorf("remove %s: %w", from, err)
		}
		crashpoint.Pass("cluster/node removed")
		ms.log.Info("removed a node that was wiped", "node", from)
	}
	if ctx.Err() != nil {
		return 0, ctx.Err()
	}
	joinIndex = r.LastIndex() // the entry that removed the former member is not after this index
	address := raftnet.Address(from, joinIndex)
	if err := ms.awaitFuture(r.AddNonvoter(raft.ServerID(from), address, 0, timeout)); err != nil {
		return 0, fmt.Errorf("add %s: %w", from, err)
	}
	crashpoint.Pass("cluster/node added")
	ms.followers.admit(from, store)
	ms.log.Info("added a node as a non-voter", "node", from)
	return joinIndex, nil
}

// aliveWait is how long the leader waits for a sign of life from a member. A follower calls
// the leader about every 100 ms.
const aliveWait = 500 * time.Millisecond

// alive reports whether the member with that id still calls this leader. The process that
// asks to join under the same id makes no such calls, because it does not run Raft yet.
func (ms *membership) alive(ctx context.Context, id string) bool {
	before := ms.followers.get(id).heard
	if pause(ctx, context.Background(), ms.cfg.scaled(aliveWait)) != nil {
		return true // the caller waits no longer, so assume that the node is alive
	}
	return ms.followers.get(id).heard.After(before)
}
