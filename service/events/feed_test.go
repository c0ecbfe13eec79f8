package events_test

import (
	"bytes"
	"context"
	"errors"
	"math"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/service/events"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

// next reads n events.
func next(t *testing.T, from session.Stream, n int) (events []session.Event) {
	t.Helper()
	for range n {
		e, err := from.Next(t.Context())
		if err != nil {
			t.Fatalf("after %d of %d events: %v", len(events), n, err)
		}
		events = append(events, e)
	}
	return events
}

// A stream delivers each event once and in order. That must be true on every node, for
// every start position, and while events are written.
func TestStream_NoGapsOrDuplicates(t *testing.T) {
	l := NewLog(t, 2)
	const sessions = 300
	first := l.Members[0].Login("alice", "")
	stop, resumed := make(chan struct{}), session.EventID{}
	var writer sync.WaitGroup
	writer.Go(func() {
		for range sessions {
			l.Members[0].Login("alice", "")
		}
		close(stop)
	})
	// While events are written, open one stream after the other. Each continues where the
	// last one has stopped.
	var got []session.Event
	for len(got) < sessions+1 {
		stream := must.Get(l.Members[len(got)%2].Follow(t.Context(), session.Follow{UserID: "alice", After: resumed}))(t)
		got = append(got, next(t, stream, min(37, sessions+1-len(got)))...)
		resumed = got[len(got)-1].ID
		stream.Close()
	}
	<-stop
	writer.Wait()
	if diff := cmp.Diff(l.Members[0].AllEvents(), got); diff != "" {
		t.Error(diff)
	}
	if got[0].SessionID != first.Token.ID {
		t.Error("the first event is not that of the first session")
	}
}

func TestStream_Filters(t *testing.T) {
	m := NewMember(t)
	alice, bob := m.Login("alice", ""), m.Login("bob", "")
	of := map[string]session.Stream{
		"session": m.MustFollow(t, session.Follow{Session: alice.Token.ID}),
		"user":    m.MustFollow(t, session.Follow{UserID: "bob"}),
		"type":    m.MustFollow(t, session.Follow{Type: session.EventRevoked}),
		"all":     m.MustFollow(t, session.Follow{}),
	}
	for _, token := range []session.Token{alice.Token, bob.Token} {
		must.Get(m.Patch(t.Context(), session.Patch{Actor: Holder(token), Patch: []byte(`{"n":1}`)}))(t)
		must.Get(m.Revoke(t.Context(), session.Revoke{Actor: Holder(token)}))(t)
	}
	all := m.AllEvents()[2:]
	for name, want := range map[string][]session.Event{
		"session": all[:2], "user": all[2:], "type": {all[1], all[3]}, "all": all,
	} {
		if diff := cmp.Diff(want, next(t, of[name], len(want))); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

func TestStream_DropsOnlySlowReader(t *testing.T) {
	l := NewLog(t, 1)
	m := l.Members[0]
	slow, other := m.MustFollow(t, session.Follow{}), m.MustFollow(t, session.Follow{UserID: "bob"})
	ids := Fill(t, l, events.MaxQueued+1) // more events than the queue of a subscriber holds
	_ = ids
	m.Login("bob", "")
	next(t, other, 1) // when this event arrives, all earlier ones were delivered
	if _, err := slow.Next(t.Context()); session.CodeOf(err) != session.CodeOverloaded {
		t.Errorf("%v, want that it was too slow", err)
	}
}

func TestStream_OutlastsBriefOutagesOnly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := NewLog(t, 2)
		m := l.Members[1]
		stream := m.MustFollow(t, session.Follow{})
		outage := func(d time.Duration) {
			l.Set(func() { m.Stale, l.Leaderless = true, true })
			time.Sleep(d)
			_, err := m.Follow(t.Context(), session.Follow{})
			WantCode(t, err, session.CodeStaleNode)
			l.Set(func() { m.Stale, l.Leaderless = false, false })
		}
		time.Sleep(events.FeedCheckInterval / 2)
		for range 2 { // the second outage doesn't inherit the first one's failed checks
			outage(5 * time.Second)
			time.Sleep(time.Second)
			l.Members[0].Login("alice", "")
			next(t, stream, 1)
		}
		outage(6 * time.Second)
		_, _, err := events.Queued(stream)
		WantCode(t, err, session.CodeStaleNode)
	})
}

func TestStream_SurvivesSnapshot(t *testing.T) {
	l := NewLog(t, 2)
	leader, far := l.Members[0], l.Members[1]
	leader.Login("alice", "")
	stream := far.MustFollow(t, session.Follow{})
	l.Set(func() { far.Behind = true })
	for range 20 {
		leader.Login("alice", "")
	}
	leader.Flush()
	must.Do(t, far.Machine.Import(bytes.NewReader(leader.Exported())))
	if diff := cmp.Diff(leader.AllEvents()[1:], next(t, stream, 20)); diff != "" {
		t.Error(diff)
	}
	l.Set(func() { far.Behind = false })
}

func TestStream_LimitAndClose(t *testing.T) {
	m := NewMember(t, func(c *Config) { c.MaxStreams = 2 })
	first, second := m.MustFollow(t, session.Follow{}), m.MustFollow(t, session.Follow{UserID: "alice"})
	_, err := m.Follow(t.Context(), session.Follow{})
	WantCode(t, err, session.CodeOverloaded)
	if !errors.Is(err, session.ErrStreamLimit) {
		t.Errorf("the error %q doesn't name the node's limit", err)
	}
	first.Close()
	third := m.MustFollow(t, session.Follow{})
	if _, err := first.Next(t.Context()); !errors.Is(err, context.Canceled) {
		t.Errorf("a closed stream says %v", err)
	}
	must.Do(t, m.Close())
	for _, stream := range []session.Stream{second, third} {
		_, err := stream.Next(t.Context())
		WantCode(t, err, session.CodeDraining)
	}
	_, err = m.Follow(t.Context(), session.Follow{})
	WantCode(t, err, session.CodeDraining)
}

// A client may resume its stream on a node that lags behind. It must not get an event
// twice.
func TestStream_ResumesOnLaggingNode(t *testing.T) {
	l := NewLog(t, 2)
	leader, slow := l.Members[0], l.Members[1]
	leader.Login("alice", "")
	l.Set(func() { slow.Behind = true })
	for range 5 {
		leader.Login("alice", "")
	}
	all := leader.AllEvents()
	stream := must.Get(slow.Follow(t.Context(), session.Follow{After: all[3].ID}))(t)
	t.Cleanup(stream.Close)
	l.Set(func() { slow.Behind = false })
	leader.Login("alice", "")
	if diff := cmp.Diff(leader.AllEvents()[4:], next(t, stream, 3)); diff != "" {
		t.Error(diff)
	}
}

func TestStream_IgnoresFutureID(t *testing.T) {
	m := NewMember(t)
	stream := must.Get(m.Follow(t.Context(), session.Follow{After: session.EventID{Index: 1 << 60, Ordinal: 7}}))(t)
	t.Cleanup(stream.Close)
	m.Login("alice", "")
	next(t, stream, 1)
	page, err := m.ListEvents(t.Context(), session.ListEvents{After: session.EventID{Index: math.MaxUint64, Ordinal: math.MaxUint32}})
	if err != nil || len(page.Events) != 0 || page.More {
		t.Errorf("behind the last id there is is %+v, %v", page, err)
	}
}

func TestStream_CombinesFilters(t *testing.T) {
	m := NewMember(t)
	alice := m.Login("alice", "")
	none, one := m.MustFollow(t, session.Follow{Session: alice.Token.ID, UserID: "bob"}), m.MustFollow(t, session.Follow{Session: alice.Token.ID, UserID: "alice"})
	must.Get(m.Revoke(t.Context(), session.Revoke{Actor: Holder(alice.Token)}))(t)
	next(t, one, 1)
	if e, ok, err := events.Queued(none); ok || err != nil {
		t.Errorf("got %+v, %v", e, err)
	}
}

func TestStream_LimitPerSession(t *testing.T) {
	m := NewMember(t)
	alice := m.Login("alice", "").Token.ID
	for range events.MaxStreamsOfOne {
		m.MustFollow(t, session.Follow{Session: alice})
	}
	_, err := m.Follow(t.Context(), session.Follow{Session: alice})
	WantCode(t, err, session.CodeOverloaded)
	m.MustFollow(t, session.Follow{Session: m.Login("bob", "").Token.ID})
}

func TestStream_EndsAtRevokeAllBeforeItsEvent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := NewDeferringMember(t)
		token := m.CreateIn("", "ada")
		stream := must.Get(m.Follow(t.Context(), session.Follow{Session: token.ID, After: session.EventID{Index: math.MaxUint32}}))(t)
		defer stream.Close()
		m.MustRevokeAll(t, session.Selection{})
		ctx, cancel := context.WithTimeout(t.Context(), 2*events.FeedCheckInterval)
		defer cancel()
		_, err := stream.Next(ctx)
		WantCode(t, err, session.CodeStaleNode)
	})
}

func TestFollow_LimitIsPerTenant(t *testing.T) {
	m := NewMember(t)
	for range events.MaxStreamsOfOne {
		m.MustFollow(t, session.Follow{UserID: "1", TenantID: "acme"})
	}
	_, err := m.Follow(t.Context(), session.Follow{UserID: "1", TenantID: "acme"})
	WantCode(t, err, session.CodeOverloaded)
	m.MustFollow(t, session.Follow{UserID: "1", TenantID: "globex"})
}
