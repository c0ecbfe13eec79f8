package fsm

import (
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/scripts/harness/must"
	"github.com/holdfastdb/holdfast/session"
)

func TestALostAnswerDoesNothingTwice(t *testing.T) {
	l := newTestLog(t, 2)
	m := l.members[1]
	lose := func() { l.answersLost = 1 }

	lose()
	token := m.login("alice", `{"n":1}`).Token
	m.mustLive(token)
	lose()
	v := must.Get(m.Patch(t.Context(), session.Patch{Actor: holder(token), Patch: []byte(`{"n":2}`), IfVersion: 1}))(t)
	if v.Session.Version != 2 || string(v.Session.Data) != `{"n":2}` {
		t.Errorf("version %d: %s", v.Session.Version, v.Session.Data)
	}
	lose()
	_, err := m.Patch(t.Context(), session.Patch{Actor: holder(token), Patch: []byte(`{"n":2}`), IfVersion: 1})
	wantCode(t, err, session.CodeVersionConflict)
	lose()
	must.Get(m.Refresh(t.Context(), session.Refresh{Actor: holder(token)}))(t)
	lose()
	out := must.Get(m.Revoke(t.Context(), session.Revoke{Actor: holder(token)}))(t)
	if out.Count != 1 {
		t.Errorf("the revocation says that it ended %d", out.Count)
	}
	if got := strings.Join(m.happened(0), ", "); got != "created, updated, refreshed, revoked logout" {
		t.Errorf("events %s", got)
	}
}

// A command that took effect must not be reported as refused, even if the node can no
// longer read the session for the answer.
func TestWhatWasDoneIsNotCalledRefused(t *testing.T) {
	l := newTestLog(t, 1)
	m := l.members[0]
	token := m.login("alice", `{"n":1}`).Token
	l.answersLost = 1
	l.onCommit = func() { m.stale, l.leaderless = true, true }
	_, err := m.Patch(t.Context(), session.Patch{Actor: holder(token), Patch: []byte(`{"n":2}`)})
	wantCode(t, err, session.CodeOutcomeUnknown)
	l.onCommit, m.stale, l.leaderless = nil, false, false
	if v, err := m.Get(t.Context(), token, session.Client{}, false, session.Consistency{}); err != nil || string(v.Session.Data) != `{"n":2}` {
		t.Errorf("the session holds %s: %v", v.Session.Data, err)
	}
}

// try commits a command that creates a session, with the given request id and time of
// proposal.
func try(t *testing.T, l *memLog, r format.RequestID, proposed session.Time) format.Reply {
	t.Helper()
	id := session.ID{byte(r.Incarnation), byte(r.Sequence >> 8), byte(r.Sequence), 1}
	return l.entry(format.EncodeCommand(format.Envelope{
		Type: format.CmdCreate, Request: &r, ProposedAt: proposed, Actor: &session.Actor{Service: true},
	}, &format.CreateBody{ID: id, UserID: "alice", IdleMillis: 1000, AbsMillis: 1000}))[0]
}

func TestRequestIDs(t *testing.T) {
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
			{0, 1, 1, 0, format.CodeOK, 2}, {0, 2, 1, 0, format.CodeOK, 3}, {0, 1, 1, 0, format.CodeOK, 2}, {time.Minute, 2, 1, time.Minute, format.CodeOK, 3},
		},
		"what came out of order is known as well": {
			{0, 3, 1, 0, format.CodeOK, 2}, {0, 1, 1, 0, format.CodeOK, 3}, {0, 2, 1, 0, format.CodeOK, 4}, {0, 1, 1, 0, format.CodeOK, 3}, {0, 3, 1, 0, format.CodeOK, 2},
		},
		"below the low-water mark nobody waits": {
			{0, 1, 1, 0, format.CodeOK, 2},
			{0, 3, 3, 0, format.CodeOK, 3},
			{0, 1, 1, 0, format.CodeOutcomeUnknown, 4},
			{0, 2, 1, 0, format.CodeOutcomeUnknown, 5},
			{0, 3, 3, 0, format.CodeOK, 3},
		},
		"a command that was proposed long ago is refused": {
			{0, 1, 1, commandLifetime, format.CodeOK, 2},
			{0, 2, 1, commandLifetime + time.Millisecond, format.CodeOutcomeUnknown, 3},
			{0, 1, 1, commandLifetime + time.Hour, format.CodeOK, 2},
		},
		"an incarnation is forgotten, and what it had proposed is too old by then": {
			{0, 1, 1, 0, format.CodeOK, 2}, {incarnationKept + time.Millisecond, 1, 1, incarnationKept, format.CodeOutcomeUnknown, 5},
		},
		"a window has its width and no more": {
			{0, 1, 1, 0, format.CodeOK, 2},
			{0, format.MaxOutstanding, 1, 0, format.CodeOK, 3},
			{0, format.MaxOutstanding + 1, 1, 0, format.CodeOverloaded, 4},
			{0, format.MaxOutstanding + 1, 2, 0, format.CodeOK, 5},
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := newTestLog(t, 2)
			for _, s := range steps {
				if l.advance(s.PrefixEnd); s.PrefixEnd > incarnationKept {
					l.entry(format.EncodeCommand(format.Envelope{Type: format.CmdSweep}, &format.SweepBody{Limit: 1, EventMillis: 1 << 40, EventCount: 1 << 20}))
					l.tick()
					if n := l.members[0].incarnations(); n != 0 {
						t.Fatalf("%d incarnations are remembered", n)
					}
				}
				p := try(t, l, format.RequestID{Incarnation: 7, Sequence: s.sequence, Lowest: s.lowest}, l.now.Add(-s.age))
				if p.Code != s.want || p.Index != s.index {
					t.Errorf("%+v: code %d, index %d", s, p.Code, p.Index)
				}
			}
		})
	}
}

func TestACommandWhoseIncarnationIsForgottenMakesNoSecondSession(t *testing.T) {
	l := newTestLog(t, 1)
	first := try(t, l, format.RequestID{Incarnation: 1, Sequence: 1, Lowest: 1}, l.now)
	// This command has the same session id as the first one, but another request id. So
	// the machine cannot know whether the command is a repetition.
	e := format.Envelope{Type: format.CmdCreate, Request: &format.RequestID{Incarnation: 2, Sequence: 1, Lowest: 1}, ProposedAt: l.now, Actor: &session.Actor{Service: true}}
	again := l.entry(format.EncodeCommand(e, &format.CreateBody{ID: first.ID, UserID: "mallory", IdleMillis: 1000, AbsMillis: 1000}))[0]
	if again.Code != format.CodeOutcomeUnknown {
		t.Errorf("a create over a live session was answered with %d", again.Code)
	}
}

func TestARequestBelowItsOwnLowestIsImpossible(t *testing.T) {
	for name, r := range map[string]format.RequestID{
		"below": {Incarnation: 1, Sequence: 1, Lowest: 2},
		"zero":  {Incarnation: 1},
	} {
		t.Run(name, func(t *testing.T) {
			l := newTestLog(t, 1)
			mustPanic(t, "below its own lowest", func() {
				l.members[0].machine.Apply(2, 1, int64(midnight), [][]byte{format.EncodeCommand(format.Envelope{Type: format.CmdRefresh, Request: &r}, nil)}, true)
			})
		})
	}
}

func TestALongWaitMovesTheOthersToAnotherIncarnation(t *testing.T) {
	n := requestNumbers{rand: testRand(1)}
	slow := must.Get(n.begin())(t)
	seen := map[uint64]uint64{}
	for range 3 * maxPendingRequests {
		id := must.Get(n.begin())(t)
		if id.Sequence-id.Lowest >= format.MaxOutstanding {
			t.Fatalf("request %+v is out of the machine's window", id)
		}
		if id.Incarnation == slow.Incarnation && id.Lowest > slow.Sequence {
			t.Fatalf("request %+v says that nobody waits for request %d", id, slow.Sequence)
		}
		seen[id.Incarnation]++
		n.end(id)
	}
	if len(seen) != 2 || seen[slow.Incarnation] != maxPendingRequests-1 {
		t.Errorf("incarnations %v", seen)
	}
	next := n.next
	n.end(slow)
	if len(n.ended) != 0 || n.next != next {
		t.Errorf("the end of the slow request has changed %+v to %+v, and %d ended ones are kept", next, n.next, len(n.ended))
	}
}

func TestManyServicesAtOnceAgree(t *testing.T) {
	l := newTestLog(t, 2)
	var wait sync.WaitGroup
	token := l.members[0].login("alice", "").Token
	for i := range 8 {
		m := l.members[i%2]
		wait.Go(func() {
			for k := range 20 {
				_, err := m.Patch(t.Context(), session.Patch{Actor: holder(token), Patch: fmt.Appendf(nil, `{"k%d-%d":1}`, i, k)})
				if err != nil {
					t.Error(err)
				}
				if _, err := m.get(token); err != nil {
					t.Error(err)
				}
			}
		})
	}
	wait.Wait()
	if v := l.members[1].mustLive(token); v.Session.Version != 161 {
		t.Errorf("160 patches have made version %d", v.Session.Version)
	}
	must.Do(t, l.members[0].table.Scan([]byte{format.PrefixIncarnation}, format.PrefixEnd([]byte{format.PrefixIncarnation}), func(key, value []byte) bool {
		if _, inc, err := format.ParseIncarnation(key, value); err != nil || len(inc.Replies) > 8 {
			t.Errorf("%d outcomes are kept of 4 callers: %v", len(inc.Replies), err)
		}
		return true
	}))
}
