package sessionops

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync/atomic"

	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/session"
)

// Adopt links each login in a namespace to a session, and prints how many.
func Adopt(ctx context.Context, r *remote.Remote, c output.Console, namespace string) error {
	if err := session.ValidNamespace(namespace); err != nil {
		return err
	}
	path := "/api/items/" + namespace + "/"
	var adopted, items int
	for cursor, more := "", true; more; more = cursor != "" {
		var page struct {
			Keys []string `json:"keys"`
			Next string   `json:"next"`
		}
		if err := r.Ask(ctx, http.MethodGet, path+"?consistency=strong&limit=200&cursor="+url.QueryEscape(cursor), &page); err != nil {
			return err
		}
		n, err := adoptAll(ctx, r, c, path, page.Keys)
		adopted, items, cursor = adopted+n, items+len(page.Keys), page.Next
		if err != nil {
			return fmt.Errorf("stopped after %s, and it's safe to run the command again: %w", output.Count(adopted, "login"), err)
		}
	}
	if items == 0 {
		fmt.Fprintf(c.Err, "holdfast: %s has no items: check the namespace in the store's settings\n", namespace)
	}
	if r.Output == output.JSON {
		return output.WriteJSON(c.Out, map[string]int{"adopted": adopted, "skipped": items - adopted})
	}
	fmt.Fprintf(c.Out, "adopted %s, and skipped %s (already linked, without an owner, or about to expire)\n",
		output.Count(adopted, "login"), output.Count(items-adopted, "item"))
	return nil
}

func adoptAll(ctx context.Context, r *remote.Remote, c output.Console, path string, keys []string) (int, error) {
	var adopted atomic.Int64
	_, err := forEach(ctx, r, c, "", len(keys), func(ctx context.Context, r *remote.Remote, _ output.Console, i int) error {
		var done struct {
			Adopted int64 `json:"adopted"`
		}
		err := r.Ask(ctx, http.MethodPost, path+url.PathEscape(keys[i])+"/link/", &done)
		adopted.Add(done.Adopted)
		switch {
		case !remote.IsNotFound(err):
			return err
		case strings.Contains(err.Error(), "no resource has this path"):
			return errors.New("the node can't link sessions: upgrade all nodes first")
		}
		return nil // the user has logged out since the listing
	})
	return int(adopted.Load()), err
}
