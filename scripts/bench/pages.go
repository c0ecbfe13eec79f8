package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/holdfastdb/holdfast/internal/load"
	"github.com/holdfastdb/holdfast/internal/testing/results"
)

// application is one of the web applications in the directory pages.
type application struct {
	row           string
	command       string // with $HOST, $PORT, and $STORE
	stores, pages []string
}

var applications = []application{
	{"page-express", "node express.js", []string{"redis", "postgres", "holdfast", "holdfast-http"}, []string{"read", "write"}},
	{"page-next", "node node_modules/next/dist/bin/next start next --hostname=$HOST --port=$PORT", []string{"redis", "holdfast", "holdfast-http"}, []string{"read"}},
	{"page-django", "gunicorn page_django:app --threads=4 --keep-alive=600 --bind=$HOST:$PORT", []string{"redis", "postgres", "holdfast"}, []string{"read", "write"}},
	{"page-fastapi", "uvicorn page_fastapi:$STORE --no-access-log --host=$HOST --port=$PORT", []string{"redis", "holdfast"}, []string{"read"}},
	{"page-go", "./scs", []string{"redis", "holdfast"}, []string{"read", "write"}},
	// This row comes last, because startBackend changes the environment.
	{"page-example", "node node_modules/next/dist/bin/next start example --hostname=$HOST --port=$PORT", []string{"holdfast"}, []string{dashboard}},
}

const manyConnections = 32

// measurePages measures what a page of a web application costs with each session store.
func (b *bench) measurePages(ctx context.Context) error {
	chosen := slices.DeleteFunc(slices.Clone(applications), func(a application) bool { return !b.selected(a.row) })
	if len(chosen) == 0 {
		return nil
	}
	stores := &pageStores{bench: b}
	defer stores.stop()
	if err := stores.start(ctx); err != nil {
		return err
	}
	for _, a := range chosen {
		if err := b.measureApplication(ctx, a, stores); err != nil {
			return fmt.Errorf("%s: %w", a.row, err)
		}
	}
	return nil
}

func (b *bench) measureApplication(ctx context.Context, a application, stores *pageStores) (err error) {
	var backendURL string
	var backendPIDs []int
	if a.pages[0] == dashboard {
		if backendURL, backendPIDs, err = stores.startBackend(ctx); err != nil {
			return err
		}
	}
	var sites []*site
	for _, store := range a.stores {
		if _, err := os.Stat(filepath.Join(stores.apps, "node_modules/@holdfast/node/dist/http")); err != nil && store == "holdfast-http" {
			b.say("these client libraries have no transport for Node.js")
			continue
		}
		process, addr, err := stores.serve(ctx, a.command, store)
		if err != nil {
			return err
		}
		s := &site{
			store: store, url: "http://" + addr, pid: process.PID(), storePIDs: stores.pids[strings.TrimSuffix(store, "-http")],
			cookies: make([]string, b.users), transport: &http.Transport{MaxIdleConnsPerHost: manyConnections, DisableCompression: true},
			backendURL: backendURL, backendPIDs: backendPIDs, nodes: stores.nodes,
		}
		defer interrupt(process)
		sites = append(sites, s)
	}
	for _, page := range a.pages {
		for _, connections := range []int{manyConnections, 1} {
			if err := b.compareSites(ctx, a.row, page, connections, sites); err != nil {
				return err
			}
		}
	}
	return nil
}

// compareSites lets the sites take turns, so that a change in the machine's speed hits all of them. The first site uses Redis, if any does. It
// reports the median of each figure, including the ratio to Redis within a turn.
func (b *bench) compareSites(ctx context.Context, row, page string, connections int, sites []*site) error {
	// After a minute, a session's next read also extends it. With old logins, the share of such reads would depend on the machine's speed.
	for _, s := range sites {
		clear(s.cookies)
		if _, err := s.load(ctx, "login", load.Options{Clients: manyConnections, Count: uint64(b.users)}); err != nil {
			return err
		}
	}
	length := b.cell / 5
	if page == dashboard {
		length *= 3 // a page takes over half a second with many connections
	}
	turns := make([][]results.Page, len(sites))
	for turn := range b.warmUps + b.pageTurns {
		for i, s := range sites {
			p, err := s.load(ctx, page, load.Options{Clients: connections, Duration: length})
			if err != nil {
				return err
			}
			turns[i] = append(turns[i], p)
			turns[i][turn].Ratio = p.AppCPU / max(1, turns[0][turn].AppCPU)
		}
	}
	for i, s := range sites {
		median := func(figure func(results.Page) float64) float64 {
			sorted := slices.SortedFunc(slices.Values(turns[i][b.warmUps:]), func(x, y results.Page) int { return cmp.Compare(figure(x), figure(y)) })
			return math.Round(figure(sorted[b.pageTurns/2]))
		}
		p := results.Page{
			Row: row, Page: page, Connections: connections, Store: s.store,
			PerSecond:  median(func(p results.Page) float64 { return p.PerSecond }),
			AppCPU:     median(func(p results.Page) float64 { return p.AppCPU }),
			StoreCPU:   median(func(p results.Page) float64 { return p.StoreCPU }),
			Ratio:      median(func(p results.Page) float64 { return 100 * p.Ratio }) / 100,
			BackendCPU: median(func(p results.Page) float64 { return p.BackendCPU }),
			Calls:      median(func(p results.Page) float64 { return 10 * p.Calls }) / 10,
		}
		more := fmt.Sprintf("%.2f × Redis", p.Ratio)
		if page == dashboard {
			p.Ratio, more = 0, fmt.Sprintf("plus %.0f in Django", p.BackendCPU)
		}
		b.results.Pages = append(b.results.Pages, p)
		b.print(row, fmt.Sprintf("%-5s %2d connections, %s", page, connections, s.store),
			fmt.Sprintf("%5.0f/s, CPU %.0f µs in the app (%s) and %.0f in the store, %.1f calls to nodes", p.PerSecond, p.AppCPU, more, p.StoreCPU, p.Calls))
	}
	return nil
}

// site is a running application with one store.
type site struct {
	store, url string
	pid        int
	storePIDs  []int
	transport  *http.Transport
	cookies    []string // of each user
	requests   atomic.Int64
	nodes      *cluster

	// Only the dashboard has a backend, which also logs its users in.
	backendURL  string
	backendPIDs []int
}

// load requests a page for one user after the other.
func (s *site) load(ctx context.Context, page string, o load.Options) (results.Page, error) {
	defer s.transport.CloseIdleConnections()
	o.Profile, o.Timeout = load.Get, time.Minute
	o.Send = func(ctx context.Context, _ int, _ string) error {
		return s.visit(ctx, page, int(s.requests.Add(1))%len(s.cookies))
	}
	callsBefore, err := s.nodes.calls(ctx)
	if err != nil {
		return results.Page{}, err
	}
	app, backend, store := familyCPU(s.pid), familyCPU(s.backendPIDs...), familyCPU(s.storePIDs...)
	r, err := load.Run(ctx, o)
	if err == nil && r.Errors > 0 {
		err = fmt.Errorf("/%s with %s: %s", page, s.store, r.MostFrequentError())
	}
	perPage := func(cpu time.Duration) float64 { return float64(cpu.Microseconds()) / float64(max(r.Operations, 1)) }
	p := results.Page{
		PerSecond: r.OperationsPerSecond, AppCPU: perPage(familyCPU(s.pid) - app), StoreCPU: perPage(familyCPU(s.storePIDs...) - store),
		BackendCPU: perPage(familyCPU(s.backendPIDs...) - backend),
	}
	calls, unread := s.nodes.calls(ctx)
	p.Calls = (calls - callsBefore) / float64(max(r.Operations, 1))
	return p, cmp.Or(err, unread)
}

// visit requests a page, and checks that it shows the right user.
func (s *site) visit(ctx context.Context, page string, user int) error {
	name, url := fmt.Sprint("user", user), s.url+"/"+page
	switch page {
	case "login":
		url = cmp.Or(s.backendURL, s.url) + "/login?user=" + name
	case dashboard:
		url = fmt.Sprintf("%s/tenant/00000000-0000-0000-0000-%012x/dashboard", s.url, user)
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	request.Header.Set("Cookie", s.cookies[user])
	response, err := s.transport.RoundTrip(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil || string(body) != name && !strings.Contains(string(body), "<h1>"+name+"</h1>") {
		return fmt.Errorf("%s got status %d and %.100q: %v", name, response.StatusCode, body, err)
	}
	if page == "login" {
		for _, c := range response.Cookies() {
			s.cookies[user] += c.Name + "=" + c.Value + "; "
		}
	}
	return nil
}
