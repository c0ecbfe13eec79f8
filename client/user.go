package holdfast

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"time"

	"github.com/holdfastdb/holdfast/client/internal/secret"
)

// User has the calls for all sessions of a user. Services use it when they have no session token, for example in a
// webhook.
type User struct {
	caller *caller
	id     string
}

// User returns the calls for a user's sessions. They need a service key, and fail if the id is empty.
func (c *Client) User(id string, options ...Option) *User {
	return &User{c.service(options), id}
}

// List returns the user's sessions.
func (u *User) List(ctx context.Context, options ...Option) (*SessionPage, error) {
	if u.id == "" { // a tenant key would get the sessions of all users
		return nil, &Error{Code: CodeInvalidRequest, Detail: "the user ID is empty: check that the user is logged in"}
	}
	return u.caller.list(ctx, u.id, options)
}

// UserHistory is a page of the history of a user, newest first. If there are older events, Next is the position to
// pass to After.
type UserHistory struct {
	EventPage
	CompleteSince time.Time `json:"complete_since"` // no event from this time or later is missing
}

// History returns the logins of the user, their ends, and refused logins.
func (u *User) History(ctx context.Context, options ...Option) (*UserHistory, error) {
	t := u.caller.terms.with(options)
	return decode[UserHistory](u.caller.read(ctx, "", t.page("/api/history/", "cursor", "user_id", u.id), t))
}

// Update applies one merge patch to the data of all live sessions of the user, in one step.
func (u *User) Update(ctx context.Context, patch any, options ...Option) (*Updated, error) {
	w := writeRequest{method: http.MethodPatch, path: query(sessionsPath, "user_id", u.id)}
	a, err := u.caller.writeJSON(ctx, w, patch, u.caller.terms.with(options))
	updated, err := decode[Updated](a, err)
	if err == nil {
		updated.Index = a.index()
	}
	return updated, err
}

// RevokeAll logs the user out everywhere.
func (u *User) RevokeAll(ctx context.Context, options ...Option) (*Revoked, error) {
	u.caller.client.logouts.Note(ctx, u.id)
	return u.caller.revokeAll(ctx, u.id, options)
}

// Erase logs the user out everywhere, and deletes their sessions, events, login history, and the items that they own
// in the key's namespaces. It takes at least a second, and is safe to repeat. Apps with plain keys share their users,
// so it erases the user in all of them. With tenant keys, it returns CodeChangeRefused if the nodes can't tell whose
// the data is.
func (u *User) Erase(ctx context.Context, options ...Option) error {
	u.caller.client.logouts.Note(ctx, u.id)
	w, t := writeRequest{method: http.MethodPost, path: "/api/users/erase/"}, u.caller.terms.with(options)
	for range maxErasureCalls {
		erased, err := decode[struct {
			Done    bool
			Missing []string
		}](u.caller.writeJSON(ctx, w, map[string]string{"user_id": u.id}, t))
		if errors.Is(err, ErrNotFound) { // an unknown user is a success, so the route is missing
			return &Error{Code: CodeUpgradePending, Detail: "the nodes are too old to erase a user with a " +
				"service key: upgrade them, or run `holdfast sessions erase-user`"}
		}
		if err != nil {
			return err
		}
		warnUnconfirmed(ctx, erased.Missing)
		if erased.Done {
			return nil
		}
	}
	return &Error{Code: CodeUnconfirmed, Detail: "the user is logged out, but the erasure is unfinished: repeat it, " +
		"and if that fails too, raise the nodes' --request-timeout"}
}

// maxErasureCalls limits the requests of Erase. A node that can't scan its events in one request never finishes.
const maxErasureCalls = 10

// Login has the calls that a login JWT permits. Auth0 or another OpenID Connect provider has signed this JWT.
type Login struct{ caller *caller }

// Login returns the calls that a login JWT permits. They need no service key.
func (c *Client) Login(jwt string, options ...Option) *Login {
	login := c.service(options)
	login.jwt, login.index = secret.Hide(headerValue(jwt)), login.terms.index
	return &Login{login}
}

// Create creates a session for the subject of the JWT.
func (l *Login) Create(ctx context.Context, session NewSession, options ...Option) (*Created, error) {
	return l.caller.create(ctx, session, options)
}

// List returns the user's sessions.
func (l *Login) List(ctx context.Context, options ...Option) (*SessionPage, error) {
	return l.caller.list(ctx, "", options)
}

// RevokeAll logs the user out everywhere. The JWT cannot be used afterwards.
func (l *Login) RevokeAll(ctx context.Context, options ...Option) (*Revoked, error) {
	return l.caller.revokeAll(ctx, "", options)
}

// Create creates a session for a user, or an anonymous one. It needs a service key.
func (c *Client) Create(ctx context.Context, session NewSession, options ...Option) (*Created, error) {
	t := terms{}.with(options)
	if t.replaces != nil {
		created, err := (&caller{client: c, terms: t, hasToken: true, token: t.replaces}).create(ctx, session, nil)
		if !errors.Is(err, ErrForbidden) {
			return created, err
		}
		// The old session belongs to another user, and the cluster refuses to replace it by the new one. End it with a
		// separate call.
		if err := c.Session(t.replaces.Reveal(), options...).Revoke(ctx); err != nil {
			return nil, err
		}
	}
	return (&caller{client: c, terms: t}).create(ctx, session, nil)
}

func (c *caller) create(ctx context.Context, session NewSession, options []Option) (*Created, error) {
	// If a token is sent, the cluster also ends the session of this token. So the subject of the write is that session.
	// Otherwise this client's later reads could return it as live.
	w := writeRequest{method: http.MethodPost, path: sessionsPath + "create/", subject: sessionID(c.sentToken())}
	return c.begin(ctx, w, session.body(), c.terms.with(options))
}

// begin sends a write that creates a session.
func (c *caller) begin(ctx context.Context, w writeRequest, body any, t terms) (*Created, error) {
	a, err := c.writeJSON(ctx, w, body, t)
	created, err := decodeSession[Created](a, err)
	if err == nil {
		created.Index = a.index()
		c.client.written.note(sessionID(created.Token), created.Index)
	}
	return created, err
}

// list returns a page of the caller's own sessions. With only a service key, it returns the sessions of the given user.
func (c *caller) list(ctx context.Context, user string, options []Option) (*SessionPage, error) {
	t := c.terms.with(options)
	return decode[SessionPage](c.read(ctx, "", t.page(sessionsPath, "cursor", "user_id", user), t))
}

func (c *caller) revokeAll(ctx context.Context, user string, options []Option) (*Revoked, error) {
	t := c.terms.with(options)
	body := struct {
		UserID      string `json:"user_id,omitempty"`
		KeepCurrent bool   `json:"keep_current,omitempty"`
	}{user, t.keepCurrent}
	wait := ""
	if t.waitAll {
		wait = "all"
	}
	a, err := c.writeJSON(ctx, writeRequest{method: http.MethodPost, path: query(sessionsPath+"invalidate-all/", "wait", wait)}, body, t)
	revoked, err := decode[Revoked](a, err)
	if err != nil {
		return nil, err
	}
	if !t.waitAll { // that option also lists the nodes that are known to accept no session
		warnUnconfirmed(ctx, revoked.Missing)
	}
	revoked.Index = a.index()
	return revoked, nil
}

// warnUnconfirmed logs the nodes that haven't confirmed a "log out everywhere". An error would suggest that the sessions haven't ended.
func warnUnconfirmed(ctx context.Context, nodes []string) {
	if len(nodes) > 0 {
		slog.WarnContext(ctx, "the user is logged out, but some nodes may accept the sessions for a few more seconds", "nodes", nodes)
	}
}
