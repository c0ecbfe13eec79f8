package format

import "fmt"

// Pool names the sessions that share a user's limits. The same user ID can be different people in different tenants, so
// the confined sessions of each tenant have a pool of their own. Tenant is empty for the pool of all other sessions.
type Pool struct{ User, Tenant string }

// Pool returns the pool in which the session is counted.
func (rec *SessionRecord) Pool() Pool {
	if rec.Apart {
		return Pool{rec.UserID, rec.TenantID}
	}
	return Pool{User: rec.UserID}
}

// Tally counts the sessions of a pool, like the fields of Account with the same names. It's stored for the pools of
// tenants, unless it's zero.
type Tally struct{ Live, Impersonated uint64 }

// TallyOf returns the tally of one session.
func TallyOf(rec *SessionRecord) Tally {
	if rec.Impersonated() {
		return Tally{Live: 1, Impersonated: 1}
	}
	return Tally{Live: 1}
}

// Plus returns the sum of t and "times" times other. To subtract, pass -1.
func (t Tally) Plus(other Tally, times int) Tally {
	return Tally{t.Live + other.Live*uint64(times), t.Impersonated + other.Impersonated*uint64(times)}
}

// Logins returns the number of sessions that count toward the session limit.
func (t Tally) Logins() uint64 { return t.Live - t.Impersonated }

// TallyKey returns the table key of a pool's session counts. If p.Tenant is empty, it returns the prefix that the keys of
// all of the user's pools share.
func TallyKey(p Pool) []byte { return append(appendText([]byte{PrefixTally}, p.User), p.Tenant...) }

func (t *Tally) fields(f *form) {
	f.uint(1, &t.Live)
	f.uint(2, &t.Impersonated)
}

// EncodeTally encodes a tally.
func EncodeTally(t Tally) []byte {
	f := writeForm(make([]byte, 0, 12))
	t.fields(&f)
	return f.encoded()
}

// DecodeTally decodes a tally.
func DecodeTally(raw []byte) (t Tally, err error) {
	f := readForm(raw)
	if t.fields(&f); f.end() != nil {
		return Tally{}, fmt.Errorf("tally: %w", errMalformed)
	}
	return t, nil
}
