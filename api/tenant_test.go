package api_test

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"github.com/holdfastdb/holdfast/api"
	"github.com/holdfastdb/holdfast/api/auth"
	. "github.com/holdfastdb/holdfast/api/internal/apitest"
	"github.com/holdfastdb/holdfast/session"
)

// tenantNode is a node with a key that is limited to the tenant acme. The user u1 has a session in acme and one in globex.
// Both tenants have an item and an event too.
type tenantNode struct {
	*Node
	key          string
	own, foreign struct{ token, id string }
}

func newTenantNode(t *testing.T, change func(*api.Config)) *tenantNode {
	t.Helper()
	n := &tenantNode{Node: NewNode(t, change)}
	n.key = n.Secret(Must(auth.AddKey(n.KeysFile, auth.Key{
		Name: "acme", Role: auth.RoleService, Tenant: "acme", Namespaces: []string{"acme"},
	})))
	if err := n.Config.Keys.Reload(); err != nil {
		t.Fatal(err)
	}
	n.own.token, n.own.id = n.Login(`{"user_id":"u1","tenant_id":"acme","data":{"of":"acme"}}`)
	n.foreign.token, n.foreign.id = n.Login(`{"user_id":"u1","tenant_id":"globex","data":{"of":"globex"}}`)
	for i, tenant := range []string{"acme", "globex"} {
		n.Do("PUT", "/api/items/"+tenant+"/k/", "7", Bearer(n.Service), "Holdfast-TTL: 60", "Content-Type: text/"+tenant).Want(201)
		n.Sessions.Say(session.Event{ID: session.EventID{Index: uint64(i + 1)}, Type: session.EventCreated, Time: n.Sessions.Clock, UserID: "u1", TenantID: tenant, Version: 1})
	}
	return n
}

// ofGlobex returns everything that belongs to the other tenant.
func (n *tenantNode) ofGlobex() (session.Session, session.Item) {
	view := Must(n.Sessions.ByID(n.T.Context(), Must(session.ParseID(n.foreign.id)), session.Consistency{}))
	item := Must(n.Sessions.ItemService.GetItem(n.T.Context(), session.ItemName{Namespace: "globex", Key: "k"}, session.Consistency{}))
	return view.Session, item.Item
}

// tenantCases has a request for every operation in docs/openapi.yaml, except those under /cluster/ and /auth/. The request has a key of the tenant acme and names
// what belongs to globex, wherever the operation accepts such a name. SESSION and ID stand for the token and the id of
// globex's session.
var tenantCases = map[string]struct {
	path    string
	body    string
	headers string // separated by line feeds
	status  int
}{
	"createSession":         {path: "/api/sessions/create/", body: `{"user_id":"u1","tenant_id":"globex"}`, status: 403},
	"getCurrentSession":     {path: "/api/sessions/current/", headers: "Holdfast-Session: SESSION", status: 401},
	"patchCurrentSession":   {path: "/api/sessions/current/", headers: "Holdfast-Session: SESSION", body: `{"a":1}`, status: 401},
	"deleteCurrentSession":  {path: "/api/sessions/current/", headers: "Holdfast-Session: SESSION", status: 204},
	"refreshSession":        {path: "/api/sessions/refresh/", headers: "Holdfast-Session: SESSION", body: `{"rotate":true}`, status: 401},
	"stepUpSession":         {path: "/api/sessions/step-up/", headers: "Holdfast-Session: SESSION", body: `{"auth":{"time":"2026-03-01T12:00:00Z"}}`, status: 401},
	"impersonateUser":       {path: "/api/sessions/impersonate/", headers: "Holdfast-Session: SESSION", body: `{"user_id":"u2","reason":"r"}`, status: 401},
	"setProviderTokens":     {path: "/api/sessions/current/provider-tokens/", headers: "Holdfast-Session: SESSION", body: `{"access_token":"a"}`, status: 401},
	"getAccessToken":        {path: "/api/sessions/current/access-token/", headers: "Holdfast-Session: SESSION", status: 401},
	"listOwnEvents":         {path: "/api/sessions/events/", headers: "Holdfast-Session: SESSION", status: 401},
	"followCurrentSession":  {path: "/api/sessions/current/events/", headers: "Holdfast-Session: SESSION", status: 401},
	"listEvents":            {path: "/api/events/?user_id=u1", status: 200},
	"getHistory":            {path: "/api/history/?user_id=u1", status: 200},
	"introspect":            {path: "/api/introspect/", body: `{"tokens":["SESSION"],"touch":true}`, status: 200},
	"batch":                 {path: "/api/batch/", body: `{"calls":[{"method":"GET","path":"/api/sessions/current/","headers":{"Holdfast-Session":"SESSION"}}]}`, status: 200},
	"backchannelLogout":     {path: "/api/backchannel-logout/", headers: "Content-Type: application/x-www-form-urlencoded", body: "logout_token=a.b.c", status: 400},
	"listSessions":          {path: "/api/sessions/?user_id=u1", status: 200},
	"patchUserSessions":     {path: "/api/sessions/?user_id=u1", body: `{"a":1}`, status: 200},
	"invalidateAllSessions": {path: "/api/sessions/invalidate-all/", body: `{"user_id":"u1"}`, status: 200},
	"getSessionByID":        {path: "/api/sessions/by-id/ID/", status: 404},
	"patchSessionByID":      {path: "/api/sessions/by-id/ID/", body: `{"a":1}`, status: 404},
	"deleteSessionByID":     {path: "/api/sessions/by-id/ID/", status: 404},
	"searchSessions":        {path: "/api/sessions/search/", body: `{"emails":["u1@example.com"]}`, status: 200},
	"listUsers":             {path: "/api/users/?prefix=u&tenant_id=globex", status: 403},
	"eraseOwnUser":          {path: "/api/users/erase/", body: `{"user_id":"u1"}`, status: 200},
	"listPeople":            {path: "/api/people/?user_id=u1", status: 403},
	"listTenants":           {path: "/api/tenants/?like=Globex", status: 403},
	"createToken":           {path: "/api/tokens/", headers: "Holdfast-Session: SESSION", body: `{"audience":"a"}`, status: 401},
	"listItems":             {path: "/api/items/globex/", status: 403},
	"putItems":              {path: "/api/items/globex/", body: `{"items":[{"key":"k","value":"","ttl":60}]}`, status: 403},
	"deleteItemsOfOwner":    {path: "/api/items/globex/?owner=o", status: 403},
	"getItem":               {path: "/api/items/globex/k/", status: 403},
	"putItem":               {path: "/api/items/globex/k/", body: "8", headers: "Holdfast-TTL: 60", status: 403},
	"deleteItem":            {path: "/api/items/globex/k/", status: 403},
	"linkItem":              {path: "/api/items/globex/k/link/", status: 403},
	"touchItem":             {path: "/api/items/globex/k/touch/", headers: "Holdfast-TTL: 60", status: 403},
	"takeItem":              {path: "/api/items/globex/k/take/", status: 403},
	"incrementItem":         {path: "/api/items/globex/k/increment/", headers: "Holdfast-TTL: 60", status: 403},
	"getStats":              {path: "/api/stats/", status: 403},
	"listAudit":             {path: "/api/audit/", status: 403},
	"createConsoleLink":     {path: "/login/links/", status: 403},
	"livez":                 {path: "/livez/", status: 200},
	"readyz":                {path: "/readyz/", status: 200},
	"leaderz":               {path: "/leaderz/", status: 200},
	"metrics":               {path: "/metrics/", status: 200},
	"publicKeys":            {path: "/.well-known/jwks.json", status: 200},
	"openapi":               {path: "/openapi.json/", status: 200},
	"errorPage":             {path: "/errors/forbidden/", status: 200},
}

var tenantDocument = sync.OnceValue(func() *openapi3.T { return Must(openapi3.NewLoader().LoadFromFile("../docs/openapi.yaml")) })

func TestTenantKey_CannotReachOtherTenants(t *testing.T) {
	left := maps.Clone(tenantCases)
	for path, item := range tenantDocument().Paths.Map() {
		for method, operation := range item.Operations() {
			t.Run(operation.OperationID, func(t *testing.T) {
				c, ok := tenantCases[operation.OperationID]
				delete(left, operation.OperationID)
				if strings.HasPrefix(path, "/cluster/") {
					c.path, c.status, ok = strings.NewReplacer("{", "", "}", "").Replace(path), 403, true
				}
				if strings.HasPrefix(path, "/auth/") { // they ignore Authorization; TestCheck_WhoPasses covers the sessions of tenant keys
					c.path, c.status, ok = path, 404, true
				}
				if !ok {
					t.Fatalf("%s %s: decide what it opens to keys that are limited to a tenant (route.tenant), and add it to tenantCases", method, path)
				}
				n := newTenantNode(t, nil)
				named := strings.NewReplacer("SESSION", n.foreign.token, "ID", n.foreign.id)
				headers := []string{Bearer(n.key)}
				if c.headers != "" {
					headers = append(headers, strings.Split(named.Replace(c.headers), "\n")...)
				}
				session, value := n.ofGlobex()
				a := n.Do(method, named.Replace(c.path), named.Replace(c.body), headers...)
				if a.Status != c.status {
					t.Errorf("got %d %s, want %d", a.Status, a.Body, c.status)
				}
				if c.path != "/openapi.json/" && strings.Contains(a.Body, "globex") {
					t.Errorf("the answer reveals something of the other tenant: %s", a.Body)
				}
				sessionNow, valueNow := n.ofGlobex()
				if sessionNow.Version != session.Version || sessionNow.SecretHash != session.SecretHash || sessionNow.LastActiveAt != session.LastActiveAt {
					t.Errorf("the session of the other tenant became %+v", sessionNow)
				}
				if valueNow.Version != value.Version || valueNow.ExpiresAt != value.ExpiresAt {
					t.Errorf("the item of the other tenant became %+v", valueNow)
				}
			})
		}
	}
	for name := range left {
		t.Errorf("%s is not in docs/openapi.yaml", name)
	}
}

// Another tenant's key has created a session for u1, who may be somebody else there.
func TestToken_CannotReachConfinedUserWithSameID(t *testing.T) {
	n := newTenantNode(t, nil)
	created := n.Do("POST", "/api/sessions/create/", `{"user_id":"u1"}`, Bearer(n.key)).Want(201)
	confined := "/api/sessions/by-id/" + created.Text("session.id") + "/"
	for _, caller := range [][]string{{Token(n.foreign.token)}, {Bearer(n.Service), Beside(n.foreign.token)}} {
		n.Do("GET", confined, "", caller...).Want(404)
		n.Do("PATCH", confined, `{"label":"mine"}`, caller...).Want(404)
		n.Do("DELETE", confined, "", caller...).Want(404)
		n.Do("GET", "/api/sessions/by-id/"+n.own.id+"/", "", caller...).Want(200) // it's in acme too, but isn't confined
		list := n.Do("GET", "/api/sessions/", "", caller...).Want(200)
		if len(list.Get("sessions").([]any)) != 2 || strings.Contains(list.Body, "total") {
			t.Errorf("the list must have the two other sessions, and no total: %s", list.Body)
		}
		for _, path := range []string{"/api/sessions/events/", "/api/history/"} {
			if events := n.Do("GET", path, "", caller...).Want(200).Has("globex"); strings.Contains(events.Body, "acme") {
				t.Errorf("%s has events of another tenant: %s", path, events.Body)
			}
		}
	}
	n.Do("DELETE", confined, "", Token(n.own.token)).Want(204)
}

func TestToken_ReadsEventsOfAllTenantsWithoutLimitedKeys(t *testing.T) {
	n := NewNode(t, nil)
	token, _ := n.Login(`{"user_id":"u1"}`)
	n.Sessions.Say(session.Event{ID: session.EventID{Index: 1}, Type: session.EventCreated, Time: n.Sessions.Clock, UserID: "u1", TenantID: "acme", Version: 1})
	n.Do("GET", "/api/sessions/events/", "", Token(token)).Want(200).Has("acme")
	n.Do("GET", "/api/sessions/", "", Token(token)).Want(200).Has(`"total":1`)
}

// transcript sends each request of tenantCases twice, as a client that has lost the first response. Each names an item and a session
// of its own, which is "live", "ended", or "foreign". It returns the responses, without the values that are new each time.
func (n *tenantNode) transcript(key, tenant, state string) map[string][]string {
	varying := regexp.MustCompile(`[\w.-]{22,}|\d[\d:TZ.-]{3,}|"(index|next)":[^,}]*|` +
		`,\\?"(tenant_id|tenant_has_key|tenants|keyed_tenants|confined|items_hidden|total|searched_\w+)\\?":[^,}]*`) // these depend on the key's limit, as documented
	all := make(map[string][]string)
	for _, path := range tenantDocument().Paths.InMatchingOrder() {
		operations := tenantDocument().Paths.Value(path).Operations()
		for _, method := range slices.Sorted(maps.Keys(operations)) {
			name := operations[method].OperationID
			c := tenantCases[name]
			if !strings.HasPrefix(path, "/api/") || slices.Contains([]string{"getStats", "listAudit", "listPeople", "listTenants"}, name) {
				continue // limited keys can't use it
			}
			token, id := n.Login(`{"user_id":"` + name + `","tenant_id":"` + tenant + `"}`)
			if state != "live" {
				n.Do("DELETE", "/api/sessions/current/", "", Token(token)).Want(204)
			}
			if state == "foreign" {
				token, id = n.foreign.token, n.foreign.id
			}
			n.Do("PUT", "/api/items/acme/"+name+"/", "7", Bearer(n.Service), TTL(60), "Content-Type: text/plain").Want(201)
			named := strings.NewReplacer("SESSION", token, "ID", id, "u1", name, "=u&", "="+name+"&", "/globex/k/", "/acme/"+name+"/", "/globex/", "/acme/", "globex", tenant)
			headers := []string{Bearer(key), "Idempotency-Key: " + name, cmp.Or(named.Replace(c.headers), "X: none")}
			if name == "followCurrentSession" {
				method = "HEAD"
			}
			for range 2 {
				a := n.Do(method, named.Replace(c.path), named.Replace(c.body), headers...)
				a.Header.Del("Strict-Transport-Security")
				all[name] = append(all[name], fmt.Sprint(a.Status, slices.Sorted(maps.Keys(a.Header)), varying.ReplaceAllString(a.Body, "")))
			}
		}
	}
	return all
}

func TestServiceKeys_SameResponsesWithEveryLimitAndProtocol(t *testing.T) {
	first := make(map[bool]map[string][]string) // by whether the session is live
	for _, c := range []struct{ key, tenant, protocol, states string }{
		{"plain", "acme", "", "live ended"},
		{"plain", "acme", "h2", "live"},
		{"tenant", "acme", "http/1.1", "live ended foreign"},
		{"no-tenant", "", "h2", "live ended foreign"},
	} {
		for state := range strings.FieldsSeq(c.states) {
			t.Run(c.key+" "+c.protocol+" "+state, func(t *testing.T) {
				var change func(*api.Config)
				if c.protocol != "" {
					change = OverTLS(c.protocol)
				}
				n := newTenantNode(t, change)
				got := n.transcript(map[string]string{"plain": n.Service, "tenant": n.key, "no-tenant": addNoTenantKey(t, n.Node)}[c.key], c.tenant, state)
				if first[state == "live"] == nil {
					first[state == "live"] = got
				}
				Same(t, first[state == "live"], got)
			})
		}
	}
}

func TestTenantKey_SeesSavedLogoutWithoutLeader(t *testing.T) {
	n := newTenantNode(t, nil)
	token, _ := n.Login(`{"user_id":"u2","tenant_id":"acme","auth":{"issuer":"iss","subject":"u2","sid":"phone"}}`)
	n.Sessions.Mu.Lock()
	n.Sessions.Fail = session.ErrNoLeader
	n.Sessions.Mu.Unlock()
	if _, err := n.Sessions.RevokeLogin(t.Context(), session.RevokeLogin{Issuer: "iss", SID: "phone"}); err != session.ErrLogoutSaved {
		t.Fatal(err)
	}
	for _, key := range []string{n.Service, n.key} {
		n.Do("GET", "/api/sessions/current/", "", Bearer(key), Beside(token)).Want(401)
	}
}

func TestTenantKey_WorksWithinOwnTenant(t *testing.T) {
	n := newTenantNode(t, nil)
	key, own := Bearer(n.key), Beside(n.own.token)

	n.Do("POST", "/api/sessions/create/", `{"user_id":"u1"}`, key).Want(201).WantMember("session.tenant_id", "acme")
	n.Do("GET", "/api/sessions/current/", "", key, own).Want(200).WantMember("session.id", n.own.id)
	n.Do("GET", "/api/sessions/by-id/"+n.own.id+"/", "", key).Want(200)
	n.Do("PATCH", "/api/sessions/by-id/"+n.own.id+"/", `{"plan":"pro"}`, key).Want(200).WantMember("session.data.plan", "pro")
	for query, want := range map[string]int{"": 2, "?user_id=u1": 2, "?tenant_id=acme": 2, "?user_id=u2": 0} {
		a := n.Do("GET", "/api/sessions/"+query, "", key).Want(200)
		if got := a.Get("sessions").([]any); len(got) != want {
			t.Errorf("%q lists %d sessions, want %d", query, len(got), want)
		}
	}
	if a := n.Do("GET", "/api/sessions/", "", key, own).Want(200); len(a.Get("sessions").([]any)) != 2 {
		t.Errorf("the user's list has %s", a.Body)
	}
	n.Do("GET", "/api/sessions/?tenant_id=globex", "", key).WantCode(403, "forbidden")
	if a := n.Do("GET", "/api/events/", "", key).Want(200); len(a.Get("events").([]any)) != 1 {
		t.Errorf("the events are %s", a.Body)
	}
	if a := n.Do("POST", "/api/introspect/", `{"tokens":["`+n.own.token+`","`+n.foreign.token+`"]}`, key).Want(200); strings.Count(a.Body, `"active":true`) != 1 {
		t.Errorf("introspection answers %s", a.Body)
	}
	n.Do("GET", "/api/items/acme/k/", "", key).Want(200)

	n.Do("PATCH", "/api/sessions/?user_id=u1", `{"plan":"free"}`, key).Want(200).WantMember("updated", 2.0)
	n.Do("GET", "/api/sessions/current/", "", key, own).Want(200).WantMember("session.data.plan", "free")
	n.Do("POST", "/api/sessions/invalidate-all/", `{"keep_current":true}`, key, own).Want(200).WantMember("revoked", 1.0)
	n.Do("GET", "/api/sessions/current/", "", key, own).Want(200)
	n.Do("POST", "/api/sessions/invalidate-all/", "", key, own).Want(200).WantMember("revoked", 1.0)
	n.Do("GET", "/api/sessions/current/", "", key, own).WantCode(401, "session_invalid")
	n.Do("GET", "/api/sessions/current/", "", Bearer(n.Service), Beside(n.foreign.token)).Want(200)
}

func TestList_FindsPeopleOnlyInTheKeysTenant(t *testing.T) {
	n := newTenantNode(t, nil)
	_, own := n.Login(`{"user_id":"u2","tenant_id":"acme","email":"ada@example.com","name":"ada"}`)
	n.Login(`{"user_id":"u2","tenant_id":"globex","email":"ada@example.com","name":"ada"}`)
	n.Login(`{"user_id":"u3","email":"ada@example.com","name":"ada"}`)
	for _, query := range []string{"email=ada@example.com", "name=ada", "name=ada&user_id=u2"} {
		a := n.Do("GET", "/api/sessions/?"+query, "", Bearer(n.key)).Want(200)
		if len(a.Get("sessions").([]any)) != 1 || !strings.Contains(a.Body, own) {
			t.Errorf("%q finds %s", query, a.Body)
		}
		n.Do("GET", "/api/sessions/?tenant_id=globex&"+query, "", Bearer(n.key)).WantCode(403, "forbidden")
	}
}

func TestTenantKey_ImpersonatesOnlyInOwnTenant(t *testing.T) {
	n := newTenantNode(t, nil)
	act := func(body string) Response {
		return n.Do("POST", "/api/sessions/impersonate/", body, Bearer(n.key), Beside(n.own.token))
	}
	act(`{"user_id":"u2","reason":"r"}`).Want(201).WantMember("session.tenant_id", "acme")
	act(`{"user_id":"u2","reason":"r","tenant_id":"globex"}`).WantCode(403, "forbidden")
}

func TestTenantKey_LoginKeepsOtherTenantsSession(t *testing.T) {
	n := newTenantNode(t, nil)
	n.Do("POST", "/api/sessions/create/", `{"user_id":"u2"}`, Bearer(n.key), Beside(n.foreign.token)).Want(201)
	n.Do("GET", "/api/sessions/current/", "", Bearer(n.Service), Beside(n.foreign.token)).Want(200)
}
