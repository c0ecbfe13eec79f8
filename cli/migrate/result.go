package migrate

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/internal/output"
)

// Result counts what a migration did with the keys of a Redis server.
type Result struct {
	DryRun  bool `json:"dry_run"`
	Strings int  `json:"copied_strings"`
	Hashes  int  `json:"copied_hashes"`
	Sets    int  `json:"copied_sets"`
	// Deleted counts the keys that weren't copied, because the cluster has deleted them finally. A dry run can't see that.
	Deleted   int `json:"finally_deleted"`
	Unchanged int `json:"unchanged"`
	// Kept is the number of keys whose value in the cluster differs and is newer.
	Kept int `json:"kept"`
	// LeftOut has the keys with other types, by type.
	LeftOut map[string]*Group `json:"left_out"`
	// Refused has the strings and hashes that could not be copied, by the reason.
	Refused map[string]*Group `json:"refused"`

	toRedis bool
}

// Group is a number of keys with some of the patterns that they match. The key of a session is a credential, so only keys of
// other types are shown, and of these only names without digits, such as DataProtection-Keys.
type Group struct {
	Keys     int      `json:"keys"`
	Patterns []string `json:"patterns"`
}

const (
	maxPatterns = 20
	maxReasons  = 20
)

func newResult(dryRun, toRedis bool) *Result {
	return &Result{DryRun: dryRun, toRedis: toRedis, LeftOut: make(map[string]*Group), Refused: make(map[string]*Group)}
}

// Found returns the number of keys that the cluster could take, whether or not they were copied.
func (r *Result) Found() int { return r.Strings + r.Hashes + r.Sets + r.Deleted + r.Unchanged + r.Kept }

func (r *Result) add(entry *redisEntry, c *change) {
	switch c.outcome {
	case unchanged:
		r.Unchanged++
	case kept:
		r.Kept++
	case rejected:
		r.reject(c.reason, entry)
	case deleted:
		if !mayHaveExpired(entry.expires) {
			r.Deleted++
		}
	case copied:
		*r.copiedCounter(entry)++
	}
}

func (r *Result) copiedCounter(entry *redisEntry) *int {
	switch {
	case entry.isSet:
		return &r.Sets
	case entry.fields != nil:
		return &r.Hashes
	}
	return &r.Strings
}

func (r *Result) leaveOut(kind, key string) {
	if strings.ContainsAny(key, "0123456789") {
		key = pattern(key)
	}
	count(r.LeftOut, kind, key)
}

func (r *Result) reject(reason string, entry *redisEntry) {
	if entry.isSet { // scripts rely on an exit code that sets don't affect
		r.leaveOut("set that doesn't fit", entry.key)
		return
	}
	if _, known := r.Refused[reason]; !known && len(r.Refused) >= maxReasons {
		reason = "other reasons"
	}
	count(r.Refused, reason, pattern(entry.key))
}

// pattern returns a pattern for the keys that have the same beginning as this one.
func pattern(key string) string {
	if prefix, _, found := strings.Cut(key, ":"); found {
		return prefix + ":*"
	}
	return "*"
}

func count(groups map[string]*Group, name, pattern string) {
	group := groups[name]
	if group == nil {
		group = &Group{}
		groups[name] = group
	}
	group.Keys++
	switch {
	case slices.Contains(group.Patterns, pattern) || len(group.Patterns) > maxPatterns:
	case len(group.Patterns) == maxPatterns:
		group.Patterns = append(group.Patterns, "…")
	default:
		group.Patterns = append(group.Patterns, pattern)
	}
}

// Print writes the result as a table.
func (r *Result) Print(w io.Writer) {
	done := "copied"
	if r.DryRun {
		done = "to copy"
	}
	rows := [][]any{
		{done, r.Strings + r.Hashes + r.Sets, fmt.Sprintf("%d strings, %d hashes, %d sets", r.Strings, r.Hashes, r.Sets)},
	}
	if !r.toRedis {
		rows = append(rows, []any{"unchanged", r.Unchanged, "the cluster has the same value"})
	}
	if r.Kept > 0 {
		rows = append(rows, []any{"kept", r.Kept, "the cluster has another value, which does not expire earlier; --overwrite replaces it"})
	}
	for _, kind := range slices.Sorted(maps.Keys(r.LeftOut)) {
		group := r.LeftOut[kind]
		rows = append(rows, []any{"left out", group.Keys, fmt.Sprintf("type %s: %s", kind, strings.Join(group.Patterns, " "))})
	}
	for _, reason := range slices.Sorted(maps.Keys(r.Refused)) {
		group := r.Refused[reason]
		rows = append(rows, []any{"refused", group.Keys, fmt.Sprintf("%s: %s", reason, strings.Join(group.Patterns, " "))})
	}
	output.WriteTable(w, []any{"result", "keys", "which"}, rows)
}

// Warnings describes the keys that the cluster lacks, although copying them hasn't failed.
func (r *Result) Warnings() (warnings []string) {
	for _, kind := range slices.Sorted(maps.Keys(r.LeftOut)) {
		warnings = append(warnings, fmt.Sprintf("NOT copied: %s (type %s): %s. Whatever uses such keys must stay in Redis",
			output.Count(r.LeftOut[kind].Keys, "key"), kind, output.Printable(strings.Join(r.LeftOut[kind].Patterns, " "))))
	}
	if r.Deleted > 0 {
		warnings = append(warnings, fmt.Sprintf("NOT copied: %s that the cluster has finally deleted. That's right for sessions that were logged out there; "+
			"after a rehearsal, copy into a new namespace instead", output.Count(r.Deleted, "key")))
	}
	return warnings
}
