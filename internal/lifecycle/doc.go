// Package lifecycle stops work cleanly: at a signal, or when a context is done. It also keeps a stalled reader or file system
// from holding up a process.
package lifecycle
