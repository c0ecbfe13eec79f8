package sessionops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"github.com/holdfastdb/holdfast/cmd/internal/output"
	"github.com/holdfastdb/holdfast/cmd/internal/remote"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/session/spelling"
)

// hintAtUser is called by a command that has found nothing for a user. If there are users whose ids look the same, it returns
// an error that names them. If the user exists, it only prints them, because the command has found all that there is.
func hintAtUser(ctx context.Context, r *remote.Remote, c output.Console, user string) error {
	ids, err := usersLike(ctx, r, user)
	return hint(c, user, ids, err)
}

// hintAtTenant is like hintAtUser, for a tenant.
func hintAtTenant(ctx context.Context, r *remote.Remote, c output.Console, tenant string) error {
	var found struct {
		Tenants []string `json:"tenants"`
	}
	err := askIfKnown(ctx, r, "/api/tenants/?"+url.Values{"like": {tenant}}.Encode(), &found)
	return hint(c, tenant, found.Tenants, err)
}

func hint(c output.Console, wanted string, ids []string, err error) error {
	meant := didYouMean(wanted, ids)
	if err == nil && !slices.Contains(ids, wanted) {
		return meant
	}
	if err = cmp.Or(err, meant); err != nil {
		fmt.Fprintf(c.Err, "holdfast: %v\n", err)
	}
	return nil
}

// usersLike returns the users whose ids look like the given one. The user with this id may be among them.
func usersLike(ctx context.Context, r *remote.Remote, user string) ([]string, error) {
	// Earlier releases ignore "whole", and find only other capitals.
	query := url.Values{"prefix": {user}, "whole": {"true"}, "limit": {strconv.Itoa(session.MaxListLimit)}}
	var found struct {
		Users []struct {
			ID string `json:"user_id"`
		} `json:"users"`
	}
	if err := askIfKnown(ctx, r, "/api/users/?"+query.Encode(), &found); err != nil {
		return nil, err
	}
	ids := make([]string, 0, len(found.Users))
	for _, u := range found.Users {
		ids = append(ids, u.ID)
	}
	return ids, nil
}

// askIfKnown looks for similar ids. An earlier release may not know the path; then the answer is empty.
func askIfKnown(ctx context.Context, r *remote.Remote, path string, out any) error {
	err := r.Ask(ctx, http.MethodGet, path, out)
	if refused, answered := errors.AsType[*remote.Refusal](err); answered && refused.Status == http.StatusNotFound {
		return nil
	}
	if err != nil {
		return fmt.Errorf("nothing was found, and the search for similar IDs failed: %w", err)
	}
	return nil
}

// didYouMean returns an error that names those of the ids that look like the wanted one, or nil if there are none.
func didYouMean(wanted string, ids []string) error {
	const named = 5
	alike := spelling.Alike(wanted, ids)
	if len(alike) == 0 {
		return nil
	}
	words := make([]string, 0, named)
	for _, id := range alike[:min(len(alike), named)] {
		words = append(words, typed(id))
	}
	return fmt.Errorf("nothing was found for %s: did you mean %s? IDs must match exactly", typed(wanted), strings.Join(words, " or "))
}

// typed returns an id as it can be typed into a shell. It escapes what cannot be seen: blanks other than a space, and
// accents that are characters of their own.
func typed(id string) string {
	isHidden := func(r rune) bool { return r != ' ' && (unicode.IsSpace(r) || !unicode.IsGraphic(r)) }
	if norm.NFC.IsNormalString(id) && !strings.ContainsFunc(id, isHidden) {
		return output.ShellQuote(id)
	}
	escaped := strconv.QuoteToASCII(id)
	return "$'" + strings.ReplaceAll(escaped[1:len(escaped)-1], "'", `\'`) + "'"
}
