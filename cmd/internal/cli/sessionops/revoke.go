package sessionops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/holdfastdb/holdfast/cmd/internal/cli/remote"
	"github.com/holdfastdb/holdfast/cmd/internal/output"
	"github.com/holdfastdb/holdfast/session"
)

// revokesAtOnce is the number of sessions that Revoke ends at the same time.
const revokesAtOnce = 16

var (
	// errNoNode means that no node has confirmed that it has ended a session.
	errNoNode = errors.New("no node has confirmed the end of the session")
	// errNotTried is the error for the sessions that follow one with errNoNode.
	errNotTried = errors.New("not tried, because no node can revoke sessions now: run the command again later")
)

// Revoke ends sessions and prints how many. It stops when no node can end sessions. Its error names the sessions that have
// not been ended.
func Revoke(ctx context.Context, r *remote.Remote, c output.Console, given *GivenIDs) error {
	faults := make([]error, len(given.IDs)) // by the position of the id
	var stopped atomic.Bool
	var first, ended atomic.Int64
	var workers sync.WaitGroup
	bar := output.NewShareBar(c.Err, "revoke")
	free := make(chan struct{}, revokesAtOnce)
	for i, id := range given.IDs {
		free <- struct{}{}
		workers.Go(func() {
			defer func() { <-free }()
			if stopped.Load() {
				faults[i] = errNotTried
				return
			}
			faults[i] = revokeOne(ctx, r, id, &first)
			if errors.Is(faults[i], errNoNode) {
				stopped.Store(true)
			}
			n := ended.Add(1)
			bar.Update(fmt.Sprintf("revoke: %d of %d", n, len(given.IDs)), float64(n)/float64(len(given.IDs)))
		})
	}
	workers.Wait()
	bar.Close()

	result := struct {
		Revoked []string          `json:"revoked"`
		Failed  map[string]string `json:"failed,omitempty"`
	}{Revoked: []string{}, Failed: map[string]string{}}
	for _, line := range given.Others {
		result.Failed[output.Printable(line)] = errNoID.Error()
	}
	for i, id := range given.IDs {
		if faults[i] == nil {
			result.Revoked = append(result.Revoked, id.String())
		} else {
			result.Failed[id.String()] = faults[i].Error()
		}
	}
	if r.Output == output.JSON {
		if err := output.WriteJSON(c.Out, result); err != nil {
			return err
		}
	} else {
		fmt.Fprintf(c.Out, "revoked %d session(s)\n", len(result.Revoked))
	}
	if len(result.Failed) == 0 {
		return nil
	}
	return output.OneLine(append(groupByFault(given.IDs, faults), given.fault()))
}

// groupByFault returns one error for all ids that have the same fault. It names the first of them.
func groupByFault(ids []session.ID, faults []error) (groups []error) {
	const named = 10
	var texts []string
	having := make(map[string][]string) // ids by the text of their fault
	for i, err := range faults {
		if err == nil {
			continue
		}
		text := err.Error()
		if having[text] == nil {
			texts = append(texts, text)
		}
		having[text] = append(having[text], ids[i].String())
	}
	for _, text := range texts {
		names := having[text]
		if more := len(names) - named; more > 0 {
			names = append(names[:named], fmt.Sprintf("and %d more", more))
		}
		groups = append(groups, fmt.Errorf("%s: %s", strings.Join(names, ", "), text))
	}
	return groups
}

// revokeOne ends one session. If the outcome on one node is unknown and the next node does not find the session, the first
// attempt has ended it. It begins with the node at position *first, and stores there which node has responded, so that the
// other calls do not wait for nodes that cannot end sessions.
func revokeOne(ctx context.Context, r *remote.Remote, id session.ID, first *atomic.Int64) error {
	unknown := false
	var faults []error
	begin, once := int(first.Load()), r.ForOneWrite()
	for i := range r.Addrs {
		at := (begin + i) % len(r.Addrs)
		err := once.SendOne(ctx, r.Addrs[at], http.MethodDelete, pathOf(id), nil, nil)
		rejected, responded := errors.AsType[*remote.Rejection](err)
		if err == nil || (responded && rejected.Status != http.StatusServiceUnavailable) {
			first.Store(int64(at))
		}
		switch {
		case err == nil, remote.IsNotFound(err) && unknown:
			return nil
		case responded && rejected.Status != http.StatusServiceUnavailable, ctx.Err() != nil:
			return err
		}
		// The request may have been executed if the connection broke after it was opened, or if the node says so.
		dial, network := errors.AsType[*net.OpError](err)
		reached := !network || dial.Op != "dial"
		unknown = unknown || (!responded && reached) || (responded && rejected.Code == string(session.CodeOutcomeUnknown))
		faults = append(faults, err)
	}
	return fmt.Errorf("%w: %w", errNoNode, output.OneLine(faults))
}

// Logout holds the options of `sessions revoke-user`.
type Logout struct {
	Tenant     string // limits a user ID to this tenant, or picks one of the people whom a search has found
	Wait       bool
	Namespaces []string // in which the user's items are deleted too, or "none"
}

// RevokeUsers logs each user out everywhere, and says which IDs had no sessions.
func RevokeUsers(ctx context.Context, r *remote.Remote, c output.Console, users []string, o Logout) error {
	explainPaste(c.Err, users, "pass the list to --email instead")
	var targets []target
	for _, user := range users {
		targets = append(targets, target{User: user, Tenant: o.Tenant})
	}
	unmatched, err := revokeEach(ctx, r, c, targets, nil, o)
	if len(unmatched) > 0 {
		fmt.Fprintln(c.Err, "holdfast: USER is a user ID; to log someone out by email address or login name, use --email or --name")
	}
	err = errors.Join(err, checkNearby(ctx, r, c, unmatched, userSet{tenant: o.Tenant}))
	sayUnmatched(c, "sessions", o.Tenant, unmatched, users)
	return err
}

// revokeEach logs out one user after the other, and returns those who had no sessions. It stops when no node can end sessions. If a
// search has found the users, "found" has its results.
func revokeEach(ctx context.Context, r *remote.Remote, c output.Console, users []target, found map[target]*person, o Logout) (unmatched []string, err error) {
	var faults []error
	for i, who := range users {
		if len(users) > 1 && r.Output != output.JSON {
			fmt.Fprintf(c.Out, "%s: ", typed(who.User))
		}
		known, err := revokeUser(ctx, r, c, who, found[who], o)
		if unsent, ok := errors.AsType[unsentError](err); ok && len(users) > 1 {
			fmt.Fprintln(c.Err, "failed")
			rejected, ok := errors.AsType[*remote.Rejection](unsent.error)
			if !ok || rejected.Status != http.StatusBadRequest && rejected.Code != string(session.CodeUpgradePending) {
				err = fmt.Errorf("stopped at %s, with %s left: %w", who, output.Count(len(users)-i, "user"), err)
				return nil, errors.Join(append(faults, err)...)
			}
		}
		if err == nil && !known {
			unmatched = append(unmatched, who.User)
		}
		faults = append(faults, err)
	}
	return unmatched, errors.Join(faults...)
}

// unsentError is the error of a logout that no node has confirmed.
type unsentError struct{ error }

func (e unsentError) Unwrap() error { return e.error }

// explainUpgrade names the user and the ways out if the cluster can't spare other people until it's upgraded.
func explainUpgrade(err error, who target) error {
	rejected, ok := errors.AsType[*remote.Rejection](err)
	switch {
	case ok && rejected.Code == string(session.CodeUpgradePending): // the node names the ways out
		return fmt.Errorf("%s wasn't logged out: %w", who, err)
	case ok && strings.Contains(rejected.Detail, `unknown member "tenant_`):
		return fmt.Errorf("%s wasn't logged out, because the node is too old to spare other tenants: "+
			"finish the upgrade, or log out the bare user ID, which covers every tenant; %w", who, err)
	}
	return err
}

// revokeUser ends all sessions of a target, and reports whether it had sessions or items. It returns an error if it has none,
// and another user or tenant may have been meant. With o.Wait, it also lists the nodes that already reject these sessions, and
// returns an error if a node may still accept them. If a search has found the user, the JSON output includes that person.
func revokeUser(ctx context.Context, r *remote.Remote, c output.Console, who target, found *person, o Logout) (known bool, err error) {
	like := func(id string) ([]string, error) { return usersLike(ctx, r, id, who.Tenant) }
	path := "/api/sessions/invalidate-all/"
	if o.Wait {
		path += "?wait=all"
	}
	var done struct {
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
	if err := r.Send(ctx, http.MethodPost, path, who.logoutBody(), &done); err != nil {
		return false, unsentError{explainInvalid(explainUpgrade(err, who), who.User, like)}
	}
	namespaces, refused := done.withoutForeign(withoutNone(o.Namespaces))
	var mistyped error
	if done.Revoked == 0 && found == nil {
		mistyped = who.checkTenant(ctx, r)
	}
	if mistyped != nil { // the items may be anybody's
		namespaces, done.Owned = nil, nil
	}
	deleted, missing, err := deleteOwned(ctx, r, who.User, namespaces)
	if err != nil {
		return false, unsentError{err}
	}
	if len(missing) > 0 {
		done.Missing = session.SortedKeys(append(done.Missing, missing...))
	}
	done.Tenant, done.Found, done.Deleted = who.Tenant, found, deleted
	done.Owned = slices.DeleteFunc(done.Owned, func(name string) bool { return slices.Contains(namespaces, name) })
	if r.Output == output.JSON {
		if err := output.WriteJSON(c.Out, done); err != nil {
			return false, err
		}
	} else {
		where := cmp.Or(inTenant(who.Tenant), inTenants(done.Tenants, done.WithoutTenant))
		fmt.Fprintf(c.Out, "revoked %d session(s)%s\n", done.Revoked, where)
		if len(namespaces) > 0 {
			fmt.Fprintf(c.Out, "deleted %s in %s\n", output.Count(int(deleted), "item"), output.Listed(namespaces))
		}
		if o.Wait {
			fmt.Fprintf(c.Out, "applied on: %s\n", output.Listed(done.AppliedOn))
		}
	}
	if found != nil && (done.Hidden || who.Keyless || o.Tenant != "") { // the remedy's bare ID could reach other people
		done.say(c, target{User: who.User, Tenant: found.TenantID, Keyless: who.Keyless})
	} else {
		done.say(c, who)
	}
	if mistyped != nil {
		return false, mistyped
	}
	if done.Revoked+deleted == 0 {
		if err := checkMeant(who.User, like); err != nil {
			return false, err
		}
	}
	known = done.Revoked+deleted > 0 || len(done.Owned) > 0
	if o.Wait && len(done.AppliedOn)+len(done.Missing) == 0 {
		return known, errors.New("the sessions were revoked, but no node confirmed that it has applied the change")
	}
	if len(done.Owned) > 0 && len(o.Namespaces) == 0 {
		err = fmt.Errorf("%s may still be logged in through %s: name the namespaces that have logins in --namespaces, "+
			"or add --namespaces none if they have only carts or other data", who, output.Listed(done.Owned))
	}
	return known, errors.Join(err, refused, stillAccepting(done.Missing))
}
