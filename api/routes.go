package api

import (
	_ "embed"
	"net/http"
	"slices"
	"strings"

	"github.com/julienschmidt/httprouter"

	"github.com/holdfastdb/holdfast/session"
)

// route is one method of one path.
type route struct {
	method, path string // the path ends in a slash; without the slash it is served too
	handle       func(*Server, *call) error
	writes       bool         // the call changes something: refuse it if it has a cookie and comes from another origin
	remembered   bool         // the call is for operators, and a retry with its Idempotency-Key gets the stored response
	maxBody      int64        // limit of the body in bytes, if it is larger than MaxBodyBytes
	endsSession  bool         // the call creates a session, and ends the one whose token is sent with it
	withLogin    bool         // the call accepts the token of a session together with a login JWT
	tenant       tenantAccess // what the call opens to keys that are limited to a tenant
	staff        staffAccess  // what the call opens to people who use the console, and to support keys
	batched      bool         // a batch may contain the call
	whileStale   bool         // an operator key that this node last knew as valid is enough
	forPeople    bool         // browsers show the response, so errors are pages
	probe        bool         // a health check; a 503 is expected and is not logged
	audit        *auditRule   // how calls appear in the audit trail; nil if they do not
	metrics      *routeMetrics
	inFigures    bool // the console's charts include the route
}

// routeTable returns all routes of the public interface. The router cannot match both /api/sessions/:id and
// /api/sessions/current/, hence the prefix by-id.
func routeTable() []*route {
	return []*route{
		{method: "POST", path: "/api/sessions/create/", handle: (*Server).create, tenant: tenantSessions, writes: true, endsSession: true, audit: auditSession("session.create", "user_id")},
		{method: "GET", path: "/api/sessions/current/", handle: (*Server).current, batched: true, tenant: tenantSessions},
		{method: "PATCH", path: "/api/sessions/current/", handle: (*Server).patchCurrent, batched: true, tenant: tenantSessions, writes: true, audit: auditPatch("session.update", "")},
		{method: "DELETE", path: "/api/sessions/current/", handle: (*Server).deleteCurrent, tenant: tenantSessions, writes: true, audit: auditSession("session.end", "")},
		{method: "PUT", path: "/api/sessions/current/provider-tokens/", handle: (*Server).setProviderTokens, tenant: tenantSessions, writes: true, audit: auditSession("session.set_tokens", "")},
		{method: "POST", path: "/api/sessions/current/access-token/", handle: (*Server).accessToken, tenant: tenantSessions, audit: auditSession("session.access_token", "")},
		{method: "POST", path: "/api/sessions/refresh/", handle: (*Server).refresh, tenant: tenantSessions, writes: true, audit: auditSession("session.refresh", "")},
		{method: "POST", path: "/api/sessions/step-up/", handle: (*Server).stepUp, tenant: tenantSessions, writes: true, withLogin: true, audit: auditSession("session.step_up", "")},
		{method: "POST", path: "/api/sessions/impersonate/", handle: (*Server).impersonate, tenant: tenantSessions, writes: true, audit: &auditRule{action: "session.impersonate", target: "user_id", details: []string{"reason", "tenant_id"}, check: (*Server).checkImpersonation}},
		{method: "GET", path: "/api/sessions/", handle: (*Server).list, tenant: tenantSessions, staff: staffSupport},
		{method: "PATCH", path: "/api/sessions/", handle: (*Server).patchUser, tenant: tenantSessions, writes: true, audit: auditPatch("user.update", "?user_id")},
		{method: "POST", path: "/api/sessions/invalidate-all/", handle: (*Server).invalidateAll, tenant: tenantSessions, staff: staffSupport, writes: true, audit: &auditRule{action: "user.logout", target: "user_id", details: []string{"keep_id"}, staffOnly: true}},
		{method: "GET", path: "/api/sessions/by-id/:id/", handle: (*Server).byID, tenant: tenantSessions, staff: staffSupport},
		{method: "PATCH", path: "/api/sessions/by-id/:id/", handle: (*Server).patchByID, tenant: tenantSessions, writes: true, audit: auditPatch("session.update", ":id")},
		{method: "DELETE", path: "/api/sessions/by-id/:id/", handle: (*Server).deleteByID, tenant: tenantSessions, staff: staffSupport, writes: true, audit: auditSession("session.end", ":id")},
		{method: "GET", path: "/api/users/", handle: (*Server).listUsers, tenant: tenantSessions, staff: staffSupport},
		{method: "GET", path: "/api/tenants/", handle: (*Server).listTenants, staff: staffSupport},
		{method: "GET", path: "/api/sessions/events/", handle: (*Server).ownEvents, tenant: tenantSessions},
		{method: "GET", path: "/api/sessions/current/events/", handle: (*Server).followCurrent, tenant: tenantSessions},
		{method: "GET", path: "/api/events/", handle: (*Server).allEvents, tenant: tenantSessions, staff: staffSupport},
		{method: "GET", path: "/api/history/", handle: (*Server).history, tenant: tenantSessions, staff: staffSupport},
		{method: "POST", path: "/api/introspect/", handle: (*Server).introspect, tenant: tenantSessions},
		{method: "POST", path: "/api/backchannel-logout/", handle: (*Server).backchannelLogout},
		{method: "GET", path: "/api/stats/", handle: (*Server).stats, staff: staffOperators},
		{method: "GET", path: "/api/audit/", handle: (*Server).listAudit, staff: staffOperators},
		{method: "POST", path: batchPath, handle: (*Server).batch, tenant: tenantSessions},
		{method: "POST", path: "/api/tokens/", handle: (*Server).createToken, tenant: tenantSessions},

		{method: "GET", path: "/api/items/:namespace/", handle: (*Server).listItems, tenant: tenantItems},
		{method: "POST", path: "/api/items/:namespace/", handle: (*Server).putItems, tenant: tenantItems, writes: true, maxBody: MaxItemsBytes},
		{method: "DELETE", path: "/api/items/:namespace/", handle: (*Server).deleteItems, tenant: tenantItems, writes: true, audit: &auditRule{action: "user.delete_items", target: "?owner", details: []string{":namespace"}, staffOnly: true}},
		{method: "GET", path: "/api/items/:namespace/:key/", handle: (*Server).getItem, batched: true, tenant: tenantItems},
		{method: "PUT", path: "/api/items/:namespace/:key/", handle: (*Server).putItem, batched: true, tenant: tenantItems, writes: true},
		{method: "DELETE", path: "/api/items/:namespace/:key/", handle: (*Server).deleteItem, batched: true, tenant: tenantItems, writes: true},
		{method: "POST", path: "/api/items/:namespace/:key/touch/", handle: (*Server).touchItem, batched: true, tenant: tenantItems, writes: true},
		{method: "POST", path: "/api/items/:namespace/:key/link/", handle: (*Server).linkItem, tenant: tenantItems, writes: true},
		{method: "POST", path: "/api/items/:namespace/:key/take/", handle: (*Server).takeItem, tenant: tenantItems, writes: true},
		{method: "POST", path: "/api/items/:namespace/:key/increment/", handle: (*Server).incrementItem, tenant: tenantItems, writes: true},

		{method: "GET", path: "/auth/check/", handle: (*Server).check, forPeople: true},
		{method: "GET", path: "/auth/login/", handle: (*Server).signIn, forPeople: true},
		{method: "GET", path: "/auth/callback/", handle: (*Server).finishLogin, forPeople: true, endsSession: true},
		{method: "GET", path: "/auth/logout/", handle: (*Server).logOut, forPeople: true},
		{method: "POST", path: "/auth/logout/", handle: (*Server).logOut, forPeople: true},

		{method: "GET", path: "/cluster/status/", handle: (*Server).clusterStatus, staff: staffOperators, whileStale: true},
		{method: "GET", path: "/cluster/timeline/", handle: (*Server).listTimeline, staff: staffOperators},
		{method: "GET", path: "/cluster/figures/", handle: (*Server).listFigures, staff: staffOperators},
		{method: "GET", path: "/cluster/findings/", handle: (*Server).clusterFindings, staff: staffOperators, whileStale: true},
		{method: "POST", path: "/cluster/nodes/:id/promote/", handle: changeMember(ActionPromote), staff: staffOperators, writes: true, audit: auditMember("node.promote", ":id")},
		{method: "POST", path: "/cluster/nodes/:id/demote/", handle: changeMember(ActionDemote), staff: staffOperators, writes: true, audit: auditMember("node.demote", ":id")},
		{method: "POST", path: "/cluster/nodes/:id/drain/", handle: changeMember(ActionDrain), staff: staffOperators, writes: true, audit: auditMember("node.drain", ":id")},
		{method: "DELETE", path: "/cluster/nodes/:id/", handle: changeMember(ActionRemove), staff: staffOperators, writes: true, audit: auditMember("node.remove", ":id")},
		{method: "POST", path: "/cluster/transfer-leadership/", handle: (*Server).transferLeadership, staff: staffOperators, writes: true, audit: auditMember("leadership.transfer", "to")},
		{method: "POST", path: "/cluster/key/:step/", handle: (*Server).rotateKey, writes: true, audit: &auditRule{action: "cluster_key.rotate", target: ":step"}},
		{method: "GET", path: "/cluster/keys/", handle: forKeys((*Server).listKeys), staff: staffOperators},
		// The console must not create keys, because a key would outlive the console login.
		{method: "POST", path: "/cluster/keys/", handle: forKeys((*Server).createKey), writes: true, audit: &auditRule{action: "key.create", target: "name", details: []string{"role", "sha256", "tenant", "no_tenant", "namespaces", "no_flush"}}},
		{method: "DELETE", path: "/cluster/keys/:sha256/", handle: forKeys((*Server).revokeKey), staff: staffOperators, writes: true, audit: &auditRule{action: "key.revoke", named: nameOfKey, details: []string{":sha256", "?force"}}},
		{method: "POST", path: "/cluster/sessions/revoke-all/", handle: (*Server).revokeAll, staff: staffOperators, writes: true, audit: &auditRule{action: "cluster.revoke_all", target: "tenant_id", details: []string{"created_after", "created_before", "empty_items", "empty_redis"}, dryRun: true}},
		{method: "POST", path: "/cluster/users/erase/", handle: (*Server).eraseUser, staff: staffOperators, writes: true, remembered: true, audit: &auditRule{action: "user.erase", target: "user_id", details: []string{"tenant_id", "namespaces"}, dryRun: true}},
		{method: "POST", path: "/cluster/sweep/", handle: (*Server).sweep, writes: true, audit: &auditRule{action: "cluster.sweep"}},
		{method: "GET", path: "/cluster/snapshot/", handle: (*Server).saveSnapshot, staff: staffOperators, audit: &auditRule{action: "snapshot.save"}},
		{method: "PUT", path: "/cluster/snapshot/", handle: (*Server).restoreSnapshot, writes: true, audit: &auditRule{action: "snapshot.restore", details: []string{"?sessions"}}},
		{method: "GET", path: "/cluster/archives/", handle: forStoredArchives(listArchives), staff: staffOperators},
		{method: "POST", path: "/cluster/archives/", handle: forStoredArchives(beginArchive), staff: staffOperators, writes: true, audit: &auditRule{action: "archive.create", target: "node"}},
		{method: "GET", path: "/cluster/archives/:node/:name/", handle: forStoredArchives(archiveContents), staff: staffOperators},

		{method: "GET", path: "/cluster/archives/:node/:name/file/", handle: forStoredArchives(downloadArchive), staff: staffOperators, audit: &auditRule{action: "archive.download", target: ":name", details: []string{":node"}}},
		{method: "GET", path: "/cluster/webhooks/", handle: forWebhooks(listWebhooks), staff: staffOperators},
		{method: "POST", path: "/cluster/webhooks/", handle: forWebhooks(createWebhook), writes: true, remembered: true, audit: &auditRule{action: "webhook.create", target: "url", details: []string{"events", "tenant_id"}}},
		{method: "GET", path: "/cluster/webhooks/:id/", handle: forWebhooks(getWebhook), staff: staffOperators},
		{method: "PATCH", path: "/cluster/webhooks/:id/", handle: forWebhooks(patchWebhook), staff: staffOperators, writes: true, remembered: true, audit: &auditRule{action: "webhook.update", target: ":id", details: []string{"url", "events", "tenant_id", "enabled"}, changedKeys: true}},
		{method: "DELETE", path: "/cluster/webhooks/:id/", handle: forWebhooks(deleteWebhook), writes: true, remembered: true, audit: &auditRule{action: "webhook.delete", target: ":id"}},
		{method: "POST", path: "/cluster/webhooks/:id/test/", handle: forWebhooks(testWebhook), staff: staffOperators, writes: true, audit: &auditRule{action: "webhook.test", target: ":id"}},
		{method: "POST", path: "/cluster/webhooks/:id/rotate-secret/", handle: forWebhooks(rotateWebhookSecret), staff: staffOperators, writes: true, remembered: true, audit: &auditRule{action: "webhook.rotate_secret", target: ":id"}},
		{method: "GET", path: "/cluster/webhooks/:id/failed/", handle: forWebhooks(failedEvents), staff: staffOperators},
		{method: "POST", path: "/cluster/webhooks/:id/redeliver/", handle: forWebhooks(redeliverEvents), staff: staffOperators, writes: true, remembered: true, audit: &auditRule{action: "webhook.redeliver", target: ":id"}},

		{method: "POST", path: "/login/links/", handle: (*Server).createConsoleLink, staff: staffSupport},

		{method: "GET", path: "/livez/", handle: (*Server).livez, probe: true},
		{method: "GET", path: "/readyz/", handle: (*Server).readyz, probe: true},
		{method: "GET", path: "/leaderz/", handle: (*Server).leaderz, probe: true},
		{method: "GET", path: "/metrics/", handle: (*Server).metricsPage},
		{method: "GET", path: "/.well-known/jwks.json/", handle: (*Server).publicKeys},
		{method: "GET", path: "/openapi.json/", handle: (*Server).openAPI},
		{method: "GET", path: "/errors/:code/", handle: (*Server).errorPage},
	}
}

// needsOperator reports whether only operators may call the route.
func (rt *route) needsOperator() bool { return strings.HasPrefix(rt.path, "/cluster/") }

// routes finds the route for a request.
type routes struct {
	router  *httprouter.Router
	methods []string
	unknown *route // for requests that match no route
}

// newRoutes registers every route with and without the trailing slash, and HEAD for every GET. The router's redirects
// and its own error answers are disabled, because they would bypass our checks and are not problem documents.
func newRoutes(table []*route) *routes {
	router := httprouter.New()
	router.RedirectTrailingSlash, router.RedirectFixedPath = false, false
	router.HandleMethodNotAllowed, router.HandleOPTIONS = false, false
	r := &routes{router: router, unknown: &route{method: "other", path: "unknown"}}
	for _, rt := range table {
		methods := []string{rt.method}
		if rt.method == http.MethodGet {
			methods = append(methods, http.MethodHead)
		}
		// The router can store only functions. So it stores one that sets the call's route.
		match := func(w http.ResponseWriter, _ *http.Request, params httprouter.Params) {
			c := w.(*call)
			c.route, c.params = rt, params
		}
		for _, method := range methods {
			router.Handle(method, rt.path, match)
			router.Handle(method, rt.path[:len(rt.path)-1], match)
			if !slices.Contains(r.methods, method) {
				r.methods = append(r.methods, method)
			}
		}
	}
	slices.Sort(r.methods)
	return r
}

// batches reports whether a batch may contain a call.
func (r *routes) batches(method, path string) bool {
	match, _, _ := r.router.Lookup(method, path)
	if match == nil {
		return false
	}
	var found call
	match(&found, nil, nil)
	return found.route.batched && found.route.method == method
}

// find sets c.route to the request's row of routeTable, or returns an error if there is none. It matches the path as it was
// sent: it neither removes `//` and `..` nor decodes escapes.
func (r *routes) find(c *call) error {
	path := c.s.cfg.ForwardAuth.routePath(c.r.URL.EscapedPath())
	if match, params, _ := r.router.Lookup(routeMethod(c.r, path), path); match != nil {
		match(c, nil, params)
		return nil
	}
	if allowed := r.allowed(path); allowed != "" {
		c.set(headerAllow, allowed)
		return session.ErrMethodNotAllowed.With("the method %s is not allowed here; allowed are %s", c.r.Method, allowed)
	}
	if strings.HasPrefix(path, "/api/items/") {
		return session.ErrNotFound.With("no resource has this path: a slash in an item's key must arrive as %%2F, but some proxies decode it")
	}
	return session.ErrNotFound.With("no resource has this path; /openapi.json lists them all, and the manual is at https://github.com/holdfastdb/holdfast")
}

func (r *routes) allowed(path string) string {
	allowed := ""
	for _, method := range r.methods {
		if match, _, _ := r.router.Lookup(method, path); match != nil {
			if allowed != "" {
				allowed += ", "
			}
			allowed += method
		}
	}
	return allowed
}

//go:generate go test . -run OpenAPIDocument -update

// openAPIDocument is docs/openapi.yaml as JSON. `go generate ./api` writes it, and a test checks that it is up to date.
//
//go:embed openapi.json
var openAPIDocument []byte

// openAPI answers GET /openapi.json.
func (s *Server) openAPI(c *call) error { return c.answer(http.StatusOK, openAPIDocument) }
