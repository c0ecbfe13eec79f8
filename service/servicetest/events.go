package servicetest

import (
	"context"
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/session"
)

// MustFollow begins a stream of new events. The stream is closed at the end of the test.
func (m *Member) MustFollow(t *testing.T, want session.Follow) session.Stream {
	t.Helper()
	want.After = session.EventID{Index: m.Index().Index, Ordinal: math.MaxUint32}
	stream := must.Get(m.Follow(t.Context(), want))(t)
	t.Cleanup(stream.Close)
	return stream
}

// HistoryOf returns all pages of a history, one event a line: its type, reason, address and user agent.
func (m *Member) HistoryOf(q session.ListHistory) (lines []string, since session.Time) {
	m.Log.T.Helper()
	for {
		page := must.Get(m.History(context.Background(), q))(m.Log.T)
		for _, e := range page.Events {
			lines = append(lines, strings.TrimSpace(fmt.Sprintln(e.Type, e.Reason, e.Device.IP, e.Device.UserAgent)))
		}
		if page.Next == (session.EventID{}) {
			return lines, page.CompleteSince
		}
		q.Cursor = page.Next
	}
}

// From returns the actor with a client's address and user agent.
func From(a session.Actor, ip, agent string) session.Actor {
	a.Client = session.Client{IP: ip, UserAgent: agent}
	return a
}
