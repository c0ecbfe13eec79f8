package redis

import (
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/session"
)

// maxCommandNameBytes is the length of the longest name of a command, or more.
const maxCommandNameBytes = 16

// commandTable returns all commands by their names.
func commandTable() map[string]*command {
	table := make(map[string]*command)
	for _, group := range [][]*command{
		authCommands(), transactionCommands(), stringCommands(), hashCommands(), setCommands(), keyCommands(), scanCommands(), scriptCommands(),
		serverCommands(), subscribeCommands(),
	} {
		for _, cmd := range group {
			table[cmd.name] = cmd
		}
	}
	return table
}

// find returns the command with a name in any case, or nil. It allocates nothing.
func (s *Server) find(name []byte) *command {
	var lower [maxCommandNameBytes]byte
	if len(name) > len(lower) {
		return nil
	}
	for i, c := range name {
		if 'A' <= c && c <= 'Z' {
			c += 'a' - 'A'
		}
		lower[i] = c
	}
	return s.commands[string(lower[:len(name)])]
}

// execute executes a command, or adds it to the pipeline or to the transaction.
func (c *conn) execute(args [][]byte) {
	cmd := c.srv.find(args[0])
	switch {
	case c.srv.cfg.Stale():
		c.sendAway()
	case cmd == nil:
		c.rejectUnknown(args)
	case cmd.flags&inParts == 0 && isLong(args):
		c.reject(errLongCommand)
	case cmd.name == "exec" && len(args) > 1: // even a rejected EXEC ends the transaction
		c.queue, c.watched = nil, nil
		c.reject(abortedBecause + strings.TrimPrefix(wrongArity(cmd.name), "ERR "))
	case cmd.arity > 0 && len(args) != cmd.arity, len(args) < -cmd.arity:
		c.reject(wrongArity(cmd.name))
	case !c.authenticated() && cmd.flags&beforeAuth == 0:
		c.reject(errNoAuth)
	case len(c.subscriptions) > 0 && !c.out.RESP3 && cmd.flags&whileSubscribed == 0:
		c.reject("ERR Can't execute '" + cmd.name + "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context")
	case c.queue != nil && cmd.flags&noMulti != 0:
		c.reject("ERR Command not allowed inside a transaction")
	case !c.awaitInput(cmd, len(args)*argumentBytes):
		c.rejectForMemory()
	case c.queue != nil && cmd.flags&immediate == 0:
		c.enqueue(cmd, args)
	case cmd.run != nil:
		c.flush()
		failed := c.out.Errors
		cmd.run(c, args)
		c.busy.Store(0)
		c.releaseResults()
		cmd.counts.add(c.out.Errors != failed)
	case cmd.flags&inParts != 0 && (isLong(args) || cmd.change != nil && len(args[1:]) > session.MaxValueOps):
		c.flush()
		c.executeInParts(cmd, args)
	default:
		c.srv.prepare(&c.pending.next, cmd, args)
		c.add(&c.pending.next)
	}
}

// isLong reports whether a command exceeds the limits of those that don't work in parts.
func isLong(args [][]byte) bool {
	size := 0
	for _, arg := range args {
		size += len(arg)
	}
	return len(args) > maxArguments || size > maxCommandBytes
}

// sendAway responds to a command on a node that is cut off, and closes the connection. No reply moves all Sentinel clients to another
// node: Predis and Lettuce give up after an empty one, and redis-rb stays after LOADING. But all of them move on if AUTH or HELLO fails,
// or if the connection ends. The command isn't executed, so clients may repeat it.
func (c *conn) sendAway() {
	c.queue = nil
	c.reject(errLoading)
	c.closing = true
}

// reject responds to a command with an error without executing it. In a transaction, EXEC fails then.
func (c *conn) reject(text string) { c.rejectAs(c.srv.unknown, text) }

// rejectForMemory rejects a command that has got no share of the budget. EXEC then gets the same reply, after which clients may retry.
func (c *conn) rejectForMemory() {
	if c.queue != nil && c.queue.fault == "" {
		c.queue.fault = errLoading
	}
	c.add(&step{srv: c.srv, cmd: c.srv.unknown, fault: errLoading})
}

// rejectAs is reject with the command that the metrics count.
func (c *conn) rejectAs(counted *command, text string) {
	if c.queue != nil {
		c.queue.fault = errAborted
	}
	c.add(&step{srv: c.srv, cmd: counted, fault: text})
}

// rejectUnknown responds to a command that does not exist. Some clients recognise the text and try another command.
func (c *conn) rejectUnknown(args [][]byte) {
	const quoted = 128 // bytes of the name, and of all arguments together
	name := args[0][:min(len(args[0]), quoted)]
	if word := strings.ToLower(string(name)); word == "post" || word == "host:" {
		// A browser was made to send an HTTP request to this port. Whatever follows must not be executed, and the browser
		// gets no reply.
		c.flush()
		c.out.Bytes, c.closing = c.out.Bytes[:0], true
		return
	}
	c.noteUnknown(string(name))
	var list strings.Builder
	for _, arg := range args[1:] {
		if list.Len() >= quoted {
			break
		}
		list.WriteString("'" + string(arg[:min(len(arg), quoted-list.Len())]) + "' ")
	}
	counted := c.srv.unknown
	if slices.Contains(probes, strings.ToLower(string(name))) {
		counted = c.srv.probe
	}
	c.rejectAs(counted, "ERR unknown command '"+string(name)+"', with args beginning with: "+list.String())
}

func wrongArity(name string) string {
	return "ERR wrong number of arguments for '" + name + "' command"
}

// subcommand is a command whose name has two words. The arity counts both.
type subcommand struct {
	arity int
	run   func(c *conn, args [][]byte)
}

// group returns the command that consists of subcommands.
func group(name string, subcommands map[string]subcommand) *command {
	cmd := &command{name: name, arity: -2, subcommands: subcommands}
	cmd.run = func(c *conn, args [][]byte) {
		if fault := c.checkSubcommand(cmd, args); fault != "" {
			c.out.Error(fault)
			return
		}
		subcommands[strings.ToLower(string(args[1]))].run(c, args)
	}
	return cmd
}

// checkSubcommand returns the error reply for a subcommand that is unknown or has the wrong number of arguments, or "".
func (c *conn) checkSubcommand(cmd *command, args [][]byte) string {
	if cmd.subcommands == nil || len(args) == 1 {
		return ""
	}
	word := strings.ToLower(string(args[1]))
	switch sub, known := cmd.subcommands[word]; {
	case !known:
		c.noteUnknown(cmd.name + " " + word)
		return "ERR unknown subcommand '" + string(args[1][:min(len(args[1]), 128)]) + "'. Try " + strings.ToUpper(cmd.name) + " HELP."
	case sub.arity > 0 && len(args) != sub.arity, len(args) < -sub.arity:
		return wrongArity(cmd.name + "|" + word)
	}
	return ""
}
