package fsm

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/scripts/harness/must"
	"github.com/holdfastdb/holdfast/session"
)

func TestWhatIsDeadWritesNothing(t *testing.T) {
	l := newTestLog(t, 1)
	m := l.members[0]
	dead := m.login("alice", "").Token
	must.Get(m.Revoke(t.Context(), session.Revoke{Actor: holder(dead)}))(t)
	junk := session.Token{ID: session.ID{1, 2, 3}}
	before, barriers := l.counted(), l.barriers
	for _, token := range []session.Token{dead, junk} {
		m.mustDead(token)
		_, err := m.Patch(t.Context(), session.Patch{Actor: holder(token), Patch: []byte(`{}`)})
		wantCode(t, err, session.CodeSessionInvalid)
		_, err = m.Refresh(t.Context(), session.Refresh{Actor: holder(token)})
		wantCode(t, err, session.CodeSessionInvalid)
		_, err = m.Revoke(t.Context(), session.Revoke{Actor: holder(token)})
		wantCode(t, err, session.CodeSessionInvalid)
		_, err = m.RevokeUser(t.Context(), session.RevokeUser{Actor: holder(token)})
		wantCode(t, err, session.CodeSessionInvalid)
		_, err = m.Revoke(t.Context(), session.Revoke{Actor: holder(token), Idempotency: idem(1, 1)})
		wantCode(t, err, session.CodeSessionInvalid)
	}
	if n := l.counted() - before; n != 0 {
		t.Errorf("dead tokens have put %d commands into the log", n)
	}
	if n := l.barriers - barriers; n != 12 {
		t.Errorf("12 answers of no were confirmed by %d barriers", n)
	}
}

func TestALowDiskRefusesWhatGrowsAndLetsTheRestPass(t *testing.T) {
	low := false
	m := newValueLog(t, func(c *Config) { c.DiskLow = func() bool { return low } }).members[0]
	mine, other := m.login("alice", "").Token, m.login("alice", "").Token
	m.put("a", "1")
	archive, ctx := m.saved(), t.Context()
	low = true
	for _, c := range []struct {
		what string
		do   func() error
		want session.Code
	}{
		{"create", func() error { return errOf(m.Create(ctx, session.Create{Actor: service(), UserID: "bob"})) }, session.CodeDiskLow},
		{"patch", func() error { return errOf(m.Patch(ctx, session.Patch{Actor: holder(mine), Patch: []byte(`{"a":1}`)})) }, session.CodeDiskLow},
		{"patch of a user", func() error {
			return errOf(m.PatchUser(ctx, session.PatchUser{Actor: service(), UserID: "alice", Patch: []byte(`{"a":1}`)}))
		}, session.CodeDiskLow},
		{"restore", func() error { return errOf(m.restore(archive, "")) }, session.CodeDiskLow},
		{"put an item", func() error { return errOf(m.PutItem(ctx, putOf("a", "2", time.Hour))) }, session.CodeDiskLow},
		{"increment an item", func() error {
			return errOf(m.IncrementItem(ctx, session.IncrementItem{WriteItem: aboutItem("a"), By: 1, TTL: time.Hour}))
		}, session.CodeDiskLow},
		{"take an item", func() error { return errOf(m.TakeItem(ctx, aboutItem("a"))) }, ""},
		{"delete an item", func() error { return errOf(m.DeleteItem(ctx, aboutItem("a"))) }, ""},
		{"document", func() error { return errOf(m.PutDocument(ctx, session.PutDocument{Name: "a", Value: []byte("x")})) }, session.CodeDiskLow},
		{"a document that operators need", func() error {
			return errOf(m.PutDocument(ctx, session.PutDocument{Name: "a", Value: []byte("x"), WithLowDisk: true}))
		}, ""},
		{"audit entry", func() error { return m.Audit(ctx, session.AuditEntry{Action: "node.drain", Target: "n1"}) }, ""},
		{"refresh", func() error { return errOf(m.Refresh(ctx, session.Refresh{Actor: holder(mine)})) }, ""},
		{"revoke", func() error { return errOf(m.Revoke(ctx, session.Revoke{Actor: holder(mine), Target: other.ID})) }, ""},
		{"log out everywhere", func() error { return errOf(m.RevokeUser(ctx, session.RevokeUser{Actor: holder(mine)})) }, ""},
	} {
		if err := c.do(); session.CodeOf(err) != c.want {
			t.Errorf("%s: %v", c.what, err)
		}
	}
	m.mustDead(mine)
}

// errOf returns the error of a call in whose result a test is not interested.
func errOf[T any](_ T, err error) error { return err }

func TestWhatTheMachineCannotReadStopsTheNode(t *testing.T) {
	good := format.EncodeCommand(format.Envelope{Type: format.CmdTick}, nil)
	flipped := append([]byte(nil), good...)
	flipped[len(flipped)-1] ^= 1
	newer := format.EncodeCommand(format.Envelope{Type: 99}, nil)
	for name, c := range map[string]struct {
		command []byte
		says    string
	}{
		"a flipped bit":         {flipped, "checksum"},
		"nothing":               {nil, "checksum"},
		"an unknown command":    {newer, "upgrade this node"},
		"a command and no body": {format.EncodeCommand(format.Envelope{Type: format.CmdPatch, Actor: &session.Actor{Service: true}}, nil), "body of command 3"},
		"an unknown field":      {format.EncodeCommand(format.Envelope{Type: format.CmdRevoke, Actor: &session.Actor{Service: true}, Body: []byte{0xa1, 9, 1}}, nil), "body of command 7"},
	} {
		t.Run(name, func(t *testing.T) {
			m := newTestMember(t)
			mustPanic(t, c.says, func() { m.machine.Apply(2, 1, int64(midnight), [][]byte{c.command}, true) })
		})
	}
}

func TestAnUnknownCommandThatMayBeIgnoredIsPassedOver(t *testing.T) {
	l := newTestLog(t, 2)
	p := l.entry(format.EncodeCommand(format.Envelope{Type: 99, Ignorable: true}, nil))[0]
	if p.Code != format.CodeIgnored || session.CodeOf(p.Err()) != session.CodeInternal {
		t.Errorf("got %+v", p)
	}
}

func mustPanic(t *testing.T, says string, f func()) {
	t.Helper()
	defer func() {
		if r := recover(); r == nil || !strings.Contains(fmt.Sprint(r), says) {
			t.Errorf("panicked with %v, want %q", r, says)
		}
	}()
	f()
}
