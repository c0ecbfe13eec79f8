package servicetest

import (
	"bytes"
	"maps"

	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/session"
)

func (c *census) checkAccounts() {
	c.Helper()
	for user, n := range c.live {
		a, err := format.DecodeAccount(c.pairs[string(format.AccountKey(user))])
		if err != nil || a.Live != n {
			c.Errorf("the account of %q counts %d sessions of %d (%v)", user, a.Live, n, err)
		}
	}
	for key, value := range c.pairs {
		if key[0] == format.PrefixAccount {
			if a, _ := format.DecodeAccount(value); a.LastEvent != c.history[key[1:]] {
				c.Errorf("the history of %q ends with %s, and its account names %s", key[1:], c.history[key[1:]], a.LastEvent)
			}
			if a, _ := format.DecodeAccount(value); a.Live != c.live[key[1:]] || a.Ended != c.ended[key[1:]] || c.pools[format.Pool{User: key[1:]}] != (format.Tally{Live: a.Live - a.Apart, Impersonated: a.Impersonated}) || (a.Until == 0) != (a.NotBefore == 0) {
				c.Errorf("the account of %q is %+v, with %d sessions", key[1:], a, c.live[key[1:]])
			}
		}
	}
}

func (c *census) checkTallies() {
	c.Helper()
	var want uint64
	for pool, tally := range c.pools {
		if pool.Tenant == "" {
			continue
		}
		want++
		if stored := c.pairs[string(format.TallyKey(pool))]; !bytes.Equal(stored, format.EncodeTally(tally)) {
			c.Errorf("the tally of %+v is %x, want %+v", pool, stored, tally)
		}
	}
	if c.tallies != want {
		c.Errorf("the table has %d tallies for %d pools", c.tallies, want)
	}
}

func (c *census) checkMeta() {
	c.Helper()
	kept := c.meta
	if _, _, stamp := c.m.Applied(); kept.Stamp != session.Time(stamp) || kept.Cluster != c.m.Cluster() {
		c.Errorf("meta %+v says another time or cluster than the machine", kept)
	}
	type counts struct {
		sessions, ended, users, events, idempotencies, created, items, takenBytes, documents, audits, oldAudits, oldHistory uint64
	}
	got := counts{
		kept.Sessions, kept.Ended, kept.Users, kept.Events, kept.Idempotencies, kept.Created, kept.Items, kept.TakenBytes, kept.Documents, kept.Audits, kept.OldAudits, kept.OldHistory,
	}
	want := counts{
		sessions: c.sessions, users: uint64(len(c.live)), events: c.events, idempotencies: c.idempotencies,
		created: kept.Sessions + kept.Ended + kept.Revoked + kept.Expired, items: c.items, takenBytes: c.takenBytes, documents: c.documents, audits: c.audits,
		oldAudits: c.oldAudits, oldHistory: c.oldHistory,
	}
	for _, n := range c.ended {
		want.ended += n
	}
	if got != want {
		c.Errorf("meta counts %+v, the state holds %+v", got, want)
	}
	if kept.MassEvents != c.massEvents || kept.OldMassEvents != c.oldMassEvents {
		c.Errorf("meta counts %d and %d mass events, the state holds %d and %d", kept.MassEvents, kept.OldMassEvents, c.massEvents, c.oldMassEvents)
	}
	if c.created > kept.Created {
		c.Errorf("%d events say created, and %d sessions were", c.created, kept.Created)
	}
	if c.events > 0 && kept.EventFloor.Compare(c.oldest) > 0 {
		c.Errorf("the oldest event is %s, below the floor %s", c.oldest, kept.EventFloor)
	}
}

func (c *census) checkValueCounts() {
	c.Helper()
	stored := map[string]uint64{}
	for key, value := range c.pairs {
		if key[0] != format.PrefixValueCount {
			continue
		}
		n, err := format.DecodeValueCount(value)
		if err != nil || n == 0 || !bytes.Equal(format.EncodeValueCount(n), value) {
			c.Errorf("the number of values in %q is %d: %v", key[1:], n, err)
		}
		stored[key[1:]] = n
	}
	if !maps.Equal(stored, c.values) {
		c.Errorf("the numbers of values are %v, the state holds %v", stored, c.values)
	}
}

func (c *census) checkHash() {
	c.Helper()
	var sum uint64
	for key, value := range c.pairs {
		if key != string(format.MetaHashKey) {
			sum += format.PairHash([]byte(key), value)
		}
	}
	index, hash, err := format.DecodeHash(c.pairs[string(format.MetaHashKey)])
	if err != nil || hash != sum {
		c.Errorf("the state hash is %x at %d, computed anew it is %x (%v)", hash, index, sum, err)
	}
	if i, h := c.m.Hash(); i != index || h != hash {
		c.Errorf("the machine says hash %x at %d, the table %x at %d", h, i, hash, index)
	}
}
