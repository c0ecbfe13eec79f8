package frameworks

import (
	"fmt"
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/client/internal/nodes"
)

// Each node falls sick in turn, so that the leader and every shop's preferred node are among them.
func TestFrameworks_OneSickNode(t *testing.T) {
	t.Parallel()
	cluster := nodes.Start(t)
	var browsers []*browser
	for _, f := range frameworks {
		browsers = append(browsers, openShop(t, f, cluster).loggedIn(t, newUser()))
	}
	for sickness, begin := range map[string]func(*nodes.Node) (cure func()){
		"killed":      func(n *nodes.Node) func() { n.Kill(); return func() { n.Start(t) } },
		"frozen":      func(n *nodes.Node) func() { n.Freeze(t); return func() { n.Thaw(t) } },
		"out of disk": func(n *nodes.Node) func() { return n.FillDisk(t) },
	} {
		for number, n := range cluster.Nodes {
			cure, theme := begin(n), fmt.Sprintf("n%d is %s", number+1, sickness)
			for i, b := range browsers {
				t.Log(frameworks[i].name, theme)
				b.patch("theme", theme).want(200)
				b.get("/account").want(200).wantData(fmt.Sprintf(`{"theme":%q}`, theme))
			}
			cure()
			n.AwaitReady(t)
		}
	}
}

// leavesASickNode delays the calls to the first node that the shop uses, although that node stays ready. A slow node responds
// late, and one that has just been cut off doesn't respond in time.
func leavesASickNode(t *testing.T, s *shop) {
	var sick atomic.Pointer[nodes.Node]
	var delay, delayed atomic.Int64
	settings := usualSettings()
	settings.Timeout = 5 // too short for a whole attempt on the sick node
	b := s.behindProxies(t, settings, func(n *nodes.Node, r *http.Request) {
		if sick.CompareAndSwap(nil, n) || sick.Load() == n {
			delayed.Add(1)
			select {
			case <-time.After(time.Duration(delay.Load())):
			case <-r.Context().Done():
			}
		}
	}).loggedIn(t, newUser())
	for _, by := range []time.Duration{400 * time.Millisecond, time.Minute} {
		sick.Store(nil)
		delayed.Store(0)
		delay.Store(int64(by))
		for page := range 20 {
			b.patch("theme", page).want(200)
		}
		if n := delayed.Load(); n > 8 { // two for each of a shop's clients, which may return once on a busy machine
			t.Errorf("%d calls of 20 pages waited for a node that takes %v", n, by)
		}
	}
}
