package sessionops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/holdfastdb/holdfast/api"
	"github.com/holdfastdb/holdfast/cmd/internal/output"
	"github.com/holdfastdb/holdfast/cmd/internal/remote"
	"github.com/holdfastdb/holdfast/cmd/internal/settings"
)

// EraseUser holds the flags of holdfast sessions erase-user.
type EraseUser struct {
	remote.Remote
	owners      []string
	yes, dryRun bool
}

func (e *EraseUser) Flags(f *settings.Flags) {
	e.Remote.Flags(f)
	f.NamesVar(&e.owners, "owner", nil, "the person's other IDs as an owner of items, such as a primary key in Django")
	f.BoolVar(&e.dryRun, "dry-run", false, "only show what would be erased")
	f.BoolVarP(&e.yes, "yes", "y", false, "don't ask for confirmation")
}

// Run erases one user after the other, and then prints what remains of them.
func (e *EraseUser) Run(ctx context.Context, c output.Console, users []string) error {
	if len(users) > 1 && len(e.owners) > 0 {
		return errors.New("nothing was changed: --owner describes one person, so erase one user at a time")
	}
	var faults []error
	erased := false
	for _, user := range users {
		done, err := e.eraseOne(ctx, c, user)
		erased, faults = erased || done, append(faults, err)
		if errors.Is(err, output.ErrNotConfirmed) || ctx.Err() != nil {
			break
		}
	}
	if erased {
		said := c.Out
		if e.Output == output.JSON {
			said = c.Err
		}
		fmt.Fprint(said, remains)
	}
	return errors.Join(faults...)
}

// remains lists what erasing doesn't reach.
const remains = `
The logout stays in force: the user ID and its time are kept for 400 days. These copies remain:

  Audit trail  The user ID in staff actions, including this one, for up to 400 days. It's evidence, so it can't be changed.
  Raft log     Recent writes, until about 20,000 newer entries exist.
  Free pages   Deleted data in each node's files, until it's overwritten.
               To remove both now, stop one node at a time and run: holdfast compact --trim-log --data-dir DIR
  Backups      Everything stored at their time, until they're deleted. To find scheduled ones, run: holdfast snapshot list

Redis values and items without an owner aren't linked to a user, so delete them by key. Also check logs and webhook receivers.
`

// eraseOne reports whether it has erased the user.
func (e *EraseUser) eraseOne(ctx context.Context, c output.Console, user string) (bool, error) {
	const path = "/cluster/users/erase/"
	request := map[string]any{"user_id": user, "owners": e.owners}
	var found api.Erased
	if err := e.Send(ctx, http.MethodPost, path+"?dry_run", request, &found); err != nil {
		return false, err
	}
	if found.Done && found.Sessions+found.Items+found.Events == 0 {
		alike, err := usersLike(ctx, &e.Remote, user)
		if err = cmp.Or(err, didYouMean(user, alike)); err != nil {
			return false, err
		}
	}
	if e.dryRun {
		return false, e.report(c, "would erase", user, &found)
	}
	if !e.yes {
		describeErased(c.Err, "this erases", user, &found)
		if err := c.Confirm(ctx, "Erase them permanently? [yes/no] "); err != nil {
			return false, err
		}
	}
	total := api.Erased{Tenants: found.Tenants}
	for !total.Done {
		var part api.Erased
		if err := e.Send(ctx, http.MethodPost, path, request, &part); err != nil {
			return false, fmt.Errorf("%s may be only partly erased, so run the command again: %w", typed(user), err)
		}
		total.Sessions, total.Items, total.Events = total.Sessions+part.Sessions, total.Items+part.Items, total.Events+part.Events
		total.Done, total.Missing = part.Done, part.Missing
	}
	// If a node has failed halfway, the one that continued has found less.
	total.Sessions, total.Items, total.Events = max(total.Sessions, found.Sessions), max(total.Items, found.Items), max(total.Events, found.Events)
	return true, errors.Join(e.report(c, "erased", user, &total), stillAccepting(total.Missing))
}

func (e *EraseUser) report(c output.Console, verb, user string, counts *api.Erased) error {
	if e.Output == output.JSON {
		return output.WriteJSON(c.Out, struct {
			UserID string `json:"user_id"`
			*api.Erased
		}{user, counts})
	}
	describeErased(c.Out, verb, user, counts)
	return nil
}

func describeErased(w io.Writer, verb, user string, counts *api.Erased) {
	if counts.Done && counts.Sessions+counts.Items+counts.Events == 0 {
		fmt.Fprintf(w, "found no sessions, items, or events of %s\n", typed(user))
		return
	}
	if !counts.Done {
		verb += " at least"
	}
	fmt.Fprintf(w, "%s %s, %s, and %s of %s", verb,
		output.Count(counts.Sessions, "session"), output.Count(counts.Items, "item"), output.Count(counts.Events, "event"), typed(user))
	if n := len(counts.Tenants); n > 0 {
		fmt.Fprintf(w, ", in the %s %s", output.Plural(n, "tenant"), output.Listed(counts.Tenants))
	}
	fmt.Fprintln(w)
}
