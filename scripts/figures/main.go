// Command figures writes the measurements in docs/results into the manual. Run it with `make docs`.
//
// Each measured figure is in a block between <!-- name --> and <!-- end -->. The command exits if a record lacks a measurement.
package main

import (
	"fmt"
	"log"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/internal/testing/results"
)

// blocks has the functions that generate the blocks of each page.
var blocks = map[string]map[string]func() string{
	"README.md": {"headline": headline},
	"docs/performance.md": {
		"dashboard":     from(dashboard, "pages"),
		"loads":         from(loads, plannedRecord, doubledRecord),
		"disruptions":   from(disruptions, plannedRecord, doubledRecord),
		"pages":         from(pages, "pages"),
		"failover":      from(failover, "elections"),
		"peer-failover": from(peerFailover, "failover"),
		"throughput":    from(throughput, "bench"),
		"latency":       from(latency, "bench"),
		"ports":         from(ports, "ports"),
		"life":          from(life, "life"),
		"large-stores":  from(largeStores, "large", "expiry"),
		"search":        from(search, "search"),
	},
	"docs/sizing.md": {"capacity": capacity, "estimates": estimates, "per-session": perSession},
}

var block = regexp.MustCompile(`(?s)<!-- ([a-z-]+) -->\n.*?<!-- end -->`)

func main() {
	for page := range blocks {
		_, current := generate(page)
		if err := os.WriteFile(page, []byte(current), 0o644); err != nil {
			log.Fatal(err)
		}
	}
}

// generate returns the stored text of a page, and the same text with the current figures.
func generate(page string) (stored, current string) {
	raw, err := os.ReadFile(page)
	if err != nil {
		log.Fatal(err)
	}
	stored, current = string(raw), string(raw)
	found := block.FindAllStringSubmatch(stored, -1)
	if len(found) != len(blocks[page]) {
		log.Fatalf("%s has %d blocks, want %d", page, len(found), len(blocks[page]))
	}
	for _, match := range found {
		text, known := blocks[page][match[1]]
		if !known {
			log.Fatalf("%s: no function generates the block %s", page, match[1])
		}
		current = strings.Replace(current, match[0], fmt.Sprintf("<!-- %s -->\n%s\n<!-- end -->", match[1], text()), 1)
	}
	return stored, current
}

func record[T any](name string) (all T) {
	if err := results.Read("docs/results/"+name+".json", &all); err != nil {
		log.Fatal(err)
	}
	return all
}

// from adds the version and the processor of the given records to a block.
func from(block func() string, records ...string) func() string {
	return func() string {
		var origins []string
		for _, name := range records {
			o := record[results.Origin](name)
			processor, _, _ := strings.Cut(o.Machine, ",")
			origins = append(origins, fmt.Sprintf("commit `%s` (%s), on %s", o.Commit, o.Date, processor))
		}
		return fmt.Sprintf("%s\n\n*Measured at %s.*", block(), strings.Join(slices.Compact(origins), ", and at "))
	}
}
