package sessionops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"

	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/session"
)

// Logout holds the options of `sessions revoke-user`.
type Logout struct {
	Scope      // limits a user ID, or picks one of the people whom a search has found
	Wait       bool
	Namespaces []string // in which the user's items are deleted too, or "none"
}

// RevokeUsers logs each user out everywhere, and says which IDs had no sessions.
func RevokeUsers(ctx context.Context, r *remote.Remote, c output.Console, users []string, o Logout) error {
	explainPaste(c.Err, users, "pass the list to --email instead")
	var targets []target
	for _, user := range users {
		targets = append(targets, o.target(user))
	}
	results, err := revokeEach(ctx, r, c, targets, nil, o)
	if slices.ContainsFunc(results, loggedOut.isLeft) {
		if len(users) > 1 {
			err = errors.Join(err, errors.New("it's safe to run the command again with the same list"))
		}
		return err
	}
	unmatched, doubts := checkEmpty(ctx, r, c, targets, results)
	if len(unmatched) > 0 {
		fmt.Fprintln(c.Err, "holdfast: USER is a user ID; to log someone out by email address or login name, use --email or --name")
	}
	err = errors.Join(err, doubts, checkNearby(ctx, r, c, unmatched, userSet{tenant: o.Tenant}))
	for i, result := range results {
		if result.uncounted { // the user may have had sessions
			unmatched = slices.DeleteFunc(unmatched, func(user string) bool { return user == users[i] })
		}
	}
	sayUnmatched(c, "sessions", o.Tenant, unmatched, users)
	return err
}

// loggedOut is the result of one user's logout.
type loggedOut struct {
	empty     bool // nothing was revoked or deleted, so another user may have been meant
	owns      bool // the user still has items
	uncounted bool // an earlier attempt may have revoked sessions
	err       error
}

// isLeft reports whether the logout wasn't tried, or failed for a reason that also concerns the rest of the list.
func (l loggedOut) isLeft() bool {
	unsent, ok := errors.AsType[unsentError](l.err)
	if rejected, responded := errors.AsType[*remote.Rejection](unsent.error); responded {
		return rejected.Status != http.StatusBadRequest
	}
	return ok
}

// revokeEach logs out the users, and stops when no node can end sessions. If a search has found the users, "found" has
// its results.
func revokeEach(ctx context.Context, r *remote.Remote, c output.Console, users []target, found map[target]*person, o Logout) ([]loggedOut, error) {
	results := slices.Repeat([]loggedOut{{err: unsentError{errInterrupted}}}, len(users))
	named := len(users) > 1 && r.Output != output.JSON
	tried, _ := forEach(ctx, r, c, "log out", len(users), func(ctx context.Context, r *remote.Remote, c output.Console, i int) error {
		if named {
			fmt.Fprintf(c.Out, "%s: ", typed(users[i].User))
		}
		results[i] = revokeUser(ctx, r, c, users[i], found[users[i]], o)
		if _, unsent := errors.AsType[unsentError](results[i].err); unsent && named {
			fmt.Fprintln(c.Out, "failed")
		}
		if results[i].isLeft() {
			return results[i].err
		}
		return nil
	})
	if len(users) == 1 {
		return results, results[0].err
	}
	names, faults := make([]string, tried), make([]error, tried)
	for i := range tried {
		names[i], faults[i] = typed(users[i].User), results[i].err
	}
	faults = groupByFault(names, faults)
	if tried < len(users) {
		faults = append(faults, fmt.Errorf("stopped early, and didn't try %s: from %s to the end of the list",
			output.Count(len(users)-tried, "user"), users[tried]))
	}
	return results, errors.Join(faults...)
}

// checkEmpty returns the users who had nothing, and an error for each who may stand for somebody else. It runs after all
// logouts, which must not wait for its searches: nodes throttle those.
func checkEmpty(ctx context.Context, r *remote.Remote, c output.Console, users []target, results []loggedOut) (unmatched []string, err error) {
	var empty []int // positions in both lists
	for i, result := range results {
		if result.empty {
			empty = append(empty, i)
		}
	}
	doubts := make([]error, len(empty))
	tried, _ := forEach(ctx, r, c, "check IDs", len(empty), func(ctx context.Context, r *remote.Remote, _ output.Console, i int) (failed error) {
		who := users[empty[i]]
		doubts[i] = checkMeant(who.User, func(id string) (ids []string, _ error) {
			ids, failed = usersLike(ctx, r, id, who.Tenant)
			return ids, failed
		})
		return failed
	})
	if tried < len(empty) {
		stopped := fmt.Errorf("the logouts have finished, but the check for typos stopped at %s, with %s left",
			users[empty[tried]], output.Count(len(empty)-tried, "unmatched ID"))
		return nil, errors.Join(append(doubts, stopped)...)
	}
	for i, at := range empty {
		if doubts[i] == nil && results[at].err == nil && !results[at].owns {
			unmatched = append(unmatched, users[at].User)
		}
	}
	return unmatched, errors.Join(doubts...)
}

// unsentError is the error of a logout that no node has confirmed.
type unsentError struct{ error }

func (e unsentError) Unwrap() error { return e.error }

// logoutReport is the node's response to a logout, plus what the command adds for its JSON output.
type logoutReport struct {
	User          string   `json:"user_id"`
	Revoked       uint64   `json:"revoked"`
	Tenant        string   `json:"tenant_id,omitempty"`
	Tenants       []string `json:"tenants,omitempty"`
	WithoutTenant bool     `json:"without_tenant,omitempty"`
	Index         uint64   `json:"index"`
	AppliedOn     []string `json:"applied_on"`
	Missing       []string `json:"missing"`
	Found         *person  `json:"found,omitempty"`
	Deleted       uint64   `json:"deleted_items,omitempty"`
	ownedItems
}

func (l *logoutReport) writeText(w io.Writer, namespaces []string, waited bool) {
	fmt.Fprintf(w, "revoked %d session(s)%s\n", l.Revoked, cmp.Or(inTenant(l.Tenant), inTenants(l.Tenants, l.WithoutTenant)))
	if len(namespaces) > 0 {
		fmt.Fprintf(w, "deleted %s in %s\n", output.Count(int(l.Deleted), "item"), output.Listed(namespaces))
	}
	if waited {
		fmt.Fprintf(w, "applied on: %s\n", output.Listed(l.AppliedOn))
	}
}

// revokeUser ends all sessions of a target. Its result has an error if there are none, and another tenant may have been
// meant. With o.Wait, it also lists the nodes that already reject these sessions, and fails if a node may still accept
// them. If a search has found the user, the JSON output includes that person.
func revokeUser(ctx context.Context, r *remote.Remote, c output.Console, who target, found *person, o Logout) loggedOut {
	like := func(id string) ([]string, error) { return usersLike(ctx, r, id, who.Tenant) }
	path := "/api/sessions/invalidate-all/"
	if o.Wait {
		path += "?wait=all"
	}
	var done logoutReport
	resumed, err := r.Write(ctx, http.MethodPost, path, who.logoutBody(), &done)
	if err != nil {
		return loggedOut{err: unsentError{explainInvalid(err, who.User, like)}}
	}
	// Only the logout of a bare ID is always one command, whose count a retry gets again. A tenant key's response has Hidden.
	uncounted := resumed && (who.Tenant != "" || who.Keyless || done.Hidden)
	if uncounted {
		fmt.Fprintf(c.Err, "holdfast: for %s, %s\n", who, remote.CountTooLow)
	}
	exact := who // for suggested commands, in which a bare ID could reach other people
	if found != nil && done.Hidden {
		exact.Tenant = found.TenantID
	}
	namespaces := without(withoutNone(o.Namespaces), done.Foreign)
	var mistyped error
	if done.Revoked == 0 && found == nil {
		mistyped = who.checkTenant(ctx, r)
	}
	if mistyped != nil { // the items may be anybody's
		namespaces, done.Owned, done.Doubtful = nil, nil, nil
	}
	deleted, missing, err := deleteOwned(ctx, r, exact, namespaces)
	if err != nil {
		return loggedOut{err: unsentError{err}}
	}
	if len(missing) > 0 {
		done.Missing = session.SortedKeys(append(done.Missing, missing...))
	}
	done.User, done.Tenant, done.Found, done.Deleted = who.User, who.Tenant, found, deleted
	done.Owned, done.Doubtful = without(done.Owned, namespaces), without(done.Doubtful, namespaces)
	if r.Output != output.JSON {
		done.writeText(c.Out, namespaces, o.Wait)
	} else if err := output.WriteJSON(c.Out, done); err != nil {
		return loggedOut{err: err}
	}
	done.say(c, exact)
	if mistyped != nil {
		return loggedOut{err: mistyped}
	}
	result := loggedOut{empty: done.Revoked+deleted == 0, owns: len(done.Owned) > 0, uncounted: uncounted}
	if o.Wait && len(done.AppliedOn)+len(done.Missing) == 0 {
		result.err = errors.New("the sessions were revoked, but no node confirmed that it has applied the change")
		return result
	}
	result.err = errors.Join(done.check(exact, o.Namespaces), stillAccepting(done.Missing))
	return result
}
