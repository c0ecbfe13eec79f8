package service_test

import (
	"testing"
	"time"

	. "github.com/holdfastdb/holdfast/service/servicetest"
)

func TestBacklog_ReportsUnsweptSessions(t *testing.T) {
	InBubble(t, 2, func(t *testing.T, l *Log) {
		m := l.Members[0]
		m.Login("alice", "")
		m.Login("bob", "")
		if b, err := m.Backlog(); err != nil || b.Due != 0 || b.OldestDue != 0 {
			t.Errorf("nothing is due: %+v, %v", b, err)
		}
		l.Set(func() { l.Leaderless = true }) // nobody sweeps
		Pass(time.Hour + 30*time.Second)
		b, err := m.Backlog()
		if err != nil || b.Due != 2 || b.OldestDue < 25*time.Second || b.OldestDue > 35*time.Second {
			t.Errorf("two sessions ended half a minute ago: %+v, %v", b, err)
		}
		l.Set(func() { l.Leaderless = false })
		Pass(3 * time.Second)
		if b, err := m.Backlog(); err != nil || b.Due != 0 {
			t.Errorf("after the sweep: %+v, %v", b, err)
		}
	})
}
