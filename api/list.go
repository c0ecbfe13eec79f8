package api

import (
	"cmp"
	"errors"
	"net/http"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/internal/device"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/session/spelling"
)

// list serves GET /api/sessions/.
func (s *Server) list(c *request.Call) error {
	req, err := listRequest(c)
	if err != nil {
		return err
	}
	access, view, err := s.listAccess(c, &req)
	if err != nil {
		return err
	}
	if !access.AllUsers && req.TenantID != "" {
		return session.ErrForbidden.With("the sessions of a tenant need a service key without Holdfast-Session")
	}
	person, err := personInQuery(c, req.TenantID)
	if err != nil {
		return err
	}
	access.Person = &person
	if req.UserID, err = access.User(req.UserID); err != nil {
		return err
	}
	if req.TenantID, err = access.Tenant(req.TenantID); err != nil {
		return err
	}
	if !access.AllUsers && req.UserID == "" { // an anonymous session belongs to no user, so it lists only itself
		return s.respondWithPage(c, session.Page{Sessions: []session.Session{view.Session}, Now: view.Now, Index: view.Index}, access, nil)
	}
	page, err := s.readPage(c, req, access)
	if err != nil {
		return err
	}
	fields, err := s.ownedItems(c, req.UserID, person, page.Index)
	if err != nil {
		return err
	}
	if fields, err = s.appendLastLogout(c, fields, req.UserID); err != nil {
		return err
	}
	return s.respondWithPage(c, page, access, fields)
}

// appendLastLogout appends the field logged_out_at. A limited key doesn't get it, because the logout may be that of
// another application's user with the same ID.
func (s *Server) appendLastLogout(c *request.Call, fields []byte, user string) ([]byte, error) {
	if user == "" || !c.Caller.KeyAlone() || c.Caller.Key.Tenant != "" {
		return fields, nil
	}
	at, err := s.sessions.LastLogout(user)
	if err != nil || at == 0 {
		return fields, err
	}
	return appendTime(append(fields, `,"logged_out_at":`...), at), nil
}

// search serves POST /api/sessions/search/: the sessions that have one of many email addresses, which wouldn't fit in a URL.
func (s *Server) search(c *request.Call) error {
	if _, err := c.ForAllUsers("this call searches the sessions of all users"); err != nil {
		return err
	}
	req, err := listRequest(c)
	if err != nil {
		return err
	}
	if err := readFilters(c, &req); err != nil {
		return err
	}
	access := c.Caller.KeyAccess()
	if req.TenantID, err = access.Tenant(req.TenantID); err != nil {
		return err
	}
	var emails []string
	var inBody session.ProfileFilter
	if err := c.ReadMembers(request.Members{"emails": &emails, "name": &inBody.Name}); err != nil {
		return err
	}
	if len(emails) == 0 || len(emails) > session.MaxSearchedEmails || slices.Contains(emails, "") {
		return session.ErrInvalidRequest.With("emails must have 1 to %d addresses, and none may be empty", session.MaxSearchedEmails)
	}
	wanted := make(map[string]bool, len(emails))
	for _, email := range emails {
		wanted[session.LowerASCII(email)] = true
	}
	inQuery := req.MatchUser
	req.MatchUser = func(id string, p session.Profile) bool {
		return wanted[session.LowerASCII(p.Email)] && inBody.Matches(&p) && (inQuery == nil || inQuery(id, p))
	}
	page, err := s.readPage(c, req, access)
	if err != nil {
		return err
	}
	return s.respondWithPage(c, page, access, nil)
}

// readPage reads a page of a list. It omits how far a search got if that could be a login time outside the caller's tenant.
func (s *Server) readPage(c *request.Call, req session.List, access session.Access) (session.Page, error) {
	req.Caller = &access
	page, err := s.sessions.List(c.Ctx, req)
	if eventTenant(c, access) != "" || access.Person != nil && access.Person.Rest { // the user ID's total includes other tenants
		page.Total = 0
	}
	if access.TenantID == session.NoTenant || access.TenantID != "" && req.UserID != "" { // a user's index spans all tenants
		page.SearchedTo = 0
	}
	return page, err
}

// listAccess checks the credentials of a list, which is the only read that accepts a login JWT. The view is that of the caller's
// session, if it has one.
func (s *Server) listAccess(c *request.Call, req *session.List) (session.Access, *session.View, error) {
	switch {
	case c.Caller.Credential == request.CredentialLogin:
		err := s.sessions.CheckLogin(c.Ctx, c.Caller.Login.Proof(), req.Consistency)
		return s.rechecked(c).Access(nil), nil, err
	case c.Caller.KeyAlone():
		return c.Caller.KeyAccess(), nil, searchRequest(c, req)
	}
	access, view, err := s.sessionAccess(c)
	req.Consistency = session.Consistency{AtLeast: view.Index} // the session was read with the requested consistency
	return access, view, err
}

// listRequest reads the query parameters of a list.
func listRequest(c *request.Call) (req session.List, err error) {
	if req.Consistency, err = c.Consistency(); err != nil {
		return req, err
	}
	if req.UserID, _, err = c.Query("user_id"); err != nil {
		return req, err
	}
	if req.TenantID, _, err = c.Query("tenant_id"); err != nil {
		return req, err
	}
	if err = errors.Join(session.ValidUserID(req.UserID), session.ValidTenantID(req.TenantID)); err != nil {
		return req, err
	}
	req.Limit, req.Cursor, err = c.Paging()
	return req, err
}

// searcher returns the group whose share of the node the caller's searches use.
func searcher(c *request.Call) session.Searcher {
	switch {
	case c.IsOperator(), c.IsSupport():
		return session.SearcherStaff
	case session.TenantOf(c.Caller.Key.Tenant) != "":
		return session.SearcherTenant
	}
	return session.SearcherApp
}

// searchRequest reads the parameters that only a key without Holdfast-Session may send. A service key must name a person or a
// tenant: a backend that does not know its user must not get the sessions of all users.
func searchRequest(c *request.Call, req *session.List) error {
	if err := readFilters(c, req); err != nil {
		return err
	}
	if req.UserID != "" || !req.Profile.IsZero() {
		return nil // empty parameters, such as the blank fields of a form, can't add other people
	}
	if c.Caller.Key.Role == auth.RoleService && session.TenantOf(c.Caller.Key.Tenant) == "" && req.TenantID == "" {
		return session.ErrInvalidRequest.With("a service key without Holdfast-Session needs ?user_id=, ?tenant_id=, ?email=, or ?name=; " +
			"support and operator keys also list the sessions of all users")
	}
	for _, name := range []string{"user_id", "address", "device", "label"} {
		if _, err := c.Filter(name, "give it a value, or leave it out"); err != nil {
			return err
		}
	}
	_, err := tenantFilter(c)
	return err
}

// tenantFilter reads ?tenant_id=, which may be empty only if the key's own limit takes its place.
func tenantFilter(c *request.Call) (string, error) {
	if c.Caller.Key.Tenant == "" {
		return c.Filter("tenant_id", "give it a value, or leave it out")
	}
	tenant, _, err := c.Query("tenant_id")
	return tenant, err
}

// readFilters reads the query parameters that select sessions by their user's profile or their device.
func readFilters(c *request.Call, req *session.List) (err error) {
	if req.Profile.Email, err = c.Filter("email", "give it a value, or leave it out"); err != nil {
		return err
	}
	if req.Profile.Name, err = c.Filter("name", "give it a value, or leave it out"); err != nil {
		return err
	}
	req.Searcher = searcher(c)
	if req.MatchUser, err = userFilter(c); err != nil {
		return err
	}
	req.Match, err = deviceFilter(c)
	return err
}

// unwrap removes the quotes and separators around a value that was pasted from a log, unless nothing would be left.
func unwrap(text string) string { return cmp.Or(strings.Trim(text, " \t\r\n\"'<>,;"), text) }

// userFilter reads ?search=, which is a part of a user's ID, email address, or name. It returns nil if there is none.
func userFilter(c *request.Call) (func(string, session.Profile) bool, error) {
	text, err := c.Filter("search", "give it a value, or leave it out")
	if err != nil || text == "" {
		return nil, err
	}
	text = spelling.Plain(unwrap(text))
	return func(id string, p session.Profile) bool {
		return hasPart(id, text) || hasPart(p.Email, text) || hasPart(p.Name, text)
	}, nil
}

// respondWithPage sends a list. The caller's session is as its token may read it: after a step-up, an old token still reads the
// old login.
func (s *Server) respondWithPage(c *request.Call, page session.Page, access session.Access, moreFields []byte) error {
	c.Index = page.Index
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
		body = appendSession(c, body, x, page.Now, current)
	}
	body = append(append(body, ']'), moreFields...)
	if page.Next != "" {
		body = request.AppendString(append(body, `,"next":`...), page.Next)
	}
	if page.Total > 0 {
		body = strconv.AppendUint(append(body, `,"total":`...), page.Total, 10)
	}
	if page.SearchedTo != 0 {
		body = appendTime(append(body, `,"searched_to":`...), page.SearchedTo)
	}
	if page.Filtered { // even if it is 0, because its presence tells clients that the list is a search
		body = strconv.AppendFloat(append(body, `,"searched_share":`...), page.SearchedShare, 'g', 4, 64)
	}
	return c.Respond(http.StatusOK, append(body, "}\n"...))
}

// deviceFilter reads ?address=, ?device= and ?label= of a list of sessions. It returns nil if none of them was sent.
func deviceFilter(c *request.Call) (func(*session.Device) bool, error) {
	address, _, err := c.Query("address")
	if err != nil {
		return nil, err
	}
	program, _, err := c.Query("device")
	if err != nil {
		return nil, err
	}
	label, _, err := c.Query("label")
	if err != nil || address+program+label == "" {
		return nil, err
	}
	isFrom, err := addressFilter(unwrap(address))
	if err != nil {
		return nil, err
	}
	isProgram, labelPart := programFilter(unwrap(program)), spelling.Plain(unwrap(label))
	return func(d *session.Device) bool {
		return (address == "" || isFrom(d.IP) || isFrom(d.FirstIP)) && (label == "" || hasPart(d.Label, labelPart)) &&
			(program == "" || isProgram(d))
	}, nil
}

// hasPart is spelling.Contains, but a filter of only spaces or invisible characters matches nothing.
func hasPart(text, part string) bool { return part != "" && spelling.Contains(text, part) }

// wellKnown are the browsers and systems that also occur in the user agents of others. Edge's has Chrome and Safari,
// Android's has Linux, and axios has iOS. A word comes before the longer ones that begin with it.
var wellKnown = []string{"safari", "chrome", "chromeos", "firefox", "edge", "opera", "android", "linux", "windows", "macos", "iphone", "ipad", "ios"}

var asIOS = strings.NewReplacer("iPhone", "iOS", "iPad", "iOS")

// programFilter returns a function that reports whether a device is the wanted one. A well-known name, which may be cut short,
// must be a word of the device's name or label. Any other text may be a part of those, or of the user agent.
func programFilter(wanted string) func(*session.Device) bool {
	wanted = spelling.Plain(session.Client{UserAgent: wanted}.Trimmed().UserAgent) // sessions store only the beginning
	known := slices.IndexFunc(wellKnown, func(name string) bool { return wanted != "" && strings.HasPrefix(name, wanted) })
	isIn := func(text string) bool {
		if known < 0 {
			return hasPart(text, wanted)
		}
		words := strings.FieldsFunc(text, func(r rune) bool { return !unicode.IsLetter(r) }) // an app may be named Shop-iOS
		return slices.ContainsFunc(words, func(word string) bool {
			return strings.EqualFold(word, wellKnown[known]) || strings.EqualFold(word, wanted)
		})
	}
	agents := make(map[string]bool) // results for user agents, most of which many sessions share
	return func(d *session.Device) bool {
		matches, seen := agents[d.UserAgent]
		if !seen {
			name := cmp.Or(device.Name(d.UserAgent), "Unknown device")
			matches = isIn(name) || isIn(asIOS.Replace(name)) || known < 0 && isIn(d.UserAgent)
			agents[d.UserAgent] = matches
		}
		return matches || isIn(d.Label)
	}
}

// addressFilter returns a function that reports whether an IP address is the wanted one, is in the wanted network, or
// begins with the wanted numbers: 2001:db8:1 finds 2001:db8:1::7, but not 2001:db8:10::7.
func addressFilter(wanted string) (func(ip string) bool, error) {
	wanted = cmp.Or(strings.TrimSuffix(wanted, "."), wanted)
	if network, err := netip.ParsePrefix(wanted); err == nil {
		return func(ip string) bool {
			address, err := netip.ParseAddr(ip)
			return err == nil && network.Contains(address)
		}, nil
	}
	if address, ok := request.ParseHop(wanted); ok && !strings.HasSuffix(wanted, "::") {
		wanted = address.String()
		return func(ip string) bool { return ip == wanted }, nil
	}
	wanted = strings.TrimPrefix(strings.ToLower(wanted), "::ffff:")
	if strings.Trim(wanted, "0123456789abcdef:.") != "" {
		return nil, session.ErrInvalidRequest.With("the parameter address must be an IP address, a network such as 192.0.2.0/24, or the beginning of an address")
	}
	return func(ip string) bool {
		rest, begins := strings.CutPrefix(ip, wanted)
		return begins && (strings.HasSuffix(wanted, ":") || strings.IndexAny(rest, ".:") == 0)
	}, nil
}
