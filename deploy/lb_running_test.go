package deploy

import (
	"bufio"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/api/items"
	"github.com/holdfastdb/holdfast/internal/load"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/needed"
)

// These tests run the load balancers with the files in lb. Only the addresses are replaced.

// runBalancer runs a load balancer in front of three nodes and returns its address. It waits until the load balancer uses
// every node. "edits" are pairs of a text in the samples and its replacement.
func runBalancer(t *testing.T, name string, nodes []string, edits ...string) (addr, logFile string) {
	t.Helper()
	needed.Program(t, name)
	dir, samples := t.TempDir(), t.TempDir()
	for _, file := range must.Get(os.ReadDir("lb"))(t) {
		text := strings.NewReplacer(edits...).Replace(read(t, "lb/"+file.Name()))
		must.Do(t, os.WriteFile(filepath.Join(samples, file.Name()), []byte(text), 0o600))
	}
	var children harness.Children
	t.Cleanup(children.KillAll)
	addr = must.Get(harness.StartBalancer(&children, name, samples, dir, nodes))(t)
	must.Do(t, harness.AwaitUse(t.Context(), addr, "n1", "n2", "n3"))
	if name == "apache2" && runtime.GOOS == "linux" {
		unlinkSharedMemory(t, filepath.Join(dir, "pid"))
	}
	return addr, filepath.Join(dir, name+".log")
}

// unlinkSharedMemory removes the files that Apache would leave when it's killed. SIGTERM would wait for open requests.
func unlinkSharedMemory(t *testing.T, pidFile string) {
	t.Helper()
	pid := strings.TrimSpace(string(must.Get(os.ReadFile(pidFile))(t)))
	for path := range strings.FieldsSeq(string(must.Get(os.ReadFile("/proc/" + pid + "/maps"))(t))) {
		if strings.HasPrefix(path, "/dev/shm/ShM.") {
			must.Do(t, os.RemoveAll(path))
		}
	}
}

// send sends one request on a connection of its own, because Go repeats some requests if a reused connection breaks.
func send(t *testing.T, addr, method, path, body string, header ...string) (*http.Response, error) {
	t.Helper()
	request := must.Get(http.NewRequestWithContext(t.Context(), method, "http://"+addr+path, strings.NewReader(body)))(t)
	for i := 0; i < len(header); i += 2 {
		request.Header.Set(header[i], header[i+1])
	}
	request.Close = true
	return http.DefaultTransport.RoundTrip(request)
}

// fakeNodes are three nodes that record the requests that they receive. The path selects the response: the first request to
// /fail/ loses its connection, the first one to /busy/ gets 503, and a request to /events/ gets an event and no end.
// The first request with ?frozen gets no response, and each one with ?late waits for three seconds. Each one with ?broken loses
// its connection. Each one with ?reject waits for a second, and then gets 503 if the parameter names the node.
type fakeNodes struct {
	balancer  string // its address
	logFile   string
	addrs     []string
	mu        sync.Mutex
	seen      []*http.Request // ContentLength is the length of the body that arrived
	frozen    chan string     // receives the id of a node when a request freezes there, and again when the balancer has left it
	checkTime atomic.Int64    // how long each health check takes
	checks    atomic.Int64    // the number of health checks that have ended
}

func startFakeNodes(t *testing.T, balancer string, edits ...string) *fakeNodes {
	t.Helper()
	f := &fakeNodes{frozen: make(chan string, 16)}
	for _, id := range []string{"n1", "n2", "n3"} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Holdfast-Node", id)
			w.Header().Set("Strict-Transport-Security", "max-age=1")
			switch r.URL.Path {
			case "/livez":
			case "/auth/check":
				w.WriteHeader(http.StatusUnauthorized)
			case "/readyz":
				_ = harness.Pause(r.Context(), time.Duration(f.checkTime.Load()))
				f.checks.Add(1)
			default:
				f.serve(w, r)
			}
		}))
		t.Cleanup(server.Close)
		f.addrs = append(f.addrs, strings.TrimPrefix(server.URL, "http://"))
	}
	f.balancer, f.logFile = runBalancer(t, balancer, f.addrs, edits...)
	return f
}

func (f *fakeNodes) serve(w http.ResponseWriter, r *http.Request) {
	r.ContentLength, _ = io.Copy(io.Discard, r.Body) // a shorter body is noticed by the test
	f.mu.Lock()
	f.seen = append(f.seen, r)
	first := len(f.seen) == 1
	f.mu.Unlock()
	switch {
	case first && r.URL.Path == "/fail/", r.URL.Query().Has("broken"):
		panic(http.ErrAbortHandler)
	case first && r.URL.Path == "/busy/":
		w.WriteHeader(http.StatusServiceUnavailable)
	case first && r.URL.Query().Has("frozen"):
		f.frozen <- w.Header().Get("Holdfast-Node")
		<-r.Context().Done()
		f.frozen <- w.Header().Get("Holdfast-Node")
	case r.URL.Query().Has("late"):
		<-time.After(3 * time.Second)
	case r.URL.Query().Has("reject"):
		<-time.After(time.Second)
		if slices.Contains(r.URL.Query()["reject"], w.Header().Get("Holdfast-Node")) {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	case strings.HasSuffix(r.URL.Path, "/events/"):
		_, _ = io.WriteString(w, "data: 1\n")
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	}
}

// exchange sends one request through the load balancer. It returns the status, which is 0 without a response, and the
// requests that the nodes received.
func (f *fakeNodes) exchange(t *testing.T, method, path, body string, header ...string) (status int, seen []*http.Request) {
	t.Helper()
	must.Do(t, harness.AwaitUse(t.Context(), f.balancer, "n1", "n2", "n3")) // a load balancer avoids a node for a while after a failed request
	f.mu.Lock()
	f.seen = nil
	f.mu.Unlock()
	if response, err := send(t, f.balancer, method, path, body, header...); err == nil {
		response.Body.Close()
		status = response.StatusCode
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	return status, slices.Clone(f.seen)
}

var balancers = []string{"haproxy", "nginx", "caddy", "apache2"}

func TestBalancer_ForwardsAndRetriesCorrectly(t *testing.T) {
	for _, name := range balancers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := startFakeNodes(t, name)
			f.checkRequest(t)
			f.checkRepetitions(t, name)
			if name == "haproxy" || name == "nginx" {
				f.checkTimeouts(t)
			}
		})
	}
}

func (f *fakeNodes) checkRequest(t *testing.T) {
	t.Helper()
	longest := "Bearer " + strings.Repeat("x", auth.MaxJWTBytes) // a login JWT with many groups
	const tooBig = items.MaxBodyBytes + 1                        // the node must reject it, not the load balancer
	status, seen := f.exchange(t, "POST", "/api/x%2Fy?a=%2F&b", strings.Repeat("x", tooBig),
		"X-Forwarded-For", "192.0.2.1", "Forwarded", "for=192.0.2.1", "Cookie", "c=1", "Authorization", longest)
	if status != http.StatusOK || len(seen) != 1 {
		t.Fatalf("status %d, %d requests", status, len(seen))
	}
	got := seen[0]
	if h := got.Header; !slices.Equal(h["X-Forwarded-For"], []string{"127.0.0.1"}) || h["Forwarded"] != nil || h.Get("Cookie") != "c=1" || h.Get("Authorization") != longest {
		t.Errorf("the node received the headers %v", h)
	}
	if got.Host != f.balancer || got.RequestURI != "/api/x%2Fy?a=%2F&b" || got.ContentLength != tooBig {
		t.Errorf("the node received %d bytes for %q of %q", got.ContentLength, got.RequestURI, got.Host)
	}
	for _, path := range []string{"/cluster/status", "/%63luster/status", "/CLUSTER/status", "/metrics", "/debug/pprof/heap", "/auth/check", "/auth/check/"} {
		if status, seen := f.exchange(t, "GET", path, ""); status != http.StatusNotFound || len(seen) != 0 {
			t.Errorf("%s: status %d, the nodes received %d requests", path, status, len(seen))
		}
	}
	events := must.Get(send(t, f.balancer, "GET", "/events/", ""))(t)
	defer events.Body.Close()
	if event, err := bufio.NewReader(events.Body).ReadString('\n'); event != "data: 1\n" {
		t.Errorf("an event arrived as %q: %v", event, err)
	}
}

// checkRepetitions checks that the load balancer repeats only requests that may be executed twice.
func (f *fakeNodes) checkRepetitions(t *testing.T, name string) {
	t.Helper()
	key := []string{"Idempotency-Key", "k"}
	for _, test := range []struct {
		method, path string
		header       []string
		repeatedBy   string
	}{
		{"GET", "/fail/", nil, "haproxy nginx caddy"},
		{"GET", "/busy/", nil, "haproxy nginx"},
		{"DELETE", "/fail/", nil, "haproxy nginx"},
		{"POST", "/fail/", nil, ""},
		{"PATCH", "/fail/", nil, ""},
		{"POST", "/busy/", nil, ""},
		{"POST", "/fail/", key, "haproxy nginx"},
		{"PATCH", "/busy/", key, "haproxy nginx"},
		{"PUT", "/fail/", []string{"If-None-Match", "*"}, "nginx"}, // lb/README.md contains a warning
	} {
		body := "{}"
		if test.method == http.MethodGet {
			body = ""
		}
		status, seen := f.exchange(t, test.method, test.path, body, test.header...)
		want := strings.Contains(test.repeatedBy, name)
		if want != (len(seen) == 2) || want != (status == http.StatusOK) || len(seen) == 0 {
			t.Errorf("%s %s %v: status %d after %d attempts; repeated: want %t", test.method, test.path, test.header, status, len(seen), want)
		}
	}
}

// checkTimeouts checks that the load balancer leaves a silent node early, but only with requests that it can send again and
// that don't wait on purpose.
func (f *fakeNodes) checkTimeouts(t *testing.T) {
	t.Helper()
	key := []string{"Idempotency-Key", "k"}
	for _, test := range []struct {
		method, path, body string
		header             []string
		attempts           int
	}{
		{"GET", "/api/sessions/current/events/?late", "", nil, 1},
		{"POST", "/api/sessions/invalidate-all/?late", "{}", key, 1},
		{"PATCH", "/api/sessions/current/?late", "{}", nil, 1},
		{"GET", "/api/sessions/current/?frozen", "", nil, 2},
		{"PUT", "/api/items/carts/a%2Fb/?frozen", strings.Repeat("x", 64<<10), key, 2},
	} {
		began := time.Now()
		status, seen := f.exchange(t, test.method, test.path, test.body, test.header...)
		if took := time.Since(began); status != http.StatusOK || len(seen) != test.attempts || took >= 20*time.Second { // the long timeout
			t.Errorf("%s %s: status %d after %d attempts and %v", test.method, test.path, status, len(seen), took)
		}
	}
}

func TestBalancer_CapsOnlyTheStreamsOfBrowsers(t *testing.T) {
	const stream, most = "/api/sessions/current/events/", 3
	for _, name := range balancers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := startFakeNodes(t, name, "gt 6000", "gt 3", "streams 250", "streams 3", "count 2000", "count 1", "max=4", "max=1")
			open := func(method, path string) *http.Response {
				response := must.Get(send(t, f.balancer, method, path, ""))(t)
				t.Cleanup(func() { response.Body.Close() })
				return response
			}
			for i := range most {
				if got := open("GET", stream); got.StatusCode != http.StatusOK {
					t.Fatalf("stream %d: %s", i+1, got.Status)
				}
			}
			// With another code, the JavaScript client would keep retrying, and the browser wouldn't poll.
			got := open("GET", stream)
			isProblem := got.StatusCode == http.StatusServiceUnavailable && got.Header.Get("Content-Type") == "application/problem+json"
			if !isProblem || !strings.HasPrefix(string(must.Get(io.ReadAll(got.Body))(t)), `{"code":"overloaded"`) {
				t.Errorf("one more stream: %s, %v", got.Status, got.Header)
			}
			for path, method := range map[string]string{"/api/events/": "GET", "/api/sessions/create/": "POST", "/api/sessions/current/": "DELETE"} {
				if got := open(method, path); got.StatusCode != http.StatusOK {
					t.Errorf("%s %s: %s", method, path, got.Status)
				}
			}
		})
	}
}

func TestHAProxy_UsesNodesWithSlowHealthChecks(t *testing.T) {
	t.Parallel()
	f := startFakeNodes(t, "haproxy")
	f.checkTime.Store(int64(400 * time.Millisecond)) // two round trips to a node that is 200 ms away
	before := f.checks.Load()
	must.Do(t, harness.Poll(t.Context(), time.Minute, func() error {
		if f.checks.Load() < before+12 {
			return errors.New("too few health checks")
		}
		return nil
	}))
	if status, _ := f.exchange(t, "GET", "/api/sessions/current/", ""); status != http.StatusOK {
		t.Errorf("status %d", status)
	}
}

func TestBalancer_ManyWritesInProgress(t *testing.T) {
	const writes = 300
	for _, test := range []struct {
		name, query string
		succeed     int            // at least
		attempts    map[string]int // at most
	}{
		{"slow nodes get few retries", "late", writes - 100, map[string]int{"haproxy": writes + 5*100, "nginx": writes + 20}},
		{"a node without a leader fails no write", "reject=n1", writes, map[string]int{"haproxy": 2 * writes, "nginx": 2 * writes}},
		{"overloaded nodes get few retries", "reject=n1&reject=n2&reject=n3", 0, map[string]int{"haproxy": 2*writes + 4*100, "nginx": 3*writes + 3*100}},
	} {
		for balancer, most := range test.attempts {
			t.Run(test.name+"/"+balancer, func(t *testing.T) {
				t.Parallel()
				succeeded, attempts := startFakeNodes(t, balancer).writeAtOnce(t, writes, test.query)
				if succeeded < test.succeed || attempts > most {
					t.Errorf("%d of %d writes succeeded, and the nodes received %d requests", succeeded, writes, attempts)
				}
			})
		}
	}
}

// writeAtOnce sends many writes with an Idempotency-Key, and counts those that succeeded and the requests that the nodes received.
func (f *fakeNodes) writeAtOnce(t *testing.T, writes int, query string) (succeeded, attempts int) {
	var all sync.WaitGroup
	var ok atomic.Int64
	for range writes {
		all.Go(func() {
			if response, err := send(t, f.balancer, "PATCH", "/api/sessions/current/?"+query, "{}", "Idempotency-Key", "k"); err == nil {
				if response.Body.Close(); response.StatusCode == http.StatusOK {
					ok.Add(1)
				}
			}
		})
	}
	all.Wait()
	f.mu.Lock()
	defer f.mu.Unlock()
	return int(ok.Load()), len(f.seen)
}

// A third attempt after two timeouts of 20 s could carry a token whose grace period is over.
func TestHAProxy_RetriesSlowRequestsOnlyOnce(t *testing.T) {
	t.Parallel()
	f := startFakeNodes(t, "haproxy")
	for _, test := range []struct {
		method, path string
		header       []string
		attempts     int
	}{
		{"POST", "/api/sessions/invalidate-all/?broken", []string{"Idempotency-Key", "k"}, 2},
		{"GET", "/api/sessions/current/events/?broken", nil, 2},
		{"DELETE", "/api/sessions/current/?broken", nil, 2},
		{"GET", "/api/sessions/current/?broken", nil, 6},
		{"POST", "/api/sessions/invalidate-all/?broken", nil, 1},
	} {
		if _, seen := f.exchange(t, test.method, test.path, "", test.header...); len(seen) != test.attempts {
			t.Errorf("%s %s: %d attempts, want %d", test.method, test.path, len(seen), test.attempts)
		}
	}
}

// abandon sends a request that freezes, and closes its connection. It returns the node, once the balancer has left it.
func (f *fakeNodes) abandon(t *testing.T, method, path string) (node string) {
	t.Helper()
	conn := must.Get(net.Dial("tcp", f.balancer))(t)
	must.Get(fmt.Fprintf(conn, "%s %s?frozen HTTP/1.1\r\nHost: test\r\nIdempotency-Key: k\r\n\r\n", method, path))(t)
	<-f.frozen
	must.Do(t, conn.Close())
	return <-f.frozen
}

func TestNginx_CountsOnlyAbandonedReadsAsFailures(t *testing.T) {
	for method, wantUsed := range map[string]bool{"GET": false, "PATCH": true} {
		t.Run(method, func(t *testing.T) {
			t.Parallel()
			f := startFakeNodes(t, "nginx")
			frozen, used := f.abandon(t, method, "/api/sessions/current/"), false
			for range 6 {
				response := must.Get(send(t, f.balancer, "GET", "/livez", ""))(t)
				response.Body.Close()
				used = used || response.Header.Get("Holdfast-Node") == frozen
			}
			f.mu.Lock()
			defer f.mu.Unlock()
			if used != wantUsed || method != "GET" && len(f.seen) != 1 {
				t.Errorf("the frozen node is still used: %t; the request was sent %d times", used, len(f.seen))
			}
		})
	}
}

// The second copy could overwrite a newer value. Debian's HAProxy sends one unless abortonclose is in "defaults".
func TestHAProxy_NeverResendsAnAbandonedWrite(t *testing.T) {
	t.Parallel()
	f := startFakeNodes(t, "haproxy")
	f.abandon(t, "PATCH", "/api/sessions/current/")
	must.Get(send(t, f.balancer, "POST", "/?late", ""))(t).Body.Close() // outlasts the delay before a retry
	f.mu.Lock()
	defer f.mu.Unlock()
	if len(f.seen) != 2 {
		t.Errorf("the write was sent %d times", len(f.seen)-1)
	}
}

// With abortonclose, HAProxy would drop the command while it looks for a node that is up.
func TestHAProxy_DeliversRedisCommandsAfterAHalfClose(t *testing.T) {
	t.Parallel()
	node := httptest.NewServer(http.NotFoundHandler()) // in TCP mode, any protocol will do
	t.Cleanup(node.Close)
	free, live := must.Get(harness.FreeAddrs(2))(t), node.Listener.Addr().String()
	redis := strings.NewReplacer(":6379", free[0], "127.0.0.1:7391", free[1], "127.0.0.1:7392", live, "127.0.0.1:7393", live)
	const last = "frontend stats"
	startFakeNodes(t, "haproxy", last, redis.Replace(read(t, "lb/haproxy-redis.cfg"))+last)
	for range 6 {
		conn := must.Get(net.Dial("tcp", free[0]))(t).(*net.TCPConn)
		defer conn.Close()
		must.Get(io.WriteString(conn, "GET / HTTP/1.0\r\n\r\n"))(t)
		must.Do(t, conn.CloseWrite())
		if response, err := io.ReadAll(conn); len(response) == 0 {
			t.Fatalf("no response: %v", err)
		}
	}
}

func TestBalancer_LogsFailuresWithoutCredentials(t *testing.T) {
	failure := map[string]string{"nginx": "/api/", "caddy": "/api/", "apache2": "error reading status line"}
	for _, name := range balancers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := startFakeNodes(t, name, "Listen 8000", "CustomLog /dev/stderr %r\nListen 8000") // as on Debian
			paths := []string{"/api/items/a/b%2Fs3cret/?broken", "/api/sessions/by-id/s3cret/?broken", "/api/users/?broken=s3cret"}
			if name == "nginx" {
				paths = []string{"/api/users/?broken"} // lb/README.md contains a warning
			}
			for _, path := range paths {
				status, _ := f.exchange(t, "POST", path, "{}",
					"Holdfast-Session", "s3cret", "Authorization", "Bearer s3cret", "Cookie", "holdfast=s3cret")
				if status != http.StatusBadGateway {
					t.Errorf("%s: status %d", path, status)
				}
			}
			var log string
			must.Do(t, harness.Poll(t.Context(), 30*time.Second, func() error {
				log = read(t, f.logFile)
				if name != "haproxy" && strings.Count(log, failure[name]) < len(paths) { // HAProxy logs no requests
					return fmt.Errorf("the log lacks a failed request:\n%s", log)
				}
				return nil
			}))
			if strings.Contains(log, "s3cret") {
				t.Errorf("the log has a secret:\n%s", log)
			}
		})
	}
}

// Browsers use only the first such header, and nginx puts the node's before its own.
func TestNginx_SendsOnlyTheSitesHSTS(t *testing.T) {
	t.Parallel()
	const own = "add_header Strict-Transport-Security"
	f := startFakeNodes(t, "nginx", "#             "+own, own)
	free := must.Get(harness.FreeAddrs(2))(t)
	proxy{"nginx", needed.Program(t, "nginx")}.start(t, free, f.addrs, "proxy_read_timeout 1h;", own+" max-age=31536000;")
	for addr, path := range map[string]string{f.balancer: "/api/sessions/current/", free[0]: "/auth/login"} {
		response := must.Get(send(t, addr, "GET", path, ""))(t)
		response.Body.Close()
		if got := response.Header["Strict-Transport-Security"]; !slices.Equal(got, []string{"max-age=31536000"}) {
			t.Errorf("%s: got %q", path, got)
		}
	}
}

// All load balancers use the same nodes at the same time.
func TestBalancer_RollingRestartFailsNoRequest(t *testing.T) {
	needed.Time(t)
	var children harness.Children
	t.Cleanup(children.KillAll)
	cluster := must.Get(harness.StartCluster(t.Context(), &children, harness.ClusterConfig{
		Bin: binary, Dir: t.TempDir(), Size: 3,
		Args: []string{"--trusted-proxies", "127.0.0.1/32", "--insecure-cookies", "--drain-wait", "2500ms"}, // no load balancer needs longer to notice
	}))(t)
	var addrs []string
	var clients sync.WaitGroup
	stop := make(chan struct{})
	for _, name := range balancers {
		if _, err := harness.Program(name); err != nil {
			t.Run(name, func(t *testing.T) { needed.Program(t, name) })
			continue
		}
		addr, _ := runBalancer(t, name, cluster.Addrs())
		addrs = append(addrs, addr)
		options := load.Options{Addrs: []string{addr}, Profile: load.Write, Clients: 20, RatePerSecond: 100, Duration: 5 * time.Minute, Key: cluster.Service, Stop: stop}
		tokens, _, err := load.Preload(t.Context(), options, 20)
		must.Do(t, err)
		options.Tokens = tokens
		clients.Go(func() {
			result, err := load.Run(t.Context(), options)
			if err != nil || result.Errors+result.Abandoned > 0 || result.Operations < 200 {
				t.Errorf("%s: %d requests succeeded, %d failed, %d timed out: %s, %v", name, result.Operations, result.Errors, result.Abandoned, result.MostFrequentError(), err)
			}
			t.Logf("%s: %d requests succeeded; writes paused for at most %.0f ms", name, result.Operations, result.Writes.LongestGapMS)
		})
	}
	defer clients.Wait()
	defer close(stop)
	// Restart the leader first. Each node must receive requests again before the next one is stopped.
	leader := must.Get(cluster.Leader(t.Context()))(t)
	first := slices.Index(cluster.Nodes, leader)
	for _, n := range slices.Concat(cluster.Nodes[first:], cluster.Nodes[:first]) {
		must.Do(t, n.Terminate(t.Context()))
		must.Do(t, n.Start())
		must.Do(t, n.AwaitReady(t.Context()))
		for _, addr := range addrs {
			must.Do(t, harness.AwaitUse(t.Context(), addr, n.ID))
		}
	}
}

func TestBalancer_BlockedCommandsSuggestANode(t *testing.T) {
	needed.Time(t)
	var children harness.Children
	t.Cleanup(children.KillAll)
	config := harness.ClusterConfig{Bin: binary, Dir: t.TempDir(), Size: 3}
	cluster := must.Get(harness.StartCluster(t.Context(), &children, config))(t)
	run := func(addr string, command ...string) (int, string) {
		return holdfast(t, []string{"HOLDFAST_ADDR=" + addr, "HOLDFAST_KEY=" + cluster.Operator}, command...)
	}
	const remedy = "a node's own address"
	node, backup := cluster.Addrs()[0], filepath.Join(t.TempDir(), "backup")
	for range 60 { // nginx rejects a body of over 2 MiB with 413
		random := make([]byte, 45000)
		rand.Read(random)
		body := fmt.Sprintf(`{"data":{"a":%q}}`, base64.StdEncoding.EncodeToString(random))
		must.Get(send(t, node, "POST", "/api/sessions/create/", body,
			"Authorization", "Bearer "+cluster.Service, "Content-Type", "application/json"))(t).Body.Close()
	}
	run(node, "snapshot", "save", backup)
	commands := [][]string{
		{"keys", "list"},
		{"cluster", "status"},
		{"cluster", "promote", "n1"},
		{"doctor"},
		{"rescue"},
		{"webhooks", "list"},
		{"snapshot", "save", "copy"},
		{"snapshot", "restore", "--yes", backup},
	}
	for _, name := range balancers {
		addr, _ := runBalancer(t, name, cluster.Addrs())
		for _, command := range commands {
			_, said := run(addr, command...)
			if !strings.Contains(said, remedy) || strings.Contains(said, "older") || strings.Contains(said, "admin-addr") {
				t.Errorf("%s, %v: %s", name, command, said)
			}
			if name == "nginx" && slices.Contains(command, "restore") && !strings.Contains(said, "(413)") {
				t.Errorf("the backup isn't too large for nginx: %s", said)
			}
		}
	}
	for _, command := range commands {
		if code, said := run(node, command...); code != 0 || strings.Contains(said, remedy) {
			t.Errorf("%v at a node: exit code %d: %s", command, code, said)
		}
	}
	if _, said := run(node, "webhooks", "delete", "unknown"); !strings.Contains(said, "404") || strings.Contains(said, remedy) {
		t.Errorf("a node's own 404: %s", said)
	}
}
