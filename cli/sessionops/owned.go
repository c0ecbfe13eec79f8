package sessionops

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"

	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/output"
)

// ownedItems holds the fields of a response that say where a user owns unlinked items.
type ownedItems struct {
	Owned    []string `json:"item_namespaces,omitempty"`
	Foreign  []string `json:"foreign_namespaces,omitempty"`  // where the items are those of another person with the same ID
	Doubtful []string `json:"doubtful_namespaces,omitempty"` // those of Owned where they may be
	Hidden   bool     `json:"items_hidden,omitempty"`
}

// say tells an operator that a user may still be logged in through a framework's session store.
func (o ownedItems) say(c output.Console, who target) {
	flag := who.flag()
	remedy := `If a framework keeps logins there, an operator can end them with "holdfast sessions revoke-user USER` + flag + ` --namespaces NAMESPACE"`
	if flag == "" && o.Hidden {
		remedy += everyTenant
	}
	if len(o.Foreign) > 0 {
		fmt.Fprintf(c.Err, "Somebody else's: the items of %s in %s, which only other apps' keys have\n", typed(who.User), output.Listed(o.Foreign))
	}
	if len(o.Owned) > 0 {
		fmt.Fprintf(c.Err, "NOT covered: the items of %s in %s. %s\n", typed(who.User), output.Listed(o.Owned), remedy)
	}
	if len(o.Doubtful) > 0 {
		fmt.Fprintf(c.Err, "Careful: %s\n", sharedIDWarning(o.Doubtful))
	}
	if o.Hidden {
		fmt.Fprintf(c.Err, "Not checked: unlinked items in namespaces that this key can't access. %s\n", remedy)
	}
}

// sharedIDWarning says what it costs to name namespaces that are in doubt.
func sharedIDWarning(doubtful []string) string {
	return "naming " + output.Listed(doubtful) + " in --namespaces also deletes the items of anybody else with this ID there"
}

// onlyTheirApps precedes one command for each namespace in doubt. A single command would also name the other user's app.
const onlyTheirApps = "only for a namespace that this person's app uses"

// check returns an error if a logout with these namespaces has left items that the operator may have meant.
func (o ownedItems) check(who target, named []string) error {
	allowed := without(named, o.Foreign)
	if len(allowed) < len(named) {
		return fmt.Errorf("the items in %s weren't deleted, because only other apps' keys have that namespace, so "+
			"they're somebody else's. Leave it out:%s",
			output.Listed(without(named, allowed)), who.command("revoke-user", namespacesFlag(allowed)))
	}
	if len(named) > 0 || len(o.Owned) == 0 {
		return nil
	}
	key := " with an operator key"
	if o.Hidden { // an operator's key would reach other tenants
		key = " with the same key"
	}
	var commands string
	if sure := without(o.Owned, o.Doubtful); len(sure) > 0 {
		commands = who.command("revoke-user", namespacesFlag(sure))
	}
	if len(o.Doubtful) > 0 {
		commands += "\n  # " + onlyTheirApps
	}
	for _, namespace := range o.Doubtful {
		commands += who.command("revoke-user", namespacesFlag([]string{namespace}))
	}
	return fmt.Errorf("%s may still be logged in through %s: name the namespaces that have logins in --namespaces, "+
		"or add --namespaces none if they have only carts or other data\nTo delete the items, run this%s:%s\nTo keep them:%s",
		who, output.Listed(o.Owned), key, commands, who.command("revoke-user", namespacesFlag(nil)))
}

// deleteOwned deletes a user's items in the namespaces. It returns their number, and the nodes that may still serve them.
func deleteOwned(ctx context.Context, r *remote.Remote, who target, namespaces []string) (count uint64, missing []string, err error) {
	for _, namespace := range namespaces {
		var done struct {
			Deleted uint64   `json:"deleted"`
			Missing []string `json:"missing"`
		}
		path := "/api/items/" + url.PathEscape(namespace) + "/?owner=" + url.QueryEscape(who.User)
		err := r.Ask(ctx, http.MethodDelete, path, &done)
		rejected, responded := errors.AsType[*remote.Rejection](err)
		if responded && rejected.Status == http.StatusForbidden && who.flag() != "" {
			err = fmt.Errorf("%w\nAsk an operator to run:%s", err, who.command("revoke-user", namespacesFlag(namespaces)))
		}
		if err != nil {
			return count, missing, fmt.Errorf("the sessions were revoked, but deleting the items in %s failed: %w", typed(namespace), err)
		}
		count, missing = count+done.Deleted, append(missing, done.Missing...)
	}
	return count, missing, nil
}

// withoutNone returns the namespaces that a flag names. With "none", the operator says that no namespace has logins.
func withoutNone(namespaces []string) []string {
	if slices.Equal(namespaces, []string{"none"}) {
		return nil
	}
	return namespaces
}
