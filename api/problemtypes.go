package api

import (
	"net/http"

	"github.com/holdfastdb/holdfast/session"
)

// problemType describes how an error code is answered.
type problemType struct {
	status     int
	title      string
	help       string // for the page under /errors/: the meaning and what to do
	retryAfter string // seconds
	challenge  string // WWW-Authenticate, which RFC 9110 requires with every 401
}

// codeNotLeader is the answer of /leaderz on a node that is not the leader. Package session has no such code, because
// every other request works on all nodes: they forward writes to the leader.
const codeNotLeader session.Code = "not_leader"

// problemTypes maps each error code to its HTTP answer. Codes are never removed, because clients depend on them.
var problemTypes = map[session.Code]problemType{
	session.CodeInvalidRequest: {
		status: http.StatusBadRequest, title: "The request is not valid",
		help: "The request is invalid. The detail field says what to correct.",
	},
	session.CodeSessionInvalid: {
		status: http.StatusUnauthorized, title: "No valid session", challenge: "Session",
		help: "The session token is missing, unknown, wrong, expired, or revoked. Log in again.",
	},
	session.CodeLoginInvalid: {
		status: http.StatusUnauthorized, title: "The login is not valid", challenge: `Bearer error="invalid_token"`,
		help: "The login JWT is missing or was rejected; the detail field says why. If it mentions max_age=0, the user must authenticate again: a refresh token isn't enough.",
	},
	session.CodeKeyInvalid: {
		status: http.StatusUnauthorized, title: "The key is not valid", challenge: "Bearer",
		help: "The API key is missing, unknown, or revoked. After adding a key to a keys file, reload every node.",
	},
	session.CodeForbidden: {
		status: http.StatusForbidden, title: "Not allowed",
		help: "The detail field says which credential this request needs.",
	},
	session.CodeProtectedKey: {
		status: http.StatusForbidden, title: "The key is protected",
		help: "This field of the session's data is in --protected-keys or missing from the session's writable_keys, so only a service or operator key can change it.",
	},
	session.CodeCrossOrigin: {
		status: http.StatusForbidden, title: "The write came from another origin",
		help: "A write with a cookie came from another origin. If it's yours, add it to --trusted-origins.",
	},
	session.CodeNotFound: {
		status: http.StatusNotFound, title: "Not found",
		help: "The resource does not exist, or the credential may not see it.",
	},
	session.CodeMethodNotAllowed: {
		status: http.StatusMethodNotAllowed, title: "The method is not allowed",
		help: "The Allow header lists the supported methods.",
	},
	session.CodeSessionLimit: {
		status: http.StatusConflict, title: "Too many sessions",
		help: "The user has too many sessions or impersonations. Revoke a session first.",
	},
	session.CodeIdempotencyConflict: {
		status: http.StatusConflict, title: "The idempotency key was used",
		help: "The Idempotency-Key was used with a different body, or its result is no longer available. Use a new one for each write.",
	},
	session.CodeVersionConflict: {
		status: http.StatusPreconditionFailed, title: "The version does not match",
		help: "The If-Match or If-None-Match condition failed. Read the session or item again, reapply your change, and send the new ETag.",
	},
	session.CodePayloadTooLarge: {
		status: http.StatusRequestEntityTooLarge, title: "Too large",
		help: "The limit is 512 KiB for a body (1 MiB for several items), 64 KiB for an item, and 64 KiB for the data of a session after a patch.",
	},
	session.CodeUnsupportedMediaType: {
		status: http.StatusUnsupportedMediaType, title: "The media type is not supported",
		help: "Send the body as application/json in UTF-8; a merge patch may also be application/merge-patch+json.",
	},
	session.CodeMisdirectedRequest: {
		status: http.StatusMisdirectedRequest, title: "Misdirected",
		help: "The request names a host that this node does not serve. Send only the path, or the host of this node.",
	},
	session.CodeRateLimited: {
		status: http.StatusTooManyRequests, title: "Too many requests", retryAfter: "1",
		help: "Wait as long as Retry-After says. Backends should use a service key, which is not limited by address.",
	},
	codeNotLeader: {
		status: http.StatusTooManyRequests, title: "Not the leader", retryAfter: "1",
		help: "Only /leaderz returns this error. All other requests work on every node.",
	},
	session.CodeHeadersTooLarge: {
		status: http.StatusRequestHeaderFieldsTooLarge, title: "The headers are too large",
		help: "Headers are limited to 32 KiB. Large cookies are the usual cause.",
	},
	session.CodeNoLeader: {
		status: http.StatusServiceUnavailable, title: "No leader", retryAfter: "1",
		help: "There is no leader, so the write was not executed. Try again.",
	},
	session.CodeStaleNode: {
		status: http.StatusServiceUnavailable, title: "This node may be out of date", retryAfter: "1",
		help: "The node can't confirm that its data is current. Try again, or use another node.",
	},
	session.CodeDraining: {
		status: http.StatusServiceUnavailable, title: "This node is stopping", retryAfter: "1",
		help: "This node is stopping. Use another one.",
	},
	session.CodeOverloaded: {
		status: http.StatusServiceUnavailable, title: "Overloaded", retryAfter: "1",
		help: "The node has too many requests, or didn't finish this one in time. Try again later.",
	},
	session.CodeOutcomeUnknown: {
		status: http.StatusServiceUnavailable, title: "The outcome is unknown", retryAfter: "1",
		help: "The write may or may not have been executed. Try again with the same Idempotency-Key, so that it is executed only once.",
	},
	session.CodeDiskLow: {
		status: http.StatusInsufficientStorage, title: "The disk is nearly full", retryAfter: "30",
		help: "The disk is nearly full, so writes that need space are rejected. Reads and logouts still work. While most nodes have room, the status is 503: try another node.",
	},
	session.CodeQuorumAtRisk: {
		status: http.StatusConflict, title: "The quorum would be lost",
		help: "The change would leave too few healthy voters. Repair or add a node first, or override with ?force=true.",
	},
	session.CodeChangeRefused: {
		status: http.StatusConflict, title: "The change was rejected",
		help: "Nothing was changed. The detail field says why.",
	},
	session.CodeUpgradePending: {
		status: http.StatusServiceUnavailable, title: "An upgrade is not finished", retryAfter: "5",
		help: "A member is down or runs a release without this feature. Upgrade every member, or remove members that are gone for good.",
	},
	session.CodeImpersonated: {
		status: http.StatusForbidden, title: "Not allowed while impersonating",
		help: "An impersonated session can't write fields that are closed to users, step up, impersonate, or revoke other sessions.",
	},
	session.CodeNoProviderTokens: {
		status: http.StatusConflict, title: "The session has no provider tokens",
		help: "The session is valid, but its provider tokens were never stored, have expired, can't be refreshed, or stayed behind in a restore. Send the user to the login again.",
	},
	session.CodeProviderFailed: { // not 502 or 503, for which load balancers and clients would take this node out of service
		status: http.StatusFailedDependency, title: "The identity provider has failed", retryAfter: "2",
		help: "The access token has expired, and the identity provider didn't refresh it. The session stays valid. Try again; the node's log has the reason.",
	},
	session.CodeUnconfirmed: { // not 503, which nginx counts against the node
		status: http.StatusGatewayTimeout, title: "The session is not confirmed yet", retryAfter: "2",
		help: "Only from the check of forward authentication: the identity provider's confirmation is overdue, and didn't finish in time. The session stays valid. Try again.",
	},
	session.CodeInternal: {
		status: http.StatusInternalServerError, title: "Internal error",
		help: "The node's log has the details under the request ID.",
	},
}

// sessionInvalidDetail is the detail of every session_invalid answer. These answers must be equal, byte for byte, so
// that they do not reveal why a token is invalid.
const sessionInvalidDetail = "There is no valid session for this request."
