package session

import (
	"errors"
	"fmt"
	"time"
)

// Code identifies a kind of error in the HTTP API and in the access log. Clients compare
// codes, so a code is never changed or removed.
type Code string

// The codes of the HTTP API; docs/openapi.yaml describes them.
const (
	CodeInvalidRequest       Code = "invalid_request"
	CodeSessionInvalid       Code = "session_invalid"
	CodeLoginInvalid         Code = "login_invalid"
	CodeKeyInvalid           Code = "key_invalid"
	CodeForbidden            Code = "forbidden"
	CodeProtectedKey         Code = "protected_key"
	CodeCrossOrigin          Code = "cross_origin"
	CodeNotFound             Code = "not_found"
	CodeMethodNotAllowed     Code = "method_not_allowed"
	CodeSessionLimit         Code = "session_limit"
	CodeIdempotencyConflict  Code = "idempotency_conflict"
	CodeVersionConflict      Code = "version_conflict"
	CodePayloadTooLarge      Code = "payload_too_large"
	CodeUnsupportedMediaType Code = "unsupported_media_type"
	CodeMisdirectedRequest   Code = "misdirected_request"
	CodeRateLimited          Code = "rate_limited"
	CodeHeadersTooLarge      Code = "headers_too_large"
	CodeNoLeader             Code = "no_leader"
	CodeStaleNode            Code = "stale_node"
	CodeDraining             Code = "draining"
	CodeOverloaded           Code = "overloaded"
	CodeOutcomeUnknown       Code = "outcome_unknown"
	CodeDiskLow              Code = "disk_low"
	CodeInternal             Code = "internal"
	CodeQuorumAtRisk         Code = "quorum_at_risk"
	CodeChangeRefused        Code = "change_refused"
	CodeUpgradePending       Code = "upgrade_pending"
	CodeImpersonated         Code = "impersonated"
	CodeNoProviderTokens     Code = "no_provider_tokens"
	CodeProviderFailed       Code = "provider_failed"
	CodeUnconfirmed          Code = "unconfirmed"
)

// Error is an error for a client: a stable code, and a sentence that says what to
// do. errors.Is compares only the Code.
type Error struct {
	Code   Code
	Detail string
	// RetryAfter is how long the client should wait before it tries again. Zero means the usual time for this code.
	RetryAfter time.Duration
}

// There is one error value for each code. The method With returns a copy with a more
// specific Detail.
var (
	ErrInvalidRequest       = &Error{Code: CodeInvalidRequest, Detail: "the request is not well-formed"}
	ErrSessionInvalid       = &Error{Code: CodeSessionInvalid, Detail: "there is no live session for this request: log in again"}
	ErrLoginInvalid         = &Error{Code: CodeLoginInvalid, Detail: "the user has logged out since: send the user to the login issuer with max_age=0"}
	ErrKeyInvalid           = &Error{Code: CodeKeyInvalid, Detail: "the key is not accepted"}
	ErrForbidden            = &Error{Code: CodeForbidden, Detail: "the credential does not permit this request"}
	ErrProtectedKey         = &Error{Code: CodeProtectedKey, Detail: "only a service key may change this field of the data"}
	ErrCrossOrigin          = &Error{Code: CodeCrossOrigin, Detail: "a write with a session cookie must come from the same origin"}
	ErrNotFound             = &Error{Code: CodeNotFound, Detail: "the resource does not exist"}
	ErrMethodNotAllowed     = &Error{Code: CodeMethodNotAllowed, Detail: "this path does not support that method"}
	ErrSessionLimit         = &Error{Code: CodeSessionLimit, Detail: "the user has reached the session limit: revoke a session first"}
	ErrIdempotencyConflict  = &Error{Code: CodeIdempotencyConflict, Detail: "this Idempotency-Key was used for another request, or for a login that can't be repeated anymore: generate a new one"}
	ErrVersionConflict      = &Error{Code: CodeVersionConflict, Detail: "the session has changed: read it and try again"}
	ErrPayloadTooLarge      = &Error{Code: CodePayloadTooLarge, Detail: "the body is too large"}
	ErrUnsupportedMediaType = &Error{Code: CodeUnsupportedMediaType, Detail: "the Content-Type must be application/json"}
	ErrMisdirectedRequest   = &Error{Code: CodeMisdirectedRequest, Detail: "this server does not serve that host"}
	ErrRateLimited          = &Error{Code: CodeRateLimited, Detail: "too many requests: wait and try again"}
	ErrHeadersTooLarge      = &Error{Code: CodeHeadersTooLarge, Detail: "the headers are too large"}
	ErrNoLeader             = &Error{Code: CodeNoLeader, Detail: "the cluster has no leader at the moment: try again"}
	ErrStaleNode            = &Error{Code: CodeStaleNode, Detail: "this node can't confirm that it is up to date: try again or use another node"}
	ErrDraining             = &Error{Code: CodeDraining, Detail: "this node is draining: use another node"}
	ErrOverloaded           = &Error{Code: CodeOverloaded, Detail: "this node is overloaded: try again"}
	ErrOutcomeUnknown       = &Error{Code: CodeOutcomeUnknown, Detail: "the write may or may not have happened: read before trying again, or repeat it with the same Idempotency-Key"}
	ErrDiskLow              = &Error{Code: CodeDiskLow, Detail: "the disk is nearly full: writes that need space are rejected; logouts are accepted"}
	ErrQuorumAtRisk         = &Error{Code: CodeQuorumAtRisk, Detail: "the change would lose the cluster's quorum"}
	ErrChangeRefused        = &Error{Code: CodeChangeRefused, Detail: "the cluster's current state does not allow this change"}
	ErrUpgradePending       = &Error{Code: CodeUpgradePending, Detail: "a member of the cluster runs a release that does not support this request: upgrade every member"}
	ErrImpersonated         = &Error{Code: CodeImpersonated, Detail: "an impersonated session can't make this request"}
	ErrInternal             = &Error{Code: CodeInternal, Detail: "the node failed to respond: see its log"}
)

// ErrLogoutSaved is the response to a provider's logout that only the receiving node knows so far.
var ErrLogoutSaved = ErrOutcomeUnknown.With("this node has saved the logout, but can't reach a majority, so other nodes may still accept the sessions: send it again, preferably to another node")

// ErrStreamLimit accompanies the ErrOverloaded of a node that has reached its limit of event streams.
var ErrStreamLimit = errors.New("no room for another event stream")

// Error returns the code and the detail.
func (e *Error) Error() string { return string(e.Code) + ": " + e.Detail }

// Is reports whether target is an Error with the same Code.
func (e *Error) Is(target error) bool {
	t, ok := target.(*Error)
	return ok && t.Code == e.Code
}

// With returns an error with the same Code and another Detail.
func (e *Error) With(format string, args ...any) *Error {
	return &Error{Code: e.Code, Detail: fmt.Sprintf(format, args...)}
}

// indexedError is an error together with the log index of the state that caused it.
type indexedError struct {
	error
	index Index
}

func (r indexedError) Unwrap() error { return r.error }

// AsOf attaches to an error the log index of the state that caused it. A client that
// reads at this index or a later one sees that state.
func AsOf(err error, index Index) error { return indexedError{err, index} }

// IndexOf returns the index that AsOf has attached to err, or zero.
func IndexOf(err error) Index {
	r, _ := errors.AsType[indexedError](err)
	return r.index
}

// CodeOf returns the code of the first Error in err's chain. It returns
// CodeInternal if there is none, and "" if err is nil.
func CodeOf(err error) Code {
	if err == nil {
		return ""
	}
	if e, ok := errors.AsType[*Error](err); ok {
		return e.Code
	}
	return CodeInternal
}
