package api

import (
	"errors"
	"net/http"
	"net/netip"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/api/device"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/session/spelling"
)

// list answers GET /api/sessions/.
func (s *Server) list(c *call) error {
	who, err := c.identify()
	if err != nil {
		return err
	}
	request, err := c.listRequest(&who)
	if err != nil {
		return err
	}
	access, view, err := s.listAccess(c, &who, &request)
	if err != nil {
		return err
	}
	if !access.AllUsers && request.TenantID != "" {
		return session.ErrForbidden.With("the sessions of a tenant need a service key without Holdfast-Session")
	}
	if request.UserID, err = access.User(request.UserID); err != nil {
		return err
	}
	if request.TenantID, err = access.Tenant(request.TenantID); err != nil {
		return err
	}
	if !access.AllUsers && request.UserID == "" { // an anonymous session belongs to no user, so it lists only itself
		return s.answerPage(c, session.Page{Sessions: []session.Session{view.Session}, Now: view.Now, Index: view.Index}, access, nil)
	}
	page, err := s.sessions.List(c.ctx, request)
	if err != nil {
		return err
	}
	owned, err := s.ownedItems(c, &who, request.UserID, page.Index)
	if err != nil {
		return err
	}
	return s.answerPage(c, page, access, owned)
}

// listAccess checks the credentials of a list, which is the only read that accepts a login JWT. The view is that of the caller's
// session, if it has one.
func (s *Server) listAccess(c *call, who *caller, request *session.List) (session.Access, *session.View, error) {
	switch {
	case who.credential == credentialLogin:
		err := s.sessions.CheckLogin(c.ctx, sessionLogin(who), request.Consistency)
		return c.rechecked(who).Access(nil), nil, err
	case who.credential == credentialKey && !who.hasToken:
		return who.keyAccess(), nil, c.searchRequest(who, request)
	}
	access, view, err := s.sessionAccess(c, who)
	request.Consistency = session.Consistency{AtLeast: view.Index} // the session was read with the requested consistency
	return access, view, err
}

// listRequest reads the query parameters of a list.
func (c *call) listRequest(who *caller) (request session.List, err error) {
	if request.Consistency, err = c.consistency(who); err != nil {
		return request, err
	}
	if request.UserID, _, err = c.query("user_id"); err != nil {
		return request, err
	}
	if request.TenantID, _, err = c.query("tenant_id"); err != nil {
		return request, err
	}
	if err = errors.Join(session.ValidUserID(request.UserID), session.ValidTenantID(request.TenantID)); err != nil {
		return request, err
	}
	request.Limit, request.Cursor, err = c.page()
	return request, err
}

// searchRequest reads the parameters that only a key without Holdfast-Session may send. A service key must name a person or a
// tenant: a backend that does not know its user must not get the sessions of all users.
func (c *call) searchRequest(who *caller, request *session.List) (err error) {
	if request.Profile.Email, err = c.profileParameter("email"); err != nil {
		return err
	}
	if request.Profile.Name, err = c.profileParameter("name"); err != nil {
		return err
	}
	listsAll := request.UserID == "" && request.TenantID == "" && request.Profile.IsZero()
	if who.key.Role == auth.RoleService && session.TenantOf(who.key.Tenant) == "" && listsAll {
		return session.ErrInvalidRequest.With("a service key without Holdfast-Session needs ?user_id=, ?tenant_id=, ?email=, or ?name=; " +
			"support and operator keys also list the sessions of all users")
	}
	request.Match, err = c.deviceFilter()
	return err
}

// profileParameter reads ?email= or ?name=. It rejects an empty value, because a script with an unset variable would find everyone.
func (c *call) profileParameter(name string) (string, error) {
	value, there, err := c.query(name)
	if err == nil && there && value == "" {
		return "", session.ErrInvalidRequest.With("the parameter %s is empty: give it a value, or leave it out", name)
	}
	return value, err
}

// answerPage sends a list. The caller's session is as its token may read it: after a step-up, an old token still reads the
// old login.
func (s *Server) answerPage(c *call, page session.Page, access session.Access, moreFields []byte) error {
	c.index = page.Index
	body := []byte(`{"sessions":[`)
	for i := range page.Sessions {
		if i > 0 {
			body = append(body, ',')
		}
		x := &page.Sessions[i]
		current := access.Owns(x)
		if current {
			x.Auth = access.Own.Auth
		}
		body = c.appendSession(body, x, page.Now, current)
	}
	body = append(append(body, ']'), moreFields...)
	if page.Next != "" {
		body = appendString(append(body, `,"next":`...), page.Next)
	}
	if page.Total > 0 {
		body = strconv.AppendUint(append(body, `,"total":`...), page.Total, 10)
	}
	if page.SearchedTo != 0 {
		body = appendTime(append(body, `,"searched_to":`...), page.SearchedTo)
	}
	return c.answer(http.StatusOK, append(body, "}\n"...))
}

// deviceFilter reads ?address=, ?device= and ?label= of a list of sessions. It returns nil if none of them was sent.
func (c *call) deviceFilter() (func(*session.Device) bool, error) {
	address, _, err := c.query("address")
	if err != nil {
		return nil, err
	}
	program, _, err := c.query("device")
	if err != nil {
		return nil, err
	}
	label, _, err := c.query("label")
	if err != nil || address+program+label == "" {
		return nil, err
	}
	isFrom, err := addressFilter(address)
	if err != nil {
		return nil, err
	}
	program, label = spelling.Fold(program), spelling.Fold(label)
	programs := make(map[string]bool) // results for user agents, most of which many sessions share
	isProgram := func(agent string) bool {
		matches, known := programs[agent]
		if !known {
			matches = looksLike(agent, program) || looksLike(device.Name(agent), program)
			programs[agent] = matches
		}
		return matches
	}
	return func(d *session.Device) bool {
		return (address == "" || isFrom(d.IP) || isFrom(d.FirstIP)) && looksLike(d.Label, label) && (program == "" || isProgram(d.UserAgent))
	}, nil
}

// looksLike reports whether a part of the text looks like the wanted one, which is folded.
func looksLike(text, wanted string) bool {
	return wanted == "" || strings.Contains(spelling.Fold(text), wanted)
}

// addressFilter returns a function that reports whether an IP address is the wanted one, is in the wanted network, or
// begins with the wanted text.
func addressFilter(wanted string) (func(ip string) bool, error) {
	if network, err := netip.ParsePrefix(wanted); err == nil {
		return func(ip string) bool {
			address, err := netip.ParseAddr(ip)
			return err == nil && network.Contains(address)
		}, nil
	}
	if address, err := netip.ParseAddr(wanted); err == nil && !strings.HasSuffix(wanted, "::") {
		wanted = address.Unmap().WithZone("").String()
		return func(ip string) bool { return ip == wanted }, nil
	}
	wanted = strings.ToLower(wanted)
	if strings.Trim(wanted, "0123456789abcdef:.") != "" {
		return nil, session.ErrInvalidRequest.With("the parameter address must be an IP address, a network such as 192.0.2.0/24, or the beginning of an address")
	}
	return func(ip string) bool { return strings.HasPrefix(ip, wanted) }, nil
}
