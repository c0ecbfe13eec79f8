package items

import (
	"context"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

// ChangeValues changes values of the Redis port with one command.
func (s *Items) ChangeValues(ctx context.Context, c session.ChangeValues) ([]session.ValueResult, error) {
	if err := c.Validate(); err != nil || len(c.Ops)+len(c.Guards) == 0 {
		return nil, err
	}
	if s.core.DiskLow() && session.ValuesGrow(c.Ops) {
		return nil, session.ErrDiskLow
	}
	blinder, err := s.keys.EnsureBlinder(ctx, nil)
	if err != nil {
		return nil, err
	}
	body := newChangeValuesBody(&c, blinder)
	if s.finalKey != nil {
		for i, op := range c.Ops {
			body.Ops[i].Guarded = op.Kind.Creates() && (op.Guarded || s.finalKey(op.Key))
		}
	}
	p, err := s.core.Propose(ctx, format.Envelope{Type: format.CmdChangeValues}, body)
	if err == nil {
		s.written.changed(body.Ops, p.Index)
	}
	return s.valueResults(&p, len(c.Ops), err)
}

func (s *Items) valueResults(p *format.Reply, n int, err error) ([]session.ValueResult, error) {
	if err != nil {
		return nil, err
	}
	results, ok := p.Results(n)
	if !ok {
		return nil, session.ErrOutcomeUnknown
	}
	return results, nil
}

func newChangeValuesBody(c *session.ChangeValues, blinder *session.Blinder) *format.ChangeValuesBody {
	b := &format.ChangeValuesBody{Namespace: format.ValueNamespace(c.Namespace)}
	if len(c.Guards) > 0 {
		b.Guards = make([]format.ValueGuard, len(c.Guards))
	}
	for i := range c.Guards {
		b.Guards[i] = format.ValueGuard{Key: blinder.Blind(c.Namespace, c.Guards[i].Key), Revision: c.Guards[i].Revision}
	}
	b.Ops = make([]format.ValueOp, len(c.Ops))
	for i := range c.Ops {
		op, o := &c.Ops[i], &b.Ops[i]
		*o = format.ValueOp{
			Kind: uint8(op.Kind), Key: blinder.Blind(c.Namespace, op.Key), Data: op.Data, By: op.By,
			ExpiryMode: uint8(op.Expiry.Mode), If: uint8(op.If), Final: op.Final,
		}
		switch op.Expiry.Mode {
		case session.ExpiresAfter:
			o.Expiry = op.Expiry.TTL.Milliseconds()
		case session.ExpiresAt:
			o.Expiry = int64(op.Expiry.At)
		}
		if op.Kind.Creates() {
			o.Sealed = blinder.Encrypt(o.Key, op.Key)
		}
		if op.Kind.OnMembers() {
			o.Fields = format.EncodeValueFields(blinder.SealMembers(o.Key, op.Fields))
		} else if len(op.Fields) > 0 {
			o.Fields = format.EncodeValueFields(session.OrderedFields(op.Fields))
		}
	}
	return b
}

// FlushValues deletes all values of a namespace.
func (s *Items) FlushValues(ctx context.Context, namespace string) error {
	if err := session.ValidNamespace(namespace); err != nil {
		return err
	}
	p, err := s.core.Propose(ctx, format.Envelope{Type: format.CmdFlushValues}, &format.FlushValuesBody{Namespace: format.ValueNamespace(namespace)})
	if err == nil {
		s.written.flush(p.Index)
	}
	return err
}

// DeletesFinally reports whether deletions of some keys are final.
func (s *Items) DeletesFinally() bool { return s.finalKey != nil }

// NoteEmptied makes later reads on this node include the log entry that has emptied a namespace.
func (s *Items) NoteEmptied(index uint64) { s.written.flush(index) }
