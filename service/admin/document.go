package admin

import (
	"bytes"
	"context"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/service"
	"github.com/holdfastdb/holdfast/session"
)

// PutDocument stores or deletes a document and returns its new revision, which is 0 after a
// deletion. A later read on this node sees the change. If the document no longer has the
// expected revision, the error is session.ErrVersionConflict.
func (s *Admin) PutDocument(ctx context.Context, c session.PutDocument) (revision uint64, err error) {
	if err := session.ValidDocument(c.Name, c.Value); err != nil {
		return 0, err
	}
	if s.core.DiskLow() && !c.WithLowDisk {
		return 0, session.ErrDiskLow
	}
	p, err := s.core.Propose(ctx, format.Envelope{Type: format.CmdPutDocument},
		&format.PutDocumentBody{Name: c.Name, Value: c.Value, IfRevision: c.IfRevision, Delete: c.Value == nil})
	if err != nil {
		return 0, err
	}
	if _, err := s.core.Read(ctx, session.Consistency{AtLeast: s.core.IndexAt(p.Index)}); err != nil {
		return 0, session.ErrOutcomeUnknown.With("the settings have changed, but this node does not have them yet: read them before trying again")
	}
	return p.Version, nil
}

// Document returns a document. If there is none, its revision is 0.
func (s *Admin) Document(ctx context.Context, name string, at session.Consistency) (session.Document, error) {
	table, err := s.core.Read(ctx, at)
	if err != nil {
		return session.Document{}, err
	}
	return readDocument(table, name)
}

// Documents returns all documents whose names begin with prefix, in the order of their
// names.
func (s *Admin) Documents(ctx context.Context, prefix string, at session.Consistency) (all []session.Document, err error) {
	table, err := s.core.Read(ctx, at)
	if err != nil {
		return nil, err
	}
	from := format.DocumentKey(prefix)
	_, err = table.Walk(ctx, from, format.PrefixEnd(from), func(_ *fsm.View, key, value []byte) (bool, error) {
		d, err := format.DecodeDocument(string(key[1:]), bytes.Clone(value))
		all = append(all, d)
		return true, err
	})
	if err != nil {
		return nil, err
	}
	return all, nil
}

// LocalDocument returns this node's copy of a document, which may be out of date. It also
// works without a majority of the nodes. If there is no such document, its revision is 0.
func (s *Admin) LocalDocument(name string) (session.Document, error) {
	return readDocument(s.core.Background().Table(), name)
}

func readDocument(table service.Reader, name string) (session.Document, error) {
	raw, there, _, err := table.Get(format.DocumentKey(name))
	if err != nil || !there {
		return session.Document{Name: name}, err
	}
	return format.DecodeDocument(name, bytes.Clone(raw))
}
