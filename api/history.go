package api

import (
	"cmp"
	"errors"
	"net/http"

	"github.com/holdfastdb/holdfast/session"
)

// history answers GET /api/history/: the logins of a user and their ends, newest first. Holders of a session token
// see their own.
func (s *Server) history(c *call) error {
	who, err := c.identify()
	if err != nil {
		return err
	}
	request, err := c.historyRequest()
	if err != nil {
		return err
	}
	access, at, err := s.access(c, &who)
	if err != nil {
		return err
	}
	if request.UserID, err = access.User(request.UserID); err != nil {
		return err
	}
	if access.AllUsers && request.UserID == "" {
		return session.ErrInvalidRequest.With("the parameter user_id is missing")
	}
	request.TenantID, request.Consistency, c.showsKeys = access.TenantID, at, access.AllUsers
	page, err := s.services.Events.History(c.ctx, request)
	if err != nil {
		return err
	}
	c.index = page.Index
	body := c.appendEvents(nil, page.Events)
	if page.Next != (session.EventID{}) {
		body = appendString(append(body, `,"next":`...), page.Next.String())
	}
	body = appendTime(append(body, `,"complete_since":`...), page.CompleteSince)
	return c.answer(http.StatusOK, append(body, "}\n"...))
}

// historyRequest reads the query parameters of a history.
func (c *call) historyRequest() (request session.ListHistory, err error) {
	if request.UserID, _, err = c.query("user_id"); err == nil {
		err = session.ValidUserID(request.UserID)
	}
	if err != nil {
		return request, err
	}
	if request.Session, err = parseQuery(c, "session_id", session.FindID); err != nil {
		return request, err
	}
	if request.Cursor, err = parseQuery(c, "cursor", session.ParseEventID); err != nil {
		return request, err
	}
	request.Limit, err = c.limit(session.DefaultEventLimit, session.MaxEventLimit)
	return request, err
}

const (
	// refusedLoginRate and refusedLoginBurst limit how many refused logins this node adds to the histories of users,
	// a second and at once.
	refusedLoginRate  = 1
	refusedLoginBurst = 60
)

// noteRefusedLogin says in the node's log and in the history of the user why a login was refused. It does nothing for
// other errors. At most one refusal a minute is noted for each user and reason.
//
// The user is unknown unless a trusted issuer has signed the login JWT, or a service key has named the user. Anybody
// can cause such refusals, so only the log has them, and only one a minute.
func (c *call) noteRefusedLogin(err error) {
	refused, ok := errors.AsType[*session.Error](err)
	if !ok || !c.refusesLogin(refused.Code) {
		return
	}
	refusal := session.Refusal{Client: c.client, Reason: cmp.Or(refused.Detail, ProblemTypes[refused.Code].Title)}
	kind := "login"
	if c.login != nil && c.login.UserID != "" {
		refusal.UserID, refusal.TenantID = c.login.UserID, c.login.TenantID
		kind += " " + refusal.TenantID + " " + refusal.UserID + " " + refusal.Reason
	}
	if !c.s.notes.allow(kind, c.started) {
		return
	}
	c.s.log.Warn("a login was refused", "user_id", clipAudited(refusal.UserID), "reason", refusal.Reason, "request_id", c.requestID)
	if refusal.UserID == "" || !c.s.refusedLogins.AllowN(c.started, 1) {
		return
	}
	ctx, cancel := c.contextForRecord()
	defer cancel()
	if err := c.s.services.Events.RecordRefusal(ctx, refusal); err != nil {
		c.s.log.Debug("a rejected login could not be recorded in the user's history", "request_id", c.requestID, "error", err)
	}
}

// refusesLogin reports whether an error with this code means that a user cannot log in. Errors that soon pass do not
// count.
func (c *call) refusesLogin(code session.Code) bool {
	if code == session.CodeLoginInvalid || code == session.CodeSessionLimit && c.login != nil {
		return true
	}
	status := ProblemTypes[code].Status
	return (c.route.endsSession || c.route.withLogin) && status >= 400 && status < 500 && status != http.StatusTooManyRequests
}
