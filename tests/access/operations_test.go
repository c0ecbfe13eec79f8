package access

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

// request is an operation with its caller and its arguments. An operation uses only some of the arguments.
type request struct {
	op     *operation
	caller caller

	user, tenant, namespace, app, name string // empty if the request names none
	field, value                       string // the value is unique
	writable                           []string
	target                             *session
	login                              *login // to name in "auth" or in a logout token
	victim, fresh                      *key
	sameApp                            []string // the keys whose logins the fresh key may share, besides the anchor
	flag                               bool
	replaces                           string // the key that the target's item had
	late                               bool   // other requests may take effect at the same time
}

// operation is one way to use a route or a command.
type operation struct {
	id string // the operationId in openapi.yaml; otherwise it begins with "console" or "redis"
	// line and body are templates, which the client fills with the request's arguments.
	line, body string

	alone, withToken  role // who may call it without and with a session token
	public            bool // it ignores all credentials
	cookieOnly        bool // it ignores all credentials but the token
	sendsProxyKey     bool // the caller's key goes into Holdfast-Key
	ignoresToken      bool // it may ignore or reject a session token
	toleratesToken    bool // a token that isn't good counts as none
	needsNoLeader     bool // a node that is cut off for long still serves it
	takesLastKnownKey bool // such a node accepts an operator key that may have been revoked since
	anyStatus         bool // its arguments may be useless, so every status but 401, 403, and 503 means that the caller got in
	stream            bool
	links             bool // it sends Holdfast-Login
	moves             bool // that header continues the target's login
	weight            int  // how much more often than others it is chosen

	// rule checks the arguments, once the caller has passed.
	rule func(m *model, r *request, lag time.Duration) (verdict, effect)
}

const (
	holders = browser | backends // who can use a session token
	// onlyTenantNamespace is the namespace of keys that are limited to a tenant or to none, and of Redis keys.
	onlyTenantNamespace = "carts"
)

// operations lists every route, some of them in several variants.
var operations = slices.Concat(sessionOperations, forwardAuthOperations, itemOperations, adminOperations, otherOperations)

var sessionOperations = []*operation{
	{id: "createSession", line: "POST /api/sessions/create/", body: "{create}", alone: loginJWT | backends, withToken: loginJWT | backends, toleratesToken: true, rule: create, weight: 14},
	{id: "putItem", line: "PUT /api/items/{namespace}/{value}/", body: `"{value}"`, links: true, alone: backends, ignoresToken: true, rule: logInToStore, weight: 4},
	{id: "getCurrentSession", line: "GET /api/sessions/current/", withToken: holders, weight: 4},
	{id: "patchCurrentSession", line: "PATCH /api/sessions/current/", body: `{"{field}":"{value}"}`, withToken: holders, rule: patchCurrent, weight: 6},
	{id: "deleteCurrentSession", line: "DELETE /api/sessions/current/", withToken: holders, toleratesToken: true, rule: logOut},
	{id: "refreshSession", line: "POST /api/sessions/refresh/", body: `{"rotate":{flag}}`, withToken: holders, rule: refresh, weight: 4},
	{id: "stepUpSession", line: "POST /api/sessions/step-up/", withToken: loginJWT, rule: stepUpWithJWT, weight: 3},
	{id: "stepUpSession", line: "POST /api/sessions/step-up/", body: `{"auth":{"time":"{now}"}}`, withToken: backends, rule: stepUpSilently, weight: 3},
	{id: "stepUpSession", line: "POST /api/sessions/step-up/", body: `{"auth":{"time":"{now}",{login}}}`, withToken: backends, rule: stepUpWithClaims, weight: 3},
	{id: "impersonateUser", line: "POST /api/sessions/impersonate/", body: "{impersonate}", withToken: backends, rule: impersonate, weight: 4},
	{id: "listOwnEvents", line: "GET /api/sessions/events/?limit=1000", withToken: holders, weight: 1},
	{id: "followCurrentSession", line: "GET /api/sessions/current/events/", withToken: holders, stream: true, weight: 2},
	{id: "listEvents", line: "GET /api/events/?user_id={someone}&limit=1000", alone: backends | staff},
	{id: "listEvents", line: "GET /api/events/", alone: backends | staff, stream: true, weight: 2},
	{id: "getHistory", line: "GET /api/history/?user_id={someone}", alone: backends | staff, withToken: holders, rule: namesSomeone, weight: 2},
	{id: "batch", line: "POST /api/batch/", body: `{"calls":[{"method":"GET","path":"/api/items/{namespace}/k/"}]}`, alone: backends},
	{id: "introspect", line: "POST /api/introspect/", body: `{"tokens":["{token}"]}`, alone: backends, weight: 2},
	{id: "backchannelLogout", line: "POST /api/backchannel-logout/", body: "logout_token={logout sid}", public: true, rule: providerEndsLogin, weight: 1},
	{id: "backchannelLogout", line: "POST /api/backchannel-logout/", body: "logout_token={logout sub}", public: true, rule: providerEndsSubject},
	{id: "listSessions", line: "GET /api/sessions/", alone: loginJWT | tenantService | operators | staff, withToken: holders, weight: 6},
	{id: "listSessions", line: "GET /api/sessions/?user_id={someone}", alone: loginJWT | backends | staff, withToken: holders, rule: namesSomeone, weight: 2},
	{id: "listSessions", line: "GET /api/sessions/?tenant_id={some tenant}", alone: backends | staff, rule: namesSomeTenant},
	{id: "patchUserSessions", line: "PATCH /api/sessions/?user_id={someone}", body: `{"{field}":"{value}"}`, alone: backends, withToken: backends, rule: patchUser, weight: 3},
	{id: "listUsers", line: "GET /api/users/", alone: backends | staff},
	// The model keeps every event, so this user has none. TestPeopleModel checks whom an erasure reaches.
	{id: "eraseOwnUser", line: "POST /api/users/erase/", body: `{"user_id":"nobody"}`, alone: backends},
	{id: "listPeople", line: "GET /api/people/?user_id={someone}", alone: allTenants | staff},
	{id: "listTenants", line: "GET /api/tenants/?like=acme", alone: allTenants | staff},
	{id: "invalidateAllSessions", line: "POST /api/sessions/invalidate-all/", body: `{"keep_current":{flag}}`, alone: loginJWT, withToken: holders, rule: logOutOwnUser, weight: 2},
	{id: "invalidateAllSessions", line: "POST /api/sessions/invalidate-all/", body: `{"user_id":"{someone}"}`, alone: loginJWT | backends | staff, withToken: holders, rule: logOutNamedUser},
	{id: "invalidateAllSessions", line: "POST /api/sessions/invalidate-all/", body: `{"user_id":"{someone}","keep_id":"{target}"}`, alone: backends | staff, rule: logOutOthers},
	{id: "getSessionByID", line: "GET /api/sessions/by-id/{target}/", alone: backends | staff, withToken: holders, rule: reachTarget, weight: 4},
	{id: "patchSessionByID", line: "PATCH /api/sessions/by-id/{target}/", body: `{"{field}":"{value}"}`, alone: backends, rule: patchTarget, weight: 2},
	{id: "patchSessionByID", line: "PATCH /api/sessions/by-id/{target}/", body: `{"label":"phone"}`, alone: backends, withToken: holders, rule: labelTarget, weight: 1},
	{id: "deleteSessionByID", line: "DELETE /api/sessions/by-id/{target}/", alone: backends | staff, withToken: holders, rule: endTarget, weight: 2},
	{id: "createToken", line: "POST /api/tokens/", body: `{"audience":"shop"}`, withToken: holders},
	{id: "getStats", line: "GET /api/stats/", alone: allTenants | consoleOperator},
}

var itemOperations = func() (all []*operation) {
	for _, o := range [][3]string{
		{"listItems", "GET /api/items/{namespace}/"},
		{"putItems", "POST /api/items/{namespace}/", `{"items":[{"key":"{value}","ttl":3600}]}`},
		{"deleteItemsOfOwner", "DELETE /api/items/{namespace}/?owner=ada"},
		{"getItem", "GET /api/items/{namespace}/k/"},
		{"putItem", "PUT /api/items/{namespace}/{value}/", "v"},
		{"deleteItem", "DELETE /api/items/{namespace}/k/"},
		{"linkItem", "POST /api/items/{namespace}/k/link/"},
		{"touchItem", "POST /api/items/{namespace}/k/touch/"},
		{"takeItem", "POST /api/items/{namespace}/k/take/"},
		{"incrementItem", "POST /api/items/{namespace}/{value}/increment/"},
	} {
		all = append(all, &operation{id: o[0], line: o[1], body: o[2], alone: backends, ignoresToken: true, anyStatus: true, rule: useNamespace})
	}
	return all
}()

// adminOperations mostly name things that don't exist, so that they leave the cluster as it is.
var adminOperations = func() (all []*operation) {
	for _, o := range []struct {
		id, line, body string
		who            role
	}{
		{"listAudit", "GET /api/audit/", "", admins},
		{"getClusterStatus", "GET /cluster/status/", "", admins},
		{"getClusterFindings", "GET /cluster/findings/", "", admins},
		{"getTimeline", "GET /cluster/timeline/", "", admins},
		{"getFigures", "GET /cluster/figures/", "", admins},
		{"promoteNode", "POST /cluster/nodes/n9/promote/", "", admins},
		{"demoteNode", "POST /cluster/nodes/n9/demote/", "", admins},
		{"drainNode", "POST /cluster/nodes/n9/drain/", "", admins},
		{"removeNode", "DELETE /cluster/nodes/n9/", "", admins},
		{"transferLeadership", "POST /cluster/transfer-leadership/", `{"to":"n9"}`, admins},
		{"rotateClusterKey", "POST /cluster/key/nothing/", "", operators},
		{"revokeAllSessions", "POST /cluster/sessions/revoke-all/?dry_run", "", admins},
		{"eraseUser", "POST /cluster/users/erase/", `{"user_id":"nobody"}`, admins},
		{"finishUpgrade", "POST /cluster/finish-upgrade/", "", operators},
		{"sweep", "POST /cluster/sweep/", "", operators},
		{"saveSnapshot", "GET /cluster/snapshot/", "", admins | backupJob},
		{"restoreSnapshot", "PUT /cluster/snapshot/", "no archive", operators},
		{"listKeys", "GET /cluster/keys/", "", admins},
		{"listArchives", "GET /cluster/archives/", "", admins | backupJob},
		{"beginArchive", "POST /cluster/archives/", `{"node":"n9"}`, admins},
		{"getArchiveContents", "GET /cluster/archives/n9/nothing/", "", admins | backupJob},
		{"downloadArchive", "GET /cluster/archives/n9/nothing/file/", "", admins | backupJob},
		{"listWebhooks", "GET /cluster/webhooks/", "", admins},
		{"createWebhook", "POST /cluster/webhooks/", `{"url":"no URL"}`, operators},
		{"getWebhook", "GET /cluster/webhooks/none/", "", admins},
		{"updateWebhook", "PATCH /cluster/webhooks/none/", `{"enabled":false}`, admins},
		{"deleteWebhook", "DELETE /cluster/webhooks/none/", "", operators},
		{"testWebhook", "POST /cluster/webhooks/none/test/", "", admins},
		{"rotateWebhookSecret", "POST /cluster/webhooks/none/rotate-secret/", "", admins},
		{"listFailedEvents", "GET /cluster/webhooks/none/failed/", "", admins},
		{"redeliverEvents", "POST /cluster/webhooks/none/redeliver/", "", admins},
	} {
		all = append(all, &operation{
			id: o.id, line: o.line, body: o.body, alone: o.who, ignoresToken: true, needsNoLeader: true, anyStatus: true,
			takesLastKnownKey: o.id == "getClusterStatus" || o.id == "getClusterFindings",
		})
	}
	for _, o := range [][2]string{
		{"livez", "/livez/"},
		{"readyz", "/readyz/"},
		{"leaderz", "/leaderz/"},
		{"metrics", "/metrics/"},
		{"publicKeys", "/.well-known/jwks.json/"},
		{"openapi", "/openapi.json/"},
		{"errorPage", "/errors/forbidden/"},
	} {
		all = append(all, &operation{id: o[0], line: "GET " + o[1], public: true, anyStatus: true})
	}
	return all
}()

var otherOperations = []*operation{
	{id: "createKey", line: "POST /cluster/keys/?same_app_as={same app}", body: "{new key}", alone: operators, ignoresToken: true, rule: createKey},
	{id: "revokeKey", line: "DELETE /cluster/keys/{victim}/?force=true", alone: admins, ignoresToken: true, rule: revokeKey},
	{id: "revokeAllSessions", line: "POST /cluster/sessions/revoke-all/", body: `{"tenant_id":"{some tenant}"}`, alone: admins, ignoresToken: true, rule: logOutTenant},
	{id: "createConsoleLink", line: "POST /login/links/", alone: operator | support, ignoresToken: true},
	{id: "consoleLink", line: "POST /login/links/", alone: operator | support, ignoresToken: true},
	{id: "consoleLogin", line: "POST /login", body: "key={key}", alone: operator | support, ignoresToken: true, needsNoLeader: true, takesLastKnownKey: true, rule: consoleLogin},
	{id: "consoleLogout", line: "POST /logout", public: true, rule: consoleLogout},
	{id: "redisGet", line: "GET k", alone: redisClient, ignoresToken: true, weight: 2},
	{id: "redisSet", line: "SET {value} v", alone: redisClient, ignoresToken: true, weight: 4},
	{id: "redisScan", line: "SCAN 0", alone: redisClient, ignoresToken: true},
}

// The arguments with these names are never empty.
func (r *request) someone() string    { return cmp.Or(r.user, "ada") }
func (r *request) someApp() string    { return cmp.Or(r.app, "wiki") }
func (r *request) someTenant() string { return cmp.Or(r.tenant, "acme") }

func create(m *model, r *request, lag time.Duration) (verdict, effect) {
	c, s := r.caller, &session{user: r.user, tenant: r.caller.tenantOfNew(r.tenant), values: []string{r.value}}
	e, replaced := effect{creates: s}, no
	if c.token != nil {
		replaced = c.tokenGood(lag)
	}
	var v verdict
	if l := c.login; l != nil {
		v = onlyIf((r.user == "" || r.user == l.user) && (r.tenant == "" || r.tenant == l.tenant) && r.app == "")
		s.user, s.tenant, s.subject, s.sid, s.viaJWT, s.loggedIn, s.writable = l.user, l.tenant, l.user, l.sid, yes, l.at, m.loginWritable
		v = min(v, m.allows(s, r.field, m.writable))
	} else {
		s.confined, s.writable = c.keyTenant() != "", r.writable
		s.setProfile(r)
		if r.login.user == r.user {
			s.subject, s.sid = r.login.user, r.login.sid
		}
		if r.flag && r.writable != nil {
			s.expires = time.Now().Add(shortLife)
		}
		v = onlyIf(c.mayName("", r.tenant))
		if c.forUser {
			v = min(v, m.mayWrite(c, s, r.field))
		}
		if own := c.own(); own != nil {
			mayReplace := min(onlyIf(own.staff == nil && (own.user == "" || own.user == r.user)), m.mayWrite(c, own, r.field))
			isLive := min(c.tokenGood(max(lag, replicationLag)), sureIf(!own.mayEnd)) // a node checks this with a local read
			v = min(v, max(yes-isLive, mayReplace))
		}
	}
	if replaced == yes {
		e.ends = []*session{c.own()}
	} else if replaced == maybe {
		e.mayEnd = []*session{c.own()}
	}
	return limitLogin(m, r, v, e, replaced)
}

// logInToStore creates a linked session. Its item's value is not among the session's values, so no response may show it.
func logInToStore(m *model, r *request, lag time.Duration) (verdict, effect) {
	v, _ := useNamespace(m, r, lag)
	s := &session{
		user: r.login.user, subject: r.login.user, sid: r.login.sid, tenant: r.caller.tenantOfNew(""), confined: r.caller.keyTenant() != "",
		item: "/api/items/" + r.namespace + "/" + r.value + "/", life: life{expires: time.Now().Add(time.Hour)}, name: r.someName(),
	}
	return limitLogin(m, r, v, effect{creates: s}, no)
}

// changeKey isn't among the random operations, because the model couldn't find the item after a change with an unknown outcome.
var changeKey = &operation{
	id: "putItem", line: "PUT /api/items/{namespace}/{value}/", body: `"{value}"`, links: true, moves: true, alone: backends, ignoresToken: true, rule: moveLogin,
}

// moveLogin gives the target's login a new key, unless it has ended. Another user, or another tenant's key, gets a new session.
func moveLogin(m *model, r *request, lag time.Duration) (verdict, effect) {
	v, e := logInToStore(m, r, lag)
	old, next := r.target, e.creates
	v = min(v, old.good(0), sureIf(!old.mayEnd), onlyIf(strings.HasPrefix(old.item, "/api/items/"+r.namespace+"/")))
	if next.user != old.user || next.confined && next.tenant != old.tenant {
		e.ends = []*session{old}
		return v, e
	}
	return v, effect{then: func(reply) { old.item, old.sid, old.name = next.item, next.sid, next.name }}
}

// limitLogin adds the session limit to the verdict on a login, and to its effect.
func limitLogin(m *model, r *request, v verdict, e effect, replaced verdict) (verdict, effect) {
	s := e.creates
	rivals := filter(m.rivals(s), func(other *session) bool { return !slices.Contains(e.ends, other) })
	room := hasRoom(r, rivals, sessionsPerUser)
	if m.rejectsAtLimit {
		return min(v, max(room, min(maybe, onlyIf(replaced == maybe)))), e
	}
	if room != yes {
		e.mayEnd = append(e.mayEnd, rivals...)
	}
	return v, e
}

// shortLife is the absolute timeout of some sessions.
const shortLife = 20 * time.Second

func patchCurrent(m *model, r *request, _ time.Duration) (verdict, effect) {
	return m.mayWrite(r.caller, r.caller.own(), r.field), effect{writes: []*session{r.caller.own()}}
}

// logOut also succeeds if the token isn't good, but then changes nothing.
func logOut(_ *model, r *request, lag time.Duration) (verdict, effect) {
	own := []*session{r.caller.own()}
	return yes, map[verdict]effect{maybe: {mayEnd: own}, yes: {ends: own}}[r.caller.tokenGood(lag)]
}

func refresh(_ *model, r *request, _ time.Duration) (verdict, effect) {
	return yes, effect{renews: r.caller.own()}
}

// stepUp judges a new login at the given time. An empty subject or sid means that the session keeps its own.
func stepUp(r *request, subject, sid string, at time.Time) (verdict, effect) {
	s := r.caller.own()
	tokens := s.tokens
	inUse := filter(tokens, func(t *token) bool { return t.life.good(0) != no })
	samePerson := subject == "" || s.subject == "" || subject == s.subject
	v := min(onlyIf(s.user != "" && s.staff == nil && samePerson), sureIf(at.Sub(s.loggedIn) > clockSlack && len(inUse) == 1))
	return v, effect{renews: s, then: func(reply) {
		if len(s.tokens) > len(tokens) { // otherwise the request was a repetition
			s.subject, s.sid, s.loggedIn = cmp.Or(subject, s.subject), cmp.Or(sid, s.sid), at
			if s.viaJWT != onlyIf(r.caller.login != nil) {
				s.viaJWT = maybe
			}
		}
	}}
}

func stepUpWithJWT(_ *model, r *request, _ time.Duration) (verdict, effect) {
	l := r.caller.login
	v, e := stepUp(r, l.user, l.sid, l.at)
	return min(v, onlyIf(l.user == r.caller.own().user)), e
}

func stepUpSilently(_ *model, r *request, _ time.Duration) (verdict, effect) {
	return stepUp(r, "", "", time.Now())
}

func stepUpWithClaims(_ *model, r *request, _ time.Duration) (verdict, effect) {
	return stepUp(r, r.login.user, r.login.sid, time.Now())
}

func impersonate(m *model, r *request, _ time.Duration) (verdict, effect) {
	c, own := r.caller, r.caller.own()
	s := &session{
		user: r.someone(), tenant: c.tenantOfNew(r.tenant), confined: c.keyTenant() != "", staff: own, writable: r.writable, values: []string{r.value},
	}
	s.expires = time.Now().Add(time.Hour)
	s.setProfile(r)
	byStaff := filter(live(m.sessions), func(other *session) bool { return other.staff == own })
	ofUser := filter(live(m.sessions), func(other *session) bool {
		return other.staff != nil && other.user == s.user && other.slotsOf() == s.slotsOf()
	})
	return min(
		onlyIf(own.user != "" && own.user != s.user && own.staff == nil && c.mayName("", r.tenant)),
		m.mayWrite(c, s, r.field), m.mayWrite(c, own, r.field), hasRoom(r, byStaff, impersonations), hasRoom(r, ofUser, impersonations),
	), effect{creates: s}
}

func namesSomeone(_ *model, r *request, _ time.Duration) (verdict, effect) {
	return onlyIf(r.caller.mayName(r.someone(), "")), effect{}
}

func namesSomeTenant(_ *model, r *request, _ time.Duration) (verdict, effect) {
	return onlyIf(r.caller.mayName("", r.someTenant())), effect{}
}

// livesOf returns the logins that a logout ends.
func (m *model) livesOf(ends func(*login) bool) (all []*life) {
	for _, l := range filter(m.logins, ends) {
		all = append(all, &l.life)
	}
	return all
}

func providerEndsLogin(m *model, r *request, _ time.Duration) (verdict, effect) {
	return onlyIf(r.caller.cookie == nil), effect{
		ends:    filter(m.sessions, func(s *session) bool { return s.sid == r.login.sid }),
		revokes: m.livesOf(func(l *login) bool { return l.sid == r.login.sid }),
	}
}

func providerEndsSubject(m *model, r *request, _ time.Duration) (verdict, effect) {
	return onlyIf(r.caller.cookie == nil), effect{
		ends:    filter(m.sessions, func(s *session) bool { return s.subject == r.login.user }),
		revokes: m.livesOf(func(l *login) bool { return l.user == r.login.user }),
	}
}

func patchUser(m *model, r *request, _ time.Duration) (verdict, effect) {
	c, e := r.caller, effect{writes: live(m.sessionsOf(r.caller, r.someone()))}
	v := onlyIf(c.mayName(r.someone(), "") && (c.token != nil || !c.forUser))
	for _, s := range e.writes {
		v = min(v, max(m.mayWrite(c, s, r.field), yes-min(s.good(0), sureIf(!r.late)))) // the session may end first
	}
	e.writes = filter(e.writes, func(s *session) bool { return m.mayWrite(c, s, r.field) != no })
	return v, e
}

// logOutEverywhere ends what the caller reaches of a user, except for one session. Logins belong to no single tenant.
func logOutEverywhere(m *model, c caller, user string, keep *session) (verdict, effect) {
	return onlyIf(!c.impersonates() && c.mayName(user, "")), effect{
		ends:       filter(m.sessionsOf(c, user), func(s *session) bool { return s != keep }),
		revokes:    m.livesOf(func(l *login) bool { return l.user == user && c.tenant() == "" }),
		everywhere: true,
	}
}

func logOutOwnUser(m *model, r *request, _ time.Duration) (verdict, effect) {
	user, _ := r.caller.user()
	if !r.flag {
		return logOutEverywhere(m, r.caller, user, nil)
	}
	v, e := logOutEverywhere(m, r.caller, user, r.caller.own())
	return min(v, onlyIf(r.caller.token != nil)), e
}

func logOutNamedUser(m *model, r *request, _ time.Duration) (verdict, effect) {
	return logOutEverywhere(m, r.caller, r.someone(), nil)
}

func logOutOthers(m *model, r *request, lag time.Duration) (verdict, effect) {
	reached, _ := reachTarget(m, r, lag)
	v, e := logOutEverywhere(m, r.caller, r.someone(), r.target)
	return min(v, reached, onlyIf(r.target.user == r.someone())), e
}

func logOutTenant(m *model, r *request, _ time.Duration) (verdict, effect) {
	return yes, effect{
		ends:       filter(m.sessions, func(s *session) bool { return s.tenant == r.someTenant() }),
		revokes:    m.livesOf(func(l *login) bool { return l.tenant == r.someTenant() }),
		everywhere: true,
	}
}

func reachTarget(_ *model, r *request, lag time.Duration) (verdict, effect) {
	return min(onlyIf(r.caller.reaches(r.target)), r.target.good(lag)), effect{}
}

func patchTarget(m *model, r *request, lag time.Duration) (verdict, effect) {
	v, _ := reachTarget(m, r, lag)
	return min(v, m.mayWrite(r.caller, r.target, r.field)), effect{writes: []*session{r.target}}
}

// labelTarget sets the label with a token. With only a key, the same body is a patch of the data.
func labelTarget(m *model, r *request, lag time.Duration) (verdict, effect) {
	v, _ := reachTarget(m, r, lag)
	return min(v, onlyIf(r.caller.token != nil || !r.caller.forUser)), effect{}
}

func endTarget(m *model, r *request, lag time.Duration) (verdict, effect) {
	v, _ := reachTarget(m, r, lag)
	return min(v, onlyIf(!r.caller.impersonates() || r.target == r.caller.own())), effect{ends: []*session{r.target}}
}

func useNamespace(_ *model, r *request, _ time.Duration) (verdict, effect) {
	return onlyIf(r.caller.keyTenant() == "" || r.namespace == onlyTenantNamespace), effect{}
}

func createKey(m *model, r *request, _ time.Duration) (verdict, effect) {
	result := yes
	if r.fresh.role == noTenantService {
		result = maybe // naming the anchor is no consent to share logins with another key of this kind
	}
	return result, effect{then: func(reply) { m.keys = append(m.keys, r.fresh) }}
}

func revokeKey(_ *model, r *request, _ time.Duration) (verdict, effect) {
	return sureIf(!r.victim.removed), effect{revokes: []*life{&r.victim.life}, everywhere: true}
}

func consoleLogin(m *model, r *request, _ time.Duration) (verdict, effect) {
	return yes, effect{then: func(got reply) {
		m.cookies = append(m.cookies, &cookie{life: life{expires: time.Now().Add(cookieLife)}, text: got.cookie, key: r.caller.key})
	}}
}

// consoleLogout takes effect on other nodes only once its node has reached a majority. It ignores a cookie that isn't good.
func consoleLogout(_ *model, r *request, _ time.Duration) (verdict, effect) {
	c := r.caller.cookie
	switch {
	case c == nil:
		return yes, effect{}
	case r.late, r.caller.othersGood(0) != yes:
		return yes, effect{then: func(reply) { c.doubtful = true }}
	}
	return yes, effect{revokes: []*life{&c.life}}
}
