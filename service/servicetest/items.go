package servicetest

import (
	"bytes"
	"context"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/session"
)

// Named returns the name of an item in the namespace of the tests.
func Named(key string) session.ItemName { return session.ItemName{Namespace: "sess", Key: key} }

// AboutItem returns a request about such an item.
func AboutItem(key string) session.WriteItem {
	return session.WriteItem{Actor: Service(), Name: Named(key)}
}

// PutOf returns the request to store such an item.
func PutOf(key, value string, ttl time.Duration) session.PutItem {
	return session.PutItem{WriteItem: AboutItem(key), Content: session.Content{Value: []byte(value), TTL: ttl}}
}

// Put stores an item with a time to live of one hour.
func (m *Member) Put(key, value string) session.ItemView {
	m.Log.T.Helper()
	return m.MustPut(PutOf(key, value, time.Hour))
}

// MustPut stores an item, which must succeed.
func (m *Member) MustPut(c session.PutItem) session.ItemView {
	m.Log.T.Helper()
	v, err := m.PutItem(context.Background(), c)
	if err != nil {
		m.Log.T.Fatalf("put %s: %v", c.Name.Key, err)
	}
	return v
}

// Item reads an item.
func (m *Member) Item(key string) (session.ItemView, error) {
	return m.GetItem(context.Background(), Named(key), session.Consistency{})
}

// Holds fails the test unless the item exists and has the value.
func (m *Member) Holds(key, value string) session.ItemView {
	m.Log.T.Helper()
	v, err := m.Item(key)
	if err != nil || string(v.Item.Value) != value {
		m.Log.T.Fatalf("%s is %q, %v, want %q", key, v.Item.Value, err, value)
	}
	return v
}

// Lacks checks that an item doesn't exist.
func (m *Member) Lacks(key string) {
	m.Log.T.Helper()
	_, err := m.Item(key)
	WantCode(m.Log.T, err, session.CodeNotFound)
}

// Count increments an item.
func (m *Member) Count(key string, by int64, ttl time.Duration) session.ItemView {
	m.Log.T.Helper()
	v := must.Get(m.IncrementItem(context.Background(), session.IncrementItem{WriteItem: AboutItem(key), By: by, TTL: ttl}))(m.Log.T)
	return v
}

// Keys returns the keys on all pages of a list.
func (m *Member) Keys(l session.ListItems) (keys []string) {
	m.Log.T.Helper()
	for {
		page := must.Get(m.ListItems(context.Background(), l))(m.Log.T)
		if keys = append(keys, page.Keys...); page.Next == "" {
			return keys
		}
		l.Cursor = page.Next
	}
}

// ClusterKeys is a configuration with the given cluster keys, which a test can replace.
func ClusterKeys(keys *atomic.Pointer[[][]byte], of ...byte) func(*Config) {
	SetKeys(keys, of...)
	return func(c *Config) { c.SealKeys = func() [][]byte { return *keys.Load() } }
}

// SetKeys sets the cluster's keys, each of which repeats one byte.
func SetKeys(keys *atomic.Pointer[[][]byte], of ...byte) {
	all := make([][]byte, len(of))
	for i := range of {
		all[i] = bytes.Repeat(of[i:i+1], session.SealKeyLen)
	}
	keys.Store(&all)
}
