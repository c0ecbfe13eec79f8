package simulate

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
	"github.com/holdfastdb/holdfast/internal/testing/chaos/traffic"
	"github.com/holdfastdb/holdfast/session"
)

// transport sends the clients' requests to the nodes. It converts requests and errors like package api. Clients can always
// reach every node, even if the nodes are cut off from each other.
type transport struct{ *world }

var _ traffic.Transport = transport{}

func (d transport) Nodes() int { return d.size }

// requestTimeout is how long a node may work on one request.
const requestTimeout = session.MinIdle * 5

var refusedConnection = traffic.Response{Outcome: history.Rejected, Detail: "connection refused"}

// Do returns the response as the client of a real node would see it: no response if the node was killed during the request, and
// a late one if the node was paused.
func (d transport) Do(ctx context.Context, i int, r traffic.Request) traffic.Response {
	n := d.nodes[i]
	if !awaitResume(ctx, n) {
		return traffic.Response{Detail: "timeout"}
	}
	l := n.running()
	if l == nil {
		return refusedConnection
	}
	began := time.Now()
	l.requests.Add(1)
	a := l.respond(ctx, r)
	l.requests.Add(-1)
	d.checkClock(&a, began)
	if !awaitResume(ctx, n) {
		return traffic.Response{Detail: "timeout"}
	}
	select {
	case <-l.gone:
		return traffic.Response{Detail: "connection reset"}
	default:
	}
	if a.Outcome == history.OK && r.Kind.Writes() && !r.Redis {
		at, err := session.ParseIndex(a.Index)
		if err != nil {
			d.fail("a write was acknowledged with the index %q: %v", a.Index, err)
		}
		d.ledger.acknowledged(at.Index)
	}
	return a
}

// clockMargin is how much the log's clock may differ from the true time. Sessions expire by the log's clock, which is the
// time in the last log entry. It stands still while there is no leader, and slow links delay responses. The margin is far less
// than an hour, so checkClock notices if the log's clock follows a wall clock that skewClock has changed.
const clockMargin = 5 * time.Second

// checkClock compares the log's clock, as a response shows it, with the true time.
func (d transport) checkClock(a *traffic.Response, began time.Time) {
	if a.ExpiresAt.IsZero() {
		return
	}
	told := a.ExpiresAt.Add(-a.Remaining)
	if told.Before(began.Add(-clockMargin)) || told.After(time.Now().Add(clockMargin)) {
		d.fail("an answer contains the time %s on the log's clock, but the time is %s", told.UTC(), time.Now().UTC())
	}
}

// awaitResume waits while a node is paused. It reports whether the node continued before ctx ended.
func awaitResume(ctx context.Context, n *node) bool {
	for resumed := n.paused.Load(); resumed != nil; resumed = n.paused.Load() {
		select {
		case <-*resumed:
		case <-ctx.Done():
			return false
		}
	}
	return true
}

var client = session.Client{IP: "192.0.2.7", UserAgent: "simulated"}

// respond executes a request like package api.
func (l *process) respond(ctx context.Context, r traffic.Request) traffic.Response {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	if r.Redis {
		return l.respondToValueRequest(ctx, r)
	}
	at, err := session.Consistency{Strong: r.Strong}, error(nil)
	if r.AtLeast != "" {
		if at.AtLeast, err = session.ParseIndex(r.AtLeast); err != nil {
			return failed(err)
		}
	}
	service := session.Actor{Service: true, Client: client}
	if r.Item != "" {
		return l.respondToItemRequest(ctx, r, service, at)
	}
	switch r.Kind {
	case history.Create:
		if r.Token != "" {
			return l.impersonate(ctx, r)
		}
		parsed, err := session.ParseCanonical(data(r.N))
		if err != nil {
			return failed(err)
		}
		created, err := l.sessions.Create(ctx, session.Create{
			Actor: service, UserID: r.User, Data: parsed, IdleTimeout: r.Idle,
		})
		if err != nil {
			return failed(err)
		}
		a := viewed(&created.View)
		a.Token = created.Token.Reveal()
		return a
	case history.RevokeAll:
		return l.revokeUser(ctx, session.RevokeUser{Actor: service, UserID: r.User})
	case history.List:
		return l.list(ctx, r, at)
	}
	token, err := session.ParseToken(r.Token)
	if err != nil {
		return failed(err)
	}
	return l.responseFor(ctx, r, token, at)
}

// impersonate creates a session in which the holder of the token acts for a user.
func (l *process) impersonate(ctx context.Context, r traffic.Request) traffic.Response {
	staff, err := session.ParseToken(r.Token)
	if err != nil {
		return failed(err)
	}
	proof := staff.Proof()
	created, err := l.sessions.Impersonate(ctx, session.Impersonate{
		Actor: session.Actor{Service: true, Session: &proof, Client: client}, UserID: r.User, Data: data(r.N), Reason: "simulated",
	})
	if err != nil {
		return failed(err)
	}
	a := viewed(&created.View)
	a.Token = created.Token.Reveal()
	return a
}

// revokeUser logs a user out everywhere. Like package api, it responds once no node accepts the sessions any more.
func (l *process) revokeUser(ctx context.Context, c session.RevokeUser) traffic.Response {
	revoked, err := l.sessions.RevokeUser(ctx, c)
	if err != nil {
		return failed(err)
	}
	if _, missing, err := l.node.Applied(ctx, revoked.Index.Index); err != nil {
		return traffic.Response{Detail: fmt.Sprintf("revoked, but %v may accept the sessions for a while", missing)}
	}
	return counted(revoked, nil)
}

// responseFor executes requests that are authenticated with a session's token.
func (l *process) responseFor(ctx context.Context, r traffic.Request, token session.Token, at session.Consistency) traffic.Response {
	proof := token.Proof()
	actor := session.Actor{Session: &proof, Client: client, Active: true}
	var view session.View
	var err error
	next := ""
	switch r.Kind {
	case history.Read:
		view, err = l.sessions.Get(ctx, token, client, true, at)
	case history.Patch, history.Swap:
		view, err = l.sessions.Patch(ctx, session.Patch{Actor: actor, Patch: data(r.N), IfVersion: r.IfVersion})
	case history.Refresh, history.Rotate, history.StepUp:
		var refreshed session.Refreshed
		if r.Kind == history.StepUp {
			actor.Service = true
			auth := session.Auth{Level: strconv.FormatUint(r.Level, 10), Time: session.FromStd(traffic.LoginTime(r.Level))}
			refreshed, err = l.sessions.StepUp(ctx, session.StepUp{Actor: actor, Token: token, Auth: auth})
		} else {
			refreshed, err = l.sessions.Refresh(ctx, session.Refresh{Actor: actor, Token: token, Rotate: r.Kind == history.Rotate})
		}
		view = refreshed.View
		if refreshed.Token != nil {
			next = refreshed.Token.Reveal()
		}
	case history.Revoke:
		return counted(l.sessions.Revoke(ctx, session.Revoke{Actor: actor}))
	default:
		panic("no such kind of request: " + r.Kind.String())
	}
	if err != nil {
		return failed(err)
	}
	a := viewed(&view)
	a.Token = next
	return a
}

func (l *process) list(ctx context.Context, r traffic.Request, at session.Consistency) traffic.Response {
	a := traffic.Response{Outcome: history.OK}
	for cursor := ""; ; {
		page, err := l.sessions.List(ctx, session.List{UserID: r.User, Limit: session.MaxListLimit, Cursor: cursor, Consistency: at})
		if err != nil {
			return failed(err)
		}
		for _, s := range page.Sessions {
			a.Listed = append(a.Listed, s.ID.String())
		}
		if a.Index == "" {
			a.Index = page.Index.String() // the index of the first page; later pages may have a newer one
		}
		if cursor = page.Next; cursor == "" {
			return a
		}
	}
}

func data(n uint64) []byte { return fmt.Appendf(nil, `{"n":%d}`, n) }

func viewed(v *session.View) traffic.Response {
	var held struct{ N uint64 }
	if err := json.Unmarshal(v.Session.Data, &held); err != nil {
		panic("a session's data are not JSON: " + err.Error())
	}
	level, _ := strconv.ParseUint(v.Session.Auth.Level, 10, 64) // 0 if the session has never stepped up
	return traffic.Response{
		Outcome: history.OK, ID: v.Session.ID.String(), Version: v.Session.Version, N: held.N, Level: level, Index: v.Index.String(),
		ExpiresAt: v.Session.ExpiresAt().Std(), Remaining: v.Session.ExpiresAt().Sub(v.Now),
	}
}

func counted(o session.Outcome, err error) traffic.Response {
	if err != nil {
		return failed(err)
	}
	return traffic.Response{Outcome: history.OK, Index: o.Index.String()}
}

// failed converts an error to the client's response. It panics if the error code is unexpected, because the invariants do not
// cover such a response.
func failed(err error) traffic.Response {
	a := traffic.Response{Detail: string(session.CodeOf(err))}
	switch session.CodeOf(err) {
	case session.CodeSessionInvalid, session.CodeNotFound:
		a.Outcome = history.Dead
	case session.CodeVersionConflict:
		a.Outcome = history.Conflict
	case session.CodeNoLeader, session.CodeStaleNode, session.CodeDraining, session.CodeOverloaded, session.CodeDiskLow,
		session.CodeUpgradePending:
		a.Outcome = history.Rejected
	case session.CodeOutcomeUnknown:
	default:
		if !errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, context.Canceled) {
			panic("unexpected error, from an invalid request or a fault of the node: " + err.Error())
		}
	}
	return a
}
