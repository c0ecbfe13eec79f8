package fsm_test

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

func TestRequestID_LostResponseAppliesOnce(t *testing.T) {
	l := NewLog(t, 2)
	m := l.Members[1]
	lose := func() { l.ResponsesLost = 1 }

	lose()
	token := m.Login("alice", `{"n":1}`).Token
	m.MustLive(token)
	lose()
	v := must.Get(m.Patch(t.Context(), session.Patch{Actor: Holder(token), Patch: []byte(`{"n":2}`), IfVersion: 1}))(t)
	if v.Session.Version != 2 || string(v.Session.Data) != `{"n":2}` {
		t.Errorf("version %d: %s", v.Session.Version, v.Session.Data)
	}
	lose()
	_, err := m.Patch(t.Context(), session.Patch{Actor: Holder(token), Patch: []byte(`{"n":2}`), IfVersion: 1})
	WantCode(t, err, session.CodeVersionConflict)
	lose()
	must.Get(m.Refresh(t.Context(), session.Refresh{Actor: Holder(token)}))(t)
	lose()
	out := must.Get(m.Revoke(t.Context(), session.Revoke{Actor: Holder(token)}))(t)
	if out.Count != 1 {
		t.Errorf("the revocation says that it ended %d", out.Count)
	}
	if got := strings.Join(m.Happened(0), ", "); got != "created, updated, refreshed, revoked logout" {
		t.Errorf("events %s", got)
	}
}

// A command that took effect must not be reported as rejected, even if the node can no
// longer read the session for the response.
func TestRequestID_AppliedWriteIsNeverRejected(t *testing.T) {
	l := NewLog(t, 1)
	m := l.Members[0]
	token := m.Login("alice", `{"n":1}`).Token
	l.ResponsesLost = 1
	l.OnCommit = func() { m.Stale, l.Leaderless = true, true }
	_, err := m.Patch(t.Context(), session.Patch{Actor: Holder(token), Patch: []byte(`{"n":2}`)})
	WantCode(t, err, session.CodeOutcomeUnknown)
	l.OnCommit, m.Stale, l.Leaderless = nil, false, false
	if v, err := m.Get(t.Context(), token, session.Client{}, false, session.Consistency{}); err != nil || string(v.Session.Data) != `{"n":2}` {
		t.Errorf("the session holds %s: %v", v.Session.Data, err)
	}
}

// try commits a command that creates a session, with the given request id and time of
// proposal.
func try(t *testing.T, l *Log, r format.RequestID, proposed session.Time) format.Reply {
	t.Helper()
	id := session.ID{byte(r.Incarnation), byte(r.Sequence >> 8), byte(r.Sequence), 1}
	return l.Entry(format.EncodeCommand(format.Envelope{
		Type: format.CmdCreate, Request: &r, ProposedAt: proposed, Actor: &session.Actor{Service: true},
	}, &format.CreateBody{ID: id, UserID: "alice", IdleMillis: 1000, AbsMillis: 1000}))[0]
}

func TestRequestID_DeduplicatesWithinWindow(t *testing.T) {
	type step struct {
		PrefixEnd time.Duration
		sequence  uint64
		lowest    uint64
		age       time.Duration // time since the command was first proposed
		want      format.Code
		index     uint64 // expected log index in the reply: that of the entry in which the command took effect
	}
	for name, steps := range map[string][]step{
		"a repetition has the first one's outcome": {
			{0, 1, 1, 0, format.CodeOK, 3}, {0, 2, 1, 0, format.CodeOK, 4}, {0, 1, 1, 0, format.CodeOK, 3}, {time.Minute, 2, 1, time.Minute, format.CodeOK, 4},
		},
		"what came out of order is known as well": {
			{0, 3, 1, 0, format.CodeOK, 3}, {0, 1, 1, 0, format.CodeOK, 4}, {0, 2, 1, 0, format.CodeOK, 5}, {0, 1, 1, 0, format.CodeOK, 4}, {0, 3, 1, 0, format.CodeOK, 3},
		},
		"below the low-water mark nobody waits": {
			{0, 1, 1, 0, format.CodeOK, 3},
			{0, 3, 3, 0, format.CodeOK, 4},
			{0, 1, 1, 0, format.CodeOutcomeUnknown, 5},
			{0, 2, 1, 0, format.CodeOutcomeUnknown, 6},
			{0, 3, 3, 0, format.CodeOK, 4},
		},
		"a command that was proposed long ago is refused": {
			{0, 1, 1, CommandLifetime, format.CodeOK, 3},
			{0, 2, 1, CommandLifetime + time.Millisecond, format.CodeOutcomeUnknown, 4},
			{0, 1, 1, CommandLifetime + time.Hour, format.CodeOK, 3},
		},
		"an incarnation is forgotten, and what it had proposed is too old by then": {
			{0, 1, 1, 0, format.CodeOK, 3}, {IncarnationKept + time.Millisecond, 1, 1, IncarnationKept, format.CodeOutcomeUnknown, 6},
		},
		"a window has its width and no more": {
			{0, 1, 1, 0, format.CodeOK, 3},
			{0, format.MaxOutstanding, 1, 0, format.CodeOK, 4},
			{0, format.MaxOutstanding + 1, 1, 0, format.CodeOverloaded, 5},
			{0, format.MaxOutstanding + 1, 2, 0, format.CodeOK, 6},
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := NewLog(t, 2)
			for _, s := range steps {
				if l.Advance(s.PrefixEnd); s.PrefixEnd > IncarnationKept {
					l.Entry(format.EncodeCommand(format.Envelope{Type: format.CmdSweep}, &format.SweepBody{Limit: 1, EventMillis: 1 << 40, EventCount: 1 << 20}))
					l.Tick()
					if n := l.Members[0].Incarnations(); n != 0 {
						t.Fatalf("%d incarnations are remembered", n)
					}
				}
				p := try(t, l, format.RequestID{Incarnation: 7, Sequence: s.sequence, Lowest: s.lowest}, l.Now.Add(-s.age))
				if p.Code != s.want || p.Index != s.index {
					t.Errorf("%+v: code %d, index %d", s, p.Code, p.Index)
				}
			}
		})
	}
}

func TestRequestID_UnknownIncarnationCannotOverwrite(t *testing.T) {
	l := NewLog(t, 1)
	first := try(t, l, format.RequestID{Incarnation: 1, Sequence: 1, Lowest: 1}, l.Now)
	// This command has the same session id as the first one, but another request id. So
	// the machine cannot know whether the command is a repetition.
	e := format.Envelope{Type: format.CmdCreate, Request: &format.RequestID{Incarnation: 2, Sequence: 1, Lowest: 1}, ProposedAt: l.Now, Actor: &session.Actor{Service: true}}
	again := l.Entry(format.EncodeCommand(e, &format.CreateBody{ID: first.ID, UserID: "mallory", IdleMillis: 1000, AbsMillis: 1000}))[0]
	if again.Code != format.CodeOutcomeUnknown {
		t.Errorf("a create over a live session was answered with %d", again.Code)
	}
}

func TestRequestID_SequenceBelowLowestPanics(t *testing.T) {
	for name, r := range map[string]format.RequestID{
		"below": {Incarnation: 1, Sequence: 1, Lowest: 2},
		"zero":  {Incarnation: 1},
	} {
		t.Run(name, func(t *testing.T) {
			l := NewLog(t, 1)
			MustPanic(t, "below its own lowest", func() {
				l.Members[0].Machine.Apply(3, 1, int64(Midnight), [][]byte{format.EncodeCommand(format.Envelope{Type: format.CmdRefresh, Request: &r}, nil)}, true)
			})
		})
	}
}

func TestRequestID_ConcurrentWritesApplyOnce(t *testing.T) {
	l := NewLog(t, 2)
	var wait sync.WaitGroup
	token := l.Members[0].Login("alice", "").Token
	for i := range 8 {
		m := l.Members[i%2]
		wait.Go(func() {
			for k := range 20 {
				_, err := m.Patch(t.Context(), session.Patch{Actor: Holder(token), Patch: fmt.Appendf(nil, `{"k%d-%d":1}`, i, k)})
				if err != nil {
					t.Error(err)
				}
				if _, err := m.Lookup(token); err != nil {
					t.Error(err)
				}
			}
		})
	}
	wait.Wait()
	if v := l.Members[1].MustLive(token); v.Session.Version != 161 {
		t.Errorf("160 patches have made version %d", v.Session.Version)
	}
	// A slow caller keeps all outcomes after its own, so their number is known only after a command with no other in flight.
	for _, m := range l.Members {
		must.Get(m.Patch(t.Context(), session.Patch{Actor: Holder(token), Patch: []byte(`{"last":1}`)}))(t)
	}
	must.Do(t, l.Members[0].Table.Scan([]byte{format.PrefixIncarnation}, format.PrefixEnd([]byte{format.PrefixIncarnation}), func(key, value []byte) bool {
		if _, inc, err := format.ParseIncarnation(key, value); err != nil || len(inc.Replies) > 1 {
			t.Errorf("%d outcomes are kept, want only the last one: %v", len(inc.Replies), err)
		}
		return true
	}))
}
