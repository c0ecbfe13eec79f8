package cluster

import (
	"errors"
	"fmt"

	"github.com/holdfastdb/holdfast/cluster/raftstore"
)

// Error means that this node cannot serve a valid request now. The method Unavailable
// returns the error code for the client.
type Error struct {
	reason string
	detail string
	cause  error
}

func (e *Error) Error() string {
	text := "cluster: " + e.detail
	if e.cause != nil {
		text += ": " + e.cause.Error()
	}
	return text
}

// Unavailable returns no_leader, stale_node, overloaded, outcome_unknown, draining or
// disk_low.
func (e *Error) Unavailable() string { return e.reason }

func (e *Error) Unwrap() error { return e.cause }

// Is reports whether target is an *Error with the same reason.
func (e *Error) Is(target error) bool {
	t, ok := target.(*Error)
	return ok && t.reason == e.reason
}

func (e *Error) because(cause error) error {
	return &Error{reason: e.reason, detail: e.detail, cause: cause}
}

// The errors of Propose and Read. errors.Is compares their reasons only.
var (
	// ErrNoLeader: the command was not sent to any node and was not executed.
	ErrNoLeader = &Error{reason: "no_leader", detail: "no leader was found in time"}
	// ErrOutcomeUnknown: the command was sent but got no response. It may still be executed.
	ErrOutcomeUnknown = &Error{reason: "outcome_unknown", detail: "the command was sent and its outcome is unknown"}
	// ErrStale: the leader did not confirm in time that this node is up to date.
	ErrStale = &Error{reason: "stale_node", detail: "this node could not prove that it is fresh"}
	// ErrOverloaded: too many requests wait on this node.
	ErrOverloaded = &Error{reason: "overloaded", detail: "too many requests wait on this node"}
	// ErrDraining: this node is closing. The command was not sent.
	ErrDraining = &Error{reason: "draining", detail: "this node is closing"}
)

// The reasons for which a node stops by itself. Node.Err wraps one of them.
var (
	// ErrDisk: a read or write of the disk failed, or took longer than Config.DiskTimeout.
	ErrDisk = raftstore.ErrDisk
	// ErrCorrupt: the log's file is damaged, or the log lacks entries that the state machine
	// still needs.
	ErrCorrupt = raftstore.ErrCorrupt
	// ErrDiverged: this node's state differs from the leader's.
	ErrDiverged = errors.New("this node's state differs from the cluster's")
	// ErrOtherHistory: this node has applied entries that the cluster doesn't have. Its data is intact.
	ErrOtherHistory = errors.New("this node has writes that the cluster has lost")
	// ErrIdentity: identity.json is damaged. Only Open returns it.
	ErrIdentity = errors.New("the file is damaged")
	// ErrMachine: the state machine could not apply an entry. Its data is damaged, or the
	// entry needs a newer release.
	ErrMachine = errors.New("the state machine cannot continue")
	// ErrRemoved: the leader's configuration no longer contains this node.
	ErrRemoved = errors.New("this node was removed from the cluster")
	// ErrOtherCluster: this node's data belong to another cluster.
	ErrOtherCluster = errors.New("this data directory belongs to another cluster")
	// ErrSuperseded: the cluster lost its majority and was recovered from another node. This
	// node still has the old data.
	ErrSuperseded = errors.New("the cluster was recovered without the data of this node")
)

// ErrCommandTooLarge is returned for a command above MaxCommandBytes.
var ErrCommandTooLarge = fmt.Errorf("command is larger than %d bytes", MaxCommandBytes)

// The errors of one attempt to propose a command.
var (
	// errNotExecuted: the command is certainly in no log. It can be sent again at once.
	errNotExecuted = errors.New("not executed")
	// errAttemptUnknown: the command may be committed. A retry must send the same bytes, so
	// that the state machine recognizes the command and does not apply it twice.
	errAttemptUnknown = errors.New("outcome unknown")
)
