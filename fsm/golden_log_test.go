package fsm_test

import (
	"encoding/hex"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

// newLogs makes logs for new files. The flag -update writes them, and does not change existing files.
var newLogs = map[string]func(entries int) []Entry{
	"log-history.v1.hex":    chosen(14, 6000).loginHistory,
	"log-storedkeys.v1.hex": chosen(15, 6000).storedKeys,
	"log-logouts.v3.hex":    chosen(16, 6000).logouts,
	"log-visitors.v1.hex":   visitors,
	"log-outages.v1.hex":    outages,
	"log-links.v1.hex":      links,
	"log-moves.v1.hex":      moves,
	"log-erase.v1.hex":      Erasures,
	"log-confirm.v1.hex":    confirmations,
	"log-namesakes.v1.hex":  sharedIDs,
	"log-issuedat.v1.hex":   datedLogins,
	"log-restorekey.v1.hex": restoredKeys,
	"log-access.v1.hex":     func(n int) []Entry { return chosen(17, 30_000).access(2 * n) },
	"log-sweep.v3.hex":      func(n int) []Entry { return chosen(18, 30_000).retention(2 * n) },
}

// Each file holds a log and the state hash after each of its entries. Every later
// release must compute the same hashes.
func TestReplay_GoldenLogsKeepStateHashes(t *testing.T) {
	for file, made := range newLogs {
		if _, err := os.Stat(filepath.Join("testdata", file)); err != nil && *update {
			keptFile(t, file, writtenLog(t, made(60)))
		}
	}
	files, err := filepath.Glob("testdata/log*.hex")
	if err != nil || len(files) < 10 {
		t.Fatalf("there are only the logs %q, %v", files, err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			entries, want := readLog(t, keptFile(t, filepath.Base(file), ""))
			if len(entries) < 50 {
				t.Fatalf("the log has %d entries", len(entries))
			}
			for i, hash := range replay(t, entries, func(*Member, int) {}) {
				if hash != want[i] {
					t.Fatalf("entry %d makes the state %016x, and made %016x", i+1, hash, want[i])
				}
			}
		})
	}
}

// loginHistory returns a log that begins at the feature level of histories, and in which logins are rejected.
func (c *choices) loginHistory(n int) []Entry {
	entries := c.operated().history(n)
	raise := format.EncodeCommand(format.Envelope{Type: format.CmdLevel}, &format.LevelBody{Level: format.LevelJournal})
	entries[1].Commands = append([][]byte{raise}, entries[1].Commands...)
	for i := 5; i < len(entries); i += 5 {
		rejection := format.EncodeCommand(format.Envelope{Type: format.CmdRejection, Actor: &session.Actor{Client: session.Client{IP: "192.0.2.1"}}}, &format.RejectionBody{UserID: "alice", Reason: "expired"})
		entries[i].Commands = append(entries[i].Commands, rejection)
	}
	return entries
}

// storedKeys returns a log in which keys are created, used and revoked.
func (c *choices) storedKeys(n int) []Entry {
	entries := c.loginHistory(n)
	raise := format.EncodeCommand(format.Envelope{Type: format.CmdLevel}, &format.LevelBody{Level: format.LevelJoinIndex})
	entries[2].Commands = append([][]byte{raise}, entries[2].Commands...)
	for i := 3; i < len(entries); i++ {
		hash, next := KeyHash(i/4), KeyHash(i/4+1)
		what := [...]format.CommandType{format.CmdCreateKey, format.CmdNoteKeys, format.CmdRevokeKey, format.CmdCreateKey}[i%4]
		role := [...]string{"operator", "service", "redis"}[i%3]
		body := map[format.CommandType]format.CommandBody{
			format.CmdCreateKey: &format.CreateKeyBody{Hash: hash, Key: session.StoredKey{Name: fmt.Sprint("key", i/8), Role: role, Namespaces: []string{"carts"}}},
			format.CmdNoteKeys:  &format.NoteKeysBody{Used: [][]byte{hash[:], next[:]}, At: entries[i].Stamp, Inform: i%8 == 1, Informed: []string{"n1"}},
			format.CmdRevokeKey: &format.RevokeKeyBody{Hash: hash, Name: "file", Role: role, Operators: [][]byte{next[:]}},
		}[what]
		entries[i].Commands = append(entries[i].Commands, format.EncodeCommand(format.Envelope{Type: what}, body))
	}
	return entries
}

// logouts returns a log with logouts that are applied late.
func (c *choices) logouts(n int) []Entry {
	entries := c.loginHistory(n)
	raise := format.EncodeCommand(format.Envelope{Type: format.CmdLevel}, &format.LevelBody{Level: format.LevelJoinIndex})
	entries[2].Commands = append([][]byte{raise}, entries[2].Commands...)
	for i := 5; i < len(entries); i += 5 {
		received := entries[i-i%3].Stamp
		logout := format.EncodeCommand(format.Envelope{Type: format.CmdLogout, Version: 3}, &format.LogoutBody{
			Issuer: "iss", SID: oneOf(c, "", "sid"), Subject: "sub", UserID: "alice", KeepMillis: 3_600_000, Token: [32]byte{9, byte(i)},
			IssuedAt: received.Add(-time.Second), ReceivedAt: received,
		})
		entries[i].Commands = append(entries[i].Commands, logout)
	}
	return entries
}

// access returns a log in which commands name their keys, tenants, and logins.
func (c *choices) access(n int) []Entry {
	c.limiting = true
	entries := c.storedKeys(n)
	raise := format.EncodeCommand(format.Envelope{Type: format.CmdLevel}, &format.LevelBody{Level: format.LevelAccess})
	entries[3].Commands = append([][]byte{raise}, entries[3].Commands...)
	return entries
}

// retention returns a log at the level at which sweeps delete histories as early as other events, and tenants have pools.
func (c *choices) retention(n int) []Entry {
	entries := c.access(n)
	raise := format.EncodeCommand(format.Envelope{Type: format.CmdLevel}, &format.LevelBody{Level: format.LevelRetention})
	entries[4].Commands = append([][]byte{raise}, entries[4].Commands...)
	for i := 8; i < len(entries); i += 4 {
		body := &format.SweepBody{Limit: 2, EventMillis: 60_000, EventCount: 20, IdempotencyKeys: 5, Operation: uint64(i % 3 * i / 20)}
		entries[i].Commands = append(entries[i].Commands, format.EncodeCommand(format.Envelope{Type: format.CmdSweep, Version: 3}, body))
	}
	for i := 6; i < len(entries); i++ {
		e := format.Envelope{Type: format.CmdCreate, Version: 4, Actor: &session.Actor{Service: true, TenantID: oneOf(c, "acme", "globex")}}
		var body format.CommandBody = &format.CreateBody{
			ID: c.id(), Hash: c.hash(), UserID: "alice", TenantID: e.Actor.TenantID, IdleMillis: 60_000, AbsMillis: 90_000, WithinTenant: true,
			MaxPerUser: uint64(c.n(3)), Evict: new(c.id())[:],
		}
		switch i % 10 {
		case 3:
			e, body = format.Envelope{Type: format.CmdRemember, Version: 1}, &format.RememberBody{Count: 2, Sealed: []byte("sealed")}
		case 7:
			e = format.Envelope{Type: format.CmdRevokeAll, Version: 2}
			body = &format.RevokeAllBody{Selection: session.Selection{TenantID: "acme"}, Empty: session.Namespaces{Redis: []string{"ns"}}, Final: true}
		}
		c.request(&e, entries[i].Stamp)
		entries[i].Commands = append(entries[i].Commands, format.EncodeCommand(e, body))
	}
	return entries
}

func writtenLog(t *testing.T, entries []Entry) string {
	t.Helper()
	var b strings.Builder
	hashes := replay(t, entries, func(*Member, int) {})
	for i, e := range entries {
		fmt.Fprintf(&b, "entry %d hash %016x\n", int64(e.Stamp), hashes[i])
		for _, command := range e.Commands {
			fmt.Fprintf(&b, "  %x\n", command)
		}
	}
	return b.String()
}

func readLog(t *testing.T, text string) (entries []Entry, hashes []uint64) {
	t.Helper()
	for line := range strings.Lines(text) {
		if command, ok := strings.CutPrefix(line, "  "); ok {
			raw := must.Get(hex.DecodeString(strings.TrimSpace(command)))(t)
			last := &entries[len(entries)-1]
			last.Commands = append(last.Commands, raw)
			continue
		}
		var e Entry
		var hash uint64
		must.Get(fmt.Sscanf(line, "entry %d hash %x", &e.Stamp, &hash))(t)
		entries, hashes = append(entries, e), append(hashes, hash)
	}
	return entries, hashes
}

// keptFile returns the content of a file in testdata. If the flag -update is set, it
// first writes the argument "now" to the file, unless "now" is empty.
func keptFile(t *testing.T, name, now string) string {
	t.Helper()
	path := filepath.Join("testdata", name)
	if *update && now != "" {
		must.Do(t, os.MkdirAll("testdata", 0o755))
		must.Do(t, os.WriteFile(path, []byte(now), 0o644))
	}
	kept := must.Get(os.ReadFile(path))(t)
	return string(kept)
}

// confirmations returns a log with timely and late confirmations and failures, and with lenders whose tokens are right, changed, and gone.
func confirmations(n int) []Entry {
	entries := []Entry{{Stamp: Midnight}}
	add := func(what format.CommandType, version uint8, own *session.Token, body format.CommandBody) session.Time {
		actor, now := Service(), Midnight.Add(time.Duration(len(entries))*time.Second)
		if own != nil {
			actor = BackendOf(*own)
		}
		entries = append(entries, Entry{Stamp: now, Commands: [][]byte{format.EncodeCommand(format.Envelope{Type: what, Version: version, Actor: &actor}, body)}})
		return now
	}
	add(format.CmdLevel, 1, nil, &format.LevelBody{Level: format.LevelRetention})
	for round := 0; len(entries) < n; round++ {
		var pair [2]session.Token
		var at session.Time
		for i := range pair {
			pair[i].ID = session.ID{1, byte(round), byte(i)}
			at = add(format.CmdCreate, 4, nil, &format.CreateBody{
				ID: pair[i].ID, Hash: pair[i].Hash(), UserID: "alice", Data: []byte("{}"), IdleMillis: 60_000, AbsMillis: 60_000, Profile: session.Profile{App: "wiki", Name: "a"},
			})
			add(format.CmdSetTokens, 1, &pair[i], &format.SetTokensBody{Sealed: []byte("first")})
		}
		failure := format.ConfirmBody{ID: pair[1].ID, At: at, Failed: true}
		success := format.ConfirmBody{
			ID: pair[1].ID, At: add(format.CmdConfirm, 1, nil, &failure), Profile: session.Profile{Groups: []string{"b", "a"}, Claims: []session.Claim{{Name: "n", Value: "v"}}},
			Lender: pair[0].ID, Seen: format.TokensDigest(format.EncodeTokens(&format.TokensRecord{Sealed: []byte("first")})), Sealed: []byte("taken"), LenderSealed: []byte("left"),
		}
		switch round % 3 {
		case 1:
			success.Seen++
		case 2:
			add(format.CmdRevoke, 1, nil, &format.RevokeBody{Target: pair[0].ID})
		}
		for _, body := range []*format.ConfirmBody{&success, &success, &failure, {ID: session.ID{2}, At: at}} {
			add(format.CmdConfirm, 1, nil, body)
		}
	}
	return entries
}

// sharedIDs returns a log in which a user tries to end another tenant's confined session, and rejects their own login JWTs. The
// first half has level 9, at which that session ends.
func sharedIDs(n int) []Entry {
	entries := []Entry{{Stamp: Midnight}}
	add := func(what format.CommandType, version uint8, actor session.Actor, body format.CommandBody) {
		command := format.EncodeCommand(format.Envelope{Type: what, Version: version, Actor: &actor}, body)
		entries = append(entries, Entry{Stamp: Midnight.Add(time.Duration(len(entries)) * time.Second), Commands: [][]byte{command}})
	}
	for i, level := range []uint16{format.LevelOutages, format.LevelSharedIDs} {
		add(format.CmdLevel, 1, Service(), &format.LevelBody{Level: level})
		for len(entries) < (i+1)*n/2 {
			own, other := session.Token{ID: session.ID{1, byte(len(entries))}}, session.ID{2, byte(len(entries))}
			login := format.CreateBody{ID: own.ID, Hash: own.Hash(), UserID: "1", Data: []byte("{}"), IdleMillis: 60_000, AbsMillis: 60_000}
			add(format.CmdCreate, 4, Service(), &login)
			login.ID, login.TenantID, login.WithinTenant = other, "shop", true
			add(format.CmdCreate, 4, Service(), &login)
			add(format.CmdRevoke, 1, Holder(own), &format.RevokeBody{Target: other})
			if level == format.LevelSharedIDs {
				add(format.CmdRevokeUser, 4, Holder(own), &format.RevokeUserBody{KeepMillis: 60_000, OnlyLogins: true})
			}
		}
	}
	return entries
}

// datedLogins returns a log in which JWTs without a time of authentication create sessions, a backend steps some of them up, and
// the provider's logouts arrive late. Its first half is below LevelIssuedAt.
func datedLogins(n int) []Entry {
	entries := []Entry{{Stamp: Midnight}}
	now := func() session.Time { return Midnight.Add(time.Duration(len(entries)) * time.Second) }
	add := func(what format.CommandType, version uint8, actor session.Actor, body format.CommandBody) {
		command := format.EncodeCommand(format.Envelope{Type: what, Version: version, Actor: &actor}, body)
		entries = append(entries, Entry{Stamp: now(), Commands: [][]byte{command}})
	}
	for i, level := range []uint16{format.LevelSharedIDs, format.LevelIssuedAt} {
		add(format.CmdLevel, 1, Service(), &format.LevelBody{Level: level})
		for round := 0; len(entries) < (i+1)*n/2; round++ {
			token, sid, issued := session.Token{ID: session.ID{1, byte(len(entries))}}, fmt.Sprint(len(entries)), now().Add(-time.Minute)
			login := format.CreateBody{
				ID: token.ID, Hash: token.Hash(), UserID: "ada", Data: []byte("{}"), IdleMillis: 600_000, AbsMillis: 600_000,
				Issuer: "iss", SID: sid, Method: session.MethodJWT,
			}
			if round%3 == 2 {
				login.AuthTime = issued
			}
			add(format.CmdCreate, uint8(4+i), LoginOf("ada", issued), &login)
			if round%3 > 0 {
				add(format.CmdStepUp, 1, BackendOf(token), &format.StepUpBody{Hash: session.SecretHash{1}, Method: "totp", AuthTime: now()})
			}
			logout := format.LogoutBody{Issuer: "iss", SID: sid, KeepMillis: 600_000, Token: [32]byte{byte(len(entries))}}
			logout.IssuedAt, logout.ReceivedAt = issued, issued
			if round%2 == 1 {
				logout.IssuedAt, logout.ReceivedAt = issued.Add(-time.Second), now()
			}
			add(format.CmdLogout, 3, Service(), &logout)
		}
	}
	return entries
}

// restoredKeys returns a log in which keys are restored too early, twice, with taken names, and after their revocation.
func restoredKeys(n int) []Entry {
	entries := []Entry{{Stamp: Midnight}}
	add := func(what format.CommandType, body format.CommandBody) {
		command := format.EncodeCommand(format.Envelope{Type: what}, body)
		entries = append(entries, Entry{Stamp: Midnight.Add(time.Duration(len(entries)) * time.Second), Commands: [][]byte{command}})
	}
	id := format.RestoreID{1}
	restore := func(hash int, revoked session.Time) {
		key := session.StoredKey{Name: "app", Role: "service", TenantID: "acme", Created: Midnight, Revoked: revoked}
		add(format.CmdRestoreKey, &format.RestoreKeyBody{Restore: id, ArchivedKey: format.ArchivedKey{Hash: KeyHash(hash), Key: key}})
	}
	add(format.CmdLevel, &format.LevelBody{Level: format.LevelKeyBackups})
	add(format.CmdCreateKey, &format.CreateKeyBody{Hash: KeyHash(0), Key: session.StoredKey{Name: "app", Role: "operator"}})
	add(format.CmdRestore, &format.RestoreBeginBody{ID: id, Mode: uint8(format.RestoreAll), Size: 1000})
	restore(1, 0)
	add(format.CmdRestored, &format.RestoreEndBody{ID: id, Cluster: 7})
	for hash := 0; len(entries) < n; hash++ {
		if hash%3 == 2 {
			add(format.CmdRevokeKey, &format.RevokeKeyBody{Hash: KeyHash(hash), Force: true})
		}
		restore(hash, session.Time(hash%4/3)*Midnight)
		restore(hash, 0)
	}
	return entries
}

// burstOfLogins returns one entry in which 40 users log in with a limit of 10 sessions. Without a tenant, the key is a confined one.
func burstOfLogins(round byte, tenant string) (commands [][]byte) {
	for user := range byte(40) {
		commands = append(commands, format.EncodeCommand(format.Envelope{Type: format.CmdCreate, Version: 4, Actor: new(Service())}, &format.CreateBody{
			ID: session.ID{1, round, user}, UserID: fmt.Sprint(user), TenantID: tenant, WithinTenant: tenant == "", Data: []byte("{}"),
			IdleMillis: 60_000, AbsMillis: 60_000, MaxPerUser: 10,
		}))
	}
	return commands
}

func TestLimit_BurstOfLoginsSparesAnotherApp(t *testing.T) {
	for level, want := range map[uint16]uint64{format.LevelRetention: 425, format.LevelVisitors: 440} {
		l := NewLog(t, 1, AtLevel(level))
		for round := range byte(10) {
			l.Entry(burstOfLogins(round, "")...)
		}
		l.Entry(burstOfLogins(10, "acme")...)
		if got := l.Members[0].Meta().Sessions; got != want {
			t.Errorf("level %d: %d sessions, want %d", level, got, want)
		}
	}
}

// outages is like visitors, but most of its outages end without an election.
func outages(n int) []Entry {
	entries := visitors(n)
	entries[1].Commands = [][]byte{format.EncodeCommand(format.Envelope{Type: format.CmdLevel}, &format.LevelBody{Level: format.LevelOutages})}
	for i := 2; i < len(entries); i++ {
		if entries[i].Commands == nil && i%4 != 0 {
			entries[i].Commands = [][]byte{format.EncodeCommand(format.Envelope{Type: format.CmdTick}, nil)}
		}
	}
	return entries
}

// visitors returns a log with rotations, outages of growing length, and more idempotency keys than sweeps allow.
func visitors(n int) []Entry {
	entries := []Entry{{Stamp: Midnight}}
	add := func(after time.Duration, commands ...[]byte) {
		entries = append(entries, Entry{Stamp: entries[len(entries)-1].Stamp.Add(after), Commands: commands})
	}
	keyed := func(what format.CommandType, actor session.Actor, body format.CommandBody) []byte {
		number := uint64(len(entries))
		return format.EncodeCommand(format.Envelope{
			Type: what, Actor: &actor, Idem: Idem(byte(number), 1), ProposedAt: entries[number-1].Stamp,
			Request: &format.RequestID{Incarnation: 1, Sequence: number, Lowest: number},
		}, body)
	}
	add(0, format.EncodeCommand(format.Envelope{Type: format.CmdLevel}, &format.LevelBody{Level: format.LevelVisitors}))
	for round := 0; len(entries) < n; round++ {
		token := session.Token{ID: session.ID{1, byte(round)}}
		add(0, keyed(format.CmdCreate, Service(), &format.CreateBody{ID: token.ID, Hash: token.Hash(), Data: []byte("{}"), IdleMillis: 900_000, AbsMillis: 900_000}))
		add(session.RotationGrace, keyed(format.CmdRotate, Holder(token), &format.RotateBody{Hash: session.SecretHash{1}, Sealed: make([]byte, session.SealedLen)}))
		add(time.Second << round)
		add(0, format.EncodeCommand(format.Envelope{Type: format.CmdSweep, Version: 3}, &format.SweepBody{Limit: 50, IdempotencyKeys: 1}))
		add(0, format.EncodeCommand(format.Envelope{Type: format.CmdReuse}, &format.ReuseBody{ID: token.ID, Hash: token.Hash()}))
	}
	return entries
}
