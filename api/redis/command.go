package redis

import (
	"slices"

	"github.com/holdfastdb/holdfast/api/redis/resp"
	"github.com/holdfastdb/holdfast/session"
)

// command describes a command of the Redis port. The function run executes a command that concerns the connection or the
// server. Any other command reads values, changes them, or both:
//
//	reads    respond writes the reply from the values of the keys
//	writes   change returns the operations, and respond writes the reply from their results
//	both     transact reads and changes the values in a view
type command struct {
	name  string // in lower case
	arity int    // the number of arguments, the name included; -N means at least N
	flags flags
	keys  keyRange
	loads session.ValueKinds // of a command that only reads: the kinds of values that it needs whole

	run      func(c *conn, args [][]byte)
	change   func(st *step) (fault string) // checks the arguments and sets st.ops, or st.transact if these arguments need it
	respond  func(w *resp.Writer, st *step)
	transact func(v *view, w *resp.Writer, st *step)

	subcommands map[string]subcommand // of a group
	counts      resultCounts
}

// keyRange says which arguments are keys, as in the reply to COMMAND. A negative last counts from the end.
type keyRange struct{ first, last, step int }

type flags uint8

const (
	beforeAuth      flags = 1 << iota // allowed before AUTH
	immediate                         // not queued after MULTI
	noMulti                           // rejected after MULTI
	whileSubscribed                   // allowed after SUBSCRIBE, also in RESP2
	inParts                           // its arguments are keys, which may be split if they are too much for one request
	namesFields                       // needs the fields of a hash that follow the key
	namesMembers                      // needs the members of a set that follow the key
)

// step is one execution of a command that reads or changes values.
type step struct {
	srv   *Server
	cmd   *command
	args  [][]byte // the first is the name of the command
	keys  keyRange // with last as the position of the last key
	fault string   // the error reply of a command that cannot be executed

	matcher *matcher // shared by the steps of a transaction; otherwise nil

	ops      []session.ValueOp // of a command that only writes
	respond  func(w *resp.Writer, st *step)
	transact func(v *view, w *resp.Writer, st *step)

	now     session.Time          // when the values were read
	values  []session.Value       // of the keys, in the order of the arguments
	results []session.ValueResult // of ops
	failed  bool                  // the reply is an error
}

// prepare checks the arguments of a command and computes the operations of one that only writes. It sets the step instead of
// returning it, because a new one would be allocated for each command.
func (s *Server) prepare(st *step, cmd *command, args [][]byte) {
	*st = step{srv: s, cmd: cmd, args: args, keys: cmd.keys, respond: cmd.respond, transact: cmd.transact}
	if st.keys.last < 0 {
		st.keys.last += len(args)
	}
	if cmd.change != nil {
		st.fault = cmd.change(st)
	}
	for i := st.keys.first; st.fault == "" && i > 0 && i <= st.keys.last; i += st.keys.step {
		if len(args[i]) > session.MaxValueKeyBytes {
			st.fault = errLongKey
		}
	}
	if st.fault != "" { // nothing of a rejected command may reach the store with its neighbors
		st.ops, st.keys = nil, keyRange{}
	}
}

// addKeys adds the keys of the command to a read, with what the command needs of their values.
func (st *step) addKeys(r *session.ReadValues) {
	part := session.ValuePart{Whole: st.cmd.loads}
	switch {
	case st.transact != nil, slices.ContainsFunc(st.ops, func(op session.ValueOp) bool { return len(op.Fields) > 0 }):
		part.Whole = session.AllKinds
	case session.ValuesGrow(st.ops):
		part.Whole = session.Strings
	case st.cmd.flags&namesFields != 0:
		part.Fields = namedFields(st.args[2:])
	case st.cmd.flags&namesMembers != 0:
		part.Members = namedFields(st.args[2:])
	}
	for i := st.keys.first; i > 0 && i <= st.keys.last; i += st.keys.step {
		r.Keys, r.Parts = append(r.Keys, string(st.args[i])), append(r.Parts, part)
	}
}

func namedFields(names [][]byte) []session.ValueField {
	fields := make([]session.ValueField, len(names))
	for i, name := range names {
		fields[i].Name = string(name)
	}
	return fields
}

func (st *step) countKeys() int {
	if st.keys.first == 0 || st.keys.last < st.keys.first {
		return 0
	}
	return (st.keys.last-st.keys.first)/st.keys.step + 1
}

// access is what a step does with values.
type access uint8

const (
	noAccess access = iota // the command concerns the connection, or its reply is an error
	reading
	writing
	readingAndWriting = reading | writing
)

func (st *step) access() access {
	switch {
	case st.fault != "" || st.cmd.run != nil:
		return noAccess
	case st.transact != nil:
		return readingAndWriting
	case st.ops != nil:
		return writing
	}
	return reading
}

// reply writes the reply, once the values or the results are known. The view is nil outside of transact.
func (st *step) reply(c *conn, v *view) {
	w, failed := &c.out, c.out.Errors
	switch {
	case st.fault != "":
		w.Error(st.fault)
	case st.cmd.run != nil:
		st.cmd.run(c, st.args)
	case st.transact != nil:
		st.transact(v, w, st)
	default:
		if fault := st.firstFault(); fault != "" {
			w.Error(fault)
		} else {
			st.respond(w, st)
		}
	}
	st.failed = w.Errors != failed
}

func (st *step) firstFault() string {
	for i := range st.results {
		if fault := faultText(&st.ops[i], st.results[i].Fault); fault != "" {
			return fault
		}
	}
	return ""
}
