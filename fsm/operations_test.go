package fsm_test

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

// newCrowd returns a log with two members, and the sessions of the user ada. One entry
// cannot rewrite so many sessions.
func newCrowd(t *testing.T, configure ...func(*Config)) (l *Log, sessions []session.Created) {
	t.Helper()
	l = NewLog(t, 2, configure...).Deferring(DirectSessions)
	for range Many {
		sessions = append(sessions, l.Members[0].Login("ada", `{"n":1}`))
		l.Advance(time.Millisecond)
	}
	return l, sessions
}

func TestRevokeUser_EndsManySessionsBeforeSweep(t *testing.T) {
	l, sessions := newCrowd(t)
	m, other := l.Members[0], l.Members[1]
	bob := m.Login("bob", `{}`)
	own := sessions[7].Token
	out, err := other.RevokeUser(t.Context(), session.RevokeUser{Actor: Holder(own), KeepCurrent: true})
	if err != nil || out.Count != Many-1 {
		t.Fatalf("%d sessions ended (%v), want %d", out.Count, err, Many-1)
	}
	if !m.Pending().Any() {
		t.Fatal("all were removed in one entry")
	}
	for i, s := range sessions {
		if i != 7 {
			m.MustDead(s.Token)
		}
	}
	m.MustLive(own)
	m.MustLive(bob.Token)
	later := m.Login("ada", `{}`)
	page, err := m.List(t.Context(), session.List{UserID: "ada"})
	if err != nil || len(page.Sessions) != 2 || page.Sessions[0].ID != later.Token.ID || page.Sessions[1].ID != own.ID || page.Next != "" {
		t.Errorf("the list holds %+v, %v", page, err)
	}
	if stats, err := m.Stats(t.Context(), session.Consistency{}); err != nil || stats.Sessions != 3 || stats.Users != 2 {
		t.Errorf("%+v, %v", stats, err)
	}

	before := len(m.AllEvents())
	must.Get(m.Sweep(t.Context()))(t)
	told := m.Happened(before)
	if len(told) != Many-1 || slices.ContainsFunc(told, func(s string) bool { return s != "revoked everywhere" }) {
		t.Errorf("%d events, such as %q", len(told), told[0])
	}
	if m.Pending().Any() {
		t.Error("the operation is still there")
	}
	m.MustLive(later.Token)
	m.MustLive(own)
}

func TestPatchUser_IsAtomicForManySessions(t *testing.T) {
	l, sessions := newCrowd(t)
	m := l.Members[0]
	patch := func(text string) (session.Outcome, error) {
		return m.PatchUser(context.Background(), session.PatchUser{Actor: Service(), UserID: "ada", Patch: []byte(text)})
	}
	out, err := patch(`{"plan":"pro"}`)
	if err != nil || out.Count != Many {
		t.Fatalf("%d sessions were patched (%v), want %d", out.Count, err, Many)
	}
	page, err := m.List(t.Context(), session.List{UserID: "ada", Limit: session.MaxListLimit})
	if err != nil || len(page.Sessions) != session.MaxListLimit {
		t.Fatalf("%d sessions, %v", len(page.Sessions), err)
	}
	for _, s := range page.Sessions {
		if string(s.Data) != `{"n":1,"plan":"pro"}` || s.Version != 2 {
			t.Fatalf("a session has version %d: %s", s.Version, s.Data)
		}
	}
	// Patch one session before the patch of all sessions was written to it.
	one := session.Patch{Actor: Holder(sessions[3].Token), Patch: []byte(`{"n":2}`), IfVersion: 2}
	if v, err := m.Patch(t.Context(), one); err != nil || string(v.Session.Data) != `{"n":2,"plan":"pro"}` || v.Session.Version != 3 {
		t.Errorf("%s, %v", v.Session.Data, err)
	}

	// Fill one session, so that a patch of all sessions has no room in it.
	large := fmt.Sprintf(`{"note":%q}`, strings.Repeat("x", session.MaxDataBytes-60))
	must.Get(m.Patch(t.Context(), session.Patch{Actor: Holder(sessions[9].Token), Patch: []byte(large)}))(t)
	_, err = patch(fmt.Sprintf(`{"more":%q}`, strings.Repeat("y", 60)))
	WantCode(t, err, session.CodePayloadTooLarge)
	must.Get(m.Sweep(t.Context()))(t)
	if m.Pending().Any() {
		t.Error("room is still kept for the patch that was refused")
	}
	for i, want := range map[int]string{0: `{"n":1,"plan":"pro"}`, 3: `{"n":2,"plan":"pro"}`} {
		if v := m.MustLive(sessions[i].Token); string(v.Session.Data) != want {
			t.Errorf("session %d holds %s, want %s", i, v.Session.Data, want)
		}
	}
}

func TestPatchUser_LargeWriteCancelsReservation(t *testing.T) {
	l := NewLog(t, 1).Deferring(0)
	m := l.Members[0]
	ada, bob := m.Login("ada", `{}`), m.Login("bob", `{}`)
	actor := new(Service())
	change := []byte(fmt.Sprintf(`{"more":%q}`, strings.Repeat("y", 60)))
	reserve := format.EncodeCommand(format.Envelope{Type: format.CmdReserve, Actor: actor}, &format.ReserveBody{UserID: "ada", Patch: change})
	other := format.EncodeCommand(format.Envelope{Type: format.CmdReserve, Actor: actor}, &format.ReserveBody{UserID: "ada", Patch: []byte(`{"other":1}`)})
	large := fmt.Sprintf(`{"note":%q}`, strings.Repeat("x", session.MaxDataBytes-60))
	for _, c := range []struct {
		name  string
		write func() error
		want  format.Code
	}{
		{"nothing", func() error { return nil }, format.CodeOK},
		{"a small patch", func() error {
			_, err := m.Patch(t.Context(), session.Patch{Actor: Holder(ada.Token), Patch: []byte(`{"a":1}`)})
			return err
		}, format.CodeOK},
		{"a large patch of another user", func() error {
			_, err := m.Patch(t.Context(), session.Patch{Actor: Holder(bob.Token), Patch: []byte(large)})
			return err
		}, format.CodeOK},
		{"a large session", func() error {
			created, err := m.Create(t.Context(), session.Create{Actor: Service(), UserID: "ada", Data: Canonical(large)})
			if err == nil {
				_, err = m.Revoke(t.Context(), session.Revoke{Actor: Holder(created.Token)})
			}
			return err
		}, format.CodeReserve},
		{"a minute", func() error {
			l.Advance(format.ReservationLifetime)
			_, err := m.Sweep(t.Context())
			return err
		}, format.CodeReserve},
	} {
		number := l.Entry(reserve)[0].Version
		if number == 0 {
			t.Fatalf("%s: no room was reserved", c.name)
		}
		if p := l.Entry(reserve)[0]; p.Code != format.CodeOK || p.Version != number {
			t.Errorf("%s: the same patch again ends with code %d and reservation %d, want %d", c.name, p.Code, p.Version, number)
		}
		if p := l.Entry(other)[0]; p.Code != format.CodeOverloaded {
			t.Errorf("%s: a reservation for another patch ends with code %d", c.name, p.Code)
		}
		must.Do(t, c.write())
		body := &format.PatchUserBody{UserID: "ada", Patch: change, Reserved: number}
		if p := l.Entry(format.EncodeCommand(format.Envelope{Type: format.CmdPatchUser, Version: 2, Actor: actor}, body))[0]; p.Code != c.want {
			t.Errorf("after %s the patch ends with code %d, want %d", c.name, p.Code, c.want)
		}
	}
}

func TestSessionLimit_EvictsLeastActiveOfMany(t *testing.T) {
	l, sessions := newCrowd(t, func(c *Config) { c.Policy.MaxPerUser = Many })
	m := l.Members[0]
	// At the first login, the node evicts one session and chooses the next ones to evict.
	// If those become active again, later logins must not evict them.
	later := []session.Created{m.Login("ada", `{}`)}
	m.MustDead(sessions[0].Token)
	l.Advance(time.Minute)
	touched := sessions[1:4]
	for _, s := range touched {
		must.Get(m.Refresh(t.Context(), session.Refresh{Actor: Holder(s.Token)}))(t)
	}
	for range 3 {
		later = append(later, m.Login("ada", `{}`))
	}
	for i, s := range sessions {
		if i == 0 || (i >= 4 && i < 7) {
			m.MustDead(s.Token)
		} else if _, err := m.Lookup(s.Token); err != nil {
			t.Errorf("session %d was evicted", i)
		}
	}
	for _, s := range later {
		m.MustLive(s.Token)
	}
	out, err := m.RevokeUser(t.Context(), session.RevokeUser{Actor: Service(), UserID: "ada"})
	if err != nil || out.Count != Many {
		t.Errorf("ada had %d sessions (%v), the limit is %d", out.Count, err, Many)
	}
}

func TestSessionLimit_RejectsLoginWithManySessions(t *testing.T) {
	l, _ := newCrowd(t, func(c *Config) { c.Policy.MaxPerUser, c.Policy.RejectOverLimit = Many, true })
	m := l.Members[0]
	_, err := m.Create(t.Context(), session.Create{Actor: Service(), UserID: "ada"})
	WantCode(t, err, session.CodeSessionLimit)
	l.Advance(time.Hour) // all sessions have expired, but no sweep has removed them yet
	m.Login("ada", `{}`)
}

func TestRevokeLogin_EndsManySessions(t *testing.T) {
	for _, c := range []struct {
		name   string
		logout session.RevokeLogin
	}{
		{"by its session", session.RevokeLogin{Issuer: "iss", SID: "sid"}},
		{"by its subject", session.RevokeLogin{Issuer: "iss", Subject: "ada"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := NewLog(t, 2).Deferring(3)
			m := l.Members[0]
			var all []session.Created
			for i := range 8 {
				auth := session.Auth{Issuer: "iss", Subject: "ada", SID: "sid"}
				if i >= 6 {
					auth = session.Auth{Issuer: "iss", Subject: "eve", SID: "other"}
				}
				all = append(all, m.Created(session.Create{Actor: Service(), UserID: auth.Subject, Auth: auth}))
			}
			out, err := l.Members[1].RevokeLogin(t.Context(), c.logout)
			if err != nil || out.Count != 6 || !m.Pending().Any() {
				t.Fatalf("%d sessions ended, %v", out.Count, err)
			}
			contents := ContentsOf(t, m.Saved())
			if contents.Sessions != 2 || contents.Users != 1 {
				t.Errorf("an archive holds %d sessions of %d users", contents.Sessions, contents.Users)
			}
			for range 2 {
				for i, s := range all {
					if i < 6 {
						m.MustDead(s.Token)
					} else {
						m.MustLive(s.Token)
					}
				}
				must.Get(m.Sweep(t.Context()))(t)
			}
		})
	}
}

func TestDeleteItems_DeletesManyOfOneOwner(t *testing.T) {
	l := NewLog(t, 2).Deferring(2)
	m := l.Members[0]
	put := func(key, owner string) {
		t.Helper()
		content := session.Content{Value: []byte("x"), Owner: owner, TTL: time.Hour}
		must.Get(m.PutItem(t.Context(), session.PutItem{WriteItem: AboutItem(key), Content: content}))(t)
	}
	for i := range 6 {
		put(fmt.Sprint(i), []string{"ada", "bob"}[i/4])
	}
	namespace := AboutItem("0").Name.Namespace
	l.Set(func() { l.Members[1].Behind = true })
	put("6", "ada")
	put("7", "ada")
	out, err := l.Members[1].DeleteItems(t.Context(), session.DeleteItems{Actor: Service(), Namespace: namespace, Owner: "ada"})
	if err != nil || out.Count != 6 || !m.Pending().Any() {
		t.Fatalf("%d items were deleted, %v", out.Count, err)
	}
	put("1", "ada") // a new item with the key of a deleted one; it must not be deleted too
	for range 2 {
		for i, want := range []session.Code{session.CodeNotFound, "", session.CodeNotFound, session.CodeNotFound, "", ""} {
			_, err := m.GetItem(t.Context(), AboutItem(fmt.Sprint(i)).Name, session.Consistency{})
			WantCode(t, err, want)
		}
		page, err := m.ListItems(t.Context(), session.ListItems{Namespace: namespace, Owner: "ada"})
		if err != nil || !slices.Equal(page.Keys, []string{"1"}) {
			t.Errorf("ada has the items %q, %v", page.Keys, err)
		}
		must.Get(m.Sweep(t.Context()))(t)
	}
}

// A change of many sessions is written by several entries. At any moment, concurrent
// readers must see either the whole change or nothing of it.
func TestOperation_IsAtomicForConcurrentReaders(t *testing.T) {
	l := NewLog(t, 1).Deferring(0)
	m := l.Members[0]
	var all []session.Created
	for range 40 {
		all = append(all, m.Login("ada", `{"a":0,"b":0}`))
	}
	stop := make(chan struct{})
	var readers sync.WaitGroup
	for i := range 4 {
		readers.Go(func() {
			last := uint64(0)
			for n := i; ; n++ {
				select {
				case <-stop:
					return
				default:
				}
				rec, there, err := m.Machine.Session(all[n%len(all)].Token.ID)
				var a, b int
				if _, scan := fmt.Sscanf(string(rec.Data), `{"a":%d,"b":%d}`, &a, &b); err != nil || !there || scan != nil || a != b || uint64(a)+1 != rec.Version {
					t.Errorf("version %d is %s, there: %v, %v", rec.Version, rec.Data, there, err)
					return
				}
				if n%len(all) == i && rec.Version < last {
					t.Errorf("version %d came after %d", rec.Version, last)
					return
				} else if n%len(all) == i {
					last = rec.Version
				}
			}
		})
	}
	for n := 1; n <= 25; n++ {
		patch := fmt.Appendf(nil, `{"a":%d,"b":%d}`, n, n)
		if out, err := m.PatchUser(t.Context(), session.PatchUser{Actor: Service(), UserID: "ada", Patch: patch}); err != nil || out.Count != len(all) {
			t.Errorf("patch %d changed %d sessions, %v", n, out.Count, err)
		}
		if _, err := m.Sweep(t.Context()); err != nil {
			t.Error(err)
		}
	}
	close(stop)
	readers.Wait()
	if v := m.MustLive(all[0].Token); !bytes.Equal(v.Session.Data, []byte(`{"a":25,"b":25}`)) {
		t.Errorf("in the end: %s", v.Session.Data)
	}
}

// After a rotation, the old secret is valid for a grace period, and then a sweep removes
// it. The sweep must accept that a logout may already have ended the session.
func TestSweep_HandlesRotatedThenRevokedSessions(t *testing.T) {
	l := NewLog(t, 2).Deferring(0)
	m := l.Members[0]
	for range 3 {
		created := m.Login("ada", `{}`)
		l.Advance(time.Minute) // a secret is replaced only if it is older than the grace period
		must.Get(m.Refresh(t.Context(), session.Refresh{Actor: Holder(created.Token), Rotate: true, Token: created.Token}))(t)
	}
	must.Get(m.RevokeUser(t.Context(), session.RevokeUser{Actor: Service(), UserID: "ada"}))(t)
	l.Advance(time.Minute)
	must.Get(m.Sweep(t.Context()))(t)
	if stats, err := m.Stats(t.Context(), session.Consistency{}); err != nil || stats.Sessions != 0 || stats.Revoked != 3 || stats.Events != 9 || stats.DatabaseBytes == 0 {
		t.Errorf("%+v, %v", stats, err)
	}
}

func TestSessionLimit_IgnoresUnsweptEndedSessions(t *testing.T) {
	const limit = 4
	for _, c := range []struct {
		name   string
		reject bool
		end    func(*Log) error
	}{
		{"by their provider, logins at the limit evict", false, EndedByProvider},
		{"by their provider, logins at the limit are rejected", true, EndedByProvider},
		{"by time, behind many others, logins at the limit evict", false, endedByTime},
		{"by time, behind many others, logins at the limit are rejected", true, endedByTime},
	} {
		t.Run(c.name, func(t *testing.T) {
			l := NewLog(t, 2, func(c2 *Config) {
				c2.Policy.MaxPerUser, c2.Policy.RejectOverLimit = limit, c.reject
			}).Deferring(0).ReadingFewUnswept()
			m := l.Members[0]
			l.Crowd("", FewUnswept+1, time.Hour, session.Auth{})
			l.Advance(time.Second)
			login := func() (session.Created, error) {
				return m.Create(t.Context(), session.Create{
					Actor: Service(), UserID: "ada", Auth: session.Auth{Issuer: "iss", Subject: "ada"},
				})
			}
			for range limit {
				must.Get(login())(t)
			}
			if c.reject {
				_, err := login()
				WantCode(t, err, session.CodeSessionLimit)
			}
			must.Do(t, c.end(l))
			before := l.Counted()
			created, err := login()
			if err != nil {
				t.Fatalf("ada cannot log in: %v", err)
			}
			m.MustLive(created.Token)
			if n := l.Counted() - before; n > 2 {
				t.Errorf("the login took %d commands", n)
			}
			if page, err := m.List(t.Context(), session.List{UserID: "ada"}); err != nil || len(page.Sessions) != 1 {
				t.Errorf("ada has %d sessions, %v", len(page.Sessions), err)
			}
		})
	}
}

func endedByTime(l *Log) error {
	l.Advance(time.Hour)
	return nil
}

func TestPatchUser_DuplicateReleasesReservation(t *testing.T) {
	l := NewLog(t, 1).Deferring(0)
	m := l.Members[0]
	m.Login("ada", `{}`)
	patch := session.PatchUser{Actor: Service(), UserID: "ada", Patch: []byte(`{"n":1}`), Idempotency: Idem(1, 1)}
	// Another node completes the same request while this node works on it. So this node
	// reserves room for a patch that is already done, and must release the room.
	first := true
	l.OnCommit = func() {
		if !first {
			return
		}
		first = false
		actor := new(Service())
		p := must.Get(format.DecodeReply(l.Commit(format.EncodeCommand(format.Envelope{Type: format.CmdReserve, Actor: actor}, &format.ReserveBody{UserID: "ada", Patch: patch.Patch}))[0]))(t)
		e := format.Envelope{
			Type: format.CmdPatchUser, Version: 2, Actor: actor, Idem: patch.Idempotency,
			Request: &format.RequestID{Incarnation: 9, Sequence: 1, Lowest: 1}, ProposedAt: l.Now,
		}
		l.Commit(format.EncodeCommand(e, &format.PatchUserBody{UserID: "ada", Patch: patch.Patch, Reserved: p.Version}))
	}
	if out, err := m.PatchUser(t.Context(), patch); err != nil || out.Count != 1 {
		t.Fatalf("%+v, %v", out, err)
	}
	if first {
		t.Fatal("no request was under way")
	}
	if slices.ContainsFunc(m.Pending().All(), func(o *format.Operation) bool { return o.Kind == format.OperationReserve }) {
		t.Error("room is still kept")
	}
	if v, err := m.List(t.Context(), session.List{UserID: "ada"}); err != nil || v.Sessions[0].Version != 2 {
		t.Errorf("%+v, %v", v, err)
	}
}

func TestRevokeUser_FewSessionsNeedNoOperation(t *testing.T) {
	l := NewLog(t, 1).Deferring(DirectSessions)
	m := l.Members[0]
	var revokes [][]byte
	for i := range 500 {
		user := fmt.Sprint("user", i)
		for range 2 {
			m.Login(user, `{}`)
		}
		revokes = append(revokes, format.EncodeCommand(format.Envelope{Type: format.CmdRevokeUser, Version: 2, Actor: new(Service())}, &format.RevokeUserBody{UserID: user, KeepMillis: 1}))
	}
	for i, p := range l.Entry(revokes...) {
		if p.Code != format.CodeOK || p.Count != 2 {
			t.Fatalf("logout %d: %+v", i, p)
		}
	}
	if m.Pending().Any() {
		t.Errorf("%d operations are pending", len(m.Pending().All()))
	}
}

// Other writes wait while a sweep is applied, so it must be short. It may rewrite many
// small sessions, but only a few large ones.
func TestSweep_BatchesOperationsWithinByteLimit(t *testing.T) {
	l := NewLog(t, 1).Deferring(0)
	m := l.Members[0]
	for i := range 10 {
		m.Login(fmt.Sprint("user", i), `{}`)
	}
	for i := range 10 {
		must.Get(m.RevokeUser(t.Context(), session.RevokeUser{Actor: Service(), UserID: fmt.Sprint("user", i)}))(t)
	}
	sweep := format.EncodeCommand(format.Envelope{Type: format.CmdSweep}, m.SweepBody())
	if p := l.Entry(sweep)[0]; p.More || m.Pending().Any() {
		t.Errorf("%d of 10 operations on one session each are left", len(m.Pending().All()))
	}

	large := fmt.Sprintf(`{"note":%q}`, strings.Repeat("x", session.MaxDataBytes-100))
	for range 40 {
		m.Login("ada", large)
	}
	must.Get(m.PatchUser(t.Context(), session.PatchUser{Actor: Service(), UserID: "ada", Patch: []byte(`{"n":1}`)}))(t)
	sweeps := 0
	for more := true; more; sweeps++ {
		before := len(m.AllEvents())
		more = l.Entry(sweep)[0].More
		if n := len(m.AllEvents()) - before; n*session.MaxDataBytes > DirectBytes {
			t.Fatalf("one entry has rewritten %d sessions of 64 KB", n)
		}
	}
	page, err := m.List(t.Context(), session.List{UserID: "ada"})
	if err != nil || page.Sessions[0].Version != 2 || sweeps < 5 {
		t.Errorf("%d sweeps, %v", sweeps, err)
	}
}

// nearlyFull is session data with room for smallPatch, but not for largePatch.
var nearlyFull = fmt.Sprintf(`{"note":%q}`, strings.Repeat("x", session.MaxDataBytes-30))

const smallPatch, largePatch = `{"n":1}`, `{"role":"administrator"}`

func patchOfAda(patch string) session.PatchUser {
	return session.PatchUser{Actor: Service(), UserID: "ada", Patch: []byte(patch)}
}

// One sweep has two reasons to end a reservation: it has expired, and it doesn't fit into a rewritten session.
func TestSweep_EndsReservationOnce(t *testing.T) {
	l := NewLog(t, 1).Deferring(0)
	m := l.Members[0]
	m.Login("ada", nearlyFull)
	must.Get(m.PatchUser(t.Context(), patchOfAda(smallPatch)))(t)

	// An outage keeps the node from releasing the second patch's reservation.
	l.OnCommit = func() { l.Leaderless = m.Pending().Reservation("ada") != nil }
	_, err := m.PatchUser(t.Context(), patchOfAda(largePatch))
	WantCode(t, err, session.CodePayloadTooLarge)
	l.Advance(format.ReservationLifetime)
	l.Set(func() { l.OnCommit, l.Leaderless = nil, false })
	must.Get(m.Sweep(t.Context()))(t)

	m.Saved() // a backup verifies the state hash
	if m.Pending().Any() {
		t.Error("a bulk change is still pending")
	}
}

// Releases up to 0.12.0 can commit a patch that doesn't fit into a session. Their logs must replay.
func TestPatchUser_SkipsSessionWithoutRoom(t *testing.T) {
	l := NewLog(t, 2).Deferring(0)
	m, actor, patch := l.Members[0], Service(), []byte(largePatch)
	full, empty := m.Login("ada", nearlyFull), m.Login("ada", `{}`)
	reserved := l.Entry(format.EncodeCommand(format.Envelope{Type: format.CmdReserve, Actor: &actor},
		&format.ReserveBody{UserID: "ada", Patch: patch}))
	l.Entry(format.EncodeCommand(format.Envelope{Type: format.CmdPatchUser, Version: 2, Actor: &actor},
		&format.PatchUserBody{UserID: "ada", Patch: patch, Reserved: reserved[0].Version}))

	for _, when := range []string{"before", "after"} {
		if got := m.MustLive(full.Token).Session; string(got.Data) != nearlyFull || got.Version != 1 {
			t.Errorf("%s the sweep, the full session has changed", when)
		}
		if got := m.MustLive(empty.Token).Session.Data; string(got) != largePatch {
			t.Errorf("%s the sweep, the other session has %s", when, got)
		}
		m.Saved()
		must.Get(m.Sweep(t.Context()))(t)
	}
}

// A node's estimate of the log's time is an upper bound, so a session that looks expired may be live at the next entry.
func TestPatchUser_ChecksRoomInSessionAboutToExpire(t *testing.T) {
	l := NewLog(t, 2).Deferring(0)
	m := l.Members[1]
	m.Created(session.Create{Actor: Service(), UserID: "ada", Data: Canonical(nearlyFull), IdleTimeout: 5 * time.Minute})
	l.Advance(5*time.Minute - time.Millisecond)
	l.Set(func() { m.Ahead = time.Millisecond })
	_, err := m.PatchUser(t.Context(), patchOfAda(largePatch))
	WantCode(t, err, session.CodePayloadTooLarge)

	l.Advance(time.Millisecond) // an expired session needs no room
	must.Get(m.PatchUser(t.Context(), patchOfAda(largePatch)))(t)
}
