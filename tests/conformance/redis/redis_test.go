package redis

import (
	"net/http"
	"slices"
	"sync"
	"testing"

	"github.com/holdfastdb/holdfast/client/internal/nodes"
)

func TestApplications_RunUnchanged(t *testing.T) {
	if !testing.Short() {
		need(t, "haproxy")
	}
	cluster := nodes.Start(t)
	port := redisPort{password: cluster.RedisKey}
	for _, node := range cluster.Nodes {
		port.nodes = append(port.nodes, node.Redis)
	}
	if testing.Short() {
		port.balancer = port.nodes[0] // only the shops in Go run, which need no other program
	} else {
		port.balancer = startBalancer(t, cluster)
	}
	var open []*openShop
	for i, s := range shops {
		port.database = i
		if s.handler == nil && testing.Short() {
			continue
		}
		if s.handler == nil && !installed(s.program[0]) {
			t.Run(s.name, func(t *testing.T) { need(t, s.program[0]) })
			continue
		}
		open = append(open, s.open(t, port))
	}
	for _, s := range open {
		s.awaitReady(t)
		t.Run(s.name, func(t *testing.T) {
			testVisit(t, s)
			if s.finalDelete {
				testLateRequest(t, s)
			}
		})
	}
	t.Run("a client with Sentinels follows the leader", func(t *testing.T) { testSentinel(t, cluster, port) })
	if testing.Short() {
		return
	}
	t.Run("the document names every command", func(t *testing.T) { testCommandsInDocument(t, port) })
	t.Run("nobody is logged out while leaders die", func(t *testing.T) { testFailover(t, cluster, open) })
}

// testVisit visits a shop as the users ada and bob.
func testVisit(t *testing.T, s *openShop) {
	ada, bob := newBrowser(t, s), newBrowser(t, s)
	ada.want(t, http.MethodGet, "/", "", 0)
	ada.want(t, http.MethodPost, "/login?user=ada", "ada", 0)
	ada.want(t, http.MethodPost, "/cart", "ada", 1)
	ada.want(t, http.MethodPost, "/cart", "ada", 2)
	bob.want(t, http.MethodPost, "/login?user=bob", "bob", 0)
	ada.want(t, http.MethodGet, "/", "ada", 2)
	ada.want(t, http.MethodGet, "/", "ada", 2)

	if s.lists {
		p, err := ada.do(http.MethodGet, "/users")
		if slices.Sort(p.Users); err != nil || !slices.Equal(p.Users, []string{"ada", "bob"}) {
			t.Errorf("the users are %q, want ada and bob; error %v", p.Users, err)
		}
	}
	if s.locks {
		var adding sync.WaitGroup
		for range 10 {
			adding.Go(func() {
				if _, err := ada.do(http.MethodPost, "/cart"); err != nil {
					t.Error(err)
				}
			})
		}
		adding.Wait()
		ada.want(t, http.MethodGet, "/", "ada", 12)
	}

	// After the logout, her cookies open no session anywhere, and do not prevent a new one.
	former := ada.copy(t)
	ada.want(t, http.MethodPost, "/logout", "", 0)
	ada.want(t, http.MethodGet, "/", "", 0)
	former.want(t, http.MethodGet, "/", "", 0)
	former.want(t, http.MethodPost, "/cart", "", 1)
	former.want(t, http.MethodPost, "/cart", "", 2)
	bob.want(t, http.MethodGet, "/", "bob", 0)
}

// testLateRequest logs a user out while another request of the same session is being sent. That request saves the session at
// its end, which must not bring it back.
func testLateRequest(t *testing.T, s *openShop) {
	ada := newBrowser(t, s)
	ada.want(t, http.MethodPost, "/login?user=ada", "ada", 0)
	former := ada.copy(t)
	finish := former.begin(t, "/cart")
	ada.want(t, http.MethodPost, "/logout", "", 0)
	if status := finish(); status != http.StatusOK {
		t.Errorf("the late request is answered with status %d", status)
	}
	former.want(t, http.MethodGet, "/", "", 0)
}
