package fsm_test

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/storage"
)

// model computes in a simple way what the sessions and items of a few users should be.
type model struct {
	now       session.Time
	sessions  map[session.Token]*modelled
	notBefore map[string]session.Time
	items     map[string]*modelledItem
	lives     int // number of items created so far
}

func newModel() *model {
	return &model{now: Midnight, sessions: map[session.Token]*modelled{}, notBefore: map[string]session.Time{}, items: map[string]*modelledItem{}}
}

type modelled struct {
	user             string
	n                int
	version          uint64
	active, absolute session.Time
	auth             session.Time // of the last step-up, or 0
	staff            session.ID   // the staff member's session if this is an impersonation
	replaced         []replaced
}

func (s *modelled) liveAt(now session.Time) bool {
	return now < min(s.active.Add(time.Hour), s.absolute)
}

// live returns the tokens of a user's live sessions, the oldest first. If the user is
// "*", it returns those of all users.
func (m *model) live(user string) (tokens []session.Token) {
	for token, s := range m.sessions {
		if s.liveAt(m.now) && (user == "*" || s.user == user) {
			tokens = append(tokens, token)
		}
	}
	slices.SortFunc(tokens, func(a, b session.Token) int { return bytes.Compare(a.ID[:], b.ID[:]) })
	return tokens
}

func (m *model) create(token session.Token, user string) {
	m.sessions[token] = &modelled{user: user, version: 1, active: m.now, absolute: m.now.Add(24 * time.Hour)}
}

func (m *model) patch(token session.Token, n int) bool {
	s := m.sessions[token]
	if s == nil || !s.liveAt(m.now) {
		return false
	}
	if s.n != n {
		s.n = n
		s.version++
	}
	return true
}

func (m *model) refresh(token session.Token) bool {
	s := m.sessions[token]
	if s == nil || !s.liveAt(m.now) {
		return false
	}
	s.active = m.now
	return true
}

func (m *model) revokeUser(user string, keep session.Token) (ended int) {
	for _, token := range m.live(user) {
		if token != keep {
			delete(m.sessions, token)
			ended++
		}
	}
	m.notBefore[user] = m.now
	return ended
}

func (m *model) accepts(user string, issued session.Time) bool {
	return m.notBefore[user] == 0 || issued/1000 > m.notBefore[user]/1000
}

// trial is one run of a property test. It sends the same requests to the model and to a
// log with two members.
type trial struct {
	*model
	log  *Log
	dead []session.Token
}

func (r *trial) any(t *rapid.T) *Member { return rapid.SampledFrom(r.log.Members).Draw(t, "member") }

func (r *trial) user(t *rapid.T) string {
	return rapid.SampledFrom([]string{"alice", "bob", "carol"}).Draw(t, "user")
}

// token chooses a token at random. Its session may have ended.
func (r *trial) token(t *rapid.T) session.Token {
	all := r.live("*")
	if len(r.dead) > 0 {
		all = append(all, r.dead[rapid.IntRange(0, len(r.dead)-1).Draw(t, "dead")])
	}
	if len(all) == 0 {
		t.Skip("nobody has ever logged in")
	}
	return rapid.SampledFrom(all).Draw(t, "token")
}

func expect(t *rapid.T, err error, ok bool, rejection session.Code) {
	t.Helper()
	if ok {
		rejection = ""
	}
	WantCode(t, err, rejection)
}

func (r *trial) actions() map[string]func(*rapid.T) {
	ctx := context.Background()
	all := r.itemActions()
	maps.Copy(all, r.stepUpActions())
	maps.Copy(all, map[string]func(*rapid.T){
		"a service creates": func(t *rapid.T) {
			user := r.user(t)
			created, err := r.any(t).Create(ctx, session.Create{Actor: Service(), UserID: user, Data: Canonical(`{"n":0}`)})
			expect(t, err, true, "")
			r.create(created.Token, user)
		},
		"a login creates": func(t *rapid.T) {
			user := r.user(t)
			issued := r.now.Add(-time.Duration(rapid.IntRange(0, 2).Draw(t, "age")) * time.Second)
			created, err := r.any(t).Create(ctx, session.Create{Actor: LoginOf(user, issued), UserID: user, Data: Canonical(`{"n":0}`)})
			if expect(t, err, r.accepts(user, issued), session.CodeLoginInvalid); err == nil {
				r.create(created.Token, user)
			}
		},
		"patch": func(t *rapid.T) {
			token, n := r.token(t), rapid.IntRange(0, 3).Draw(t, "n")
			_, err := r.any(t).Patch(ctx, session.Patch{Actor: Holder(token), Patch: fmt.Appendf(nil, `{"n":%d}`, n)})
			expect(t, err, r.patch(token, n), session.CodeSessionInvalid)
		},
		"patch a user": func(t *rapid.T) {
			user, n := r.user(t), rapid.IntRange(0, 3).Draw(t, "n")
			out, err := r.any(t).PatchUser(ctx, session.PatchUser{Actor: Service(), UserID: user, Patch: fmt.Appendf(nil, `{"n":%d}`, n)})
			expect(t, err, out.Count == len(r.live(user)), session.CodeInternal)
			for _, token := range r.live(user) {
				r.patch(token, n)
			}
		},
		"refresh": func(t *rapid.T) {
			token := r.token(t)
			_, err := r.any(t).Refresh(ctx, session.Refresh{Actor: Holder(token)})
			expect(t, err, r.refresh(token), session.CodeSessionInvalid)
		},
		"rotate": func(t *rapid.T) {
			token := r.token(t)
			refreshed, err := r.any(t).Refresh(ctx, session.Refresh{Actor: Holder(token), Rotate: true, Token: token})
			if expect(t, err, r.refresh(token), session.CodeSessionInvalid); refreshed.Token != nil {
				r.replace(token, *refreshed.Token, true)
			}
		},
		"touch": func(t *rapid.T) {
			token := r.token(t)
			e := format.Envelope{Type: format.CmdTouch, Version: uint8(rapid.IntRange(format.FirstVersion, 2).Draw(t, "version"))}
			ip := rapid.SampledFrom([]string{"", "192.0.2.1", "198.51.100.1", "203.0.113.1", "2001:db8::1", "2001:db8:1::1"}).Draw(t, "ip")
			r.log.Entry(format.EncodeCommand(e, &format.TouchBody{Touches: []format.Touch{{ID: token.ID, Active: r.now, IP: ip}}, Change: uint8(session.ClientChangeLog)}))
			r.refresh(token)
		},
		"revoke": func(t *rapid.T) {
			token := r.token(t)
			_, err := r.any(t).Revoke(ctx, session.Revoke{Actor: Holder(token)})
			expect(t, err, slices.Contains(r.live("*"), token), session.CodeSessionInvalid)
			delete(r.sessions, token)
			r.dead = append(r.dead, token)
			r.endOrphans(t)
		},
		"log out everywhere": func(t *rapid.T) {
			user := r.user(t)
			out, err := r.any(t).RevokeUser(ctx, session.RevokeUser{Actor: Service(), UserID: user})
			r.dead = append(r.dead, r.live(user)...)
			if expect(t, err, true, ""); out.Count != r.revokeUser(user, session.Token{}) {
				t.Fatalf("%d sessions ended", out.Count)
			}
			r.endOrphans(t)
		},
		"log out the other devices": func(t *rapid.T) {
			token := r.token(t)
			out, err := r.any(t).RevokeUser(ctx, session.RevokeUser{Actor: Holder(token), KeepCurrent: true})
			s := r.sessions[token]
			if s != nil && s.liveAt(r.now) && s.staff != (session.ID{}) {
				WantCode(t, err, session.CodeImpersonated)
				return
			}
			if expect(t, err, s != nil && s.liveAt(r.now), session.CodeSessionInvalid); err != nil {
				return
			}
			others := slices.DeleteFunc(r.live(s.user), func(one session.Token) bool { return one == token })
			r.dead = append(r.dead, others...)
			if n := r.revokeUser(s.user, token); out.Count != n {
				t.Fatalf("%d sessions ended, want %d", out.Count, n)
			}
			r.endOrphans(t)
		},
		"sweep a little": func(t *rapid.T) {
			body := r.log.Members[0].SweepBody()
			body.Limit = 1
			r.log.Entry(format.EncodeCommand(format.Envelope{Type: format.CmdSweep}, body))
		},
		"sweep": func(t *rapid.T) {
			_, err := r.any(t).Sweep(ctx)
			expect(t, err, true, "")
			for user, at := range r.notBefore {
				if r.now >= at.Add(time.Hour) {
					delete(r.notBefore, user)
				}
			}
		},
		"lose the next answer": func(*rapid.T) { r.log.ResponsesLost = 1 },
		"time passes": func(t *rapid.T) {
			d := rapid.SampledFrom([]time.Duration{1, 999, 20_000, 1_199_999, 3_600_000, 90_000_000}).Draw(t, "ms")
			r.log.Advance(d * time.Millisecond)
			r.now = r.log.Now
			r.endOrphans(t)
		},
		"flush":   func(t *rapid.T) { r.any(t).Flush() },
		"restart": func(t *rapid.T) { r.any(t).Restart() },
		"replace the follower by an archive": func(t *rapid.T) {
			r.log.Set(func() { must.Do(t, r.log.Members[1].Machine.Import(bytes.NewReader(r.log.Members[0].Exported()))) })
		},
		"save an archive":                  func(t *rapid.T) { r.savedIs(t) },
		"a third machine takes an archive": func(t *rapid.T) { r.third(t) },
		"":                                 r.agree,
	})
	return all
}

// savedIs compares a saved archive with the model.
func (r *trial) savedIs(t *rapid.T) {
	m := r.any(t)
	must.Get(m.Log.Members[0].Read(context.Background(), 0, true))(t)
	found := map[session.ID]string{}
	items := 0
	_, err := format.ReadArchive(context.Background(), bytes.NewReader(m.Saved()), func(key, value []byte) error {
		switch key[0] {
		case format.PrefixSession:
			if rec, err := format.DecodeSession(format.TailID(key), value); err != nil || rec.LiveAt(r.now) {
				found[rec.ID] = string(rec.Data)
			}
		case format.PrefixItem:
			if is, err := format.DecodeItem(value); err != nil || is.LiveAt(r.now) {
				items++
			}
		}
		return nil
	})
	want := map[session.ID]string{}
	for _, token := range r.live("*") {
		want[token.ID] = fmt.Sprintf(`{"n":%d}`, r.sessions[token].n)
	}
	if err != nil || !maps.Equal(found, want) || items != len(r.keys("*")) {
		t.Fatalf("the archive holds %d items and %v (%v), want %d and %v", items, found, err, len(r.keys("*")), want)
	}
}

func (r *trial) third(t *rapid.T) {
	path := r.log.Dir + "/third.db"
	defer os.Remove(path)
	table := must.Get(storage.Open(path, storage.Options{InitialMmapSize: 1 << 20}))(t)
	defer table.Close()
	machine := must.Get(fsm.Open(table))(t)
	from := r.any(t)
	r.log.Mu.Lock() // the members propose ticks and touches in the background
	defer r.log.Mu.Unlock()
	must.Do(t, machine.Import(bytes.NewReader(from.Exported())))
	CheckMachine(t, machine)
	wantIndex, wantHash := from.Machine.Hash()
	if index, hash := machine.Hash(); index != wantIndex || hash != wantHash {
		t.Fatalf("the third machine has hash %x at %d, want %x at %d", hash, index, wantHash, wantIndex)
	}
}

// agree compares all sessions on a member with the model.
func (r *trial) agree(t *rapid.T) {
	r.log.T = t
	m := r.any(t)
	live := r.live("*")
	for _, token := range live {
		v, err := m.Lookup(token)
		want := r.sessions[token]
		if err != nil || string(v.Session.Data) != fmt.Sprintf(`{"n":%d}`, want.n) || v.Session.Version != want.version ||
			v.Session.UserID != want.user || v.Session.ExpiresAt() != min(want.active.Add(time.Hour), want.absolute) {
			t.Fatalf("%v is %+v (%v), want %+v", token, v.Session, err, want)
		}
	}
	for token, s := range r.sessions {
		if !s.liveAt(r.now) {
			r.dead = append(r.dead, token)
			delete(r.sessions, token)
		}
	}
	for _, token := range r.dead[max(0, len(r.dead)-5):] {
		_, err := m.Lookup(token)
		WantCode(t, err, session.CodeSessionInvalid)
	}
	for _, user := range []string{"alice", "bob", "carol"} {
		page, err := m.List(context.Background(), session.List{UserID: user, Limit: session.MaxListLimit})
		if err != nil || len(page.Sessions) != len(r.live(user)) {
			t.Fatalf("%s has %d sessions (%v), want %d", user, len(page.Sessions), err, len(r.live(user)))
		}
	}
	r.agreeOnItems(t, m)
	r.agreeOnLogins(t, m)
	r.log.Check()
}

// checkTrials is rapid.Check, with a directory for each run.
func checkTrials(t *testing.T, run func(t *rapid.T, dir string)) {
	t.Helper()
	all, runs := t.TempDir(), 0
	rapid.Check(t, func(t *rapid.T) {
		runs++
		dir := filepath.Join(all, fmt.Sprint(runs))
		must.Do(t, os.Mkdir(dir, 0o700))
		defer os.RemoveAll(dir)
		run(t, dir)
	})
}

func TestModel_SessionsMatchThroughCrashes(t *testing.T) {
	checkTrials(t, func(t *rapid.T, dir string) {
		r := &trial{model: newModel(), log: OpenLog(t, dir, 2)}
		defer r.log.Close()
		// The budget is how many sessions one entry may rewrite. If it is small, most
		// changes of all sessions of a user take several entries.
		r.log.Deferring(rapid.SampledFrom([]uint64{DirectSessions, 0, 1, 3}).Draw(t, "budget"))
		t.Repeat(r.actions())
	})
}
