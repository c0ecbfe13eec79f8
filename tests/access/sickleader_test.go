package access

import (
	"bufio"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func (w *world) call(node string, k *key, line, body string) (status int, response string) {
	method, path, _ := strings.Cut(line, " ")
	r := must.Get(http.NewRequest(method, "http://"+node+path, strings.NewReader(body)))(w.t)
	r.Header = http.Header{"Authorization": {"Bearer " + k.text}, "Content-Type": {"application/json"}}
	conn := must.Get(w.dial(node, "http-addr"))(w.t)
	defer conn.Close()
	must.Do(w.t, r.Write(conn))
	got := must.Get(http.ReadResponse(bufio.NewReader(conn), r))(w.t)
	return got.StatusCode, string(must.Get(io.ReadAll(got.Body))(w.t))
}

// The follower that gets the requests is stale, and has missed a revocation. The leader can't commit an audit entry.
func TestTransfer_SickLeaderChecksTheKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		defer w.close()
		good, stolen := newKey("good", operator, ""), newKey("stolen", operator, "")
		good.inFile, stolen.inFile = true, true
		w.writeKeys([]*key{good, stolen})
		for _, id := range nodeIDs {
			w.start(id)
		}
		expect := func(want int, node string, k *key, line, body string) string {
			t.Helper()
			status, response := w.call(node, k, line, body)
			if status != want {
				t.Fatalf("%s with the key %s on %s: %d %s, want %d", line, k.name, node, status, response, want)
			}
			return response
		}
		const transfer = "POST /cluster/transfer-leadership/"
		large := `{"user_id":"ada","data":{"a":"` + strings.Repeat("x", 30_000) + `"}}`
		time.Sleep(5 * time.Second)
		expect(200, "n1", good, transfer, `{"to":"n1"}`)
		expect(201, "n1", good, "POST /cluster/keys/?same_app_as=anchor", keyJSON(newKey("stored", service, ""))) // now stale nodes distrust all keys
		time.Sleep(time.Second)

		w.net.Limit("n1", "n3", 1000)
		expect(201, "n1", good, "POST /api/sessions/create/", large)
		expect(200, "n1", good, "DELETE /cluster/keys/"+keyHash(stolen)+"/?force=true", "")
		expect(401, "n1", stolen, "GET /cluster/status/", "")
		for _, path := range [][2]string{{"n1", "n2"}, {"n2", "n3"}, {"n3", "n2"}} { // no voter has better links
			w.net.Limit(path[0], path[1], 1000)
		}
		expect(503, "n1", good, "POST /api/sessions/create/", large)
		expect(200, "n3", stolen, "GET /cluster/status/", "")

		expect(401, "n3", stolen, transfer, "{}")
		expect(503, "n2", good, "POST /cluster/nodes/n1/drain/", "")
		expect(200, "n1", good, "GET /leaderz/", "")
		if response := expect(200, "n1", good, transfer, `{"to":"n1"}`); !strings.Contains(response, `"audit_pending":true`) {
			t.Errorf("no leader can have written the audit entry, but the response is %s", response)
		}
		expect(200, "n3", good, transfer, "{}")
		expect(429, "n1", good, "GET /leaderz/", "")

		w.net.HealAll()
		time.Sleep(time.Minute)
		entries := strings.Split(expect(200, "n2", good, "GET /api/audit/?action=leadership.transfer", ""), `"id"`)
		if !slices.ContainsFunc(entries, func(e string) bool { return strings.Contains(e, `"key":"good"`) && strings.Contains(e, `"node":"n3"`) }) {
			t.Errorf("the audit trail lacks the transfer: %s", entries)
		}
	})
}

func TestTransfer_AuditEntryOutlivesTheRespondingNode(t *testing.T) {
	for name, through := range map[string]string{"the sick leader": "n1", "a follower": "n3"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				defer w.close()
				k := newKey("night-shift", operator, "")
				k.inFile = true
				w.writeKeys([]*key{k})
				for _, id := range nodeIDs {
					w.start(id)
				}
				time.Sleep(5 * time.Second)
				w.call("n2", k, "POST /cluster/transfer-leadership/", `{"to":"n1"}`)
				time.Sleep(time.Second)
				var responded atomic.Bool
				var illness sync.WaitGroup
				defer illness.Wait()
				illness.Go(func() { // the leader's links are narrow until its term ends
					for status := 200; status == 200; status, _ = w.call("n1", k, "GET /leaderz/", "") {
						time.Sleep(50 * time.Millisecond)
					}
					if !responded.Load() {
						w.net.Reject("n1", "n2") // drops the queued bytes
						w.net.Reject("n1", "n3")
						w.net.HealAll()
					}
				})
				for _, other := range []string{"n2", "n3"} {
					w.net.Limit("n1", other, 5000)
					w.net.Delay(other, "n1", 10*time.Millisecond)
				}
				w.net.Delay("n2", "n3", 20*time.Millisecond) // so that an election takes time
				w.net.Delay("n3", "n2", 20*time.Millisecond)
				illness.Go(func() {
					w.call("n1", k, "POST /api/sessions/create/", `{"user_id":"ada","data":{"a":"`+strings.Repeat("x", 30_000)+`"}}`)
				})
				time.Sleep(100 * time.Millisecond)

				status, response := w.call(through, k, "POST /cluster/transfer-leadership/", "{}")
				responded.Store(true)
				if status != 200 || strings.Contains(response, "audit_pending") {
					t.Fatalf("%d %s", status, response)
				}
				for _, other := range nodeIDs {
					w.net.Cut(through, other)
				}
				time.Sleep(10 * time.Second)
				_, trail := w.call("n2", k, "GET /api/audit/?action=leadership.transfer", "")
				if entries := strings.Split(trail, `"id"`); !slices.ContainsFunc(entries, func(e string) bool {
					return strings.Contains(e, `"key":"night-shift","role":"operator"`) && strings.Contains(e, `"node":"`+through+`"`)
				}) {
					t.Errorf("the audit trail lacks the transfer: %s", trail)
				}
			})
		})
	}
}
