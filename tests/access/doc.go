// Package access checks who may do what, on every route and port. It sends random requests to three real nodes, and compares
// each response with a model of the access rules. The package consists of tests only; `make access FOR=1h` makes long runs.
//
// The model (model_test.go and operations_test.go) states the rules a second time. It imports only the standard library, so it
// can't share a mistake with package session.
//
// A history (history_test.go) mixes requests with revocations, cuts a node off, restarts it, or replaces it with an empty one.
// After each step, these must hold (checks_test.go):
//
//   - A request succeeds only if the model permits it. A request that waited must still be permitted when it continues.
//   - A connected node doesn't reject a request that the model is sure about.
//   - Responses and event streams reveal only what their callers may see.
//   - No session, item, or Redis value appears, changes, or ends without a permitted request, and every logout takes effect.
//   - A login stays within the user's limits, and other tenants' confined sessions don't count (limits_test.go).
//   - A linked login changes its key only while it lasts, and the old key is gone afterward (moves_test.go).
//   - A write that is repeated with its Idempotency-Key applies once, and every token of a repeated login works (retries_test.go).
//
// A second kind of history (company_test.go) has an identity provider that removes users, changes their groups, and fails. It
// checks confirmations and bearer tokens: a removal takes effect in time, and nobody else is sent to the login.
//
// The nodes run in fake time (testing/synctest) on a simulated network, without TLS or gossip. Console logins use keys.
//
// A failed history prints its seed and its last steps. To repeat it:
//
//	go test ./tests/access -run TestAccess_RandomHistories -seed 7 -histories 1
//
// The scheduler and Raft's timeouts have no seed, so the steps can differ after the first fault.
package access
