package sessionops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"

	"github.com/holdfastdb/holdfast/api/operator"
	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/settings"
	"github.com/holdfastdb/holdfast/session"
)

// EraseUser holds the flags of holdfast sessions erase-user.
type EraseUser struct {
	remote.Remote
	Email              string // replaces the user ID
	scope              Scope
	owners, namespaces []string
	yes, dryRun        bool
}

func (e *EraseUser) Flags(f *settings.Flags) {
	e.Remote.Flags(f)
	f.TargetVar(&e.Email, "email", "find the user by this email address, among the live sessions")
	f.NamesVar(&e.owners, "owner", nil, "the person's other IDs as an owner of items, such as a primary key in Django")
	e.scope.Flags(f, "only the sessions and events of this tenant, and the items in the namespaces that only its keys have")
	f.NamesVar(&e.namespaces, "namespaces", nil, "only the items in these namespaces")
	f.MarkLimits("namespaces")
	f.BoolVar(&e.dryRun, "dry-run", false, "only show what would be erased")
	f.BoolVarP(&e.yes, "yes", "y", false, "don't ask for confirmation")
}

// Check returns an error if the flags are invalid.
func (e *EraseUser) Check() error {
	return errors.Join(e.Remote.Check(), e.scope.CheckSearch(e.Email != ""))
}

// RunByEmail erases the only person who is logged in with the address in --email.
func (e *EraseUser) RunByEmail(ctx context.Context, c output.Console) error {
	who, err := erasing.findByEmail(ctx, &e.Remote, c, e.Email, e.scope)
	if err != nil {
		return err
	}
	e.scope = Scope{who.Tenant, who.Keyless}
	return e.Run(ctx, c, []string{who.User})
}

// erasure is one user's part of the command.
type erasure struct {
	user    string
	found   operator.Erased
	err     error // why the user is left out of the further steps
	refused bool  // err says that the erasure would have to guess
}

// Run erases one batch of users after the other, and then prints what remains of them.
func (e *EraseUser) Run(ctx context.Context, c output.Console, users []string) error {
	if len(users) > 1 && len(e.owners) > 0 {
		return errors.New("nothing was changed: --owner describes one person, so erase one user at a time")
	}
	explainPaste(c.Err, users, "pass one address at a time to --email instead")
	var faults []error
	var unmatched []string
	erased := false
	size, rest := session.MaxErasedUsers, users
	if !e.yes && !e.dryRun { // each user has a question
		size = 1
	}
	for len(rest) > 0 {
		batch, err := e.eraseBatch(ctx, c, rest[:min(size, len(rest))])
		if err != nil {
			if len(users) > 1 {
				err = fmt.Errorf("stopped before the last %d of the %d users, starting with %s, and it's safe to run the command again: %w",
					len(rest), len(users), typed(clipped(rest[0])), err)
			}
			faults = append(faults, err)
			break
		}
		for _, one := range batch {
			if one.err != nil {
				faults = append(faults, one.err)
				continue
			}
			faults = append(faults, e.report(c, one), stillAccepting(one.found.Missing))
			if isEmpty(&one.found) {
				unmatched = append(unmatched, one.user)
			} else {
				erased = !e.dryRun
			}
		}
		rest = rest[len(batch):]
		if len(rest) > 0 && output.IsTerminal(c.Err) {
			fmt.Fprintf(c.Err, "holdfast: %d of %d users so far\n", len(users)-len(rest), len(users))
		}
	}
	if slices.ContainsFunc(unmatched, bareAddress.MatchString) {
		fmt.Fprintln(c.Err, notAnAddress)
	}
	faults = append(faults, checkNearby(ctx, &e.Remote, c, unmatched, userSet{tenant: e.scope.Tenant, loggedOut: true}))
	if erased {
		said, logout := c.Out, "The logout stays in force: the user ID and its time are kept for 400 days."
		if e.Output == output.JSON {
			said = c.Err
		}
		if e.scope.Tenant != "" {
			logout = "Earlier login JWTs still work, because blocking them would affect all tenants."
		}
		fmt.Fprintf(said, remains, logout)
	}
	if len(users) > 1 || e.Output == output.JSON {
		sayUnmatched(c, "sessions, items, or events", e.scope.Tenant, unmatched, users)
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

// erasureBody is the body of POST /cluster/users/erase/.
type erasureBody struct {
	User       string   `json:"user_id,omitempty"`
	Users      []string `json:"user_ids,omitempty"`
	Owners     []string `json:"owners"`
	Tenant     string   `json:"tenant_id,omitempty"`
	HasKey     *bool    `json:"tenant_has_key,omitempty"`
	Namespaces []string `json:"namespaces,omitempty"`
	AllTenants bool     `json:"all_tenants,omitempty"`
}

// send asks a node to erase users, and returns one result for each.
func (e *EraseUser) send(ctx context.Context, r *remote.Remote, query string, users []string, allTenants bool) ([]operator.ErasedOrSkipped, error) {
	body := erasureBody{Users: users, Owners: e.owners, Tenant: e.scope.Tenant, Namespaces: e.namespaces, AllTenants: allTenants}
	if e.scope.Keyless {
		body.HasKey = new(false)
	}
	var list operator.ErasedList
	var response any = &list
	if len(users) == 1 {
		list.Users = []operator.ErasedOrSkipped{{Erased: &operator.Erased{}}}
		body.User, body.Users, response = users[0], nil, list.Users[0].Erased
	}
	err := r.Send(ctx, http.MethodPost, "/cluster/users/erase/"+query, body, response)
	rejected, responded := errors.AsType[*remote.Rejection](err)
	if responded && len(users) == 1 && rejected.Code == string(session.CodeChangeRefused) {
		return []operator.ErasedOrSkipped{{Code: session.CodeChangeRefused, Detail: rejected.Detail}}, nil
	}
	if err == nil && len(list.Users) != len(users) {
		err = fmt.Errorf("the response has %d results for %d users", len(list.Users), len(users))
	}
	return list.Users, err
}

// sendBatch sends one request for the users who have no error yet, and passes each result to "use".
// An error becomes that of the users, after the words in "outcome".
func (e *EraseUser) sendBatch(ctx context.Context, r *remote.Remote, query string, batch []*erasure, outcome string, use func(*erasure, *operator.Erased)) {
	batch = slices.DeleteFunc(slices.Clone(batch), func(one *erasure) bool { return one.err != nil })
	if len(batch) == 0 {
		return
	}
	var users []string
	for _, one := range batch {
		users = append(users, one.user)
	}
	confirmedSeveral := len(batch) == 1 && len(batch[0].found.Separate) > 0
	results, err := e.send(ctx, r, query, users, confirmedSeveral)
	for i, one := range batch {
		switch {
		case err != nil:
			one.err = fmt.Errorf("%s %s: %w", typed(one.user), outcome, err)
		case results[i].Erased == nil:
			one.err = fmt.Errorf("%s was skipped: %s", typed(one.user), output.Printable(results[i].Detail))
			one.refused = results[i].Code == session.CodeChangeRefused
		default:
			use(one, results[i].Erased)
		}
	}
}

func isEmpty(e *operator.Erased) bool {
	return e.Done && e.Sessions+e.Items+e.Events+e.Impersonations == 0
}

// eraseBatch previews users, and erases them unless this is a dry run. An error means that the batch has yet to be done.
func (e *EraseUser) eraseBatch(ctx context.Context, c output.Console, users []string) ([]*erasure, error) {
	batch, err := e.preview(ctx, c, users)
	if err != nil || e.dryRun {
		return batch, err
	}
	for _, one := range batch {
		if err := e.confirm(ctx, c, one); err != nil {
			return nil, err
		}
	}
	// As a job, the batch gets time to finish after Ctrl-C.
	_, err = forEach(ctx, &e.Remote, c, "", 1, func(ctx context.Context, r *remote.Remote, _ output.Console, _ int) error {
		e.erase(ctx, r, batch)
		return nil
	})
	return batch, err
}

// preview finds what would be erased. If that's nothing and another user or tenant may have been meant, the user gets an error.
func (e *EraseUser) preview(ctx context.Context, c output.Console, users []string) (batch []*erasure, err error) {
	for _, user := range users {
		one := &erasure{user: user}
		if err := session.ValidUserID(user); err != nil { // a huge line would make the whole request too large
			one.err = fmt.Errorf("%s was skipped: %w", typed(clipped(user)), err)
		}
		batch = append(batch, one)
	}
	e.sendBatch(ctx, &e.Remote, "?dry_run", batch, "was skipped", func(one *erasure, found *operator.Erased) { one.found = *found })
	_, err = forEach(ctx, &e.Remote, c, "", len(batch), func(ctx context.Context, r *remote.Remote, _ output.Console, i int) error {
		one := batch[i]
		cannotAsk := !e.dryRun && (e.yes || !c.Interactive())
		switch {
		case one.refused:
			one.err = fmt.Errorf("%w%s", one.err, e.advise(ctx, r, c, e.scope.target(one.user)))
			one.err = errors.Join(one.err, e.checkTenant(ctx, r))
		case len(one.found.Separate) > 0 && cannotAsk:
			one.err = e.refuseSeveral(ctx, r, c, one)
		default:
			one.err = e.checkMeant(ctx, r, one)
		}
		return nil
	})
	return batch, err
}

// checkMeant returns the user's error after a dry run.
func (e *EraseUser) checkMeant(ctx context.Context, r *remote.Remote, one *erasure) error {
	like := func(id string) ([]string, error) {
		if id != one.user { // the search for users misses those who only own items
			if found, err := e.send(ctx, r, "?dry_run", []string{id}, false); err != nil || !isEmpty(found[0].Erased) {
				return []string{id}, err
			}
		}
		return usersLike(ctx, r, id, "")
	}
	if one.err != nil || !isEmpty(&one.found) {
		return explainInvalid(one.err, one.user, like)
	}
	return cmp.Or(e.checkTenant(ctx, r), checkMeant(one.user, like))
}

// checkTenant returns an error that names a similar tenant, if the given one has no key and no sessions.
func (e *EraseUser) checkTenant(ctx context.Context, r *remote.Remote) error {
	if e.scope.Tenant == "" {
		return nil
	}
	tenants, err := tenantsLike(ctx, r, e.scope.Tenant)
	if err != nil || slices.Contains(tenants, e.scope.Tenant) {
		return err
	}
	return checkMeant(e.scope.Tenant, func(id string) ([]string, error) { return tenantsLike(ctx, r, id) })
}

// refuseSeveral returns the error for an ID that may be several people. Erasing them all needs a typed answer.
func (e *EraseUser) refuseSeveral(ctx context.Context, r *remote.Remote, c output.Console, one *erasure) error {
	var advice string
	for _, tenant := range one.found.Separate {
		advice += e.advise(ctx, r, c, target{User: one.user, Tenant: tenant})
	}
	advice += e.advise(ctx, r, c, target{User: one.user, Keyless: true})
	return fmt.Errorf("%s wasn't erased, because that ID may be several people (tenants with their own keys: %s): add "+
		"--tenant-id or --no-tenant-key to erase only one, or run the command in a terminal without --yes to erase them all%s",
		typed(one.user), output.Listed(one.found.Separate), advice)
}

// advise returns lines with the commands that erase one person, or nothing if there's no such person. A dry run that
// leaves out all items tells whose they are.
func (e *EraseUser) advise(ctx context.Context, r *remote.Remote, c output.Console, who target) string {
	probe := EraseUser{scope: Scope{who.Tenant, who.Keyless}, owners: e.owners, namespaces: []string{"none"}}
	results, err := probe.send(ctx, r, "?dry_run", []string{who.User}, false)
	if err != nil || results[0].Erased == nil {
		return ""
	}
	found := results[0].Erased
	possible := without(found.Untouched, found.Foreign)
	if isEmpty(found) && len(possible) == 0 && who != e.scope.target(who.User) {
		return ""
	}
	var flags string
	for _, owner := range e.owners {
		flags += " --owner " + typed(owner)
	}
	if e.dryRun {
		flags += " --dry-run"
	} else if e.yes || !c.Interactive() {
		flags += " --yes"
	}
	command := func(namespaces string) string { return who.command("erase-user", namespaces+flags) }
	heading := "\nTo erase " + who.String()
	switch {
	case len(e.namespaces) > 0:
		if len(without(e.namespaces, found.Doubtful)) < len(e.namespaces) {
			heading += " (" + sharedIDWarning(without(found.Doubtful, without(found.Doubtful, e.namespaces))) + ")"
		}
		return heading + ":" + command(namespacesFlag(without(e.namespaces, found.Foreign)))
	case len(found.Doubtful) == 0:
		return heading + ":" + command("")
	}
	own := without(possible, found.Doubtful)
	advice := heading + ", but keep the items in " + output.Listed(found.Doubtful) + ":" + command(namespacesFlag(own)) +
		"\nTo also erase those items (" + sharedIDWarning(found.Doubtful) + "), " + onlyTheirApps + ":"
	for _, namespace := range found.Doubtful {
		advice += command(namespacesFlag(slices.Concat(own, []string{namespace})))
	}
	return advice
}

// confirm asks whether to erase a user, unless --yes is set.
func (e *EraseUser) confirm(ctx context.Context, c output.Console, one *erasure) error {
	if e.yes || one.err != nil {
		return nil
	}
	describeErased(c.Err, "this erases", one.user, &one.found)
	if len(one.found.Separate) > 0 {
		return c.Confirm(ctx, "Erase all of these people permanently? [yes/no] ")
	}
	return c.Confirm(ctx, "Erase them permanently? [yes/no] ")
}

// erase repeats its request until each user is erased or has an error.
func (e *EraseUser) erase(ctx context.Context, r *remote.Remote, batch []*erasure) {
	totals := make(map[*erasure]operator.Erased)
	add := func(one *erasure, part *operator.Erased) {
		total, found := totals[one], &one.found
		total.Sessions, total.Items, total.Events = total.Sessions+part.Sessions, total.Items+part.Items, total.Events+part.Events
		total.Done = part.Done
		totals[one] = total
		// If a node has failed halfway, the one that continued has found less.
		found.Sessions, found.Items, found.Events = max(total.Sessions, found.Sessions), max(total.Items, found.Items), max(total.Events, found.Events)
		if part.Done {
			found.Done, found.Missing, found.Separate = true, part.Missing, nil
		}
	}
	for slices.ContainsFunc(batch, func(one *erasure) bool { return one.err == nil && !totals[one].Done }) {
		e.sendBatch(ctx, r, "", batch, "may be only partly erased, so run the command again", add)
	}
}

func (e *EraseUser) report(c output.Console, one *erasure) error {
	if e.Output == output.JSON {
		return output.WriteJSON(c.Out, struct {
			UserID string `json:"user_id"`
			*operator.Erased
		}{one.user, &one.found})
	}
	verb := "erased"
	if e.dryRun {
		verb = "would erase"
	}
	describeErased(c.Out, verb, one.user, &one.found)
	return nil
}

func describeErased(w io.Writer, verb, user string, counts *operator.Erased) {
	left := without(counts.Untouched, counts.Foreign)
	if len(left) > 0 {
		fmt.Fprintf(w, "NOT covered: the items in %s. If they are this person's, name them in --namespaces\n", output.Listed(left))
	}
	if len(counts.Doubtful) > 0 {
		fmt.Fprintf(w, "Careful: %s\n", sharedIDWarning(counts.Doubtful))
	}
	if len(counts.Foreign) > 0 {
		fmt.Fprintf(w, "Somebody else's: the items in %s, which only other apps' keys have\n", output.Listed(counts.Foreign))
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
		fmt.Fprintf(w, "  this ID may be several people (tenants with their own keys: %s); to erase only one, add --tenant-id or --no-tenant-key\n",
			output.Listed(counts.Separate))
	}
	if counts.Impersonations > 0 {
		fmt.Fprintf(w, "  the address and device in %s of impersonated users\n", output.Count(counts.Impersonations, "event"))
	}
}
