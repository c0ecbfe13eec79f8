package redis

import (
	"cmp"
	"sync"

	"github.com/holdfastdb/holdfast/session"
)

// pipeline holds commands that wait to be executed together: consecutive reads become one request to the store, and so do
// consecutive writes. The commands take effect in their order, and a connection never has two writes under way.
type pipeline struct {
	args [][]byte // of all commands that were received and have no reply yet
	next step     // the command that is being added

	steps  []step
	access access // of all steps that have any
	size   changeSize
	reads  int  // keys to read
	grows  bool // a step can grow a value
}

// pipelines holds pipelines for connections that execute commands. Idle connections have none.
var pipelines = sync.Pool{New: func() any { return new(pipeline) }}

// release returns the pipeline to the pool. It must have been flushed.
func (p *pipeline) release() {
	if cap(p.args) > maxPipelined || cap(p.steps) > maxPipelined {
		return
	}
	clear(p.args)
	*p = pipeline{args: p.args[:0], steps: p.steps}
	pipelines.Put(p)
}

// changeSize is what the limits of one session.ChangeValues apply to.
type changeSize struct{ ops, bytes, fields int }

func (s changeSize) plus(ops []session.ValueOp) changeSize {
	s.ops += len(ops)
	for i := range ops {
		s.bytes += len(ops[i].Key) + len(ops[i].Data)
		s.fields += len(ops[i].Fields)
		for k := range ops[i].Fields {
			s.bytes += len(ops[i].Fields[k].Name) + len(ops[i].Fields[k].Data)
		}
	}
	return s
}

func (s changeSize) fits() bool {
	return s.ops <= session.MaxValueOps && s.bytes <= session.MaxValueChangeBytes && s.fields <= session.MaxValueFields
}

// add executes a command together with others of the pipeline: at once, or at the latest in flush.
func (c *conn) add(st *step) {
	p := c.pending
	kind := st.access()
	if kind == readingAndWriting {
		c.flush()
		c.executeAlone(*st)
		return
	}
	size, keys := p.size.plus(st.ops), 0
	if kind == reading {
		keys = st.countKeys()
	}
	// During an overload, a deletion must share neither the wait of a growing change nor its rejection.
	apart := kind == writing && len(p.steps) > 0 && c.srv.turns.congested() && session.ValuesGrow(st.ops) != p.grows
	if len(p.steps) >= maxPipelined || kind != noAccess && p.access != noAccess && (kind != p.access || apart || !size.fits() || p.reads+keys > session.MaxValueReads) {
		c.flush()
		size = changeSize{}.plus(st.ops)
	}
	p.access = max(p.access, kind)
	p.size, p.reads, p.grows = size, p.reads+keys, p.grows || session.ValuesGrow(st.ops)
	p.steps = append(p.steps, *st)
}

// flush executes the commands that are waiting and writes their replies.
func (c *conn) flush() {
	p := c.pending
	if len(p.steps) == 0 {
		return
	}
	c.executePipelined(p.steps, p.access)
	p.steps, p.access, p.size, p.reads, p.grows = p.steps[:0], noAccess, changeSize{}, 0, false
}

// executePipelined executes steps and writes their replies. If the store rejects them together, it splits them,
// because many clients send all users' commands over one connection: a login on a full disk must not fail a logout.
func (c *conn) executePipelined(steps []step, kind access) {
	err := c.request(steps, kind, len(steps) > 1)
	if len(steps) > 1 && rejectsContent(err) && !c.srv.cfg.Stale() { // on a stale node, each part would wait for a leader
		half := len(steps) / 2
		c.executePipelined(steps[:half], kind)
		c.executePipelined(steps[half:], kind)
		return
	}
	if err != nil {
		fault := c.srv.storeErrorText(err)
		for i := range steps {
			steps[i].fault = cmp.Or(steps[i].fault, fault)
		}
	}
	for i := range steps {
		steps[i].reply(c, nil)
	}
	c.count(steps)
	clear(steps) // they refer to values
}

// count counts commands in the metrics, after their replies were written.
func (c *conn) count(steps []step) {
	c.busy.Store(0)
	for i := range steps {
		if steps[i].cmd.counts.add(steps[i].failed); steps[i].failed {
			c.noteFailed(&steps[i])
		}
	}
}

// executeAlone executes a command that reads and changes values.
func (c *conn) executeAlone(st step) {
	steps := []step{st}
	if _, err := c.transact(steps, nil, func() {}); err != nil {
		steps[0].fault = c.srv.storeErrorText(err)
		steps[0].reply(c, nil)
	}
	c.count(steps)
}

// request executes steps that only read or only write, and gives each its values or results.
func (c *conn) request(steps []step, kind access, bounded bool) error {
	switch kind {
	case reading:
		return c.load(steps, bounded)
	case writing:
		return c.write(steps)
	}
	return nil
}

// load reads the values of all steps.
func (c *conn) load(steps []step, bounded bool) error {
	keys := make([]string, 0, len(steps))
	for i := range steps {
		keys = steps[i].appendKeys(keys)
	}
	found, err := c.read(session.ReadValues{Keys: keys, Strong: !c.srv.cfg.Local, Bounded: bounded})
	if err != nil {
		return err
	}
	rest := found.Values
	for i := range steps {
		st, n := &steps[i], steps[i].countKeys()
		st.now, st.values, rest = found.Now, rest[:n:n], rest[n:]
	}
	return nil
}

// write executes the operations of all steps.
func (c *conn) write(steps []step) error {
	ops := steps[0].ops
	if len(steps) > 1 {
		ops = nil
		for i := range steps {
			ops = append(ops, steps[i].ops...)
		}
	}
	results, err := c.changeValues(ops)
	if err != nil {
		return err
	}
	for i := range steps {
		n := len(steps[i].ops)
		steps[i].results, results = results[:n:n], results[n:]
	}
	return nil
}

// changeValues executes operations. If they exceed the limits of one change, they are split. Only DEL and UNLINK of many
// keys do: add begins a new change for any other command.
func (c *conn) changeValues(ops []session.ValueOp) (results []session.ValueResult, err error) {
	for len(ops) > 0 {
		n, size := 1, changeSize{}.plus(ops[:1])
		for n < len(ops) {
			if size = size.plus(ops[n : n+1]); !size.fits() {
				break
			}
			n++
		}
		some, err := c.changeSome(ops[:n])
		if err != nil {
			return nil, err
		}
		results, ops = append(results, some...), ops[n:]
	}
	return results, nil
}
