// Package logouts records which request has logged a user out everywhere. The cluster can't tell a password change, which keeps the
// current browser logged in, from a thief's request that runs during it.
package logouts

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/holdfastdb/holdfast/client/internal/recent"
)

// Of returns the log of the client of a *holdfast.Items. Package holdfast sets this variable.
var Of func(items any) *Log

// Log has the recent logouts of one client.
type Log struct{ times recent.Map[time.Time] }

// Note records that the caller logs a user out everywhere.
func (l *Log) Note(ctx context.Context, user string) { l.times.Set(key(ctx, user), time.Now()) }

// Has reports whether the request of ctx may have logged a user out everywhere since a time. A logout whose context belongs to no
// request counts for all requests.
func (l *Log) Has(ctx context.Context, user string, since time.Time) bool {
	return !l.times.Get(key(ctx, user)).Before(since) || !l.times.Get(key(context.Background(), user)).Before(since)
}

// key identifies a request by its connection, which all contexts derived from the request's context share.
func key(ctx context.Context, user string) string {
	return fmt.Sprintf("%p %s", ctx.Value(http.LocalAddrContextKey), user)
}
