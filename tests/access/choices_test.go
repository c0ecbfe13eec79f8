package access

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

var (
	users    = []string{"ada", "bob", "eve"}
	tenants  = []string{"", "acme", "globex"}
	keyRoles = []role{service, tenantService, noTenantService, operator, support, redisClient, backupJob}
	allRoles = append([]role{browser, loginJWT, signer, consoleSupport, consoleOperator}, keyRoles...)
)

func pick[T any](h *history, all []T) T { return all[h.chance.IntN(len(all))] }

func recent[T any](all []T, n int) []T { return all[max(0, len(all)-n):] }

func (h *history) oneIn(n int) bool { return h.chance.IntN(n) == 0 }

func operationNamed(id string, variant int) *operation {
	return filter(operations, func(op *operation) bool { return op.id == id })[variant]
}

// weighted has each operation as often as its weight says. The many routes for operators count less.
var weighted = func() (all []*operation) {
	for _, op := range operations {
		times := 3 * (1 + op.weight)
		if op.anyStatus {
			times = 1
		}
		all = append(all, slices.Repeat([]*operation{op}, times)...)
	}
	return all
}()

func (h *history) randomOperation() *operation { return pick(h, weighted) }

// operationFor returns an operation that is open to this kind of caller, if there is one.
func (h *history) operationFor(c caller) *operation {
	possible := filter(operations, func(op *operation) bool { return op.canSend(c.role(), c.token != nil) })
	if open := filter(possible, func(op *operation) bool { return op.opensTo(c.role(), c.token != nil) }); len(open) > 0 {
		return pick(h, open)
	}
	return pick(h, possible)
}

func (op *operation) opensTo(r role, withToken bool) bool {
	if withToken {
		return op.cookieOnly || op.withToken&r != 0
	}
	return op.alone&r != 0
}

// canSend reports whether a client can express this combination.
func (op *operation) canSend(r role, withToken bool) bool {
	if r&(consoleSupport|consoleOperator) != 0 { // the console's port has its own pages at all other paths
		return !withToken && (op.id == "consoleLogout" || strings.Contains(op.line, " /api/") || strings.Contains(op.line, " /cluster/"))
	}
	return !withToken || r != loginJWT || op.cookieOnly || op.withToken&loginJWT != 0 // elsewhere, nodes ignore the cookie beside a login JWT
}

// randomRequest mostly chooses a kind of caller to whom the operation is open, so that the finer rules decide.
func (h *history) randomRequest(op *operation) *request {
	for anyone := op.public || h.oneIn(5); ; {
		r, withToken := pick(h, append(allRoles, browser, browser, loginJWT, tenantService, tenantService, noTenantService)), h.oneIn(2)
		if op.toleratesToken && op.alone != 0 {
			withToken = h.oneIn(5)
		}
		if op.canSend(r, withToken) && (anyone || op.opensTo(r, withToken)) {
			return h.requestBy(h.randomCaller(r, withToken, h.oneIn(4)), op)
		}
	}
}

// choose returns a recent credential: a good one, unless anyOne is set. It calls "create" if there is no good one.
func choose[T any](h *history, anyOne bool, list func() []T, good func(T) verdict, create func()) T {
	for range 20 {
		candidates := filter(list(), func(one T) bool { return anyOne || good(one) == yes })
		if len(candidates) > 0 {
			return pick(h, recent(candidates, 16))
		}
		create()
	}
	h.fatalf("the nodes hand out no new credential")
	panic("unreachable")
}

func (h *history) randomCaller(r role, withToken, anyOne bool) (c caller) {
	switch r {
	case browser:
	case loginJWT:
		c.login = h.randomLogin(anyOne)
	case consoleSupport, consoleOperator:
		c.cookie = h.randomCookie(r, anyOne)
	default:
		c.key, c.forUser = h.randomKey(r, anyOne && h.oneIn(2)), h.oneIn(5)
	}
	if withToken {
		s := h.randomSession(anyOne, c)
		if c.token = s.tokens[len(s.tokens)-1]; anyOne {
			c.token = pick(h, s.tokens)
		}
	}
	if c.login != nil && !anyOne && h.oneIn(2) {
		user := pick(h, users)
		if withToken {
			user = cmp.Or(c.own().user, user)
		}
		c.login = h.newLogin(user)
	}
	return c
}

func (h *history) randomKey(r role, anyOne bool) *key {
	return choose(h, anyOne, func() []*key { return filter(h.model.keys, func(k *key) bool { return k.role == r }) },
		func(k *key) verdict { return k.good(0) },
		func() {
			create := &request{op: operationNamed("createKey", 0), caller: caller{key: h.observer}, fresh: newKey(h.name("key"), r, pick(h, tenants[1:]))}
			for _, k := range h.model.keys {
				if k.role == noTenantService { // one that may or may not be revoked would block all further ones
					create.sameApp = append(create.sameApp, k.name)
				}
			}
			h.send(create, h.connectedNode())
		})
}

func (h *history) randomCookie(r role, anyOne bool) *cookie {
	return choose(h, anyOne, func() []*cookie {
		return filter(h.model.cookies, func(c *cookie) bool { return caller{cookie: c}.role() == r })
	},
		func(c *cookie) verdict { return caller{cookie: c}.othersGood(0) },
		func() {
			k := h.randomKey(map[role]role{consoleSupport: support, consoleOperator: operator}[r], false)
			h.send(&request{op: operationNamed("consoleLogin", 0), caller: caller{key: k}}, h.connectedNode())
		})
}

func (h *history) randomLogin(anyOne bool) *login {
	return choose(h, anyOne, func() []*login { return h.model.logins }, func(l *login) verdict { return l.good(0) }, func() { h.newLogin(pick(h, users)) })
}

// newLogin lets a user log in at the provider. Times in JWTs are whole seconds, so it keeps a distance from earlier logouts.
func (h *history) newLogin(user string) *login {
	h.wait(time.Until(h.lastLogout.Add(2*clockSlack + replicationLag)))
	l := &login{user: user, tenant: pick(h, tenants), sid: h.name("sid"), at: time.Now().Add(-clockSlack).Truncate(time.Second)}
	if earlier := filter(h.model.logins, func(other *login) bool { return other.user == l.user }); len(earlier) > 0 && h.oneIn(4) {
		l.sid = pick(h, earlier).sid // some providers keep the sid when the user authenticates again
	}
	return h.issue(l)
}

// issue signs the JWT of a login.
func (h *history) issue(l *login) *login {
	claims := jwt.MapClaims{"sub": l.user, "sid": l.sid, "iat": l.at.Unix(), "auth_time": l.at.Unix(), "jti": h.name("jwt")}
	if l.level != "" {
		claims["acr"] = l.level
	}
	if l.tenant != "" {
		claims["org"] = l.tenant
	}
	l.text = h.world.signJWT(claims)
	h.model.logins = append(h.model.logins, l)
	return l
}

// randomSession prefers sessions that the caller reaches.
func (h *history) randomSession(anyOne bool, c caller) *session {
	list := func() []*session {
		if len(live(h.model.sessions)) < 8 {
			return nil
		}
		if near := filter(h.model.sessions, c.reaches); len(live(near)) > 0 && !h.oneIn(4) {
			return near
		}
		return h.model.sessions
	}
	return choose(h, anyOne, list, func(s *session) verdict { return s.good(0) }, func() {
		create := &request{
			op: operationNamed("createSession", 0), caller: caller{key: h.observer},
			user: pick(h, users), tenant: pick(h, tenants), app: "wiki", field: "plan", value: h.name("value"), login: h.randomLogin(true),
		}
		h.send(create, h.connectedNode())
	})
}

// requestBy chooses the arguments of a request.
func (h *history) requestBy(c caller, op *operation) *request {
	r := &request{
		op: op, caller: c, user: pick(h, append(users, "")), tenant: pick(h, append(tenants, "", "")), namespace: pick(h, []string{onlyTenantNamespace, "cache"}),
		field: pick(h, []string{"theme", "theme", "plan", protectedField}), value: h.name("value"), writable: pick(h, [][]string{nil, nil, {}, {"theme"}}),
		login: h.randomLogin(true), flag: h.oneIn(2), fresh: newKey(h.name("key"), pick(h, keyRoles), pick(h, tenants[1:])),
		victim: pick(h, filter(h.model.keys, func(k *key) bool { return k.role != signer })),
	}
	if c.login == nil || h.oneIn(8) {
		r.app = pick(h, []string{"", "wiki", "wiki", "blog"})
	}
	r.name = pick(h, []string{"kim", "kim", "lee"})
	r.target = h.randomSession(h.oneIn(5), caller{key: c.key, login: c.login, token: c.token})
	if own, limited := c.user(); limited && op.id != "impersonateUser" && !h.oneIn(4) {
		r.user = own
	} else if h.oneIn(2) {
		r.user = r.target.user
	}
	if (c.login != nil || c.role() == noTenantService) && !h.oneIn(4) {
		r.tenant = ""
	}
	if same := filter(h.model.logins, func(l *login) bool { return l.user == r.user }); len(same) > 0 && h.oneIn(2) {
		r.login = pick(h, recent(same, 3))
	}
	return r
}

func (s *session) String() string {
	return fmt.Sprintf("session %.8s…%s (user %q, tenant %q, sid %q, confined %t, impersonated %t)", s.id, s.id[max(0, len(s.id)-4):], s.user, s.tenant, s.sid, s.confined, s.staff != nil)
}

func (x *exchange) String() string {
	c, text := x.caller, x.node+" "+x.op.line+" "+x.op.body+" by"
	switch {
	case c.cookie != nil:
		text += " cookie of " + c.cookie.key.name
	case c.key != nil:
		text += fmt.Sprintf(" %s (%s %s)", c.key.name, keyKinds[c.key.role].name, c.key.tenant)
	case c.login != nil:
		text += " JWT of " + c.login.user + " " + c.login.sid
	}
	if c.token != nil {
		text += fmt.Sprintf(" token %d of %s", slices.Index(c.own().tokens, c.token), c.own())
	}
	if x.target != nil {
		text += fmt.Sprintf(" [user %q, tenant %q, name %q, %s=%s, writable %q, flag %t, for user %t, replay %t, login %s %s, victim %s, target %s]",
			x.user, x.tenant, x.name, x.field, x.value, x.writable, x.flag, c.forUser, x.replay, x.login.user, x.login.sid, x.victim.name, x.target)
	}
	return text
}
