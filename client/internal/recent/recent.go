package scsstore

import "sync"

// maxKeys is the maximum size of each of the two sets. A key is needed until the request that found it has ended.
// During one request, far fewer keys than this are added, so no key is removed too early.
const maxKeys = 50_000

// recent holds the keys that were found or stored most recently. Keys are added to the set in the field "young". When
// this set is full, it moves to the field "old" and replaces the set there.
type recent struct {
	mu         sync.Mutex
	young, old map[string]struct{}
}

func (r *recent) add(key string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.young == nil || len(r.young) >= maxKeys {
		r.old, r.young = r.young, make(map[string]struct{})
	}
	r.young[key] = struct{}{}
}

func (r *recent) has(key string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	_, young := r.young[key]
	_, old := r.old[key]
	return young || old
}
