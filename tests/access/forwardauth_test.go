package access

import (
	"cmp"
	"strings"
	"time"
)

// forwardAuthOperations run without an identity provider, so sessions get their applications and tokens from backends. The tests of
// package api cover the login itself.
var forwardAuthOperations = []*operation{
	{id: "checkRequest", line: "GET /auth/check/?app={app}", cookieOnly: true, rule: check("", false), weight: 3},
	{id: "checkRequest", line: "GET /auth/check/?app={app}&groups=plan&tenant={some tenant}", cookieOnly: true, rule: check("plan", true), weight: 1},
	{id: "checkRequest", line: "GET /auth/check/?app={app}", cookieOnly: true, sendsProxyKey: true, rule: checkWithKey, weight: 1},
	{id: "checkRequest", line: "GET /auth/check/?app={app}&emails=@ample.com,{NAME}@example.com", cookieOnly: true, rule: checkEmail, weight: 1},
	{id: "checkRequest", line: "GET /auth/check/?app={app}&emails=@example.com", cookieOnly: true, rule: check("", false)},
	{id: "listSessions", line: "GET /api/sessions/?email={NAME}@example.com", alone: loginJWT | backends | staff, withToken: holders, weight: 1},
	{id: "listSessions", line: "GET /api/sessions/?name={NAME}", alone: loginJWT | backends | staff, withToken: holders, weight: 1},
	{id: "listSessions", line: "GET /api/sessions/?name={NAME}&tenant_id={some tenant}", alone: backends | staff, rule: namesSomeTenant},
	{id: "searchSessions", line: "POST /api/sessions/search/", body: `{"emails":["{NAME}@example.com","nobody@example.com"]}`, alone: backends | staff},
	{id: "beginLogin", line: "GET /auth/login/", public: true, anyStatus: true},
	{id: "finishLogin", line: "GET /auth/callback/?code=x&state=y", public: true, anyStatus: true},
	{id: "showLogout", line: "GET /auth/logout/", public: true, anyStatus: true}, // not a click on the application's page, so nothing ends
	{id: "logOut", line: "POST /auth/logout/", public: true, rule: logOutCookie},
	{id: "setProviderTokens", line: "PUT /api/sessions/current/provider-tokens/", body: `{"access_token":"access-{value}"}`, withToken: backends, rule: storeTokens, weight: 4},
	{id: "getAccessToken", line: "POST /api/sessions/current/access-token/", withToken: backends, rule: readTokens, weight: 2},
}

func (s *session) setProfile(r *request) {
	if r.app != "" {
		s.app, s.group, s.name = r.app, r.field, r.someName()
	}
}

// someName returns a login name, which is independent of the user ID.
func (r *request) someName() string { return cmp.Or(r.name, "kim") }

// filtersOut reports whether the request is a key's search for another name or address than the session has.
func (r *request) filtersOut(s *session) bool {
	_, isUser := r.caller.user()
	isSearch := r.op.id == "searchSessions" || r.op.id == "listSessions" && strings.Contains(r.op.line, "{NAME}")
	return isSearch && !isUser && s.name != r.someName()
}

// check returns the rule of a check that may require a group, and the request's tenant.
func check(group string, needsTenant bool) func(*model, *request, time.Duration) (verdict, effect) {
	return func(_ *model, r *request, _ time.Duration) (verdict, effect) {
		s := r.caller.own()
		inTenant := needsTenant && s.tenant == r.someTenant() || !needsTenant && (!s.confined || s.tenant == "")
		return onlyIf(s.user != "" && s.app == r.someApp() && inTenant && (group == "" || s.group == group)), effect{}
	}
}

func checkEmail(m *model, r *request, lag time.Duration) (verdict, effect) {
	v, _ := check("", false)(m, r, lag)
	return min(v, onlyIf(r.caller.own().name == r.someName())), effect{}
}

func checkWithKey(m *model, r *request, lag time.Duration) (verdict, effect) {
	v, _ := check("", false)(m, r, lag)
	return min(v, onlyIf(r.caller.role()&(service|tenantService|noTenantService|operator) != 0), r.caller.othersGood(lag)), effect{}
}

func logOutCookie(m *model, r *request, lag time.Duration) (verdict, effect) {
	if r.caller.token == nil {
		return yes, effect{}
	}
	return logOut(m, &request{caller: caller{token: r.caller.token}}, lag)
}

func storeTokens(_ *model, r *request, _ time.Duration) (verdict, effect) {
	s := r.caller.own()
	return onlyIf(s.staff == nil), effect{storesTokens: s, then: func(reply) { s.hasTokens = true }}
}

func readTokens(_ *model, r *request, _ time.Duration) (verdict, effect) {
	s := r.caller.own()
	return min(onlyIf(len(s.accessTokens) > 0), sureIf(s.hasTokens)), effect{}
}
