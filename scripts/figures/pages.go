package main

import (
	"fmt"
	"strings"

	"github.com/holdfastdb/holdfast/internal/testing/results"
)

var pageNames = map[string]string{
	"page-express": "Express", "page-next": "Next.js", "page-django": "Django", "page-fastapi": "FastAPI", "page-go": "Go",
	"holdfast-http": ", `httpTransport`",
}

// pageRatios divides a quantity of the selected pages by that of the same pages with another store, if they have one.
func pageRatios(selects func(results.Page) bool, other string, quantity func(results.Page) float64) (each []float64) {
	all := record[results.Bench]("pages").Pages
	for _, p := range all {
		for _, o := range all {
			if selects(p) && o.Store == other && o.Row == p.Row && o.Page == p.Page && o.Connections == p.Connections {
				each = append(each, quantity(p)/quantity(o))
			}
		}
	}
	return each
}

// appCPU is relative to Redis within each turn, which cancels the machine's drift.
func appCPU(p results.Page) float64 { return p.Ratio }

func pageRate(p results.Page) float64 { return p.PerSecond }

func isOurs(p results.Page) bool { return strings.HasPrefix(p.Store, "holdfast") }

func pages() string {
	rows := []string{"Page | App's CPU time ÷ Redis | App's CPU time ÷ PostgreSQL | Pages per second ÷ Redis | Pages per second ÷ PostgreSQL | Nodes' CPU time"}
	for _, p := range record[results.Bench]("pages").Pages {
		if p.Connections == 1 || !isOurs(p) || p.Page == "dashboard" {
			continue
		}
		same := func(o results.Page) bool { return o.Row == p.Row && o.Page == p.Page && o.Store == p.Store }
		ratio := func(other string, quantity func(results.Page) float64) string {
			if each := pageRatios(same, other, quantity); each != nil {
				return span(each)
			}
			return ""
		}
		rows = append(rows, fmt.Sprintf("%s, %s%s | %s | %s | %s | %s | %s", pageNames[p.Row], p.Page, pageNames[p.Store],
			ratio("redis", appCPU), ratio("postgres", appCPU), ratio("redis", pageRate), ratio("postgres", pageRate), milliseconds(p.StoreCPU/1e3)))
	}
	return table(rows) + fmt.Sprintf("\n\nCompared with Redis, your app needs %s more CPU time per page, and %s for a Django read.",
		extraCPU(isOurs), extraCPU(ourPage("page-django", "read")))
}

func ourPage(row, page string) func(results.Page) bool {
	return func(p results.Page) bool { return p.Store == "holdfast" && p.Row == row && p.Page == page }
}

// extraCPU returns how much more CPU time the app needs for the selected pages than with Redis.
func extraCPU(selects func(results.Page) bool) string {
	var each []float64
	for _, p := range record[results.Bench]("pages").Pages {
		if selects(p) && p.Page != "dashboard" {
			each = append(each, (p.AppCPU-p.AppCPU/p.Ratio)/1e3)
		}
	}
	return span(each) + " ms"
}

func dashboard() string {
	rows := []string{"Connections | Calls per page | CPU time of Next.js | Django | All nodes"}
	for _, p := range record[results.Bench]("pages").Pages {
		if p.Page == "dashboard" {
			rows = append(rows, fmt.Sprintf("%d | %.1f | %s | %s | %s", p.Connections, p.Calls,
				milliseconds(p.AppCPU/1e3), milliseconds(p.BackendCPU/1e3), milliseconds(p.StoreCPU/1e3)))
		}
	}
	return table(rows)
}
