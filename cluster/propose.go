package cluster

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/holdfastdb/holdfast/cluster/raftstore"
	"github.com/holdfastdb/holdfast/storage/crashpoint"
)

// This file has the path of a write, in the order in which a command takes it:
//
//	any node:    Propose → retryUntilCommitted → forward
//	the leader:                                  serveForwarded → commit

const (
	// MaxCommandBytes is the size of the largest command that Propose accepts.
	MaxCommandBytes = 1 << 20

	// enqueueTimeout is how long Raft's main loop may take to accept an entry.
	enqueueTimeout = time.Second
	// retryPause is the time between two attempts if the leader does not change earlier.
	retryPause = 25 * time.Millisecond
)

// Propose commits one command. It returns the state machine's reply and the index of the
// entry. Without a leader it waits for one. If an attempt fails, it sends the same bytes again
// until ctx ends. So the state machine may get a command more than once and must recognize it by
// its request id.
//
// After ErrNoLeader, ErrDraining and ErrOverloaded the command was not executed and never
// will be. After ErrOutcomeUnknown it may have been executed, or may be executed later.
func (n *Node) Propose(ctx context.Context, command []byte) (reply []byte, index uint64, err error) {
	replies, indexes, errs := n.ProposeAll(ctx, [][]byte{command})
	return replies[0], indexes[0], errs[0]
}

// ProposeAll proposes many commands, each as Propose does. It costs much less than
// separate calls, because one goroutine waits for all. If one command is larger than
// MaxCommandBytes, it proposes none.
func (n *Node) ProposeAll(ctx context.Context, commands [][]byte) (replies [][]byte, indexes []uint64, errs []error) {
	began := time.Now()
	ctx, endSpan := n.traced(ctx, spanPropose)
	results, gaveUp := n.retryUntilCommitted(ctx, commands)
	replies, indexes, errs = make([][]byte, len(commands)), make([]uint64, len(commands)), make([]error, len(commands))
	for i, r := range results {
		replies[i], indexes[i], errs[i] = r.reply, r.index, proposeError(r.err, gaveUp)
		n.metrics.committed(began, errs[i])
	}
	endSpan(errors.Join(errs...))
	return replies, indexes, errs
}

// retryUntilCommitted sends commands to the current leader until all of them are committed. If it
// gives up, it returns the reason. A command with an unknown outcome in any attempt then has
// errAttemptUnknown, and the other failed ones have errNotExecuted.
func (n *Node) retryUntilCommitted(ctx context.Context, commands [][]byte) (results []commandResult, gaveUp error) {
	results = slices.Repeat([]commandResult{{err: errNotExecuted}}, len(commands))
	if n.rejectsWrites.Load() {
		return results, errRejectsWrites
	}
	if err := n.pending.add(commands); err != nil {
		return results, err
	}
	defer n.pending.remove(commands)
	ctx, cancel := n.withOutageDeadline(ctx)
	defer cancel()
	for left := commands; len(left) > 0; {
		began := time.Now()
		leader, err := n.awaitLeader(ctx)
		if err != nil {
			return results, err
		}
		var attempt []commandResult
		if leader.id == n.cfg.NodeID {
			attempt = n.commits.do(ctx, left) // calls n.commit
		} else {
			attempt = n.forwards.do(ctx, left) // calls n.forward
		}
		n.recordAttempt(ctx, began, leader.id, attempt)
		left = mergeAttempt(commands, results, attempt)
		if len(left) > 0 {
			_ = pause(ctx, leader.ctx, retryPause) // if ctx ends, awaitLeader returns the error
		}
	}
	return results, nil
}

// mergeAttempt copies the results of one attempt into "results", and returns the commands to retry.
// "results" has an entry for every command. "attempt" has entries only for the commands that this attempt
// sent, which are those that hadn't been committed yet. Both are in the order of "commands".
func mergeAttempt(commands [][]byte, results, attempt []commandResult) (left [][]byte) {
	for i := range results {
		if results[i].err == nil {
			continue
		}
		if !errors.Is(attempt[0].err, errNotExecuted) { // errNotExecuted must not overwrite an unknown outcome
			results[i] = attempt[0]
		}
		attempt = attempt[1:]
		if results[i].err != nil {
			left = append(left, commands[i])
		}
	}
	return left
}

// proposeError chooses the error that Propose returns for one command. It is based on the command's outcome
// ("result", nil if the command was committed) and on the reason that the retries stopped ("gaveUp").
func proposeError(result, gaveUp error) error {
	switch {
	case result == nil:
		return nil
	case errors.Is(result, errAttemptUnknown):
		return ErrOutcomeUnknown.because(gaveUp)
	case errors.Is(gaveUp, context.DeadlineExceeded), errors.Is(gaveUp, context.Canceled):
		return ErrNoLeader.because(gaveUp)
	}
	return gaveUp
}

// forward sends a batch to the leader's serveForwarded. It cancels the call when the leader changes,
// because the next leader may commit the commands sooner.
func (n *Node) forward(commands [][]byte) ([]commandResult, error) {
	leader := n.currentLeader()
	if leader.id == "" || leader.id == n.cfg.NodeID {
		return nil, errNotExecuted
	}
	n.metrics.batchCommands.Observe(float64(len(commands)))
	n.metrics.forwarded.Add(float64(len(commands)))
	ctx, cancel := context.WithTimeout(leader.ctx, n.cfg.RequestTimeout)
	defer cancel()
	body := make([]byte, 0, sizeOf(commands)+(len(commands)+1)*binary.MaxVarintLen32)
	response, err := n.call(ctx, leader.id, methodPropose, raftstore.AppendCommands(body, commands))
	if errors.Is(err, errNotExecuted) {
		return nil, errNotExecuted
	}
	if err != nil {
		return nil, errAttemptUnknown
	}
	results, err := decodeResults(response)
	if err != nil || len(results) != len(commands) {
		return nil, errAttemptUnknown
	}
	return results, nil
}

// serveForwarded makes one attempt to commit the commands of another node, which retries if necessary.
func (n *Node) serveForwarded(ctx context.Context, body []byte) ([]byte, error) {
	commands, err := raftstore.DecodeCommands(body)
	if err != nil {
		return nil, err
	}
	if err := n.pending.add(commands); err != nil {
		return nil, errNotExecuted
	}
	defer n.pending.remove(commands)
	if id, _ := n.leader(); id == n.cfg.NodeID {
		_, _ = n.awaitLeader(ctx) // a new leader gets commands before it has applied its opening entry
	}
	return encodeResults(n.commits.do(ctx, commands)), nil // calls n.commit
}

// commit appends a batch to the log as one entry, and returns the replies of Machine.Apply.
func (n *Node) commit(commands [][]byte) ([]commandResult, error) {
	n.committing.Add(1) // first, so that a handover either sees this entry or stops it
	defer n.committing.Add(-1)
	if term := n.leadingTerm(); term == 0 || term == n.pausedTerm.Load() {
		return nil, errNotExecuted
	}
	n.metrics.batchCommands.Observe(float64(len(commands)))
	future, err := n.appendEntry(raftstore.EncodeBatch(n.clock.now(), commands))
	if err != nil {
		return nil, attemptError(err)
	}
	crashpoint.Pass("cluster/before answer")
	replies, _ := future.Response().([][]byte)
	if len(replies) != len(commands) {
		return nil, errAttemptUnknown // the entry is committed, but the state machine stopped before it applied the entry
	}
	results := make([]commandResult, len(commands))
	for i, reply := range replies {
		results[i] = commandResult{reply: reply, index: future.Index()}
	}
	n.transport.Load().SendCommitSoon()
	return results, nil
}

// attemptError returns errNotExecuted for errors after which the entry is certainly in no
// log, and errAttemptUnknown for all others.
func attemptError(err error) error {
	if errors.Is(err, raft.ErrNotLeader) || errors.Is(err, raft.ErrEnqueueTimeout) {
		return errNotExecuted
	}
	return errAttemptUnknown
}

// recordAttempt updates the metrics and the trace after an attempt. A failure also starts a write pause,
// and a success ends it. During a pause, withOutageDeadline shortens the deadlines of new requests.
func (n *Node) recordAttempt(ctx context.Context, began time.Time, leader string, attempt []commandResult) {
	n.traceAttempt(ctx, began, leader, attempt)
	for _, r := range attempt {
		switch {
		case r.err == nil:
			n.pauses.endIfOpen()
		case ctx.Err() == nil && !r.sent.IsZero(): // a canceled or unsent command says nothing about the leader
			n.metrics.retries.Inc()
			n.pauses.begin(r.sent)
		}
	}
}

// maxPending and maxPendingBytes bound the commands that wait for their results on one node.
const (
	maxPending      = 16384
	maxPendingBytes = 64 << 20
)

// pendingCommands counts the commands that wait for their results, and enforces their limits.
type pendingCommands struct {
	mu           sync.Mutex
	count, bytes int
}

// add reserves room for the commands. If they would exceed a limit, it reserves nothing and returns an error.
func (p *pendingCommands) add(commands [][]byte) error {
	if slices.ContainsFunc(commands, func(c []byte) bool { return len(c) > MaxCommandBytes }) {
		return ErrCommandTooLarge
	}
	size := sizeOf(commands)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.count+len(commands) > maxPending || p.bytes+size > maxPendingBytes {
		return ErrOverloaded
	}
	p.count += len(commands)
	p.bytes += size
	return nil
}

func (p *pendingCommands) remove(commands [][]byte) {
	size := sizeOf(commands)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.count -= len(commands)
	p.bytes -= size
}

// queuedCommands returns the number of commands that wait for a leader or a batch.
func (n *Node) queuedCommands() int {
	sending := n.commits.sending() + n.forwards.sending() // includes commands whose callers have given up
	n.pending.mu.Lock()
	defer n.pending.mu.Unlock()
	return max(0, n.pending.count-sending)
}

func sizeOf(commands [][]byte) (size int) {
	for _, c := range commands {
		size += len(c)
	}
	return size
}
