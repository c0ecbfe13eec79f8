package cluster

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
)

// After a failed write the node stops. But if the file systems of a majority became read-only
// at the same time, no node would be left to serve the sessions, although all data is intact.
// So if a write fails because the file system is read-only, the node goes on until the others
// can continue without it. On the leader, the goroutine that wrote to the log waits. To the
// Raft library, this looks like a slow disk: it still sends heartbeats, so the nodes can still
// prove that they are up to date, and serve reads.
//
// The failed write is never reported as done, and the leader does not repeat it: a file system
// must be mounted again before it takes writes, and for that the node must end anyway.

var (
	errReadOnly = errors.New(clusterstatus.StorageReadOnly)
	// errRejectsWrites is the response to all writes if the other nodes cannot continue.
	errRejectsWrites = &Error{reason: "disk_low", detail: "this node accepts no writes", cause: errReadOnly}
)

// readOnlyPause is the time before each check whether the other nodes can continue. If one
// fault makes all file systems read-only, this may take a moment.
const readOnlyPause = time.Second

// IsReadOnly reports whether err is the error of a write to a read-only file system. It
// compares the text, because bbolt does not wrap all errors.
func IsReadOnly(err error) bool {
	return err != nil && strings.Contains(err.Error(), syscall.EROFS.Error())
}

// foundReadOnly reports whether the file system is read-only after a failed write. If so, the
// node stops once the others can continue without it. The write during which a file system
// becomes read-only may fail with another error, so foundReadOnly tries another one.
func (n *Node) foundReadOnly(err error) bool {
	if n.raft.Load() == nil || !n.readOnly.Load() && !IsReadOnly(err) && !IsReadOnly(n.stable.TestWrite()) {
		return false
	}
	if !n.readOnly.Swap(true) {
		n.log.Error("the file system is read-only: this node stops once the others can continue without it", "error", err)
		n.tasks.Go(func() {
			for pause(n.ctx, context.Background(), n.cfg.scaled(readOnlyPause)) == nil {
				if n.majorityWrites() {
					n.stop(err)
					return
				}
				n.rejectsWrites.Store(true)
			}
		})
	}
	return true
}

// writeFailed stops the node after a failed write. If the file system is read-only, it returns
// only when the node ends, so that the Raft library does not learn of the failure earlier.
func (n *Node) writeFailed(err error) {
	if n.foundReadOnly(err) {
		<-n.ctx.Done()
	}
	n.stop(err)
}

// appendFailed does the same after a failed write to the log. But on a follower, Raft's main
// loop must continue if the file system is read-only, because the leader still tells it which
// of its entries are committed. The library handles such a failure: the follower does not
// confirm the new entries.
func (n *Node) appendFailed(err error) {
	if n.foundReadOnly(err) && n.raft.Load().State() != raft.Leader {
		return
	}
	n.writeFailed(err)
}

// writeHangs stops the node because a write takes too long. If the file system is read-only,
// the write waits in writeFailed, and the node goes on.
func (n *Node) writeHangs(err error) {
	if !n.readOnly.Load() {
		n.stop(err)
	}
}

// askWrite is the body of a call of methodStatus that asks the node to write to its disk before
// it reports.
var askWrite = []byte{1}

// majorityWrites reports whether a majority of the voters is up to date and can write.
func (n *Node) majorityWrites() bool {
	ctx, cancel := context.WithTimeout(n.ctx, n.cfg.scaled(time.Second))
	defer cancel()
	voters := n.voters()
	var able atomic.Int64
	var all sync.WaitGroup
	for _, id := range voters {
		if id == n.cfg.NodeID {
			continue
		}
		all.Go(func() {
			response, err := n.call(ctx, id, methodStatus, askWrite)
			if err != nil {
				return
			}
			r, err := decodeReport(response, id)
			if err == nil && r.WellSinceMS > 0 && r.Details.StorageLost == "" {
				able.Add(1)
			}
		})
	}
	all.Wait()
	return int(able.Load()) > len(voters)/2
}

// mostDisksLow implements Node.MostDisksLow.
func (n *Node) mostDisksLow(ctx context.Context) bool {
	voters := n.voters()
	reports, _ := n.reports(ctx, voters)
	low := len(slices.DeleteFunc(reports, func(r report) bool { return !r.Details.DiskLow }))
	return low > 0 && len(voters)-low <= len(voters)/2
}

// testWrite writes to the disk, so that the next report says whether it is read-only.
func (n *Node) testWrite() {
	if n.raft.Load() != nil && !n.readOnly.Load() {
		if err := n.stable.TestWrite(); IsReadOnly(err) {
			n.foundReadOnly(err)
		}
	}
}

// A node whose files were deleted or replaced still works, but the next process finds no data
// or old ones. If such a process had a vote, it could help to elect a leader that lacks
// acknowledged entries. So the node gives its vote back before it ends, and it becomes a
// voter again like any other node that has joined and caught up.

// checkFiles implements Node.CheckFiles.
func (n *Node) checkFiles() error {
	if n.readOnly.Load() {
		return errReadOnly
	}
	if n.logFile == nil {
		return nil
	}
	return n.logFile.CheckFiles()
}

// leave implements Node.Leave.
func (ms *membership) leave(ctx context.Context) error {
	_, err := ms.changeMember(ctx, Change{Verb: VerbLeave, ID: ms.cfg.NodeID})
	return err
}

// damagedAtLeast is the shortest time for which a member is listed as damaged. If the
// member calls the leader after that time, it has restarted with sound data. Until then,
// the calls may come from the damaged process, which takes some seconds to end.
const damagedAtLeast = time.Minute

// damagedMembers are the members that found damage in their own data and stopped. Such a
// member cannot report the damage in its own metrics, because its process ends before the
// metrics are collected. So the other members list it until it is back with sound data. The
// map contains the time at which each member reported its damage.
type damagedMembers struct{ sync.Map }

// heardFrom records that a member has called the leader. If the member reported its damage at
// least damagedAtLeast ago, it has restarted with sound data and is no longer listed.
func (d *damagedMembers) heardFrom(id string, now time.Time) {
	if told, is := d.Load(id); is && now.Sub(told.(time.Time)) >= damagedAtLeast {
		d.Delete(id)
	}
}

func (d *damagedMembers) has(id string) bool {
	_, is := d.Load(id)
	return is
}

// tellDamage implements Node.TellDamage.
func (ms *membership) tellDamage(ctx context.Context) {
	var calls sync.WaitGroup
	for _, id := range ms.otherMembers() {
		calls.Go(func() {
			if _, err := ms.call(ctx, id, methodDamaged, nil); err != nil {
				ms.log.Debug("a member was not told of the damage", "node", id, "error", err)
			}
		})
	}
	calls.Wait()
}

// serveDamaged records that another node found damage in its own data. It accepts this
// message from members only, so that the list of damaged members stays short.
func (ms *membership) serveDamaged(from string) error {
	if !ms.configured(from) {
		return impossible("%s is not a member", from)
	}
	ms.damaged.Store(from, time.Now())
	ms.log.Error("a member found damage in its own data and stops", "node", from)
	return nil
}
