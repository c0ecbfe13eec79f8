package service_test

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/service"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

func TestSavedLogout_AppliedWhenMajorityReturns(t *testing.T) {
	file := filepath.Join(t.TempDir(), "logouts.json")
	files := []string{file, filepath.Join(t.TempDir(), "missing", "logouts.json")} // the second member can't write its file
	next := func(c *Config) { c.LogoutsFile, files = files[0], files[1:] }
	InBubble(t, 2, func(t *testing.T, l *Log) {
		l.Deferring(DirectSessions)
		m, other := l.Members[0], l.Members[1]
		login := func(on *Member, sid string) session.Token {
			return on.Created(session.Create{Actor: Service(), UserID: "ada", Auth: session.Auth{Issuer: "iss", Subject: "ada", SID: sid}}).Token
		}
		over, live := login(m, "phone"), login(m, "laptop")
		follow := func(token session.Token) session.Stream {
			t.Helper()
			stream := must.Get(m.Follow(t.Context(), session.Follow{Session: token.ID, After: session.EventID{Index: m.Index().Index, Ordinal: math.MaxUint32}}))(t)
			return stream
		}
		stream := follow(over)
		follow(live)
		l.Set(func() { l.Leaderless = true })
		logout := session.RevokeLogin{Issuer: "iss", SID: "phone", TokenID: [32]byte{1}, IssuedAt: session.Time(m.Now())}
		_, err := other.RevokeLogin(t.Context(), logout)
		WantCode(t, err, session.CodeNoLeader)
		for range 2 { // the provider may repeat it
			_, err := m.RevokeLogin(t.Context(), logout)
			WantCode(t, err, session.CodeOutcomeUnknown)
		}
		_, err = stream.Next(t.Context())
		WantCode(t, err, session.CodeStaleNode)
		if n := m.Queues().Streams; n != 1 {
			t.Errorf("%d event streams are left", n)
		}

		rejected := func(on *Member) {
			t.Helper()
			on.MustDead(over)
			on.MustLive(live)
			ended := session.Login{UserID: "ada", IssuedAt: logout.IssuedAt, Issuer: "iss", Subject: "ada", SID: "phone"}
			WantCode(t, on.CheckLogin(t.Context(), ended, session.Consistency{}), session.CodeLoginInvalid)
			page, err := on.List(t.Context(), session.List{UserID: "ada"})
			if err != nil || len(page.Sessions) != 1 || page.Sessions[0].ID != live.ID {
				t.Fatalf("%+v, %v", page, err)
			}
			seen, err := on.Introspect(t.Context(), session.Introspect{Tokens: []*session.Token{&over, &live}})
			if err != nil || seen.Results[0].Active || !seen.Results[1].Active {
				t.Fatalf("%+v, %v", seen, err)
			}
		}
		rejected(m)
		other.MustLive(over)
		if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
			t.Fatal(info, err)
		}

		m.Reopen()
		rejected(m)
		m.Stale = true // as after --max-staleness
		m.MustDead(over)
		_, err = m.Lookup(live)
		WantCode(t, err, session.CodeStaleNode)
		m.Stale = false

		Pass(time.Minute)
		l.Set(func() { l.Leaderless = false })
		later := login(other, "phone") // the provider uses the sid again
		Pass(service.SavedLogoutPause)
		other.MustDead(over)
		m.MustDead(over)
		m.MustLive(live)
		m.MustLive(later)
		if _, err := os.Stat(file); !errors.Is(err, fs.ErrNotExist) {
			t.Fatal("the file is still there", err)
		}
		before := l.Counted()
		Pass(time.Minute)
		if n := l.Counted() - before; n > 5 {
			t.Errorf("%d commands after the logout was applied", n)
		}
	}, next)
}

func TestSavedLogout_DamagedFileAllowsStart(t *testing.T) {
	for _, text := range []string{"", "{", `["AAAA"]`} {
		file := filepath.Join(t.TempDir(), "logouts.json")
		must.Do(t, os.WriteFile(file, []byte(text), 0o600))
		NewMember(t, func(c *Config) { c.LogoutsFile = file }).Login("ada", "")
	}
}

// The provider's clock is an hour behind, and the logout was at 12:00 by that clock.
func TestSavedLogout_EndsOnlyEarlierSessions(t *testing.T) {
	const behind = time.Hour
	noon := Midnight.Add(12 * time.Hour)
	for name, c := range map[string]struct {
		method string
		login  session.Time // 0 if the session has no such time
		age    time.Duration
		ends   bool
	}{
		"by a JWT, before":                         {session.MethodJWT, noon - 1, -time.Minute, true},
		"by a JWT, in the same second":             {session.MethodJWT, noon + 999, -time.Minute, true},
		"by a JWT, after":                          {session.MethodJWT, noon + 1000, time.Minute, false},
		"by a JWT, of a session that began before": {session.MethodJWT, noon + 60_000, -20 * time.Minute, false},
		"by a backend, before":                     {"oidc", noon.Add(behind - time.Second), -time.Second, true},
		"by a backend whose clock is ahead":        {"oidc", noon.Add(behind + 20*time.Second), -time.Second, true},
		"by a backend, after":                      {"oidc", noon.Add(behind + time.Minute), time.Minute, false},
		"without a time, before":                   {"", 0, -time.Second, true},
		"without a time, after":                    {"", 0, time.Second, false},
	} {
		for _, atOnce := range []uint64{DirectSessions, 0} {
			t.Run(name, func(t *testing.T) {
				l := NewLog(t, 1).Deferring(atOnce)
				m := l.Members[0]
				received := noon.Add(behind)
				l.Now = received.Add(c.age)
				auth := session.Auth{Issuer: "iss", Subject: "ada", SID: "sid", Method: c.method, Time: c.login}
				token := m.Created(session.Create{Actor: Service(), UserID: "ada", Auth: auth}).Token
				l.Now = received.Add(30 * time.Minute)
				out, err := m.ProposeLogout(t.Context(), format.LogoutBody{
					Issuer: "iss", SID: "sid", Subject: "ada", Token: [32]byte{1}, KeepMillis: 3_600_000, IssuedAt: noon, ReceivedAt: received,
				})
				if err != nil || (out.Count == 1) != c.ends {
					t.Fatalf("%d sessions ended, %v", out.Count, err)
				}
				for range 2 {
					if c.ends {
						m.MustDead(token)
					} else {
						m.MustLive(token)
					}
					must.Get(m.Sweep(t.Context()))(t)
				}
			})
		}
	}
}

// jwtLogin returns a request for a session from a JWT. authTime is zero if the JWT has no such claim.
func jwtLogin(issued, authTime session.Time) session.Create {
	auth := session.Auth{Issuer: "iss", Subject: "ada", SID: "sid", Method: session.MethodJWT, Time: authTime}
	return session.Create{Actor: LoginOf("ada", issued), UserID: "ada", Auth: auth}
}

// The session begins a minute after noon. A saved logout reached a node at noon, and a late one arrives after the session began.
func TestSavedLogout_DatesSessionByItsJWT(t *testing.T) {
	noon := Midnight.Add(12 * time.Hour)
	before, after, saved, late := noon.Add(-time.Minute), noon.Add(time.Second), noon, noon.Add(5*time.Minute)
	secondFactor := session.Auth{Method: "totp", Time: noon.Add(time.Minute)}
	newLogin := session.Auth{Issuer: "iss", Subject: "ada", SID: "sid", Method: session.MethodJWT, Time: after}
	otherSID := session.Auth{SID: "other", Method: "oidc", Time: noon.Add(time.Minute)}
	for name, c := range map[string]struct {
		login          session.Create
		stepUps        []session.Auth
		received       session.Time
		ends, endsAt10 bool
	}{
		"earlier JWT":                   {jwtLogin(before, 0), nil, saved, true, false},
		"JWT of the same second":        {jwtLogin(noon, 0), nil, saved, true, false},
		"later JWT":                     {jwtLogin(after, 0), nil, saved, false, false},
		"earlier JWT, late logout":      {jwtLogin(before, 0), nil, late, true, true},
		"later JWT, late logout":        {jwtLogin(after, 0), nil, late, false, true},
		"second factor":                 {jwtLogin(before, 0), []session.Auth{secondFactor}, saved, true, false},
		"second factor, auth_time":      {jwtLogin(before, before), []session.Auth{secondFactor}, saved, true, false},
		"second factor, late logout":    {jwtLogin(after, after), []session.Auth{secondFactor}, late, false, true},
		"new login at the provider":     {jwtLogin(before, 0), []session.Auth{newLogin}, late, false, false},
		"new login, then second factor": {jwtLogin(before, 0), []session.Auth{newLogin, secondFactor}, late, false, true},
		"backend names another login":   {jwtLogin(before, 0), []session.Auth{otherSID}, saved, false, false},
	} {
		for level, ends := range map[uint16]bool{format.LevelIssuedAt: c.ends, format.LevelSharedIDs: c.endsAt10} {
			for _, atOnce := range []uint64{DirectSessions, 0} {
				t.Run(fmt.Sprintf("%s at level %d", name, level), func(t *testing.T) {
					l := NewLog(t, 1, AtLevel(level)).Deferring(atOnce)
					m := l.Members[0]
					l.Now = noon.Add(time.Minute)
					token := m.Created(c.login).Token
					for _, auth := range c.stepUps {
						actor := BackendOf(token)
						if auth.Method == session.MethodJWT {
							actor.Service, actor.Login = false, LoginOf("ada", auth.Time).Login
						}
						token = *m.SteppedUp(session.StepUp{Actor: actor, Token: token, Auth: auth}).Token
					}
					if at := m.MustLive(token).Session.LoginIssuedAt; at != 0 && level < format.LevelIssuedAt {
						t.Errorf("the record has the time %v, which the previous release would drop", at)
					}
					l.Now = late
					logout := format.LogoutBody{Issuer: "iss", Subject: "ada", KeepMillis: 3_600_000, IssuedAt: noon, ReceivedAt: c.received}
					must.Get(m.ProposeLogout(t.Context(), logout))(t)
					if ends {
						m.MustDead(token)
					} else {
						m.MustLive(token)
					}
				})
			}
		}
	}
}

// The backup is from a cluster that didn't know the logout yet, so both sessions began after it.
func TestRestore_DatesSessionByItsJWT(t *testing.T) {
	source := NewLog(t, 1)
	loggedOut := source.Now
	source.Advance(time.Minute)
	earlier := source.Members[0].Created(jwtLogin(loggedOut, 0)).Token
	later := source.Members[0].Created(jwtLogin(loggedOut.Add(time.Second), 0)).Token
	archive := source.Members[0].Saved()
	for name, logout := range map[string]session.RevokeLogin{"by sid": {SID: "sid"}, "by subject": {Subject: "ada", UserID: "ada"}} {
		t.Run(name, func(t *testing.T) {
			l := NewLog(t, 1)
			m := l.Members[0]
			l.Advance(2 * time.Minute)
			logout.Issuer, logout.IssuedAt = "iss", loggedOut
			must.Get(m.RevokeLogin(t.Context(), logout))(t)
			m.MustRestore(archive, "all")
			m.MustDead(earlier)
			if s := m.MustLive(later).Session; s.LoginIssuedAt != loggedOut.Add(time.Second) || s.Auth.Time != 0 {
				t.Errorf("the restored session is %+v", s)
			}
		})
	}
}

func TestSavedLogout_RejectsOnlyEarlierLogins(t *testing.T) {
	for name, body := range map[string]format.LogoutBody{
		"by sid": {SID: "sid"}, "by subject": {Subject: "ada", UserID: "ada"},
	} {
		t.Run(name, func(t *testing.T) {
			l := NewLog(t, 1).Deferring(DirectSessions)
			m, at := l.Members[0], l.Now
			l.Advance(48 * time.Hour) // longer than the logout is stored
			body.Issuer, body.IssuedAt, body.ReceivedAt, body.KeepMillis = "iss", at, at, time.Hour.Milliseconds()
			must.Get(m.ProposeLogout(t.Context(), body))(t)
			for issued, want := range map[session.Time]session.Code{at: session.CodeLoginInvalid, at + 1000: ""} {
				_, err := m.Create(t.Context(), session.Create{
					Actor: LoginOf("ada", issued), UserID: "ada", Auth: session.Auth{Issuer: "iss", Subject: "ada", SID: "sid"},
				})
				WantCode(t, err, want)
			}
		})
	}
}

// The provider's clock is a minute behind, so its logout seems to be from before the session.
func TestRestore_OmitsSessionsEndedByProvider(t *testing.T) {
	const behind = time.Minute
	source := NewLog(t, 1).Deferring(DirectSessions)
	created := source.Members[0].Created(session.Create{Actor: Service(), UserID: "ada", Auth: session.Auth{
		Issuer: "iss", Subject: "ada", SID: "sid", Method: session.MethodJWT, Time: source.Now.Add(-behind),
	}})
	archive := source.Members[0].Saved()
	for name, logout := range map[string]session.RevokeLogin{"by sid": {SID: "sid"}, "by subject": {Subject: "ada", UserID: "ada"}} {
		t.Run(name, func(t *testing.T) {
			l := NewLog(t, 1).Deferring(DirectSessions)
			m := l.Members[0]
			l.Advance(time.Second)
			logout.Issuer, logout.IssuedAt = "iss", l.Now.Add(-behind)
			must.Get(m.RevokeLogin(t.Context(), logout))(t)
			m.MustRestore(archive, "all")
			m.MustDead(created.Token)
		})
	}
}

// Ory Hydra's logout tokens have only a sid, and its access tokens have none.
func TestRevokeLogin_ReportsIneffectiveLogouts(t *testing.T) {
	for name, c := range map[string]struct {
		sids   []string // of the sessions
		logout session.RevokeLogin
		want   bool
	}{
		"no session has a sid":                 {[]string{"", ""}, session.RevokeLogin{SID: "sid"}, true},
		"without --jwt-logout-without-sid":     {[]string{""}, session.RevokeLogin{SID: "sid", Subject: "ada"}, true},
		"with it":                              {[]string{""}, session.RevokeLogin{SID: "sid", Subject: "eve", WithoutSID: true}, false},
		"the user had logged out here before":  {[]string{"", "other"}, session.RevokeLogin{SID: "sid"}, false},
		"the issuer has no session":            {nil, session.RevokeLogin{SID: "sid"}, false},
		"the logout ends all of the subject's": {[]string{""}, session.RevokeLogin{Subject: "eve"}, false},
	} {
		t.Run(name, func(t *testing.T) {
			var log strings.Builder
			m := NewLog(t, 1, func(c *Config) { c.Logger = slog.New(slog.NewTextHandler(&log, nil)) }).Deferring(DirectSessions).Members[0]
			for _, sid := range c.sids {
				m.Created(session.Create{Actor: Service(), UserID: "ada", Auth: session.Auth{Issuer: "iss", Subject: "ada", SID: sid}})
			}
			for n := range byte(2) {
				c.logout.Issuer, c.logout.TokenID = "iss", [32]byte{n + 1}
				must.Get(m.RevokeLogin(t.Context(), c.logout))(t)
			}
			warned := strings.Count(log.String(), "end no sessions")
			if found := m.LogoutsInVain(); (len(found) == 1) != c.want || (warned == 1) != c.want || warned > 1 {
				t.Fatalf("found %q, and warned %d times", found, warned)
			}
			m.Created(session.Create{Actor: Service(), UserID: "ada", Auth: session.Auth{Issuer: "iss", Subject: "ada", SID: "id-token"}})
			if found := m.LogoutsInVain(); len(found) > 0 {
				t.Errorf("after a login with a sid: %q", found)
			}
		})
	}
}

func TestSavedLogout_EndsImpersonation(t *testing.T) {
	file := filepath.Join(t.TempDir(), "logouts.json")
	InBubble(t, 1, func(t *testing.T, l *Log) {
		m := l.Deferring(DirectSessions).Members[0]
		staff := m.Created(session.Create{Actor: Service(), UserID: "staff", Auth: session.Auth{Issuer: "iss", SID: "desk"}})
		made := m.Impersonated(staff.Token, "alice").Token
		l.Set(func() { l.Leaderless = true })
		_, err := m.RevokeLogin(t.Context(), session.RevokeLogin{Issuer: "iss", SID: "desk", IssuedAt: session.Time(m.Now())})
		WantCode(t, err, session.CodeOutcomeUnknown)
		_, err = m.Get(t.Context(), made, session.Client{}, false, session.Consistency{})
		WantCode(t, err, session.CodeNoLeader)
	}, func(c *Config) { c.LogoutsFile = file })
}

// The API reports session_invalid as a successful logout, so Revoke must not return it while other nodes accept the token.
func TestSavedLogout_DoesNotConfirmUsersOwnLogout(t *testing.T) {
	file := filepath.Join(t.TempDir(), "logouts.json")
	InBubble(t, 2, func(t *testing.T, l *Log) {
		m := l.Deferring(DirectSessions).Members[0]
		token := m.Created(session.Create{Actor: Service(), UserID: "ada", Auth: session.Auth{Issuer: "iss", SID: "desk"}}).Token
		l.Set(func() { l.Leaderless = true })
		_, err := m.RevokeLogin(t.Context(), session.RevokeLogin{Issuer: "iss", SID: "desk", IssuedAt: session.Time(m.Now())})
		WantCode(t, err, session.CodeOutcomeUnknown)
		_, err = m.Revoke(t.Context(), session.Revoke{Actor: Holder(token)})
		l.Members[1].MustLive(token)
		WantCode(t, err, session.CodeNoLeader)

		l.Set(func() { l.Leaderless = false })
		Pass(2 * time.Second)
		_, err = m.Revoke(t.Context(), session.Revoke{Actor: Holder(token)})
		WantCode(t, err, session.CodeSessionInvalid)
		l.Members[1].MustDead(token)
	}, func(c *Config) { c.LogoutsFile = file })
}
