package backup

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// On a network drive whose server is down, each system call hangs. That must neither block the node nor use up its threads.
func TestFolder_HangTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, back, hanging := newFolder("/mnt/nas"), make(chan struct{}), atomic.Int32{}
		hang := func() error { hanging.Add(1); <-back; return nil }
		for range 3 * folderSteps {
			began := time.Now()
			if err := f.do(t.Context(), folderTimeout, hang); err == nil || !strings.Contains(err.Error(), "/mnt/nas does not respond") || time.Since(began) != folderTimeout {
				t.Errorf("after %s: %v", time.Since(began), err)
			}
		}
		if hanging.Load() != folderSteps {
			t.Errorf("%d steps hang, want %d", hanging.Load(), folderSteps)
		}

		stopping, stop := context.WithCancel(t.Context())
		stop()
		began := time.Now()
		if err := f.do(stopping, folderTimeout, hang); !errors.Is(err, context.Canceled) || time.Since(began) != folderGrace {
			t.Errorf("while the node stops, after %s: %v", time.Since(began), err)
		}

		close(back)
		synctest.Wait()
		if err := f.do(stopping, folderTimeout, func() error { return nil }); err != nil {
			t.Errorf("after the server is back, to tidy up: %v", err)
		}
	})
}
