// Package redistest has a store in memory and credentials for tests of the Redis port. They need no cluster.
package redistest

import (
	"bytes"
	"cmp"
	"context"
	"hash/fnv"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/api/redis"
	"github.com/holdfastdb/holdfast/session"
)

// Store is a redis.Store that behaves as a cluster does: it applies the same operations, and checks the same limits.
type Store struct {
	// Fail is called before each request with the name of the method. The request fails with the error that it returns. It
	// may be nil.
	Fail func(method string) error

	mu       sync.Mutex
	values   map[name]session.Value
	revision uint64
	writes   int
}

type name struct{ namespace, key string }

var _ redis.Store = (*Store)(nil)

// NewStore returns an empty store.
func NewStore() *Store { return &Store{values: make(map[name]session.Value)} }

// Writes returns the number of requests that a cluster would have written to its log.
func (s *Store) Writes() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.writes
}

func (s *Store) begin(ctx context.Context, method string) error {
	if s.Fail != nil {
		if err := s.Fail(method); err != nil {
			return err
		}
	}
	if ctx.Err() != nil {
		return session.ErrNoLeader
	}
	return nil
}

func now() session.Time { return session.FromStd(time.Now()) }

// get returns a value as readers see it. The caller holds s.mu.
func (s *Store) get(namespace, key string, now session.Time) session.Value {
	v := s.values[name{namespace, key}]
	if !v.LiveAt(now) || v.Kind == session.FinallyDeleted {
		return session.Value{}
	}
	v.Fields = slices.Clone(v.Fields)
	return v
}

// ReadValues implements redis.Store.
func (s *Store) ReadValues(ctx context.Context, r session.ReadValues) (session.ValuesRead, error) {
	if err := cmp.Or(s.begin(ctx, "ReadValues"), session.ValidValueKeys(r.Namespace, r.Keys)); err != nil {
		return session.ValuesRead{}, err
	}
	for {
		read, err := s.readValues(ctx, r)
		if err != session.ErrMustWait || r.Hint {
			return read, err
		}
		if err := session.AwaitMemory(ctx); err != nil {
			return read, err
		}
	}
}

func (s *Store) readValues(ctx context.Context, r session.ReadValues) (session.ValuesRead, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var size int
	read := session.ValuesRead{Now: now(), Values: make([]session.Value, len(r.Keys))}
	for i, key := range r.Keys {
		read.Values[i] = s.get(r.Namespace, key, read.Now)
		if r.Parts != nil {
			cut(&read.Values[i], r.Parts[i])
		}
		size += read.Values[i].ReadSize()
	}
	if r.Limit > 0 && size > r.Limit {
		return session.ValuesRead{}, session.ErrReadTooLarge
	}
	if err := session.Hold(ctx, size); err != nil {
		return session.ValuesRead{}, err
	}
	return read, nil
}

// cut leaves only a part of a value.
func cut(v *session.Value, part session.ValuePart) {
	if part.Whole.Has(v.Kind) {
		return
	}
	length, wanted := v.Len(), session.Value{Fields: session.OrderedFields(part.Fields)}
	if v.Kind == session.MembersValue {
		wanted.Fields = session.OrderedFields(part.Members)
	}
	v.Data, v.Fields = nil, slices.DeleteFunc(v.Fields, func(f session.ValueField) bool {
		_, found := wanted.Field(f.Name)
		return !found
	})
	v.Omitted = length - len(v.Fields)
}

// ChangeValues implements redis.Store.
func (s *Store) ChangeValues(ctx context.Context, c session.ChangeValues) ([]session.ValueResult, error) {
	if err := cmp.Or(s.begin(ctx, "ChangeValues"), c.Validate()); err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.writes++
	for _, guard := range c.Guards {
		if v := s.get(c.Namespace, guard.Key, now()); v.Revision != guard.Revision {
			return nil, session.ErrVersionConflict
		}
	}
	results := make([]session.ValueResult, len(c.Ops))
	for i, op := range c.Ops {
		op.Data, op.Fields = bytes.Clone(op.Data), slices.Clone(session.OrderedFields(op.Fields))
		for k := range op.Fields {
			op.Fields[k].Data = bytes.Clone(op.Fields[k].Data)
		}
		own := name{c.Namespace, op.Key}
		v := s.values[own]
		v.Fields = slices.Clone(v.Fields)
		var changed bool
		if results[i], changed = v.Change(&op, now()); !changed {
			continue
		}
		s.revision++
		if v.Revision = s.revision; v.Kind == session.NoValue {
			delete(s.values, own)
			continue
		}
		s.values[own] = v
	}
	return results, nil
}

// ScanValues implements redis.Store.
func (s *Store) ScanValues(ctx context.Context, r session.ScanValues) (session.ValuesScanned, error) {
	if err := cmp.Or(s.begin(ctx, "ScanValues"), session.ValidNamespace(r.Namespace)); err != nil {
		return session.ValuesScanned{}, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	type position struct {
		at  uint64
		key string
	}
	var all []position
	for own := range s.values {
		if at := cursor(own.key); own.namespace == r.Namespace && at >= r.Cursor {
			all = append(all, position{at, own.key})
		}
	}
	slices.SortFunc(all, func(a, b position) int { return cmp.Or(cmp.Compare(a.at, b.at), cmp.Compare(a.key, b.key)) })
	var page session.ValuesScanned
	for i, p := range all {
		if i >= max(r.Limit, 1) && p.at != all[i-1].at {
			page.Next = p.at
			break
		}
		if v := s.get(r.Namespace, p.key, now()); v.Kind != session.NoValue {
			page.Keys = append(page.Keys, session.ScannedValue{Key: p.key, Kind: v.Kind})
		}
	}
	return page, nil
}

// cursor returns the position of a key in the order of ScanValues.
func cursor(key string) uint64 {
	hash := fnv.New32a()
	_, _ = hash.Write([]byte(key))
	return max(uint64(hash.Sum32()), 1)
}

// FlushValues implements redis.Store.
func (s *Store) FlushValues(ctx context.Context, namespace string) error {
	if err := cmp.Or(s.begin(ctx, "FlushValues"), session.ValidNamespace(namespace)); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.writes++
	for own := range s.values {
		if own.namespace == namespace {
			delete(s.values, own)
		}
	}
	return nil
}

// CountValues implements redis.Store.
func (s *Store) CountValues(ctx context.Context, namespace string) (uint64, error) {
	if err := cmp.Or(s.begin(ctx, "CountValues"), session.ValidNamespace(namespace)); err != nil {
		return 0, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	n := uint64(0)
	for own := range s.values {
		if own.namespace == namespace && s.get(namespace, own.key, now()).Kind != session.NoValue {
			n++
		}
	}
	return n, nil
}
