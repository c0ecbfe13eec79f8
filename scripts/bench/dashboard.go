package main

import (
	"context"
	"path/filepath"
	"regexp"
	"strconv"
)

// dashboard is the page of examples/next-django. Next.js renders it with data from Django, and both read the session.
const dashboard = "dashboard"

// startBackend runs the example's Django, and returns its URL and process ID. Later processes get the example's variables.
func (p *pageStores) startBackend(ctx context.Context) (url string, pids []int, err error) {
	p.env = append(p.env, "SHOP_URL=http://localhost", "HOLDFAST_INSECURE_COOKIES=true", "DATABASE_FILE="+filepath.Join(p.work, "example.sqlite3"))
	django, addr, err := p.serve(ctx, "gunicorn page_dashboard:app --threads=4 --keep-alive=600 --bind=$HOST:$PORT", "holdfast")
	if err != nil {
		return "", nil, err
	}
	p.servers, p.env = append(p.servers, django), append(p.env, "DJANGO_URL=http://"+addr)
	return "http://" + addr, []int{django.PID()}, nil
}

// callCounter omits batches, because the nodes also count each call in them.
var callCounter = regexp.MustCompile(`(?m)^holdfast_http_requests_total\{.*route="/api/(?:sessions|items)/.*\} (\S+)$`)

// calls returns how many calls the nodes have served.
func (c *cluster) calls(ctx context.Context) (sum float64, err error) {
	for _, addr := range c.adminAddrs {
		metrics, err := download(ctx, addr, "/metrics")
		if err != nil {
			return 0, err
		}
		for _, match := range callCounter.FindAllSubmatch(metrics, -1) {
			n, _ := strconv.ParseFloat(string(match[1]), 64) // a counter is always a number
			sum += n
		}
	}
	return sum, nil
}
