package admin_test

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

const (
	lostApp = iota + 1
	lostOperator
	lostSecondOperator
	lostFormer
	newOperator
)

// lostCluster returns a member with a session, three valid keys, and the revoked key of a tenant.
func lostCluster(t *testing.T, configure ...func(*Config)) (*Member, session.Token) {
	m := NewMember(t, configure...)
	app, former := CreateKey(lostApp, "app", "service"), CreateKey(lostFormer, "former", "service")
	app.Key.TenantID, app.Key.Namespaces, former.Key.TenantID = "shop", []string{"carts"}, "closed"
	for _, k := range []session.CreateKey{app, former, CreateKey(lostOperator, "ops", "operator"), CreateKey(lostSecondOperator, "ops-2", "operator")} {
		must.Get(m.CreateKey(t.Context(), k))(t)
	}
	must.Get(m.RevokeKey(t.Context(), session.RevokeKey{Hash: KeyHash(lostFormer)}))(t)
	return m, m.Login("alice", `{}`).Token
}

// newCluster returns a log without sessions, whose operator key has a name that the lost cluster used too.
func newCluster(t *testing.T) *Log {
	l := NewLog(t, 2)
	must.Get(l.Members[0].CreateKey(t.Context(), CreateKey(newOperator, "ops", "operator")))(t)
	return l
}

func restoreWithKeys(ctx context.Context, m *Member, archive []byte, sessions string) (session.RestoreOutcome, error) {
	return m.Restore(ctx, bytes.NewReader(archive), session.Restore{Sessions: sessions, Keys: true})
}

var allKeysBack = []session.RestoredKey{
	{Name: "app", Role: "service", State: session.KeyValid},
	{Name: "ops", Role: "operator", State: session.KeyValid, Renamed: "ops-3"},
	{Name: "ops-2", Role: "operator", State: session.KeyValid},
}

func TestRestoreKeys_BringsBackRolesLimitsAndRevocations(t *testing.T) {
	lost, _ := lostCluster(t)
	l := newCluster(t)
	want := lost.StoredKeys().Clone().ByHash
	renamed := want[KeyHash(lostOperator)]
	renamed.Name = "ops-3"
	want[KeyHash(lostOperator)], want[KeyHash(newOperator)] = renamed, l.Members[0].StoredKeys().ByHash[KeyHash(newOperator)]

	done := must.Get(restoreWithKeys(t.Context(), l.Members[0], lost.Saved(), "all"))(t)
	if diff := cmp.Diff(allKeysBack, done.Keys); diff != "" {
		t.Error(diff)
	}
	for _, m := range l.Members {
		if diff := cmp.Diff(want, m.StoredKeys().ByHash); diff != "" {
			t.Error(diff)
		}
	}
}

func TestRestoreKeys_NoneReturnsUnasked(t *testing.T) {
	lost, _ := lostCluster(t)
	m := newCluster(t).Members[0]
	done := m.MustRestore(lost.Saved(), "all")
	if names := m.StoredKeys().ValidNames(); len(names) != 1 || !m.StoredKeys().Revoked(KeyHash(lostFormer)) {
		t.Errorf("%+v", m.StoredKeys().ByHash)
	}
	if got := fmt.Sprint(done.Keys, done.Events); got != "[{app service missing } {ops operator missing } {ops-2 operator missing }] 1" {
		t.Error(got)
	}
}

func TestRestoreKeys_RepetitionAddsOnlyTheKeys(t *testing.T) {
	for _, sessions := range []string{"all", "none"} {
		lost, alice := lostCluster(t)
		archive, m := lost.Saved(), newCluster(t).Members[0]
		m.MustRestore(archive, sessions)
		if sessions == "all" {
			must.Get(m.Revoke(t.Context(), session.Revoke{Actor: Holder(alice)}))(t)
		}
		bob := m.Login("bob", `{}`).Token

		done := must.Get(restoreWithKeys(t.Context(), m, archive, sessions))(t)
		if !done.Repeated || !cmp.Equal(allKeysBack, done.Keys) {
			t.Errorf("%s: %+v", sessions, done)
		}
		if former := m.StoredKeys().ByHash[KeyHash(lostFormer)]; former.Valid() || former.TenantID != "closed" {
			t.Errorf("%s: the revoked key is %+v", sessions, former)
		}
		m.MustDead(alice)
		m.MustLive(bob)
	}
}

func TestRestoreKeys_NewClustersRevocationStays(t *testing.T) {
	lost, _ := lostCluster(t)
	archive := lost.Saved()
	for _, restoredFirst := range []bool{false, true} {
		m := newCluster(t).Members[0]
		if restoredFirst {
			must.Get(restoreWithKeys(t.Context(), m, archive, "all"))(t)
		}
		must.Get(m.RevokeKey(t.Context(), session.RevokeKey{Hash: KeyHash(lostApp)}))(t)
		done := must.Get(restoreWithKeys(t.Context(), m, archive, "all"))(t)
		if app := m.StoredKeys().ByHash[KeyHash(lostApp)]; app.Valid() || app.TenantID != "shop" || done.Keys[0].State != session.KeyRevoked {
			t.Errorf("%+v, reported as %+v", app, done.Keys[0])
		}
	}
}

func TestRestoreKeys_RefusalsChangeNothing(t *testing.T) {
	lost, _ := lostCluster(t)
	early, _ := lostCluster(t, AtLevel(format.LevelKeyBackups-1))
	if keys := ContentsOf(t, early.Saved()).Keys; len(keys) != 1 || keys[0].Key.Valid() {
		t.Errorf("the previous release can't read an archive with the keys %+v", keys)
	}
	for _, c := range []struct {
		from           *Member
		sessions, want string
		isInUse        bool
	}{
		{from: early, sessions: "all", want: "hadn't reached feature level 12"},
		{from: lost, sessions: "", isInUse: true, want: "only for the restore of a lost cluster"},
		{from: lost, sessions: "revert", isInUse: true, want: "only for the restore of a lost cluster"},
		{from: lost, sessions: "all", isInUse: true, want: "nothing was changed"},
		{from: lost, sessions: "none", isInUse: true, want: "nothing was changed"},
	} {
		m := newCluster(t).Members[0]
		if c.isInUse {
			m.Login("bob", `{}`)
		}
		_, err := restoreWithKeys(t.Context(), m, c.from.Saved(), c.sessions)
		WantCode(t, err, session.CodeInvalidRequest)
		if !strings.Contains(err.Error(), c.want) || len(m.StoredKeys().ByHash) != 1 || m.Index().Cluster != Cluster {
			t.Errorf("sessions=%s: %v, with the keys %+v", c.sessions, err, m.StoredKeys().ByHash)
		}
	}
}

func TestRestoreKeys_ComeLastAndResumeOnAnotherNode(t *testing.T) {
	lost, alice := lostCluster(t)
	archive := lost.Saved()
	for commands, isDone := 0, false; !isDone; commands++ {
		l := newCluster(t)
		m := l.Members[0]
		ctx, cancel := context.WithCancel(t.Context())
		m.ReopenOn(&interrupted{Member: m, left: commands, cancel: cancel})
		_, err := restoreWithKeys(ctx, m, archive, "all")
		cancel()
		isDone = err == nil
		m.Restart()
		if m.StoredKeys().ByHash[KeyHash(lostApp)].Valid() {
			m.MustLive(alice)
		}
		done := must.Get(restoreWithKeys(t.Context(), l.Members[1], archive, "all"))(t)
		if diff := cmp.Diff(allKeysBack, done.Keys); diff != "" {
			t.Errorf("interrupted after %d commands: %s", commands, diff)
		}
		m.MustLive(alice)
	}
}

func TestRestoreKey_NeedsItsFinishedRestore(t *testing.T) {
	lost, _ := lostCluster(t)
	archive := lost.Saved()
	held := ContentsOf(t, archive)
	body := format.RestoreKeyBody{Restore: format.RestoreID(held.Checksum), ArchivedKey: held.Keys[0]}
	l := newCluster(t)
	m := l.Members[0]
	m.Login("bob", `{}`)
	m.MustRestore(archive, "")
	l.Entry(format.EncodeCommand(format.Envelope{Type: format.CmdRestoreKey}, &body))
	if k := m.StoredKeys().ByHash[body.Hash]; !body.Key.Valid() || k.Valid() {
		t.Errorf("a restore into a running cluster has turned %+v into %+v", body.Key, k)
	}
}

// A plain key's logouts and erasures spare only the tenants that are known to have keys.
func TestRestoreKeys_PlainKeysComeAfterThoseOfTenants(t *testing.T) {
	const plain = newOperator + 1
	lost, _ := lostCluster(t)
	must.Get(lost.CreateKey(t.Context(), CreateKey(plain, "web", "service")))(t)
	archive := lost.Saved()
	for commands, isDone := 0, false; !isDone; commands++ {
		m := newCluster(t).Members[0]
		ctx, cancel := context.WithCancel(t.Context())
		m.ReopenOn(&interrupted{Member: m, left: commands, cancel: cancel})
		_, err := restoreWithKeys(ctx, m, archive, "all")
		cancel()
		isDone = err == nil
		keys := m.StoredKeys().ByHash
		if keys[KeyHash(plain)].Valid() && (keys[KeyHash(lostApp)].TenantID == "" || keys[KeyHash(lostFormer)].TenantID == "") {
			t.Errorf("after %d commands, the plain key works, but a tenant is unknown", commands)
		}
	}
}

// A node cancels a request as soon as its key is revoked.
func TestRestoreKeys_RevokesTheRequestsOwnKeyLast(t *testing.T) {
	const own = newOperator + 1
	lost, _ := lostCluster(t)
	must.Get(lost.RevokeKey(t.Context(), session.RevokeKey{Hash: KeyHash(own), Name: "app", Role: "operator"}))(t)
	m := newCluster(t).Members[0]
	credential := &session.Credential{Key: session.KeyRef{Hash: KeyHash(own)}, Check: func() error {
		if m.StoredKeys().Revoked(KeyHash(own)) {
			return session.ErrKeyRevoked
		}
		return nil
	}}
	done, err := restoreWithKeys(session.WithCredential(t.Context(), credential), m, lost.Saved(), "all")
	if err != nil || !cmp.Equal(allKeysBack, done.Keys) || credential.Check() == nil {
		t.Errorf("%v, with the keys %+v", err, m.StoredKeys().ByHash)
	}
}
