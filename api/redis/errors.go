package redis

import (
	"errors"

	"github.com/holdfastdb/holdfast/session"
)

// Error replies. Clients compare many of these texts.
const (
	errNoAuth        = "NOAUTH Authentication required."
	errNoAuthHello   = "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO AUTH <user> <pass> option can be used to authenticate the client and select the RESP protocol version at the same time"
	errWrongPassword = "WRONGPASS invalid username-password pair or user is disabled."
	errNoProtocol    = "NOPROTO unsupported protocol version"
	errNoScript      = "NOSCRIPT No matching script. Please use EVAL."
	errWrongType     = "WRONGTYPE Operation against a key holding the wrong kind of value"
	errNoKey         = "ERR no such key"
	errSyntax        = "ERR syntax error"
	errNotInteger    = "ERR value is not an integer or out of range"
	errFieldNumber   = "ERR hash value is not an integer"
	errOverflow      = "ERR increment or decrement would overflow"
	errTooLarge      = tooLargeBecause + changeLimits
	errLongCommand   = tooLargeBecause + "a value can have 512 KiB, and a command 65536 arguments with 1 MiB " +
		"(MGET, EXISTS, TOUCH, DEL and UNLINK: 262144 with 16 MiB)"
	errLongKey     = "ERR the key is too long: at most 1024 bytes are allowed"
	errPattern     = "ERR the pattern takes too long to match: use a shorter pattern, or fewer patterns in one transaction"
	errNoDatabase  = "ERR DB index is out of range"
	errAborted     = "EXECABORT Transaction discarded because of previous errors."
	abortedBecause = "EXECABORT Transaction discarded because of: "
	errMaxClients  = "ERR max number of clients reached"
	errDiskFull    = "OOM command not allowed when used memory > 'maxmemory'."
	// errLoading is the reply if there was no leader for the whole timeout. Many clients repeat the command by themselves.
	errLoading = "LOADING Redis is loading the dataset in memory"
	// errUnknownOutcome is the reply if the cluster has received a write and not confirmed it in time. No client repeats the
	// command by itself after this text, because the write may take effect later.
	errUnknownOutcome = "ERR the write was sent but not confirmed in time: it may or may not take effect, so read the key before you repeat the command"
	errInternal       = "ERR internal error: see the log of the node"
)

const (
	tooLargeBecause = "ERR the value or the command is too large: " // `holdfast migrate redis` looks for it
	changeLimits    = "at most 512 KiB, 1024 changed keys and 4096 fields of hashes are allowed"
)

// Errors that name the limit that a request has hit.
var (
	errLargeChange  = session.ErrPayloadTooLarge.With(changeLimits)
	errLargeRewrite = session.ErrPayloadTooLarge.With("one write can read and rewrite at most 16 MiB of values, so use fewer keys")
	errManyKeys     = session.ErrPayloadTooLarge.With("a transaction or script can name at most 1024 keys")
)

// faultText returns the error reply for an operation that has failed, or "".
func faultText(op *session.ValueOp, fault session.ValueFault) string {
	switch fault {
	case session.NoFault:
		return ""
	case session.WrongKind:
		return errWrongType
	case session.NotInteger:
		if len(op.Fields) > 0 {
			return errFieldNumber
		}
		return errNotInteger
	case session.NumberOverflow:
		return errOverflow
	case session.ValueTooLarge:
		return errTooLarge
	}
	return errInternal
}

// temporary reports whether a request to the store was not executed, and may succeed when it is repeated.
func temporary(err error) bool {
	switch session.CodeOf(err) {
	case session.CodeNoLeader, session.CodeStaleNode, session.CodeOverloaded, session.CodeDraining, session.CodeUpgradePending:
		return true
	}
	return false
}

// rejectsContent reports whether the store has executed nothing of a request because of what it contains, so a part may succeed.
func rejectsContent(err error) bool {
	code := session.CodeOf(err)
	return code == session.CodeDiskLow || code == session.CodePayloadTooLarge || code == session.CodeInvalidRequest
}

// storeErrorText returns the error reply for an error of the store.
func (s *Server) storeErrorText(err error) string {
	switch {
	case temporary(err):
		return errLoading
	case errors.Is(err, session.ErrKeyInvalid):
		return errNoAuth
	case errors.Is(err, session.ErrOutcomeUnknown):
		return errUnknownOutcome
	case errors.Is(err, session.ErrDiskLow):
		return errDiskFull
	}
	switch known, ok := errors.AsType[*session.Error](err); {
	case ok && known.Code == session.CodePayloadTooLarge:
		return tooLargeBecause + known.Detail
	case ok && known.Code == session.CodeInvalidRequest:
		return "ERR " + known.Detail
	}
	s.cfg.Logger.Error("a redis command failed", "error", err)
	return errInternal
}
