// Package documentstest has a store of documents in memory. Tests with it need no cluster.
package documentstest

import (
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/holdfastdb/holdfast/session"
)

// Store is a documents.Store. The zero Store is empty.
type Store struct {
	// Fail is called before each request, except for LocalDocument. If it returns an error, the request fails with that error.
	// For reads, the argument is nil. Fail may be nil.
	Fail func(put *session.PutDocument) error

	mu       sync.Mutex
	all      map[string]session.Document
	revision uint64
	writes   int
	bytes    int
}

// Written returns the number of writes, and how many bytes they had.
func (s *Store) Written() (writes, bytes int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.writes, s.bytes
}

func (s *Store) begin(put *session.PutDocument) error {
	if s.Fail == nil {
		return nil
	}
	return s.Fail(put)
}

// LocalDocument returns a document.
func (s *Store) LocalDocument(name string) (session.Document, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	found := s.all[name]
	found.Name = name
	return found, nil
}

// Document implements documents.Store.
func (s *Store) Document(_ context.Context, name string, _ session.Consistency) (session.Document, error) {
	if err := s.begin(nil); err != nil {
		return session.Document{}, err
	}
	return s.LocalDocument(name)
}

// Documents returns the documents whose names begin with the prefix.
func (s *Store) Documents(_ context.Context, prefix string, _ session.Consistency) (found []session.Document, _ error) {
	if err := s.begin(nil); err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for name, document := range s.all {
		if strings.HasPrefix(name, prefix) {
			found = append(found, document)
		}
	}
	return found, nil
}

// PutDocument implements documents.Store.
func (s *Store) PutDocument(_ context.Context, put session.PutDocument) (uint64, error) {
	if err := session.ValidDocument(put.Name, put.Value); err != nil {
		return 0, err
	}
	if err := s.begin(&put); err != nil {
		return 0, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.all[put.Name].Revision != put.IfRevision {
		return 0, session.ErrVersionConflict
	}
	s.writes++
	s.bytes += len(put.Value)
	s.revision++
	if put.Value == nil {
		delete(s.all, put.Name)
		return 0, nil
	}
	if s.all == nil {
		s.all = make(map[string]session.Document)
	}
	s.all[put.Name] = session.Document{Name: put.Name, Value: slices.Clone(put.Value), Revision: s.revision}
	return s.revision, nil
}
