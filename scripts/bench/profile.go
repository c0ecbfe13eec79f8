package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/google/pprof/profile"
	"golang.org/x/sync/errgroup"

	"github.com/holdfastdb/holdfast/cmd/load"
)

// The rows with the profiles of the normal and the large store.
const profileRow, largeProfileRow = "profile", "profile-large"

// part is one kind of work that a node does for logins.
type part struct {
	name      string
	functions []string // a sample belongs to the part if a function in its stack has one of these texts in its name
}

// parts lists the kinds of work. A sample counts for the first part that matches, so the shares add up to 100%.
var parts = []part{
	{"Allocation and garbage collection", []string{"runtime.mallocgc", "runtime.gcBgMarkWorker", "runtime.bgsweep", "runtime.bgscavenge"}},
	{"Applying the entry", []string{"raft.(*Raft).runFSM"}},
	{"Flushing the table to bbolt", []string{"storage.(*Table).flush"}},
	{"Writing the Raft log", []string{"holdfast/cluster/raftstore."}},
	{"The handler: parsing, tokens, and the response", []string{"net/http.serverHandler.ServeHTTP"}},
	{"The HTTP server and its sockets", []string{"net/http."}},
	{"Forwarding and replication", []string{"hashicorp/raft.", "holdfast/cluster"}},
	{"Go's scheduler and everything else", []string{""}},
}

// partOf returns the name of the part that a sample belongs to.
func partOf(sample *profile.Sample) string {
	var stack strings.Builder
	for _, location := range sample.Location {
		for _, line := range location.Line {
			stack.WriteString(line.Function.Name + "\n")
		}
	}
	inStack := func(function string) bool { return strings.Contains(stack.String(), function) }
	return parts[slices.IndexFunc(parts, func(p part) bool { return slices.ContainsFunc(p.functions, inStack) })].name
}

// measureProfile reports where the nodes' CPU time goes while 64 clients create sessions.
func (b *bench) measureProfile(ctx context.Context, row string, c *cluster) error {
	if !b.selected(row) {
		return nil
	}
	options := c.options()
	options.Profile, options.Clients, options.Duration, options.Tokens = load.Create, 64, b.profile, nil
	profiles := make([]*profile.Profile, len(c.Nodes))
	all, ctx := errgroup.WithContext(ctx)
	all.Go(func() error { return errorOf(load.Run(ctx, options)) })
	for i, addr := range c.adminAddrs {
		all.Go(func() error {
			raw, err := download(ctx, addr, fmt.Sprintf("/debug/pprof/profile?seconds=%.0f", b.profile.Seconds()))
			if err != nil {
				return err
			}
			profiles[i], err = profile.ParseData(raw)
			return err
		})
	}
	if err := all.Wait(); err != nil {
		return err
	}
	samples, total := make(map[string]int64), int64(0)
	for _, p := range profiles {
		for _, sample := range p.Sample {
			samples[partOf(sample)] += sample.Value[0]
			total += sample.Value[0]
		}
	}
	for _, p := range parts {
		b.report(row, fmt.Sprintf("%.0f%%", 100*float64(samples[p.name])/float64(total)), p.name)
	}
	return nil
}
