package sessionops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/holdfastdb/holdfast/api/operator"
	"github.com/holdfastdb/holdfast/cmd/internal/cli/remote"
	"github.com/holdfastdb/holdfast/cmd/internal/output"
	"github.com/holdfastdb/holdfast/cmd/internal/settings"
)

// EraseUser holds the flags of holdfast sessions erase-user.
type EraseUser struct {
	remote.Remote
	tenant             string
	owners, namespaces []string
	yes, dryRun        bool
}

func (e *EraseUser) Flags(f *settings.Flags) {
	e.Remote.Flags(f)
	f.NamesVar(&e.owners, "owner", nil, "the person's other IDs as an owner of items, such as a primary key in Django")
	f.LimitVar(&e.tenant, "tenant-id", "only the sessions and events of this tenant, and the items in the namespaces that only its keys have")
	f.NamesVar(&e.namespaces, "namespaces", nil, "only the items in these namespaces")
	f.MarkLimits("namespaces")
	f.BoolVar(&e.dryRun, "dry-run", false, "only show what would be erased")
	f.BoolVarP(&e.yes, "yes", "y", false, "don't ask for confirmation")
}

// Run erases one user after the other, and then prints what remains of them.
func (e *EraseUser) Run(ctx context.Context, c output.Console, users []string) error {
	if len(users) > 1 && len(e.owners) > 0 {
		return errors.New("nothing was changed: --owner describes one person, so erase one user at a time")
	}
	explainPaste(c.Err, users, "look up each ID with holdfast sessions list --email ADDRESS")
	var faults []error
	var unmatched []string
	erased := false
	for _, user := range users {
		matched, err := e.eraseOne(ctx, c, user)
		erased, faults = erased || matched && !e.dryRun, append(faults, err)
		if errors.Is(err, output.ErrNotConfirmed) || ctx.Err() != nil {
			break
		}
		if err == nil && !matched {
			unmatched = append(unmatched, user)
		}
	}
	faults = append(faults, checkNearby(ctx, &e.Remote, c, unmatched, userSet{tenant: e.tenant, loggedOut: true}))
	if erased {
		said, logout := c.Out, "The logout stays in force: the user ID and its time are kept for 400 days."
		if e.Output == output.JSON {
			said = c.Err
		}
		if e.tenant != "" {
			logout = "Earlier login JWTs still work, because blocking them would affect all tenants."
		}
		fmt.Fprintf(said, remains, logout)
	}
	if len(users) > 1 || e.Output == output.JSON {
		sayUnmatched(c, "sessions, items, or events", e.tenant, unmatched, users)
	}
	return errors.Join(faults...)
}

// remains lists what erasing doesn't reach.
const remains = `
%s These copies remain:

  Audit trail  The user ID in staff actions, including this one, for up to 400 days. It's evidence, so it can't be changed.
  Raft log     Recent writes, until about 20,000 newer entries exist.
  Data files   Deleted data in each node's files, until it's overwritten.
               To remove both now, stop one node at a time and run: holdfast compact --trim-log --data-dir DIR
  Backups      Everything stored at their time, until they're deleted. To find scheduled ones, run: holdfast snapshot list

Redis values and items without an owner aren't linked to a user, so delete them by key. Also check logs and webhook receivers.
`

// send asks a node to erase a user. It leaves out the limits that aren't set, because earlier releases reject them.
func (e *EraseUser) send(ctx context.Context, query, user string, allTenants bool) (erased operator.Erased, err error) {
	err = e.Send(ctx, http.MethodPost, "/cluster/users/erase/"+query, struct {
		User       string   `json:"user_id"`
		Owners     []string `json:"owners"`
		Tenant     string   `json:"tenant_id,omitempty"`
		Namespaces []string `json:"namespaces,omitempty"`
		AllTenants bool     `json:"all_tenants,omitempty"`
	}{user, e.owners, e.tenant, e.namespaces, allTenants}, &erased)
	return erased, err
}

func isEmpty(e *operator.Erased) bool {
	return e.Done && e.Sessions+e.Items+e.Events+e.Impersonations == 0
}

// preview returns what would be erased. If that's nothing and another user or tenant may have been meant, it returns an error.
func (e *EraseUser) preview(ctx context.Context, user string) (operator.Erased, error) {
	like := func(id string) ([]string, error) {
		if id != user { // the search for users misses those who only own items
			if found, err := e.send(ctx, "?dry_run", id, false); err != nil || !isEmpty(&found) {
				return []string{id}, err
			}
		}
		return usersLike(ctx, &e.Remote, id, "")
	}
	found, err := e.send(ctx, "?dry_run", user, false)
	if err != nil || !isEmpty(&found) {
		return found, explainInvalid(err, user, like)
	}
	if e.tenant != "" {
		err = checkMeant(e.tenant, func(id string) ([]string, error) { return tenantsLike(ctx, &e.Remote, id) })
	}
	return found, cmp.Or(err, checkMeant(user, like))
}

// eraseOne reports whether it has erased anything, or would.
func (e *EraseUser) eraseOne(ctx context.Context, c output.Console, user string) (bool, error) {
	found, err := e.preview(ctx, user)
	if err != nil {
		return false, err
	}
	if e.dryRun {
		return !isEmpty(&found), e.report(c, "would erase", user, &found)
	}
	severalPeople := len(found.Separate) > 0
	if severalPeople && (e.yes || !c.Interactive()) {
		return false, fmt.Errorf("%s wasn't erased, because that ID may be several people (tenants with their own keys: %s): add --tenant-id "+
			"to erase only one tenant's user, or run the command in a terminal without --yes to erase them all", typed(user), output.Listed(found.Separate))
	}
	if !e.yes {
		describeErased(c.Err, "this erases", user, &found)
		question := "Erase them permanently? [yes/no] "
		if severalPeople {
			question = "Erase all of these people permanently? [yes/no] "
		}
		if err := c.Confirm(ctx, question); err != nil {
			return false, err
		}
	}
	var total operator.Erased
	for !total.Done {
		part, err := e.send(ctx, "", user, severalPeople)
		if err != nil {
			return false, fmt.Errorf("%s may be only partly erased, so run the command again: %w", typed(user), err)
		}
		total.Sessions, total.Items, total.Events = total.Sessions+part.Sessions, total.Items+part.Items, total.Events+part.Events
		total.Done, total.Missing = part.Done, part.Missing
	}
	// If a node has failed halfway, the one that continued has found less.
	found.Sessions, found.Items, found.Events = max(total.Sessions, found.Sessions), max(total.Items, found.Items), max(total.Events, found.Events)
	found.Done, found.Missing, found.Separate = true, total.Missing, nil
	return !isEmpty(&found), errors.Join(e.report(c, "erased", user, &found), stillAccepting(found.Missing))
}

func (e *EraseUser) report(c output.Console, verb, user string, counts *operator.Erased) error {
	if e.Output == output.JSON {
		return output.WriteJSON(c.Out, struct {
			UserID string `json:"user_id"`
			*operator.Erased
		}{user, counts})
	}
	describeErased(c.Out, verb, user, counts)
	return nil
}

func describeErased(w io.Writer, verb, user string, counts *operator.Erased) {
	if len(counts.Untouched) > 0 {
		fmt.Fprintf(w, "NOT covered: the items in %s. If they are this person's, name them in --namespaces\n", output.Listed(counts.Untouched))
	}
	if isEmpty(counts) {
		fmt.Fprintf(w, "found no sessions, items, or events of %s\n", typed(user))
		return
	}
	if !counts.Done {
		verb += " at least"
	}
	fmt.Fprintf(w, "%s %s, %s, and %s of %s%s\n", verb,
		output.Count(counts.Sessions, "session"), output.Count(counts.Items, "item"), output.Count(counts.Events, "event"),
		typed(user), inTenants(counts.Tenants, counts.WithoutTenant))
	if n := len(counts.Namespaces); n > 0 {
		fmt.Fprintf(w, "  items in the %s %s\n", output.Plural(n, "namespace"), output.Listed(counts.Namespaces))
	}
	if len(counts.Separate) > 0 {
		fmt.Fprintf(w, "  this ID may be several people (tenants with their own keys: %s); to erase only one, add --tenant-id\n",
			output.Listed(counts.Separate))
	}
	if counts.Impersonations > 0 {
		fmt.Fprintf(w, "  the address and device in %s of impersonated users\n", output.Count(counts.Impersonations, "event"))
	}
}
