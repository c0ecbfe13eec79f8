package load

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestRun_CountsEveryRequestOnce(t *testing.T) {
	for _, profile := range Profiles() {
		t.Run(string(profile), func(t *testing.T) {
			nodes := []*fakeNode{newFakeNode(t, nil), newFakeNode(t, nil), newFakeNode(t, nil)}
			options := Options{
				Addrs: []string{nodes[0].addr(), nodes[1].addr(), nodes[2].addr()}, Profile: profile, Clients: 9, Count: 2000,
				Key: "hfk_test", Seed: 7,
			}
			if profile != Create {
				options.Tokens = testTokens(t, 50)
			}
			result := mustRun(t, options)
			if result.Operations != 2000 || result.Errors != 0 || result.Abandoned != 0 || result.Reconnects != 0 {
				t.Fatalf("result %+v", result)
			}
			total, timeline := 0, uint64(0)
			for _, n := range nodes {
				if n.count() == 0 {
					t.Error("a node got no request")
				}
				total += n.count()
			}
			for _, s := range result.Timeline {
				timeline += s.Operations
			}
			if total != 2000 || timeline != 2000 {
				t.Errorf("the nodes saw %d requests, the timeline has %d", total, timeline)
			}
			if (result.Reads != nil) != (profile != Create && profile != Patch && profile != Write) || (result.Writes != nil) != (profile != Get) {
				t.Errorf("classes: reads %v, writes %v", result.Reads, result.Writes)
			}
			l := result.Latency
			if l.P50 <= 0 || l.P50 > l.P99 || l.P99 > l.P999 || l.P999 > l.Max || result.OperationsPerSecond <= 0 {
				t.Errorf("latency %+v", l)
			}
		})
	}
}

func TestMixed_PatchesOneInTwenty(t *testing.T) {
	node := newFakeNode(t, nil)
	result := mustRun(t, Options{Addrs: []string{node.addr()}, Profile: Mixed, Clients: 8, Count: 4000, Tokens: testTokens(t, 9)})
	if n := node.byMethod[http.MethodPatch]; uint64(n) != result.Writes.Operations || n < 120 || n > 280 {
		t.Errorf("%d of 4000 requests were patches, %d counted", n, result.Writes.Operations)
	}
}

func TestPatch_SendsDistinctValues(t *testing.T) {
	node := newFakeNode(t, nil)
	mustRun(t, Options{Addrs: []string{node.addr()}, Profile: Patch, Clients: 4, Count: 500, Tokens: testTokens(t, 1)})
	slices.Sort(node.bodies)
	if n := len(slices.Compact(node.bodies)); n != 500 {
		t.Errorf("500 patches had %d different bodies", n)
	}
}

func TestRun_DoesNotCountWarmUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, dial := newNodeInMemory(t, nil)
		result := mustRun(t, Options{
			Addrs: []string{node.addr()}, dial: dial, Profile: Get, Clients: 2, Count: 300, WarmUp: 50 * time.Millisecond, Tokens: testTokens(t, 1),
		})
		if result.Operations != 300 || node.count() <= 300 {
			t.Errorf("counted %d of %d requests", result.Operations, node.count())
		}
	})
}

// The times are simulated, so the latencies are exact.
func TestRun_MeasuresLatencyFromDueTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var sent []time.Time
		result := mustRun(t, Options{
			Profile: Patch, Clients: 1, Count: 1000, RatePerSecond: 100,
			Send: func(_ context.Context, client int, kind string) error {
				if client != 0 || kind != "patch" {
					t.Errorf("client %d sends a %s", client, kind)
				}
				sent = append(sent, time.Now())
				if len(sent) == 500 {
					time.Sleep(time.Second)
				}
				return nil
			},
		})
		took := sent[len(sent)-1].Sub(sent[0])
		if took < 9*time.Second || took > 11*time.Second {
			t.Errorf("1000 requests at 100 a second took %v", took)
		}
		// About 100 requests were due in the second in which the client was busy.
		late := 0
		for i, at := range sent[1:] {
			if at.Equal(sent[i]) || i == 499 {
				late++
			}
		}
		if late < 80 || late > 120 || result.Latency.Max != 1e6 || result.Latency.P50 != 0 || result.Latency.P99 < 850_000 {
			t.Errorf("%d late requests, latency %+v", late, result.Latency)
		}
		slowest := 0.
		for _, second := range result.Timeline {
			slowest = max(slowest, second.SlowestMS)
		}
		if slowest != 1000 {
			t.Errorf("the slowest request of all seconds took %v ms", slowest)
		}
	})
}

func TestPreload_ReachesCountDespiteFailures(t *testing.T) {
	node := newFakeNode(t, func(w http.ResponseWriter, _ *http.Request, number int) bool {
		if number%5 == 4 {
			problem(w, 503, "no_leader")
			return true
		}
		return false
	})
	tokens, _, err := Preload(t.Context(), Options{
		Addrs: []string{node.addr()}, Clients: 16, Key: "hfk_test", DataBytes: 200, IdleTimeout: time.Hour,
		ExpireAt: time.Now().Add(time.Hour),
	}, 500)
	if err != nil || tokens.Len() != 500 || len(node.tokens) != 500 {
		t.Fatalf("error %v, %d tokens of %d", err, tokens.Len(), len(node.tokens))
	}
	for i := range tokens.Len() {
		if !node.tokens[tokens.At(i)] {
			t.Fatalf("token %d was never given out", i)
		}
	}
	var body struct {
		Data     map[string]any `json:"data"`
		Idle     string         `json:"idle_timeout"`
		Absolute string         `json:"absolute_timeout"`
	}
	must.Do(t, json.Unmarshal([]byte(node.bodies[0]), &body))
	left, err := time.ParseDuration(body.Absolute)
	if err != nil || left > time.Hour || left < 50*time.Minute || body.Idle != "3600000ms" {
		t.Errorf("absolute %q, idle %q", body.Absolute, body.Idle)
	}
	if raw, _ := json.Marshal(body.Data); len(raw) != 200 {
		t.Errorf("the data has %d bytes", len(raw))
	}
}

func TestPreload_ExplainsFailure(t *testing.T) {
	node := newFakeNode(t, func(w http.ResponseWriter, _ *http.Request, _ int) bool { problem(w, 507, "disk_low"); return true })
	_, _, err := Preload(t.Context(), Options{Addrs: []string{node.addr()}, Key: "hfk_test"}, 10)
	if err == nil || !strings.Contains(err.Error(), "disk_low") {
		t.Errorf("error %v", err)
	}
}

func TestOptions_ReportsAllErrorsAtOnce(t *testing.T) {
	_, err := Run(t.Context(), Options{Addrs: []string{"nowhere"}, Profile: "dance", Clients: -1, Logins: []string{"a\r\nb"}})
	for _, want := range []string{"HOST:PORT", "dance", "clients", "duration", "control characters", "tokens"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q is not in: %v", want, err)
		}
	}
}

func TestRun_ReportsProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node, dial := newNodeInMemory(t, nil)
		var last Progress
		mustRun(t, Options{
			Addrs: []string{node.addr()}, dial: dial, Profile: Get, Clients: 2, Duration: 500 * time.Millisecond, Tokens: testTokens(t, 3),
			Progress: func(p Progress) { last = p },
		})
		if last.Operations == 0 || last.Elapsed <= 0 || last.Total != 500*time.Millisecond {
			t.Errorf("progress %+v", last)
		}
	})
}
