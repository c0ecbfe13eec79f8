package operator

import (
	"cmp"
	"encoding/json"
	"net/http"
	"slices"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/session"
)

// RevokedAll is the response of POST /cluster/sessions/revoke-all/.
type RevokedAll struct {
	Revoked   int        `json:"revoked"`
	Exact     bool       `json:"exact"` // false if there was no time to count all sessions
	Index     uint64     `json:"index"`
	Emptied   Namespaces `json:"emptied"`
	Untouched Namespaces `json:"untouched"`
	Missing   []string   `json:"missing,omitempty"` // nodes that may still accept the sessions
}

// Namespaces names namespaces of items, and of Redis values.
type Namespaces struct {
	Items []string `json:"items"`
	Redis []string `json:"redis"`
}

func namespacesOf(n session.Namespaces) Namespaces {
	return Namespaces{Items: append([]string{}, n.Items...), Redis: append([]string{}, n.Redis...)}
}

// RevokeAll serves POST /cluster/sessions/revoke-all/.
func (s *Server) RevokeAll(c *request.Call) (err error) {
	var req session.RevokeAll
	if req.DryRun, err = onlyDryRun(c); err != nil {
		return err
	}
	body, err := c.ReadBody(false)
	if err != nil {
		return err
	}
	if req.Idempotency, err = c.Idempotency(body); err != nil {
		return err
	}
	err = request.ReadObject(body, request.Members{
		"tenant_id": request.Limiting(&req.TenantID), "created_after": limitingTime(&req.CreatedAfter), "created_before": limitingTime(&req.CreatedBefore),
		"empty_items": &req.Empty.Items, "empty_redis": &req.Empty.Redis,
	})
	if err != nil {
		return err
	}
	if req.CreatedBefore > req.CreatedAfter { // sessions from before and after the log's clock jumped must both match
		req.CreatedBefore = req.CreatedBefore.Add(c.ClockGap())
	}
	done, err := s.Admin.RevokeAll(c.Ctx, req)
	if err != nil {
		return err
	}
	response := RevokedAll{Revoked: done.Count, Exact: done.Exact, Index: done.Index.Index, Emptied: namespacesOf(done.Emptied), Untouched: namespacesOf(done.Untouched)}
	if !req.DryRun {
		response.Missing = s.unconfirmed(c, done.Index)
	}
	return c.RespondJSON(http.StatusOK, response)
}

// Erased is the response of POST /cluster/users/erase/. See session.Erased.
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

// EraseUser serves POST /cluster/users/erase/.
func (s *Server) EraseUser(c *request.Call) (err error) {
	var req session.EraseUser
	var allTenants bool
	if req.DryRun, err = onlyDryRun(c); err != nil {
		return err
	}
	err = c.ReadMembers(request.Members{
		"user_id": &req.UserID, "owners": &req.Owners, "tenant_id": request.Limiting(&req.TenantID), "namespaces": request.Limiting(&req.Namespaces),
		"all_tenants": &allTenants,
	})
	if err != nil {
		return err
	}
	if req.TenantID != "" && req.Namespaces == nil {
		req.Namespaces = ownNamespaces(s.validKeys(c), req.TenantID)
	}
	if req.TenantID == "" && !req.DryRun && !allTenants {
		if err := s.checkOnePerson(c, req); err != nil {
			return err
		}
	}
	done, err := s.Admin.EraseUser(c.Ctx, req)
	if err != nil {
		return err
	}
	response := Erased{
		Sessions: done.Sessions, Items: done.Items, Events: done.Events, Impersonations: done.Impersonations, Done: done.Done,
		Tenants: append([]string{}, done.Tenants...), WithoutTenant: done.WithoutTenant, Namespaces: done.Namespaces, Untouched: done.Untouched,
	}
	if !req.DryRun {
		response.Missing = s.unconfirmed(c, done.Index)
	} else if req.TenantID == "" {
		response.Separate = separateTenants(&done, s.keyedTenants(c))
	}
	c.Unfinished = req.DryRun || !done.Done || len(response.Missing) > 0
	return c.RespondJSON(http.StatusOK, response)
}

// checkOnePerson returns an error if an erasure in all tenants would reach several people.
func (s *Server) checkOnePerson(c *request.Call, req session.EraseUser) error {
	keyed := s.keyedTenants(c)
	if len(keyed) == 0 {
		return nil
	}
	req.DryRun = true
	found, err := s.Admin.EraseUser(c.Ctx, req)
	if err != nil || !found.Done { // time has run out, so the result may lack a tenant
		return cmp.Or(err, c.Ctx.Err())
	}
	if separate := separateTenants(&found, keyed); len(separate) > 0 {
		return session.ErrChangeRefused.With("this ID may be several people, because it occurs in the tenant %q, which has its own key, "+
			"and elsewhere: send tenant_id (--tenant-id) to erase one of them, or all_tenants to erase all", separate[0])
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

// unconfirmed waits until no node accepts the sessions that a write has ended. If time runs out, it returns the nodes that may.
func (s *Server) unconfirmed(c *request.Call, index session.Index) []string {
	c.ReportWrite(index)
	if _, missing, err := c.AppliedEverywhere(index); err != nil {
		return missing
	}
	return nil
}

// onlyDryRun reads ?dry_run, and rejects all other parameters. If ?tenant_id=acme or ?dry=1 were ignored, the request would do far
// more than the caller wants.
func onlyDryRun(c *request.Call) (bool, error) {
	dry, err := c.Flag("dry_run")
	if ignored := c.IgnoredParameters(); err == nil && ignored != "" {
		err = session.ErrInvalidRequest.With("unknown parameter %q: the only one is dry_run, and everything else belongs in the JSON body", request.Truncate(ignored))
	}
	return dry, err
}

// limitingTime is request.Limiting for a time.
func limitingTime(into *session.Time) func(string, json.RawMessage) error {
	return func(name string, value json.RawMessage) error {
		var text string
		if err := request.Limiting(&text)(name, value); err != nil {
			return err
		}
		at, err := session.ParseTime(text)
		if *into = at; err != nil {
			return session.ErrInvalidRequest.With("the member %q: %v", name, err)
		}
		return nil
	}
}
