package admin

import (
	"bytes"
	"context"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/service"
	"github.com/holdfastdb/holdfast/session"
)

// Audit adds an entry to the audit trail. When it returns nil, a majority of the nodes has stored
// the entry.
func (s *Admin) Audit(ctx context.Context, a session.AuditEntry) error {
	a = a.Trimmed()
	p, err := s.core.Propose(ctx, format.Envelope{Type: format.CmdAudit}, format.AuditBodyOf(&a))
	if err != nil || !session.CredentialOf(ctx).Revocable() {
		return err
	}
	// The change that follows may not go through the log, so check its credential as of this entry.
	_, err = s.core.Read(ctx, session.Consistency{AtLeast: s.core.IndexAt(p.Index)})
	return err
}

// ListAudit returns the entries of the audit trail that match q, the oldest first.
func (s *Admin) ListAudit(ctx context.Context, q session.ListAudit) (session.AuditPage, error) {
	return service.Metered(ctx, func() (session.AuditPage, error) { return s.listAudit(ctx, q) })
}

func (s *Admin) listAudit(ctx context.Context, q session.ListAudit) (session.AuditPage, error) {
	if q.Limit < 0 {
		return session.AuditPage{}, session.ErrInvalidRequest.With("the limit must not be negative, and it is %d", q.Limit)
	}
	if q.Limit == 0 {
		q.Limit = session.DefaultEventLimit
	}
	q.Limit = min(q.Limit, session.MaxEventLimit)
	table, err := s.core.Read(ctx, q.Consistency)
	if err != nil {
		return session.AuditPage{}, err
	}
	page, action, size := session.AuditPage{Next: q.After}, []byte(q.Action), 0
	from := append(format.AuditKey(q.After), 0)
	page.Index, err = table.Walk(ctx, from, format.PrefixEnd([]byte{format.PrefixAudit}), func(_ *fsm.View, key, value []byte) (bool, error) {
		if !bytes.Contains(value, action) { // much faster than decoding the entry
			return true, nil
		}
		a, err := format.DecodeAudit(key, value)
		if err != nil || table.Now >= a.Time.Add(session.AuditKept) || !q.Matches(&a) {
			return true, err
		}
		if len(page.Entries) == q.Limit {
			page.More = true
			return false, nil
		}
		a.Details = bytes.Clone(a.Details)
		page.Entries, page.Next = append(page.Entries, a), a.ID
		size += 2 * len(value) // as JSON, with the names of the fields
		return true, session.Hold(ctx, size)
	})
	return page, err
}
