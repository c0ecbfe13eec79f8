package servicetest

import (
	"context"
	"errors"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/session"
)

// Actors of commands.

// Service returns a backend with a service key.
func Service() session.Actor { return session.Actor{Service: true} }

// Holder returns the holder of a session token.
func Holder(token session.Token) session.Actor {
	p := token.Proof()
	return session.Actor{Session: &p}
}

// BackendOf returns a backend that acts for a session.
func BackendOf(token session.Token) session.Actor {
	a := Holder(token)
	a.Service = true
	return a
}

// LoginOf returns the holder of a login JWT.
func LoginOf(user string, at session.Time) session.Actor {
	return session.Actor{Login: &session.Login{UserID: user, IssuedAt: at / 1000 * 1000}}
}

// Idem returns the hashes of a request with an Idempotency-Key.
func Idem(key, body byte) *session.Idempotency {
	return &session.Idempotency{Scope: [32]byte{key}, Body: [32]byte{body}}
}

// Login creates a session for a user at the request of a service.
func (m *Member) Login(user, data string) session.Created {
	m.Log.T.Helper()
	return m.Created(session.Create{Actor: Service(), UserID: user, Data: Canonical(data)})
}

// Created creates a session, which must succeed.
func (m *Member) Created(c session.Create) session.Created {
	m.Log.T.Helper()
	created, err := m.Create(context.Background(), c)
	if err != nil {
		m.Log.T.Fatalf("create: %v", err)
	}
	return created
}

// Lookup reads a session by its token, with the default consistency.
func (m *Member) Lookup(token session.Token) (session.View, error) {
	return m.Get(context.Background(), token, session.Client{}, false, session.Consistency{})
}

// MustLive fails the test unless the token is accepted.
func (m *Member) MustLive(token session.Token) session.View {
	m.Log.T.Helper()
	v, err := m.Lookup(token)
	if err != nil {
		m.Log.T.Fatalf("get %v: %v", token, err)
	}
	return v
}

// MustDead fails the test unless the token is rejected.
func (m *Member) MustDead(token session.Token) {
	m.Log.T.Helper()
	_, err := m.Lookup(token)
	WantCode(m.Log.T, err, session.CodeSessionInvalid)
}

// WantCode fails the test unless err has the code. An empty code means that err must be
// nil.
func WantCode(t Tester, err error, want session.Code) {
	t.Helper()
	if got := session.CodeOf(err); got != want {
		t.Fatalf("got %q (%v), want %q", got, err, want)
	}
	if _, ok := errors.AsType[*session.Error](err); err != nil && !ok {
		t.Fatalf("%v is no error of the domain", err)
	}
}

// AllEvents returns all events in the table.
func (m *Member) AllEvents() []session.Event {
	m.Log.T.Helper()
	var all []session.Event
	must.Do(m.Log.T, m.Table.Scan([]byte{format.PrefixEvent}, format.PrefixEnd([]byte{format.PrefixEvent}), func(key, value []byte) bool {
		e := must.Get(format.DecodeEvent(format.ParseEventKey(key), value))(m.Log.T)
		all = append(all, e)
		return true
	}))
	return all
}

// Happened returns the types and reasons of all events except the first n.
func (m *Member) Happened(n int) []string {
	m.Log.T.Helper()
	var all []string
	for _, e := range m.AllEvents()[n:] {
		what := e.Type.String()
		if e.Reason != "" {
			what += " " + e.Reason
		}
		all = append(all, what)
	}
	return all
}

// Stored returns the value of a key in the member's table, or nil.
func (m *Member) Stored(key []byte) []byte {
	m.Log.T.Helper()
	value, _, err := m.Table.Get(key)
	if err != nil {
		m.Log.T.Fatal(err)
	}
	return value
}

// Meta returns the counts that the member's table holds.
func (m *Member) Meta() format.Meta {
	m.Log.T.Helper()
	kept := must.Get(format.DecodeMeta(m.Stored(format.MetaStateKey)))(m.Log.T)
	return kept
}

// Pending returns the pending bulk changes.
func (m *Member) Pending() (all *format.Operations) {
	m.Log.T.Helper()
	must.Do(m.Log.T, m.Machine.View(func(v *fsm.View) error { all = v.Ops; return nil }))
	return all
}

// Incarnations returns how many processes have commands whose outcomes are stored.
func (m *Member) Incarnations() (n int) {
	m.Log.T.Helper()
	must.Do(m.Log.T, m.Table.Scan([]byte{format.PrefixIncarnation}, format.PrefixEnd([]byte{format.PrefixIncarnation}), func(_, _ []byte) bool { n++; return true }))
	return n
}

// Fixed returns an array of ascending bytes, the first of which has the given value.
func Fixed[T ~[16]byte | ~[32]byte](first byte) (b T) {
	for i := range len(b) {
		b[i] = first + byte(i)
	}
	return b
}

// Canonical parses the data of a new session.
func Canonical(text string) session.Canonical {
	data, err := session.ParseCanonical([]byte(text))
	if err != nil {
		panic(err)
	}
	return data
}
