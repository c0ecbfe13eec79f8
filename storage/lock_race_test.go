//go:build race

package storage

import (
	"path/filepath"
	"sync"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestTableLock_PanicsOnlyInsideAView(t *testing.T) {
	table := must.Get(Open(filepath.Join(t.TempDir(), "table.db"), Options{}))(t)
	defer func() { must.Do(t, table.Close()) }()
	for name, read := range map[string]func(){
		"Get":  func() { _, _, _ = table.Get([]byte("key")) },
		"View": func() { _ = table.View(func(Reader) error { return nil }) },
	} {
		panics := func() (panicked bool) {
			defer func() { panicked = recover() != nil }()
			read()
			return false
		}
		must.Do(t, table.View(func(Reader) error {
			if !panics() {
				t.Errorf("%s works inside a view", name)
			}
			var other sync.WaitGroup
			other.Go(func() {
				if panics() {
					t.Errorf("%s panics beside another goroutine's view", name)
				}
			})
			other.Wait()
			return nil
		}))
	}
}
