package fsm

import (
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

var (
	errDocumentChanged = session.ErrVersionConflict.With("the settings have changed since they were read: read them again, and repeat the change")
	errManyDocuments   = session.ErrInvalidRequest.With("the cluster has %d documents with settings, which is the limit: delete one first", session.MaxDocuments)
)

// document reads a document. raw is nil if there is none.
func (e *entry) document(name string) (d session.Document, raw []byte) {
	raw, ok := e.get(format.DocumentKey(name))
	if !ok {
		return session.Document{}, nil
	}
	d, err := format.DecodeDocument(name, raw)
	if err != nil {
		panic("fsm: " + err.Error())
	}
	return d, raw
}

// putDocument stores or deletes a document, unless its revision is not the expected one.
// The new revision is the index of the log entry, so no two values of a document have the
// same revision. It is the version of the reply.
func (e *entry) putDocument(env *format.Envelope) format.Reply {
	body := bodyOf[format.PutDocumentBody](e, env)
	old, raw := e.document(body.Name)
	next := session.Document{Name: body.Name, Value: body.Value, Revision: e.index}
	switch {
	case old.Revision != body.IfRevision:
		return rejectError(errDocumentChanged)
	case body.Delete && raw == nil:
		return format.Reply{}
	case body.Delete:
		e.remove(format.DocumentKey(body.Name), raw)
		e.meta.Documents--
		return format.Reply{}
	case raw != nil:
		e.replace(format.DocumentKey(body.Name), raw, format.EncodeDocument(&next))
	case e.meta.Documents >= session.MaxDocuments:
		return rejectError(errManyDocuments)
	default:
		e.insertDocument(&next)
	}
	return format.Reply{StoredReply: format.StoredReply{Version: next.Revision}}
}

func (e *entry) insertDocument(d *session.Document) {
	e.insert(format.DocumentKey(d.Name), format.EncodeDocument(d))
	e.meta.Documents++
}

// restoreDocument inserts an archived document, unless the cluster has one with this name
// or has too many.
func (e *entry) restoreDocument(from *session.Document) {
	if _, raw := e.document(from.Name); raw != nil || e.meta.Documents >= session.MaxDocuments {
		return
	}
	e.insertDocument(&session.Document{Name: from.Name, Value: from.Value, Revision: e.index})
}
