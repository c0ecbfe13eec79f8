package world

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/scripts/chaos/history"
	"github.com/holdfastdb/holdfast/scripts/chaos/traffic"
	"github.com/holdfastdb/holdfast/scripts/harness"
)

// OpenWays starts the programs through which visitors reach the cluster: the binary of client/internal/relay, and HAProxy and
// nginx with the files in the directory "samples". They end with the world.
func (w *World) OpenWays(ctx context.Context, relay, samples string) ([]traffic.Way, error) {
	free, err := harness.FreeAddrs(1)
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(relay, free[0])
	cmd.Env = append(os.Environ(), "HOLDFAST_ADDR="+strings.Join(w.Addrs(), ","), "HOLDFAST_KEY="+w.Service)
	if _, err := w.children.Run(cmd); err != nil {
		return nil, err
	}
	ways := []traffic.Way{w.way(history.Library, free[0])}
	for _, name := range []string{"haproxy", "nginx"} {
		if _, err := harness.Program(name); err != nil {
			fmt.Printf("LEFT OUT: visitors behind %s: %v\n", name, err)
			continue
		}
		addr, err := harness.StartBalancer(&w.children, name, samples, w.cfg.Dir, w.Addrs())
		if err != nil {
			return nil, err
		}
		ways = append(ways, w.way(name, addr))
		if name == "haproxy" {
			w.haproxy = addr
		}
	}
	return ways, harness.Poll(ctx, harness.StartTimeout, func() error {
		for _, way := range ways {
			if a, _ := way.Do(ctx, traffic.Request{Kind: history.Read, Token: "none"}); a.Outcome != history.Dead {
				return fmt.Errorf("%s doesn't reach the nodes: %s", way.Name, a.Detail)
			}
		}
		return nil
	})
}

// AwaitBalancer waits until HAProxy uses all three of its nodes. It notices that a node is back only at its next health
// check. nginx needs no such wait, because it tries failed nodes when no others are left.
func (w *World) AwaitBalancer(ctx context.Context) error {
	if w.haproxy == "" {
		return nil
	}
	return harness.AwaitUse(ctx, w.haproxy, w.Nodes[0].ID, w.Nodes[1].ID, w.Nodes[2].ID)
}

func (w *World) way(name, addr string) traffic.Way {
	return traffic.Way{Name: name, Do: func(ctx context.Context, r traffic.Request) (traffic.Answer, int) {
		a, node, err := w.visit(ctx, addr, r)
		if err != nil {
			return traffic.Answer{Detail: err.Error()}, 0
		}
		return a, slices.IndexFunc(w.Nodes, func(n *harness.Node) bool { return n.ID == node || n.HTTPAddr == node })
	}}
}

// visit sends a visitor's request exactly once. It returns the id or the address of the node that responded.
func (w *World) visit(ctx context.Context, addr string, r traffic.Request) (a traffic.Answer, node string, err error) {
	method, path, authorization, body := http.MethodGet, "current", "Session "+r.Token, ""
	switch r.Kind {
	case history.Create:
		method, path, authorization, body = http.MethodPost, "create", "Bearer "+w.Service, fmt.Sprintf(`{"idle_timeout":"%v"}`, r.Idle)
	case history.Patch:
		method, body = http.MethodPatch, fmt.Sprintf(`{"n":%d}`, r.N)
	case history.Rotate:
		method, path, body = http.MethodPost, "refresh", `{"rotate":true}`
	}
	request, err := http.NewRequestWithContext(ctx, method, "http://"+addr+"/api/sessions/"+path+"/", strings.NewReader(body))
	if err != nil {
		return a, "", err
	}
	request.Close = true // net/http repeats some requests if a reused connection breaks
	request.Header.Set("Authorization", authorization)
	if body != "" {
		request.Header.Set("Content-Type", "application/json")
		request.Header.Set("Idempotency-Key", r.Once)
	}
	response, err := http.DefaultClient.Do(request)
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
		return traffic.Answer{Outcome: history.Dead}, node, nil
	case response.StatusCode >= 300 || json.Unmarshal(raw, &got) != nil:
		return a, "", fmt.Errorf("status %d: %.200q", response.StatusCode, raw)
	}
	return traffic.Answer{Outcome: history.OK, ID: got.Session.ID, Token: got.Token}, node, nil
}
