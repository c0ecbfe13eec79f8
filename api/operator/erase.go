package operator

import (
	"errors"
	"net/http"
	"slices"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/session"
)

// Erased is the response of POST /cluster/users/erase/ for one user. See session.Erased.
type Erased struct {
	Sessions       int      `json:"sessions"`
	Items          int      `json:"items"`
	Events         int      `json:"events"`
	Impersonations int      `json:"impersonation_events,omitempty"`
	Tenants        []string `json:"tenants"`
	WithoutTenant  bool     `json:"without_tenant,omitempty"`
	Namespaces     []string `json:"namespaces,omitempty"`
	Untouched      []string `json:"untouched_namespaces,omitempty"`
	Separate       []string `json:"separate_tenants,omitempty"` // only in a dry run; see separateTenants
	Done           bool     `json:"done"`                       // false if time ran out; the same request continues
	Missing        []string `json:"missing,omitempty"`          // nodes that may still accept the sessions
}

// ErasedList is the response for a list of users, in their order.
type ErasedList struct {
	Users []ErasedOrSkipped `json:"users"`
}

// ErasedOrSkipped has either a user's result, or the error that a request for only this user would get.
type ErasedOrSkipped struct {
	*Erased
	Code   session.Code `json:"code,omitempty"`
	Detail string       `json:"detail,omitempty"`
}

// eraseRequest is the body of POST /cluster/users/erase/.
type eraseRequest struct {
	session.EraseUser
	list       []string // nil if the request has user_id
	allTenants bool
}

// readErasure parses the request. It puts the body back, because both the audit trail and the handler read it.
func readErasure(c *request.Call) (req eraseRequest, err error) {
	body, err := c.ReadBody(false)
	if err != nil {
		return req, err
	}
	c.Unread(body)
	err = request.ReadObject(body, request.Members{
		"user_id": &req.UserID, "user_ids": &req.list, "owners": &req.Owners, "all_tenants": &req.allTenants,
		"tenant_id": request.Limiting(&req.TenantID), "namespaces": request.Limiting(&req.Namespaces),
	})
	switch {
	case err != nil || req.list == nil:
	case req.UserID != "" || len(req.Owners) > 0:
		err = session.ErrInvalidRequest.With("user_id and owners describe one person, so they can't be combined with user_ids")
	case len(req.list) == 0 || len(req.list) > session.MaxErasedUsers:
		err = session.ErrInvalidRequest.With("user_ids must have 1 to %d users, and it has %d", session.MaxErasedUsers, len(req.list))
	}
	return req, err
}

// ErasedUsers returns the list of users in a valid request to erase several, for the audit trail.
func ErasedUsers(c *request.Call) []string {
	req, err := readErasure(c)
	if err != nil {
		return nil // the handler rejects the request
	}
	return req.list
}

// EraseUsers serves POST /cluster/users/erase/.
func (s *Server) EraseUsers(c *request.Call) error {
	dryRun, err := onlyDryRun(c)
	if err != nil {
		return err
	}
	req, err := readErasure(c)
	if err != nil {
		return err
	}
	req.DryRun = dryRun
	users := req.list
	if users == nil {
		users = []string{req.UserID}
	}
	results, err := s.erase(c, req, users)
	switch {
	case err != nil:
		return err
	case req.list != nil:
		return c.RespondJSON(http.StatusOK, ErasedList{results})
	case skipped(c)[0] != nil:
		return skipped(c)[0]
	}
	return c.RespondJSON(http.StatusOK, results[0].Erased)
}

// erase erases the users, except for those that it adds to skipped(c).
func (s *Server) erase(c *request.Call, req eraseRequest, users []string) ([]ErasedOrSkipped, error) {
	for i, user := range users {
		skipped(c)[i] = session.ValidErasedUser(user)
	}
	if req.TenantID != "" && req.Namespaces == nil {
		req.Namespaces = ownNamespaces(s.validKeys(c), req.TenantID)
	}
	var keyed map[string][]string
	if req.TenantID == "" && (req.DryRun || !req.allTenants) {
		keyed = s.keyedTenants(c)
	}
	if !req.DryRun && len(keyed) > 0 {
		if err := s.checkOnePerson(c, req.EraseUser, users, keyed); err != nil {
			return nil, err
		}
	}
	erased, err := s.eraseUnskipped(c, req.EraseUser, users)
	if err != nil {
		return nil, err
	}
	var last session.Index
	for _, one := range erased {
		if one.Index.Index > last.Index {
			last = one.Index
		}
	}
	var missing []string
	if !req.DryRun && len(erased) > 0 {
		missing = s.unconfirmed(c, last)
	}
	c.Unfinished = req.DryRun || len(missing) > 0
	results := make([]ErasedOrSkipped, len(users))
	for i := range results {
		one, tried := erased[i]
		if !tried {
			reason, _ := errors.AsType[*session.Error](skipped(c)[i])
			results[i] = ErasedOrSkipped{Code: reason.Code, Detail: reason.Detail}
			continue
		}
		results[i].Erased = &Erased{
			Sessions: one.Sessions, Items: one.Items, Events: one.Events, Impersonations: one.Impersonations,
			Tenants: append([]string{}, one.Tenants...), WithoutTenant: one.WithoutTenant,
			Namespaces: one.Namespaces, Untouched: one.Untouched, Done: one.Done, Missing: missing,
		}
		if req.DryRun {
			results[i].Separate = separateTenants(&one, keyed)
		}
		c.Unfinished = c.Unfinished || !one.Done
	}
	return results, nil
}

// eraseUnskipped sends the erasure for each user who wasn't skipped. The results are keyed by the index in users.
func (s *Server) eraseUnskipped(c *request.Call, req session.EraseUser, users []string) (map[int]session.Erased, error) {
	var requests []session.EraseUser
	var positions []int
	for i, user := range users {
		if skipped(c)[i] == nil {
			req.UserID = user
			requests, positions = append(requests, req), append(positions, i)
		}
	}
	results, err := s.Admin.EraseUsers(c.Ctx, requests)
	erased := make(map[int]session.Erased)
	for i, result := range results {
		erased[positions[i]] = result
	}
	return erased, err
}

// checkOnePerson adds each user to skipped(c) whose erasure in all tenants would reach several people.
func (s *Server) checkOnePerson(c *request.Call, req session.EraseUser, users []string, keyed map[string][]string) error {
	req.DryRun = true
	previews, err := s.eraseUnskipped(c, req, users)
	if err != nil {
		return err
	}
	for i, found := range previews {
		if !found.Done { // time has run out, so the result may lack a tenant
			return c.Ctx.Err()
		}
		if separate := separateTenants(&found, keyed); len(separate) > 0 {
			skipped(c)[i] = session.ErrChangeRefused.With("this ID may be several people, because it occurs in the tenant %q, which has its "+
				"own key, and elsewhere: send tenant_id (--tenant-id) to erase one of them, or all_tenants to erase all", separate[0])
		}
	}
	return nil
}

// separateTenants returns the tenants in which a user ID is a person of its own, or nil if the ID is only one person.
// A person is a user ID in a tenant that has or had a tenant key. All other sessions and events of the ID belong to one more person.
func separateTenants(found *session.Erased, keyed map[string][]string) (separate []string) {
	for tenant, namespaces := range keyed {
		hasItems := slices.ContainsFunc(namespaces, func(name string) bool { return slices.Contains(found.Namespaces, name) })
		if hasItems || slices.Contains(found.Tenants, tenant) { // items can outlast all sessions and events
			separate = append(separate, tenant)
		}
	}
	elsewhere := found.WithoutTenant || slices.ContainsFunc(found.Tenants, func(t string) bool { return !slices.Contains(separate, t) })
	if len(separate) == 1 && !elsewhere {
		return nil
	}
	slices.Sort(separate)
	return separate
}

// keyedTenants returns the tenants that have or had a tenant key, each with its own namespaces. The cluster remembers the tenant of
// a revoked key only if it has stored that key.
func (s *Server) keyedTenants(c *request.Call) map[string][]string {
	if s.StoredKeys == nil {
		return nil
	}
	keyed := make(map[string][]string)
	for _, key := range s.StoredKeys.StoredKeys().ByHash {
		keyed[key.TenantID] = nil
	}
	keys := s.validKeys(c)
	for _, key := range keys {
		if key.Tenant != "" {
			keyed[key.Tenant] = ownNamespaces(keys, key.Tenant)
		}
	}
	delete(keyed, "")
	delete(keyed, session.NoTenant)
	return keyed
}

// validKeys returns the API keys in the cluster and in the members' files.
func (s *Server) validKeys(c *request.Call) []ListedKey {
	if s.StoredKeys == nil || s.KeyFiles == nil {
		return nil
	}
	return mergeKeys(s.StoredKeys.StoredKeys(), s.keyFiles(c))
}

// ownNamespaces returns the namespaces of a tenant's API keys, except those that another tenant's key has too.
func ownNamespaces(keys []ListedKey, tenant string) []string {
	var own, others []string
	for _, key := range keys {
		if key.Tenant == tenant {
			own = append(own, key.Namespaces...)
		} else if key.Role != auth.RoleRedis {
			others = append(others, key.Namespaces...)
		}
	}
	return slices.DeleteFunc(own, func(namespace string) bool { return slices.Contains(others, namespace) })
}
