package request

import (
	"net/http"

	"github.com/holdfastdb/holdfast/session"
)

// problemType describes the response for an error code.
type problemType struct {
	Status     int
	Title      string
	Help       string // for the page under /errors/: the meaning and what to do
	retryAfter string // seconds
	Challenge  string // WWW-Authenticate, which RFC 9110 requires with every 401
}

// CodeNotLeader is the response of /leaderz on a node that is not the leader. Package session has no such code, because
// every other request works on all nodes: they forward writes to the leader.
const CodeNotLeader session.Code = "not_leader"

// ProblemTypes maps each error code to its HTTP response. Codes are never removed, because clients depend on them.
var ProblemTypes = map[session.Code]problemType{
	session.CodeInvalidRequest: {
		Status: http.StatusBadRequest, Title: "The request is not valid",
		Help: "The request is invalid. The detail field says what to correct.",
	},
	session.CodeSessionInvalid: {
		Status: http.StatusUnauthorized, Title: "No valid session", Challenge: "Session",
		Help: "The session token is missing, unknown, wrong, expired, or revoked. Log in again.",
	},
	session.CodeLoginInvalid: {
		Status: http.StatusUnauthorized, Title: "The login is not valid", Challenge: `Bearer error="invalid_token"`,
		Help: "The login JWT is missing or was rejected; the detail field says why. If it mentions max_age=0, the user must authenticate again: a refresh token isn't enough.",
	},
	session.CodeKeyInvalid: {
		Status: http.StatusUnauthorized, Title: "The key is not valid", Challenge: "Bearer",
		Help: "The API key is missing, unknown, or revoked. After adding a key to a keys file, reload every node.",
	},
	session.CodeForbidden: {
		Status: http.StatusForbidden, Title: "Not allowed",
		Help: "The detail field says which credential this request needs.",
	},
	session.CodeProtectedKey: {
		Status: http.StatusForbidden, Title: "The key is protected",
		Help: "Only a service or operator key can change this field of the session's data. To let users change it, list it in writable_keys when you create the session, or in --writable-keys for sessions without their own list, and keep it out of --protected-keys.",
	},
	session.CodeCrossOrigin: {
		Status: http.StatusForbidden, Title: "The write came from another origin",
		Help: "A write with a cookie came from another origin. If it's yours, add it to --trusted-origins.",
	},
	session.CodeNotFound: {
		Status: http.StatusNotFound, Title: "Not found",
		Help: "The resource does not exist, or the credential may not see it.",
	},
	session.CodeMethodNotAllowed: {
		Status: http.StatusMethodNotAllowed, Title: "The method is not allowed",
		Help: "The Allow header lists the supported methods.",
	},
	session.CodeSessionLimit: {
		Status: http.StatusConflict, Title: "Too many sessions",
		Help: "The user has too many sessions or impersonations. Revoke a session first.",
	},
	session.CodeIdempotencyConflict: {
		Status: http.StatusConflict, Title: "The idempotency key was used",
		Help: "The Idempotency-Key was used with a different body, or its result is no longer available. Use a new one for each write.",
	},
	session.CodeVersionConflict: {
		Status: http.StatusPreconditionFailed, Title: "The version does not match",
		Help: "The If-Match or If-None-Match condition failed. Read the session or item again, reapply your change, and send the new ETag.",
	},
	session.CodePayloadTooLarge: {
		Status: http.StatusRequestEntityTooLarge, Title: "Too large",
		Help: "The limit is 512 KiB for a body (1 MiB for several items), 512 KiB for an item, and 64 KiB for the data of a session after a patch.",
	},
	session.CodeUnsupportedMediaType: {
		Status: http.StatusUnsupportedMediaType, Title: "The media type is not supported",
		Help: "Send the body as application/json in UTF-8; a merge patch may also be application/merge-patch+json.",
	},
	session.CodeMisdirectedRequest: {
		Status: http.StatusMisdirectedRequest, Title: "Misdirected",
		Help: "The request names a host that this node does not serve. Send only the path, or the host of this node.",
	},
	session.CodeRateLimited: {
		Status: http.StatusTooManyRequests, Title: "Too many requests", retryAfter: "1",
		Help: "Wait as long as Retry-After says. Backends should use a service key, which is not limited by address.",
	},
	CodeNotLeader: {
		Status: http.StatusTooManyRequests, Title: "Not the leader", retryAfter: "1",
		Help: "Only /leaderz returns this error. All other requests work on every node.",
	},
	session.CodeHeadersTooLarge: {
		Status: http.StatusRequestHeaderFieldsTooLarge, Title: "The headers are too large",
		Help: "A request may have 200 headers, with 32 KiB in total. Large cookies are the usual cause.",
	},
	session.CodeNoLeader: {
		Status: http.StatusServiceUnavailable, Title: "No leader", retryAfter: "1",
		Help: "There is no leader, so the write was not executed. Try again.",
	},
	session.CodeStaleNode: {
		Status: http.StatusServiceUnavailable, Title: "This node may be out of date", retryAfter: "1",
		Help: "The node can't confirm that its data is current. Try again, or use another node.",
	},
	session.CodeDraining: {
		Status: http.StatusServiceUnavailable, Title: "This node is stopping", retryAfter: "1",
		Help: "This node is stopping. Use another one.",
	},
	session.CodeOverloaded: {
		Status: http.StatusServiceUnavailable, Title: "Overloaded", retryAfter: "1",
		Help: "The node has too many requests, or didn't finish this one in time. Try again later.",
	},
	session.CodeOutcomeUnknown: {
		Status: http.StatusServiceUnavailable, Title: "The outcome is unknown", retryAfter: "1",
		Help: "The write may or may not have been executed. Try again with the same Idempotency-Key, so that it is executed only once.",
	},
	session.CodeDiskLow: {
		Status: http.StatusInsufficientStorage, Title: "The disk is nearly full", retryAfter: "30",
		Help: "The disk is nearly full, so writes that need space are rejected. Reads and logouts still work. While most nodes have room, the status is 503: try another node.",
	},
	session.CodeQuorumAtRisk: {
		Status: http.StatusConflict, Title: "The quorum would be lost",
		Help: "The change would leave too few healthy voters. Repair or add a node first, or override with ?force=true.",
	},
	session.CodeChangeRefused: {
		Status: http.StatusConflict, Title: "The change was rejected",
		Help: "Nothing was changed. The detail field says why.",
	},
	session.CodeUpgradePending: {
		Status: http.StatusServiceUnavailable, Title: "An upgrade is not finished", retryAfter: "5",
		Help: "The request needs a newer feature level. Upgrade every member, and run holdfast cluster finish-upgrade, after which you can't roll back.",
	},
	session.CodeImpersonated: {
		Status: http.StatusForbidden, Title: "Not allowed while impersonating",
		Help: "An impersonated session can't write fields that are closed to users, step up, impersonate, or revoke other sessions.",
	},
	session.CodeNoProviderTokens: {
		Status: http.StatusConflict, Title: "The session has no provider tokens",
		Help: "The session is valid, but its provider tokens were never stored, have expired, can't be refreshed, or stayed behind in a restore. Send the user to the login again.",
	},
	session.CodeProviderFailed: { // not 502 or 503, for which load balancers and clients would take this node out of service
		Status: http.StatusFailedDependency, Title: "The identity provider has failed", retryAfter: "2",
		Help: "The access token has expired, and the identity provider didn't refresh it. The session stays valid. Try again; the node's log has the reason.",
	},
	session.CodeUnconfirmed: { // not 503, which nginx counts against the node
		Status: http.StatusGatewayTimeout, Title: "The session is not confirmed yet", retryAfter: "2",
		Help: "Only from the check of forward authentication: the identity provider's confirmation is overdue, and didn't finish in time. The session stays valid. Try again.",
	},
	session.CodeInternal: {
		Status: http.StatusInternalServerError, Title: "Internal error",
		Help: "The node's log has the details under the request ID.",
	},
}

// sessionInvalidDetail is the detail of every session_invalid response. These responses must be equal, byte for byte, so
// that they do not reveal why a token is invalid.
const sessionInvalidDetail = "There is no valid session for this request."
