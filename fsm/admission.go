package fsm

import (
	"context"
	"slices"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

const (
	// A node proposes at most admittedBytes of ordinary writes at a time, and each counts as at least minWeight. More would
	// only lengthen the leader's queue, where they delay logouts and the other nodes' writes.
	admittedBytes = 2 << 20
	minWeight     = 1 << 10
	// maxWaitingBytes limits the writes that wait for their turn.
	maxWaitingBytes = 32 << 20
	// A touch rewrites the whole item, so it's an ordinary write if the stored item exceeds smallItem. Other touches never wait,
	// because they keep users logged in.
	smallItem = 32 << 10
)

// admit waits until this node may propose a command. The caller releases the returned weight afterward. Only logins, changes
// of data, and touches of large items wait here, because logouts, rotations, and upkeep must get through an overload.
func (s *Sessions) admit(ctx context.Context, e *format.Envelope, body format.CommandBody, size int) (weight int64, err error) {
	touched := s.touchedBytes(e.Type, body)
	if touched == 0 && !takesTurns(e.Type, body) {
		return 0, nil
	}
	weight = int64(min(max(size+touched, minWeight), admittedBytes))
	if s.admitted.TryAcquire(weight) {
		return weight, nil
	}
	if s.isLogout(ctx, e, body) {
		return 0, nil
	}
	defer s.waiting.Add(-weight)
	if s.waiting.Add(weight) > maxWaitingBytes {
		return 0, session.ErrQueueTooLong
	}
	waited, _ := session.QueueTime(ctx)
	ctx, cancel := context.WithTimeout(ctx, session.MaxQueueTime-waited)
	defer cancel()
	if s.admitted.Acquire(ctx, weight) != nil {
		return 0, session.ErrQueueTooLong
	}
	return weight, nil
}

// takesTurns reports whether a command is an ordinary write.
func takesTurns(t format.CommandType, body format.CommandBody) bool {
	if values, ok := body.(*format.ChangeValuesBody); ok {
		return slices.ContainsFunc(values.Ops, func(op format.ValueOp) bool { return session.ValueOpKind(op.Kind).Creates() })
	}
	return t == format.CmdCreate || t == format.CmdPatch || t == format.CmdPutItem || t == format.CmdIncrementItem
}

// touchedBytes returns the size of the large items that a command rewrites only to change their expiry.
func (s *Sessions) touchedBytes(t format.CommandType, body format.CommandBody) (total int) {
	add := func(key []byte) {
		if raw, _, _, _ := s.machine.Get(key); len(raw) > smallItem {
			total += len(raw)
		}
	}
	switch b := body.(type) {
	case *format.ItemBody:
		if t == format.CmdTouchItem {
			add(format.ItemKey(format.ItemName(b.Namespace, b.Key)))
		}
	case *format.ChangeValuesBody:
		for _, op := range b.Ops {
			deletes := session.ValueExpiryMode(op.ExpiryMode) == session.ExpiresAfter && op.Expiry == 0
			if session.ValueOpKind(op.Kind) == session.ExpireValue && !deletes {
				add(format.ValueKey(b.Namespace, op.Key))
			}
		}
	}
	return total
}

// grows reports whether a command can increase the amount of stored data.
func grows(t format.CommandType, body format.CommandBody) bool {
	return takesTurns(t, body) ||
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
