package admin_test

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

func TestRevokeKey_IsFinal(t *testing.T) {
	l := NewLog(t, 2)
	n1, n2 := l.Members[0], l.Members[1]
	if n1.StoredKeys().Decisions() != 0 {
		t.Error("a new cluster decides about keys")
	}
	shop := CreateKey(1, "shop", "service")
	shop.Key.TenantID, shop.Key.Namespaces = "acme", []string{"carts"}
	other := shop
	other.Key.TenantID = ""
	forced := session.RevokeKey{Hash: KeyHash(3), Force: true}
	for _, step := range []struct {
		name  string
		run   func() (session.Outcome, error)
		code  session.Code
		count int
	}{
		{"create", func() (session.Outcome, error) { return n1.CreateKey(t.Context(), shop) }, "", 1},
		{"create again", func() (session.Outcome, error) { return n2.CreateKey(t.Context(), shop) }, "", 0},
		{"create with other rights", func() (session.Outcome, error) { return n1.CreateKey(t.Context(), other) }, session.CodeChangeRefused, 0},
		{"create another with the name", func() (session.Outcome, error) { return n1.CreateKey(t.Context(), CreateKey(2, "shop", "service")) }, session.CodeChangeRefused, 0},
		{"revoke", func() (session.Outcome, error) {
			return n1.RevokeKey(t.Context(), session.RevokeKey{Hash: shop.Hash})
		}, "", 1},
		{"revoke again", func() (session.Outcome, error) {
			return n2.RevokeKey(t.Context(), session.RevokeKey{Hash: shop.Hash})
		}, "", 0},
		{"create the revoked one", func() (session.Outcome, error) { return n1.CreateKey(t.Context(), shop) }, session.CodeChangeRefused, 0},
		{"use the name again", func() (session.Outcome, error) { return n1.CreateKey(t.Context(), CreateKey(2, "shop", "service")) }, "", 1},
		{"revoke one that only a file has", func() (session.Outcome, error) { return n1.RevokeKey(t.Context(), forced) }, "", 1},
		{"create the one that a file had", func() (session.Outcome, error) { return n1.CreateKey(t.Context(), CreateKey(3, "x", "service")) }, session.CodeChangeRefused, 0},
	} {
		outcome, err := step.run()
		if session.CodeOf(err) != step.code || outcome.Count != step.count {
			t.Errorf("%s: %+v, %v", step.name, outcome, err)
		}
	}
	l.Check()
	n2.Flush()
	n2.Crash()
	l.Check()
	want := map[session.KeyHash]bool{KeyHash(1): false, KeyHash(2): true, KeyHash(3): false}
	for _, m := range l.Members {
		got := make(map[session.KeyHash]bool)
		for hash, k := range m.Machine.StoredKeys().ByHash {
			got[hash] = k.Valid()
		}
		if diff := cmp.Diff(want, got); diff != "" || m.Machine.StoredKeys().Decisions() != 4 {
			t.Error(diff)
		}
	}
}

func TestRevokeKey_LastOperatorNeedsForce(t *testing.T) {
	for name, c := range map[string]struct {
		created []session.CreateKey
		revoked []session.KeyHash
		revoke  session.RevokeKey
		code    session.Code
	}{
		"the only one":            {[]session.CreateKey{CreateKey(1, "a", "operator"), CreateKey(2, "b", "service")}, nil, session.RevokeKey{Hash: KeyHash(1)}, session.CodeChangeRefused},
		"by force":                {[]session.CreateKey{CreateKey(1, "a", "operator")}, nil, session.RevokeKey{Hash: KeyHash(1), Force: true}, ""},
		"one of two":              {[]session.CreateKey{CreateKey(1, "a", "operator"), CreateKey(2, "b", "operator")}, nil, session.RevokeKey{Hash: KeyHash(1)}, ""},
		"beside one in a file":    {[]session.CreateKey{CreateKey(1, "a", "operator")}, nil, session.RevokeKey{Hash: KeyHash(1), Operators: []session.KeyHash{KeyHash(5)}}, ""},
		"beside a revoked one":    {[]session.CreateKey{CreateKey(1, "a", "operator")}, []session.KeyHash{KeyHash(5)}, session.RevokeKey{Hash: KeyHash(1), Operators: []session.KeyHash{KeyHash(1), KeyHash(5)}}, session.CodeChangeRefused},
		"the only one, in a file": {nil, nil, session.RevokeKey{Hash: KeyHash(5), Name: "x", Role: "operator", Operators: []session.KeyHash{KeyHash(5)}}, session.CodeChangeRefused},
		"a service key in a file": {nil, nil, session.RevokeKey{Hash: KeyHash(5), Name: "x", Role: "service"}, ""},
		"its role is not the one that the request names": {[]session.CreateKey{CreateKey(1, "a", "operator")}, nil, session.RevokeKey{Hash: KeyHash(1), Role: "service"}, session.CodeChangeRefused},
	} {
		m := NewLog(t, 1).Members[0]
		for _, k := range c.created {
			must.Get(m.CreateKey(t.Context(), k))(t)
		}
		for _, hash := range c.revoked {
			must.Get(m.RevokeKey(t.Context(), session.RevokeKey{Hash: hash, Force: true}))(t)
		}
		if _, err := m.RevokeKey(t.Context(), c.revoke); session.CodeOf(err) != c.code {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestKeys_AllCanBeRevokedAtTheLimit(t *testing.T) {
	l := NewLog(t, 1, func(c *Config) { c.DiskLow = func() bool { return true } })
	m := l.Members[0]
	var creates, revokes [][]byte
	for i := range session.MaxStoredKeys {
		creates = append(creates, format.EncodeCommand(format.Envelope{Type: format.CmdCreateKey},
			&format.CreateKeyBody{Hash: KeyHash(i), Key: session.StoredKey{Name: fmt.Sprint(i), Role: "service"}}))
		revokes = append(revokes, format.EncodeCommand(format.Envelope{Type: format.CmdRevokeKey}, &format.RevokeKeyBody{Hash: KeyHash(i)}))
	}
	for _, p := range l.Entry(creates...) {
		WantCode(t, p.Err(), "")
	}
	_, err := m.CreateKey(t.Context(), CreateKey(-1, "one too many", "service"))
	WantCode(t, err, session.CodeChangeRefused)
	_, err = m.RevokeKey(t.Context(), session.RevokeKey{Hash: KeyHash(-2)}) // only a file has it
	WantCode(t, err, "")
	l.Entry(revokes...)
	must.Get(m.CreateKey(t.Context(), CreateKey(-1, "there is room", "service")))(t)
}

func TestNoteKeys_KeepsLastUse(t *testing.T) {
	l := NewLog(t, 1)
	m := l.Members[0]
	must.Get(m.CreateKey(t.Context(), CreateKey(1, "shop", "service")))(t)
	must.Get(m.RevokeKey(t.Context(), session.RevokeKey{Hash: KeyHash(2)}))(t)
	note := func(at session.Time, hashes ...session.KeyHash) {
		WantCode(t, m.NoteKeys(t.Context(), session.NoteKeys{Used: hashes, At: at}), "")
	}
	first := Midnight.Add(time.Hour)
	note(first, KeyHash(1), KeyHash(2), KeyHash(3))
	note(Midnight, KeyHash(1)) // another node reports late
	want := map[session.KeyHash]session.Time{KeyHash(1): first, KeyHash(2): 0, KeyHash(3): first}
	check := func() {
		t.Helper()
		got := make(map[session.KeyHash]session.Time)
		for hash, k := range m.StoredKeys().ByHash {
			got[hash] = k.LastUsed
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Error(diff)
		}
	}
	check()
	l.Advance(session.KeyUseKept + 2*time.Hour)
	note(first.Add(time.Hour), KeyHash(4))
	delete(want, KeyHash(3)) // a key that nobody has used for so long is forgotten, unless the cluster has or rejects it
	want[KeyHash(4)] = first.Add(time.Hour)
	check()
	WantCode(t, m.NoteKeys(t.Context(), session.NoteKeys{Informed: []string{"n1", "n2"}}), "")
	if got := m.StoredKeys().Informed; !slices.Equal(got, []string{"n1", "n2"}) {
		t.Error(got)
	}
}

func TestNoteKeys_AcceptsAnyNumber(t *testing.T) {
	m := NewLog(t, 1).Members[0]
	var used []session.KeyHash
	for i := range format.MaxElements + 2 {
		used = append(used, KeyHash(i))
	}
	for _, hash := range used[format.MaxElements:] { // the cluster has these keys, so the limit for others does not count
		must.Get(m.CreateKey(t.Context(), session.CreateKey{Hash: hash, Key: session.StoredKey{Name: string(hash[:8]), Role: "service"}}))(t)
	}
	WantCode(t, m.NoteKeys(t.Context(), session.NoteKeys{Used: used, At: Midnight}), "")
	for _, hash := range used {
		if m.StoredKeys().ByHash[hash].LastUsed != Midnight {
			t.Fatalf("the use of %s is missing", hash[:8])
		}
	}
}

func TestKeys_ArriveWithSnapshot(t *testing.T) {
	l := NewLog(t, 1)
	must.Get(l.Members[0].RevokeKey(t.Context(), session.RevokeKey{Hash: KeyHash(1)}))(t)
	l.Members[0].Flush()
	var snapshot bytes.Buffer
	if _, _, _, _, err := l.Members[0].Machine.Export(&snapshot); err != nil {
		t.Fatal(err)
	}
	m := NewTestMachine(t)
	must.Do(t, m.Import(&snapshot))
	if k := m.StoredKeys().ByHash[KeyHash(1)]; k.Revoked == 0 {
		t.Error("the member accepts a revoked key")
	}
}

func TestKeys_RoleBackupWaitsForItsLevel(t *testing.T) {
	for level, want := range map[uint16]session.Code{format.LevelKeyBackups - 1: session.CodeUpgradePending, format.LevelKeyBackups: ""} {
		InBubble(t, 1, func(t *testing.T, l *Log) {
			_, err := l.Members[0].CreateKey(t.Context(), CreateKey(1, "job", session.RoleBackup))
			WantCode(t, err, want)
		}, AtLevel(level))
	}
}
