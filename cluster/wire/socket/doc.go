// Package socket reads and writes TCP connections without telling Go's scheduler about each system call.
//
// The scheduler assumes that any system call may block. When one takes too long, it hands the other goroutines to another thread,
// and then polls every 20 µs for a while. Socket calls in Go never block, but on a busy machine the kernel often preempts them,
// which looks the same. Bypassing the scheduler saves a few percent of a node's CPU time. Package net still handles waiting,
// deadlines, and Close.
package socket
