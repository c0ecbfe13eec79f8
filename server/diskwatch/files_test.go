package diskwatch

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestFiles_LostNodeServesUntilItMayLeave(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var gone, mayLeave atomic.Bool
		var asked atomic.Int32
		w := &Files{Log: slog.New(slog.DiscardHandler)}
		check := func() error {
			if gone.Load() {
				return fs.ErrNotExist
			}
			return nil
		}
		ended := make(chan error, 1)
		go func() {
			ended <- w.Watch(t.Context(), check, func(context.Context) error {
				asked.Add(1)
				if mayLeave.Load() {
					return nil
				}
				return errors.New("no majority would remain")
			})
		}()
		time.Sleep(storageCheckPause / 2)
		gone.Store(true) // for one check, as during an import
		time.Sleep(storageCheckPause)
		gone.Store(false)
		time.Sleep(10 * storageCheckPause)
		if w.Lost() != "" || asked.Load() != 0 {
			t.Errorf("after a moment without its files, %q is reported and it asked %d times", w.Lost(), asked.Load())
		}
		gone.Store(true)
		time.Sleep(storageReportAfter * storageCheckPause)
		if w.Lost() != "file does not exist" || asked.Load() != 0 {
			t.Errorf("when its files are gone, %q is reported and it asked %d times", w.Lost(), asked.Load())
		}
		time.Sleep(2 * storageLeaveEvery * storageCheckPause)
		if asked.Load() != 2 {
			t.Errorf("it asked %d times in two minutes", asked.Load())
		}
		mayLeave.Store(true)
		if err := <-ended; !errors.Is(err, ErrStorageLost) || !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("it left because of %v", err)
		}
	})
}
