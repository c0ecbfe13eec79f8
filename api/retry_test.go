package api

import (
	"net/netip"
	"testing"

	"github.com/holdfastdb/holdfast/api/webhooks"
	"github.com/holdfastdb/holdfast/session"
)

func TestRetry_OperatorsGetTheFirstResponse(t *testing.T) {
	store := newMemory(t)
	n := newNode(t, func(c *Config) {
		c.Webhooks = webhooks.Open(webhooks.Config{
			Events: store, Documents: store, Leading: func() bool { return false }, Cluster: func() uint64 { return 1 },
			SealKeys: func() [][]byte { return [][]byte{make([]byte, session.SealKeyLen)} },
			Level:    func() uint16 { return 1 }, NamedAfter: func() uint64 { return 0 },
			Allow: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")},
		})
		t.Cleanup(func() { _ = c.Webhooks.Close() })
	})
	with := []string{bearer(n.operator), "Idempotency-Key: 7c9e"}
	twice := func(method, path, body string, status int) answer {
		t.Helper()
		first := n.do(method, path, body, with...).want(status)
		later, _ := n.login(`{"user_id":"ada"}`)
		again := n.do(method, path, body, with...).want(status)
		n.do("GET", "/api/sessions/current/", "", token(later)).want(200)
		n.do("DELETE", "/api/sessions/current/", "", token(later)).want(204)
		same(t, string(first.body), string(again.body))
		return first
	}
	path := "/cluster/webhooks/" + twice("POST", "/cluster/webhooks/", `{"url":"http://127.0.0.1:1/"}`, 201).text("id") + "/"
	n.do("POST", "/cluster/webhooks/", `{"url":"http://127.0.0.1:2/"}`, with...).wantCode(409, "idempotency_conflict")
	twice("POST", path+"rotate-secret/", "", 200)
	twice("DELETE", path, "", 204)
	n.login(`{"user_id":"ada"}`)
	twice("POST", "/cluster/users/erase/", `{"user_id":"ada"}`, 200).wantMember("sessions", 1.0)
	n.login(`{"user_id":"ada"}`)
	twice("POST", "/cluster/sessions/revoke-all/", "", 200).wantMember("revoked", 1.0)
}

func TestRetry_PreviewsAreNotRemembered(t *testing.T) {
	n := newNode(t, nil)
	for _, want := range []float64{1, 2} {
		n.login(`{"user_id":"ada"}`)
		n.do("POST", "/cluster/users/erase/?dry_run", `{"user_id":"ada"}`, bearer(n.operator), "Idempotency-Key: 7c9e").want(200).wantMember("sessions", want)
	}
}
