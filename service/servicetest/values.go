package servicetest

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/session"
)

// Scanned returns the keys of all values in the namespace "app", ordered by name.
func (m *Member) Scanned(page int) (keys []string) {
	m.Log.T.Helper()
	at := session.ScanValues{Namespace: "app", Limit: page, Strong: true}
	for {
		got := must.Get(m.ScanValues(context.Background(), at))(m.Log.T)
		for _, one := range got.Keys {
			keys = append(keys, one.Key)
		}
		if at.Cursor = got.Next; at.Cursor == 0 {
			slices.Sort(keys)
			return keys
		}
	}
}

// NewValueLog returns a log with two members.
func NewValueLog(t testing.TB, configure ...func(*Config)) *Log {
	t.Helper()
	return NewLog(t, 2, configure...)
}

// Change executes operations in the namespace "app", and returns the results.
func (m *Member) Change(ops ...session.ValueOp) []session.ValueResult {
	m.Log.T.Helper()
	results, err := m.ChangeValues(context.Background(), session.ChangeValues{Namespace: "app", Ops: ops})
	if err != nil {
		m.Log.T.Fatalf("change values: %v", err)
	}
	return results
}

// Value reads a value in the namespace "app".
func (m *Member) Value(key string) session.Value {
	m.Log.T.Helper()
	read, err := m.ReadValues(context.Background(), session.ReadValues{Namespace: "app", Keys: []string{key}})
	if err != nil {
		m.Log.T.Fatalf("read %s: %v", key, err)
	}
	return read.Values[0]
}

// SetOp returns the operation of a Redis SET.
func SetOp(key, data string, ttl time.Duration) session.ValueOp {
	op := session.ValueOp{Kind: session.SetValue, Key: key, Data: []byte(data), Expiry: session.ValueExpiry{Mode: session.NeverExpires}}
	if ttl != 0 {
		op.Expiry = session.ValueExpiry{Mode: session.ExpiresAfter, TTL: ttl}
	}
	return op
}

// ReadAll reads values in the namespace "app", and returns their data. Values that do not exist
// have the data "-".
func (m *Member) ReadAll(r session.ReadValues) string {
	m.Log.T.Helper()
	r.Namespace = "app"
	read, err := m.ReadValues(m.Log.T.(*testing.T).Context(), r)
	if err != nil {
		m.Log.T.Fatalf("read %v: %v", r, err)
	}
	var all []string
	for _, v := range read.Values {
		if v.Kind == session.NoValue {
			v.Data = []byte("-")
		}
		all = append(all, string(v.Data))
	}
	return strings.Join(all, " ")
}
