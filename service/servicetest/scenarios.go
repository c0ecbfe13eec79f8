package servicetest

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/snapshot"
	"github.com/holdfastdb/holdfast/storage"
)

// LevelUnknown is a feature level that this release does not know.
const LevelUnknown = format.KnownLevel + 1

// InBubble runs f in fake time with a new log. Log entries have the fake time, and the
// leader sweeps every second.
func InBubble(t *testing.T, members int, f func(t *testing.T, l *Log), configure ...func(*Config)) {
	t.Helper()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		l := OpenLog(t, dir, members, append([]func(*Config){func(c *Config) { c.SweepInterval, c.UpkeepInterval = time.Second, 0 }}, configure...)...)
		began := time.Now()
		l.Clock = func() session.Time { return Midnight.Add(time.Since(began)) }
		defer l.Close()
		f(t, l)
	})
}

// Pass advances the fake time by d, and waits until all other goroutines are idle.
func Pass(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}

// LoginIn returns the request of a tenant's key to log in user 1. Without a tenant, the key is a plain one.
func LoginIn(tenant string) session.Create {
	return session.Create{Actor: session.Actor{Service: true, TenantID: tenant}, UserID: "1", TenantID: tenant}
}

// LoginsIn logs in user 1 with a tenant's key n times, a second apart.
func (m *Member) LoginsIn(tenant string, n int) (tokens []session.Token) {
	m.Log.T.Helper()
	for range n {
		m.Log.Advance(time.Second)
		tokens = append(tokens, m.Created(LoginIn(tenant)).Token)
	}
	return tokens
}

// MustLiveAll checks that all sessions are live.
func (m *Member) MustLiveAll(tokens ...[]session.Token) {
	m.Log.T.Helper()
	for _, token := range slices.Concat(tokens...) {
		m.MustLive(token)
	}
}

// Impersonated creates a session in which staff acts for a user.
func (m *Member) Impersonated(staff session.Token, user string) session.Created {
	m.Log.T.Helper()
	made, err := m.Impersonate(m.Log.T.(*testing.T).Context(), session.Impersonate{Actor: BackendOf(staff), UserID: user, Reason: "ticket 1"})
	if err != nil {
		m.Log.T.Fatalf("impersonate: %v", err)
	}
	return made
}

// CodeIf returns the code if the condition holds, and otherwise that of a success.
func CodeIf(condition bool, code session.Code) session.Code {
	if condition {
		return code
	}
	return ""
}

// SteppedUp steps up a session, which must succeed.
func (m *Member) SteppedUp(c session.StepUp) session.Refreshed {
	m.Log.T.Helper()
	r, err := m.StepUp(m.Log.T.(*testing.T).Context(), c)
	if err != nil || r.Token == nil {
		m.Log.T.Fatalf("step up: %v, %v", r.Token, err)
	}
	return r
}

// Crowd creates n sessions of a user, 500 in each entry. If user is empty, the sessions
// are anonymous.
func (l *Log) Crowd(user string, n int, idle time.Duration, auth session.Auth) {
	l.T.Helper()
	for made := 0; made < n; {
		var creates [][]byte
		for ; made < n && len(creates) < 500; made++ {
			token := must.Get(session.Mint(l.Members[0].Config.Rand, l.Clock()))(l.T)
			creates = append(creates, format.EncodeCommand(format.Envelope{Type: format.CmdCreate, Version: 2, Actor: new(Service())}, &format.CreateBody{
				ID: token.ID, Hash: token.Hash(), UserID: user, IdleMillis: idle.Milliseconds(), AbsMillis: (24 * time.Hour).Milliseconds(),
				Issuer: auth.Issuer, Subject: auth.Subject, SID: auth.SID,
			}))
		}
		for _, p := range l.Entry(creates...) {
			if p.Code != format.CodeOK {
				l.T.Fatal(p.Err())
			}
		}
	}
}

// FewUnswept replaces fsm.maxUnswept in some tests, so that few expired sessions exceed it.
const FewUnswept = 200

// ReadingFewUnswept lowers the number of expired sessions that one entry reads.
func (l *Log) ReadingFewUnswept() *Log {
	return l.Limited(func(n *fsm.Limits) { n.Unswept = FewUnswept })
}

// NewTestMachine returns an empty machine without a log.
func NewTestMachine(t testing.TB) *fsm.Machine {
	t.Helper()
	table := must.Get(storage.Open(t.TempDir()+"/t.db", storage.Options{InitialMmapSize: 1 << 20}))(t)
	m := must.Get(fsm.Open(table))(t)
	t.Cleanup(func() {
		CheckMachine(t, m)
		if err := table.Close(); err != nil {
			t.Error(err)
		}
	})
	return m
}

// Exported returns a snapshot of the member's state.
func (m *Member) Exported() []byte {
	m.Log.T.Helper()
	m.Flush()
	var archive bytes.Buffer
	if _, _, _, _, err := m.Machine.Export(&archive); err != nil {
		m.Log.T.Fatal(err)
	}
	return archive.Bytes()
}

// Pair is a key and its value.
type Pair = struct{ Key, Value []byte }

// Forge writes an archive of any pairs, with a correct checksum and state hash.
func Forge(t Tester, h snapshot.Header, pairs ...Pair) []byte {
	t.Helper()
	for _, p := range pairs {
		if string(p.Key) != string(format.MetaHashKey) {
			h.Hash += format.PairHash(p.Key, p.Value)
		}
	}
	for i, p := range pairs {
		if string(p.Key) == string(format.MetaHashKey) && len(p.Value) == 8 {
			pairs[i].Value = format.EncodeHash(uint64(p.Value[7]), h.Hash)
		}
	}
	h.Kind = max(h.Kind, snapshot.Member)
	var b bytes.Buffer
	w := must.Get(snapshot.NewWriter(&b, h))(t)
	for _, p := range pairs {
		must.Do(t, w.Put(p.Key, p.Value))
	}
	must.Do(t, w.Close())
	return b.Bytes()
}

// Fill creates n sessions of the user alice in the tenant acme, up to 1,000 in each
// entry. Every third session expires after a second.
func Fill(t *testing.T, l *Log, n int) (ids []session.ID) {
	t.Helper()
	var creates [][]byte
	for i := range n {
		id := session.ID{0, byte(i >> 16), byte(i >> 8), byte(i), 0, 0, 0x70, 0, 0x80, 0, 0, 0, 0, 0, 0, 1}
		ids = append(ids, id)
		idle := int64(time.Hour / time.Millisecond)
		if i%3 == 0 {
			idle = 1000
		}
		creates = append(creates, format.EncodeCommand(format.Envelope{Type: format.CmdCreate, Actor: &session.Actor{Service: true}}, &format.CreateBody{
			ID: id, UserID: "alice", TenantID: "acme", IdleMillis: idle, AbsMillis: 1 << 32,
		}))
		if len(creates) == 1000 || i == n-1 {
			l.Entry(creates...)
			creates = nil
		}
	}
	return ids
}

// SweepBody returns the body of the sweep command that the member's settings lead to.
func (m *Member) SweepBody() *format.SweepBody {
	return &format.SweepBody{
		Limit: 50, EventMillis: cmp.Or(m.Config.EventsKept, session.DefaultEventRetention).Milliseconds(),
		EventCount: cmp.Or(m.Config.MaxEvents, 1_000_000), IdempotencyKeys: cmp.Or(m.Config.MaxIdempotencyKeys, 100_000),
	}
}

// Many is a number of sessions that one log entry cannot rewrite.
const Many = DirectSessions + 44

// EndedByProvider applies the identity provider's logout of the user ada.
func EndedByProvider(l *Log) error {
	_, err := l.Members[0].RevokeLogin(context.Background(), session.RevokeLogin{Issuer: "iss", Subject: "ada"})
	return err
}

// MustPanic checks that f panics with a message that contains says.
func MustPanic(t *testing.T, says string, f func()) {
	t.Helper()
	defer func() {
		if r := recover(); r == nil || !strings.Contains(fmt.Sprint(r), says) {
			t.Errorf("panicked with %v, want %q", r, says)
		}
	}()
	f()
}
