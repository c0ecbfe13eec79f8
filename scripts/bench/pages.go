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

func (b *bench) measureApplication(ctx context.Context, a application, stores *pageStores) error {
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

// compareSites lets the sites take turns, so that a change in the machine's speed hits all of them. The first site uses Redis. It
// reports the median of each figure, including the ratio to Redis within a turn.
func (b *bench) compareSites(ctx context.Context, row, page string, connections int, sites []*site) error {
	// After a minute, a session's next read also extends it. With old logins, the share of such reads would depend on the machine's speed.
	for _, s := range sites {
		clear(s.cookies)
		if _, err := s.load(ctx, "login", load.Options{Clients: manyConnections, Count: uint64(b.users)}); err != nil {
			return err
		}
	}
	turns := make([][]results.Page, len(sites))
	for turn := range b.warmUps + b.pageTurns {
		for i, s := range sites {
			p, err := s.load(ctx, page, load.Options{Clients: connections, Duration: b.cell / 5})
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
			PerSecond: median(func(p results.Page) float64 { return p.PerSecond }),
			AppCPU:    median(func(p results.Page) float64 { return p.AppCPU }),
			StoreCPU:  median(func(p results.Page) float64 { return p.StoreCPU }),
			Ratio:     median(func(p results.Page) float64 { return 100 * p.Ratio }) / 100,
		}
		b.results.Pages = append(b.results.Pages, p)
		b.print(row, fmt.Sprintf("%-5s %2d connections, %s", page, connections, s.store),
			fmt.Sprintf("%5.0f/s, CPU %.0f µs in the app (%.2f × Redis) and %.0f in the store", p.PerSecond, p.AppCPU, p.Ratio, p.StoreCPU))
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
}

// load requests a page for one user after the other.
func (s *site) load(ctx context.Context, page string, o load.Options) (results.Page, error) {
	defer s.transport.CloseIdleConnections()
	o.Profile, o.Timeout = load.Get, time.Minute
	o.Send = func(ctx context.Context, _ int, _ string) error {
		return s.visit(ctx, page, int(s.requests.Add(1))%len(s.cookies))
	}
	app, store := familyCPU(s.pid), familyCPU(s.storePIDs...)
	r, err := load.Run(ctx, o)
	if err == nil && r.Errors > 0 {
		err = fmt.Errorf("/%s with %s: %s", page, s.store, r.MostFrequentError())
	}
	perPage := func(cpu time.Duration) float64 { return float64(cpu.Microseconds()) / float64(max(r.Operations, 1)) }
	return results.Page{
		PerSecond: r.OperationsPerSecond, AppCPU: perPage(familyCPU(s.pid) - app), StoreCPU: perPage(familyCPU(s.storePIDs...) - store),
	}, err
}

// visit requests a page, and checks that it shows the right user.
func (s *site) visit(ctx context.Context, page string, user int) error {
	name, url := fmt.Sprint("user", user), s.url+"/"+page
	if page == "login" {
		url += "?user=" + name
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
	if err != nil || string(body) != name {
		return fmt.Errorf("%s got status %d and %.100q: %v", name, response.StatusCode, body, err)
	}
	if page == "login" {
		for _, c := range response.Cookies() {
			s.cookies[user] += c.Name + "=" + c.Value + "; "
		}
	}
	return nil
}
