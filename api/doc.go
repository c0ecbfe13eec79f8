// Package api is the public HTTP interface of a node: it authenticates the caller, reads the request, calls the session
// service and writes the answer. docs/openapi.yaml is its contract.
//
//	httpconn  →  Server.serve  →  routes  →  handler  →  Sessions
//	             (one call)                     │
//	                 fail: session codes to problem documents
//
// To follow a request, begin with serve in server.go. It creates the call (call.go), finds the route (routes.go) and runs its
// handler, which is in the file of its subject: current.go, byid.go, items.go, cluster.go. A handler finds out who calls
// (caller.go), reads the request (request.go, conditions.go), calls Sessions (sessions.go) and answers (sessionjson.go).
//
// The package knows HTTP, credentials (through api/auth) and the JSON format of sessions. It does not know which node
// is the leader or how a session is stored. Package session decides what a caller may touch: handlers ask it for reads
// (rights.go), and package fsm asks it when it applies a command.
//
// # Invariants
//
//   - Every error is answered with a problem document that has a code of package session. An error without such a code
//     is logged in full and answered as "internal". All "session_invalid" answers have the same body, byte for byte.
//   - Status 401 is only for faults of the credential, never for a fault of the node. It does not reveal which
//     check failed.
//   - One credential is used: Authorization, else the cookie. Headers that name another client or user, such as
//     X-Forwarded-For and Holdfast-Session, are accepted only from trusted proxies and backends.
//   - Tokens, keys, headers, queries and session data are never logged.
//   - Each request has one deadline, set in serve. Heads, bodies, connections and transfer times are limited.
package api
