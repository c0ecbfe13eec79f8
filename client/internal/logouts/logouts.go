// Package logouts records which request has ended a user's sessions. The cluster can't tell a password change, which keeps the
// current browser logged in, from a thief's request that runs during it.
package logouts

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/holdfastdb/holdfast/client/internal/recent"
)

// Of returns the log of the client of a *holdfast.Items. Package holdfast sets this variable.
var Of func(items any) *Log

// Request identifies an HTTP request as well as its context can. Contexts that only add values give the same Request. A context with
// its own deadline or cancellation shares only the connection.
type Request struct {
	connection any
	done       <-chan struct{}
}

// RequestOf returns the request of a context.
func RequestOf(ctx context.Context) Request {
	return Request{cmp.Or(ctx.Value(ownConnection{}), ctx.Value(http.LocalAddrContextKey)), ctx.Done()}
}

type ownConnection struct{}

// Isolate returns a context whose Request matches no other, even if ctx belongs to no HTTP request or shares a connection.
func Isolate(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithCancel(context.WithValue(ctx, ownConnection{}, new(byte)))
}

// isKnown reports whether the value stands for one request. A context without a connection may serve many, as in a worker.
func (r Request) isKnown() bool { return r.connection != nil && r.done != nil }

// HasEnded reports whether the request's context is done.
func (r Request) HasEnded() bool {
	select {
	case <-r.done:
		return true
	default:
		return false
	}
}

// MayBe reports whether two values may stand for the same request.
func (r Request) MayBe(other Request) bool {
	if r.connection == nil {
		return other.connection == nil && r.done == other.done
	}
	return r.connectionKey("") == other.connectionKey("")
}

func (r Request) connectionKey(user string) string { return fmt.Sprintf("%p %s", r.connection, user) }

func (r Request) key(user string) string { return fmt.Sprintf("%p %p %s", r.done, r.connection, user) }

// Log has the recent logouts of one client.
type Log struct {
	tracked, byRequest, byConnection recent.Map[entry]
}

// entry refers to its request, so that no later request gets the addresses in the entry's key.
type entry struct {
	request Request
	at      time.Time
}

// Track declares that a store follows this request, so a logout with its context needn't count for any other.
func (l *Log) Track(r Request, user string) {
	if r.isKnown() {
		l.tracked.Set(r.key(user), entry{r, time.Now()})
	}
}

// Note records that the caller has logged a user out everywhere.
func (l *Log) Note(ctx context.Context, user string) {
	r := RequestOf(ctx)
	l.NoteOwn(r, user)
	if l.tracked.Get(r.key(user)).at.IsZero() {
		l.byConnection.Set(r.connectionKey(user), entry{r, time.Now()})
	}
}

// NoteOwn records a logout that counts for one request only.
func (l *Log) NoteOwn(r Request, user string) {
	if r.isKnown() {
		l.byRequest.Set(r.key(user), entry{r, time.Now()})
	}
}

// Has reports whether a request has logged a user out since a time.
func (l *Log) Has(r Request, user string, since time.Time) bool {
	return l.byRequest.Get(r.key(user)).isSince(since)
}

// MayHave reports whether an untracked context on the request's connection has logged a user out since a time. A context that belongs to
// no connection counts for all requests.
func (l *Log) MayHave(r Request, user string, since time.Time) bool {
	return l.byConnection.Get(r.connectionKey(user)).isSince(since) || l.byConnection.Get(Request{}.connectionKey(user)).isSince(since)
}

func (e entry) isSince(t time.Time) bool { return !e.at.IsZero() && !e.at.Before(t) }
