package access

import (
	"encoding/json"
	"flag"
	"fmt"
	"go/parser"
	gotoken "go/token"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

var (
	firstSeed  = flag.Uint64("seed", 1, "first seed; each history uses the next one")
	histories  = flag.Uint64("histories", 8, "minimum number of histories")
	leastFor   = flag.Duration("for", 0, "minimum duration of the test")
	shownSteps = flag.Int("steps", 25, "number of steps that a failed history prints")
)

const stepsPerHistory = 300

// inCluster runs a test in fake time, once the nodes are ready.
func inCluster(t *testing.T, seed uint64, test func(*history)) {
	synctest.Test(t, func(t *testing.T) {
		h := newHistory(t, seed)
		defer h.world.close()
		h.settle()
		h.randomSession(false, caller{})
		test(h)
	})
}

func TestAccess_RandomHistories(t *testing.T) {
	var started, finished, requests atomic.Uint64
	var workers sync.WaitGroup
	began := time.Now()
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for n := started.Add(1) - 1; n < *histories || time.Since(began) < *leastFor; n = started.Add(1) - 1 {
				t.Run(fmt.Sprint("seed=", *firstSeed+n), func(t *testing.T) {
					inCluster(t, *firstSeed+n, func(h *history) {
						for range stepsPerHistory {
							h.step()
						}
						if h.disturbed != "" {
							h.heal()
						}
						finished.Add(1)
						requests.Add(uint64(h.numRequests))
					})
				})
			}
		})
	}
	workers.Wait()
	if *leastFor > 0 {
		fmt.Printf("%d histories with %d requests in %s\n", finished.Load(), requests.Load(), time.Since(began).Round(time.Second))
	}
}

// Random histories may miss a combination. This test tries each, and shows that the model's requests can succeed.
func TestAccess_EveryCallerOnEveryRoute(t *testing.T) {
	inCluster(t, 0, func(h *history) {
		for _, op := range operations {
			for _, r := range allRoles {
				for _, withToken := range []bool{false, true} {
					if op.canSend(r, withToken) {
						h.send(h.requestBy(h.randomCaller(r, withToken, false), op), h.connectedNode())
					}
				}
			}
			for tries := 0; h.admitted[op] == 0 && op.id != "leaderz"; tries++ {
				if tries == 100 {
					h.fatalf("%s never succeeds", op.line)
				}
				h.send(h.randomRequest(op), h.connectedNode())
			}
		}
	})
}

// Few sessions in random histories are confined. This test sends each kind of token by itself, while its user ID is in every tenant.
func TestAccess_EveryKindOfTokenOnEveryRoute(t *testing.T) {
	inCluster(t, 0, func(h *history) {
		for _, op := range filter(operations, func(op *operation) bool { return op.opensTo(browser, true) }) {
			for _, by := range h.creators() {
				h.create(creator{h.observer, ""}, "ada", nil)
				target := h.create(creator{h.observer, "acme"}, "ada", nil)
				r := h.requestBy(caller{token: h.create(by, "ada", nil).tokens[0]}, op)
				r.target, r.app = target, "wiki"
				h.send(r, h.connectedNode())
			}
		}
	})
}

// A node's first check waits for the key that signs its JWT, which takes a leader.
func TestAccess_CheckThatWaitedSeesALogout(t *testing.T) {
	inCluster(t, 0, func(h *history) {
		c := caller{token: live(h.model.sessions)[0].tokens[0]}
		h.wait(replicationLag)
		h.disturbed, h.freshUntil = nodeIDs[0], time.Now().Add(maxStaleness+replicationLag)
		for _, other := range h.connectedNodes() {
			h.world.net.Reject(h.disturbed, other)
		}
		h.send(&request{op: operationNamed("checkRequest", 0), caller: c}, h.disturbed)
		h.await("the logout", func() bool { return h.observe("DELETE /api/sessions/by-id/"+c.own().id+"/").outcome() != unavailable })
		c.own().end(false)
		h.wait(maxStaleness + replicationLag)
		h.heal()
	})
}

func TestAccess_ModelKnowsEveryRoute(t *testing.T) {
	inCluster(t, 0, func(h *history) {
		var document struct {
			Paths map[string]map[string]json.RawMessage
		}
		must.Do(t, json.Unmarshal([]byte(h.observe("GET /openapi.json").body), &document))
		unmatched := filter(operations, func(op *operation) bool { return !op.isRedis() && !op.isConsole() })
		for path, methods := range document.Paths {
			delete(methods, "parameters")
			for method, raw := range methods {
				var route struct{ OperationID string }
				must.Do(t, json.Unmarshal(raw, &route))
				matches := func(op *operation) bool {
					return op.id == route.OperationID && strings.HasPrefix(op.line, strings.ToUpper(method))
				}
				if !slices.ContainsFunc(unmatched, matches) {
					t.Errorf("%s %s: say in operations_test.go who may call %s, and what it changes", method, path, route.OperationID)
				}
				unmatched = slices.DeleteFunc(unmatched, matches)
			}
		}
		for _, op := range unmatched {
			t.Errorf("%s is not in openapi.yaml", op.id)
		}
	})
}

func TestAccess_ModelSharesNoCodeWithTheServer(t *testing.T) {
	for _, name := range []string{"model_test.go", "operations_test.go", "forwardauth_test.go"} {
		for _, imported := range must.Get(parser.ParseFile(gotoken.NewFileSet(), name, nil, parser.ImportsOnly))(t).Imports {
			if strings.Contains(imported.Path.Value, ".") {
				t.Errorf("%s imports %s", name, imported.Path.Value)
			}
		}
	}
}
