// Package socket reads and writes TCP connections without telling Go's scheduler about each system call.
//
// The scheduler assumes that any system call may block. If the kernel interrupts one, for example to run the process that a
// write has woken, the scheduler moves the other goroutines to a new thread, and then polls every 20 µs for a while. But
// Go's sockets never block, so this work is wasted. Avoiding it saves a few percent of a node's CPU time. Waiting for a
// socket, deadlines, and Close are still the job of the package net.
package socket
