package api

import (
	"net/http"
	"slices"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/session"
)

// access checks the credentials of a read that needs a key or a session token. It returns what the caller may see, and the
// consistency with which to read that.
func (s *Server) access(c *call, who *caller) (session.Access, session.Consistency, error) {
	if who.credential == credentialKey && !who.hasToken {
		at, err := c.consistency(who)
		return who.keyAccess(), at, err
	}
	access, view, err := s.sessionAccess(c, who)
	return access, session.Consistency{AtLeast: view.Index}, err // the session was read with the requested consistency
}

// sessionAccess returns the session that the request acts for, and what its holder may see in further reads.
func (s *Server) sessionAccess(c *call, who *caller) (session.Access, *session.View, error) {
	view, err := s.ownSession(c, who)
	if err != nil {
		return session.Access{}, &view, err
	}
	return c.rechecked(who).Access(&view.Session), &view, nil
}

// rechecked returns the actor of a request whose token or login JWT was just accepted. Further reads may wait, so from now on they
// check those again, as they do the key.
func (c *call) rechecked(who *caller) *session.Actor {
	actor, sessions := c.actor(who), c.s.sessions
	c.ctx = session.WithCredential(c.ctx, session.CredentialOf(c.ctx).And(func() error { return sessions.Recheck(&actor) }))
	return &actor
}

// keyAccess returns what the caller's key may touch by itself.
func (w *caller) keyAccess() session.Access { return session.KeyAccess(w.key.Tenant) }

// tenantAccess says what a route opens to keys that are limited to a tenant, or to session.NoTenant.
type tenantAccess uint8

const (
	// tenantNothing refuses these keys. It is the zero value, so that a new route is closed until somebody has decided.
	tenantNothing tenantAccess = iota
	// tenantSessions opens the sessions of the key's tenant. limitToTenant checks the session in Holdfast-Session and the one
	// in the path. A handler that reads other sessions limits them to what session.Access reaches.
	tenantSessions
	// tenantItems opens the items in the key's namespaces.
	tenantItems
)

// limitToTenant refuses a request beyond the limits of its key. Every request with a key passes it, because identify
// calls it. A token of another tenant's session counts as invalid, and its id as unknown. A session never changes its
// tenant, so this check also holds for the command that follows.
func (c *call) limitToTenant(who *caller) error {
	if who.key.Tenant == "" {
		return nil
	}
	limit := "a tenant"
	if who.key.Tenant == session.NoTenant {
		limit = "sessions without a tenant"
	}
	switch c.route.tenant {
	case tenantSessions:
		return c.limitSessions(who)
	case tenantItems:
		namespace, err := c.param("namespace")
		if err == nil && !slices.Contains(who.key.Namespaces, namespace) {
			err = session.ErrForbidden.With("this key is limited to %s, and can't access items in this namespace: create a key that has it in --namespaces", limit)
		}
		return err
	case tenantNothing:
	}
	return session.ErrForbidden.With("this key is limited to %s, but this call covers all tenants", limit)
}

func (c *call) limitSessions(who *caller) error {
	if who.validToken {
		view, err := c.s.sessions.Get(c.ctx, who.token, session.Client{}, false, session.Consistency{})
		switch {
		case err == nil:
			who.validToken = who.keyAccess().Reaches(&view.Session)
		case session.CodeOf(err) != session.CodeSessionInvalid: // the handler answers an invalid token
			return err
		}
	}
	if c.params.ByName("id") == "" {
		return nil
	}
	id, err := c.sessionIDParam()
	if err != nil {
		return err
	}
	view, err := c.s.sessions.ByID(c.ctx, id, session.Consistency{})
	if err == nil && !who.keyAccess().Reaches(&view.Session) {
		err = noSuchSession()
	}
	return err
}

// staffAccess says what a route opens to the staff: to people who use the console, and to support keys. It does not limit
// operator keys. No answer of an open route may contain the token of a session.
type staffAccess uint8

const (
	// StaffNothing refuses the staff. It is the zero value, so that a new route is closed until somebody has decided.
	StaffNothing staffAccess = iota
	// staffOperators opens the route to operators who use the console.
	staffOperators
	// staffSupport opens the route to support staff, too. They never get the data of sessions: call.appendSession leaves it
	// out.
	staffSupport
)

// ServeStaff answers a request of the API for a member of the staff, with the rights that the routes open to the role. It
// ignores credentials in the request's headers. The caller has authenticated the person, and has checked that a write does
// not come from another origin. It cancels the request's context when the person's login ends, because an event stream would
// go on.
func (s *Server) ServeStaff(w http.ResponseWriter, r *http.Request, staff auth.Staff) {
	s.serve(w, r, &staff)
}

// setRole stores the name and the role of the request's key or person, for the rights and the logs.
func (c *call) setRole(name string, role auth.Role) {
	c.keyName, c.operator, c.support = name, role == auth.RoleOperator, role == auth.RoleSupport
}

// checkStaff returns an error if the caller is a member of the staff and the route is closed to the role.
func (c *call) checkStaff() error {
	switch {
	case c.support:
		if c.route.Staff != staffSupport {
			return session.ErrForbidden.With("support staff can only list, find, and revoke sessions, and list events")
		}
	case c.staff == nil:
	case !c.operator:
		return session.ErrForbidden.With("only operators and support staff can use the console")
	case c.route.Staff == StaffNothing:
		return session.ErrForbidden.With("the console does not offer this call: send it to the node's HTTP address with an operator key")
	}
	return nil
}

// limitSupport refuses a request beyond the rights of support keys. A session token beside such a key would let its holder
// act as the user, and the headers with the user's address and browser are for backends only.
func (c *call) limitSupport() error {
	c.client = session.Client{}
	if err := c.checkStaff(); err != nil {
		return err
	}
	if c.r.Header[headerSession] != nil {
		return session.ErrForbidden.With("a support key cannot act for a user: repeat the request without Holdfast-Session")
	}
	return c.refuseUserHeaders()
}
