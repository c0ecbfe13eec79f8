// Package documents reads and changes documents: small JSON values that all nodes of a cluster share, such as the settings
// of webhooks.
//
// It knows neither what a document contains, nor how the cluster stores it.
package documents

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"

	"github.com/holdfastdb/holdfast/session"
)

// Store has the documents of a cluster. *admin.Admin implements it.
type Store interface {
	// Document reads a document. If there is none, its revision is 0.
	Document(ctx context.Context, name string, at session.Consistency) (session.Document, error)
	// PutDocument returns session.ErrVersionConflict if the document has changed.
	PutDocument(ctx context.Context, put session.PutDocument) (revision uint64, err error)
}

// Decode returns the content of a document, or the zero value if there is no such document.
func Decode[T any](d session.Document) (content T, err error) {
	if d.Revision == 0 {
		return content, nil
	}
	if err := json.Unmarshal(d.Value, &content); err != nil {
		return content, fmt.Errorf("document %s: %w", d.Name, err)
	}
	return content, nil
}

// Update changes the content of the document that "put" names, and returns it. If another node changes the document at the
// same time, Update calls the function "change" again with the newer content. It writes nothing if that function returns an
// error or changes nothing.
func Update[T any](ctx context.Context, store Store, put session.PutDocument, change func(*T) error) (content T, err error) {
	for {
		stored, err := store.Document(ctx, put.Name, session.Consistency{Strong: true})
		if err != nil {
			return content, err
		}
		if content, err = Decode[T](stored); err != nil {
			return content, err
		}
		before, err := json.Marshal(content)
		if err != nil {
			return content, err
		}
		if err := change(&content); err != nil {
			return content, err
		}
		put.Value, err = json.Marshal(content)
		if err != nil || bytes.Equal(put.Value, before) {
			return content, err
		}
		put.IfRevision = stored.Revision
		if _, err = store.PutDocument(ctx, put); session.CodeOf(err) != session.CodeVersionConflict {
			return content, err
		}
	}
}

// Delete deletes a document, if it exists.
func Delete(ctx context.Context, store Store, name string) error {
	for {
		stored, err := store.Document(ctx, name, session.Consistency{Strong: true})
		if err != nil || stored.Revision == 0 {
			return err
		}
		_, err = store.PutDocument(ctx, session.PutDocument{Name: name, IfRevision: stored.Revision})
		if session.CodeOf(err) != session.CodeVersionConflict {
			return err
		}
	}
}
