//go:build race

package storage

import (
	"runtime"
	"strings"
	"sync"
)

// tableLock panics if a reader locks it from inside View. Such a call deadlocks only if a writer arrives just before it, which tests would
// almost never see.
type tableLock struct{ sync.RWMutex }

func (l *tableLock) RLock() {
	var callers [64]uintptr
	const skipped = 3 // Callers, RLock, and the method that locks, which may be View itself
	for _, pc := range callers[:runtime.Callers(skipped, callers[:])] {
		if strings.HasSuffix(runtime.FuncForPC(pc-1).Name(), "/storage.(*Table).View") {
			panic("storage: a call of the table inside View can deadlock: use the view's Reader, or read afterward")
		}
	}
	l.RWMutex.RLock()
}
