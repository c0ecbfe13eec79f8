package redis

import (
	"github.com/holdfastdb/holdfast/api/redis/resp"
	"github.com/holdfastdb/holdfast/session"
)

// hashCommands are the commands for hashes.
func hashCommands() []*command {
	return []*command{
		{name: "hset", arity: -4, keys: oneKey, change: changeFields, respond: respondWithSum},
		{name: "hmset", arity: -4, keys: oneKey, change: changeFields, respond: respondOK},
		{name: "hsetnx", arity: 4, keys: oneKey, change: func(st *step) string {
			fault := changeFields(st)
			st.ops[0].If = session.IfNoValue
			return fault
		}, respond: respondWithSum},
		{name: "hincrby", arity: 4, keys: oneKey, change: changeFieldBy, respond: respondWithSum},
		{name: "hdel", arity: -3, keys: oneKey, change: func(st *step) string {
			st.ops = []session.ValueOp{{Kind: session.DeleteFields, Key: st.key(), Fields: namedFields(st.args[2:])}}
			return ""
		}, respond: respondWithSum},
		{name: "hget", arity: 3, keys: oneKey, flags: namesFields, respond: ofHash(func(w *resp.Writer, st *step, v *session.Value) {
			writeField(w, v, st.args[2])
		})},
		{name: "hmget", arity: -3, keys: oneKey, flags: namesFields, respond: ofHash(func(w *resp.Writer, st *step, v *session.Value) {
			w.Array(len(st.args) - 2)
			for _, name := range st.args[2:] {
				writeField(w, v, name)
			}
		})},
		{name: "hgetall", arity: 2, keys: oneKey, loads: session.Hashes, respond: ofHash(func(w *resp.Writer, _ *step, v *session.Value) {
			w.Map(len(v.Fields))
			for _, f := range v.Fields {
				w.String(f.Name)
				w.Bulk(f.Data)
			}
		})},
		{name: "hkeys", arity: 2, keys: oneKey, loads: session.Hashes, respond: ofHash(func(w *resp.Writer, _ *step, v *session.Value) {
			w.Array(len(v.Fields))
			for _, f := range v.Fields {
				w.String(f.Name)
			}
		})},
		{name: "hvals", arity: 2, keys: oneKey, loads: session.Hashes, respond: ofHash(func(w *resp.Writer, _ *step, v *session.Value) {
			w.Array(len(v.Fields))
			for _, f := range v.Fields {
				w.Bulk(f.Data)
			}
		})},
		{name: "hexists", arity: 3, keys: oneKey, flags: namesFields, respond: ofHash(func(w *resp.Writer, st *step, v *session.Value) {
			_, found := v.Field(string(st.args[2]))
			w.Int(oneIf(found))
		})},
		{name: "hlen", arity: 2, keys: oneKey, respond: ofHash(func(w *resp.Writer, _ *step, v *session.Value) {
			w.Int(int64(v.Len()))
		})},
	}
}

func oneIf(condition bool) int64 {
	if condition {
		return 1
	}
	return 0
}

// ofHash returns a respond function for a hash. A value that does not exist is an empty hash.
func ofHash(respond func(w *resp.Writer, st *step, v *session.Value)) func(w *resp.Writer, st *step) {
	return func(w *resp.Writer, st *step) {
		if st.values[0].Kind.Conflicts(session.HashValue) {
			w.Error(errWrongType)
			return
		}
		respond(w, st, &st.values[0])
	}
}

func writeField(w *resp.Writer, v *session.Value, name []byte) {
	if at, found := v.Field(string(name)); found {
		w.Bulk(v.Fields[at].Data)
		return
	}
	w.Null()
}

func changeFields(st *step) string {
	if len(st.args)%2 != 0 {
		return wrongArity(st.cmd.name)
	}
	op := session.ValueOp{Kind: session.SetFields, Key: st.key(), Fields: make([]session.ValueField, 0, len(st.args)/2-1)}
	for i := 2; i < len(st.args); i += 2 {
		op.Fields = append(op.Fields, session.ValueField{Name: string(st.args[i]), Data: st.args[i+1]})
	}
	st.ops = []session.ValueOp{op}
	return ""
}

func changeFieldBy(st *step) string {
	by, ok := parseInt(st.args[3])
	if !ok {
		return errNotInteger
	}
	st.ops = []session.ValueOp{{Kind: session.AddToValue, Key: st.key(), Fields: []session.ValueField{{Name: string(st.args[2])}}, By: by}}
	return ""
}
