package cluster

import (
	"cmp"
	"context"
	"errors"
	"io"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/cluster/raftnet"
)

// receiverSilence is how long a snapshot's receiver may neither respond nor take any data. It's long, because a full link
// can delay everything else, and because a receiver that restarts is noticed sooner.
const receiverSilence = 2 * time.Minute

// outgoing is a snapshot that this leader exports and sends. While it exists, it takes room on the disk, the log keeps all
// later entries, and its receiver gets nothing else.
//
// Its lifetime ends with the term, the receiver's membership, the room on the disk, or the receiver's process. The Raft
// library has only a deadline, which may be hours away.
type outgoing struct {
	archive  io.ReadCloser
	lifetime context.Context
	end      context.CancelCauseFunc
	reads    atomic.Int64 // grows while the receiver takes data
}

// export exports a snapshot, and watches its lifetime until it's closed.
func (sg *snapshotGate) export(receiver string, wanted func() bool) (*raft.SnapshotMeta, raftnet.Archive, error) {
	o := new(outgoing)
	o.lifetime, o.end = context.WithCancelCause(sg.ctx)
	sg.tasks.Go(func() { o.end(sg.watch(o, receiver, wanted)) })
	meta, archive, err := sg.Export(o.lifetime)
	if err != nil {
		o.end(err)
		return nil, nil, context.Cause(o.lifetime)
	}
	o.archive = archive
	return meta, o, nil
}

// watch waits until a snapshot's lifetime must end, and returns the reason.
func (sg *snapshotGate) watch(o *outgoing, receiver string, wanted func() bool) error {
	var reads, process int64 // the process is identified by the time of its start
	for alive := time.Now(); o.lifetime.Err() == nil; _ = pause(o.lifetime, o.lifetime, roomInterval) {
		reports, _ := sg.reports(o.lifetime, []string{receiver})
		_, responds := sg.transport.Load().Distance(receiver)
		before := reads
		reads = o.reads.Load()
		if reads > before || responds || len(reports) > 0 {
			alive = time.Now()
		}
		if reads == 0 {
			process = 0 // until the transfer begins, the archive suits the next process, too
		}
		if len(reports) > 0 {
			process = cmp.Or(process, reports[0].StartedMS)
		}
		switch full := sg.cfg.Room.CheckSending(); {
		case !wanted():
			return errors.New("this node's term or the receiver's membership has ended")
		case full != nil && reads > 0: // an export has a stricter limit of its own
			return full
		case len(reports) > 0 && reports[0].StartedMS != process:
			return errors.New("the receiver has restarted")
		case time.Since(alive) > sg.cfg.scaled(receiverSilence):
			return errors.New("the receiver doesn't respond")
		}
	}
	return nil
}

// Lifetime implements raftnet.Archive.
func (o *outgoing) Lifetime() context.Context { return o.lifetime }

func (o *outgoing) Read(p []byte) (int, error) {
	o.reads.Add(1)
	return o.archive.Read(p)
}

func (o *outgoing) Close() error {
	defer o.end(nil) // only afterward, or the log would drop the entries that the receiver needs next
	return o.archive.Close()
}
