package archive

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/api/operator"
	"github.com/holdfastdb/holdfast/fsm/format"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/session/duration"
)

// printKeys lists the keys that --keys all brings back.
func (v *Info) printKeys(w io.Writer) {
	keys := v.validKeys()
	slices.SortFunc(keys, func(a, b session.StoredKey) int { return cmp.Compare(a.Name, b.Name) })
	var rows [][]any
	for _, k := range keys {
		tenant := k.TenantID
		if tenant == session.NoTenant {
			tenant = "(none)"
		}
		rows = append(rows, []any{k.Name, k.Role, tenant, strings.Join(k.Namespaces, ",")})
	}
	output.WriteTable(w, []any{"API key", "role", "tenant", "namespaces"}, rows)
	fmt.Fprintf(w, "\nThese %d key(s) will work in this cluster, unless it has revoked them. "+
		"A key that the lost cluster revoked after %s works again.\n\n",
		len(keys), v.Time.UTC().Format(time.RFC3339))
}

func (v *Info) validKeys() (valid []session.StoredKey) {
	for _, k := range v.held.Keys {
		if k.Key.Valid() {
			valid = append(valid, k.Key)
		}
	}
	return valid
}

func (r *Restore) printOutcome(w io.Writer, info *Info, done operator.RestoreResponse) {
	sessions, apart := done.RestoreCounts, done.Sessions != nil // a continued restore may know only the sums
	if apart {
		sessions = *done.Sessions
	}
	switch {
	case !done.Repeated:
		fmt.Fprintf(w, "restored %s; unchanged: %s\n",
			counted(done.Restored, sessions.Restored, apart), counted(done.Unchanged, sessions.Unchanged, apart))
	case r.Want.Keys: // the earlier run may be this command's own, on a node that has died
		fmt.Fprintf(w, "This backup was already restored, so no session or item changed this time. The earlier run restored %s.\n",
			counted(done.Restored, sessions.Restored, apart))
	case done.Restored == 0:
		fmt.Fprintln(w, "This backup was already restored, so no session or item changed this time.")
	default:
		fmt.Fprintln(w, "This backup was already restored, so no session or item changed this time.\n"+
			"To revert sessions and items to their data in the backup, run the command without --sessions.")
	}
	if r.Want.Keys {
		printRestoredKeys(w, done.Keys)
	}

	fmt.Fprintln(w, "not restored:")
	for _, line := range slices.Concat(r.leftOutSessions(done, sessions, apart), r.leftOutKeys(info.held, done.Keys)) {
		fmt.Fprintln(w, "  "+line)
	}
	if info.Events > 0 {
		fmt.Fprintf(w, "  %d event(s), including the backup's login histories, which no restore brings back\n", info.Events)
	}
	fmt.Fprintln(w, "  provider tokens, and keys that were only in a node's keys.json, which no backup has")
	fmt.Fprintf(w, "the cluster is %s from index %d on; took %s\n",
		output.Printable(done.Cluster), done.Index, duration.Format(time.Duration(done.TookMS)*time.Millisecond))
}

func printRestoredKeys(w io.Writer, keys []session.RestoredKey) {
	fmt.Fprintf(w, "restored %d API key(s)\n", len(namesIn(keys, session.KeyValid)))
	for _, k := range keys {
		if k.Renamed != "" {
			fmt.Fprintf(w, "  the backup's key %s is now called %s, because this cluster had a key with its name; both work\n",
				output.Printable(k.Name), output.Printable(k.Renamed))
		}
	}
}

func (r *Restore) leftOutSessions(done operator.RestoreResponse, sessions session.RestoreCounts, apart bool) (lines []string) {
	why := "expired, ended, or never existed in this cluster"
	switch r.Want.Sessions {
	case "none":
		why = "left out by --sessions none"
	case "all":
		why = "expired, ended, impersonations, or over a user's limit"
	}
	if dead := done.Dead - done.Unowned; dead > 0 {
		lines = append(lines, fmt.Sprintf("%s: %s", counted(dead, sessions.Dead, apart), why))
	}
	if done.Unowned > 0 {
		lines = append(lines, fmt.Sprintf("%d Redis value(s) and item(s) without an owner: "+
			"to revert them too, which can undo logouts, add --sessions revert", done.Unowned))
	}
	return lines
}

// leftOutKeys names --keys all only if this cluster would accept it.
func (r *Restore) leftOutKeys(held *format.Contents, keys []session.RestoredKey) (lines []string) {
	if err := held.CheckKeys(); err != nil {
		return []string{fmt.Sprintf("API keys: %v", err)}
	}
	why := "a restore into a running cluster adds no keys"
	switch {
	case r.Want.Keys:
		why = fmt.Sprintf("the cluster has %d valid keys, which is the limit", session.MaxStoredKeys)
	case r.IsFinal:
		why = "create new ones, and give them to your applications"
	case r.Want.IsOfLostCluster():
		why = "to bring them back, repeat this command with --keys all"
	}
	add := func(state session.KeyState, why string) {
		if names := namesIn(keys, state); len(names) > 0 {
			lines = append(lines, fmt.Sprintf("%d API key(s) (%s): %s", len(names), firstFew(names), why))
		}
	}
	add(session.KeyMissing, why)
	add(session.KeyRevoked, "this cluster has revoked them, which is final")
	return lines
}

func namesIn(keys []session.RestoredKey, state session.KeyState) (names []string) {
	for _, k := range keys {
		if k.State == state {
			names = append(names, output.Printable(k.Name))
		}
	}
	return names
}

func firstFew(names []string) string {
	const most = 5
	if len(names) > most {
		return strings.Join(names[:most], ", ") + ", …"
	}
	return strings.Join(names, ", ")
}

func counted(all, sessions uint64, apart bool) string {
	switch {
	case all == 0:
		return "none"
	case !apart:
		return fmt.Sprintf("%d, sessions and items together", all)
	}
	return fmt.Sprintf("%d session(s) and %d item(s)", sessions, all-sessions)
}

// reportIfFruitless says so if the restore has changed no session or item, unless they were as in the backup already.
// That's an error, except in a new cluster, which now has everything that the backup can give it.
func (r *Restore) reportIfFruitless(w io.Writer, done operator.RestoreResponse) error {
	if done.Restored > 0 || done.Unchanged > 0 && done.Unowned == 0 || r.Want.Sessions == "none" {
		return nil
	}
	why := "those in the backup have expired, ended, or never existed in this cluster, and logouts are final. " +
		"If this cluster replaces a lost one, start again with empty nodes: see docs/backups.md#restore-a-lost-cluster"
	switch {
	case done.Dead == 0:
		why = "the backup has none. If you expected some, choose an earlier backup"
	case r.Want.Sessions == "all":
		why = "those in the backup have all expired or ended"
	case done.Unowned > 0:
		why = "Redis values and items without an owner revert only with --sessions revert, which can undo logouts. " +
			"If this cluster replaces a lost one, see docs/backups.md#restore-a-lost-cluster instead"
	}
	fruitless := errors.New("no session or item was restored, because " + why)
	if r.Want.Sessions != "all" {
		return fruitless
	}
	fmt.Fprintln(w, "warning:", fruitless)
	return nil
}
