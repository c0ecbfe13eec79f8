package redis

import (
	"time"

	"github.com/holdfastdb/holdfast/api/redis/resp"
	"github.com/holdfastdb/holdfast/session"
)

// Limits of one connection. The limits of values are in package session, the number of connections is in Config.
const (
	maxArguments    = 1 << 16 // of one command
	maxCommandBytes = 1 << 20 // of all its arguments
	// Commands that handle their keys in parts, such as MGET and DEL, have higher limits.
	maxArgumentsInParts = 1 << 18
	maxBytesInParts     = 16 << 20

	// A transaction has at most maxQueued commands with maxQueuedBytes of arguments, and watches at most maxWatched keys.
	maxQueued      = session.MaxValueOps
	maxQueuedBytes = maxCommandBytes
	maxWatched     = session.MaxValueReads

	// maxMatchWork limits the comparisons of a pattern's bytes with a text's: in one command, one transaction, or one page of KEYS.
	maxMatchWork = 64 << 20
	// maxListedBytes limits the reply to KEYS.
	maxListedBytes   = 32 << 20
	maxSubscriptions = 64 // of one connection
	// maxMasterNames limits for how many names of the master clients get messages, besides usualNames.
	maxMasterNames = 16
	// maxVariants limits how many differently written scripts the server remembers by their SHA-1.
	maxVariants = 1024
	// maxNameBytes limits what CLIENT SETNAME and CLIENT SETINFO store.
	maxNameBytes = 256

	bufferBytes  = 16 << 10 // of a buffer for received bytes or replies; it grows for larger ones
	maxPipelined = 1024     // commands that are executed together
	outputBytes  = 64 << 10 // replies are sent when they reach this size, even before the pipeline ends

	// receiveTimeout limits the wait for the rest of a command, sendTimeout the wait for a client that does not read its
	// replies.
	receiveTimeout = 30 * time.Second
	sendTimeout    = 30 * time.Second

	// maxQueueTime limits the wait for memory or for a write's admission. It's longer than a stalled client can keep its slot in the budget.
	maxQueueTime = 15 * time.Second

	// leaderTimeout limits how long SENTINEL waits for the leader. redis-py has a timeout of 100 ms in the example of its manual.
	leaderTimeout = 80 * time.Millisecond

	// newsTimeout limits the wait for a client that does not read a message. A shutdown may have to wait for it.
	newsTimeout = time.Second

	// acceptPause is the pause after a connection could not be accepted.
	acceptPause = 100 * time.Millisecond
	// quietBeforeClose is how long a client must send nothing before a shutdown closes its connection.
	quietBeforeClose = 50 * time.Millisecond
	// maxBusyTime is how long a shutdown waits for a client to be quiet.
	maxBusyTime = time.Second
	// requestLife is the age up to which a shutdown lets a connection end by itself.
	requestLife = 5 * time.Second
	// lingerTime and lingerBytes limit how long, and how many bytes, the server reads after its last reply. If a connection
	// is closed with unread bytes, TCP resets it, and the client may lose the reply.
	lingerTime  = 500 * time.Millisecond
	lingerBytes = 256 << 10
)

// Limits of a connection that has not authenticated.
const (
	// authTimeout limits the time until the first successful AUTH.
	authTimeout = 10 * time.Second
	// wrongPasswordDelay is the time that the response to a wrong password takes.
	wrongPasswordDelay = 500 * time.Millisecond
	// maxWrongPasswords is the number of wrong passwords after which the connection is closed.
	maxWrongPasswords = 10
	// minEvictedAge protects a new connection: when all connections are in use, the server closes one that has not
	// authenticated for longer than this.
	minEvictedAge = time.Second
)

var (
	clientLimits   = resp.Limits{Args: maxArgumentsInParts, Bytes: maxBytesInParts}
	strangerLimits = resp.Limits{Args: 10, Bytes: 16 << 10, Strict: true}
)
