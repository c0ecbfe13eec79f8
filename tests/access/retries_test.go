package access

import (
	"encoding/json"
	"net/http"
	"slices"
	"testing"
	"time"
)

// repeatable has the writes whose second effect would show.
var repeatable = filter(operations, func(op *operation) bool {
	return slices.Contains([]string{
		"createSession", "impersonateUser", "patchCurrentSession", "patchSessionByID", "patchUserSessions", "invalidateAllSessions", "incrementItem",
	}, op.id)
})

// sendTwice sends a write with an Idempotency-Key, and repeats it before the nodes can forget the key. It reports whether the
// first attempt succeeded.
func (h *history) sendTwice(r *request) bool {
	time.Sleep(time.Millisecond) // fake time: makes this key the newest, and nodes forget the oldest first
	first := &exchange{request: r, node: h.connectedNode(), idempotencyKey: r.value}
	if h.run(first); first.outcome() != admitted {
		return false
	}
	if first.effect.creates != nil {
		h.repeatLogin(first)
	} else {
		h.repeatWrite(first)
	}
	return true
}

// repeat sends a request again. The model expects no effect, so checkSessions reports any.
func (h *history) repeat(first *exchange, c caller) *exchange {
	r := *first.request
	r.caller = c
	x := &exchange{request: &r, node: h.connectedNode(), idempotencyKey: first.idempotencyKey, replay: true, remembered: true}
	h.run(x)
	return x
}

// repeatWrite first makes changes that a second effect would undo.
func (h *history) repeatWrite(first *exchange) {
	for _, s := range live(first.effect.writes) {
		h.run(&exchange{node: h.connectedNode(), request: &request{
			op: operationNamed("patchSessionByID", 0), caller: caller{key: h.observer}, field: first.field, value: h.name("value"),
			target: s, login: first.login, victim: first.victim,
		}})
		s.values = filter(s.values, func(value string) bool { return value != first.value })
	}
	if ended := first.effect.ends; len(ended) > 0 && ended[0].user != "" {
		h.create(creator{h.observer, ended[0].tenant}, ended[0].user, nil)
	}
	if again := h.repeat(first, first.caller); first.op.id == "incrementItem" && again.outcome() == admitted && again.body != first.body {
		h.fatalf("%s has counted twice", again)
	}
}

// repeatLogin repeats a login or an impersonation. The provider may have issued another JWT in between.
func (h *history) repeatLogin(first *exchange) {
	c, s := first.caller, first.effect.creates
	if c.login != nil {
		for _, change := range []func(*login){
			func(l *login) { l.tenant = tenants[(slices.Index(tenants, l.tenant)+1)%len(tenants)] },
			func(l *login) { l.sid = h.name("sid") },
			func(l *login) { l.level += "mfa" },
		} {
			other := *first.caller.login
			change(&other)
			other.doubtful = true // an earlier logout of the other tenant may cover it
			c.login = h.issue(&other)
			x := h.repeat(first, c)
			failsEarlier := other.tenant != s.tenant && (x.status == http.StatusUnauthorized || x.status == http.StatusForbidden && first.tenant != "")
			if x.status != http.StatusConflict && !failsEarlier {
				h.fatalf("%s is another login, but doesn't get 409", x)
			}
		}
		renewed := *first.caller.login
		c.login = h.issue(&renewed)
	}
	again := h.repeat(first, c)
	if s.good(0) != yes {
		return
	}
	var got reply
	_ = json.Unmarshal([]byte(again.body), &got)
	if got.Session.ID != s.id {
		h.fatalf("%s doesn't return %s", again, s)
	}
	h.wait(replicationLag) // until then, a node may accept a token that the repetition has replaced
	for _, t := range []*token{s.tokens[0], {text: got.Token, session: s}} {
		h.send(&request{op: operationNamed("getCurrentSession", 0), caller: caller{token: t}}, h.connectedNode())
	}
}

func TestAccess_EveryCallerRepeatsEveryWrite(t *testing.T) {
	inCluster(t, 0, func(h *history) {
		for _, op := range repeatable {
			for _, r := range allRoles {
				for _, withToken := range []bool{false, true} {
					for tries := 0; tries < 8 && op.canSend(r, withToken) && op.opensTo(r, withToken); tries++ {
						if h.sendTwice(h.requestBy(h.randomCaller(r, withToken, false), op)) {
							break
						}
					}
				}
			}
		}
	})
}
