package fsm

import (
	"bytes"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/scripts/harness/must"
	"github.com/holdfastdb/holdfast/session"
)

func TestValuesAreRestoredIntoARunningCluster(t *testing.T) {
	l := newValueLog(t)
	m := l.members[1]
	m.change(setOp("changed", "then", time.Hour), setOp("same", "then", 0), setOp("deleted", "then", 0), setOp("again", "then", 0),
		setOp("ended", "then", time.Hour),
		session.ValueOp{Kind: session.SetFields, Key: "hash", Fields: []session.ValueField{{Name: "a", Data: []byte("then")}}})
	archive := m.saved()
	l.advance(time.Minute)
	m.change(setOp("changed", "now", 0), session.ValueOp{Kind: session.DeleteValue, Key: "deleted"},
		session.ValueOp{Kind: session.DeleteValue, Key: "again"}, setOp("again", "now", 0),
		session.ValueOp{Kind: session.DeleteValue, Key: "ended", Final: true}, setOp("hash", "now", 0))
	if done := m.mustRestore(archive, ""); done.Restored != 2 || done.Unchanged != 1 || done.Dead != 3 {
		t.Errorf("%+v", done)
	}
	for key, want := range map[string]string{"changed": "then", "same": "then", "deleted": "", "again": "now", "ended": ""} {
		if v := m.value(key); string(v.Data) != want {
			t.Errorf("%s is %q, want %q", key, v.Data, want)
		}
	}
	if v := m.value("changed"); v.ExpiresAt != 0 {
		t.Errorf("the restore has changed the expiry: %+v", v)
	}
	if v := m.value("hash"); v.Kind != session.HashValue || string(v.Fields[0].Data) != "then" {
		t.Errorf("the hash is %+v", v)
	}
}

func TestValuesAreRestoredIntoANewCluster(t *testing.T) {
	var old, keys atomic.Pointer[[][]byte]
	from := newValueLog(t, clusterKeys(&old, 1)).members[0]
	from.change(setOp("lives", "then", time.Hour), setOp("expires", "then", time.Second), setOp("ended", "then", 0), setOp("stays", "then", 0))
	from.change(session.ValueOp{Kind: session.DeleteValue, Key: "ended", Final: true})
	archive := from.saved()
	for name, prepare := range map[string]func(*testing.T, *member){
		"without a blinding key": func(*testing.T, *member) {},
		"with another blinding key": func(t *testing.T, m *member) {
			must.Get(m.ensureBlinder(t.Context(), &session.BlindingKey{7}))(t)
		},
	} {
		t.Run(name, func(t *testing.T) {
			l := newValueLog(t, clusterKeys(&keys, 2))
			l.advance(time.Minute)
			m := l.members[0]
			prepare(t, m)
			_, err := m.restore(archive, "all")
			wantCode(t, err, session.CodeInvalidRequest)
			if !strings.Contains(err.Error(), "the suffix .old") {
				t.Errorf("the refusal says %v", err)
			}
			setKeys(&keys, 2, 1)
			if done := m.mustRestore(archive, "all"); done.Restored != 3 || done.Dead != 1 {
				t.Errorf("%+v", done)
			}
			setKeys(&keys, 2)
			for _, m := range l.members {
				m.reopen()
				for key, want := range map[string]string{"lives": "then", "stays": "then", "expires": "", "ended": ""} {
					if v := m.value(key); string(v.Data) != want {
						t.Errorf("%s is %q, want %q", key, v.Data, want)
					}
				}
			}
			m.change(setOp("ended", "late", 0))
			if v := m.value("ended"); v.Kind != session.NoValue {
				t.Errorf("the restore has forgotten a final deletion: %+v", v)
			}
			page, err := m.ScanValues(t.Context(), session.ScanValues{Namespace: "app", Strong: true})
			if err != nil || len(page.Keys) != 2 || page.Next != 0 {
				t.Errorf("the keys are %+v, %v", page, err)
			}
		})
	}
}

func TestSets_MembersAreHiddenAndSurviveARestoreUnderAnotherKey(t *testing.T) {
	var old, keys atomic.Pointer[[][]byte]
	from := newValueLog(t, clusterKeys(&old, 1)).members[0]
	members := func(kind session.ValueOpKind, names ...string) session.ValueOp {
		op := session.ValueOp{Kind: kind, Key: "user:1"}
		for _, name := range names {
			op.Fields = append(op.Fields, session.ValueField{Name: name})
		}
		return op
	}
	largest := strings.Repeat("x", session.MaxValueBytes-len("secret-id"))
	from.change(members(session.AddMembers, "secret-id", largest))
	if results := must.Get(from.ChangeValues(t.Context(), session.ChangeValues{Namespace: "app", Ops: []session.ValueOp{members(session.AddMembers, "y")}}))(t); results[0].Fault != session.ValueTooLarge {
		t.Errorf("a full set grows: %+v", results)
	}
	archive := from.saved()
	must.Get(format.ReadArchive(t.Context(), bytes.NewReader(archive), func(_, value []byte) error {
		if bytes.Contains(value, []byte("secret-id")) {
			t.Error("a member is stored in plaintext")
		}
		return nil
	}))(t)

	m := newValueLog(t, clusterKeys(&keys, 2)).members[0]
	must.Get(m.ensureBlinder(t.Context(), &session.BlindingKey{7}))(t)
	setKeys(&keys, 2, 1)
	m.mustRestore(archive, "all")
	m.change(members(session.RemoveMembers, largest))
	if v := m.value("user:1"); v.Kind != session.MembersValue || len(v.Fields) != 1 || v.Fields[0].Name != "secret-id" {
		t.Errorf("kind %d, with %d members", v.Kind, len(v.Fields))
	}
}
