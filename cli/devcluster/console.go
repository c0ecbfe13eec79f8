package devcluster

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/lifecycle"
)

// consoleLinkTimeout limits how long to wait for a login link. New nodes need some seconds until they know that all of them
// store the logins of the console.
const consoleLinkTimeout = 20 * time.Second

// withExperiment adds to the console what only a development cluster has: a button that kills the leader, and the page Start
// with its session. The header tells the console's pages to show both.
func (c *localCluster) withExperiment(console http.Handler) http.Handler {
	s := &startSession{cluster: c}
	calls := map[string]http.HandlerFunc{
		"POST /dev/kill-leader": c.killLeader,
		"GET /dev/kill-leader":  c.showRejection,
		"POST /dev/session":     s.create,
		"GET /dev/session":      s.read,
	}
	origins := http.NewCrossOriginProtection()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Holdfast-Dev", "kill-leader")
		if call := calls[r.Method+" "+r.URL.Path]; call != nil {
			origins.Handler(call).ServeHTTP(w, r)
			return
		}
		console.ServeHTTP(w, r)
	})
}

// rejection says why the leader can't be killed now. It is empty if the nodes that remain are a majority, or if no node is dead.
func (c *localCluster) rejection(ctx context.Context) string {
	dead := 0
	for _, n := range c.nodes {
		if !RespondsOK(ctx, n.httpAddr, "/livez") {
			dead++
		}
	}
	if dead == 0 || len(c.nodes)-dead-1 > len(c.nodes)/2 {
		return ""
	}
	return fmt.Sprintf("A killed node restarts after %.0f s; killing another one before then would stop all writes.", devRestartPause.Seconds())
}

// showRejection tells the console's pages whether their button can kill the leader now.
func (c *localCluster) showRejection(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(map[string]string{"refusal": c.rejection(r.Context())})
}

// killLeader kills the leading server with SIGKILL, and responds with its name. The server starts again after devRestartPause.
func (c *localCluster) killLeader(w http.ResponseWriter, r *http.Request) {
	if rejection := c.rejection(r.Context()); rejection != "" {
		problem(w, http.StatusServiceUnavailable, rejection)
		return
	}
	for _, n := range c.nodes {
		if n.leads(r.Context()) && n.kill(devRestartPause) {
			c.term.say("the console killed %s, the leader; it restarts in %s", n.id, devRestartPause)
			w.Header().Set("Content-Type", "application/json")
			_ = json.NewEncoder(w).Encode(map[string]string{"node": n.id})
			return
		}
	}
	problem(w, http.StatusServiceUnavailable, "There is no leader at the moment. Try again in a second.")
}

func (c *localCluster) consoleURL() string {
	return "http://" + loopback(c.port(devConsolePort, -1)) + "/"
}

// consoleLink returns a link that logs an operator into the console once, and opens the page Start.
func (c *localCluster) consoleLink(ctx context.Context) (string, error) {
	key, err := c.files.ReadKey(auth.RoleOperator)
	if err != nil {
		return "", err
	}
	console := remote.Remote{Addrs: []string{loopback(c.port(devConsolePort, -1))}, Key: key}
	ctx, cancel := context.WithTimeout(ctx, consoleLinkTimeout)
	defer cancel()
	for {
		var link struct {
			URL string `json:"url"`
		}
		err := console.Ask(ctx, http.MethodPost, "/login/links/", &link)
		if err == nil {
			return link.URL + "&next=/start", nil
		}
		if !lifecycle.Pause(ctx, 200*time.Millisecond) {
			return "", fmt.Errorf("no login link for the console: %w", err)
		}
	}
}
