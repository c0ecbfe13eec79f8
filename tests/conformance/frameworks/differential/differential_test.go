package differential

import (
	"context"
	"flag"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/internal/must"
	"github.com/holdfastdb/holdfast/client/internal/nodes"
)

var (
	runAll   = flag.Bool("all", false, "run all cases instead of a sample")
	seed     = flag.Uint64("seed", 1, "the seed of the sample")
	selected = flag.String("case", "", "run the cases whose names match this regular expression")
	maxShown = flag.Int("show", 40, "how many unlisted differences to print")
)

const (
	sampleSize = 200 // of cases with one request, and again of overlaps
	workers    = 8
)

// framework describes a framework's app to the driver.
type framework struct {
	start        func(*testing.T, settings) (url string)
	calls        []call
	hasCallbacks bool
	doubleClicks []testCase // see doubleClick
	differences  []difference
	hangs        func(testCase) bool // reports whether the framework never finishes a case, with any store; may be nil
}

// difference is an intended difference from the usual store, or an exception to the rule.
type difference struct {
	reason  string
	matches func(finding) bool
}

// store is the value of the variable STORE.
type store string

const (
	usual    store = "usual"
	unlinked store = "unlinked"
	linked   store = "linked"
)

// aspect is something that the driver observes.
type aspect string

const (
	setUp      aspect = "set-up"
	status     aspect = "status"
	callbacks  aspect = "callbacks" // those that didn't run exactly once
	nextPage   aspect = "next page"
	otherPage  aspect = "other device"
	oldCookie  aspect = "old cookie"            // the page for the cookie from before the request
	oldWrite   aspect = "write with old cookie" // the status, and the page after it
	form       aspect = "form afterward"        // the status of a write, and the page after it
	loginAgain aspect = "login afterward"       // the status of a login, and the page after it

	// These aspects exist only in overlaps.
	statusDuring aspect = "status in the pause"
	nextUser     aspect = "next user"
	revocation   aspect = "revocation" // whether any of the browser's cookies still has the login
)

// result is what the driver has observed in one case with one store.
type result map[aspect]string

// finding is an aspect in which a store has failed a case.
type finding struct {
	testCase
	store     store
	aspect    aspect
	got, want string
}

func (f finding) String() string {
	return fmt.Sprintf("%s [%s] %s: got %q, want %q", f.testCase, f.store, f.aspect, f.got, f.want)
}

// settings configure one instance of an app.
type settings struct {
	store                     store
	node, key, namespace, dir string
}

// run starts an app as a process, and returns its URL. It replaces $HOST and $PORT in the command. The directory is relative to this package.
func (s settings) run(t *testing.T, dir string, env []string, command ...string) string {
	t.Helper()
	address := nodes.FreeAddresses(t, 1)[0]
	host, port, _ := net.SplitHostPort(address)
	command = slices.Clone(command)
	for i := range command {
		command[i] = strings.NewReplacer("$HOST", host, "$PORT", port).Replace(command[i])
	}
	app := nodes.Run(t, dir, append([]string{
		"HOST=" + host, "PORT=" + port, "STORE=" + string(s.store), "NAMESPACE=" + s.namespace, "DATA_DIR=" + s.dir,
		"HOLDFAST_ADDR=" + s.node, "HOLDFAST_KEY=" + s.key,
	}, env...), command...)
	nodes.Await(t, "the app", func() error {
		if app.HasEnded() {
			t.Fatal("the app has ended")
		}
		if got, _ := newBrowser("http://"+address).send(http.MethodGet, "/page"); got != "200" {
			return fmt.Errorf("status %s", got)
		}
		return nil
	})
	return "http://" + address
}

// tool returns the path of a program that `scripts/ci-packages frameworks` installs, such as node or gunicorn.
func tool(t *testing.T, name string) string {
	t.Helper()
	path := filepath.Join(must.Get(os.UserHomeDir())(t), ".cache", "holdfast", "frameworks", "bin", name)
	if _, err := os.Stat(path); err != nil {
		t.Fatalf("run `make differential`, which installs the frameworks: %v", err)
	}
	return path
}

// driver plays the browsers and the operator.
type driver struct {
	hasCallbacks bool
	apps         map[store]string
	operator     *holdfast.Client
	barrier      string   // the URL that a paused handler requests
	pauses       sync.Map // has the function to run during a pause, by the path of its barrier
}

// test runs the cases, and fails on any finding that isn't listed.
func (f framework) test(t *testing.T) {
	cluster := nodes.StartOne(t)
	d := &driver{hasCallbacks: f.hasCallbacks, apps: map[store]string{}}
	d.operator = must.Get(holdfast.New(holdfast.Config{Addresses: cluster.Addresses(), Key: cluster.Operator}))(t)
	defer d.operator.Close()
	barrier := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if act, ok := d.pauses.LoadAndDelete(r.URL.Path); ok {
			act.(func())()
		}
	}))
	defer barrier.Close()
	d.barrier = barrier.URL
	for _, s := range []store{usual, unlinked, linked} {
		d.apps[s] = f.start(t, settings{s, cluster.Nodes[0].URL, cluster.Key, string(s), nodes.MemoryDir(t)})
	}

	cases := f.cases(t)
	findings := make([][]finding, len(cases))
	var running sync.WaitGroup
	for worker := range workers {
		running.Go(func() {
			for i := worker; i < len(cases); i += workers {
				findings[i] = d.check(cases[i])
			}
		})
	}
	running.Wait()
	f.report(t, findings)
}

// cases returns the cases that the flags select.
func (f framework) cases(t *testing.T) []testCase {
	alone, overlapping := casesAlone(f.calls), overlaps(f.calls)
	if !*runAll && *selected == "" {
		alone, overlapping = sample(alone, sampleSize, *seed), sample(overlapping, sampleSize, *seed)
	}
	pattern := must.Get(regexp.Compile(*selected))(t)
	cases := slices.DeleteFunc(slices.Concat(alone, overlapping, f.doubleClicks), func(c testCase) bool {
		return !pattern.MatchString(c.String()) || f.hangs != nil && f.hangs(c)
	})
	if len(cases) == 0 {
		t.Fatalf("no case matches %q", *selected)
	}
	return cases
}

// report sorts the findings of each case into listed and unlisted ones.
func (f framework) report(t *testing.T, findings [][]finding) {
	listed, unlisted := make([]int, len(f.differences)), 0
	for _, each := range slices.Concat(findings...) {
		i := slices.IndexFunc(f.differences, func(d difference) bool { return each.aspect != setUp && d.matches(each) })
		if i >= 0 {
			listed[i]++
			continue
		}
		unlisted++
		if unlisted <= *maxShown {
			t.Error(each)
		}
	}
	for i, d := range f.differences {
		t.Logf("%d listed: %s", listed[i], d.reason)
		if listed[i] == 0 && *runAll && *selected == "" {
			t.Errorf("this difference no longer occurs, so remove it from the list: %s", d.reason)
		}
	}
	t.Logf("%d cases, %d unlisted differences", len(findings), unlisted)
	if unlisted > 0 {
		t.Fail()
	}
}

// check runs a case with each store.
func (d *driver) check(c testCase) []finding {
	stores, reference := []store{linked}, result{}
	if c.actor != operator { // operators reach only linked logins
		stores, reference = []store{unlinked, linked}, d.play(c, usual)
	}
	if reference[setUp] != "" {
		return []finding{{c, usual, setUp, reference[setUp], ""}}
	}
	var findings []finding
	for _, s := range stores {
		got, want := d.play(c, s), maps.Clone(reference)
		if c.actor != "" {
			want = c.rule(s, got, reference)
		}
		want[setUp] = ""
		for _, a := range slices.Sorted(maps.Keys(want)) {
			if got[a] != want[a] {
				findings = append(findings, finding{c, s, a, got[a], want[a]})
			}
		}
	}
	return findings
}

// rule returns what a store must give in an overlap. It leaves out the aspects that may have any value.
func (c testCase) rule(s store, got, reference result) result {
	want := result{form: "works", loginAgain: "works"}
	if c.actor == operator && got[statusDuring] != "" {
		want[statusDuring] = "200"
	}
	sharesKey := c.actor == sameBrowser
	switch {
	case c.actor == secondClick:
		want[nextUser] = ada
	case c.actor == operator || c.during.does(revokes) || sharesKey && c.during.does(leaves):
		if s == linked && got[statusDuring] == "200" && c.mustStayRevoked() {
			want[revocation] = "final"
		}
	case sharesKey && (c.during.does(changesKey) || c.program.beforePause().does(changesKey|leaves)):
		// The browser may keep either cookie, but nobody has logged it out.
		if got[nextUser] == "" && !c.program.does(leaves) {
			want[nextUser] = reference[nextUser]
		}
	default:
		want[status], want[statusDuring], want[nextUser] = reference[status], reference[statusDuring], reference[nextUser]
	}
	return want
}

// mustStayRevoked reports whether the pause ends the login that the request holds, and no exception of the rule applies.
func (c testCase) mustStayRevoked() bool {
	before := c.program.beforePause()
	if c.start != loggedIn || before.does(leaves) || c.program.does(revokes) {
		return false
	}
	if after := c.program[len(before):]; after.has(reload) && after.has(login) {
		return false // a request that has read its session again may find none, and log in like any guest
	}
	if c.actor == sameBrowser { // its cookie no longer names the login after a key change
		return c.during.does(leaves) && !before.does(changesKey)
	}
	return true
}

// play runs a case with one store.
func (d *driver) play(c testCase, s store) result {
	b := newBrowser(d.apps[s])
	device, seen := b.newDevice(), result{}
	prepare := func(b browser, p program) {
		if status := b.run(p, "old", ""); status != "200" || len(b.cookies) == 0 {
			seen[setUp] = fmt.Sprintf("%q has status %s, and sets %d cookies", p, status, len(b.cookies))
		}
	}
	hasDevice := c.actor == otherDevice || c.actor == "" && c.program.does(revokes)
	if hasDevice {
		prepare(device, program{login})
	}
	switch c.start {
	case guest:
		prepare(b, program{write})
	case loggedIn:
		prepare(b, program{login, write})
	}
	if c.actor != "" {
		d.playOverlap(c, b, device, seen)
		return seen
	}

	old := b.clone()
	seen[status] = b.run(c.program, "new", "")
	if d.hasCallbacks {
		_, seen[callbacks] = b.newDevice().send(http.MethodGet, "/callbacks?user="+ada+b.suffix)
	}
	seen[nextPage] = b.page()
	if hasDevice {
		seen[otherPage] = device.page()
	}
	if c.start != noCookie {
		seen[oldCookie] = old.clone().page()
		seen[oldWrite] = old.run(program{write}, "late", "") + " " + old.page()
	}
	seen[form] = b.run(program{write}, "form", "") + " " + b.page()
	seen[loginAgain] = b.run(program{login}, "", "") + " " + b.page()
	return seen
}

func (d *driver) playOverlap(c testCase, b, device browser, seen result) {
	old, during := b.clone(), make(chan string, 1)
	path := "/" + b.suffix
	d.pauses.Store(path, func() { during <- d.act(c, b, device) })
	seen[status] = b.run(c.program, "new", d.barrier+path)
	if _, skipped := d.pauses.LoadAndDelete(path); !skipped { // a call before the pause may have failed
		seen[statusDuring] = <-during
	}
	seen[nextUser], seen[revocation] = userOf(b.page()), "final"
	if seen[nextUser] == ada || userOf(old.page()) == ada {
		seen[revocation] = "undone"
	}
	seen[form], seen[loginAgain] = "works", "works"
	if status, page := b.run(program{write}, "form", ""), b.page(); !strings.HasSuffix(page, "note=form") {
		seen[form] = status + " " + page
	}
	if status, page := b.run(program{login}, "", ""), b.page(); userOf(page) != ada {
		seen[loginAgain] = status + " " + page
	}
}

// act does what happens during a case's pause, and returns the status.
func (d *driver) act(c testCase, b, device browser) string {
	switch c.actor {
	case operator:
		_, err := d.operator.User(ada + b.suffix).RevokeAll(context.Background())
		if err != nil {
			return err.Error()
		}
		return "200"
	case otherDevice:
		return device.run(c.during, "during", "")
	default:
		return b.run(c.during, "during", "")
	}
}
