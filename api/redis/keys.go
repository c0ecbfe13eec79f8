package redis

import (
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/api/redis/resp"
	"github.com/holdfastdb/holdfast/session"
)

// keyCommands are the commands for values of any kind.
func keyCommands() []*command {
	return []*command{
		{name: "del", arity: -2, keys: allKeys, flags: inParts, change: changeDelete, respond: respondWithSum},
		{name: "unlink", arity: -2, keys: allKeys, flags: inParts, change: changeDelete, respond: respondWithSum},
		{name: "exists", arity: -2, keys: allKeys, flags: inParts, respond: respondWithCount},
		{name: "touch", arity: -2, keys: allKeys, flags: inParts, respond: respondWithCount},
		{name: "type", arity: 2, keys: oneKey, respond: func(w *resp.Writer, st *step) { w.Simple(kindName(st.values[0].Kind)) }},
		{name: "rename", arity: 3, keys: twoKeys, transact: rename(false)},
		{name: "renamenx", arity: 3, keys: twoKeys, transact: rename(true)},
		{name: "delex", arity: -2, keys: oneKey, change: changeDeleteIf, respond: respondWithSum},

		{name: "expire", arity: -3, keys: oneKey, change: changeExpiry(time.Second, false), respond: respondWithSum},
		{name: "pexpire", arity: -3, keys: oneKey, change: changeExpiry(time.Millisecond, false), respond: respondWithSum},
		{name: "expireat", arity: -3, keys: oneKey, change: changeExpiry(time.Second, true), respond: respondWithSum},
		{name: "pexpireat", arity: -3, keys: oneKey, change: changeExpiry(time.Millisecond, true), respond: respondWithSum},
		{name: "persist", arity: 2, keys: oneKey, change: func(st *step) string {
			never := session.ValueExpiry{Mode: session.NeverExpires}
			st.ops = []session.ValueOp{{Kind: session.ExpireValue, Key: st.key(), Expiry: never, If: session.IfExpires}}
			return ""
		}, respond: respondWithSum},
		{name: "ttl", arity: 2, keys: oneKey, respond: respondWithExpiry(time.Second, false)},
		{name: "pttl", arity: 2, keys: oneKey, respond: respondWithExpiry(time.Millisecond, false)},
		{name: "expiretime", arity: 2, keys: oneKey, respond: respondWithExpiry(time.Second, true)},
		{name: "pexpiretime", arity: 2, keys: oneKey, respond: respondWithExpiry(time.Millisecond, true)},
	}
}

func kindName(kind session.ValueKind) string {
	switch kind {
	case session.StringValue:
		return "string"
	case session.HashValue:
		return "hash"
	case session.MembersValue:
		return "set"
	}
	return "none"
}

// deletion returns the operation that deletes a key for DEL and UNLINK.
func (s *Server) deletion(key string) session.ValueOp {
	return session.ValueOp{Kind: session.DeleteValue, Key: key, Final: s.deletesFinally(key)}
}

func changeDelete(st *step) string {
	st.ops = make([]session.ValueOp, 0, len(st.args)-1)
	for _, key := range st.args[1:] {
		st.ops = append(st.ops, st.srv.deletion(string(key)))
	}
	return ""
}

// changeDeleteIf checks DELEX, which deletes a string if it has, or has not, a certain value.
func changeDeleteIf(st *step) string {
	if len(st.args) == 2 {
		return changeDelete(st)
	}
	if len(st.args) != 4 {
		return wrongArity(st.cmd.name)
	}
	equal := strings.EqualFold(string(st.args[2]), "ifeq")
	if !equal && !strings.EqualFold(string(st.args[2]), "ifne") {
		return "ERR DELEX supports only the conditions IFEQ and IFNE"
	}
	st.transact = func(v *view, w *resp.Writer, st *step) {
		switch value := &st.values[0]; {
		case value.Kind.Conflicts(session.StringValue):
			w.Error(errWrongType)
		case value.Kind == session.NoValue || (string(value.Data) == string(st.args[3])) != equal:
			w.Int(0)
		default:
			w.Int(v.change(st.srv.deletion(st.key())).Number)
		}
	}
	return ""
}

func respondWithCount(w *resp.Writer, st *step) { w.Int(st.existing()) }

func (st *step) existing() (n int64) {
	for i := range st.values {
		n += oneIf(st.values[i].Kind != session.NoValue)
	}
	return n
}

// rename returns the function of RENAME, or of RENAMENX if the new name must not be in use.
func rename(onlyNew bool) func(v *view, w *resp.Writer, st *step) {
	return func(v *view, w *resp.Writer, st *step) {
		value, from, to := &st.values[0], st.key(), string(st.args[2])
		switch {
		case value.Kind == session.NoValue:
			w.Error(errNoKey)
			return
		case onlyNew && st.values[1].Kind != session.NoValue:
			w.Int(0)
			return
		case from != to:
			op := session.ValueOp{Kind: session.PutValue, Key: to, Data: value.Data, Fields: value.Fields, Expiry: session.ValueExpiry{Mode: session.NeverExpires}}
			if value.Kind == session.MembersValue {
				op.Kind = session.PutMembers
			}
			if value.ExpiresAt != 0 {
				op.Expiry = session.ValueExpiry{Mode: session.ExpiresAt, At: value.ExpiresAt}
			}
			v.change(op)
			v.change(session.ValueOp{Kind: session.DeleteValue, Key: from})
		}
		if onlyNew {
			w.Int(1)
			return
		}
		w.Simple("OK")
	}
}

// changeExpiry returns the function of EXPIRE and its relatives.
func changeExpiry(unit time.Duration, absolute bool) func(st *step) string {
	return func(st *step) string {
		condition, onlyExpiring, fault := expiryCondition(st.args[3:])
		if fault != "" {
			return fault
		}
		n, ok := parseInt(st.args[2])
		if !ok {
			return errNotInteger
		}
		expiry, fault := st.anyExpiry(n, unit, absolute)
		op := session.ValueOp{Kind: session.ExpireValue, Key: st.key(), Expiry: expiry, If: condition}
		if onlyExpiring && condition == session.IfEarlier {
			st.transact = func(v *view, w *resp.Writer, st *step) {
				if st.values[0].ExpiresAt == 0 {
					w.Int(0)
					return
				}
				w.Int(v.change(op).Number)
			}
			return fault
		}
		st.ops = []session.ValueOp{op}
		return fault
	}
}

// expiryCondition parses the options of EXPIRE. XX may be combined with GT, which implies it, and with LT, which does not.
func expiryCondition(options [][]byte) (condition session.ValueCondition, onlyExpiring bool, fault string) {
	var nx, xx, gt, lt bool
	for _, option := range options {
		switch strings.ToLower(string(option)) {
		case "nx":
			nx = true
		case "xx":
			xx = true
		case "gt":
			gt = true
		case "lt":
			lt = true
		default:
			return 0, false, "ERR Unsupported option " + string(option)
		}
	}
	switch {
	case nx && (xx || gt || lt):
		return 0, false, "ERR NX and XX, GT or LT options at the same time are not compatible"
	case gt && lt:
		return 0, false, "ERR GT and LT options at the same time are not compatible"
	case nx:
		return session.IfNeverExpire, false, ""
	case gt:
		return session.IfLater, xx, ""
	case lt:
		return session.IfEarlier, xx, ""
	case xx:
		return session.IfExpires, true, ""
	}
	return session.Always, false, ""
}

// respondWithExpiry returns the respond function of TTL and its relatives.
func respondWithExpiry(unit time.Duration, absolute bool) func(w *resp.Writer, st *step) {
	return func(w *resp.Writer, st *step) {
		v := &st.values[0]
		ms := remaining(v, st.now)
		switch {
		case v.Kind == session.NoValue:
			w.Int(-2)
			return
		case ms < 0:
			w.Int(-1)
			return
		case absolute:
			ms += int64(st.now.Add(-st.srv.cfg.ClockGap()))
		}
		if unit == time.Second {
			ms = (ms + 500) / 1000
		}
		w.Int(ms)
	}
}
