package world

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
	"github.com/holdfastdb/holdfast/internal/testing/chaos/traffic"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
)

// Direct is the route to the nodes without a load balancer. The other routes are "haproxy" and "nginx".
const Direct = "direct"

// OpenWays starts the programs through which visitors reach the cluster: a relay for each given library, HAProxy, and nginx. They end
// with the world.
func (w *World) OpenWays(ctx context.Context, libraries []string) (ways []traffic.Way, err error) {
	for _, program := range []string{"node", "python3", "haproxy", "nginx"} {
		if !installed(program) {
			fmt.Printf("LEFT OUT: the clients that need %s\n", program)
		}
	}
	for _, library := range libraries {
		way, _, err := w.OpenRelay(ctx, library, Direct, false)
		if err != nil {
			return nil, err
		}
		ways = append(ways, way)
	}
	for _, name := range []string{"haproxy", "nginx"} {
		if !installed(name) {
			continue
		}
		if w.balancers[name], err = harness.StartBalancer(&w.children, name, w.cfg.Samples, w.cfg.Dir, w.Addrs()); err != nil {
			return nil, err
		}
		way := w.way(name, singleUse, w.balancers[name])
		if err := awaitWay(ctx, way); err != nil {
			return nil, err
		}
		ways = append(ways, way)
	}
	return ways, nil
}

// Libraries returns the client libraries that can run on this machine, the Go client first.
func (w *World) Libraries() []string {
	return slices.DeleteFunc([]string{history.GoClient, history.JavaScriptClient, history.PythonClient}, func(library string) bool {
		return library != history.GoClient && !installed(w.relay(library, "").Args[0])
	})
}

// relay returns the command for a program that listens on addr, and makes one call of the library for each request.
func (w *World) relay(library, addr string) *exec.Cmd {
	switch library {
	case history.JavaScriptClient:
		// Node.js 20 needs about 50% more CPU time per call than 24, which a slow machine can't spare during a burst.
		node := harness.FromCondaForge("frameworks", "node")
		if !installed(node) {
			node = "node"
		}
		return exec.Command(node, filepath.Join(w.cfg.Relays, "relay.mjs"), addr, w.cfg.Clients)
	case history.PythonClient:
		return exec.Command("python3", "-B", filepath.Join(w.cfg.Relays, "relay.py"), addr)
	}
	return exec.Command(w.cfg.RelayBin, addr)
}

// OpenRelay starts a relay whose library reaches the nodes on the given route. It ends with the world, or when stop is called.
func (w *World) OpenRelay(ctx context.Context, library, route string, forBurst bool) (way traffic.Way, stop func(), err error) {
	free, err := harness.FreeAddrs(1)
	if err != nil {
		return way, nil, err
	}
	log, err := os.OpenFile(filepath.Join(w.cfg.Dir, "relays.log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return way, nil, err
	}
	defer log.Close()
	cmd := w.relay(library, free[0])
	cmd.Stderr = log
	cmd.Env = append(os.Environ(), "HOLDFAST_ADDR="+cmp.Or(w.balancers[route], strings.Join(w.Addrs(), ",")), "HOLDFAST_KEY="+w.Service,
		"PYTHONPATH="+filepath.Join(w.cfg.Clients, "python"), fmt.Sprint("BURST=", forBurst))
	child, err := w.children.Run(cmd)
	if err != nil {
		return way, nil, err
	}
	way = w.way(library, pooled, free[0])
	return way, child.Kill, awaitWay(ctx, way)
}

func awaitWay(ctx context.Context, way traffic.Way) error {
	return harness.Poll(ctx, harness.StartTimeout, func() error {
		if a, _ := way.Do(ctx, traffic.Request{Kind: history.Read, Token: "none"}); a.Outcome != history.Dead {
			return fmt.Errorf("%s doesn't reach the nodes: %s", way.Name, a.Detail)
		}
		return nil
	})
}

// Plain returns an HTTP client that never retries. It sends each request once, to a random node, and waits for the response.
func (w *World) Plain() traffic.Way { return w.way("plain HTTP", singleUse, w.Addrs()...) }

// AwaitBalancer waits until HAProxy uses all three of its nodes. It notices that a node is back only at its next health
// check. nginx needs no such wait, because it tries failed nodes when no others are left.
func (w *World) AwaitBalancer(ctx context.Context) error {
	if w.balancers["haproxy"] == "" {
		return nil
	}
	return harness.AwaitUse(ctx, w.balancers["haproxy"], w.Nodes[0].ID, w.Nodes[1].ID, w.Nodes[2].ID)
}

var (
	// singleUse opens a connection for each request, because net/http repeats some requests if a reused connection breaks.
	singleUse = &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	// pooled is for the relays, whose connections don't break. A busy Node.js is slow to accept new ones.
	pooled = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 256}}
	// bulk carries a burst to a relay, so that logouts keep their connections and don't queue for new ones.
	bulk = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 256}}
)

func (w *World) way(name string, client *http.Client, addrs ...string) traffic.Way {
	return traffic.Way{Name: name, Do: func(ctx context.Context, r traffic.Request) (traffic.Response, int) {
		a, node, err := w.visit(ctx, client, addrs[rand.IntN(len(addrs))], r)
		if err != nil {
			return traffic.Response{Detail: err.Error()}, 0
		}
		if node == "" {
			return a, history.UnknownNode
		}
		served := slices.IndexFunc(w.Nodes, func(n *harness.Node) bool { return n.ID == node || n.HTTPAddr == node })
		if name == history.GoClient && served >= 0 {
			w.lastUses[served].Store(int64(w.Now()))
		}
		return a, served
	}}
}

// LastUse returns when a node last served the Go client, which is the only library that reveals its node.
func (w *World) LastUse(node int) time.Duration { return time.Duration(w.lastUses[node].Load()) }

// visit sends a visitor's request exactly once. It returns the id or the address of the node that responded. For history.Put,
// the request's N is the size of the value.
func (w *World) visit(ctx context.Context, client *http.Client, addr string, r traffic.Request) (a traffic.Response, node string, err error) {
	method, path, authorization, body := http.MethodGet, "sessions/current", "Session "+r.Token, ""
	switch r.Kind {
	case history.Create:
		method, path, authorization, body = http.MethodPost, "sessions/create", "Bearer "+w.Service, fmt.Sprintf(`{"idle_timeout":"%v"}`, r.Idle)
	case history.Patch:
		method, body = http.MethodPatch, fmt.Sprintf(`{"n":%d}`, r.N)
	case history.Rotate:
		method, path, body = http.MethodPost, "sessions/refresh", `{"rotate":true}`
	case history.Revoke:
		method = http.MethodDelete
	case history.Put:
		method, path, authorization, body = http.MethodPut, "items/load/"+r.Item, "Bearer "+w.Service, strings.Repeat("x", int(r.N))
	}
	request, err := http.NewRequestWithContext(ctx, method, "http://"+addr+"/api/"+path+"/", strings.NewReader(body))
	if err != nil {
		return a, "", err
	}
	request.Header.Set("Authorization", authorization)
	if body != "" {
		request.Header.Set("Content-Type", "application/json")
		request.Header.Set("Idempotency-Key", r.Once)
	}
	if r.Kind == history.Put {
		request.Header.Set("Content-Type", "application/octet-stream")
		request.Header.Set("Holdfast-TTL", "60")
		if client == pooled {
			client = bulk
		}
	}
	response, err := client.Do(request)
	if err != nil {
		return a, "", err
	}
	defer response.Body.Close()
	node = response.Header.Get("Holdfast-Node")
	raw, err := io.ReadAll(response.Body)
	var got reply
	switch {
	case err != nil:
		return a, "", err
	case response.StatusCode == http.StatusUnauthorized:
		return traffic.Response{Outcome: history.Dead}, node, nil
	case response.StatusCode >= 300 || len(raw) > 0 && json.Unmarshal(raw, &got) != nil:
		return a, "", fmt.Errorf("status %d: %.200q", response.StatusCode, raw)
	}
	return traffic.Response{Outcome: history.OK, ID: got.Session.ID, Token: got.Token}, node, nil
}
