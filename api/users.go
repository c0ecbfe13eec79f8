package api

import (
	"net/http"
	"strconv"

	"github.com/holdfastdb/holdfast/session"
)

// listUsers answers GET /api/users/: the users whose ids look like a text or its continuation.
func (s *Server) listUsers(c *call) error {
	who, at, err := c.identifyForAll("this call finds all users")
	if err != nil {
		return err
	}
	request := session.ListUsers{Consistency: at}
	if request.Prefix, _, err = c.query("prefix"); err != nil {
		return err
	}
	if request.Whole, err = c.flag("whole"); err != nil {
		return err
	}
	if request.TenantID, _, err = c.query("tenant_id"); err != nil {
		return err
	}
	if request.TenantID, err = who.keyAccess().Tenant(request.TenantID); err != nil {
		return err
	}
	if request.Limit, request.Cursor, err = c.page(); err != nil {
		return err
	}
	page, err := s.sessions.ListUsers(c.ctx, request)
	if err != nil {
		return err
	}
	c.index = page.Index
	body := []byte(`{"users":[`)
	for i, user := range page.Users {
		if i > 0 {
			body = append(body, ',')
		}
		body = appendString(append(body, `{"user_id":`...), user.ID)
		body = strconv.AppendUint(append(body, `,"sessions":`...), user.Sessions, 10)
		if user.LastLogin != 0 {
			body = appendTime(append(body, `,"last_login":`...), user.LastLogin)
		}
		body = append(body, '}')
	}
	body = append(body, ']')
	if page.Next != "" {
		body = appendString(append(body, `,"next":`...), page.Next)
	}
	return c.answer(http.StatusOK, append(body, "}\n"...))
}

// listTenants answers GET /api/tenants/: the tenants whose ids look like another one.
func (s *Server) listTenants(c *call) error {
	_, at, err := c.identifyForAll("this call finds all tenants")
	if err != nil {
		return err
	}
	id, there, err := c.query("like")
	if err != nil {
		return err
	}
	if !there {
		return session.ErrInvalidRequest.With("the parameter like is required: the ID of a tenant")
	}
	found, err := s.sessions.TenantsLike(c.ctx, id, at)
	if err != nil {
		return err
	}
	return c.answer(http.StatusOK, append(appendTexts([]byte(`{"tenants":`), found), "}\n"...))
}
