// Package session is the domain of Holdfast: sessions, their tokens, items and
// events, with every limit and error that the other packages use. Its request
// types, such as [Create] and [Patch], are what package api passes to package service.
//
// The package has no clock, disk or network, and imports the standard library alone.
// Callers pass the time and the source of randomness. The results are replicated state:
// every release must compute the same bytes from the same input.
//
// Start with [Session] in session.go. [New] begins a session, and its methods
// return changed copies. A session ends when it expires ([Session.LiveAt]), is
// revoked or is evicted. No method makes an ended session live again.
//
// credential.go decides whether a caller's credentials are still good, and [Access] what the caller
// may touch.
package session
