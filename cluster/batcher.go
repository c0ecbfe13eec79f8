package cluster

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/cluster/wire"
)

// batcher groups the commands of concurrent callers into batches. It decides only when a batch is
// sent and which commands it contains. It never retries, and knows nothing of leaders.
// Callers need only its method "do". docs/contributing/decisions/0065-writes-travel-in-batches.md explains the rules.
type batcher struct {
	// send sends one batch. It returns a result for each command, or an error for all of them.
	send   func(commands [][]byte) ([]commandResult, error)
	atOnce int             // how many small batches may be in flight
	closed context.Context // ends when the node closes
	tasks  *wire.Tasks

	mu        sync.Mutex  // guards everything below, and the queued commands
	timer     *time.Timer // calls sendNext when the next batch need not wait any more; nil before the first wait
	queue     []*queuedCommand
	bytes     int           // the size of the commands in the queue
	lastAdded time.Time     // when the last command was queued
	lastSent  time.Time     // when the last batch was sent
	inFlight  int           // the number of batches without a response
	commands  int           // the number of commands in these batches
	lastDone  time.Time     // when the last batch got its response
	atATime   int           // the number of commands that were in flight or queued just before that
	lastTook  time.Duration // how long the last batch was in flight
	gather    gathering
}

// commandResult is the result of one attempt to commit a command.
type commandResult struct {
	reply []byte
	index uint64
	err   error // nil, errNotExecuted or errAttemptUnknown

	// When the command was sent, and the number of commands in its batch. Both are zero if it was never sent.
	sent      time.Time
	batchSize int
}

type queuedCommand struct {
	command []byte
	result  commandResult // so far: errNotExecuted in the queue, errAttemptUnknown in flight
	done    chan struct{} // closed when the batch has its response
}

// do sends commands and returns their results. It stops waiting when ctx ends or the node closes. A
// command in flight then gets errAttemptUnknown. A queued command gets errNotExecuted and is never sent.
func (b *batcher) do(ctx context.Context, commands [][]byte) []commandResult {
	if ctx.Err() != nil {
		return slices.Repeat([]commandResult{{err: errNotExecuted}}, len(commands))
	}
	queued := b.add(commands)
	b.sendNext()
	results := make([]commandResult, len(commands))
	for i := range queued {
		c := &queued[i]
		select {
		case <-c.done:
			results[i] = c.result
		case <-ctx.Done():
			results[i] = b.giveUp(c)
		case <-b.closed.Done():
			results[i] = b.giveUp(c)
		}
	}
	return results
}

func (b *batcher) add(commands [][]byte) []queuedCommand {
	queued := make([]queuedCommand, len(commands))
	for i, command := range commands {
		queued[i] = queuedCommand{command: command, result: commandResult{err: errNotExecuted}, done: make(chan struct{})}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.lastAdded = time.Now()
	for i := range queued {
		b.queue = append(b.queue, &queued[i])
		b.bytes += len(queued[i].command)
	}
	return queued
}

// giveUp removes a command from the queue if it is still there, and returns its result so far.
func (b *batcher) giveUp(c *queuedCommand) commandResult {
	b.mu.Lock()
	defer b.mu.Unlock()
	if at := slices.Index(b.queue, c); at >= 0 {
		b.queue = slices.Delete(b.queue, at, at+1)
		b.bytes -= len(c.command)
	}
	return c.result
}

// sendNext sends the batches that are due, each in its own goroutine, and sets the timer for the rest.
func (b *batcher) sendNext() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for len(b.queue) > 0 && b.closed.Err() == nil {
		if wait := b.untilDue(); wait > 0 {
			if b.timer == nil {
				b.timer = time.AfterFunc(wait, b.sendNext)
			}
			b.timer.Reset(wait)
			return
		}
		full := b.full()
		batch := b.take()
		b.tasks.Go(func() {
			b.sendBatch(batch, full)
			b.sendNext()
		})
	}
}

// maxBatchCommands and maxBatchBytes limit a batch. A command that is larger than maxBatchBytes gets
// a batch of its own.
const (
	maxBatchCommands = 512
	maxBatchBytes    = 128 << 10
)

// full reports whether the queue has enough commands for a full batch.
func (b *batcher) full() bool { return len(b.queue) >= maxBatchCommands || b.bytes >= maxBatchBytes }

// take removes the commands of the next batch from the queue.
func (b *batcher) take() []*queuedCommand {
	size, n := 0, 0
	for ; n < len(b.queue) && n < maxBatchCommands; n++ {
		next := len(b.queue[n].command)
		if n > 0 && size+next > maxBatchBytes {
			break
		}
		size += next
	}
	batch := slices.Clone(b.queue[:n])
	clear(b.queue[:n])
	b.queue = b.queue[n:]
	if len(b.queue) == 0 {
		b.queue = nil
	}
	b.bytes -= size
	b.lastSent = time.Now()
	b.inFlight++
	b.commands += n
	for _, c := range batch {
		c.result = commandResult{err: errAttemptUnknown, sent: b.lastSent, batchSize: n}
	}
	return batch
}

// sendBatch sends a batch, which may be a full one, and gives its commands their results.
func (b *batcher) sendBatch(batch []*queuedCommand, full bool) {
	commands := make([][]byte, len(batch))
	for i, c := range batch {
		commands[i] = c.command
	}
	results, err := b.send(commands)
	if err != nil {
		results = slices.Repeat([]commandResult{{err: err}}, len(batch))
	}
	b.mu.Lock()
	b.inFlight--
	b.lastDone, b.atATime = time.Now(), b.commands+len(b.queue)
	b.commands -= len(batch)
	b.lastTook = b.lastDone.Sub(batch[0].result.sent)
	switch {
	case full:
		b.gather.recordBatch(len(batch), 0)
	case b.atATime >= gatherFrom:
		b.gather.recordBatch(len(batch), b.atATime-len(batch))
	}
	for i, c := range batch {
		c.result.reply, c.result.index, c.result.err = results[i].reply, results[i].index, results[i].err
	}
	b.mu.Unlock()
	for _, c := range batch {
		close(c.done)
	}
}

// sending returns the number of commands in flight.
func (b *batcher) sending() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.commands
}

const (
	// At most entriesAtOnce log entries or forwardsAtOnce forwarded batches are in flight, unless they're full or late.
	entriesAtOnce  = 1
	forwardsAtOnce = 16
	// A full batch doesn't wait, unless fullAtOnce batches are in flight.
	fullAtOnce = 3
	// With gatherFrom or more commands at a time, a batch waits up to gatherLimit for the callers of the previous one. On a
	// busy machine, it may wait longer; see gathering.
	gatherFrom  = 16
	gatherLimit = 2 * time.Millisecond
	// No batch waits longer than maxBatchWait, unless lateAtOnce are in flight. It's longer than a usual fsync.
	maxBatchWait = 25 * time.Millisecond
	lateAtOnce   = 32
)

// untilDue returns how long the next batch should wait for more commands. If the result is zero or
// negative, the batch is sent immediately.
func (b *batcher) untilDue() time.Duration {
	busy := b.atATime >= gatherFrom
	atOnce := b.atOnce
	if busy {
		atOnce = 1
	}
	full := b.full()
	switch {
	case busy && b.inFlight == 0 && len(b.queue) < b.atATime && !full:
		// A long wait ends once it has stopped gathering commands.
		idle := min(time.Since(b.lastDone), time.Since(b.lastAdded))
		return min(b.gather.limit(b.lastTook)-time.Since(b.lastDone), gatherLimit-idle)
	case b.inFlight < atOnce, full && b.inFlight < fullAtOnce:
		return 0
	case b.inFlight < lateAtOnce:
		return maxBatchWait - time.Since(b.lastSent)
	default:
		return maxBatchWait
	}
}
