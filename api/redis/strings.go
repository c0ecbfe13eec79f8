package redis

import (
	"math"
	"time"

	"github.com/holdfastdb/holdfast/api/redis/resp"
	"github.com/holdfastdb/holdfast/session"
)

var oneKey, allKeys, twoKeys, eachSecondKey = keyRange{1, 1, 1}, keyRange{1, -1, 1}, keyRange{1, 2, 1}, keyRange{1, -1, 2}

// stringCommands are the commands for strings and counters.
func stringCommands() []*command {
	return []*command{
		{name: "get", arity: 2, keys: oneKey, loads: session.Strings, respond: respondWithString},
		{name: "mget", arity: -2, keys: allKeys, flags: inParts, loads: session.Strings, respond: respondWithStrings},
		{name: "strlen", arity: 2, keys: oneKey, respond: respondWithLength},
		{name: "set", arity: -3, keys: oneKey, change: changeSet, respond: respondToSet},
		{name: "setnx", arity: 3, keys: oneKey, change: func(st *step) string {
			st.set(st.args[2], session.ValueExpiry{Mode: session.NeverExpires}, session.IfNoValue)
			return ""
		}, respond: respondWithSum},
		{name: "setex", arity: 4, keys: oneKey, change: changeSetEx(time.Second), respond: respondOK},
		{name: "psetex", arity: 4, keys: oneKey, change: changeSetEx(time.Millisecond), respond: respondOK},
		{name: "mset", arity: -3, keys: eachSecondKey, change: changeMSet, respond: respondOK},
		{name: "getset", arity: 3, keys: oneKey, transact: func(v *view, w *resp.Writer, st *step) {
			getAndSet(v, w, st, session.ValueOp{Kind: session.SetValue, Key: st.key(), Data: st.args[2], Expiry: session.ValueExpiry{Mode: session.NeverExpires}})
		}},
		{name: "getdel", arity: 2, keys: oneKey, transact: func(v *view, w *resp.Writer, st *step) {
			if writeString(w, &st.values[0]) {
				v.change(session.ValueOp{Kind: session.DeleteValue, Key: st.key()})
			}
		}},
		{name: "getex", arity: -2, keys: oneKey, loads: session.Strings, change: changeGetEx, respond: respondWithString},
		{name: "incr", arity: 2, keys: oneKey, change: changeAdd(1), respond: respondWithSum},
		{name: "decr", arity: 2, keys: oneKey, change: changeAdd(-1), respond: respondWithSum},
		{name: "incrby", arity: 3, keys: oneKey, change: changeAdd(1), respond: respondWithSum},
		{name: "decrby", arity: 3, keys: oneKey, change: changeAdd(-1), respond: respondWithSum},
	}
}

func (st *step) key() string { return string(st.args[1]) }

func respondOK(w *resp.Writer, _ *step) { w.Simple("OK") }

// respondWithSum writes the sum of the results, which for one operation is its result.
func respondWithSum(w *resp.Writer, st *step) { w.Int(st.sum()) }

func (st *step) sum() (sum int64) {
	for _, result := range st.results {
		sum += result.Number
	}
	return sum
}

func respondWithString(w *resp.Writer, st *step) { writeString(w, &st.values[0]) }

// writeString writes a string or null. It writes an error and reports false if the value is of another kind.
func writeString(w *resp.Writer, v *session.Value) bool {
	switch v.Kind {
	case session.NoValue:
		w.Null()
	case session.StringValue:
		w.Bulk(v.Data)
	default:
		w.Error(errWrongType)
		return false
	}
	return true
}

func respondWithStrings(w *resp.Writer, st *step) {
	w.Array(len(st.values))
	writeStringValues(w, st.values)
}

func writeStringValues(w *resp.Writer, values []session.Value) {
	for i := range values {
		if v := &values[i]; v.Kind == session.StringValue {
			w.Bulk(v.Data)
		} else {
			w.Null()
		}
	}
}

func respondWithLength(w *resp.Writer, st *step) {
	if st.values[0].Kind.Conflicts(session.StringValue) {
		w.Error(errWrongType)
		return
	}
	w.Int(int64(st.values[0].Len()))
}

// set adds the operation that sets the command's key to a string.
func (st *step) set(data []byte, expiry session.ValueExpiry, condition session.ValueCondition) {
	st.ops = []session.ValueOp{{Kind: session.SetValue, Key: st.key(), Data: data, Expiry: expiry, If: condition}}
	st.ops[0].Guarded = st.srv.isFlaskKey(st.ops[0].Key) && isFlaskValue(data)
}

func changeSet(st *step) string {
	o, fault := st.options(3, "nx", "xx", "get", "keepttl")
	if fault != "" {
		return fault
	}
	condition := session.Always
	switch {
	case o.has("nx") && o.has("xx"):
		return errSyntax
	case o.has("nx"):
		condition = session.IfNoValue
	case o.has("xx"):
		condition = session.IfValue
	}
	if !o.expires && !o.has("keepttl") {
		o.expiry.Mode = session.NeverExpires
	}
	st.set(st.args[2], o.expiry, condition)
	if o.has("get") {
		op := st.ops[0]
		st.ops, st.transact = nil, func(v *view, w *resp.Writer, st *step) { getAndSet(v, w, st, op) }
	}
	return ""
}

// getAndSet sets a string and writes the old one.
func getAndSet(v *view, w *resp.Writer, st *step, op session.ValueOp) {
	if st.values[0].Kind.Conflicts(session.StringValue) {
		w.Error(errWrongType)
		return
	}
	if fault := faultText(&op, v.change(op).Fault); fault != "" {
		w.Error(fault)
		return
	}
	writeString(w, &st.values[0])
}

func respondToSet(w *resp.Writer, st *step) {
	if st.results[0].Number == 0 {
		w.Null()
		return
	}
	w.Simple("OK")
}

func changeSetEx(unit time.Duration) func(st *step) string {
	return func(st *step) string {
		expiry, fault := st.expiry(st.args[2], unit, false)
		if fault != "" {
			return fault
		}
		st.set(st.args[3], expiry, session.Always)
		return ""
	}
}

func changeMSet(st *step) string {
	if len(st.args)%2 == 0 {
		return wrongArity(st.cmd.name)
	}
	for i := 1; i < len(st.args); i += 2 {
		st.ops = append(st.ops, session.ValueOp{
			Kind: session.SetValue, Key: string(st.args[i]), Data: st.args[i+1], Expiry: session.ValueExpiry{Mode: session.NeverExpires},
		})
	}
	if !(changeSize{}).plus(st.ops).fits() {
		return errTooLarge
	}
	return ""
}

// changeGetEx checks GETEX. Without an option it only reads.
func changeGetEx(st *step) string {
	o, fault := st.options(2, "persist")
	switch {
	case fault != "":
		return fault
	case o.has("persist"):
		o.expiry.Mode = session.NeverExpires
	case !o.expires:
		return ""
	}
	st.transact = func(v *view, w *resp.Writer, st *step) {
		if writeString(w, &st.values[0]) {
			v.change(session.ValueOp{Kind: session.ExpireValue, Key: st.key(), Expiry: o.expiry})
		}
	}
	return ""
}

func changeAdd(sign int64) func(st *step) string {
	return func(st *step) string {
		by := sign
		if len(st.args) == 3 {
			n, ok := parseInt(st.args[2])
			if !ok {
				return errNotInteger
			}
			if sign < 0 && n == math.MinInt64 {
				return "ERR decrement would overflow"
			}
			by *= n
		}
		st.ops = []session.ValueOp{{Kind: session.AddToValue, Key: st.key(), By: by}}
		return ""
	}
}
