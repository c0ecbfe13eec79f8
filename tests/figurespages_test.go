package tests

import (
	"fmt"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/internal/testing/results"
)

var pageNames = map[string]string{
	"page-express": "Express", "page-next": "Next.js", "page-django": "Django", "page-fastapi": "FastAPI", "page-go": "Go",
	"redis": "Redis", "postgres": "PostgreSQL", "holdfast": "Holdfast", "holdfast-http": "Holdfast, `httpTransport`",
}

// ratio returns a page's cost in the app, divided by that of the same page with Redis.
func (f figures) ratio(row, page, store string, connections int) float64 {
	all := record[results.Bench](f.t, "pages").Pages
	at := slices.IndexFunc(all, func(p results.Page) bool {
		return p.Row == row && p.Page == page && p.Store == store && p.Connections == connections
	})
	if at < 0 || all[at].Ratio == 0 {
		f.t.Fatalf("pages.json has no ratio for the %s page of %s with %s", page, row, store)
	}
	return all[at].Ratio
}

func (f figures) pages() string {
	rows := []string{"Page | Store | App's CPU time ÷ Redis, 32 connections | With 1 connection"}
	for _, p := range record[results.Bench](f.t, "pages").Pages {
		if p.Connections > 1 && strings.HasPrefix(p.Store, "holdfast") {
			rows = append(rows, fmt.Sprintf("%s, %s | %s | %.1f | %.1f", pageNames[p.Row], p.Page, pageNames[p.Store], p.Ratio, f.ratio(p.Row, p.Page, p.Store, 1)))
		}
	}
	return table(rows)
}

func (f figures) pageDetails() string {
	rows := []string{"Page, 32 connections | Store | Per second | App's CPU time | Store's CPU time"}
	for _, p := range record[results.Bench](f.t, "pages").Pages {
		if p.Connections > 1 {
			rows = append(rows, fmt.Sprintf("%s, %s | %s | %s | %s µs | %s µs",
				pageNames[p.Row], p.Page, pageNames[p.Store], rounded(p.PerSecond), grouped(int(p.AppCPU)), grouped(int(p.StoreCPU))))
		}
	}
	return table(rows)
}

// pageHeadline gives the range of the whole table "pages".
func (f figures) pageHeadline() string {
	costs := make(map[string][]float64)
	for _, p := range record[results.Bench](f.t, "pages").Pages {
		if strings.HasPrefix(p.Store, "holdfast") {
			costs[p.Page] = append(costs[p.Page], p.Ratio)
		}
	}
	return fmt.Sprintf("Compared with Redis, a page that only reads its session costs your app [%.1f to %.1f times the CPU time](docs/performance.md#what-a-page-costs),\n"+
		"and one that writes it %.1f to %.1f times, depending on the framework, its transport, and the load.\n",
		slices.Min(costs["read"]), slices.Max(costs["read"]), slices.Min(costs["write"]), slices.Max(costs["write"]))
}
