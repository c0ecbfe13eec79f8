package auth

import (
	"maps"
	"sync"
	"sync/atomic"

	"github.com/holdfastdb/holdfast/session"
)

// keyUse notes which keys are used. Noting costs a request a lookup in a map, and waits for nothing but the first uses of other
// keys.
type keyUse struct {
	known atomic.Pointer[map[session.KeyHash]*atomic.Bool] // whether each key was used since the last call of take

	mu    sync.Mutex                   // guards first
	first map[session.KeyHash]struct{} // used for the first time since then, and not in known yet
}

func (u *keyUse) note(hash session.KeyHash) {
	if known := u.known.Load(); known != nil {
		if used := (*known)[hash]; used != nil {
			if !used.Load() { // a write would slow down the other processors
				used.Store(true)
			}
			return
		}
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.first == nil {
		u.first = make(map[session.KeyHash]struct{})
	}
	u.first[hash] = struct{}{}
}

// take returns the keys that were used since the last call. Only one goroutine may call it.
func (u *keyUse) take() (used []session.KeyHash) {
	known := make(map[session.KeyHash]*atomic.Bool)
	if old := u.known.Load(); old != nil {
		known = *old
	}
	for hash, flag := range known {
		if flag.Swap(false) {
			used = append(used, hash)
		}
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if len(u.first) == 0 {
		return used
	}
	known = maps.Clone(known)
	for hash := range u.first {
		if flag := known[hash]; flag != nil { // another call has just added it
			flag.Store(true)
			continue
		}
		known[hash] = new(atomic.Bool)
		used = append(used, hash)
	}
	u.known.Store(&known)
	u.first = nil
	return used
}

// NoteUse notes that a key is used. Find, FindRedis and WithState do so. Event streams and connections must, because they may use a
// key for days.
func (k *Keys) NoteUse(key Key) {
	k.use.note(key.hash)
}

// TakeUsed returns the keys that were used since the last call. Only one goroutine may call it.
func (k *Keys) TakeUsed() []session.KeyHash { return k.use.take() }
