package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/raft"
)

// errNoSuccessor: no other voter can take over the leadership.
var errNoSuccessor = errors.New("no healthy voter can take over the leadership")

// giveWay implements Node.GiveWay.
func (ms *membership) giveWay(ctx context.Context, room int64) error {
	return ms.handOver(ctx, func(r *report) bool {
		return r.Details.StorageLost == "" && (r.DiskFree >= room || r.DiskSize == 0)
	})
}

// transferLeadership hands the leadership to the node with the given id. If the id is
// empty, it prefers the voter with the longest log.
func (ms *membership) transferLeadership(ctx context.Context, to string) error {
	return ms.handOver(ctx, func(r *report) bool { return to == "" || to == r.ID })
}

func (ms *membership) handOver(ctx context.Context, suitable func(*report) bool) error {
	r := ms.raft.Load()
	if r == nil || r.State() != raft.Leader {
		return nil
	}
	if ms.readOnly.Load() {
		return errReadOnly // Raft's main loop waits in writeFailed
	}
	failure := errNoSuccessor
	successors, late := ms.successors(ctx, suitable)
	for range termTries {
		if len(successors) > 0 || !late || pause(ctx, context.Background(), retryPause) != nil {
			break
		}
		successors, late = ms.successors(ctx, suitable)
	}
	for _, id := range successors {
		sameLeader := ms.untilLeaderChanges()
		err := ms.awaitFuture(r.LeadershipTransferToServer(raft.ServerID(id), ms.address(raft.ServerID(id))))
		if err != nil && r.State() == raft.Leader { // a transfer to another region may succeed after its timeout
			failure = fmt.Errorf("transfer leadership to %s: %w", id, err)
			continue
		}
		for r.State() == raft.Leader {
			if err := pause(ctx, sameLeader, retryPause); err != nil {
				return err
			}
			sameLeader = ms.untilLeaderChanges()
		}
		ms.log.Info("leadership transferred", "to", id)
		return nil
	}
	return failure
}

// termTries is how often handOver asks again if all successors are still in an earlier term. They
// learn the new one from the first heartbeat after an election.
const termTries = 10

// successors returns the ids of the voters that can take over the leadership, the one with
// the longest log first. Each of them answers, is a follower in the current term, is not
// draining, and has a report that the given function accepts. The second result is true if
// another voter only lacks the current term.
func (ms *membership) successors(ctx context.Context, suitable func(*report) bool) (ids []string, late bool) {
	voters := slices.DeleteFunc(ms.voters(), func(id string) bool { return id == ms.cfg.NodeID })
	reports, _ := ms.reports(ctx, voters)
	term := ms.raft.Load().CurrentTerm()
	reports = slices.DeleteFunc(reports, func(r report) bool { return r.Draining || !suitable(&r) })
	late = slices.ContainsFunc(reports, func(r report) bool { return r.Term < term })
	reports = slices.DeleteFunc(reports, func(r report) bool { return r.Term != term || r.State != "follower" })
	slices.SortStableFunc(reports, func(a, b report) int {
		return cmp.Or(cmp.Compare(b.LastIndex, a.LastIndex), cmp.Compare(b.Applied, a.Applied))
	})
	for _, r := range reports {
		ids = append(ids, r.ID)
	}
	return ids, late
}

// beginDrain implements Node.BeginDrain.
func (ms *membership) beginDrain() { ms.draining.Store(true) }

// drain implements Node.Drain.
func (ms *membership) drain(ctx context.Context) error {
	ms.beginDrain()
	err := ms.transferLeadership(ctx, "")
	if errors.Is(err, errNoSuccessor) && len(ms.voters()) == 1 {
		err = nil
	}
	ms.peers.Leave(ctx)
	return err
}
