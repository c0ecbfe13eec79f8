package service_test

import (
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

func TestPropose_InvalidTokenWritesNothing(t *testing.T) {
	l := NewLog(t, 1)
	m := l.Members[0]
	dead := m.Login("alice", "").Token
	must.Get(m.Revoke(t.Context(), session.Revoke{Actor: Holder(dead)}))(t)
	junk := session.Token{ID: session.ID{1, 2, 3}}
	before, barriers := l.Counted(), l.Barriers
	for _, token := range []session.Token{dead, junk} {
		m.MustDead(token)
		_, err := m.Patch(t.Context(), session.Patch{Actor: Holder(token), Patch: []byte(`{}`)})
		WantCode(t, err, session.CodeSessionInvalid)
		_, err = m.Refresh(t.Context(), session.Refresh{Actor: Holder(token)})
		WantCode(t, err, session.CodeSessionInvalid)
		_, err = m.Revoke(t.Context(), session.Revoke{Actor: Holder(token)})
		WantCode(t, err, session.CodeSessionInvalid)
		_, err = m.RevokeUser(t.Context(), session.RevokeUser{Actor: Holder(token)})
		WantCode(t, err, session.CodeSessionInvalid)
		_, err = m.Revoke(t.Context(), session.Revoke{Actor: Holder(token), Idempotency: Idem(1, 1)})
		WantCode(t, err, session.CodeSessionInvalid)
	}
	if n := l.Counted() - before; n != 0 {
		t.Errorf("dead tokens have put %d commands into the log", n)
	}
	if n := l.Barriers - barriers; n != 12 {
		t.Errorf("12 answers of no were confirmed by %d barriers", n)
	}
}

func TestPropose_LowDiskRejectsOnlyGrowth(t *testing.T) {
	low := false
	m := NewValueLog(t, func(c *Config) { c.DiskLow = func() bool { return low } }).Members[0]
	mine, other := m.Login("alice", "").Token, m.Login("alice", "").Token
	m.Put("a", "1")
	archive, ctx := m.Saved(), t.Context()
	low = true
	for _, c := range []struct {
		what string
		do   func() error
		want session.Code
	}{
		{"create", func() error { return errOf(m.Create(ctx, session.Create{Actor: Service(), UserID: "bob"})) }, session.CodeDiskLow},
		{"patch", func() error { return errOf(m.Patch(ctx, session.Patch{Actor: Holder(mine), Patch: []byte(`{"a":1}`)})) }, session.CodeDiskLow},
		{"patch of a user", func() error {
			return errOf(m.PatchUser(ctx, session.PatchUser{Actor: Service(), UserID: "alice", Patch: []byte(`{"a":1}`)}))
		}, session.CodeDiskLow},
		{"restore", func() error { return errOf(m.RestoreFrom(archive, "")) }, session.CodeDiskLow},
		{"put an item", func() error { return errOf(m.PutItem(ctx, PutOf("a", "2", time.Hour))) }, session.CodeDiskLow},
		{"increment an item", func() error {
			return errOf(m.IncrementItem(ctx, session.IncrementItem{WriteItem: AboutItem("a"), By: 1, TTL: time.Hour}))
		}, session.CodeDiskLow},
		{"take an item", func() error { return errOf(m.TakeItem(ctx, AboutItem("a"))) }, ""},
		{"delete an item", func() error { return errOf(m.DeleteItem(ctx, AboutItem("a"))) }, ""},
		{"document", func() error { return errOf(m.PutDocument(ctx, session.PutDocument{Name: "a", Value: []byte("x")})) }, session.CodeDiskLow},
		{"a document that operators need", func() error {
			return errOf(m.PutDocument(ctx, session.PutDocument{Name: "a", Value: []byte("x"), WithLowDisk: true}))
		}, ""},
		{"audit entry", func() error { return m.Audit(ctx, session.AuditEntry{Action: "node.drain", Target: "n1"}) }, ""},
		{"refresh", func() error { return errOf(m.Refresh(ctx, session.Refresh{Actor: Holder(mine)})) }, ""},
		{"revoke", func() error { return errOf(m.Revoke(ctx, session.Revoke{Actor: Holder(mine), Target: other.ID})) }, ""},
		{"log out everywhere", func() error { return errOf(m.RevokeUser(ctx, session.RevokeUser{Actor: Holder(mine)})) }, ""},
	} {
		if err := c.do(); session.CodeOf(err) != c.want {
			t.Errorf("%s: %v", c.what, err)
		}
	}
	m.MustDead(mine)
}

// errOf returns the error of a call in whose result a test is not interested.
func errOf[T any](_ T, err error) error { return err }

func TestMachine_PanicsOnUnreadableCommand(t *testing.T) {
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
			m := NewMember(t)
			MustPanic(t, c.says, func() { m.Machine.Apply(3, 1, int64(Midnight), [][]byte{c.command}, true) })
		})
	}
}

func TestMachine_SkipsUnknownIgnorableCommand(t *testing.T) {
	l := NewLog(t, 2)
	p := l.Entry(format.EncodeCommand(format.Envelope{Type: 99, Ignorable: true}, nil))[0]
	if p.Code != format.CodeIgnored || session.CodeOf(p.Err()) != session.CodeInternal {
		t.Errorf("got %+v", p)
	}
}

// Every machine panics on a command that it can't decode, so no gap in the API's validation may let one into the log.
func TestPropose_RejectsUndecodableCommand(t *testing.T) {
	for name, send := range map[string]func(*Member) (any, error){
		"text in a list": func(m *Member) (any, error) {
			return m.Create(t.Context(), session.Create{Actor: Service(), UserID: "ada", Carry: []string{"\xff"}})
		},
		"text in the actor": func(m *Member) (any, error) {
			return m.RevokeUser(t.Context(), session.RevokeUser{Actor: LoginOf("\xff", Midnight)})
		},
		"nested text": func(m *Member) (any, error) {
			put := PutOf("k", "v", session.MaxTTL)
			put.Login = &session.ItemLogin{UserID: "ada", Profile: &session.Profile{Name: "\xff"}}
			return m.PutItem(t.Context(), put)
		},
		"long list": func(m *Member) (any, error) {
			key := CreateKey(1, "web", "redis")
			key.Key.Namespaces = make([]string, format.MaxElements+1)
			return m.CreateKey(t.Context(), key)
		},
		"number out of range": func(m *Member) (any, error) {
			return m.Core().Propose(t.Context(), format.Envelope{Type: format.CmdCreate}, &format.CreateBody{Remember: session.RememberNo + 1})
		},
		"short ID in the background": func(m *Member) (any, error) {
			return m.Core().Background().Propose(t.Context(), format.CmdAudit, &format.AuditBody{SessionID: []byte{1}})
		},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := send(NewLog(t, 1).Members[0])
			WantCode(t, err, session.CodeInvalidRequest)
		})
	}
}
