package redis

import (
	"cmp"

	"github.com/holdfastdb/holdfast/api/redis/resp"
	"github.com/holdfastdb/holdfast/session"
)

// setCommands are the commands for sets, in which applications list the sessions of a user.
func setCommands() []*command {
	return []*command{
		{name: "sadd", arity: -3, keys: oneKey, change: changeMembers(session.AddMembers), respond: respondWithSum},
		{name: "srem", arity: -3, keys: oneKey, change: changeMembers(session.RemoveMembers), respond: respondWithSum},
		{name: "smembers", arity: 2, keys: oneKey, loads: session.Sets, respond: ofSet(func(w *resp.Writer, _ *step, v *session.Value) {
			w.Set(len(v.Fields))
			for _, member := range v.Fields {
				w.String(member.Name)
			}
		})},
		{name: "sismember", arity: 3, keys: oneKey, flags: namesMembers, respond: ofSet(writeMembership)},
		{name: "smismember", arity: -3, keys: oneKey, flags: namesMembers, respond: ofSet(func(w *resp.Writer, st *step, v *session.Value) {
			w.Array(len(st.args) - 2)
			writeMembership(w, st, v)
		})},
		{name: "scard", arity: 2, keys: oneKey, respond: ofSet(func(w *resp.Writer, _ *step, v *session.Value) {
			w.Int(int64(v.Len()))
		})},
		{name: "sscan", arity: -3, keys: oneKey, loads: session.Sets, respond: ofSet(scanMembers)},
	}
}

func changeMembers(kind session.ValueOpKind) func(*step) string {
	return func(st *step) string {
		st.ops = []session.ValueOp{{Kind: kind, Key: st.key(), Fields: namedFields(st.args[2:])}}
		return ""
	}
}

// ofSet returns a respond function for a set. A value that does not exist is an empty set.
func ofSet(respond func(w *resp.Writer, st *step, v *session.Value)) func(w *resp.Writer, st *step) {
	return func(w *resp.Writer, st *step) {
		if st.values[0].Kind.Conflicts(session.MembersValue) {
			w.Error(errWrongType)
			return
		}
		respond(w, st, &st.values[0])
	}
}

func writeMembership(w *resp.Writer, st *step, v *session.Value) {
	for _, member := range st.args[2:] {
		_, found := v.Field(string(member))
		w.Int(oneIf(found))
	}
}

// scanMembers responds to SSCAN with all members at once, as Redis does for small sets.
func scanMembers(w *resp.Writer, st *step, v *session.Value) {
	scan, fault := parseScan(st.args[2:], false)
	if fault != "" {
		w.Error(fault)
		return
	}
	m := cmp.Or(st.matcher, new(matcher))
	var members []string
	for _, member := range v.Fields {
		if m.matches(scan.pattern, member.Name) {
			members = append(members, member.Name)
		}
	}
	if m.exhausted() {
		w.Error(errPattern)
		return
	}
	w.Array(2)
	w.String("0")
	writeStrings(w, members)
}
