package fsm

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/fsm/machine"
	"github.com/holdfastdb/holdfast/scripts/harness/must"
	"github.com/holdfastdb/holdfast/session"
)

// atBothLevels runs a test just below format.LevelAccess, where commands must have their released effect, and at that level.
func atBothLevels(t *testing.T, test func(t *testing.T, m *member, raised bool), configure ...func(*Config)) {
	for _, level := range []uint16{format.LevelJoinIndex, format.LevelAccess} {
		t.Run(fmt.Sprint("level ", level), func(t *testing.T) {
			test(t, newTestLog(t, 1, configure...).raisedTo(level).members[0], level == format.LevelAccess)
		})
	}
}

// codeIf returns the code if the condition holds, and otherwise that of a success.
func codeIf(condition bool, code session.Code) session.Code {
	if condition {
		return code
	}
	return ""
}

func tenantKey(tenant string) session.Actor { return session.Actor{Service: true, TenantID: tenant} }

// withKey returns the context of a request whose node still believes in the key.
func withKey(t *testing.T, n int) context.Context {
	return session.WithCredential(t.Context(), &session.Credential{Key: session.KeyRef{Hash: keyHash(n), Name: fmt.Sprint("key", n)}})
}

func TestConfinedSession_ReachesOnlyItsTenant(t *testing.T) {
	atBothLevels(t, func(t *testing.T, m *member, raised bool) {
		create := func(by session.Actor, tenant string) session.Token {
			return m.created(session.Create{Actor: by, UserID: "ada", TenantID: tenant}).Token
		}
		foreign, neighbor, confined := create(service(), "globex"), create(service(), "acme"), create(tenantKey("acme"), "acme")
		_, err := m.Patch(t.Context(), session.Patch{Actor: holder(confined), Target: foreign.ID, Label: new("x")})
		wantCode(t, err, codeIf(raised, session.CodeNotFound))
		_, err = m.Patch(t.Context(), session.Patch{Actor: holder(neighbor), Target: foreign.ID, Label: new("y")})
		wantCode(t, err, "")

		issued := m.log.now
		must.Get(m.RevokeUser(t.Context(), session.RevokeUser{Actor: holder(confined)}))(t)
		m.mustDead(confined)
		m.mustDead(neighbor)
		_, err = m.get(foreign)
		wantCode(t, err, codeIf(!raised, session.CodeSessionInvalid))
		wantCode(t, m.CheckLogin(t.Context(), *loginOf("ada", issued).Login, session.Consistency{}), codeIf(!raised, session.CodeLoginInvalid))
	})
}

func TestConfinedSession_EvictsNothingOutsideItsTenant(t *testing.T) {
	m := newTestLog(t, 1, func(c *Config) { c.Policy.MaxPerUser = 2 }).raisedTo(format.LevelAccess).members[0]
	first := m.login("ada", "{}").Token
	for range 2 {
		m.log.advance(time.Second)
		m.created(session.Create{Actor: tenantKey("acme"), UserID: "ada", TenantID: "acme"})
	}
	m.login("ada", "{}")
	m.mustLive(first)
}

func TestProviderLogout_OutlastsIdempotencyKeys(t *testing.T) {
	atBothLevels(t, func(t *testing.T, m *member, raised bool) {
		login := session.Login{UserID: "ada", IssuedAt: m.log.now, Issuer: "iss", Subject: "ada", SID: "phone"}
		must.Get(m.RevokeLogin(t.Context(), session.RevokeLogin{Issuer: "iss", SID: "phone", TokenID: [32]byte{1}, IssuedAt: m.log.now}))(t)
		for n := range byte(4) {
			m.log.advance(time.Second)
			m.created(session.Create{Actor: service(), Idempotency: idem(10+n, 0)})
		}
		must.Get(m.Sweep(t.Context()))(t)
		wantCode(t, m.CheckLogin(t.Context(), login, session.Consistency{}), codeIf(raised, session.CodeLoginInvalid))
		checkMachine(t, m.machine)

		m.log.advance(48 * time.Hour)
		must.Get(m.Sweep(t.Context()))(t)
		if _, there, _, _ := m.machine.Get(format.LogoutKey("iss", "phone", "ada")); there {
			t.Error("the logout is still stored after its JWTs have expired")
		}
	}, func(c *Config) { c.MaxIdempotencyKeys = 2 })
}

func TestStepUp_KeepsTheProvidersLogin(t *testing.T) {
	atBothLevels(t, func(t *testing.T, m *member, raised bool) {
		before := session.Auth{Issuer: "iss", Subject: "ada", SID: "phone", Time: m.log.now, Level: "aal3", Methods: "hwk"}
		token := m.created(session.Create{Actor: service(), UserID: "ada", Auth: before}).Token
		m.log.advance(time.Minute)
		next := m.steppedUp(session.StepUp{Actor: backendOf(token), Token: token, Auth: session.Auth{Time: m.log.now}})
		want := session.Auth{Time: m.log.now}
		if raised {
			want.Issuer, want.Subject, want.SID = "iss", "ada", "phone"
		}
		if next.Session.Auth != want {
			t.Errorf("got %+v, want %+v", next.Session.Auth, want)
		}

		m.log.advance(time.Minute)
		_, err := m.StepUp(t.Context(), session.StepUp{Actor: backendOf(*next.Token), Token: *next.Token, Auth: session.Auth{Issuer: "iss", Subject: "eve", Time: m.log.now}})
		wantCode(t, err, codeIf(raised, session.CodeLoginInvalid))
	})
}

func TestMachine_RejectsACommandWithARevokedKey(t *testing.T) {
	atBothLevels(t, func(t *testing.T, m *member, raised bool) {
		must.Get(m.RevokeKey(t.Context(), session.RevokeKey{Hash: keyHash(1), Name: "key1", Role: "service"}))(t)
		_, err := m.Create(withKey(t, 1), session.Create{Actor: service()})
		wantCode(t, err, codeIf(raised, session.CodeKeyInvalid))
		_, err = m.Create(withKey(t, 2), session.Create{Actor: service()})
		wantCode(t, err, "")
	})
}

func TestRevokeUser_KeepBlocksEarlierLogins(t *testing.T) {
	atBothLevels(t, func(t *testing.T, m *member, raised bool) {
		for user, actor := range map[string]session.Actor{"ada": service(), "bob": tenantKey("acme")} {
			login := *loginOf(user, m.log.now).Login
			create := session.Create{Actor: service(), UserID: user, TenantID: "acme"}
			kept, other := m.created(create).Token, m.created(create).Token
			must.Get(m.RevokeUser(t.Context(), session.RevokeUser{Actor: actor, UserID: user, Keep: kept.ID}))(t)
			m.mustLive(kept)
			m.mustDead(other)
			wantCode(t, m.CheckLogin(t.Context(), login, session.Consistency{}), codeIf(raised && actor.TenantID == "", session.CodeLoginInvalid))
		}
	})
}

func TestAudit_RoutineEntriesSpareAdministrativeOnes(t *testing.T) {
	atBothLevels(t, func(t *testing.T, m *member, raised bool) {
		m.log.limited(func(n *machine.Limits) { n.Audits = 2 })
		for i, action := range []string{"node.remove", "key.create", "session.impersonate", "webhook.create", "session.end", "user.logout", "session.impersonate"} {
			m.mustAudit(session.AuditEntry{Action: action, Target: fmt.Sprint(i)})
		}
		want := []string{"5", "6"}
		if raised {
			want = []string{"1", "3", "5", "6"}
		}
		if diff := cmp.Diff(want, m.targets(session.ListAudit{})); diff != "" {
			t.Error(diff)
		}
	})
}

func TestEvents_NameTheKeyThatActed(t *testing.T) {
	for _, budget := range []uint64{directSessions, 0} { // 0: the sessions end after the command
		m := newTestLog(t, 1).deferring(budget).raisedTo(format.LevelAccess).members[0]
		created := must.Get(m.Create(withKey(t, 1), session.Create{Actor: service(), UserID: "ada"}))(t)
		must.Get(m.Patch(t.Context(), session.Patch{Actor: holder(created.Token), Patch: []byte(`{"a":1}`)}))(t)
		must.Get(m.RevokeUser(withKey(t, 2), session.RevokeUser{Actor: service(), UserID: "ada"}))(t)
		must.Get(m.Sweep(withKey(t, 3)))(t)
		var got []string
		for _, e := range m.events() {
			got = append(got, e.Key)
		}
		if want := []string{"key1", "", "key2"}; !slices.Equal(got, want) {
			t.Errorf("budget %d: got %q, want %q", budget, got, want)
		}
	}
}

func TestWritableKeys_NeedTheirLevel(t *testing.T) {
	inBubble(t, 1, func(t *testing.T, l *memLog) {
		_, err := l.raisedTo(format.LevelJoinIndex).members[0].Create(t.Context(), session.Create{Actor: service(), Writable: []string{}})
		wantCode(t, err, session.CodeUpgradePending)
	})
}

func TestCreate_LenientLeavesOutWhatTheLevelLacks(t *testing.T) {
	for level, stored := range map[uint16]bool{format.LevelJoinIndex: false, format.LevelAccess: true} {
		m := newTestLog(t, 1).raisedTo(level).members[0]
		created := m.created(session.Create{Actor: service(), UserID: "sam", Writable: []string{}, Lenient: true, Remember: session.RememberNo})
		if s := m.mustLive(created.Token).Session; (s.Writable != nil) != stored || (s.Remember == session.RememberNo) != stored {
			t.Errorf("level %d: got %+v", level, s)
		}
	}
}

func TestRestore_KeepsTheLimitsOfASession(t *testing.T) {
	m := newTestLog(t, 1).raisedTo(format.LevelAccess).members[0]
	token := m.created(session.Create{Actor: tenantKey("acme"), UserID: "ada", TenantID: "acme", Writable: []string{}, Remember: session.RememberYes}).Token
	archive := m.saved()
	other := newTestLog(t, 1).raisedTo(format.LevelAccess).members[0]
	other.mustRestore(archive, "all")
	if s := other.mustLive(token).Session; !s.Confined || s.Writable == nil || s.Remember != session.RememberYes {
		t.Errorf("got %+v", s)
	}
}

func TestPatch_ReportsAnOverwrittenField(t *testing.T) {
	var got []string
	m := newTestLog(t, 1, func(c *Config) { c.OnOverwrite = func(key string) { got = append(got, key) } }).raisedTo(format.LevelAccess).members[0]
	open := m.login("ada", `{"tier":"free","seats":1}`).Token
	listed := m.created(session.Create{Actor: service(), Data: canonical(`{"theme":"dark"}`), Writable: []string{"theme"}}).Token
	for _, p := range []session.Patch{
		{Actor: holder(open), Patch: []byte(`{"new":1}`)},
		{Actor: backendOf(open), Patch: []byte(`{"seats":2}`)},
		{Actor: holder(listed), Patch: []byte(`{"theme":"light"}`)},
		{Actor: holder(open), Patch: []byte(`{"tier":"pro"}`)},
	} {
		must.Get(m.Patch(t.Context(), p))(t)
	}
	if !slices.Equal(got, []string{"tier"}) {
		t.Errorf("got %q, want only tier", got)
	}
}

func TestFollow_EndsWithAReplacedToken(t *testing.T) {
	inBubble(t, 1, func(t *testing.T, l *memLog) {
		m := l.raisedTo(format.LevelAccess).members[0]
		old := m.login("ada", "{}").Token
		time.Sleep(session.RotationGrace)
		next := must.Get(m.Refresh(t.Context(), session.Refresh{Actor: holder(old), Token: old, Rotate: true}))(t)
		stream := must.Get(m.Follow(t.Context(), session.Follow{Session: old.ID, Token: new(old.Proof()), After: session.EventID{Index: next.Index.Index + 1}}))(t)
		defer stream.Close()
		time.Sleep(session.RotationGrace + time.Second)
		for _, patch := range []string{`{"a":1}`, `{"a":2}`, `{"a":3}`} {
			must.Get(m.Patch(t.Context(), session.Patch{Actor: holder(*next.Token), Patch: []byte(patch)}))(t)
		}
		if e, err := stream.Next(t.Context()); err != nil || e.Type != session.EventRotated {
			t.Errorf("got %+v, %v; want a rotation, so that the client doesn't reconnect", e, err)
		}
		_, err := stream.Next(t.Context())
		wantCode(t, err, session.CodeSessionInvalid)
		m.mustLive(*next.Token)
	})
}
