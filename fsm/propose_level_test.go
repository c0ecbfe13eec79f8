package fsm

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/fsm/machine"
	"github.com/holdfastdb/holdfast/scripts/harness/must"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/snapshot"
	"github.com/holdfastdb/holdfast/storage"
)

func TestTheLevelRisesOnceEveryMemberAnnouncesIt(t *testing.T) {
	l := newTestLog(t, 2)
	m := l.members[0]
	for _, c := range []struct {
		name      string
		announced uint16
		want      uint16
		proposes  int
	}{
		{"a silent member", 0, format.LevelFirst, 0},
		{"an old member", format.LevelFirst, format.LevelFirst, 0},
		{"all know the next one", format.LevelItems, format.LevelItems, 1},
		{"once is enough", format.LevelItems, format.LevelItems, 0},
		{"more than this release knows", format.KnownLevel + 5, format.KnownLevel, 1},
		{"an old member again", format.LevelFirst, format.KnownLevel, 0},
	} {
		l.memberLevel = c.announced
		before := l.proposals
		must.Do(t, m.raiseLevel(t.Context()))
		if reached, _ := m.machine.Level(); reached != c.want {
			t.Errorf("%s: the level is %d, want %d", c.name, reached, c.want)
		}
		if got := l.proposals - before; got != c.proposes {
			t.Errorf("%s: %d proposals, want %d", c.name, got, c.proposes)
		}
	}
	named, raised := m.machine.EventsNamedAfter(), m.Index().Index
	m.crash()
	if reached, known := m.machine.Level(); reached != format.KnownLevel || known != format.KnownLevel {
		t.Errorf("after a restart the level is %d of %d", reached, known)
	}
	if after := m.machine.EventsNamedAfter(); named != raised || after != raised {
		t.Errorf("entry %d has raised the level, and events are named after %d, then %d", raised, named, after)
	}
}

// levelUnknown is a feature level that this release does not know.
const levelUnknown = format.KnownLevel + 1

func TestADataDirectoryOfALaterLevelIsRefused(t *testing.T) {
	path := t.TempDir() + "/t.db"
	table := must.Get(storage.Open(path, storage.Options{InitialMmapSize: 1 << 20}))(t)
	defer table.Close()
	var b storage.Batch
	b.Put(format.MetaStateKey, format.EncodeMeta(&format.Meta{Cluster: testCluster, Stamp: midnight, Raised: levelUnknown}))
	b.Put(format.MetaHashKey, format.EncodeHash(1, 0))
	table.Write(&b)
	table.Advance(1, 1)
	must.Do(t, table.Flush(t.Context(), 1, 1))
	if _, err := machine.Open(table); !errors.Is(err, format.ErrNewerLevel) {
		t.Errorf("got %v", err)
	}
}

func TestAnArchiveOfALaterLevelIsRefused(t *testing.T) {
	m := newTestMachine(t)
	archive := forge(t, snapshot.Header{Index: 9}, pair{format.MetaHashKey, []byte{0, 0, 0, 0, 0, 0, 0, 9}},
		pair{format.MetaStateKey, format.EncodeMeta(&format.Meta{Cluster: 2, Stamp: midnight, Raised: levelUnknown})})
	if err := m.Import(bytes.NewReader(archive)); !errors.Is(err, format.ErrNewerLevel) {
		t.Errorf("got %v", err)
	}
}

func TestACommandThatRaisesTheLevelTooFarStopsTheNode(t *testing.T) {
	m := newTestMember(t)
	command := format.EncodeCommand(format.Envelope{Type: format.CmdLevel}, &format.LevelBody{Level: levelUnknown})
	index, term, stamp := m.machine.Applied()
	defer func() {
		if broken, _ := recover().(string); !strings.Contains(broken, "upgrade this node") {
			t.Errorf("it says %q", broken)
		}
	}()
	m.machine.Apply(index+1, term, stamp, [][]byte{command}, true)
}

func TestANodeThatIsBehindAsksForTheLevelBeforeItRefuses(t *testing.T) {
	l := newTestLog(t, 2)
	leader, behind := l.members[0], l.members[1]
	behind.behind = true
	l.memberLevel = format.LevelItems
	must.Do(t, leader.raiseLevel(t.Context()))
	if reached, _ := behind.machine.Level(); reached != format.LevelFirst {
		t.Fatalf("it is at level %d already", reached)
	}
	if reached, err := behind.reachedLevel(t.Context(), format.LevelItems); err != nil || reached != format.LevelItems {
		t.Errorf("level %d, %v", reached, err)
	}
}

func TestAnOldMemberGetsNoCommandThatItDoesNotKnow(t *testing.T) {
	inBubble(t, 1, func(t *testing.T, l *memLog) {
		m, ctx := l.members[0], t.Context()
		token := m.login("alice", "").Token
		archive := m.saved()
		for _, c := range []struct {
			what  string
			level uint16 // the last one that does not suffice
			do    func() error
		}{
			{"restore", format.LevelFirst, func() error { return errOf(m.restore(archive, "")) }},
			{"document", format.LevelItems, func() error { return errOf(m.PutDocument(ctx, session.PutDocument{Name: "a", Value: []byte("b")})) }},
			{"value", format.LevelItems, func() error {
				return errOf(m.ChangeValues(ctx, session.ChangeValues{Namespace: "app", Ops: []session.ValueOp{setOp("a", "", 0)}}))
			}},
			{"step-up", format.LevelItems, func() error { return errOf(m.StepUp(ctx, renewal(token, "alice", "aal2", l.clock()))) }},
			{"impersonation", format.LevelItems, func() error {
				return errOf(m.Impersonate(ctx, session.Impersonate{Actor: backendOf(token), UserID: "bob", Reason: "ticket 1"}))
			}},
		} {
			pass(0) // the sweeper may be in the middle of a tick, and would raise the level a second time
			before := l.raisedTo(c.level).counted()
			if err := c.do(); session.CodeOf(err) != session.CodeUpgradePending || l.counted() != before {
				t.Errorf("%s: %v, after %d commands", c.what, err, l.counted()-before)
			}
		}
		made := m.created(session.Create{Actor: service(), UserID: "alice", Auth: session.Auth{Level: "aal2"}})
		if made.Session.Auth.Level != "" {
			t.Error("a command that old members cannot read was proposed")
		}
	})
}
