package fsm_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/fsm"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/storage"
)

// choices builds commands from a sequence of random or fuzzed bytes. Each byte makes
// one choice. When no byte is left, every choice takes the first option.
type choices struct {
	left      []byte
	seq       [3]uint64 // last request number of each proposing process
	operating bool      // also choose the newest versions of commands, and more commands that change many sessions
	limiting  bool      // also choose the fields of format.LevelAccess
}

// chosen returns choices from n random bytes, which are always the same for one seed.
func chosen(seed uint64, n int) *choices {
	chance := rand.New(rand.NewPCG(seed, 1))
	c := &choices{left: make([]byte, n)}
	for i := range c.left {
		c.left[i] = byte(chance.Uint32())
	}
	return c
}

// operated makes the choices include the newest versions of commands.
func (c *choices) operated() *choices {
	c.operating = true
	return c
}

func (c *choices) n(n int) int {
	if len(c.left) == 0 {
		return 0
	}
	b := c.left[0]
	c.left = c.left[1:]
	return int(b) % n
}

func oneOf[T any](c *choices, of ...T) T { return of[c.n(len(of))] }

func (c *choices) id() session.ID {
	if c.operating {
		return session.ID{1, byte(c.n(32)), 15: 1}
	}
	return session.ID{1, byte(c.n(8)), 15: 1}
}

func (c *choices) hash() session.SecretHash { return session.SecretHash{byte(c.n(2))} }

func (c *choices) user() string { return oneOf(c, "alice", "bob", "") }

// counted returns a number of sessions that a node may have counted for a command, or nil
// for a node that has not counted.
func (c *choices) counted() *uint64 {
	n := uint64(c.n(5))
	if n == 4 {
		return nil
	}
	return &n
}

func (c *choices) ip() string {
	return oneOf(c, "", "192.0.2.2", fmt.Sprintf("198.51.%d.1", c.n(12)), fmt.Sprintf("2001:db8:%d::1", c.n(3)), "unix")
}

func (c *choices) at(now session.Time) session.Time {
	return now.Add(oneOf(c, 0, -time.Millisecond, -time.Second, -10*time.Minute, time.Hour))
}

func (c *choices) actor(now session.Time) *session.Actor {
	if c.operating && c.n(4) > 0 {
		a := &session.Actor{Service: true}
		if c.n(4) == 3 {
			a.Session = &session.Proof{ID: c.id(), Hash: c.hash()}
		}
		return a
	}
	if c.n(16) == 15 {
		return nil
	}
	a := &session.Actor{Service: c.n(2) == 0, Client: session.Client{IP: oneOf(c, "", "192.0.2.1")}}
	if c.n(2) == 1 {
		a.Session = &session.Proof{ID: c.id(), Hash: c.hash()}
	}
	if c.n(3) == 2 {
		a.Login = &session.Login{UserID: oneOf(c, "alice", "bob"), IssuedAt: c.at(now) / 1000 * 1000}
	}
	return a
}

func (c *choices) data() []byte {
	return []byte(oneOf(c, `{}`, `{"n":1}`, `{"n":null,"cart":[1,2]}`, `{"a":{"b":2}}`, `[]`, ``, `{"n":1,"n":2}`))
}

func (c *choices) request(e *format.Envelope, now session.Time) {
	if c.n(4) == 0 {
		return
	}
	i := c.n(len(c.seq))
	c.seq[i]++
	sequence := c.seq[i] - min(c.seq[i]-1, uint64(c.n(3)))
	e.Request = &format.RequestID{Incarnation: uint64(i + 1), Sequence: sequence, Lowest: max(1, sequence-min(sequence, uint64(c.n(5))))}
	e.ProposedAt = c.at(now)
	if c.n(3) == 2 {
		e.Idem = &session.Idempotency{Scope: [32]byte{byte(c.n(3))}, Body: [32]byte{byte(c.n(2))}}
	}
}

// tokensCommand returns a command that stores or refreshes a provider's tokens.
func (c *choices) tokensCommand() []byte {
	sealed := []byte("sealed")
	if c.n(2) == 0 {
		actor := &session.Actor{Service: c.n(8) > 0, Session: &session.Proof{ID: c.id(), Hash: c.hash()}}
		return format.EncodeCommand(format.Envelope{Type: format.CmdSetTokens, Actor: actor}, &format.SetTokensBody{Sealed: sealed})
	}
	return format.EncodeCommand(format.Envelope{Type: format.CmdRefreshTokens}, &format.RefreshTokensBody{
		ID: c.id(), Step: format.RefreshStep(max(1, c.n(8)-1)), Claim: uint64(c.n(3)), WaitMillis: oneOf[int64](c, 0, 15_000), Sealed: sealed,
		Seen: format.TokensDigest(format.EncodeTokens(&format.TokensRecord{Sealed: sealed})),
	})
}

// operatorCommand returns a command that logs everyone out, or that erases a user's events.
func (c *choices) operatorCommand(now session.Time) []byte {
	if c.n(3) == 0 {
		b := &format.EraseEventsBody{UserID: oneOf(c, "alice", "bob")}
		for index := range uint64(c.n(128)) { // all events up to some entry, because the oldest must go first
			for ordinal := range uint32(12) {
				b.Keys = append(b.Keys, format.EventKey(session.EventID{Index: index, Ordinal: ordinal}))
			}
		}
		return format.EncodeCommand(format.Envelope{Type: format.CmdEraseEvents}, b)
	}
	return format.EncodeCommand(format.Envelope{Type: format.CmdRevokeAll}, &format.RevokeAllBody{
		Selection: session.Selection{TenantID: oneOf(c, "", "acme"), CreatedAfter: oneOf(c, 0, c.at(now)), CreatedBefore: oneOf(c, 0, c.at(now))},
		Empty:     session.Namespaces{Items: oneOf(c, nil, []string{"ns"}), Redis: oneOf(c, nil, []string{"ns"})},
	})
}

func (c *choices) command(now session.Time) []byte {
	if c.limiting && c.n(16) == 15 {
		return c.operatorCommand(now)
	}
	if c.limiting && c.n(5) == 4 {
		return c.tokensCommand()
	}
	e := format.Envelope{Type: format.CommandType(1 + c.n(int(format.CmdLogout+format.CmdDeleteItems-format.CmdRestored)))}
	if e.Type > format.CmdLogout {
		e.Type += format.CmdRestored - format.CmdLogout
	}
	if c.operating {
		if c.n(3) > 0 {
			e.Type = oneOf(c, format.CmdCreate, format.CmdCreate, format.CmdCreate, format.CmdPatchUser, format.CmdReserve, format.CmdRevokeUser, format.CmdLogout, format.CmdRotate, format.CmdPutItem, format.CmdDeleteItems, format.CmdSweep,
				format.CmdChangeValues, format.CmdChangeValues, format.CmdChangeValues, format.CmdFlushValues, format.CmdBlinding, format.CmdStepUp, format.CmdStepUp, format.CmdRevoke)
		}
		e.Version = e.Type.Versions() - uint8(c.n(8)/7)*(e.Type.Versions()-1)
		if e.Version > 2 {
			e.Version -= uint8(c.n(int(e.Version) - 1))
		}
	}
	var body format.CommandBody
	switch e.Type {
	case format.CmdTick:
	case format.CmdSweep:
		body = &format.SweepBody{
			Limit: uint64(c.n(5)), EventMillis: int64(oneOf(c, 1<<30, 60_000, 0)),
			EventCount: uint64(oneOf(c, 1000, 5, 0)), IdempotencyKeys: uint64(oneOf(c, 1000, 2, 0)),
		}
	case format.CmdTouch:
		e.Version = uint8(1 + c.n(2))
		b := &format.TouchBody{Change: uint8(c.n(3)), GapMillis: 60_000}
		for range c.n(4) {
			b.Touches = append(b.Touches, format.Touch{ID: c.id(), Active: c.at(now), IP: c.ip(), UserAgent: oneOf(c, "", "x")})
		}
		body = b
	case format.CmdReuse:
		body = &format.ReuseBody{ID: c.id(), Hash: c.hash()}
	default:
		e.Actor = c.actor(now)
		c.request(&e, now)
		body = c.body(e.Type)
		if b, ok := body.(*format.LogoutBody); ok && e.Version > 1 {
			b.WithoutSID = b.SID != "" && b.Subject != "" && c.n(2) == 1
			b.IssuedAt = now.Add(time.Duration(c.n(3)-1) * 20 * time.Second)
			if e.Version > 2 {
				b.ReceivedAt = now.Add(-oneOf(c, 0, time.Second, 30*time.Hour))
				b.IssuedAt -= now - b.ReceivedAt
			}
		}
	}
	if c.limiting {
		c.limit(&e, body)
	}
	if b, ok := body.(*format.CreateBody); ok && e.Version > 2 {
		b.Data, _ = session.CanonicalObject(b.Data) // as the proposing node does
	}
	return format.EncodeCommand(e, body)
}

// limit adds the fields of format.LevelAccess to a command.
func (c *choices) limit(e *format.Envelope, body format.CommandBody) {
	if a := e.Actor; a != nil && a.Service {
		a.TenantID, a.ForUser = oneOf(c, "", "", "", "acme"), c.n(4) == 3
		e.Key = session.KeyRef{Hash: KeyHash(c.n(64)), Name: "web"}
	} else if a != nil && a.Login != nil {
		a.Login.Issuer, a.Login.Subject, a.Login.SID = "iss", "sub", oneOf(c, "", "sid")
	}
	switch b := body.(type) {
	case *format.CreateBody:
		if e.Version > 2 {
			b.Writable, b.WithinTenant = oneOf(c, nil, []string{}, []string{"a"}), e.Actor != nil && e.Actor.TenantID != ""
			b.Remember = oneOf(c, session.RememberUnset, session.RememberYes, session.RememberNo)
		}
		if e.Version > 3 && e.Idem != nil {
			b.Sealed = []byte("sealed")
		}
	case *format.ChangeValuesBody:
		for i := range b.Ops {
			b.Ops[i].Guarded = e.Version > 2 && c.n(2) == 1
		}
	case *format.SweepBody:
		b.Hold = e.Version > 1 && c.n(2) == 1
		if e.Version > 2 && c.n(4) == 3 {
			b.Operation = uint64(c.n(8))
		}
	case *format.RevokeUserBody:
		if e.Version > 2 && c.n(2) == 1 {
			b.Keep = c.id()
		}
	}
}

func (c *choices) body(what format.CommandType) format.CommandBody {
	switch what {
	case format.CmdCreate:
		b := &format.CreateBody{
			ID: c.id(), Hash: c.hash(), UserID: c.user(), TenantID: oneOf(c, "", "acme"), Data: c.data(),
			IdleMillis: int64(oneOf(c, 60_000, 1000, 3_600_000, 0)), AbsMillis: int64(oneOf(c, 3_600_000, 90_000, 1000)),
			Label: oneOf(c, "", "phone"), MaxPerUser: uint64(c.n(4)), Reject: c.n(2) == 1,
		}
		if c.n(2) == 1 {
			b.Issuer, b.Subject, b.SID, b.Method = "iss", oneOf(c, "", "sub"), oneOf(c, "", "sid"), "pwd"
			if c.operating && c.n(2) == 1 {
				b.Method, b.AuthTime = session.MethodJWT, Midnight+session.Time(c.n(256))*1000
			}
		}
		if c.n(2) == 1 {
			b.Carry = []string{"cart"}
		}
		if c.operating {
			for range c.n(4) {
				id := c.id()
				b.Evict = append(b.Evict, id[:]...)
			}
			b.Level, b.Reason = oneOf(c, "", "aal1"), oneOf(c, "", "", "ticket")
		}
		return b
	case format.CmdPatch:
		b := &format.PatchBody{Patch: c.data(), IfVersion: uint64(c.n(3))}
		if c.n(2) == 1 {
			b.Target = c.id()
		}
		if c.n(3) == 2 {
			label := oneOf(c, "", "laptop", "\x00")
			b.Label = &label
		}
		return b
	case format.CmdPatchUser:
		b := &format.PatchUserBody{UserID: c.user(), Patch: c.data()}
		if c.operating && c.n(2) == 1 {
			b.Reserved, b.Counted = uint64(c.n(16)), c.counted()
		}
		return b
	case format.CmdReserve:
		return &format.ReserveBody{UserID: c.user(), Patch: c.data(), Release: uint64(c.n(64) / 48 * c.n(16))}
	case format.CmdRevoke:
		b := &format.RevokeBody{}
		if c.n(2) == 1 {
			b.Target = c.id()
		}
		return b
	case format.CmdRotate:
		return &format.RotateBody{Hash: c.hash(), Sealed: []byte("sealed")}
	case format.CmdStepUp:
		return &format.StepUpBody{
			Hash: c.hash(), Sealed: []byte("sealed"), Issuer: "iss", Subject: oneOf(c, "", "sub"), SID: oneOf(c, "", "sid", "other"),
			AuthTime: Midnight + session.Time(c.n(256)), Level: oneOf(c, "aal2", "aal3"), Methods: "pwd otp",
		}
	case format.CmdLogout:
		return &format.LogoutBody{
			Issuer: "iss", SID: oneOf(c, "", "sid"), Subject: oneOf(c, "sub", ""), UserID: c.user(), KeepMillis: 3_600_000, Token: [32]byte{byte(c.n(4))},
		}
	case format.CmdRevokeUser:
		b := &format.RevokeUserBody{UserID: c.user(), KeepCurrent: c.n(2) == 1, KeepMillis: int64(oneOf(c, 3_600_000, 0, 1000))}
		if c.operating {
			b.Counted = c.counted()
		}
		return b
	case format.CmdChangeValues:
		return c.changeValuesBody()
	case format.CmdFlushValues:
		return &format.FlushValuesBody{Namespace: oneOf(c, ":ns", ":other")}
	case format.CmdBlinding:
		return &format.BlindingBody{Sealed: []byte(oneOf(c, "one", "two")), Old: []byte(oneOf(c, "", "one", "two"))}
	case format.CmdDeleteItems:
		return &format.ItemBody{Namespace: "ns", Owner: c.user()}
	}
	if what > format.CmdRestored && what < format.CmdReserve {
		return c.itemBody()
	}
	return nil
}

func (c *choices) itemBody() *format.ItemBody {
	return &format.ItemBody{
		Namespace: oneOf(c, "ns", "ns", "other", "?"), Key: oneOf(c, "a", "b", "ab", ""), Owner: c.user(),
		Value: []byte(oneOf(c, "1", "text", "-7", "9007199254740991", "")), ContentType: oneOf(c, "", "text/plain"),
		TTLMillis: int64(oneOf(c, 60_000, 1000, 3_600_000, 0)), By: int64(c.n(5) - 2), IfAbsent: c.n(8) == 7, IfPresent: c.n(8) == 7, IfVersion: uint64(c.n(16) / 15),
	}
}

func (c *choices) changeValuesBody() *format.ChangeValuesBody {
	b := &format.ChangeValuesBody{Namespace: oneOf(c, ":ns", ":ns", ":ns", ":other")}
	if c.n(8) == 7 {
		b.Guards = []format.ValueGuard{{Key: session.BlindedKey{byte(c.n(6))}}}
	}
	for range 1 + c.n(4) {
		o := format.ValueOp{
			Kind: uint8(c.n(9)), Key: session.BlindedKey{byte(c.n(6))}, Sealed: []byte("sealed"), Data: []byte(oneOf(c, "1", "text", "", "9223372036854775807")),
			By: int64(c.n(5) - 2), ExpiryMode: uint8(c.n(5)), Expiry: int64(oneOf(c, 60_000, 1000, 0, -5, 1_767_225_700_000)), If: uint8(max(c.n(16)-8, 0)), Final: c.n(3) == 2,
		}
		if c.n(2) == 1 {
			o.Fields = format.EncodeValueFields([]session.ValueField{{Name: oneOf(c, "a", "b"), Data: o.Data}, {Name: oneOf(c, "c", "d", "a")}})
		}
		b.Ops = append(b.Ops, o)
	}
	return b
}

// history returns a log of n entries at irregular times. Each entry has one to four
// commands.
func (c *choices) history(n int) (entries []Entry) {
	now := Midnight
	entries = append(entries, Entry{Stamp: now})
	for range n {
		pause := oneOf(c, 0, time.Millisecond, 500*time.Millisecond, 20*time.Second, 7*time.Minute, 25*time.Hour)
		if c.operating && c.n(8) > 0 {
			pause = min(pause, time.Second)
		}
		now = now.Add(pause)
		e := Entry{Stamp: now}
		for range 1 + c.n(4) {
			e.Commands = append(e.Commands, c.command(now))
		}
		entries = append(entries, e)
	}
	return entries
}

// replay applies a log to a new machine, and calls the given function after each entry.
// It returns one state hash for each entry.
func replay(t *testing.T, entries []Entry, between func(m *Member, i int)) (hashes []uint64) {
	t.Helper()
	l := &Log{T: t, Dir: t.TempDir()}
	l.Limited(func(n *fsm.Limits) { n.Rewrites = 0 }) // as when the logs in testdata were written
	m := &Member{Log: l, Path: filepath.Join(l.Dir, "t.db")}
	m.Open()
	defer func() { _ = m.Table.Close() }()
	for i, e := range entries {
		l.Entries = append(l.Entries, e)
		m.CatchUp()
		_, hash := m.Machine.Hash()
		hashes = append(hashes, hash)
		between(m, i)
		if index, again := m.Machine.Hash(); again != hash || index != uint64(i+1) {
			t.Fatalf("entry %d left hash %x, and afterwards it was %x at %d", i+1, hash, again, index)
		}
		if i%50 == 0 || i == len(entries)-1 {
			CheckMachine(t, m.Machine)
		}
	}
	return hashes
}

func TestReplay_SameLogGivesSameState(t *testing.T) {
	for seed, kind := range []func(*choices, int) []Entry{(*choices).history, (*choices).loginHistory, (*choices).history, (*choices).access, (*choices).retention} {
		entries := kind(chosen(uint64(seed), 40_000), 400)
		want := replay(t, entries, func(*Member, int) {})
		for name, between := range map[string]func(m *Member, i int){
			"flushed now and then": func(m *Member, i int) {
				if i%7 == 0 {
					m.Flush()
				}
			},
			"flushed and crashed": func(m *Member, i int) {
				if i%13 == 0 {
					m.Flush()
				}
				if i%29 == 0 {
					m.Crash()
				}
			},
			"closed and opened at each of the first entries": func(m *Member, i int) {
				if i < 60 {
					m.Flush()
					m.Crash()
				}
			},
			"handed out twice": func(m *Member, i int) {
				for k, e := range m.Log.Entries {
					if replies := m.Machine.Apply(uint64(k+1), 1, int64(e.Stamp), e.Commands, true); replies != nil {
						t.Fatal("an entry was applied twice")
					}
				}
			},
			"carried over by an archive": func(m *Member, i int) {
				if i%37 != 0 {
					return
				}
				archive := m.Exported()
				must.Do(t, m.Table.Close())
				must.Do(t, os.Remove(m.Path))
				entries := m.Log.Entries
				m.Log.Entries = nil
				m.Open()
				m.Log.Entries = entries
				must.Do(t, m.Machine.Import(bytes.NewReader(archive)))
			},
		} {
			t.Run(fmt.Sprintf("%s, log %d", name, seed), func(t *testing.T) {
				got := replay(t, entries, between)
				for i := range want {
					if got[i] != want[i] {
						t.Fatalf("entry %d of %v left hash %x, want %x", i+1, entries[i].Stamp, got[i], want[i])
					}
				}
			})
		}
	}
}

// FuzzApply applies commands that the fuzzer chooses. Run it with -fuzzminimizetime 1x.
// Otherwise the fuzzer spends its time on minimizing inputs, because random differences
// in the table look like new coverage.
func FuzzApply(f *testing.F) {
	f.Add([]byte{})
	f.Add(bytes.Repeat([]byte{1, 0, 0, 0, 0, 0, 3, 7, 250, 19}, 40))
	for seed := range uint64(8) {
		f.Add(chosen(seed, 600).left)
	}
	// All runs share one table, which is never flushed, because opening a file takes longer
	// than filling the table.
	table := must.Get(storage.Open(filepath.Join(f.TempDir(), "t.db"), Quiet()))(f)
	f.Cleanup(func() { _ = table.Close() })
	f.Fuzz(func(t *testing.T, raw []byte) {
		m := emptied(t, table)
		c := &choices{left: raw, operating: len(raw)%2 == 1, limiting: len(raw)%4 == 3}
		m.Limits.Rewrites = uint64(len(raw) % 3)
		for i, e := range c.history(min(len(raw)/4, 60)) {
			if e.Commands == nil {
				m.Begin(uint64(i+1), 1, int64(e.Stamp), Cluster)
				continue
			}
			for _, reply := range m.Apply(uint64(i+1), 1, int64(e.Stamp), e.Commands, true) {
				must.Get(format.DecodeReply(reply))(t)
			}
		}
		CheckMachine(t, m)
	})
}

// emptied deletes everything in the table, and returns a new machine for it.
func emptied(t *testing.T, table *storage.Table) *fsm.Machine {
	t.Helper()
	var all storage.Batch
	must.Do(t, table.Scan([]byte{0}, nil, func(key, _ []byte) bool {
		all.Delete(bytes.Clone(key))
		return true
	}))
	table.Write(&all)
	table.Advance(1, 1)
	m := must.Get(fsm.Open(table))(t)
	WatchRejections(t, m)
	return m
}
