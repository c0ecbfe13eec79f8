package sessionops

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/cmd/internal/cli/remote"
	"github.com/holdfastdb/holdfast/cmd/internal/output"
	"github.com/holdfastdb/holdfast/session"
)

// ProfileFilter holds the values of --email and --name.
type ProfileFilter = session.ProfileFilter

// person is a user ID in one tenant, with what its sessions say. In another tenant, the same ID can be somebody else.
type person struct {
	UserID   string   `json:"user_id"`
	TenantID string   `json:"tenant_id,omitempty"`
	Names    []string `json:"names,omitempty"`
	Emails   []string `json:"emails,omitempty"`
	Apps     []string `json:"apps,omitempty"`
	Sessions int      `json:"sessions"`
}

// RevokePeople finds the user with each email address, prints whom it found, and revokes all sessions of those users. It revokes
// nothing unless each address finds exactly one person. The login name is optional. To search by name only, pass one empty address.
func RevokePeople(ctx context.Context, r *remote.Remote, c output.Console, addresses []string, name string, o Logout) error {
	sessions, err := searchAddresses(ctx, r, c, addresses, name)
	if err != nil {
		return fmt.Errorf("nothing was revoked, because the search didn't finish: %w", err)
	}
	people := make(map[string]*person)
	var doubts []error
	for _, address := range addresses {
		found, err := findPerson(ctx, r, c, ProfileFilter{Email: address, Name: name}, sessions)
		switch _, doubtful := errors.AsType[doubtError](err); {
		case doubtful:
			doubts = append(doubts, err)
		case err != nil:
			return err
		default:
			people[found.UserID] = found
		}
	}
	if len(doubts) > 0 {
		return errors.Join(doubts...)
	}
	if r.Output != output.JSON {
		writePeople(c.Out, slices.SortedFunc(maps.Values(people), func(a, b *person) int { return cmp.Compare(a.UserID, b.UserID) }))
	}
	_, err = revokeEach(ctx, r, c, slices.Sorted(maps.Keys(people)), people, o)
	return err
}

// doubtError means that a complete search hasn't found exactly one person.
type doubtError struct{ error }

func doubt(format string, args ...any) error {
	return doubtError{fmt.Errorf("nothing was revoked, because "+format, args...)}
}

// findPerson returns the only person who matches the filter among the results of a search. If there are several, it prints them and
// returns an error.
func findPerson(ctx context.Context, r *remote.Remote, c output.Console, filter ProfileFilter, results []sessionView) (*person, error) {
	const useID = `pick the right one, and run "holdfast sessions revoke-user USER" with the user ID`
	var flags []string
	for _, field := range [][2]string{{"email", filter.Email}, {"name", filter.Name}} {
		if field[1] != "" {
			flags = append(flags, "--"+field[0]+" "+typed(field[1]))
		}
	}
	wanted := strings.Join(flags, " ")
	var matching []sessionView
	for _, s := range results {
		if s.isOf(filter) {
			matching = append(matching, s)
		}
	}
	people := peopleOf(matching)
	if len(people) == 0 && filter.Email != "" {
		return nil, doubt("no session has %s. The person may still be logged in: a session has an address "+
			"only if the identity provider has verified it, or the app's store sends a profile. Check the spelling, or pass --name or the user ID instead", wanted)
	}
	if len(people) == 0 {
		return nil, doubt("nobody is logged in with %s: check the spelling, or pass the user ID instead", wanted)
	}
	if len(people) > 1 {
		writePeople(c.Err, people)
		return nil, doubt("%s matches %d people: %s", wanted, len(people), useID)
	}

	// A logout covers the user ID in all tenants, and a tenant's key can create a session with anybody's ID and any address.
	sessions, err := readSessions(ctx, r, url.Values{"user_id": {people[0].UserID}}, nil)
	if err != nil {
		return nil, err
	}
	match, reached := people[0], peopleOf(sessions)
	if slices.ContainsFunc(reached, func(p *person) bool { return p.TenantID != match.TenantID }) {
		writePeople(c.Err, reached)
		return nil, doubt("the user ID that %s matches also has sessions in another tenant, where it may be somebody else: "+
			`to log it out in all tenants, run "holdfast sessions revoke-user USER" with that ID; for one tenant, use that tenant's key`, wanted)
	}
	if len(reached) == 0 { // the sessions have just ended
		return match, nil
	}
	return reached[0], nil
}

// isOf reports whether the session's user has the filter's address and name. The profile of an impersonation doesn't count,
// because it may describe either the user or the staff member.
func (s *sessionView) isOf(filter ProfileFilter) bool {
	return s.UserID != "" && s.Act.Sub == "" && filter.Matches(&session.Profile{Email: s.Email, Name: s.Name})
}

// peopleOf groups sessions by person, sorted by user ID and tenant.
func peopleOf(sessions []sessionView) []*person {
	people := make(map[[2]string]*person)
	for _, s := range sessions {
		key := [2]string{s.UserID, s.TenantID}
		p := cmp.Or(people[key], &person{UserID: s.UserID, TenantID: s.TenantID})
		people[key] = p
		p.Sessions++
		p.Apps = withText(p.Apps, s.App)
		if s.Act.Sub == "" {
			p.Names, p.Emails = withText(p.Names, s.Name), withText(p.Emails, s.Email)
		}
	}
	return slices.SortedFunc(maps.Values(people), func(a, b *person) int {
		return cmp.Or(cmp.Compare(a.UserID, b.UserID), cmp.Compare(a.TenantID, b.TenantID))
	})
}

// withText adds a text to a sorted set, unless the text is empty.
func withText(set []string, text string) []string {
	i, there := slices.BinarySearch(set, text)
	if there || text == "" {
		return set
	}
	return slices.Insert(set, i, text)
}

// writePeople prints a table. It quotes names and escapes invisible characters, so that no user can pose as another.
func writePeople(w io.Writer, people []*person) {
	quoted := func(texts ...string) string {
		var words []string
		for _, text := range texts {
			if text != "" {
				words = append(words, typed(text))
			}
		}
		return strings.Join(words, ", ")
	}
	var rows [][]any
	for _, p := range people {
		rows = append(rows, []any{quoted(p.UserID), quoted(p.Names...), quoted(p.Emails...), quoted(p.TenantID), quoted(p.Apps...), p.Sessions})
	}
	output.WriteTable(w, []any{"user", "name", "email", "tenant", "apps", "sessions"}, rows)
}

func profileFilter(query url.Values) session.ProfileFilter {
	return session.ProfileFilter{Email: query.Get("email"), Name: query.Get("name")}
}

var errOldNode = errors.New("the node can't search by email address or login name: upgrade it, or use the user ID")

// checkFiltered returns an error if a page has a session that the filter doesn't select. Release 0.5.0 ignores the filter, and
// returns everybody's sessions.
func checkFiltered(page []json.RawMessage, filter session.ProfileFilter) error {
	if filter.IsZero() {
		return nil
	}
	sessions, err := decodeSessions(page)
	if slices.ContainsFunc(sessions, func(s sessionView) bool { return !filter.Matches(&session.Profile{Email: s.Email, Name: s.Name}) }) {
		return errOldNode
	}
	return err
}

// explainOldNode replaces the error with which release 0.5.0 rejects a service key's search.
func explainOldNode(err error, filter session.ProfileFilter) error {
	rejected, ok := errors.AsType[*remote.Rejection](err)
	if ok && !filter.IsZero() && rejected.Status == http.StatusBadRequest && strings.Contains(rejected.Detail, "needs ?user_id= or") {
		return errOldNode
	}
	return err
}
