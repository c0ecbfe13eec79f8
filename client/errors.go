package holdfast

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// Code identifies a kind of error. Existing codes never change, but new ones may be added.
type Code string

// Codes of errors from nodes.
const (
	CodeInvalidRequest       Code = "invalid_request"
	CodeSessionInvalid       Code = "session_invalid"
	CodeLoginInvalid         Code = "login_invalid"
	CodeKeyInvalid           Code = "key_invalid"
	CodeForbidden            Code = "forbidden"
	CodeProtectedKey         Code = "protected_key"
	CodeImpersonated         Code = "impersonated"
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
	CodeUpgradePending       Code = "upgrade_pending"
	CodeDiskLow              Code = "disk_low"
	CodeInternal             Code = "internal"
	CodeQuorumAtRisk         Code = "quorum_at_risk"
	CodeChangeRefused        Code = "change_refused"
	CodeNoProviderTokens     Code = "no_provider_tokens"
	CodeProviderFailed       Code = "provider_failed"
	CodeUnconfirmed          Code = "unconfirmed"
)

// Codes of errors from this client.
const (
	CodeUnavailable      Code = "unavailable"       // used only by ErrUnavailable; returned errors have a more specific code
	CodeUnreachable      Code = "unreachable"       // no connection to a node
	CodeTimeout          Code = "timeout"           // no answer in time
	CodeRedirected       Code = "redirected"        // the address redirects; the client does not follow redirects
	CodeUnexpectedAnswer Code = "unexpected_answer" // the answer does not come from a Holdfast node
)

// Error describes a failed call. It never contains a token or a key.
type Error struct {
	Code       Code
	Detail     string        // a sentence for people
	Status     int           // HTTP status; 0 if there was no answer
	RequestID  string        // id of the request in the node's log
	RetryAfter time.Duration // how long to wait before the next attempt
	cause      error
}

// These errors are targets for errors.Is, which compares only the codes. For any other code, use for example
// errors.Is(err, &holdfast.Error{Code: holdfast.CodeDiskLow}).
var (
	// ErrSessionInvalid: the session has ended or never existed. Log in again.
	ErrSessionInvalid = &Error{Code: CodeSessionInvalid, Detail: "log in again: there is no live session"}
	// ErrLoginInvalid: the login JWT is not accepted.
	ErrLoginInvalid = &Error{Code: CodeLoginInvalid, Detail: "the login token is not accepted: log in again"}
	// ErrKeyInvalid: the node does not accept the service key.
	ErrKeyInvalid = &Error{Code: CodeKeyInvalid, Detail: "the key is not accepted"}
	// ErrForbidden: the credential does not permit the call.
	ErrForbidden = &Error{Code: CodeForbidden, Detail: "the credential does not permit this call"}
	// ErrProtectedKey: the write changes a part of the session's data that only callers with a service key may change.
	ErrProtectedKey = &Error{Code: CodeProtectedKey, Detail: "only a service key may change this key of the data"}
	// ErrImpersonated: staff uses the session in the name of its user, and such a session does not permit the call.
	ErrImpersonated = &Error{Code: CodeImpersonated, Detail: "a session in which staff acts for the user does not permit this call"}
	// ErrNoProviderTokens: the session is valid, but has no usable tokens of the identity provider. Send the user to the login.
	ErrNoProviderTokens = &Error{Code: CodeNoProviderTokens, Detail: "the session has no valid tokens of the identity provider"}
	// ErrProviderFailed: the identity provider didn't refresh an expired access token. The session is valid, so try again.
	ErrProviderFailed = &Error{Code: CodeProviderFailed, Detail: "the identity provider didn't refresh the access token"}
	// ErrNotFound: the session or item does not exist, or the caller has no access to it.
	ErrNotFound = &Error{Code: CodeNotFound, Detail: "the session or item does not exist, or belongs to another user"}
	// ErrVersionConflict: the condition IfVersion, IfMatch or IfAbsent does not hold, because another write came first.
	// Read again, apply the change and write again.
	ErrVersionConflict = &Error{Code: CodeVersionConflict, Detail: "the version has changed: read it and try again"}
	// ErrSessionLimit: the user has as many sessions as the operator allows.
	ErrSessionLimit = &Error{Code: CodeSessionLimit, Detail: "the user has reached the limit of sessions: end one first"}
	// ErrIdempotencyConflict: the Idempotency-Key was used for another write.
	ErrIdempotencyConflict = &Error{Code: CodeIdempotencyConflict, Detail: "the Idempotency-Key was used for another write: generate a new one"}
	// ErrUnavailable: no node could answer in time. The session may still be live, so keep it and try again. A write may
	// have been executed. If you repeat it with the same IdempotencyKey, it is executed only once.
	ErrUnavailable = &Error{Code: CodeUnavailable, Detail: "no node responded: try again"}
)

// Error returns the code and the detail.
func (e *Error) Error() string {
	if e.Detail == "" {
		return "holdfast: " + string(e.Code)
	}
	return "holdfast: " + string(e.Code) + ": " + e.Detail
}

// Is reports whether target has the same code. ErrUnavailable matches every temporary error.
func (e *Error) Is(target error) bool {
	t, ok := target.(*Error)
	return ok && (t.Code == e.Code || t.Code == CodeUnavailable && e.temporary())
}

// Unwrap returns the error of the network or the context.
func (e *Error) Unwrap() error { return e.cause }

// temporary reports whether another node, or a later attempt, may succeed.
func (e *Error) temporary() bool {
	return e.Code == CodeUnreachable || e.Code == CodeTimeout || passing(e.Status)
}

// passing reports whether the status means that a node, or a proxy in front of it, is temporarily unable to answer.
// Cloudflare responds with 520 to 524 where other proxies use 502 and 504.
func passing(status int) bool {
	return status >= http.StatusBadGateway && status <= http.StatusGatewayTimeout || status >= 520 && status <= 524
}

// answerError converts an answer that is not a success to an error.
func answerError(a *answer) *Error {
	err := &Error{Status: a.status, RequestID: a.header.RequestID}
	if seconds, parseErr := strconv.Atoi(a.header.RetryAfter); parseErr == nil {
		err.RetryAfter = time.Duration(seconds) * time.Second
	}
	var problem struct {
		Code   Code
		Detail string
	}
	switch {
	case strings.HasPrefix(a.header.ContentType, "application/problem+json") && json.Unmarshal(a.body, &problem) == nil:
		err.Code, err.Detail = problem.Code, problem.Detail
	case a.status >= 300 && a.status < 400:
		err.Code = CodeRedirected
		err.Detail = "the address of Holdfast redirects elsewhere, where no key is sent: name the final address"
	default:
		err.Code = CodeUnexpectedAnswer
		err.Detail = fmt.Sprintf("status %d from something that is no Holdfast node: check the address", a.status)
	}
	return err
}
