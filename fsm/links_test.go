package fsm_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/fsm/format"
	. "github.com/holdfastdb/holdfast/service/servicetest"
	"github.com/holdfastdb/holdfast/session"
)

// randomLinkCommand returns a command that creates, changes, or ends one of a few linked items.
func randomLinkCommand(r *rand.Rand) []byte {
	one := func(all ...string) string { return all[r.IntN(len(all))] }
	user, actor := one("ada", "bob"), Service()
	item := &format.ItemBody{Namespace: "sess", Key: one("a", "b", "c", "d"), Owner: one(user, user, ""), Value: []byte("1"), TTLMillis: 1000 << r.IntN(9)}
	command := func(what format.CommandType, version uint8, body format.CommandBody) []byte {
		return format.EncodeCommand(format.Envelope{Type: what, Version: version, Actor: &actor}, body)
	}
	switch roll := r.IntN(20); roll {
	case 0, 1, 2, 3, 4:
		return command(format.CmdPutItem+format.CommandType(roll), 1, item)
	case 5:
		return command(format.CmdDeleteItems, 2, item)
	case 6:
		return command(format.CmdRevokeUser, 3, &format.RevokeUserBody{UserID: user})
	case 7:
		return command(format.CmdRevokeAll, 2, &format.RevokeAllBody{Selection: session.Selection{TenantID: one("", "shop")}, Empty: session.Namespaces{Items: []string{one("sess", "other")}}})
	case 8, 9:
		return command(format.CmdSweep, 3, &format.SweepBody{Limit: 2, EventMillis: 60_000, EventCount: 20})
	}
	tenant := one("", "", "shop")
	item.Login = &format.CreateBody{
		UserID: user, TenantID: tenant, WithinTenant: tenant != "", Issuer: one("", "provider"), SID: one("1", "2"), MaxPerUser: r.Uint64N(3), Reject: r.IntN(4) == 0,
	}
	copy(item.Login.ID[:], fmt.Sprintf("%016x", r.Uint64()))
	if r.IntN(4) == 0 {
		return command(format.CmdLinkItem, 1, item)
	}
	item.Replaces = one("", "", "a", "b")
	return command(format.CmdPutItem, 2, item)
}

// links returns a log for a golden file.
func links(n int) []Entry {
	r, raise := rand.New(rand.NewPCG(1, 1)), format.EncodeCommand(format.Envelope{Type: format.CmdLevel}, &format.LevelBody{Level: format.LevelVisitors})
	entries := []Entry{{Stamp: Midnight}, {Stamp: Midnight, Commands: [][]byte{raise}}}
	for i := range n {
		entries = append(entries, Entry{Stamp: Midnight.Add(time.Duration(i) * time.Second), Commands: [][]byte{randomLinkCommand(r), randomLinkCommand(r)}})
	}
	return entries
}

// randomMove returns a command that changes the key of one of the last few logins, or that logs in. The logins are numbered.
func randomMove(r *rand.Rand, logins *int) []byte {
	one := func(all ...string) string { return all[r.IntN(len(all))] }
	idOf := func(login int) (id session.ID) { copy(id[:], fmt.Sprintf("%016x", login)); return id }
	keyOf := func(login int) string { return string(rune('a' + login%8)) }
	*logins++
	user, tenant, actor := one("ada", "ada", "ada", "bob"), one("", "", "", "shop"), Service()
	item := &format.ItemBody{Namespace: "sess", Key: keyOf(*logins), Owner: user, Value: []byte("1"), TTLMillis: 4000 << r.IntN(6), HasProfile: r.IntN(2) == 0}
	item.Login = &format.CreateBody{ID: idOf(*logins), UserID: user, TenantID: tenant, WithinTenant: tenant != "", MaxPerUser: r.Uint64N(4), Reject: r.IntN(4) == 0}
	if item.HasProfile {
		item.Login.Profile = session.Profile{Email: one("", user+"@example.com"), Name: user}
	}
	if earlier := max(1, *logins-r.IntN(4)); earlier < *logins {
		item.Replaces, item.Continues = keyOf(earlier), idOf(earlier)
	}
	return format.EncodeCommand(format.Envelope{Type: format.CmdPutItem, Version: 3, Actor: &actor}, item)
}

// moves returns a log for a golden file.
func moves(n int) []Entry {
	r, raise := rand.New(rand.NewPCG(2, 2)), format.EncodeCommand(format.Envelope{Type: format.CmdLevel}, &format.LevelBody{Level: format.LevelOutages})
	entries, logins := []Entry{{Stamp: Midnight}, {Stamp: Midnight, Commands: [][]byte{raise}}}, 0
	for i := range n {
		commands := [][]byte{randomMove(r, &logins), randomLinkCommand(r), randomMove(r, &logins)}
		entries = append(entries, Entry{Stamp: Midnight.Add(time.Duration(i) * time.Second), Commands: commands})
	}
	return entries
}

func TestLink_RandomCommandsKeepTheInvariants(t *testing.T) {
	for _, budget := range []uint64{0, 2, DirectSessions} {
		l, r := NewLog(t, 1).Deferring(budget), rand.New(rand.NewPCG(budget, 0))
		logins := 0
		for i := 0; i < 1000 && !t.Failed(); i++ {
			l.Advance(time.Second)
			l.Entry(randomLinkCommand(r), randomMove(r, &logins), randomLinkCommand(r), randomMove(r, &logins), randomLinkCommand(r))
			if CheckMachine(t, l.Members[0].Machine); i%25 == 0 {
				ContentsOf(t, l.Members[0].Saved())
			}
		}
	}
}
