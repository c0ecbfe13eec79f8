package wire

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
)

// Every error of Client.Call is one of these, or ErrTooLarge if the response is too large. They
// tell the caller whether it can safely try again.
var (
	// ErrNotSent means that the handler did not run and never will.
	ErrNotSent = errors.New("not sent")
	// ErrUnknown means that the request was sent and no response came. The handler may have run,
	// or may still run later.
	ErrUnknown = errors.New("outcome unknown")
)

// An error that wraps ErrNotSent or ErrUnknown may also wrap one of these causes.
var (
	// ErrClosed means that this node has closed its client or server.
	ErrClosed = errors.New("closed")
	// ErrLost means that the connection broke.
	ErrLost = errors.New("connection lost")
	// ErrTooLarge means that a request or a response is too large.
	ErrTooLarge = errors.New("message is too large")
	// ErrBusy means that too many calls are waiting.
	ErrBusy = errors.New("too many calls are waiting")

	errSilent   = fmt.Errorf("%w: no data came from the peer", ErrLost)
	errProtocol = errors.New("peer broke the protocol")
)

// dialError is the error of a failed attempt to connect. After a failed attempt there is a pause,
// during which calls fail with the same error.
type dialError struct{ cause error }

func (e *dialError) Error() string { return e.cause.Error() }
func (e *dialError) Unwrap() error { return e.cause }

// Reason returns in a few words why a node could not be called. The text is the same for each
// attempt with the same fault, so a caller can log it once.
func Reason(err error) string {
	if lookup, ok := errors.AsType[*net.DNSError](err); ok {
		if lookup.IsNotFound {
			return "no such host name"
		}
		return "the name server is not working"
	}
	if errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded) {
		return "no answer"
	}
	if op, ok := errors.AsType[*net.OpError](err); ok {
		if op.Op == "remote error" {
			return explain(op).Error()
		}
		return op.Err.Error() // without this node's port, which differs
	}
	if failed, ok := errors.AsType[*dialError](err); ok {
		return failed.Error()
	}
	return err.Error()
}

// The codes of failures. Nodes of other releases know them, so never change or reuse one.
const (
	codeBusy             byte = 1 // too many requests of this peer are running, so the handler did not run
	codeResponseTooLarge byte = 2
)

func notSent(id string, cause error) error {
	return fmt.Errorf("call %s: %w: %w", id, ErrNotSent, cause)
}

func unknown(id string, cause error) error {
	return fmt.Errorf("call %s: %w: %w", id, ErrUnknown, cause)
}
