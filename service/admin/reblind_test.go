package admin_test

import (
	"bytes"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

func TestRestore_ValuesIntoRunningCluster(t *testing.T) {
	l := NewValueLog(t)
	m := l.Members[1]
	m.Change(SetOp("changed", "then", time.Hour), SetOp("same", "then", 0), SetOp("deleted", "then", 0), SetOp("again", "then", 0),
		SetOp("ended", "then", time.Hour),
		session.ValueOp{Kind: session.SetFields, Key: "hash", Fields: []session.ValueField{{Name: "a", Data: []byte("then")}}})
	archive := m.Saved()
	l.Advance(time.Minute)
	m.Change(SetOp("changed", "now", 0), session.ValueOp{Kind: session.DeleteValue, Key: "deleted"},
		session.ValueOp{Kind: session.DeleteValue, Key: "again"}, SetOp("again", "now", 0),
		session.ValueOp{Kind: session.DeleteValue, Key: "ended", Final: true}, SetOp("hash", "now", 0))
	if done := m.MustRestore(archive, ""); done.Dead != 6 || done.Unowned != 6 || string(m.Value("changed").Data) != "now" {
		t.Errorf("without revert: %+v", done)
	}
	if done := m.MustRestore(archive, "revert"); done.Restored != 2 || done.Unchanged != 1 || done.Dead != 3 || done.Unowned != 0 {
		t.Errorf("%+v", done)
	}
	for key, want := range map[string]string{"changed": "then", "same": "then", "deleted": "", "again": "now", "ended": ""} {
		if v := m.Value(key); string(v.Data) != want {
			t.Errorf("%s is %q, want %q", key, v.Data, want)
		}
	}
	if v := m.Value("changed"); v.ExpiresAt != 0 {
		t.Errorf("the restore has changed the expiry: %+v", v)
	}
	if v := m.Value("hash"); v.Kind != session.HashValue || string(v.Fields[0].Data) != "then" {
		t.Errorf("the hash is %+v", v)
	}
}

// A node of another release may continue the restore, and skips chunks by their numbers.
func TestRestore_OmittedValuesKeepTheChunks(t *testing.T) {
	m := NewValueLog(t).Members[0]
	for _, key := range []string{"a", "b", "c", "d", "e"} {
		m.Change(SetOp(key, strings.Repeat("x", 60<<10), 0))
	}
	archive := m.Saved()
	chunks := func(keep string) uint64 {
		m.MustRestore(archive, keep)
		raw, _, _, err := must.Get(m.Core().Read(t.Context(), session.Consistency{Strong: true}))(t).Get(format.MetaRestoreKey)
		must.Do(t, err)
		return must.Get(format.DecodeRestore(raw))(t).Low
	}
	if without, with := chunks(""), chunks("revert"); without != with || with < 5 {
		t.Errorf("%d chunks without the values, and %d with them", without, with)
	}
}

func TestRestore_ValuesIntoNewCluster(t *testing.T) {
	var old, keys atomic.Pointer[[][]byte]
	from := NewValueLog(t, ClusterKeys(&old, 1)).Members[0]
	from.Change(SetOp("lives", "then", time.Hour), SetOp("expires", "then", time.Second), SetOp("ended", "then", 0), SetOp("stays", "then", 0))
	from.Change(session.ValueOp{Kind: session.DeleteValue, Key: "ended", Final: true})
	archive := from.Saved()
	for name, prepare := range map[string]func(*testing.T, *Member){
		"without a blinding key": func(*testing.T, *Member) {},
		"with another blinding key": func(t *testing.T, m *Member) {
			must.Get(m.EnsureBlinder(t.Context(), &session.BlindingKey{7}))(t)
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := NewValueLog(t, ClusterKeys(&keys, 2))
			l.Advance(time.Minute)
			m := l.Members[0]
			prepare(t, m)
			_, err := m.RestoreFrom(archive, "all")
			WantCode(t, err, session.CodeInvalidRequest)
			if !strings.Contains(err.Error(), "the suffix .old") {
				t.Errorf("the refusal says %v", err)
			}
			SetKeys(&keys, 2, 1)
			if done := m.MustRestore(archive, "all"); done.Restored != 3 || done.Dead != 1 {
				t.Errorf("%+v", done)
			}
			SetKeys(&keys, 2)
			for _, m := range l.Members {
				m.Reopen()
				for key, want := range map[string]string{"lives": "then", "stays": "then", "expires": "", "ended": ""} {
					if v := m.Value(key); string(v.Data) != want {
						t.Errorf("%s is %q, want %q", key, v.Data, want)
					}
				}
			}
			m.Change(SetOp("ended", "late", 0))
			if v := m.Value("ended"); v.Kind != session.NoValue {
				t.Errorf("the restore has forgotten a final deletion: %+v", v)
			}
			page, err := m.ScanValues(t.Context(), session.ScanValues{Namespace: "app", Strong: true})
			if err != nil || len(page.Keys) != 2 || page.Next != 0 {
				t.Errorf("the keys are %+v, %v", page, err)
			}
		})
	}
}

// An operator who has lost the cluster key flushes all values, to make a backup that needs no key.
func TestRestore_FinalDeletesAloneNeedNoKey(t *testing.T) {
	var old, keys atomic.Pointer[[][]byte]
	from := NewValueLog(t, ClusterKeys(&old, 1)).Members[0]
	from.Change(SetOp("lives", "then", 0), SetOp("ended", "then", 0))
	from.Change(session.ValueOp{Kind: session.DeleteValue, Key: "ended", Final: true})
	must.Do(t, from.FlushValues(t.Context(), "app"))
	m := NewValueLog(t, ClusterKeys(&keys, 2)).Members[0]
	m.MustRestore(from.Saved(), "all")
	if n := m.Meta().Items; n != 0 {
		t.Errorf("%d items were restored, whose keys this cluster can't read", n)
	}
}

func TestSets_MembersAreHiddenAndSurviveARestoreUnderAnotherKey(t *testing.T) {
	var old, keys atomic.Pointer[[][]byte]
	from := NewValueLog(t, ClusterKeys(&old, 1)).Members[0]
	members := func(kind session.ValueOpKind, names ...string) session.ValueOp {
		op := session.ValueOp{Kind: kind, Key: "user:1"}
		for _, name := range names {
			op.Fields = append(op.Fields, session.ValueField{Name: name})
		}
		return op
	}
	largest := strings.Repeat("x", session.MaxValueBytes-len("secret-id"))
	from.Change(members(session.AddMembers, "secret-id", largest))
	if results := must.Get(from.ChangeValues(t.Context(), session.ChangeValues{Namespace: "app", Ops: []session.ValueOp{members(session.AddMembers, "y")}}))(t); results[0].Fault != session.ValueTooLarge {
		t.Errorf("a full set grows: %+v", results)
	}
	archive := from.Saved()
	must.Get(format.ReadArchive(t.Context(), bytes.NewReader(archive), func(_, value []byte) error {
		if bytes.Contains(value, []byte("secret-id")) {
			t.Error("a member is stored in plaintext")
		}
		return nil
	}))(t)

	m := NewValueLog(t, ClusterKeys(&keys, 2)).Members[0]
	must.Get(m.EnsureBlinder(t.Context(), &session.BlindingKey{7}))(t)
	SetKeys(&keys, 2, 1)
	m.MustRestore(archive, "all")
	m.Change(members(session.RemoveMembers, largest))
	if v := m.Value("user:1"); v.Kind != session.MembersValue || len(v.Fields) != 1 || v.Fields[0].Name != "secret-id" {
		t.Errorf("kind %d, with %d members", v.Kind, len(v.Fields))
	}
}
