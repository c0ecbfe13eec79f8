package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// config holds the values of the flags.
type config struct {
	bin, against, dir     string
	root, clients         string
	record, commit        string
	runs                  int
	rows, peers           []string
	quick, small, removal bool
	sizes
}

// sizes holds what differs between a full run and a smoke run.
type sizes struct {
	few, some, many, large int           // numbers of sessions in the stores
	active                 int           // sessions of a store that are read
	users                  int           // of a web application
	repeats                int           // how often nodes are killed
	peerKills              int           // how often the leader of a peer is killed
	turns                  int           // into which the time of a cell is divided
	warmUps, pageTurns     int           // of each page with each store
	pairs                  int           // number of requests with each kind of invalid token
	activeUsers            int           // of the row capacity
	realMinute             time.Duration // how long a user's minute lasts in that row
	lives                  float64       // logins per second of the row life
	minute                 time.Duration // how long a user's minute lasts in that row
	idle                   time.Duration // the idle timeout in that row
	cell                   time.Duration // how long each throughput is measured
	baseline               time.Duration // how long the load before an event is measured
	election               time.Duration // how long paused nodes need to elect a leader
}

var (
	fullSizes = sizes{
		few: 10_000, some: 100_000, many: 1_000_000, large: 3_000_000, active: 2000, users: 300, repeats: 10, peerKills: 5, turns: 5, warmUps: 2, pageTurns: 7, pairs: 10_000, lives: 60, minute: 4 * time.Second, idle: 12 * time.Second,
		cell: 5 * time.Second, baseline: 10 * time.Second, election: time.Second, activeUsers: 2500, realMinute: time.Minute,
	}
	smokeSizes = sizes{
		few: 500, some: 2_000, many: 5_000, large: 5_000, active: 100, users: 40, repeats: 1, peerKills: 1, turns: 1, pageTurns: 1, pairs: 200, lives: 5, minute: 200 * time.Millisecond, idle: 4 * time.Second,
		cell: 100 * time.Millisecond, baseline: time.Second, election: 50 * time.Millisecond, activeUsers: 3, realMinute: 300 * time.Millisecond,
	}
)

// parseFlags returns the values of the flags, or all errors at once.
func parseFlags(args []string) (config, error) {
	var cfg config
	var rows, others string
	flags := flag.NewFlagSet("bench", flag.ContinueOnError)
	flags.StringVar(&cfg.bin, "bin", "bin/holdfast", "holdfast binary")
	flags.StringVar(&cfg.dir, "dir", "", "directory for the nodes' data, on the disk to measure; by default holdfast-bench in your cache directory."+
		" The large store stays there, 5 GB for each million sessions")
	flags.StringVar(&cfg.against, "against", "", "another holdfast binary to compare with, such as the previous release")
	flags.StringVar(&cfg.root, "root", ".", "this checkout")
	flags.StringVar(&cfg.clients, "clients", "", "another checkout whose client libraries the page rows use, such as the previous release")
	flags.IntVar(&cfg.runs, "runs", 1, "how often each load is measured")
	flags.IntVar(&cfg.large, "large", 0, "number of sessions in the large store; by default 3 million")
	flags.IntVar(&cfg.activeUsers, "users", 0, "number of active users in the row capacity; by default 2,500")
	flags.StringVar(&cfg.record, "record", "", "file for the results")
	flags.StringVar(&cfg.commit, "commit", "", "commit of the binary, for -record")
	flags.BoolVar(&cfg.small, "small", false, "measure without the large store")
	flags.BoolVar(&cfg.removal, "removal", false, "also measure the row life with nodes that remove events after a short time")
	flags.StringVar(&rows, "rows", "", "rows to measure, separated by commas; a prefix selects all rows that begin with it: "+strings.Join(rowNames(), " "))
	flags.StringVar(&others, "peers", "", "other products to compare with, separated by commas: nats,redis; their servers must be in PATH")
	flags.BoolVar(&cfg.quick, "quick", false, "make a smoke run with small stores in a temporary directory; its figures are meaningless")
	if err := flags.Parse(args); err != nil {
		return cfg, err
	}
	var faults []error
	if flags.NArg() > 0 {
		faults = append(faults, fmt.Errorf("unexpected arguments: %v", flags.Args()))
	}
	if others != "" {
		cfg.peers = strings.Split(others, ",")
	}
	for _, name := range cfg.peers {
		if err := checkPeer(name); err != nil {
			faults = append(faults, fmt.Errorf("-peers: %w", err))
		}
	}
	var err error
	if cfg.rows, err = selectRows(rows); err != nil {
		faults = append(faults, fmt.Errorf("-rows: %w", err))
	}
	if rows == "" && !cfg.quick { // a full run of this row takes over 20 minutes
		cfg.rows = slices.DeleteFunc(cfg.rows, func(row string) bool { return row == capacityRow })
	}
	if cfg.runs < 1 || cfg.large < 0 || cfg.activeUsers < 0 {
		faults = append(faults, errors.New("-runs, -large, and -users must be positive"))
	}
	chosen := fullSizes
	if cfg.quick {
		chosen = smokeSizes
	}
	chosen.large = cmp.Or(cfg.large, chosen.large)
	chosen.activeUsers = cmp.Or(cfg.activeUsers, chosen.activeUsers)
	cfg.sizes = chosen
	if cfg.dir == "" {
		cfg.dir = defaultDir(cfg.quick)
	}
	return cfg, errors.Join(faults...)
}

// defaultDir returns a directory that is usually on a disk, unlike the system's directory for temporary files.
func defaultDir(quick bool) string {
	cache, err := os.UserCacheDir()
	if err != nil || quick {
		return os.TempDir()
	}
	return filepath.Join(cache, "holdfast-bench")
}

// rowNames returns the names that the flag -rows accepts.
func rowNames() []string {
	names := []string{lifeRow, capacityRow, peerFailoverRow}
	for _, c := range slices.Concat(cells, redisCells, checkCells) {
		names = append(names, c.name)
	}
	for _, a := range applications {
		names = append(names, a.row)
	}
	for _, s := range scenarios {
		names = append(names, s.name)
	}
	return names
}

// selectRows returns the rows that begin with one of the words in the value, or all rows if it is empty.
func selectRows(value string) ([]string, error) {
	var chosen []string
	for prefix := range strings.SplitSeq(value, ",") {
		before := len(chosen)
		for _, name := range rowNames() {
			if strings.HasPrefix(name, prefix) {
				chosen = append(chosen, name)
			}
		}
		if len(chosen) == before {
			return nil, fmt.Errorf("no row begins with %q; the rows are: %s", prefix, strings.Join(rowNames(), " "))
		}
	}
	return chosen, nil
}
