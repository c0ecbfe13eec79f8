// Package redis serves the Redis port of a node: it authenticates connections, reads commands and serves them from the
// cluster's values.
//
// The package knows Redis' commands, replies and error texts. It does not know how values are stored or which node is
// the leader: the interface Store hides both.
package redis
