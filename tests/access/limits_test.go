package access

import (
	"fmt"
	"testing"
)

// creator is a key with the tenant that its requests name.
type creator struct {
	key    *key
	tenant string
}

// creators returns every way in which a key can create confined and unconfined sessions.
func (h *history) creators() []creator {
	all := []creator{{h.randomKey(noTenantService, false), ""}}
	for _, k := range filter(h.model.keys, func(k *key) bool { return k.role == tenantService }) {
		all = append(all, creator{k, k.tenant})
	}
	return append(all, creator{h.observer, ""}, creator{h.observer, "acme"})
}

// create sends a login or, with a member of the staff, an impersonation. It returns the new session, or nil.
func (h *history) create(by creator, user string, staff *session) *session {
	r := &request{op: operationNamed("createSession", 0), caller: caller{key: by.key}, user: user, tenant: by.tenant, app: "wiki", field: "plan", value: h.name("value"), login: &login{user: "nobody"}}
	if staff != nil {
		r.op, r.caller.token = operationNamed("impersonateUser", 0), staff.tokens[0]
	}
	x := &exchange{request: r, node: h.connectedNode()}
	if h.run(x); x.outcome() != admitted {
		return nil
	}
	return x.effect.creates
}

// inPairs calls a test for each pair of creators, with a new user, who is logged out afterward.
func (h *history) inPairs(test func(first, second creator, user string)) {
	for _, first := range h.creators() {
		for _, second := range h.creators() {
			user := h.name("user")
			test(first, second, user)
			h.send(&request{op: operationNamed("invalidateAllSessions", 1), caller: caller{key: h.observer}, user: user, value: h.name("value")}, h.connectedNode())
		}
	}
}

// Random histories seldom reach a limit in two tenants at once. The model judges each of these requests.
func TestAccess_SessionLimitPerTenant(t *testing.T) {
	for _, seed := range []uint64{0, 3} {
		t.Run(fmt.Sprint("rejects=", seed == 3), func(t *testing.T) {
			inCluster(t, seed, func(h *history) {
				h.inPairs(func(first, second creator, user string) {
					for range sessionsPerUser + 1 {
						h.create(first, user, nil)
					}
					h.create(second, user, nil)
					h.create(first, user, nil)
				})
			})
		})
	}
}

func TestAccess_ImpersonationSlotsPerTenant(t *testing.T) {
	inCluster(t, 0, func(h *history) {
		h.inPairs(func(first, second creator, user string) {
			staff := h.create(first, h.name("staff"), nil)
			for range impersonations {
				h.create(first, user, staff)
			}
			h.create(first, h.name("user"), staff)
			h.create(second, user, h.create(second, h.name("staff"), nil))
		})
	})
}
