// Package recent provides a map that drops its oldest entries when it's full. The session stores use it to remember a key between the
// read at the start of a request and the save at its end.
package recent

import "sync"

// maxKeys is the size of each half of a Map. Far fewer keys than this are set during one request.
const maxKeys = 50_000

// Map holds the entries that were set most recently. The zero value is empty, and safe for concurrent use.
type Map[V any] struct {
	mu         sync.Mutex
	young, old map[string]V // when young is full, it replaces old
}

// Set sets the value of a key.
func (m *Map[V]) Set(key string, value V) { m.Update(key, func(V) V { return value }) }

// Update replaces the value of a key in one step. The function gets what Get would return.
func (m *Map[V]) Update(key string, replace func(V) V) {
	m.mu.Lock()
	defer m.mu.Unlock()
	value := replace(m.get(key))
	if m.young == nil || len(m.young) >= maxKeys {
		m.old, m.young = m.young, make(map[string]V)
	}
	m.young[key] = value
}

// Get returns the value of a key, or the zero value.
func (m *Map[V]) Get(key string) V {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.get(key)
}

func (m *Map[V]) get(key string) V {
	if value, ok := m.young[key]; ok {
		return value
	}
	return m.old[key]
}
