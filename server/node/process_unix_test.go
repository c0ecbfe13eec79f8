//go:build unix

package node

import (
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/needed"
)

func TestCountFiles_NoneLeft(t *testing.T) {
	if !needed.OwnProcess(t) {
		return
	}
	needed.NoDescriptors(t, func() {
		if open, limit := countFiles(); open != limit || open == 0 {
			t.Errorf("%d of %d files are open", open, limit)
		}
	})
}
