package service_test

import (
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

func TestChangeEach_ReportsPartialSuccess(t *testing.T) {
	m := NewLog(t, 1).Members[0]
	for _, c := range []struct {
		errors []error
		count  int
		want   session.Code
	}{
		{[]error{nil, nil, nil}, 3, ""},
		{[]error{nil, session.ErrNotFound, nil}, 2, ""},
		{[]error{session.ErrNoLeader, session.ErrNoLeader, session.ErrNoLeader}, 0, session.CodeNoLeader},
		{[]error{nil, session.ErrNoLeader, nil}, 2, session.CodeOutcomeUnknown},
		{[]error{nil, session.ErrPayloadTooLarge, nil}, 2, session.CodePayloadTooLarge},
	} {
		var all session.Outcome
		err := m.ChangeEach([]session.ID{{0}, {1}, {2}}, &all, func(id session.ID) (format.Reply, error) { return format.Reply{}, c.errors[id[0]] })
		if all.Count != c.count || session.CodeOf(err) != c.want {
			t.Errorf("%v: got %d, %v; want %d, %q", c.errors, all.Count, err, c.count, c.want)
		}
	}
}

var acmeLogout = session.RevokeUser{Actor: session.Actor{Service: true, TenantID: "acme"}, UserID: "ada"}

// Both sessions look expired to the follower, but one is still live.
func TestRevokeUser_TenantKeyEndsSessionAboutToExpire(t *testing.T) {
	l := NewLog(t, 2)
	leader, follower := l.Members[0], l.Members[1]
	login := session.Create{Actor: Service(), UserID: "ada", TenantID: "acme", IdleTimeout: 5 * time.Minute}
	leader.Created(login)
	l.Advance(time.Millisecond)
	live := leader.Created(login)
	l.Advance(login.IdleTimeout - time.Millisecond)
	l.Set(func() { follower.Ahead = time.Millisecond })

	if out := must.Get(follower.RevokeUser(t.Context(), acmeLogout))(t); out.Count != 1 {
		t.Errorf("%d sessions were revoked, want 1", out.Count)
	}
	leader.MustDead(live.Token)
}

// A logout with one command per session must fit into the request's time, even if the nodes are far apart.
func TestRevokeUser_EndsManySessionsPerRoundTrip(t *testing.T) {
	InBubble(t, 1, func(t *testing.T, l *Log) {
		m := l.Members[0]
		m.LoginsIn("shop", 600)
		const trip = 50 * time.Millisecond
		m.ReopenOn(DelayedLog{Member: m, Delay: func() { time.Sleep(trip) }})
		began := time.Now()
		out := must.Get(m.RevokeUser(t.Context(), session.RevokeUser{Actor: LoginIn("shop").Actor, UserID: "1"}))(t)
		if trips := int(time.Since(began) / trip); out.Count != 600 || trips != 3 {
			t.Errorf("%d sessions have ended in %d round trips, want 600 in 3", out.Count, trips)
		}
	})
}

// "Log out everywhere" returns once all nodes have applied the index of its outcome. So that index must also cover the
// sessions that a concurrent logout has ended.
func TestRevokeUser_TenantKeyWaitsForConcurrentLogout(t *testing.T) {
	for name, overlap := range map[string]func(m *Member, otherLogout func()){
		"after the search": func(m *Member, otherLogout func()) { m.ReopenOn(DelayedLog{Member: m, Delay: otherLogout}) },
		"during the search": func(m *Member, otherLogout func()) {
			// An entry is in the table before its machine reports the index. A second machine prolongs that moment.
			m.Flush()
			m.Machine = must.Get(fsm.Open(m.Table))(m.Log.T)
			otherLogout()
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := NewLog(t, 3)
			leader, m, lagging := l.Members[0], l.Members[1], l.Members[2]
			token := leader.CreateIn("acme", "ada")
			l.Set(func() { lagging.Behind = true })
			overlap(m, func() { must.Get(leader.RevokeUser(t.Context(), acmeLogout))(t) })

			out := must.Get(m.RevokeUser(t.Context(), acmeLogout))(t)
			_, err := lagging.Get(t.Context(), token, session.Client{}, false, session.Consistency{AtLeast: out.Index})
			WantCode(t, err, session.CodeSessionInvalid)
		})
	}
}
