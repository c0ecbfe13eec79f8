package api

import (
	"net/http"

	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/session"
)

// history serves GET /api/history/: the logins of a user and their ends, newest first. Holders of a session token
// see their own.
func (s *Server) history(c *request.Call) error {
	req, err := historyRequest(c)
	if err != nil {
		return err
	}
	access, at, err := s.access(c)
	if err != nil {
		return err
	}
	if req.UserID, err = access.User(req.UserID); err != nil {
		return err
	}
	if access.AllUsers && req.UserID == "" {
		return session.ErrInvalidRequest.With("the parameter user_id is missing")
	}
	tenant, err := tenantFilter(c)
	if err != nil {
		return err
	}
	if req.Person, err = personInQuery(c, tenant); err != nil {
		return err
	}
	req.TenantID, req.Consistency = eventTenant(c, access), at
	page, err := s.services.Events.History(c.Ctx, req)
	if err != nil {
		return err
	}
	c.Index = page.Index
	body := appendKeyedTenants(c, appendEvents(c, nil, page.Events), page.Events)
	if page.Next != (session.EventID{}) {
		body = request.AppendString(append(body, `,"next":`...), page.Next.String())
	}
	body = appendTime(append(body, `,"complete_since":`...), page.CompleteSince)
	return c.Respond(http.StatusOK, append(body, "}\n"...))
}

// historyRequest reads the query parameters of a history.
func historyRequest(c *request.Call) (req session.ListHistory, err error) {
	if req.UserID, _, err = c.Query("user_id"); err == nil {
		err = session.ValidUserID(req.UserID)
	}
	if err != nil {
		return req, err
	}
	if req.Session, err = request.ParseQuery(c, "session_id", session.FindID); err != nil {
		return req, err
	}
	if req.Cursor, err = request.ParseQuery(c, "cursor", session.ParseEventID); err != nil {
		return req, err
	}
	req.Limit, err = c.Limit(session.DefaultEventLimit, session.MaxEventLimit)
	return req, err
}
