package redis

import (
	"bytes"
	"slices"

	"github.com/holdfastdb/holdfast/session"
)

// view is a private copy of some values, on which a node tries operations before it proposes them. It collects those that
// change anything.
type view struct {
	srv *Server
	now session.Time

	position map[string]int // of each key in keys and values
	keys     []string
	read     []session.Value // as the store returned them
	values   []session.Value // after the operations
	ops      []session.ValueOp
}

func newView(srv *Server, keys []string, read session.ValuesRead) *view {
	v := &view{srv: srv, now: read.Now, position: make(map[string]int, len(keys)), keys: keys, read: read.Values, values: slices.Clone(read.Values)}
	for i, key := range keys {
		if first, repeated := v.position[key]; repeated {
			i = first
		}
		v.position[key] = i
	}
	return v
}

// load sets the values of the step's keys to their current state.
func (v *view) load(st *step) {
	st.now, st.values = v.now, st.values[:0]
	for i := st.keys.first; i > 0 && i <= st.keys.last; i += st.keys.step {
		st.values = append(st.values, *v.value(string(st.args[i])))
	}
}

// value returns the current state of a value.
func (v *view) value(key string) *session.Value {
	if value := &v.values[v.position[key]]; value.Kind != session.FinallyDeleted {
		return value
	}
	return &session.Value{}
}

// execute loads a step's values and executes its operations on the view.
func (v *view) execute(st *step) {
	if st.access() != noAccess {
		v.load(st)
		st.results = st.results[:0]
		for _, op := range st.ops {
			st.results = append(st.results, v.change(op))
		}
	}
}

// change executes a client's operation on the view.
func (v *view) change(op session.ValueOp) session.ValueResult { return v.apply(v.withSlack(op)) }

// withSlack returns a client's operation as the node proposes it.
func (v *view) withSlack(op session.ValueOp) session.ValueOp {
	op.Expiry = v.srv.withSlack(op, v.value(op.Key), v.now)
	return op
}

// apply executes an operation that has its slack, and collects it unless it changes nothing.
func (v *view) apply(op session.ValueOp) session.ValueResult {
	i := v.position[op.Key]
	old, next := v.values[i], v.values[i]
	if len(op.Fields) > 0 {
		next.Fields = slices.Clone(old.Fields) // Change modifies them in place
		op.Fields = session.OrderedFields(op.Fields)
	}
	result, changed := next.Change(&op, v.now)
	if !changed || same(&old, &next) {
		return result
	}
	v.values[i] = next
	v.ops = append(v.ops, op)
	return result
}

// same reports whether clients would notice no difference between two states of a value.
func same(old, next *session.Value) bool {
	return old.Kind == next.Kind && old.ExpiresAt == next.ExpiresAt && bytes.Equal(old.Data, next.Data) &&
		slices.EqualFunc(old.Fields, next.Fields, func(a, b session.ValueField) bool { return a.Name == b.Name && bytes.Equal(a.Data, b.Data) })
}

// guards returns the condition that no value has changed since the view was made.
func (v *view) guards() []session.ValueGuard {
	guards := make([]session.ValueGuard, 0, len(v.position))
	for i, key := range v.keys {
		if v.position[key] == i {
			guards = append(guards, session.ValueGuard{Key: key, Revision: v.read[i].Revision})
		}
	}
	return guards
}
