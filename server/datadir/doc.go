// Package datadir works on the data directory of one node: its lock, the marker for damaged data, the file that keeps
// disk space in reserve, and the repairs of a stopped node.
//
// Functions that change a directory either lock it themselves or are called by the server, which holds the lock. The package
// does not know the server's configuration.
package datadir
