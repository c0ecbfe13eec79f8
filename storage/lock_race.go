//go:build race

package storage

import (
	"runtime"
	"strings"
	"sync"
)

// tableLock is a sync.RWMutex that panics if View's callback takes the read lock again. A recursive read lock deadlocks only if a writer
// is waiting, which rarely happens in tests. The panic makes them fail every time.
type tableLock struct{ sync.RWMutex }

func (l *tableLock) RLock() {
	var callers [64]uintptr
	const skipped = 3 // Callers, RLock, and the method that locks, which may be View itself
	for _, pc := range callers[:runtime.Callers(skipped, callers[:])] {
		if strings.HasSuffix(runtime.FuncForPC(pc-1).Name(), "/storage.(*Table).View") {
			panic("storage: recursive read lock inside View: read through its Reader, or after View has returned")
		}
	}
	l.RWMutex.RLock()
}
