package sessionops

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/cmd/internal/cli/remote"
	"github.com/holdfastdb/holdfast/cmd/internal/output"
	"github.com/holdfastdb/holdfast/session"
)

// These limits keep suggestNearby cheap, even with a million users.
const (
	nearbyPages    = 8 // pages of users to read
	nearbyPrefixes = 8 // prefixes to try
	nearbyNamed    = 5 // users to print
	nearbyTime     = 3 * time.Second
)

// prefixEnds are the characters that end the prefix of a user ID, as in auth0|ada.
const prefixEnds = `|:/\`

// suggestNearby prints the users whom somebody may have meant by an ID that has no sessions. They are only guesses, so it ignores
// errors, and the command's exit code doesn't depend on them.
func suggestNearby(ctx context.Context, r *remote.Remote, c output.Console, wanted string) {
	ctx, cancel := context.WithTimeout(ctx, nearbyTime)
	defer cancel()
	ids := slices.Concat(usersWithPrefix(ctx, r, wanted), usersWithProfile(ctx, r, wanted))
	ids = slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(ids))), func(id string) bool { return id == wanted || id == "" })
	if len(ids) == 0 {
		return
	}
	var words []string
	for _, id := range ids[:min(len(ids), nearbyNamed)] {
		words = append(words, typed(id))
	}
	fmt.Fprintf(c.Err, "holdfast: for %s, did you mean %s?\n", typed(wanted), strings.Join(words, " or "))
}

// usersWithPrefix returns the users whose IDs differ from the wanted one by a provider's prefix, or by the domain of an address.
func usersWithPrefix(ctx context.Context, r *remote.Remote, wanted string) []string {
	plain := wanted[strings.LastIndexAny(wanted, prefixEnds)+1:]
	if plain == "" {
		return nil
	}
	found, _, _ := listUsers(ctx, r, url.Values{"prefix": {plain + "@"}})
	for _, prefix := range append(prefixesInUse(ctx, r), "") {
		like, _ := usersLike(ctx, r, prefix+plain)
		found = append(found, slices.DeleteFunc(like, func(id string) bool { return !strings.EqualFold(id, prefix+plain) })...)
	}
	return found
}

// prefixesInUse returns the prefixes of some user IDs. After each page, it skips the other users with the same prefix.
func prefixesInUse(ctx context.Context, r *remote.Remote) (prefixes []string) {
	prefixOf := func(id string) string { return id[:strings.LastIndexAny(id, prefixEnds)+1] }
	query := url.Values{}
	for range nearbyPages {
		ids, next, _ := listUsers(ctx, r, query)
		for _, id := range append(ids, next) {
			if prefix := prefixOf(id); prefix != "" && len(prefixes) < nearbyPrefixes && !slices.Contains(prefixes, prefix) {
				prefixes = append(prefixes, prefix)
			}
		}
		if next == "" {
			break
		}
		if prefix := prefixOf(next); prefix != "" { // a cursor is the next user's ID
			next = prefix + "\U0010FFFF"
		}
		query.Set("cursor", next)
	}
	return prefixes
}

// usersWithProfile returns the users whose email address or name is text. It sends only one request, so it can miss users in a
// large cluster.
func usersWithProfile(ctx context.Context, r *remote.Remote, text string) (ids []string) {
	query := url.Values{"name": {text}}
	if strings.Contains(text, "@") {
		query = url.Values{"email": {text}}
	}
	var page struct{ Sessions []sessionView }
	_ = r.Ask(ctx, http.MethodGet, "/api/sessions/?"+query.Encode(), &page)
	for _, s := range page.Sessions {
		if s.Act.Sub == "" && profileFilter(query).Matches(&session.Profile{Email: s.Email, Name: s.Name}) {
			ids = append(ids, s.UserID)
		}
	}
	return ids
}
