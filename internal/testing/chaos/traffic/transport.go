// Package traffic simulates the clients of a run and records their requests and responses. It does not check them. The
// clients reach the cluster through a Transport, so that the same clients can use real processes and simulated nodes.
package traffic

import (
	"context"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
)

// Transport sends requests to the nodes of a cluster.
type Transport interface {
	// Nodes returns the number of nodes.
	Nodes() int
	// Do sends one request to one node and never repeats it. It returns when ctx ends at the latest.
	Do(ctx context.Context, node int, r Request) Response
}

// Request is one request to the API, in a form that does not depend on HTTP.
type Request struct {
	Kind history.Kind
	// Token is the token of the session. It is unused by RevokeAll and List. For Create it is the token of a staff member
	// who acts for User in the new session, or empty. For Verify it is the JWT.
	Token     string
	Level     uint64 // for StepUp: how often the session has stepped up afterwards
	User      string // for Create, RevokeAll, List and Verify; an empty one creates an anonymous session
	N         uint64 // written to the session's data as the member "n", or the value of the item; for Release, the expected value
	IfVersion uint64 // for Swap and Replace
	AtLeast   string // a Holdfast-Index from an earlier response, or ""
	Strong    bool
	Idle      time.Duration // the idle timeout of a new session; 0 uses the server's default
	// Tenant is set for Create and RevokeAll if all sessions of User are created this way. A transport may then give the user
	// a tenant of its own, and let an operator log that whole tenant out.
	Tenant bool
	// Proxied marks a session for forward authentication. For such a session, the transport may send an Issue request to
	// /auth/check, as a reverse proxy would. It applies only to Create and Issue.
	Proxied bool

	Item  string        // the key of the item
	TTL   time.Duration // for Put, Add, Replace, Increment and Touch, in whole seconds
	Once  string        // the Idempotency-Key, or ""
	Redis bool          // a request to the Redis port, where every read is strong; see history.Op
}

// Response is what the client learns from a request.
type Response struct {
	Outcome   history.Outcome
	Detail    string   // the error code, for people; empty for OK
	Token     string   // for Create, Rotate and StepUp; for Issue, the JWT
	ID        string   // the session's public id
	Listed    []string // for List: the public ids of the sessions
	Version   uint64
	N         uint64
	Level     uint64 // how often the session has stepped up
	Index     string // the Holdfast-Index in the response, or ""
	ExpiresAt time.Time
	// Remaining is the remaining time, rounded down by the API. It is at least a millisecond, because a live session has
	// some time left.
	Remaining time.Duration
}
