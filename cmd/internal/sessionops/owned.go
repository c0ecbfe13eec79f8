package sessionops

import (
	"context"
	"fmt"
	"net/http"
	"net/url"

	"github.com/holdfastdb/holdfast/cmd/internal/output"
	"github.com/holdfastdb/holdfast/cmd/internal/remote"
)

// sayOwned tells an operator that a user may still be logged in through a framework's session store.
func sayOwned(c output.Console, user string, namespaces []string) {
	if len(namespaces) > 0 {
		fmt.Fprintf(c.Err, "NOT covered: the items of %s in %s. If a framework keeps logins there, an operator can end them with "+
			"\"holdfast sessions revoke-user USER --namespaces NAMESPACE\"\n", typed(user), output.Listed(namespaces))
	}
}

// deleteOwned deletes a user's items in the namespaces. It returns their number, and the nodes that may still serve them.
func deleteOwned(ctx context.Context, r *remote.Remote, user string, namespaces []string) (count uint64, missing []string, err error) {
	for _, namespace := range namespaces {
		var done struct {
			Deleted uint64   `json:"deleted"`
			Missing []string `json:"missing"`
		}
		if err := r.Ask(ctx, http.MethodDelete, "/api/items/"+url.PathEscape(namespace)+"/?owner="+url.QueryEscape(user), &done); err != nil {
			return count, missing, fmt.Errorf("the sessions were revoked, but deleting the items in %s failed: %w", typed(namespace), err)
		}
		count, missing = count+done.Deleted, append(missing, done.Missing...)
	}
	return count, missing, nil
}
