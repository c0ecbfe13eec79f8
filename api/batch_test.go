package api_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	. "github.com/holdfastdb/holdfast/api/internal/apitest"
)

type callResult struct {
	Status  int
	Headers map[string]string
	Body    string
	Bytes   []byte `json:"body_base64"`
}

func batchOf(calls ...string) string { return `{"calls":[` + strings.Join(calls, ",") + `]}` }

func batch(n *Node, key string, calls ...string) []callResult {
	n.T.Helper()
	return batchWith(n, []string{Bearer(key)}, calls...)
}

func batchWith(n *Node, headers []string, calls ...string) []callResult {
	n.T.Helper()
	var got struct{ Results []callResult }
	if err := json.Unmarshal([]byte(n.Do("POST", "/api/batch/", batchOf(calls...), headers...).Want(200).Body), &got); err != nil {
		n.T.Fatal(err)
	}
	return got.Results
}

func readOf(token string) string {
	return `{"method":"GET","path":"/api/sessions/current/","headers":{"holdfast-session":"` + token + `"}}`
}

const putBytes = `{"method":"PUT","path":"/api/items/carts/a%2Fb/","headers":{"Holdfast-TTL":"60"},"body_base64":"/wA="}`

func TestBatch_EachCallGetsItsOwnResult(t *testing.T) {
	n := NewNode(t, nil)
	ada, adaID := n.Login(`{"user_id":"ada"}`)
	bob, bobID := n.Login(`{"user_id":"bob"}`)
	batch(n, n.Service, putBytes)

	got := batch(n, n.Service, readOf(ada), readOf("garbage"), readOf(bob), `{"method":"GET","path":"/api/items/carts/a%2Fb/"}`)
	for i, want := range []callResult{{Status: 200, Body: adaID}, {Status: 401, Body: "session_invalid"}, {Status: 200, Body: bobID}} {
		if got[i].Status != want.Status || !strings.Contains(got[i].Body, want.Body) {
			t.Errorf("call %d got %+v, want %+v", i, got[i], want)
		}
	}
	Same(t, []byte{0xff, 0}, got[3].Bytes)
	Same(t, n.Do("GET", "/api/items/carts/a%2Fb/", "", Bearer(n.Service)).Want(200).Header.Get("ETag"), got[3].Headers["etag"])
}

// cutOff makes every read wait that needs the leader.
func cutOff(n *Node) {
	n.Sessions.Mu.Lock()
	defer n.Sessions.Mu.Unlock()
	n.Sessions.Lag = time.Hour
}

func statuses(results []callResult) (all []int) {
	for _, result := range results {
		all = append(all, result.Status)
	}
	return all
}

func TestBatch_ReadsThatWouldWaitAreRetriedAlone(t *testing.T) {
	n := NewNode(t, nil)
	noWait := []string{Bearer(n.Service), "Holdfast-Wait: no"}
	ada, _ := n.Login(`{"user_id":"ada"}`)
	gone, _ := n.Login(`{"user_id":"cy"}`)
	n.Do("DELETE", "/api/sessions/current/", "", Token(gone))
	Same(t, []int{201}, statuses(batchWith(n, noWait, putBytes)))

	cutOff(n)
	got := batchWith(n, noWait, readOf(ada), readOf(gone), readOf("garbage"),
		`{"method":"GET","path":"/api/items/carts/a%2Fb/"}`, `{"method":"GET","path":"/api/items/carts/missing/"}`)
	Same(t, []int{200, 425, 401, 200, 425}, statuses(got))
}

func TestBatch_AVisitorsReadIsActivityAndNeverWaits(t *testing.T) {
	n := NewNode(t, nil)
	key := Bearer(n.Service)
	for touch, want := range map[string]any{"": nil, `"Holdfast-Touch":"no",`: nil, `"Holdfast-Touch":"yes",`: "phone"} {
		path := fmt.Sprintf("/api/items/sess/%d/", len(touch))
		put := n.Do("PUT", path, "v", key, TTL(600), "Holdfast-Owner: ada", "Holdfast-Login: user=ada").Want(201)
		read := `{"method":"GET","path":"` + path + `","headers":{` + touch + `"Holdfast-Client-User-Agent":"phone"}}`
		Same(t, []int{200}, statuses(batchWith(n, []string{key, "Holdfast-Wait: no"}, read)))
		Same(t, nil, n.Sessions.FlushTouches(t.Context()))
		n.Do("GET", "/api/sessions/by-id/"+put.Header.Get("Holdfast-Session-Id")+"/", "", key).
			WantMember("session.device.user_agent", want)
	}
	n.Do("GET", "/api/items/sess/0/", "", key, "Holdfast-Touch: maybe").WantCode(400, "invalid_request")
	cutOff(n)
	n.Do("GET", "/api/items/sess/0/", "", key, "Holdfast-Touch: yes", "Holdfast-Client-IP: 192.0.2.1").Want(200)
}

func TestBatch_LargeItemsAreLimited(t *testing.T) {
	n := NewNode(t, nil)
	n.Do("PUT", "/api/items/carts/large/", strings.Repeat("x", 512<<10), Bearer(n.Service), TTL(60)).Want(201)
	n.Do("PUT", "/api/items/carts/small/", strings.Repeat("x", 64<<10), Bearer(n.Service), TTL(60)).Want(201)
	calls := append(slices.Repeat([]string{`{"method":"GET","path":"/api/items/carts/large/"}`}, 6),
		slices.Repeat([]string{`{"method":"GET","path":"/api/items/carts/small/"}`}, 58)...)
	for header, status := range map[string]int{"Holdfast-Wait: no": 425, "Accept: */*": 503} {
		got := statuses(batchWith(n, []string{Bearer(n.Service), header}, calls...))
		slices.Sort(got[:6])
		Same(t, append([]int{200, 200, 200, 200, status, status}, slices.Repeat([]int{200}, 58)...), got)
	}
}

func TestBatch_ItsConsistencyAppliesToItsCalls(t *testing.T) {
	n := NewNode(t, nil)
	index := batch(n, n.Service, putBytes)[0].Headers["holdfast-index"]
	foreign := "ffffffffffffffff.1" // only the leader can tell that it's from another cluster
	cutOff(n)
	for name, c := range map[string]struct {
		outer, inner string
		want         int // 425 if the read asks the leader
	}{
		"local":                   {"Holdfast-Consistency: local", ``, 200},
		"strong":                  {"Holdfast-Consistency: strong", ``, 425},
		"a weaker call":           {"Holdfast-Consistency: strong", `"Holdfast-Consistency":"local"`, 425},
		"a stronger call":         {"Holdfast-Consistency: local", `"Holdfast-Consistency":"strong"`, 425},
		"a known index":           {"Holdfast-Index: " + index, ``, 200},
		"an unknown index":        {"Holdfast-Index: " + foreign, ``, 425},
		"a call with another one": {"Holdfast-Index: " + foreign, `"Holdfast-Index":"` + index + `"`, 425},
	} {
		call := `{"method":"GET","path":"/api/items/carts/a%2Fb/","headers":{` + c.inner + `}}`
		if got := batchWith(n, []string{Bearer(n.Service), "Holdfast-Wait: no", c.outer}, call)[0]; got.Status != c.want {
			t.Errorf("%s: got %+v, want %d", name, got, c.want)
		}
	}
}

func TestBatch_NoCallWidensItsAuthority(t *testing.T) {
	n := NewNode(t, nil)
	ada, _ := n.Login(`{"user_id":"ada"}`)
	patch := func(more string) string {
		return `{"method":"PATCH","path":"/api/sessions/current/","body":"{\"plan\":\"pro\"}",` +
			`"headers":{"Content-Type":"application/json","Holdfast-Session":"` + ada + `"` + more + `}}`
	}
	limited := []string{Bearer(n.Service), "Holdfast-Authority: session"}
	Same(t, []int{403, 403, 403}, statuses(batchWith(n, limited, patch(``), patch(`,"Holdfast-Authority":""`), patch(`,"Holdfast-Authority":"service"`))))
	Same(t, []int{200, 403}, statuses(batch(n, n.Service, patch(``), patch(`,"Holdfast-Authority":"session"`))))
}

func TestBatch_NeedsAServiceKey(t *testing.T) {
	n := NewNode(t, nil)
	ada, _ := n.Login(`{"user_id":"ada"}`)
	body := batchOf(readOf(ada))
	n.Do("POST", "/api/batch/", body).WantCode(401, "key_invalid")
	n.Do("POST", "/api/batch/", body, Token(ada)).WantCode(403, "forbidden")
	n.Do("POST", "/api/batch/", body, Bearer(n.Service), Beside(ada)).WantCode(403, "forbidden")
}

func TestBatch_KeepsTheLimitsOfATenantKey(t *testing.T) {
	n := newTenantNode(t, nil)
	got := batch(n.Node, n.key, readOf(n.own.token), readOf(n.foreign.token), `{"method":"GET","path":"/api/items/globex/k/"}`)
	Same(t, []int{200, 401, 403}, []int{got[0].Status, got[1].Status, got[2].Status})
}

func TestBatch_RejectsUnsupportedCalls(t *testing.T) {
	n := NewNode(t, nil)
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
		"too many":            strings.Repeat(putBytes+",", 63) + putBytes,
	} {
		if a := n.Do("POST", "/api/batch/", batchOf(putBytes, call), Bearer(n.Service)); a.Status != 400 {
			t.Errorf("%s: got %d %s", name, a.Status, a.Body)
		}
	}
	n.Do("POST", "/api/batch/", batchOf(), Bearer(n.Service)).WantCode(400, "invalid_request")
	n.Do("GET", "/api/items/carts/a%2Fb/", "", Bearer(n.Service)).Want(404)
}
