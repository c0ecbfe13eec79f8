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
	Method, Path string // the path ends in a slash; without the slash it is served too
	handle       func(*Server, *call) error
	Writes       bool         // the call changes something: refuse it if it has a cookie and comes from another origin
	remembered   bool         // the call is for operators, and a retry with its Idempotency-Key gets the stored response
	MaxBody      int64        // limit of the body in bytes, if it is larger than MaxBodyBytes
	endsSession  bool         // the call creates a session, and ends the one whose token is sent with it
	withLogin    bool         // the call accepts the token of a session together with a login JWT
	tenant       tenantAccess // what the call opens to keys that are limited to a tenant
	Staff        staffAccess  // what the call opens to people who use the console, and to support keys
	batched      bool         // a batch may contain the call
	WhileStale   bool         // an operator key that this node last knew as valid is enough
	forPeople    bool         // browsers show the response, so errors are pages
	probe        bool         // a health check; a 503 is expected and is not logged
	Audit        *auditRule   // how calls appear in the audit trail; nil if they do not
	metrics      *routeMetrics
	inFigures    bool // the console's charts include the route
}

// routeTable returns all routes of the public interface. The router cannot match both /api/sessions/:id and
// /api/sessions/current/, hence the prefix by-id.
func routeTable() []*route {
	return []*route{
		{Method: "POST", Path: "/api/sessions/create/", handle: (*Server).create, tenant: tenantSessions, Writes: true, endsSession: true, Audit: auditSession("session.create", "user_id")},
		{Method: "GET", Path: "/api/sessions/current/", handle: (*Server).current, batched: true, tenant: tenantSessions},
		{Method: "PATCH", Path: "/api/sessions/current/", handle: (*Server).patchCurrent, batched: true, tenant: tenantSessions, Writes: true, Audit: auditPatch("session.update", "")},
		{Method: "DELETE", Path: "/api/sessions/current/", handle: (*Server).deleteCurrent, tenant: tenantSessions, Writes: true, Audit: auditSession("session.end", "")},
		{Method: "PUT", Path: "/api/sessions/current/provider-tokens/", handle: (*Server).setProviderTokens, tenant: tenantSessions, Writes: true, Audit: auditSession("session.set_tokens", "")},
		{Method: "POST", Path: "/api/sessions/current/access-token/", handle: (*Server).accessToken, tenant: tenantSessions, Audit: auditSession("session.access_token", "")},
		{Method: "POST", Path: "/api/sessions/refresh/", handle: (*Server).refresh, tenant: tenantSessions, Writes: true, Audit: auditSession("session.refresh", "")},
		{Method: "POST", Path: "/api/sessions/step-up/", handle: (*Server).stepUp, tenant: tenantSessions, Writes: true, withLogin: true, Audit: auditSession("session.step_up", "")},
		{Method: "POST", Path: "/api/sessions/impersonate/", handle: (*Server).impersonate, tenant: tenantSessions, Writes: true, Audit: &auditRule{action: "session.impersonate", target: "user_id", details: []string{"reason", "tenant_id"}, check: (*Server).checkImpersonation}},
		{Method: "GET", Path: "/api/sessions/", handle: (*Server).list, tenant: tenantSessions, Staff: staffSupport},
		{Method: "PATCH", Path: "/api/sessions/", handle: (*Server).patchUser, tenant: tenantSessions, Writes: true, Audit: auditPatch("user.update", "?user_id")},
		{Method: "POST", Path: "/api/sessions/invalidate-all/", handle: (*Server).invalidateAll, tenant: tenantSessions, Staff: staffSupport, Writes: true, Audit: &auditRule{action: "user.logout", target: "user_id", details: []string{"keep_id"}, staffOnly: true}},
		{Method: "GET", Path: "/api/sessions/by-id/:id/", handle: (*Server).byID, tenant: tenantSessions, Staff: staffSupport},
		{Method: "PATCH", Path: "/api/sessions/by-id/:id/", handle: (*Server).patchByID, tenant: tenantSessions, Writes: true, Audit: auditPatch("session.update", ":id")},
		{Method: "DELETE", Path: "/api/sessions/by-id/:id/", handle: (*Server).deleteByID, tenant: tenantSessions, Staff: staffSupport, Writes: true, Audit: auditSession("session.end", ":id")},
		{Method: "GET", Path: "/api/users/", handle: (*Server).listUsers, tenant: tenantSessions, Staff: staffSupport},
		{Method: "GET", Path: "/api/tenants/", handle: (*Server).listTenants, Staff: staffSupport},
		{Method: "GET", Path: "/api/sessions/events/", handle: (*Server).ownEvents, tenant: tenantSessions},
		{Method: "GET", Path: "/api/sessions/current/events/", handle: (*Server).followCurrent, tenant: tenantSessions},
		{Method: "GET", Path: "/api/events/", handle: (*Server).allEvents, tenant: tenantSessions, Staff: staffSupport},
		{Method: "GET", Path: "/api/history/", handle: (*Server).history, tenant: tenantSessions, Staff: staffSupport},
		{Method: "POST", Path: "/api/introspect/", handle: (*Server).introspect, tenant: tenantSessions},
		{Method: "POST", Path: "/api/backchannel-logout/", handle: (*Server).backchannelLogout},
		{Method: "GET", Path: "/api/stats/", handle: (*Server).stats, Staff: staffOperators},
		{Method: "GET", Path: "/api/audit/", handle: (*Server).listAudit, Staff: staffOperators},
		{Method: "POST", Path: batchPath, handle: (*Server).batch, tenant: tenantSessions},
		{Method: "POST", Path: "/api/tokens/", handle: (*Server).createToken, tenant: tenantSessions},

		{Method: "GET", Path: "/api/items/:namespace/", handle: (*Server).listItems, tenant: tenantItems},
		{Method: "POST", Path: "/api/items/:namespace/", handle: (*Server).putItems, tenant: tenantItems, Writes: true, MaxBody: MaxItemsBytes},
		{Method: "DELETE", Path: "/api/items/:namespace/", handle: (*Server).deleteItems, tenant: tenantItems, Writes: true, Audit: &auditRule{action: "user.delete_items", target: "?owner", details: []string{":namespace"}, staffOnly: true}},
		{Method: "GET", Path: "/api/items/:namespace/:key/", handle: (*Server).getItem, batched: true, tenant: tenantItems},
		{Method: "PUT", Path: "/api/items/:namespace/:key/", handle: (*Server).putItem, batched: true, tenant: tenantItems, Writes: true},
		{Method: "DELETE", Path: "/api/items/:namespace/:key/", handle: (*Server).deleteItem, batched: true, tenant: tenantItems, Writes: true},
		{Method: "POST", Path: "/api/items/:namespace/:key/touch/", handle: (*Server).touchItem, batched: true, tenant: tenantItems, Writes: true},
		{Method: "POST", Path: "/api/items/:namespace/:key/link/", handle: (*Server).linkItem, tenant: tenantItems, Writes: true},
		{Method: "POST", Path: "/api/items/:namespace/:key/take/", handle: (*Server).takeItem, tenant: tenantItems, Writes: true},
		{Method: "POST", Path: "/api/items/:namespace/:key/increment/", handle: (*Server).incrementItem, tenant: tenantItems, Writes: true},

		{Method: "GET", Path: "/auth/check/", handle: (*Server).check, forPeople: true},
		{Method: "GET", Path: "/auth/login/", handle: (*Server).signIn, forPeople: true},
		{Method: "GET", Path: "/auth/callback/", handle: (*Server).finishLogin, forPeople: true, endsSession: true},
		{Method: "GET", Path: "/auth/logout/", handle: (*Server).logOut, forPeople: true},
		{Method: "POST", Path: "/auth/logout/", handle: (*Server).logOut, forPeople: true},

		{Method: "GET", Path: "/cluster/status/", handle: (*Server).clusterStatus, Staff: staffOperators, WhileStale: true},
		{Method: "GET", Path: "/cluster/timeline/", handle: (*Server).listTimeline, Staff: staffOperators},
		{Method: "GET", Path: "/cluster/figures/", handle: (*Server).listFigures, Staff: staffOperators},
		{Method: "GET", Path: "/cluster/findings/", handle: (*Server).clusterFindings, Staff: staffOperators, WhileStale: true},
		{Method: "POST", Path: "/cluster/nodes/:id/promote/", handle: changeMember(ActionPromote), Staff: staffOperators, Writes: true, Audit: auditMember("node.promote", ":id")},
		{Method: "POST", Path: "/cluster/nodes/:id/demote/", handle: changeMember(ActionDemote), Staff: staffOperators, Writes: true, Audit: auditMember("node.demote", ":id")},
		{Method: "POST", Path: "/cluster/nodes/:id/drain/", handle: changeMember(ActionDrain), Staff: staffOperators, Writes: true, Audit: auditMember("node.drain", ":id")},
		{Method: "DELETE", Path: "/cluster/nodes/:id/", handle: changeMember(ActionRemove), Staff: staffOperators, Writes: true, Audit: auditMember("node.remove", ":id")},
		{Method: "POST", Path: "/cluster/transfer-leadership/", handle: (*Server).transferLeadership, Staff: staffOperators, Writes: true, Audit: auditMember("leadership.transfer", "to")},
		{Method: "POST", Path: "/cluster/key/:step/", handle: (*Server).rotateKey, Writes: true, Audit: &auditRule{action: "cluster_key.rotate", target: ":step"}},
		{Method: "GET", Path: "/cluster/keys/", handle: forKeys((*Server).listKeys), Staff: staffOperators},
		// The console must not create keys, because a key would outlive the console login.
		{Method: "POST", Path: "/cluster/keys/", handle: forKeys((*Server).createKey), Writes: true, Audit: &auditRule{action: "key.create", target: "name", details: []string{"role", "sha256", "tenant", "no_tenant", "namespaces", "no_flush"}}},
		{Method: "DELETE", Path: "/cluster/keys/:sha256/", handle: forKeys((*Server).revokeKey), Staff: staffOperators, Writes: true, Audit: &auditRule{action: "key.revoke", named: nameOfKey, details: []string{":sha256", "?force"}}},
		{Method: "POST", Path: "/cluster/sessions/revoke-all/", handle: (*Server).revokeAll, Staff: staffOperators, Writes: true, Audit: &auditRule{action: "cluster.revoke_all", target: "tenant_id", details: []string{"created_after", "created_before", "empty_items", "empty_redis"}, dryRun: true}},
		{Method: "POST", Path: "/cluster/users/erase/", handle: (*Server).eraseUser, Staff: staffOperators, Writes: true, remembered: true, Audit: &auditRule{action: "user.erase", target: "user_id", details: []string{"tenant_id", "namespaces"}, dryRun: true}},
		{Method: "POST", Path: "/cluster/sweep/", handle: (*Server).sweep, Writes: true, Audit: &auditRule{action: "cluster.sweep"}},
		{Method: "GET", Path: "/cluster/snapshot/", handle: (*Server).saveSnapshot, Staff: staffOperators, Audit: &auditRule{action: "snapshot.save"}},
		{Method: "PUT", Path: "/cluster/snapshot/", handle: (*Server).restoreSnapshot, Writes: true, Audit: &auditRule{action: "snapshot.restore", details: []string{"?sessions"}}},
		{Method: "GET", Path: "/cluster/archives/", handle: forStoredArchives(listArchives), Staff: staffOperators},
		{Method: "POST", Path: "/cluster/archives/", handle: forStoredArchives(beginArchive), Staff: staffOperators, Writes: true, Audit: &auditRule{action: "archive.create", target: "node"}},
		{Method: "GET", Path: "/cluster/archives/:node/:name/", handle: forStoredArchives(archiveContents), Staff: staffOperators},

		{Method: "GET", Path: "/cluster/archives/:node/:name/file/", handle: forStoredArchives(downloadArchive), Staff: staffOperators, Audit: &auditRule{action: "archive.download", target: ":name", details: []string{":node"}}},
		{Method: "GET", Path: "/cluster/webhooks/", handle: forWebhooks(listWebhooks), Staff: staffOperators},
		{Method: "POST", Path: "/cluster/webhooks/", handle: forWebhooks(createWebhook), Writes: true, remembered: true, Audit: &auditRule{action: "webhook.create", target: "url", details: []string{"events", "tenant_id"}}},
		{Method: "GET", Path: "/cluster/webhooks/:id/", handle: forWebhooks(getWebhook), Staff: staffOperators},
		{Method: "PATCH", Path: "/cluster/webhooks/:id/", handle: forWebhooks(patchWebhook), Staff: staffOperators, Writes: true, remembered: true, Audit: &auditRule{action: "webhook.update", target: ":id", details: []string{"url", "events", "tenant_id", "enabled"}, changedKeys: true}},
		{Method: "DELETE", Path: "/cluster/webhooks/:id/", handle: forWebhooks(deleteWebhook), Writes: true, remembered: true, Audit: &auditRule{action: "webhook.delete", target: ":id"}},
		{Method: "POST", Path: "/cluster/webhooks/:id/test/", handle: forWebhooks(testWebhook), Staff: staffOperators, Writes: true, Audit: &auditRule{action: "webhook.test", target: ":id"}},
		{Method: "POST", Path: "/cluster/webhooks/:id/rotate-secret/", handle: forWebhooks(rotateWebhookSecret), Staff: staffOperators, Writes: true, remembered: true, Audit: &auditRule{action: "webhook.rotate_secret", target: ":id"}},
		{Method: "GET", Path: "/cluster/webhooks/:id/failed/", handle: forWebhooks(failedEvents), Staff: staffOperators},
		{Method: "POST", Path: "/cluster/webhooks/:id/redeliver/", handle: forWebhooks(redeliverEvents), Staff: staffOperators, Writes: true, remembered: true, Audit: &auditRule{action: "webhook.redeliver", target: ":id"}},

		{Method: "POST", Path: "/login/links/", handle: (*Server).createConsoleLink, Staff: staffSupport},

		{Method: "GET", Path: "/livez/", handle: (*Server).livez, probe: true},
		{Method: "GET", Path: "/readyz/", handle: (*Server).readyz, probe: true},
		{Method: "GET", Path: "/leaderz/", handle: (*Server).leaderz, probe: true},
		{Method: "GET", Path: "/metrics/", handle: (*Server).metricsPage},
		{Method: "GET", Path: "/.well-known/jwks.json/", handle: (*Server).publicKeys},
		{Method: "GET", Path: "/openapi.json/", handle: (*Server).openAPI},
		{Method: "GET", Path: "/errors/:code/", handle: (*Server).errorPage},
	}
}

// needsOperator reports whether only operators may call the route.
func (rt *route) needsOperator() bool { return strings.HasPrefix(rt.Path, "/cluster/") }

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
	r := &routes{router: router, unknown: &route{Method: "other", Path: "unknown"}}
	for _, rt := range table {
		methods := []string{rt.Method}
		if rt.Method == http.MethodGet {
			methods = append(methods, http.MethodHead)
		}
		// The router can store only functions. So it stores one that sets the call's route.
		match := func(w http.ResponseWriter, _ *http.Request, params httprouter.Params) {
			c := w.(*call)
			c.route, c.params = rt, params
		}
		for _, method := range methods {
			router.Handle(method, rt.Path, match)
			router.Handle(method, rt.Path[:len(rt.Path)-1], match)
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
	return found.route.batched && found.route.Method == method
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
