package redis

import (
	"fmt"
	"net/http"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/client/internal/must"
	"github.com/holdfastdb/holdfast/client/internal/nodes"
)

const (
	visitorsPerShop = 3
	betweenVisits   = 50 * time.Millisecond // of one visitor
	betweenKills    = 5 * time.Second
)

// testFailover kills the leader every few seconds while users visit the shops. Nobody may be logged out, and no cart may lose
// anything. Each connection to the killed node may cost one request, and none if the Redis client repeats its commands.
func testFailover(t *testing.T, cluster *nodes.Cluster, open []*openShop) {
	duration := 15 * time.Second
	if seconds, ok := os.LookupEnv("FAILOVER_TIME"); ok {
		var err error
		if duration, err = time.ParseDuration(seconds + "s"); err != nil {
			t.Fatal("FAILOVER_TIME: ", err)
		}
	}
	kills := int(duration / betweenKills)

	var visitors []*visitor
	var visiting sync.WaitGroup
	over := make(chan struct{})
	for _, s := range open {
		for i := range visitorsPerShop {
			v := &visitor{shop: s, browser: newBrowser(t, s), name: fmt.Sprint("visitor", i)}
			v.browser.want(t, http.MethodPost, "/login?user="+v.name, v.name, 0)
			visitors = append(visitors, v)
			visiting.Go(func() { v.visit(over) })
		}
	}
	for range kills {
		next := time.After(betweenKills)
		killLeader(t, cluster)
		<-next
	}
	close(over)
	visiting.Wait()

	for _, v := range visitors {
		for _, fault := range v.faults {
			t.Errorf("%s: %s", v.shop.name, fault)
		}
		if v.requests < kills {
			t.Errorf("%s: only %d requests in %s", v.shop.name, v.requests, duration)
		}
		allowed := kills * visitorsPerShop
		if v.shop.repeats {
			allowed = 0
		}
		if len(v.failures) > allowed {
			t.Errorf("%s: %d requests failed while %d leaders were killed: %v", v.shop.name, len(v.failures), kills, v.failures)
		}
		if len(v.failures) > 0 || v.name == "visitor0" {
			t.Logf("%s: %d requests, %d failed, the longest took %s %v", v.shop.name, v.requests, len(v.failures), v.longest.Round(time.Millisecond), v.failures)
		}
	}
}

// killLeader kills the leader and starts it again. The leader first stops answering, so that all its connections have commands
// in flight.
func killLeader(t *testing.T, cluster *nodes.Cluster) {
	leader := cluster.Leader(t)
	leader.Freeze(t)
	time.Sleep(2 * betweenVisits)
	leader.Kill()
	time.Sleep(time.Second) // let the visitors send requests while the node is down
	leader.Start(t)
	leader.AwaitReady(t)
}

// visitor fills a cart until the test is over.
type visitor struct {
	shop    *openShop
	browser *browser
	name    string

	requests int
	longest  time.Duration
	failures []error
	faults   []string // what must never happen
}

func (v *visitor) visit(over <-chan struct{}) {
	next := time.NewTicker(betweenVisits)
	defer next.Stop()
	least, most := 0, 0
	for add := true; ; add = !add {
		select {
		case <-next.C:
		case <-over:
			return
		}
		method, path := http.MethodGet, "/"
		if add {
			method, path = http.MethodPost, "/cart"
			most++
		}
		began := time.Now()
		p, err := v.browser.do(method, path)
		v.requests++
		v.longest = max(v.longest, time.Since(began))
		if err != nil {
			v.failures = append(v.failures, err)
			continue // the cart may have changed or not
		}
		if add {
			least++
		}
		if p.User != v.name || p.Cart < least || p.Cart > most {
			v.faults = append(v.faults, fmt.Sprintf("%s %s shows %q and %d things, want %q and %d to %d", method, path, p.User, p.Cart, v.name, least, most))
			return
		}
		least, most = p.Cart, p.Cart
	}
}

// Without the manual's settings, these frameworks take a failed read for a missing session, and replace the visitor's cookie.
func TestOutage_KeepsTheCookie(t *testing.T) {
	if testing.Short() {
		t.Skip("left out by -short: `make test-redis` runs it")
	}
	for cookie, s := range map[string]shop{"_shop": rails, "PHPSESSID": strictPHP} {
		t.Run(s.name, func(t *testing.T) {
			need(t, s.program[0])
			open := s.open(t, redisPort{balancer: nodes.FreeAddresses(t, 1)[0], password: "unused"})
			request := must.Get(http.NewRequest(http.MethodGet, open.servers[0], nil))(t)
			request.AddCookie(&http.Cookie{Name: cookie, Value: "0123456789abcdef0123456789abcdef"})
			var response *http.Response
			nodes.Await(t, s.name, func() (err error) {
				response, err = newBrowser(t, open).client.Do(request)
				return err
			})
			defer response.Body.Close()
			if response.StatusCode != http.StatusInternalServerError || len(response.Cookies()) > 0 {
				t.Errorf("got status %d and the cookies %v, want an error page without cookies", response.StatusCode, response.Cookies())
			}
		})
	}
}
