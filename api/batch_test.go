package api

import (
	"encoding/json"
	"strings"
	"testing"
)

type callResult struct {
	Status  int
	Headers map[string]string
	Body    string
	Bytes   []byte `json:"body_base64"`
}

func batchOf(calls ...string) string { return `{"calls":[` + strings.Join(calls, ",") + `]}` }

func (n *node) batch(key string, calls ...string) []callResult {
	n.t.Helper()
	var got struct{ Results []callResult }
	if err := json.Unmarshal([]byte(n.do("POST", batchPath, batchOf(calls...), bearer(key)).want(200).body), &got); err != nil {
		n.t.Fatal(err)
	}
	return got.Results
}

func readOf(token string) string {
	return `{"method":"GET","path":"/api/sessions/current/","headers":{"holdfast-session":"` + token + `"}}`
}

const putBytes = `{"method":"PUT","path":"/api/items/carts/a%2Fb/","headers":{"Holdfast-TTL":"60"},"body_base64":"/wA="}`

func TestBatch_EachCallGetsItsOwnResult(t *testing.T) {
	n := newNode(t, nil)
	ada, adaID := n.login(`{"user_id":"ada"}`)
	bob, bobID := n.login(`{"user_id":"bob"}`)
	n.batch(n.service, putBytes)

	got := n.batch(n.service, readOf(ada), readOf("garbage"), readOf(bob), `{"method":"GET","path":"/api/items/carts/a%2Fb/"}`)
	for i, want := range []callResult{{Status: 200, Body: adaID}, {Status: 401, Body: "session_invalid"}, {Status: 200, Body: bobID}} {
		if got[i].Status != want.Status || !strings.Contains(got[i].Body, want.Body) {
			t.Errorf("call %d got %+v, want %+v", i, got[i], want)
		}
	}
	same(t, []byte{0xff, 0}, got[3].Bytes)
	same(t, n.do("GET", "/api/items/carts/a%2Fb/", "", bearer(n.service)).want(200).header.Get("ETag"), got[3].Headers["etag"])
}

func TestBatch_NeedsAServiceKey(t *testing.T) {
	n := newNode(t, nil)
	ada, _ := n.login(`{"user_id":"ada"}`)
	body := batchOf(readOf(ada))
	n.do("POST", batchPath, body).wantCode(401, "key_invalid")
	n.do("POST", batchPath, body, token(ada)).wantCode(403, "forbidden")
	n.do("POST", batchPath, body, bearer(n.service), beside(ada)).wantCode(403, "forbidden")
}

func TestBatch_KeepsTheLimitsOfATenantKey(t *testing.T) {
	n := newTenantNode(t)
	got := n.batch(n.key, readOf(n.own.token), readOf(n.foreign.token), `{"method":"GET","path":"/api/items/globex/k/"}`)
	same(t, []int{200, 401, 403}, []int{got[0].Status, got[1].Status, got[2].Status})
}

func TestBatch_IsNoTunnel(t *testing.T) {
	n := newNode(t, nil)
	for name, call := range map[string]string{
		"an operator's route": `{"method":"POST","path":"/cluster/sweep/"}`,
		"a login":             `{"method":"POST","path":"/api/sessions/create/"}`,
		"a whole namespace":   `{"method":"DELETE","path":"/api/items/carts/?owner=ada"}`,
		"another batch":       `{"method":"POST","path":"/api/batch/"}`,
		"dots":                `{"method":"POST","path":"/api/items/a/b/../../../../cluster/sweep/"}`,
		"a URL":               `{"method":"DELETE","path":"http://node.invalid/api/items/a/b/"}`,
		"another key":         `{"method":"DELETE","path":"/api/items/a/b/","headers":{"authorization":"Bearer x"}}`,
		"a cookie":            `{"method":"DELETE","path":"/api/items/a/b/","headers":{"Cookie":"a=b"}}`,
		"another address":     `{"method":"DELETE","path":"/api/items/a/b/","headers":{"X-Forwarded-For":"192.0.2.1"}}`,
		"a line break":        `{"method":"DELETE","path":"/api/items/a/b/","headers":{"If-Match":"a\nb"}}`,
		"two bodies":          `{"method":"PUT","path":"/api/items/a/b/","body":"a","body_base64":"/wA="}`,
		"a read":              `{"method":"GET","path":"/api/items/a/b/"}`,
		"no call":             `null`,
		"too many":            strings.Repeat(putBytes+",", maxBatchCalls-1) + putBytes,
	} {
		if a := n.do("POST", batchPath, batchOf(putBytes, call), bearer(n.service)); a.status != 400 {
			t.Errorf("%s: got %d %s", name, a.status, a.body)
		}
	}
	n.do("POST", batchPath, batchOf(), bearer(n.service)).wantCode(400, "invalid_request")
	n.do("GET", "/api/items/carts/a%2Fb/", "", bearer(n.service)).want(404)
}
