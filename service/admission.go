package service

import (
	"context"
	"slices"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

const (
	// Each queue lets a node propose at most admittedBytes at a time, and each write counts as at least minWeight. More would
	// only lengthen the leader's queue, where they delay logouts and the other nodes' writes.
	admittedBytes = 2 << 20
	minWeight     = 1 << 10
	// maxWaitingBytes limits the commands that wait in one queue.
	maxWaitingBytes = 32 << 20
	// A command that changes a part of a session, item, or value rewrites all of it. That counts if the stored record exceeds smallItem.
	smallItem = 32 << 10
)

// The queues of a node. A write waits only for others like itself.
const (
	smallWrites  = iota // of up to 16 KiB, such as logins
	smallValues         // the same from the Redis port, whose pipelines send far more of them
	mediumWrites        // of up to 128 KiB
	largeWrites
	largeDeletes // of admittedBytes or more; smaller ones may be logouts, and never wait
	writeQueues
)

// writeQueue admits writes in the order of their arrival.
type writeQueue struct {
	admitted *semaphore.Weighted
	waiting  atomic.Int64 // bytes of commands
}

// permit admits a write. A write that skips the queues has the zero permit.
type permit struct {
	queue  *writeQueue
	weight int64
}

func (p permit) release() {
	if p.queue != nil {
		p.queue.admitted.Release(p.weight)
	}
}

// admit waits until this node may propose a command. The caller releases the permit afterward. Only logins, changes of data, touches of
// large items, and large deletions wait here, because logouts, rotations, and upkeep must get through an overload.
func (s *Sessions) admit(ctx context.Context, e *format.Envelope, body format.CommandBody, size int) (permit, error) {
	p := s.permitFor(e, body, size)
	if p.queue == nil || p.queue.admitted.TryAcquire(p.weight) {
		return p, nil
	}
	if s.isLogout(ctx, e, body) {
		return permit{}, nil
	}
	waiting := int64(max(size, minWeight))
	defer p.queue.waiting.Add(-waiting)
	if p.queue.waiting.Add(waiting) > maxWaitingBytes {
		return permit{}, session.ErrQueueTooLong
	}
	ctx, cancel := context.WithTimeout(ctx, session.MaxQueueTime-session.QueueTime(ctx))
	defer cancel()
	if p.queue.admitted.Acquire(ctx, p.weight) != nil {
		return permit{}, session.ErrQueueTooLong
	}
	return p, nil
}

// permitFor returns the permit that a command of this size needs.
func (s *Sessions) permitFor(e *format.Envelope, body format.CommandBody, size int) permit {
	rewritten, deleted := s.storedBytes(e, body)
	weight := int64(min(max(size+rewritten, minWeight), admittedBytes))
	switch {
	case deleted >= admittedBytes:
		return permit{&s.writes[largeDeletes], admittedBytes}
	case rewritten == 0 && !needsAdmission(e.Type, body):
		return permit{}
	case weight > 128<<10:
		return permit{&s.writes[largeWrites], weight}
	case weight > 16<<10:
		return permit{&s.writes[mediumWrites], weight}
	case e.Type == format.CmdChangeValues:
		return permit{&s.writes[smallValues], weight}
	}
	return permit{&s.writes[smallWrites], weight}
}

// needsAdmission reports whether a command is an ordinary write.
func needsAdmission(t format.CommandType, body format.CommandBody) bool {
	if values, ok := body.(*format.ChangeValuesBody); ok {
		return slices.ContainsFunc(values.Ops, func(op format.ValueOp) bool { return session.ValueOpKind(op.Kind).Creates() })
	}
	return t == format.CmdCreate || t == format.CmdPatch || t == format.CmdPutItem || t == format.CmdIncrementItem
}

// storedBytes returns the size of the large records that a command rewrites, and of the large values that it deletes or shrinks.
// It stops counting at admittedBytes.
func (s *Sessions) storedBytes(e *format.Envelope, body format.CommandBody) (rewritten, deleted int) {
	switch b := body.(type) {
	case *format.PatchBody:
		id := b.Target
		if id.IsZero() && e.Actor != nil && e.Actor.Session != nil {
			id = e.Actor.Session.ID
		}
		rewritten = s.sizeIfLarge(format.SessionKey(id))
	case *format.ItemBody:
		if e.Type == format.CmdTouchItem || e.Type == format.CmdLinkItem || e.Type == format.CmdTakeItem {
			rewritten = s.sizeIfLarge(format.ItemKey(format.ItemName(b.Namespace, b.Key)))
		}
	case *format.ChangeValuesBody:
		for _, op := range b.Ops {
			kind := session.ValueOpKind(op.Kind)
			endsNow := session.ValueExpiryMode(op.ExpiryMode) == session.ExpiresAfter && op.Expiry == 0
			switch {
			case kind == session.SetValue, rewritten+deleted >= admittedBytes:
			case kind.Creates(), kind == session.ExpireValue && !endsNow:
				rewritten += s.sizeIfLarge(format.ValueKey(b.Namespace, op.Key))
			default:
				deleted += s.sizeIfLarge(format.ValueKey(b.Namespace, op.Key))
			}
		}
	}
	return rewritten, deleted
}

// sizeIfLarge returns the size of this node's copy of a record if it exceeds smallItem, and otherwise 0. It copies nothing.
func (s *Sessions) sizeIfLarge(key []byte) (size int) {
	_ = s.machine.PeekAll([][]byte{key}, func(_ int, _ *fsm.Seen, raw []byte, _ bool) error {
		size = len(raw)
		return nil
	})
	if size <= smallItem {
		return 0
	}
	return size
}

// grows reports whether a command can increase the amount of stored data.
func grows(t format.CommandType, body format.CommandBody) bool {
	return needsAdmission(t, body) ||
		t == format.CmdPatchUser || t == format.CmdRestore || t == format.CmdRestoring || t == format.CmdLinkItem || t == format.CmdSetTokens
}

// isLogout reports whether a command is a conditional put that removes an item's owner and doesn't grow the item. That's how
// Passport logs out. It also accepts the retry of such a put, which changes nothing.
func (s *Sessions) isLogout(ctx context.Context, e *format.Envelope, body format.CommandBody) bool {
	put, ok := body.(*format.ItemBody)
	if !ok || e.Type != format.CmdPutItem || put.Owner != "" || put.Login != nil || !put.IfPresent && put.IfVersion == 0 {
		return false
	}
	stored := s.storedItem(put)
	if stored.Version < max(put.IfVersion, 1) { // the client may have read the item on a node that is ahead
		if _, err := s.log.Read(ctx, 0, true); err != nil {
			return false
		}
		stored = s.storedItem(put)
	}
	if stored.Owner != "" {
		return len(put.Value)+len(put.ContentType) <= len(stored.Value)+len(stored.ContentType)
	}
	if e.Idem == nil {
		return false
	}
	_, retried, _, _ := s.machine.Get(format.IdempotencyKey(e.Idem.Scope))
	return retried
}

// storedItem returns this node's copy of the item that a command names. The result is zero if there is none, or it can't be read.
func (s *Sessions) storedItem(b *format.ItemBody) format.ItemRecord {
	raw, _, _, _ := s.machine.Get(format.ItemKey(format.ItemName(b.Namespace, b.Key)))
	item, _ := format.DecodeItem(raw)
	return item
}
