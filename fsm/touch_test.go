package fsm_test

import (
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

// visits returns a log in which three sessions are used from many networks.
func (c *choices) visits(n int) (entries []Entry) {
	now := Midnight
	entries = append(entries, Entry{Stamp: now})
	for i := range byte(3) {
		e := format.Envelope{Type: format.CmdCreate, Actor: &session.Actor{Service: true, Client: session.Client{IP: oneOf(c, "192.0.2.1", "2001:db8::1", ""), UserAgent: "x"}}}
		body := &format.CreateBody{ID: session.ID{1, i, 15: 1}, IdleMillis: 3_600_000, AbsMillis: 86_400_000, Data: []byte("{}")}
		entries = append(entries, Entry{Stamp: now, Commands: [][]byte{format.EncodeCommand(e, body)}})
	}
	for range n {
		now = now.Add(oneOf(c, time.Second, time.Minute))
		b := &format.TouchBody{Change: uint8(oneOf(c, session.ClientChangeLog, session.ClientChangeOff)), GapMillis: 60_000}
		for range 1 + c.n(3) {
			id := session.ID{1, byte(c.n(3)), 15: 1}
			b.Touches = append(b.Touches, format.Touch{ID: id, Active: c.at(now), IP: c.ip(), UserAgent: oneOf(c, "x", "x", "", "y")})
		}
		e := format.Envelope{Type: format.CmdTouch, Version: uint8(oneOf(c, 2, 2, 2, format.FirstVersion))}
		entries = append(entries, Entry{Stamp: now, Commands: [][]byte{format.EncodeCommand(e, b)}})
	}
	return entries
}

func TestTouch_StoredNetworksAreBounded(t *testing.T) {
	most := 0
	for seed := range uint64(20) {
		replay(t, chosen(seed, 4000).visits(200), func(m *Member, i int) {
			for id := range byte(3) {
				raw, ok, err := m.Table.Get(format.SessionKey(session.ID{1, id, 15: 1}))
				if err != nil {
					t.Fatal(err)
				}
				if !ok {
					continue
				}
				rec := must.Get(format.DecodeSession(session.ID{1, id, 15: 1}, raw))(t)
				most = max(most, len(rec.Networks))
			}
		})
	}
	if most != session.MaxNetworks { // the random clients must reach the limit at least once
		t.Errorf("a session stores %d networks, want %d", most, session.MaxNetworks)
	}
}

// A session stores only the beginning of a very long user agent. The same client must not
// be suspicious because its full user agent differs from the stored part.
func TestClientChange_IgnoresTruncatedUserAgent(t *testing.T) {
	for _, level := range []uint16{format.LevelFirst, format.KnownLevel} {
		l := NewLog(t, 1, func(c *Config) { c.Policy.ClientChange = session.ClientChangeRevoke }, AtLevel(level))
		client := session.Client{IP: "192.0.2.1", UserAgent: "Browser " + strings.Repeat("x", session.MaxUserAgentBytes)}
		actor := Service()
		actor.Client = client
		created := must.Get(l.Members[0].Create(t.Context(), session.Create{Actor: actor, UserID: "alice"}))(t)
		l.Advance(time.Second)
		if _, err := l.Members[0].Get(t.Context(), created.Token, client, true, session.Consistency{}); err != nil {
			t.Errorf("at level %d: %v", level, err)
		}
	}
}

// A node that lags behind may not know all networks of a session, and may therefore
// report a known client as suspicious. The machine checks the client again, and must not
// end the session.
func TestClientChange_LaggingNodeSparesKnownClient(t *testing.T) {
	l := NewLog(t, 2, func(c *Config) { c.Policy.ClientChange = session.ClientChangeRevoke })
	actor := Service()
	actor.Client = session.Client{IP: "192.0.2.1", UserAgent: "x"}
	created := must.Get(l.Members[0].Create(t.Context(), session.Create{Actor: actor, UserID: "alice"}))(t)
	l.Set(func() { l.Members[1].Behind = true })
	change := &format.TouchBody{Change: uint8(session.ClientChangeOff), Touches: []format.Touch{
		{ID: created.Token.ID, Active: l.Now, IP: "198.51.100.1", UserAgent: "x"},
	}}
	l.Entry(format.EncodeCommand(format.Envelope{Type: format.CmdTouch, Version: 2}, change))
	l.Advance(time.Second)
	visitor := session.Client{IP: "198.51.100.2", UserAgent: "x"}
	if _, err := l.Members[1].Get(t.Context(), created.Token, visitor, true, session.Consistency{}); err != nil {
		t.Errorf("a node that is behind says %v", err)
	}
	if _, err := l.Members[0].Lookup(created.Token); err != nil {
		t.Errorf("the session has ended: %v", err)
	}
}

// Only one command ends the session of a suspicious client. That client's other requests must fail too.
func TestClientChange_RejectsClientIfSessionHasJustEnded(t *testing.T) {
	for name, fault := range map[string]func(*Log){
		"overlapping requests":  func(l *Log) { l.Members[1].Behind = true },
		"the response was lost": func(l *Log) { l.ResponsesLost = 1 },
	} {
		t.Run(name, func(t *testing.T) {
			l := NewLog(t, 2, func(c *Config) { c.Policy.ClientChange = session.ClientChangeRevoke })
			ada := l.Members[0].Created(session.Create{Actor: From(Service(), "192.0.2.1", "browser"), UserID: "ada"})
			l.Set(func() { fault(l) })
			other := session.Client{IP: "198.51.100.1", UserAgent: "curl"}
			for i := range 2 {
				v, err := l.Members[1].Get(t.Context(), ada.Token, other, true, session.Consistency{})
				if session.CodeOf(err) != session.CodeSessionInvalid {
					t.Errorf("request %d gets the session of %q, and the error %v", i+1, v.Session.UserID, err)
				}
			}
		})
	}
}

func TestClientChange_GuardsAccessToken(t *testing.T) {
	l := NewLog(t, 1, func(c *Config) { c.Policy.ClientChange = session.ClientChangeRevoke })
	m := l.Members[0]
	token := m.Created(session.Create{Actor: From(Service(), "192.0.2.1", "browser"), UserID: "ada"}).Token
	backend := BackendOf(token)
	must.Get(m.SetTokens(t.Context(), session.SetTokens{Actor: backend, Tokens: session.ProviderTokens{Issuer: "idp", Access: "a"}}))(t)
	for _, known := range []session.Actor{backend, From(backend, "192.0.2.2", "browser")} {
		_, _, err := m.AccessToken(t.Context(), known, session.Consistency{})
		must.Do(t, err)
	}

	_, _, err := m.AccessToken(t.Context(), From(backend, "198.51.100.1", "curl"), session.Consistency{})
	WantCode(t, err, session.CodeSessionInvalid)
	m.MustDead(token)
}
