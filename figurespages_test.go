package holdfast

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/scripts/results"
)

var pageNames = map[string]string{
	"page-express": "Express", "page-next": "Next.js", "page-django": "Django", "page-fastapi": "FastAPI", "page-go": "Go",
	"redis": "Redis", "postgres": "PostgreSQL", "holdfast": "Holdfast", "holdfast-http": "Holdfast, `httpTransport`",
}

// pages compares each page with the same page on Redis.
func (f figures) pages() string {
	all := record[results.Bench](f.t, "pages").Pages
	rows := []string{"Page | Store | App's CPU time ÷ Redis, 32 connections | With 1 connection"}
	for _, p := range all {
		cost := func(store string, connections int) float64 {
			return all[slices.IndexFunc(all, func(q results.Page) bool {
				return q.Row == p.Row && q.Page == p.Page && q.Store == store && q.Connections == connections
			})].AppCPU
		}
		if p.Connections > 1 && strings.HasPrefix(p.Store, "holdfast") {
			rows = append(rows, fmt.Sprintf("%s, %s | %s | %.1f | %.1f",
				pageNames[p.Row], p.Page, pageNames[p.Store], p.AppCPU/cost("redis", p.Connections), cost(p.Store, 1)/cost("redis", 1)))
		}
	}
	return table(rows)
}

func (f figures) pageDetails() string {
	rows := []string{"Page, 32 connections | Store | Per second | 99th percentile | App's CPU time | Store's CPU time"}
	for _, p := range record[results.Bench](f.t, "pages").Pages {
		if p.Connections > 1 {
			rows = append(rows, fmt.Sprintf("%s, %s | %s | %s | %.0f ms | %s µs | %s µs",
				pageNames[p.Row], p.Page, pageNames[p.Store], rounded(p.PerSecond), p.P99/1e3, grouped(int(p.AppCPU)), grouped(int(p.StoreCPU))))
		}
	}
	return table(rows)
}

// pageHeadline gives the range over all frameworks, each set up as in its guide.
func (f figures) pageHeadline() string {
	redis, costs := make(map[string]float64), make(map[string][]float64)
	for _, p := range record[results.Bench](f.t, "pages").Pages {
		switch {
		case p.Connections == 1:
		case p.Store == "redis":
			redis[p.Row+p.Page] = p.AppCPU
		case p.Store == "holdfast-http", p.Store == "holdfast" && p.Row != "page-express":
			costs[p.Page] = append(costs[p.Page], p.AppCPU/redis[p.Row+p.Page])
		}
	}
	return fmt.Sprintf("Compared with Redis, a page that only reads its session costs your app [%.1f to %.1f times the CPU time](docs/performance.md#what-a-page-costs),\n"+
		"and one that writes it %.1f to %.1f times, depending on the framework.\n",
		slices.Min(costs["read"]), slices.Max(costs["read"]), slices.Min(costs["write"]), slices.Max(costs["write"]))
}
