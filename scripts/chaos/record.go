package main

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/scripts/chaos/history"
	"github.com/holdfastdb/holdfast/scripts/results"
)

// addToRecord adds a run to the file of results. The file starts over if it describes another commit, machine, or kind of disk.
func (c config) addToRecord(r *outcome, failure error) error {
	origin, disk := results.Here(c.commit), "disk"
	if strings.HasPrefix(c.dir, memoryDir) {
		disk = "memory"
	}
	var all results.Chaos
	if err := results.Read(c.record, &all); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if all.Commit != origin.Commit || all.Machine != origin.Machine || all.Disk != disk || all.Rows == nil {
		all = results.Chaos{Origin: origin, Disk: disk, FailedRuns: []string{}, ByFeature: map[string]int{}, Rows: map[string]results.Fault{}}
	}
	if failure != nil {
		reason, _, _ := strings.Cut(failure.Error(), "\n")
		all.FailedRuns = append(all.FailedRuns, reason)
	} else {
		r.addTo(&all)
	}
	return results.Write(c.record, all)
}

func (r *outcome) addTo(all *results.Chaos) {
	all.Runs++
	all.LeaderChanges += max(0, len(r.History.Leaderships)-1)
	if n := len(r.History.Ops); n > 0 {
		all.Seconds += int(r.History.Ops[n-1].Call.Seconds())
	}
	for i := range r.History.Ops {
		if op := &r.History.Ops[i]; op.Outcome != history.Unknown && op.Outcome != history.Refused {
			all.Responses++
		}
	}
	for feature, n := range r.ByFeature {
		all.ByFeature[feature] += n
	}
	for _, o := range r.Faults {
		all.Faults++
		if o.LeaderKilled {
			all.LeadersKilled++
		}
		key := fmt.Sprintf("%s/%d", o.Row, r.Nodes)
		row := all.Rows[key]
		row.Requests, row.Failed, row.Pauses = row.Requests+o.Requests, row.Failed+o.Failed, append(row.Pauses, int(o.WritePause.Milliseconds()))
		slices.Sort(row.Pauses)
		all.Rows[key] = row
	}
}
