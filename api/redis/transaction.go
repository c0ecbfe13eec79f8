package redis

import (
	"math"
	"slices"

	"github.com/holdfastdb/holdfast/session"
)

// queue holds the commands between MULTI and EXEC.
type queue struct {
	commands []queued
	bytes    int
	fault    string // the reply to EXEC, if a command was rejected
}

type queued struct {
	cmd  *command
	args [][]byte
}

// watches holds the revision that each key had at WATCH, which is 0 for a missing key.
type watches map[watchedKey]uint64

type watchedKey struct{ namespace, key string }

// noteExisting makes EXEC fail if the key was missing at WATCH. The key may be missing again by then, and the store can't tell.
func (c *conn) noteExisting(key string) {
	name := watchedKey{c.client.namespace, key}
	if revision, watched := c.watched[name]; watched && revision == 0 {
		c.watched[name] = math.MaxUint64 // no value has this revision
	}
}

func transactionCommands() []*command {
	return []*command{
		{name: "multi", arity: 1, flags: immediate, run: func(c *conn, _ [][]byte) {
			if c.queue != nil {
				c.out.Error("ERR MULTI calls can not be nested")
				return
			}
			c.queue = &queue{}
			c.out.Simple("OK")
		}},
		{name: "exec", arity: 1, flags: immediate, run: (*conn).runExec},
		{name: "discard", arity: 1, flags: immediate, run: func(c *conn, _ [][]byte) {
			if c.queue == nil {
				c.out.Error("ERR DISCARD without MULTI")
				return
			}
			c.queue, c.watched = nil, nil
			c.out.Simple("OK")
		}},
		{name: "watch", arity: -2, flags: immediate, keys: allKeys, run: (*conn).runWatch},
		{name: "unwatch", arity: 1, run: func(c *conn, _ [][]byte) {
			c.watched = nil
			c.out.Simple("OK")
		}},
	}
}

// enqueue adds a command to the transaction.
func (c *conn) enqueue(cmd *command, args [][]byte) {
	if fault := c.checkSubcommand(cmd, args); fault != "" {
		c.reject(fault)
		return
	}
	q := c.queue
	size := 0
	for _, arg := range args {
		size += max(len(arg), 1) // an empty argument takes memory, too
	}
	if q.bytes += size; q.bytes > maxQueuedBytes || len(q.commands) >= maxQueued {
		c.reject("ERR the transaction is too large: at most 1024 commands with 1 MiB are allowed")
		return
	}
	if q.fault == "" && !c.awaitInput(cmd, c.keptBytes()) {
		c.rejectForMemory()
		return
	}
	// The arguments are in a buffer that is used again.
	kept, copied := make([]byte, 0, size), make([][]byte, len(args))
	for i, arg := range args {
		kept = append(kept, arg...)
		copied[i] = kept[len(kept)-len(arg) : len(kept) : len(kept)]
	}
	if q.fault == "" {
		q.commands = append(q.commands, queued{cmd, copied})
	}
	c.flush() // the replies to rejected commands come first
	c.out.Simple("QUEUED")
}

// runWatch notes the current revisions of keys. EXEC does nothing if one of them has changed.
func (c *conn) runWatch(args [][]byte) {
	if c.queue != nil {
		c.out.Error("ERR WATCH inside MULTI is not allowed")
		return
	}
	var keys []string
	var size int
	for _, arg := range args[1:] {
		key := string(arg)
		_, known := c.watched[watchedKey{c.client.namespace, key}]
		if len(key) > session.MaxValueKeyBytes {
			c.out.Error(errLongKey)
			return
		}
		if !known && !slices.Contains(keys, key) {
			keys, size = append(keys, key), size+len(key)
		}
		if len(c.watched)+len(keys) > maxWatched {
			c.out.Error("ERR too many keys are watched: at most 1024 are allowed")
			return
		}
	}
	if !c.awaitInput(c.srv.find(args[0]), c.keptBytes()+size) {
		c.out.Error(errLoading)
		return
	}
	if len(keys) > 0 {
		found, err := c.read(session.ReadValues{Keys: keys, Parts: make([]session.ValuePart, len(keys)), Strong: true})
		if err != nil {
			c.out.Error(c.srv.storeErrorText(err))
			return
		}
		if c.watched == nil {
			c.watched = make(watches)
		}
		for i, key := range keys {
			c.watched[watchedKey{c.client.namespace, key}] = found.Values[i].Revision
		}
	}
	c.out.Simple("OK")
}

func (c *conn) runExec([][]byte) {
	q, watched := c.queue, c.watched
	if q == nil {
		c.out.Error("ERR EXEC without MULTI")
		return
	}
	c.queue, c.watched = nil, nil
	if q.fault != "" {
		c.out.Error(q.fault)
		return
	}
	for name := range watched {
		if name.namespace != c.client.namespace { // a change and its guards have one namespace
			c.out.Error(abortedBecause + "a watched key is in another database: send SELECT before WATCH")
			return
		}
	}
	steps, shared := make([]step, len(q.commands)), new(matcher)
	for i, queued := range q.commands {
		c.srv.prepare(&steps[i], queued.cmd, queued.args)
		steps[i].matcher = shared
	}
	switch ok, err := c.executeTogether(steps, watched); {
	case err != nil:
		// The reply isn't EXECABORT, because the outcome may be unknown. Clients also look for LOADING and OOM at the start
		// of a reply: after EXECABORT, they wouldn't retry, and `holdfast migrate redis` would skip the keys.
		c.out.Error(c.srv.storeErrorText(err))
		for i := range steps {
			steps[i].failed = true
		}
	case !ok:
		c.out.NullArray()
	}
	c.count(steps)
}

// executeTogether executes the commands of a transaction and writes their replies as one array. If it fails, or if a watched
// value has changed, it writes nothing and reports false.
func (c *conn) executeTogether(steps []step, watched watches) (ok bool, err error) {
	kind, reads, size := noAccess, 0, changeSize{}
	for i := range steps {
		kind |= steps[i].access()
		reads += steps[i].countKeys()
		size = size.plus(steps[i].ops)
	}
	switch {
	case !size.fits():
		return false, errLargeChange
	case reads > session.MaxValueReads:
		return false, errManyKeys
	}
	begin := func() { c.out.Array(len(steps)) }
	if kind == readingAndWriting || len(watched) > 0 {
		return c.transact(steps, watched, begin)
	}
	if err := c.request(steps, kind, true); err != nil {
		return false, err
	}
	begin()
	for i := range steps {
		steps[i].reply(c, nil)
	}
	return true, nil
}
