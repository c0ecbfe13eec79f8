package fsm_test

import (
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	. "github.com/holdfastdb/holdfast/fsm/fsmtest"
	"github.com/holdfastdb/holdfast/session"
)

func TestAdmission_RejectsWritesThatWaitTooLongButNoLogout(t *testing.T) {
	InBubble(t, 1, func(t *testing.T, l *Log) {
		m := l.Members[0]
		leaver := m.Login("ada", "").Token
		m.ReopenOn(heldLog{m, func() { time.Sleep(3 * time.Second) }})
		var rejected atomic.Int64
		var logins sync.WaitGroup
		for range 2124 {
			logins.Go(func() {
				if _, err := m.Create(t.Context(), session.Create{Actor: Service()}); errors.Is(err, session.ErrOverloaded) {
					rejected.Add(1)
				}
			})
		}
		synctest.Wait()
		_, err := m.Revoke(t.Context(), session.Revoke{Actor: Holder(leaver)})
		logins.Wait()
		if created := m.Meta().Sessions; err != nil || created != 2048 || rejected.Load() != 76 {
			t.Errorf("%d logins succeeded, %d were rejected, and the logout returned %v", created, rejected.Load(), err)
		}
		m.Login("ada", "")
	})
}
