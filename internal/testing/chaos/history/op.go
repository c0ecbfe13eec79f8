package history

import (
	"math"
	"time"
)

// Kind is the kind of a request.
type Kind uint8

// The kinds of requests.
const (
	Create    Kind = iota + 1 // create a session of User with the number N in its data
	Patch                     // write the number N into the session's data
	Swap                      // write the number N into the session's data if its version is IfVersion
	Read                      // read the session
	Refresh                   // extend the session's idle expiry
	Rotate                    // extend the session's idle expiry and replace its token
	Revoke                    // log out
	RevokeAll                 // log out everywhere: revoke all sessions of User
	List                      // list the live sessions of User

	Put       // write N into Item
	Add       // write the number N into Item if Item does not exist
	Replace   // write the number N into Item if its version is IfVersion
	Increment // add 1 to the number in Item; a missing item counts as 0
	Get       // read Item
	Touch     // restart the time to live of Item
	Take      // read and delete Item
	Delete    // delete Item if it exists
	Release   // delete Item if it holds the number N, as the owner of a lock does

	StepUp // give the session a new login, and replace its token

	Issue  // get a short-lived JWT for the session
	Verify // verify a JWT of User with the keys that the node publishes
)

func (k Kind) String() string {
	return [...]string{
		"?", "create", "patch", "swap", "read", "refresh", "rotate", "revoke", "revoke-all", "list",
		"put", "add", "replace", "increment", "get", "touch", "take", "delete", "release", "step-up",
		"issue", "verify",
	}[k]
}

// Writes reports whether the request changes the state that other clients read.
func (k Kind) Writes() bool {
	return k != Read && k != List && k != Get && k != Issue && k != Verify
}

// WritesN reports whether the request writes its number N into a session or an item.
func (k Kind) WritesN() bool {
	return k == Create || k == Patch || k == Swap || k == Put || k == Add || k == Replace
}

// Outcome is what the client knows after a request.
type Outcome uint8

// The outcomes of a request.
const (
	Unknown  Outcome = iota // no response, or an ambiguous one: the request may have been executed, or may be executed later
	OK                      // the request was executed
	Dead                    // the cluster responded that the session or item does not exist or has ended
	Conflict                // the version did not match, Add found an existing item, or Release found another number or no item
	Rejected                // the request was certainly not executed: no leader, stale node, draining, overloaded, disk full
)

func (o Outcome) String() string {
	return [...]string{"unknown", "ok", "dead", "conflict", "refused"}[o]
}

// Forever is the Return of a write whose outcome is unknown: it may take effect at any time after its Call.
const Forever = time.Duration(math.MaxInt64)

// Op is one request of one client, with its response.
type Op struct {
	Client  uint32
	Session uint32 // number of the session in this history, from 1; 0 if the request names none
	User    uint32 // number of the user, from 1; 0 for an anonymous session
	Item    uint32 // number of the item, from 1; 0 if the request names none
	// Once is the number of the request's Idempotency-Key in this history, from 1; 0 if the request had none. The cluster
	// executes only one of several requests with the same key.
	Once    uint32
	Kind    Kind
	Outcome Outcome
	Node    uint8 // index in History.Nodes of the node that received the request
	Strong  bool  // a read or list with strong consistency
	// Redis is set for a request to the Redis port. Item then identifies a value of that port. The response has no version and
	// no index, and Remaining is the time to live that the request has set.
	Redis bool

	Call, Return time.Duration
	Waited       time.Duration // time from Call until the client gave up or lost its connection, if Return is Forever

	AtLeast   uint64 // the minimum log index that the client asked for, or 0
	Index     uint64 // the log index in the response, or 0
	IfVersion uint64 // the version that the session or item must have, for Swap and Replace
	Version   uint64 // version of the session's data or of the item, from the response
	// N is the number in the session's data or in the item that the request wrote or read. Every write of a history has a
	// different N, except for increments.
	N uint64
	// Shown is the number in the response to a successful write, if it differs from N. That happens if a node proposes a write
	// twice: it then responds with the current session, which a later write may have changed. Version then belongs to Shown, not
	// to N.
	Shown uint64
	// ExpiresAt is the expiry in the response, in milliseconds since 1970. Remaining is the time from the response until then.
	// Responses about items contain only Remaining.
	ExpiresAt int64
	Remaining time.Duration
	Found     []uint32 // the listed sessions, for List

	Staff uint32 // for Create: the session of the staff member who acts for User in the new session, or 0
	// Proved is how often the client's token has stepped up, and Level is how often the session in the response has. Both are 0
	// for sessions without a step-up.
	Proved, Level uint64
}

// Ended returns the time at which the client got the response or gave up.
func (o *Op) Ended() time.Duration {
	if o.Return == Forever {
		return o.Call + o.Waited
	}
	return o.Return
}
