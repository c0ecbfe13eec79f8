package servicetest

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/session"
)

// Saved returns an archive of the current state.
func (m *Member) Saved() []byte {
	m.Log.T.Helper()
	var archive bytes.Buffer
	must.Get(m.Save(context.Background(), &archive))(m.Log.T)
	return archive.Bytes()
}

// ContentsOf checks an archive, and returns its summary.
func ContentsOf(t Tester, archive []byte) format.Contents {
	t.Helper()
	c := must.Get(format.ReadArchive(context.Background(), bytes.NewReader(archive), nil))(t)
	return c
}

// EraseUser erases a list of one user.
func (m *Member) EraseUser(ctx context.Context, c session.EraseUser) (session.Erased, error) {
	got, err := m.EraseUsers(ctx, []session.EraseUser{c})
	if err != nil {
		return session.Erased{}, err
	}
	return got[0], nil
}

// Erase erases a user, which must succeed.
func (m *Member) Erase(t *testing.T, c session.EraseUser) session.Erased {
	t.Helper()
	got := must.Get(m.EraseUser(t.Context(), c))(t)
	CheckMachine(t, m.Machine)
	return got
}

// Stores reports whether the table has a text.
func (m *Member) Stores(t *testing.T, text string) (found bool) {
	must.Do(t, m.Machine.View(func(v *fsm.View) error {
		return v.Scan([]byte{0}, nil, func(key, value []byte) bool {
			found = strings.Contains(string(key)+string(value), text)
			return !found
		})
	}))
	return found
}

// TakeOwned stores an item of an owner, and takes it.
func (m *Member) TakeOwned(t *testing.T, namespace, owner string) {
	must.Get(m.TakeItem(t.Context(), session.WriteItem{Actor: Service(), Name: m.PutOwned(t, namespace, "taken", owner)}))(t)
}

// Erasures returns a log in which events leave the middle and both ends of a history, with right, missing, and outdated links.
func Erasures(n int) []Entry {
	entries := []Entry{{Stamp: Midnight}}
	add := func(what format.CommandType, version uint8, body format.CommandBody) (index uint64) {
		actor := From(Service(), "192.0.2.1", "browser")
		command := format.EncodeCommand(format.Envelope{Type: what, Version: version, Actor: &actor}, body)
		entries = append(entries, Entry{Stamp: Midnight.Add(time.Duration(len(entries)) * time.Second), Commands: [][]byte{command}})
		return uint64(len(entries))
	}
	add(format.CmdLevel, 1, &format.LevelBody{Level: format.LevelRetention})
	for round := 0; len(entries) < n; round++ {
		var events [3]session.EventID
		var sessions [][]byte
		for i := range events {
			id := session.ID{1, byte(round), byte(i)}
			events[i].Index = add(format.CmdCreate, 3, &format.CreateBody{ID: id, UserID: "alice", Data: []byte("{}"), IdleMillis: 3000 << i, AbsMillis: 60_000})
			sessions = append(sessions, format.SessionKey(id))
		}
		add(format.CmdPutItem, 1, &format.ItemBody{Namespace: "carts", Key: "k", Owner: "alice", TTLMillis: 60_000})
		add(format.CmdTakeItem, 2, &format.ItemBody{Namespace: "carts", Key: "k"})
		taken := format.TakenKey(uint64(entries[len(entries)-1].Stamp) * 1000)
		next := [...]session.EventID{events[2], {}, {Index: 1}}[round%3]
		add(format.CmdErase, 1, &format.EraseBody{Events: [][]byte{format.EventLink(events[round%2], next), format.EventLink(events[2], session.EventID{})}})
		add(format.CmdErase, 1, &format.EraseBody{Sessions: sessions, Taken: [][]byte{taken}, Devices: [][]byte{format.EventKey(events[0])}})
	}
	return entries
}

// MustRevokeAll ends the selected sessions, which must succeed.
func (m *Member) MustRevokeAll(t *testing.T, of session.Selection) session.RevokedAll {
	t.Helper()
	return must.Get(m.RevokeAll(t.Context(), session.RevokeAll{Selection: of}))(t)
}

// CreateIn creates a session in a tenant.
func (m *Member) CreateIn(tenant, user string) session.Token {
	m.Log.Advance(time.Second)
	return m.Created(session.Create{Actor: Service(), UserID: user, TenantID: tenant}).Token
}

// TenantLogin returns the error of a login with a JWT that was issued at the given time.
func (m *Member) TenantLogin(t *testing.T, tenant string, issued session.Time) error {
	actor := LoginOf("ada", issued)
	actor.Login.TenantID = tenant
	read := m.CheckLogin(t.Context(), *actor.Login, session.Consistency{})
	p := m.Log.Entry(format.EncodeCommand(format.Envelope{Type: format.CmdPatch, Actor: &actor}, &format.PatchBody{}))[0]
	_, err := m.Create(t.Context(), session.Create{Actor: actor, UserID: "ada", TenantID: tenant})
	if session.CodeOf(read) != session.CodeOf(err) || (p.Code == format.CodeLoginInvalid) != (err != nil) {
		t.Errorf("a read gets %v, the machine %v, and a login %v", read, p.Err(), err)
	}
	return err
}

// PutOwned stores an item of an owner.
func (m *Member) PutOwned(t *testing.T, namespace, key, owner string) session.ItemName {
	name := session.ItemName{Namespace: namespace, Key: key}
	must.Get(m.PutItem(t.Context(), session.PutItem{WriteItem: session.WriteItem{Actor: Service(), Name: name}, Content: session.Content{Value: []byte("x"), Owner: owner, TTL: time.Hour}}))(t)
	return name
}

// MustPutDocument stores a document, and returns its revision.
func (m *Member) MustPutDocument(name, value string, revision uint64) uint64 {
	m.Log.T.Helper()
	next, err := m.PutDocument(m.Log.T.(*testing.T).Context(), session.PutDocument{Name: name, Value: []byte(value), IfRevision: revision})
	if err != nil || next <= revision {
		m.Log.T.Fatalf("put %s: revision %d after %d, %v", name, next, revision, err)
	}
	return next
}

// MustAudit adds an entry to the audit trail.
func (m *Member) MustAudit(a session.AuditEntry) {
	m.Log.T.Helper()
	must.Do(m.Log.T, m.Audit(context.Background(), a))
}

// Targets returns the targets of all entries that match q, page by page.
func (m *Member) Targets(q session.ListAudit) (got []string) {
	m.Log.T.Helper()
	q.Consistency.Strong = true
	for {
		page := must.Get(m.ListAudit(context.Background(), q))(m.Log.T)
		for _, a := range page.Entries {
			got = append(got, a.Target)
		}
		if q.After = page.Next; !page.More {
			return got
		}
	}
}

// RestoreFrom restores an archive.
func (m *Member) RestoreFrom(archive []byte, keep string) (session.RestoreOutcome, error) {
	return m.Restore(context.Background(), bytes.NewReader(archive), session.Restore{Sessions: keep})
}

// MustRestore restores an archive, which must succeed.
func (m *Member) MustRestore(archive []byte, keep string) session.RestoreOutcome {
	m.Log.T.Helper()
	done := must.Get(m.RestoreFrom(archive, keep))(m.Log.T)
	return done
}

// KeyHash returns the hash of the nth API key.
func KeyHash(n int) (hash session.KeyHash) {
	copy(hash[:], fmt.Sprintf("key %d", n))
	return hash
}

// CreateKey returns the request to create an API key.
func CreateKey(hash int, name, role string) session.CreateKey {
	return session.CreateKey{Hash: KeyHash(hash), Key: session.StoredKey{Name: name, Role: role}}
}

// NewDeferringMember returns a member that leaves every bulk change to sweeps.
func NewDeferringMember(t *testing.T, configure ...func(*Config)) *Member {
	return NewLog(t, 2, configure...).Deferring(0).Members[0]
}
