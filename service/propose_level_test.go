package service_test

import (
	"bytes"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/snapshot"
	"github.com/holdfastdb/holdfast/storage"
)

// asNewCluster gives the members of a log the real base level, and returns the leader.
func asNewCluster(l *Log) *Member {
	for _, m := range l.Members {
		m.Config.BaseLevel = 0
		m.Reopen()
	}
	return l.Members[0]
}

func TestLevel_RisesWhenAllMembersAnnounce(t *testing.T) {
	l := NewLog(t, 2, AtLevel(format.LevelFirst))
	m := asNewCluster(l)
	for _, c := range []struct {
		name      string
		announced uint16
		want      uint16
		proposes  int
	}{
		{"the base level waits for nobody", 0, format.BaseLevel, 1},
		{"a silent member", 0, format.BaseLevel, 0},
		{"a member of the last release", format.BaseLevel, format.BaseLevel, 0},
		{"more than this release knows", format.KnownLevel + 5, format.KnownLevel, 1},
		{"once is enough", format.KnownLevel, format.KnownLevel, 0},
		{"an old member again", format.BaseLevel, format.KnownLevel, 0},
	} {
		l.MemberLevel = c.announced
		before := l.Proposals
		must.Do(t, m.RaiseLevel(t.Context()))
		if reached, _ := m.Machine.Level(); reached != c.want {
			t.Errorf("%s: the level is %d, want %d", c.name, reached, c.want)
		}
		if got := l.Proposals - before; got != c.proposes {
			t.Errorf("%s: %d proposals, want %d", c.name, got, c.proposes)
		}
	}
	named, raised := m.Machine.EventsNamedAfter(), uint64(2) // the first raise
	m.Crash()
	if reached, known := m.Machine.Level(); reached != format.KnownLevel || known != format.KnownLevel {
		t.Errorf("after a restart the level is %d of %d", reached, known)
	}
	if after := m.Machine.EventsNamedAfter(); named != raised || after != raised {
		t.Errorf("entry %d has raised the level, and events are named after %d, then %d", raised, named, after)
	}
}

func TestLevel_RejectsNewerDataDirectory(t *testing.T) {
	path := t.TempDir() + "/t.db"
	table := must.Get(storage.Open(path, storage.Options{InitialMmapSize: 1 << 20}))(t)
	defer table.Close()
	var b storage.Batch
	b.Put(format.MetaStateKey, format.EncodeMeta(&format.Meta{Cluster: Cluster, Stamp: Midnight, Raised: LevelUnknown}))
	b.Put(format.MetaHashKey, format.EncodeHash(1, 0))
	table.Write(&b)
	table.Advance(1, 1)
	must.Do(t, table.Flush(t.Context(), 1, 1))
	if _, err := fsm.Open(table); !errors.Is(err, format.ErrNewerLevel) {
		t.Errorf("got %v", err)
	}
}

func TestLevel_RejectsNewerSnapshot(t *testing.T) {
	m := NewTestMachine(t)
	archive := Forge(t, snapshot.Header{Index: 9}, Pair{format.MetaHashKey, []byte{0, 0, 0, 0, 0, 0, 0, 9}},
		Pair{format.MetaStateKey, format.EncodeMeta(&format.Meta{Cluster: 2, Stamp: Midnight, Raised: LevelUnknown})})
	if err := m.Import(bytes.NewReader(archive)); !errors.Is(err, format.ErrNewerLevel) {
		t.Errorf("got %v", err)
	}
}

func TestLevel_RaiseToUnknownPanics(t *testing.T) {
	m := NewMember(t)
	command := format.EncodeCommand(format.Envelope{Type: format.CmdLevel}, &format.LevelBody{Level: LevelUnknown})
	index, term, stamp := m.Machine.Applied()
	defer func() {
		if broken, _ := recover().(string); !strings.Contains(broken, "upgrade this node") {
			t.Errorf("it says %q", broken)
		}
	}()
	m.Machine.Apply(index+1, term, stamp, [][]byte{command}, true)
}

func TestLevel_LaggingNodeCatchesUpFirst(t *testing.T) {
	l := NewLog(t, 2, AtLevel(format.BaseLevel))
	leader, behind := l.Members[0], l.Members[1]
	behind.Behind = true
	l.MemberLevel = format.KnownLevel
	must.Do(t, leader.RaiseLevel(t.Context()))
	if reached, _ := behind.Machine.Level(); reached != format.BaseLevel {
		t.Fatalf("it is at level %d already", reached)
	}
	if reached, err := behind.ReachedLevel(t.Context(), format.KnownLevel); err != nil || reached != format.KnownLevel {
		t.Errorf("level %d, %v", reached, err)
	}
}

func TestLevel_FollowerHasTheLevelThatItRaised(t *testing.T) {
	behind := NewLog(t, 2, AtLevel(format.BaseLevel)).Members[1]
	behind.Behind = true
	must.Do(t, behind.RaiseLevelTo(t.Context(), format.KnownLevel))
	if reached, _ := behind.Machine.Level(); reached != format.KnownLevel {
		t.Errorf("it is at level %d", reached)
	}
}

func TestLevel_FirstLoginWaitsBrieflyForBaseLevel(t *testing.T) {
	InBubble(t, 2, func(t *testing.T, l *Log) {
		l.Set(func() { l.MemberLevel = 0 })
		asNewCluster(l)
		began := time.Now()
		created := l.Members[1].Created(session.Create{Actor: Service(), UserID: "ada", Writable: []string{}})
		if waited := time.Since(began); waited > 100*time.Millisecond || created.Session.Writable == nil {
			t.Errorf("after %v: %+v", waited, created.Session)
		}
	}, AtLevel(format.LevelFirst), func(c *Config) { c.SweepInterval = time.Hour })
}

func TestLevel_FollowerWritesNothingBelowBaseLevel(t *testing.T) {
	InBubble(t, 2, func(t *testing.T, l *Log) {
		follower, before := l.Members[1], l.Counted()
		follower.Config.BaseLevel = 0
		follower.Reopen()
		_, err := follower.Create(t.Context(), session.Create{Actor: Service()})
		WantCode(t, err, session.CodeUpgradePending)
		_, err = follower.Sweep(t.Context())
		if WantCode(t, err, session.CodeUpgradePending); l.Counted() != before {
			t.Error("the old leader got a command that it may not know")
		}
	}, AtLevel(format.BaseLevel-1))
}
