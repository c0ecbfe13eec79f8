package fsm

import (
	"context"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

const (
	// A node proposes at most admittedBytes of ordinary writes at a time, and each counts as at least minWeight. More would
	// only lengthen the leader's queue, where they delay logouts and the other nodes' writes.
	admittedBytes = 2 << 20
	minWeight     = 1 << 10
	// admissionWait is how long a further write waits for its turn. Rejecting it at once would be worse: clients come right
	// back, and the rejections take the CPU time that the writes need.
	admissionWait = 2 * time.Second
)

var errQueueTooLong = session.ErrOverloaded.With("more writes are waiting than this node can commit in time: try again later")

// admit waits until this node may propose a command. The caller releases the returned weight afterward. Only logins and
// changes of data wait here, because logouts, rotations, and upkeep must get through an overload.
func (s *Sessions) admit(ctx context.Context, t format.CommandType, size int) (weight int64, err error) {
	if t != format.CmdCreate && t != format.CmdPatch && t != format.CmdPutItem && t != format.CmdIncrementItem {
		return 0, nil
	}
	weight = int64(max(size, minWeight))
	if s.admitted.TryAcquire(weight) {
		return weight, nil
	}
	ctx, cancel := context.WithTimeout(ctx, admissionWait)
	defer cancel()
	if s.admitted.Acquire(ctx, weight) != nil {
		return 0, errQueueTooLong
	}
	return weight, nil
}
