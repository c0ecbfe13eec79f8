package request

import (
	"slices"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/session"
)

// KeyAccess returns what the caller's key may touch by itself.
func (w *caller) KeyAccess() session.Access { return session.KeyAccess(w.Key.Tenant) }

// tenantAccess says what a route opens to keys that are limited to a tenant, or to session.NoTenant.
type tenantAccess uint8

const (
	// TenantNothing refuses these keys. It is the zero value, so that a new route is closed until somebody has decided.
	TenantNothing tenantAccess = iota
	// TenantSessions opens the sessions of the key's tenant. limitToTenant checks the session in Holdfast-Session and the one
	// in the path. A handler that reads other sessions limits them to what session.Access reaches.
	TenantSessions
	// TenantItems opens the items in the key's namespaces.
	TenantItems
)

// limitToTenant refuses a request beyond the limits of its key. Every request with a key passes it, because Authorize
// calls it. A token of another tenant's session counts as invalid, and its id as unknown. A session never changes its
// tenant, so this check also holds for the command that follows.
func (c *Call) limitToTenant() error {
	if c.Caller.Key.Tenant == "" {
		return nil
	}
	limit := "a tenant"
	if c.Caller.Key.Tenant == session.NoTenant {
		limit = "sessions without a tenant"
	}
	switch c.Route.Tenant {
	case TenantSessions:
		return c.limitSessions()
	case TenantItems:
		namespace, err := c.Param("namespace")
		if err == nil && !slices.Contains(c.Caller.Key.Namespaces, namespace) {
			err = session.ErrForbidden.With("this key is limited to %s, and can't access items in this namespace: create a key that has it in --namespaces", limit)
		}
		return err
	case TenantNothing:
	}
	return session.ErrForbidden.With("this key is limited to %s, but this call covers all tenants", limit)
}

func (c *Call) limitSessions() error {
	if c.Caller.ValidToken {
		view, err := c.node.services.Sessions.Get(c.Ctx, c.Caller.Token, session.Client{}, false, session.Consistency{})
		switch {
		case err == nil:
			c.Caller.ValidToken = c.Caller.KeyAccess().Reaches(&view.Session)
		case session.CodeOf(err) != session.CodeSessionInvalid: // the handler answers an invalid token
			return err
		}
	}
	if c.Params.ByName("id") == "" {
		return nil
	}
	id, err := c.SessionIDParam()
	if err != nil {
		return err
	}
	view, err := c.node.services.Sessions.ByID(c.Ctx, id, session.Consistency{})
	if err == nil && !c.Caller.KeyAccess().Reaches(&view.Session) {
		err = NoSuchSession()
	}
	return err
}

// staffAccess says what a route opens to the staff: to people who use the console, and to support keys. It does not limit
// operator keys. No answer of an open route may contain the token of a session.
type staffAccess uint8

const (
	// StaffNothing refuses the staff. It is the zero value, so that a new route is closed until somebody has decided.
	StaffNothing staffAccess = iota
	// StaffOperators opens the route to operators who use the console.
	StaffOperators
	// StaffSupport opens the route to support staff, too. They never get the data of sessions: appendSession leaves it
	// out.
	StaffSupport
)

// IsOperator and IsSupport report the role of the request's key or staff member.
func (c *Call) IsOperator() bool { return c.SentKey.Role == auth.RoleOperator }
func (c *Call) IsSupport() bool  { return c.SentKey.Role == auth.RoleSupport }

// CheckStaff returns an error if the caller is a member of the staff and the route is closed to the role.
func (c *Call) CheckStaff() error {
	switch {
	case c.IsSupport():
		if c.Route.Staff != StaffSupport {
			return session.ErrForbidden.With("support staff can only list, find, and revoke sessions, and list events")
		}
	case c.Staff == nil:
	case !c.IsOperator():
		return session.ErrForbidden.With("only operators and support staff can use the console")
	case c.Route.Staff == StaffNothing:
		return session.ErrForbidden.With("the console does not offer this call: send it to the node's HTTP address with an operator key")
	}
	return nil
}

// limitSupport refuses a request beyond the rights of support keys. A session token beside such a key would let its holder
// act as the user, and the headers with the user's address and browser are for backends only.
func (c *Call) limitSupport() error {
	c.Client = session.Client{}
	if err := c.CheckStaff(); err != nil {
		return err
	}
	if c.Request.Header[HeaderSession] != nil {
		return session.ErrForbidden.With("a support key cannot act for a user: repeat the request without Holdfast-Session")
	}
	return c.refuseUserHeaders()
}
