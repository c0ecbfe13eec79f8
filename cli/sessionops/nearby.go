package sessionops

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/session"
)

// These limits keep checkNearby cheap, even with a million users.
const (
	nearbyPages    = 8                // pages of users to read
	nearbyPrefixes = 8                // prefixes to try
	nearbyTime     = 10 * time.Second // for a whole list
)

// prefixEnds are the characters that end the prefix of a user ID, as in auth0|ada.
const prefixEnds = `|:/\`

var wholeNumber = regexp.MustCompile(`^\d+$`)

// userSet says which users checkNearby considers.
type userSet struct {
	tenant    string // empty for all tenants
	loggedOut bool   // also users who have only a history; a node lists them only for all tenants
}

// checkNearby returns an error for each line that has matched nobody, but seems to mean another user. If it can't finish its
// search, it only warns: a large cluster would otherwise fail the same list forever.
func checkNearby(ctx context.Context, r *remote.Remote, c output.Console, unmatched []string, among userSet) error {
	if len(unmatched) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, nearbyTime)
	defer cancel()
	n := &nearby{r: r, among: among}
	n.findPrefixes(ctx)
	n.findPadding(ctx)
	n.findAddresses(ctx, unmatched)
	meant, checked := make([][]string, len(unmatched)), make([]bool, len(unmatched))
	_, err := forEach(ctx, r, c, "find similar users", len(unmatched), func(ctx context.Context, r *remote.Remote, _ output.Console, i int) error {
		own := *n
		own.r = r
		meant[i] = own.meantBy(ctx, unmatched[i])
		checked[i] = own.err == nil
		return own.err
	})
	var faults []error
	for i, line := range unmatched {
		ids := meant[i]
		for _, address := range addressesOf(line) {
			ids = append(ids, n.usersMatching(n.addressed, ProfileFilter{Email: address})...)
		}
		ids = slices.DeleteFunc(session.SortedKeys(ids), func(id string) bool { return id == line })
		if len(ids) > 0 {
			faults = append(faults, fmt.Errorf("nothing was found for %s: did you mean %s? "+
				"Pass that ID instead, or leave this one out if it's somebody else or was already erased", typed(clipped(line)), alternatives(ids)))
		}
	}
	if first := slices.Index(checked, false); first >= 0 {
		fmt.Fprintf(c.Err, "holdfast: couldn't check %s for similar users, starting with %s: %v\n",
			output.Count(len(unmatched)-first, "unmatched ID"), typed(clipped(unmatched[first])), err)
	}
	if errors.Is(err, errInterrupted) {
		faults = append(faults, err)
	}
	return errors.Join(faults...)
}

// nearby finds the users whom a text may mean, although it isn't their ID.
type nearby struct {
	r         *remote.Remote
	among     userSet
	prefixes  []string      // of some user IDs
	widths    []int         // of some numeric IDs that begin with 0
	addressed []sessionView // the sessions that have one of the addresses in the list
	err       error         // of the first failed request, after which no more are sent
}

// users returns one page of users, and the cursor of the next.
func (n *nearby) users(ctx context.Context, query url.Values) (ids []string, next string) {
	if n.err == nil && session.ValidUserID(query.Get("prefix")) == nil {
		ids, next, n.err = listUsers(ctx, n.r, query)
	}
	return ids, next
}

// candidates returns the users in the set whose IDs begin with a text. With "whole", the IDs must look like that text.
func (n *nearby) candidates(ctx context.Context, text string, whole bool) (ids []string) {
	query := url.Values{"prefix": {text}, "whole": {strconv.FormatBool(whole)}}
	if n.among.tenant != "" {
		query.Set("tenant_id", n.among.tenant)
	}
	if n.err == nil && session.ValidUserID(text) == nil {
		ids, n.err = fullPageOfUsers(ctx, n.r, query)
	}
	return ids
}

// findPrefixes samples the prefixes of user IDs. After each page, it skips the other users with the same prefix.
func (n *nearby) findPrefixes(ctx context.Context) {
	prefixOf := func(id string) string { return id[:strings.LastIndexAny(id, prefixEnds)+1] }
	query := url.Values{}
	for range nearbyPages {
		ids, next := n.users(ctx, query)
		for _, id := range append(ids, next) {
			outer := id[:strings.IndexAny(id, prefixEnds)+1] // corp: in corp:auth0|ada
			for _, prefix := range []string{prefixOf(id), outer} {
				if prefix != "" && len(n.prefixes) < nearbyPrefixes && !slices.Contains(n.prefixes, prefix) {
					n.prefixes = append(n.prefixes, prefix)
				}
			}
		}
		if next == "" {
			return
		}
		if prefix := prefixOf(next); prefix != "" { // a cursor is the next user's ID
			next = prefix + "\U0010FFFF"
		}
		query.Set("cursor", next)
	}
}

// findPadding samples the lengths of numeric IDs with leading zeros, which a spreadsheet removes.
func (n *nearby) findPadding(ctx context.Context) {
	ids, _ := n.users(ctx, url.Values{"prefix": {"0"}})
	for _, id := range ids {
		if wholeNumber.MatchString(id) && !slices.Contains(n.widths, len(id)) {
			n.widths = append(n.widths, len(id))
		}
	}
}

// findAddresses searches for all email addresses in the lines, with one pass over the sessions for each thousand.
func (n *nearby) findAddresses(ctx context.Context, lines []string) {
	var addresses []string
	for _, line := range lines {
		addresses = append(addresses, addressesOf(line)...)
	}
	for some := range slices.Chunk(addresses, session.MaxSearchedEmails) {
		if n.err == nil {
			var found []sessionView
			found, n.err = searchTogether(ctx, n.r, some, "", nil)
			n.addressed = append(n.addressed, found...)
		}
	}
}

func addressesOf(line string) []string {
	return slices.DeleteFunc(append(readings(line), line), func(text string) bool {
		return !bareAddress.MatchString(text) || len(text) > session.MaxEmailBytes
	})
}

// meantBy returns the users whose login name or ID a line may mean.
func (n *nearby) meantBy(ctx context.Context, line string) (ids []string) {
	// An ID that has a history is a user who is logged out. So 42 doesn't mean github|42, or somebody who calls themselves 42.
	if !n.isKnown(ctx, line) {
		ids = append(ids, n.withName(ctx, line)...)
		for _, part := range append(readings(line), line) {
			ids = append(ids, n.withLongerID(ctx, part)...)
			ids = append(ids, n.roundedTo(ctx, part)...)
		}
	}
	return ids
}

// isKnown reports whether a user in the set has this ID.
func (n *nearby) isKnown(ctx context.Context, id string) bool {
	ids, _ := n.users(ctx, url.Values{"prefix": {id}, "whole": {"true"}})
	known := slices.Contains(ids, id)
	if known && n.among.tenant != "" {
		known, n.err = target{User: id, Tenant: n.among.tenant}.hasHistory(ctx, n.r)
	}
	return known
}

// withName returns the users who have a login name. It sends only one request, so it can miss users in a large cluster.
func (n *nearby) withName(ctx context.Context, name string) []string {
	var page struct{ Sessions []sessionView }
	if n.err == nil {
		n.err = n.r.Ask(ctx, http.MethodGet, "/api/sessions/?"+url.Values{"name": {name}}.Encode(), &page)
	}
	return n.usersMatching(page.Sessions, ProfileFilter{Name: name})
}

func (n *nearby) usersMatching(sessions []sessionView, filter ProfileFilter) (ids []string) {
	for _, s := range sessions {
		if s.isOf(filter) && (n.among.tenant == "" || s.TenantID == n.among.tenant) {
			ids = append(ids, s.UserID)
		}
	}
	return ids
}

// withLongerID returns the users whose ID is the text with a provider's prefix, leading zeros, or the domain of an address.
func (n *nearby) withLongerID(ctx context.Context, text string) (found []string) {
	var longer []string
	for _, prefix := range n.prefixes {
		longer = append(longer, prefix+text)
	}
	for _, width := range n.widths {
		if wholeNumber.MatchString(text) && width > len(text) {
			longer = append(longer, strings.Repeat("0", width-len(text))+text)
		}
	}
	for _, wanted := range longer {
		ids := n.candidates(ctx, wanted, n.among.loggedOut)
		found = append(found, slices.DeleteFunc(ids, func(id string) bool { return !strings.EqualFold(id, wanted) })...)
	}
	ids := n.candidates(ctx, text+"@", false)
	return append(found, slices.DeleteFunc(ids, func(id string) bool {
		name, _, _ := strings.Cut(id, "@")
		return !strings.EqualFold(name, text)
	})...)
}

// roundedTo returns the users whose numeric ID becomes the text in a spreadsheet, which keeps 15 digits, or in a float64.
func (n *nearby) roundedTo(ctx context.Context, text string) []string {
	const kept = 15
	if len(text) <= kept || !wholeNumber.MatchString(text) {
		return nil
	}
	ids := n.candidates(ctx, text[:kept-1], false) // rounding may have changed the last one
	return slices.DeleteFunc(ids, func(id string) bool {
		if len(id) != len(text) || !wholeNumber.MatchString(id) {
			return true
		}
		float, _ := strconv.ParseFloat(id, 64)
		cut := id[:kept] + strings.Repeat("0", len(id)-kept)
		return text != cut && text != strconv.FormatFloat(float, 'f', -1, 64) && text != strconv.FormatFloat(float, 'f', 0, 64)
	})
}
