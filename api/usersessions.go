package api

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/holdfastdb/holdfast/session"
)

// invalidateAll answers POST /api/sessions/invalidate-all/.
func (s *Server) invalidateAll(c *call) error {
	who, err := c.identifyWriter()
	if err != nil {
		return err
	}
	if who.credential == credentialNone || who.hasToken && !who.validToken {
		return session.ErrSessionInvalid
	}
	wait, err := c.waitParam()
	if err != nil {
		return err
	}
	body, err := c.readBody(false)
	if err != nil {
		return err
	}
	request, keepID, err := parseInvalidateAll(body)
	if err != nil {
		return err
	}
	if !who.validToken && request.KeepCurrent {
		return session.ErrInvalidRequest.With("the field \"keep_current\" needs a session token, which identifies the current session")
	}
	if request.Keep, err = keptSession(&who, keepID); err != nil {
		return err
	}
	request.Actor = c.actor(&who)
	if request.Idempotency, err = c.idempotency(&who, body); err != nil {
		return err
	}
	outcome, err := s.sessions.RevokeUser(c.ctx, request)
	if err != nil {
		return err
	}
	if who.credential == credentialSession && !request.KeepCurrent {
		if err := s.revokeOtherTokens(c, &who); err != nil {
			return err
		}
		c.clearToken()
	}
	owned, err := s.ownedItems(c, &who, request.UserID, outcome.Index)
	if err != nil { // an error would suggest that the sessions have not ended
		s.log.Warn("could not look for the items of a user who was logged out", "error", err, "request_id", c.requestID)
	}
	return c.answerCount("revoked", outcome, append(owned, s.awaitNodes(c, outcome.Index, wait)...))
}

// ownedItems returns the JSON fields that tell a key where a user owns unlinked items, because a framework may keep logins in them.
// Items have no tenant, so a limited key learns only about its own namespaces, and always that others are hidden.
func (s *Server) ownedItems(c *call, who *caller, user string, since session.Index) (fields []byte, err error) {
	if who.credential != credentialKey || who.hasToken || user == "" {
		return nil, nil
	}
	names, err := s.services.Admin.OwnedNamespaces(c.ctx, StoredOwner(user), session.Consistency{AtLeast: since})
	if who.key.Tenant != "" {
		fields = []byte(`,"items_hidden":true`)
		names = slices.DeleteFunc(names, func(name string) bool { return !slices.Contains(who.key.Namespaces, name) })
	}
	if len(names) == 0 {
		return fields, err
	}
	return appendTexts(append(fields, `,"item_namespaces":`...), names), nil
}

// awaitNodes calls appliedEverywhere, and returns the JSON fields that name the nodes.
func (s *Server) awaitNodes(c *call, index session.Index, listAll bool) (fields []byte) {
	on, missing, err := s.appliedEverywhere(c, index)
	if listAll {
		fields = appendTexts([]byte(`,"applied_on":`), on)
	}
	if listAll || err != nil {
		fields = appendTexts(append(fields, `,"missing":`...), missing)
	}
	return fields
}

// parseInvalidateAll parses the body. The result keepID is nil without the member "keep_id".
func parseInvalidateAll(body []byte) (request session.RevokeUser, keepID *string, err error) {
	err = readObject(body, members{"keep_current": &request.KeepCurrent, "keep_id": &keepID, "user_id": &request.UserID})
	if err == nil {
		err = session.ValidUserID(request.UserID)
	}
	return request, keepID, err
}

// answerMargin is the part of Config.WriteTimeout that is reserved for sending the answer after a long wait.
const answerMargin = time.Second

// appliedEverywhere waits until no node accepts the sessions that ended at this log index. It may wait longer than
// RequestTimeout, because a timeout error would suggest that the sessions have not ended. If it returns an error, the
// nodes in "missing" may still accept the sessions for a while.
func (s *Server) appliedEverywhere(c *call, index session.Index) (on, missing []string, err error) {
	ctx, cancel := context.WithDeadline(c.r.Context(), c.started.Add(s.cfg.WriteTimeout-answerMargin))
	defer cancel()
	on, missing, err = s.cluster.Applied(ctx, index.Index)
	if err != nil {
		s.log.Warn("some nodes may still accept the sessions ended by a log out everywhere",
			"missing", missing, "error", err, "request_id", c.requestID)
	}
	return on, missing, err
}

// keptSession returns the id in the member "keep_id", or zero without one.
func keptSession(who *caller, text *string) (session.ID, error) {
	switch {
	case text == nil:
		return session.ID{}, nil
	case who.credential != credentialKey || who.hasToken:
		return session.ID{}, session.ErrInvalidRequest.With("the field \"keep_id\" needs a key without Holdfast-Session: with a session token, use \"keep_current\"")
	}
	id, err := session.FindID(*text)
	if err == nil && id.IsZero() { // zero would mean that no session is kept
		err = session.ErrInvalidRequest.With("the field \"keep_id\" is not the ID of a session")
	}
	return id, err
}

// waitParam reads ?wait=all. With it, the answer lists the members that have applied the write.
func (c *call) waitParam() (bool, error) {
	text, there, err := c.query("wait")
	if err != nil || !there {
		return false, err
	}
	if text != "all" {
		return false, session.ErrInvalidRequest.With("the parameter wait must have the value all")
	}
	return true, nil
}

// patchUser answers PATCH /api/sessions/?user_id=. It applies one merge patch to all live sessions of a user.
func (s *Server) patchUser(c *call) error {
	who, _, err := c.identifyService()
	if err != nil {
		return err
	}
	user, _, err := c.query("user_id")
	if err != nil {
		return err
	}
	if user == "" {
		return session.ErrInvalidRequest.With("the parameter user_id is missing")
	}
	if err := errors.Join(session.ValidUserID(user), c.noIfMatch()); err != nil {
		return err
	}
	if who.hasToken && !who.validToken {
		return session.ErrSessionInvalid
	}
	body, err := c.patchBody()
	if err != nil {
		return err
	}
	request := session.PatchUser{UserID: user, Patch: body}
	if request.Actor, err = c.dataActor(&who); err != nil {
		return err
	}
	if request.Idempotency, err = c.idempotency(&who, body); err != nil {
		return err
	}
	outcome, err := s.sessions.PatchUser(c.ctx, request)
	if err != nil {
		return err
	}
	return c.answerCount("updated", outcome, nil)
}
