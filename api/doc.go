// Package api is the public HTTP interface of a node: it authenticates the caller, reads the request, calls the session
// service and writes the response. docs/openapi.yaml is its contract.
//
//	httpconn  →  Server.serve  →  routeTable  →  request.Call.Authorize  →  handler  →  Services
//
// To follow a request, begin with serve in server.go. routes.go has every route with its access rules. The handlers for sessions are
// here, and the others are in the packages forward, items, and operator.
//
// The package doesn't know which node is the leader or how a session is stored. Package session decides what a caller may touch:
// handlers ask it for reads, and package service asks it when it applies a command.
//
// # Invariants
//
//   - Every error is returned as a problem document that has a code of package session. An error without such a code
//     is logged in full and returned as "internal". All "session_invalid" responses have the same body, byte for byte.
//   - Status 401 is only for faults of the credential, never for a fault of the node. It does not reveal which
//     check failed.
//   - One credential is used: Authorization, else the cookie. Headers that name another client or user, such as
//     X-Forwarded-For and Holdfast-Session, are accepted only from trusted proxies and backends.
//   - Tokens, keys, headers, queries and session data are never logged.
//   - Each request has one deadline, set in serve. Heads, bodies, connections and transfer times are limited.
package api
