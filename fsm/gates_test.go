package fsm_test

import (
	"context"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	. "github.com/holdfastdb/holdfast/fsm/fsmtest"
	"github.com/holdfastdb/holdfast/session"
)

// gated returns a request for each command that some feature level doesn't allow yet.
func gated(ctx context.Context, m *Member) map[format.CommandType]func() error {
	token, archive := m.Login("alice", "").Token, m.Saved()
	item, values := AboutItem("a"), session.ChangeValues{Namespace: "app", Ops: []session.ValueOp{SetOp("a", "", 0)}}
	tokens := session.SetTokens{Actor: BackendOf(token), Tokens: session.ProviderTokens{Access: "a"}}
	return map[format.CommandType]func() error{
		format.CmdRestore:   func() error { return errOf(m.RestoreFrom(archive, "")) },
		format.CmdPutItem:   func() error { return errOf(m.PutItem(ctx, PutOf("a", "b", time.Hour))) },
		format.CmdTouchItem: func() error { return errOf(m.TouchItem(ctx, session.TouchItem{WriteItem: item, TTL: time.Hour})) },
		format.CmdTakeItem:  func() error { return errOf(m.TakeItem(ctx, item)) },
		format.CmdIncrementItem: func() error {
			return errOf(m.IncrementItem(ctx, session.IncrementItem{WriteItem: item, By: 1, TTL: time.Hour}))
		},
		format.CmdDeleteItem: func() error { return errOf(m.DeleteItem(ctx, item)) },
		format.CmdDeleteItems: func() error {
			return errOf(m.DeleteItems(ctx, session.DeleteItems{Actor: Service(), Namespace: "sess", Owner: "alice"}))
		},
		format.CmdChangeValues: func() error { return errOf(m.ChangeValues(ctx, values)) },
		format.CmdFlushValues:  func() error { return m.FlushValues(ctx, "app") },
		format.CmdStepUp:       func() error { return errOf(m.StepUp(ctx, renewal(token, "alice", "aal2", m.Log.Clock()))) },
		format.CmdPutDocument:  func() error { return errOf(m.PutDocument(ctx, session.PutDocument{Name: "a", Value: []byte("b")})) },
		format.CmdAudit:        func() error { return m.Audit(ctx, session.AuditEntry{Action: "key.create"}) },
		format.CmdRejection:    func() error { return m.RecordRejection(ctx, session.Rejection{UserID: "alice", Reason: "limit"}) },
		format.CmdCreateKey:    func() error { return errOf(m.CreateKey(ctx, CreateKey(1, "web", "service"))) },
		format.CmdRevokeKey:    func() error { return errOf(m.RevokeKey(ctx, session.RevokeKey{Hash: KeyHash(1)})) },
		format.CmdNoteKeys:     func() error { return m.NoteKeys(ctx, session.NoteKeys{Used: []session.KeyHash{KeyHash(1)}}) },
		format.CmdRevokeAll:    func() error { return errOf(m.RevokeAll(ctx, session.RevokeAll{})) },
		format.CmdEraseEvents:  func() error { return errOf(m.EraseUser(ctx, session.EraseUser{UserID: "bob"})) },
		format.CmdSetTokens:    func() error { return errOf(m.SetTokens(ctx, tokens)) },
		format.CmdRemember:     func() error { return m.Remember(ctx, Idem(1, 1), []byte("a")) },
		format.CmdErase:        func() error { return errOf(m.EraseUser(ctx, session.EraseUser{UserID: "bob", TenantID: "acme"})) },
		format.CmdLinkItem:     func() error { return errOf(m.LinkItem(ctx, item, session.ItemLogin{})) },
	}
}

// gatedElsewhere says why no request can cause these commands too early.
var gatedElsewhere = map[format.CommandType]string{
	format.CmdLevel:         "the leader proposes it only when all members know the level",
	format.CmdRestoring:     "it follows CmdRestore",
	format.CmdRestored:      "it follows CmdRestore",
	format.CmdReserve:       "only the second version of CmdPatchUser asks for it",
	format.CmdBlinding:      "it's part of a request for CmdChangeValues or CmdSetTokens",
	format.CmdRefreshTokens: "it needs tokens from CmdSetTokens",
	format.CmdConfirm:       "it needs a session with a confirmation, which only its level can create",
}

// A member of an older release panics at a command that it doesn't know.
func TestLevel_GatesNewCommands(t *testing.T) {
	for what := format.CmdTick; what.Versions() > 0; what++ {
		level := what.Level(format.FirstVersion)
		if level == format.LevelFirst || gatedElsewhere[what] != "" {
			continue
		}
		InBubble(t, 1, func(t *testing.T, l *Log) {
			request := gated(t.Context(), l.Members[0])[what]
			if request == nil {
				t.Fatalf("command %d has no case: call RequireCommand before you propose it, and add a request to gated", what)
			}
			Pass(0) // the sweeper may be in the middle of a tick, and would raise the level a second time
			before := l.RaisedTo(level - 1).Counted()
			isOptional := what == format.CmdRejection || what == format.CmdRemember
			if err := request(); session.CodeOf(err) != session.CodeUpgradePending && !(isOptional && err == nil) || l.Counted() != before {
				t.Errorf("command %d at level %d: %v, after %d commands", what, level-1, err, l.Counted()-before)
			}
		})
	}
}

func TestLevel_GatesNewFields(t *testing.T) {
	InBubble(t, 1, func(t *testing.T, l *Log) {
		m := l.Members[0]
		staff := BackendOf(m.Login("alice", "").Token)
		Pass(0) // as above
		before := l.RaisedTo(format.LevelItems).Counted()
		_, err := m.Impersonate(t.Context(), session.Impersonate{Actor: staff, UserID: "bob", Reason: "ticket 1"})
		if session.CodeOf(err) != session.CodeUpgradePending || l.Counted() != before {
			t.Errorf("an impersonation: %v, after %d commands", err, l.Counted()-before)
		}
		made := m.Created(session.Create{Actor: Service(), UserID: "alice", Auth: session.Auth{Level: "aal2"}})
		if made.Session.Auth.Level != "" {
			t.Error("a command that old members cannot read was proposed")
		}
	})
}
