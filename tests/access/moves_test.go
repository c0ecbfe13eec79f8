package access

import (
	"net/http"
	"path"
	"testing"
)

// Every caller changes the key of a login that another has made, for the same user and for another, and before and after a logout.
func TestAccess_KeyChangeNeverUndoesALogout(t *testing.T) {
	inCluster(t, 0, func(h *history) {
		for _, mover := range allRoles {
			for i := 0; i < 8 && changeKey.canSend(mover, false); i++ {
				first := h.requestBy(h.randomCaller(pick(h, []role{service, tenantService, noTenantService}), false, false), operationNamed("putItem", 0))
				first.namespace, first.login = onlyTenantNamespace, &login{user: h.name("user"), sid: h.name("sid")}
				created := &exchange{request: first, node: h.connectedNode()}
				h.run(created)
				s, oldItem := created.effect.creates, created.effect.creates.item

				r := h.requestBy(h.randomCaller(mover, false, false), changeKey)
				r.target, r.replaces, r.login = s, path.Base(oldItem), first.login
				if i%2 == 0 {
					r.namespace = onlyTenantNamespace
				}
				if i%4 == 2 {
					r.login = &login{user: h.name("user"), sid: h.name("sid")}
				}
				if i >= 4 {
					h.revoke(caller{token: s.tokens[0]})
				}
				moved := &exchange{request: r, node: h.connectedNode()}
				if h.run(moved); moved.outcome() == admitted && h.observe("GET "+oldItem+"?consistency=strong").status != http.StatusNotFound {
					h.fatalf("%s has left the old key", moved)
				}
			}
		}
		if h.admitted[changeKey] < 4 {
			h.fatalf("only %d key changes have succeeded", h.admitted[changeKey])
		}
	})
}
