package holdfast

import (
	"context"
	"crypto/sha256"
	"net/http"
	"strings"
)

const (
	sessionsPath = "/api/sessions/"
	currentPath  = "/api/sessions/current/"
)

// UserSession has the calls that a session token permits.
//
// Each read sends the latest log index that earlier calls have returned, so that no answer is older than the one
// before, whichever node answers.
type UserSession struct{ caller *caller }

// Session returns the calls for a session token. It sends no request. Without a service key the token itself is the
// credential.
func (c *Client) Session(token string, options ...Option) *UserSession {
	return &UserSession{c.newHolder(token, options)}
}

// Index returns the latest log index that the calls of this UserSession have returned. Pass it to WithIndex in
// another client, so that its reads are at least as recent.
func (s *UserSession) Index() string {
	s.caller.mu.Lock()
	defer s.caller.mu.Unlock()
	return s.caller.index
}

// subject returns the session id in the token "hfs_<id>.<secret>".
func (s *UserSession) subject() string {
	return sessionID(s.caller.sentToken())
}

// tokenHash stands for the token in the keys of maps, which fmt would print.
func (s *UserSession) tokenHash() [sha256.Size]byte {
	return sha256.Sum256([]byte(s.caller.sentToken()))
}

func sessionID(token string) string {
	id, _, _ := strings.Cut(strings.TrimPrefix(token, "hfs_"), ".")
	if id == "" {
		return "none"
	}
	return id
}

// Get returns the session, or ErrSessionInvalid if it does not exist or has ended.
func (s *UserSession) Get(ctx context.Context, options ...Option) (*Session, error) {
	t := s.caller.terms.with(options)
	if t.maxAge > 0 && !t.strong {
		return s.recent(ctx, t)
	}
	session, _, err := s.get(ctx, t)
	return session, err
}

// get reads the session from a node. It also returns the index in the node's answer.
func (s *UserSession) get(ctx context.Context, t terms) (session *Session, index string, err error) {
	header := s.caller.consistencyHeader(s.subject(), t)
	a, err := s.caller.call(ctx, &request{method: http.MethodGet, path: currentPath, header: header, batchable: true}, t)
	if session, err = oneSession(a, err); err != nil {
		return nil, "", err
	}
	return session, a.index(), nil
}

// Update changes the data with a merge patch (RFC 7396): missing keys do not change, null removes a key, objects are
// merged, and other values replace the old ones. The patch must encode as a JSON object: use a map, or a struct that
// omits empty fields.
func (s *UserSession) Update(ctx context.Context, patch any, options ...Option) (*Session, error) {
	w := writeRequest{method: http.MethodPatch, path: currentPath, subject: s.subject()}
	return oneSession(s.caller.writeJSON(ctx, w, patch, s.caller.terms.with(options)))
}

// Refresh extends the idle expiry. With Rotate the session may get a new token. Later calls of this UserSession then
// use it.
func (s *UserSession) Refresh(ctx context.Context, options ...Option) (*Refreshed, error) {
	t := s.caller.terms.with(options)
	w := writeRequest{method: http.MethodPost, path: "/api/sessions/refresh/", subject: s.subject()}
	refreshed, err := decode[Refreshed](s.caller.writeJSON(ctx, w, map[string]bool{"rotate": t.rotate}, t))
	if err == nil && refreshed.Token != "" {
		s.caller.setToken(refreshed.Token)
	}
	return refreshed, err
}

// Revoke logs the session out. It returns no error if the session has already ended.
func (s *UserSession) Revoke(ctx context.Context, options ...Option) error {
	w := writeRequest{method: http.MethodDelete, path: currentPath, subject: s.subject()}
	_, err := s.caller.write(ctx, w, nil, s.caller.terms.with(options))
	return err
}

// List returns the sessions of the same user.
func (s *UserSession) List(ctx context.Context, options ...Option) (*SessionPage, error) {
	return s.caller.list(ctx, "", options)
}

// RevokeAll logs the user out everywhere. KeepCurrent keeps this session.
func (s *UserSession) RevokeAll(ctx context.Context, options ...Option) (*Revoked, error) {
	return s.caller.revokeAll(ctx, "", options)
}

// Device returns the calls for another session of the same user, by its public id, for example from List. They can
// read, rename and end the session, but not change its data. For another user's session they return ErrNotFound.
func (s *UserSession) Device(id string) *OneSession {
	return &OneSession{s.caller, pastedID(id)}
}

// OneSession has the calls for a session by its public id.
type OneSession struct {
	caller *caller
	id     string
}

// ByID returns the calls for any session, by its public id. They need a service key.
func (c *Client) ByID(id string, options ...Option) *OneSession {
	return &OneSession{c.service(options), pastedID(id)}
}

func (s *OneSession) change(method string) writeRequest {
	return writeRequest{method: method, path: s.path(), subject: s.id}
}

func (s *OneSession) path() string { return sessionsPath + "by-id/" + s.id + "/" }

// Get returns the session, or ErrNotFound.
func (s *OneSession) Get(ctx context.Context, options ...Option) (*Session, error) {
	return oneSession(s.caller.read(ctx, s.id, s.path(), s.caller.terms.with(options)))
}

// Update changes the data with a merge patch (RFC 7396). It needs a service key.
func (s *OneSession) Update(ctx context.Context, patch any, options ...Option) (*Session, error) {
	return oneSession(s.caller.writeJSON(ctx, s.change(http.MethodPatch), patch, s.caller.terms.with(options)))
}

// Rename sets the label of one of the user's own sessions; "" removes it.
func (s *OneSession) Rename(ctx context.Context, label string, options ...Option) (*Session, error) {
	body := map[string]*string{"label": &label}
	if label == "" {
		body["label"] = nil
	}
	return oneSession(s.caller.writeJSON(ctx, s.change(http.MethodPatch), body, s.caller.terms.with(options)))
}

// Revoke ends the session. It returns ErrNotFound if there is none.
func (s *OneSession) Revoke(ctx context.Context, options ...Option) error {
	_, err := s.caller.write(ctx, s.change(http.MethodDelete), nil, s.caller.terms.with(options))
	return err
}

type sessionAnswer struct {
	Session *Session `json:"session"`
}

func oneSession(a *answer, err error) (*Session, error) {
	got, err := decodeSession[sessionAnswer](a, err)
	if err != nil {
		return nil, err
	}
	return got.Session, nil
}
