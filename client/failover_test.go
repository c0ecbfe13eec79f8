package holdfast_test

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"os"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/alexedwards/scs/v2"
	"github.com/gorilla/sessions"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/gorillastore"
	"github.com/holdfastdb/holdfast/client/internal/must"
	"github.com/holdfastdb/holdfast/client/internal/nodes"
	"github.com/holdfastdb/holdfast/client/scsstore"
	"github.com/holdfastdb/holdfast/client/web"
)

// failoverTime returns how long the test keeps stopping leaders: the value of FAILOVER_TIME, or 8 s.
func failoverTime(t *testing.T) time.Duration {
	text := os.Getenv("FAILOVER_TIME")
	if text == "" {
		return 8 * time.Second
	}
	return must.Get(time.ParseDuration(text))(t)
}

// traffic has the number of calls by all visitors of one kind, and the duration of the longest call.
type traffic struct{ calls, longest atomic.Int64 }

func (w *traffic) count(began time.Time) {
	w.calls.Add(1)
	took := int64(time.Since(began))
	for longest := w.longest.Load(); took > longest && !w.longest.CompareAndSwap(longest, took); longest = w.longest.Load() {
	}
}

// A counter increments a stored number, which begins with 0, and returns the new value. Its n-th call must return n.
type counter func(ctx context.Context, n int) (int, error)

func TestFailover_WaitsForOnlyNodeToRestart(t *testing.T) {
	cluster := nodes.StartOne(t)
	node, hf := cluster.Leader(t), newClient(t, cluster, 0)
	visit := visitByClient(t, [2]*holdfast.Client{hf, hf})
	for i, stop := range []func(){func() { node.Terminate(t) }, node.Kill} {
		stop()
		var call sync.WaitGroup
		call.Go(func() {
			if got, err := visit(t.Context(), i+1); err != nil || got != i+1 {
				t.Errorf("restart %d: got %d, %v", i+1, got, err)
			}
		})
		node.Start(t)
		call.Wait()
	}
}

// Each visitor repeatedly increments a number of its own. A wrong number means that a write was lost or executed twice,
// or that a read missed a write.
func TestFailover_LosesNothingWhileLeadersDie(t *testing.T) {
	cluster := nodes.Start(t)
	kinds := map[string]func(*testing.T, [2]*holdfast.Client) counter{
		"client": visitByClient, "web": visitWeb(0), "web with a cache": visitWeb(time.Second), "scs": visitSCS, "gorilla": visitGorilla,
	}
	until := time.Now().Add(failoverTime(t))
	var all sync.WaitGroup
	results := make(map[string]*traffic)
	for kind, open := range kinds {
		done := &traffic{}
		results[kind] = done
		for i := range 3 {
			// Each visitor alternates between two processes of an application, whose clients prefer different nodes.
			visit := open(t, [2]*holdfast.Client{newClient(t, cluster, i), newClient(t, cluster, i+1)})
			all.Go(func() {
				for n := 1; time.Now().Before(until); n++ {
					began := time.Now()
					if got, err := visit(t.Context(), n); err != nil || got != n {
						t.Errorf("%s: step %d after %s: got %d, %v", kind, n, time.Since(began), got, err)
						return
					}
					done.count(began)
				}
			})
		}
	}
	ends := endLeaders(t, cluster, until)
	all.Wait()
	for kind, done := range results {
		t.Logf("%-16s %6d steps, the longest took %s", kind, done.calls.Load(), time.Duration(done.longest.Load()).Round(time.Millisecond))
	}
	t.Logf("%d leaders ended, the first by SIGKILL", ends)
	if ends == 0 {
		t.Error("no leader ended")
	}
}

// endLeaders repeatedly ends the leader and then starts it again. It alternates between killing the leader and draining
// it, as for an upgrade.
func endLeaders(t *testing.T, cluster *nodes.Cluster, until time.Time) (ends int) {
	for time.Until(until) > 2500*time.Millisecond {
		time.Sleep(700 * time.Millisecond) // let the visitors send requests while all nodes run
		leader := cluster.Leader(t)
		if ends%2 == 0 {
			leader.Kill()
		} else {
			leader.Terminate(t)
		}
		ends++
		time.Sleep(time.Second) // let the visitors send requests while the node is down
		leader.Start(t)
		leader.AwaitReady(t)
	}
	return ends
}

func TestFailover_ReturnsToNodeWithoutLeaks(t *testing.T) {
	cluster := nodes.Start(t)
	hf := newClient(t, cluster, 0)
	home := cluster.Nodes[0]
	created := must.Get(hf.Create(t.Context(), holdfast.NewSession{}))(t)
	session := hf.Session(created.Token)
	timed := func() time.Duration {
		began := time.Now()
		must.Get(session.Get(t.Context(), holdfast.NoTouch()))(t)
		return time.Since(began)
	}
	ctx, cancel := context.WithCancel(t.Context())
	var follower sync.WaitGroup
	follower.Go(func() {
		for _, err := range hf.Events(ctx, holdfast.EventFilter{}) {
			if err != nil {
				t.Error(err)
			}
		}
	})
	for range 2 {
		home.Kill()
		timed()
		home.Start(t)
		home.AwaitReady(t)
		eventually(t, "the node to be taken back", func() bool {
			timed()
			return hf.Home() == home.URL
		})
	}
	home.Freeze(t)
	if took := timed(); took < time.Second || hf.Home() == home.URL {
		t.Errorf("a silent node was asked for %s, and the next call goes to %s", took, hf.Home())
	}
	home.Thaw(t)
	// The client may have four connections: one for the calls, one for the stream, and an idle one to each of the two
	// other nodes.
	eventually(t, "connections to be few", func() bool { return running("(*persistConn).readLoop") <= 4 })
	cancel()
	follower.Wait()
	hf.Close()
	hf.Close()
	eventually(t, "nothing to be left", func() bool { return running("(*persistConn)")+running("holdfast/client.") == 0 })
}

// running returns the number of goroutines whose stack contains this function name.
func running(name string) (n int) {
	stacks := make([]byte, 4<<20)
	for stack := range strings.SplitSeq(string(stacks[:runtime.Stack(stacks, true)]), "\n\n") {
		if strings.Contains(stack, name) {
			n++
		}
	}
	return n
}

func eventually(t *testing.T, what string, is func() bool) {
	t.Helper()
	for began := time.Now(); !is(); time.Sleep(20 * time.Millisecond) {
		if time.Since(began) > 20*time.Second {
			t.Fatalf("waited 20 s for %s", what)
		}
	}
}

// newClient returns a client that prefers the node with this number.
func newClient(t *testing.T, cluster *nodes.Cluster, home int) *holdfast.Client {
	t.Helper()
	addresses := cluster.Addresses()
	hf := must.Get(holdfast.New(holdfast.Config{Addresses: addresses, Key: cluster.Key}))(t)
	hf.KeepTo(addresses[home%len(addresses)])
	t.Cleanup(hf.Close)
	return hf
}

func visitByClient(t *testing.T, hf [2]*holdfast.Client) counter {
	created := must.Get(hf[0].Create(t.Context(), holdfast.NewSession{Data: object{"n": 0}}))(t)
	index, key := created.Index, rand.Text()
	return func(ctx context.Context, n int) (int, error) {
		user := hf[n%2].Session(created.Token, holdfast.WithIndex(index))
		changed, err := user.Update(ctx, object{"n": n}, holdfast.IfVersion(uint64(n))) // refused if the write is executed twice
		if err != nil {
			return 0, err
		}
		index = user.Index()
		read, err := hf[(n+1)%2].Session(created.Token, holdfast.WithIndex(index)).Get(ctx)
		if err != nil || read.Version != changed.Version || string(read.Data) != fmt.Sprintf(`{"n":%d}`, n) {
			return 0, fmt.Errorf("read %+v: %w", read, err)
		}
		sum, err := hf[n%2].Items("failover").Increment(ctx, key, 1, time.Hour)
		return int(sum), err
	}
}

// visitSite returns a counter that works like a browser. It sends its requests in turn to two processes of an
// application, which answer with the number.
func visitSite(t *testing.T, process func(*holdfast.Client) http.Handler, hf [2]*holdfast.Client) counter {
	processes := [2]http.Handler{process(hf[0]), process(hf[1])}
	var requests atomic.Int64
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		processes[requests.Add(1)%2].ServeHTTP(w, r)
	}))
	t.Cleanup(site.Close)
	browser := site.Client()
	browser.Jar = must.Get(cookiejar.New(nil))(t)
	return func(ctx context.Context, _ int) (int, error) {
		var counted int
		for _, path := range []string{"/count", "/count?read"} {
			request, err := http.NewRequestWithContext(ctx, http.MethodPost, site.URL+path, nil)
			if err != nil {
				return 0, err
			}
			response, err := browser.Do(request)
			if err != nil {
				return 0, err
			}
			body, err := io.ReadAll(response.Body)
			response.Body.Close()
			if err != nil || response.StatusCode != http.StatusOK {
				return 0, fmt.Errorf("%s: status %d, %s, %v", path, response.StatusCode, body, err)
			}
			before := counted
			if counted, err = strconv.Atoi(string(body)); err != nil || path != "/count" && counted != before {
				return 0, fmt.Errorf("%s: read %q after %d was written: %v", path, body, before, err)
			}
		}
		return counted, nil
	}
}

// counts returns a handler that answers with the result of the given function. That function must add its argument
// "step", which is 1 or 0, to a stored number and return the sum.
func counts(handle func(w http.ResponseWriter, r *http.Request, step int) (int, error)) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		step := 1
		if r.URL.RawQuery != "" {
			step = 0
		}
		n, err := handle(w, r, step)
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		fmt.Fprint(w, n)
	})
}

func visitWeb(cacheFor time.Duration) func(*testing.T, [2]*holdfast.Client) counter {
	return func(t *testing.T, hf [2]*holdfast.Client) counter {
		return visitSite(t, func(hf *holdfast.Client) http.Handler {
			site := web.New(hf, web.Config{InsecureCookies: true, CacheFor: cacheFor})
			return site.Handler(counts(func(w http.ResponseWriter, r *http.Request, step int) (int, error) {
				data := struct{ N int }{}
				session := web.FromContext(r.Context())
				if session == nil {
					_, err := site.SignIn(w, r, holdfast.NewSession{UserID: somebody(), Data: object{"n": step}})
					return step, err
				}
				if err := session.Decode(&data); err != nil || step == 0 {
					return data.N, err
				}
				_, err := site.Update(w, r, object{"n": data.N + step}, holdfast.IfVersion(session.Version))
				return data.N + step, err
			}))
		}, hf)
	}
}

func visitSCS(t *testing.T, hf [2]*holdfast.Client) counter {
	return visitSite(t, func(hf *holdfast.Client) http.Handler {
		manager := scs.New()
		manager.Store = scsstore.New(hf.Items("scs"))
		return manager.LoadAndSave(counts(func(_ http.ResponseWriter, r *http.Request, step int) (int, error) {
			n := manager.GetInt(r.Context(), "n") + step
			if step > 0 {
				manager.Put(r.Context(), "n", n)
			}
			return n, nil
		}))
	}, hf)
}

func visitGorilla(t *testing.T, hf [2]*holdfast.Client) counter {
	return visitSite(t, func(hf *holdfast.Client) http.Handler {
		store := gorillastore.New(hf.Items("gorilla"))
		store.Options.Secure = false
		return counts(func(w http.ResponseWriter, r *http.Request, step int) (int, error) {
			session, err := store.Get(r, "session")
			if err != nil {
				return 0, err
			}
			n, _ := session.Values["n"].(int)
			if step == 0 {
				return n, nil
			}
			session.Values["n"] = n + step
			return n + step, sessions.Save(r, w)
		})
	}, hf)
}
