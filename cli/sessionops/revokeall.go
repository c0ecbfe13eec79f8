package sessionops

import (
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

// RevokeAll holds the flags of holdfast sessions revoke-all.
type RevokeAll struct {
	remote.Remote
	request struct {
		Tenant string   `json:"tenant_id,omitempty"`
		After  string   `json:"created_after,omitempty"`
		Before string   `json:"created_before,omitempty"`
		Items  []string `json:"empty_items,omitempty"`
		Redis  []string `json:"empty_redis,omitempty"`
	}
	emptyItems, emptyRedis []string // as given, so they may be "none"
	yes, dryRun            bool
}

func (a *RevokeAll) Flags(f *settings.Flags) {
	a.Remote.Flags(f)
	f.LimitVar(&a.request.Tenant, "tenant-id", "only the sessions and login JWTs of this tenant")
	f.LimitVar(&a.request.After, "created-after", "only sessions created at this time or later, such as 2026-12-24T18:00Z")
	f.LimitVar(&a.request.Before, "created-before", "only sessions created before this time")
	f.NamesVar(&a.emptyItems, "empty-items", nil,
		"also delete all items in these namespaces, whatever the tenant and the times; none if no items are logins")
	f.NamesVar(&a.emptyRedis, "empty-redis", nil,
		"also delete all Redis values in these namespaces, whatever the tenant and the times; none if no values are logins")
	f.BoolVar(&a.dryRun, "dry-run", false, "only show what would be revoked")
	f.BoolVarP(&a.yes, "yes", "y", false, "don't ask for confirmation")
}

func (a *RevokeAll) Check() error {
	faults := []error{a.Remote.Check()}
	for _, flag := range [][2]string{{"created-after", a.request.After}, {"created-before", a.request.Before}} {
		if _, err := session.ParseTime(flag[1]); flag[1] != "" && err != nil {
			faults = append(faults, fmt.Errorf("%s: %w", flag[0], err))
		}
	}
	return errors.Join(faults...)
}

const revokeAllPath = "/cluster/sessions/revoke-all/"

// Run shows what would end and asks, unless --yes is set. Then it ends the sessions.
func (a *RevokeAll) Run(ctx context.Context, c output.Console) error {
	a.request.Items, a.request.Redis = withoutNone(a.emptyItems), withoutNone(a.emptyRedis)
	var result operator.RevokedAll
	if a.dryRun || !a.yes {
		if err := a.Send(ctx, http.MethodPost, revokeAllPath+"?dry_run", a.request, &result); err != nil {
			return err
		}
		if a.dryRun {
			return a.report(ctx, c, &result, "would revoke", "would empty")
		}
		if err := a.checkTenant(ctx, c, &result); err != nil {
			return err
		}
		a.describe(c.Err, &result, "this revokes", "this empties")
		if err := c.Confirm(ctx, "Log them out, and reject all earlier login JWTs? [yes/no] "); err != nil {
			return err
		}
	}
	result = operator.RevokedAll{}
	if err := a.Send(ctx, http.MethodPost, revokeAllPath, a.request, &result); err != nil {
		return err
	}
	err := a.report(ctx, c, &result, "revoked", "emptied")
	if a.request.Tenant+a.request.After+a.request.Before == "" { // otherwise, emptying a namespace would log out too many
		err = errors.Join(err,
			checkDecided("--empty-items", a.emptyItems, withUnlinkedItems(&result)),
			a.checkUnchecked(result.Unchecked),
			checkDecided("--empty-redis", a.emptyRedis, result.Untouched.Redis))
	}
	return errors.Join(err, stillAccepting(result.Missing))
}

// checkDecided returns an error if namespaces are left that may have logins, and the flag that says which ones do is missing.
func checkDecided(flag string, given, left []string) error {
	if len(given) > 0 || len(left) == 0 {
		return nil
	}
	return fmt.Errorf("people may still be logged in through %s: name the namespaces that have logins in %s, "+
		"or add %[2]s none if they have only carts, caches, or other data", output.Listed(left), flag)
}

// checkUnchecked is checkDecided for the namespaces that had too many items to check.
func (a *RevokeAll) checkUnchecked(names []string) error {
	if len(a.emptyItems) > 0 || len(names) == 0 {
		return nil
	}
	return fmt.Errorf("the sessions have ended, but there were too many items in %s to check that all are linked: "+
		"name the namespaces that may have unlinked logins in --empty-items, or add --empty-items none", output.Listed(names))
}

// withUnlinkedItems returns the untouched namespaces in which the node has found an unlinked item.
func withUnlinkedItems(result *operator.RevokedAll) []string {
	return slices.DeleteFunc(slices.Clone(result.Untouched.Items), func(name string) bool {
		return slices.Contains(result.Unchecked, name)
	})
}

func (a *RevokeAll) report(ctx context.Context, c output.Console, result *operator.RevokedAll, revoked, emptied string) error {
	if a.Output != output.JSON {
		a.describe(c.Out, result, revoked, emptied)
	} else if err := output.WriteJSON(c.Out, result); err != nil {
		return err
	}
	return a.checkTenant(ctx, c, result)
}

// checkTenant says so if nothing has matched. It returns an error if the tenant has no sessions, and that of a similar name has.
func (a *RevokeAll) checkTenant(ctx context.Context, c output.Console, result *operator.RevokedAll) error {
	switch {
	case result.Revoked > 0 || !result.Exact:
	case a.request.Tenant != "":
		return hintAtTenant(ctx, &a.Remote, c, "sessions", a.request.Tenant)
	default:
		sayNone(c, "sessions")
	}
	return nil
}

// describe prints a result. The verbs say whether it has happened.
func (a *RevokeAll) describe(w io.Writer, result *operator.RevokedAll, revoked, emptied string) {
	if !result.Exact {
		revoked += " at least"
	}
	fmt.Fprintf(w, "%s %s\n", revoked, output.Count(result.Revoked, "session"))
	for _, kind := range []struct {
		name, flag            string
		asked, emptied, other []string
	}{
		{"items", "--empty-items", a.request.Items, result.Emptied.Items, withUnlinkedItems(result)},
		{"Redis values", "--empty-redis", a.request.Redis, result.Emptied.Redis, result.Untouched.Redis},
	} {
		if len(kind.emptied) > 0 {
			fmt.Fprintf(w, "%s the %s in: %s\n", emptied, kind.name, output.Listed(kind.emptied))
		}
		if none := slices.DeleteFunc(slices.Clone(kind.asked), func(name string) bool { return slices.Contains(kind.emptied, name) }); len(none) > 0 {
			fmt.Fprintf(w, "found no %s in: %s\n", kind.name, output.Listed(none))
		}
		if len(kind.other) > 0 {
			fmt.Fprintf(w, "NOT covered: the %s in %s. If a framework keeps unlinked sessions there, add %s NAMESPACE\n", kind.name, output.Listed(kind.other), kind.flag)
		}
	}
	if len(result.Unchecked) > 0 {
		fmt.Fprintf(w, "too many items to check in: %s. Those that were checked are linked\n", output.Listed(result.Unchecked))
	}
}

// stillAccepting returns an error that names the nodes that haven't confirmed a logout, if there are any.
func stillAccepting(missing []string) error {
	if len(missing) == 0 {
		return nil
	}
	return fmt.Errorf("not yet applied on: %s", output.Listed(missing))
}
