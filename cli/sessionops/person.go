package sessionops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/session"
)

// ProfileFilter holds the values of --email and --name.
type ProfileFilter = session.ProfileFilter

// person is a user ID in a tenant that has its own key, or in all other tenants, with what its sessions say. Without tenant keys,
// nothing says whether an ID is the same person in two tenants, so each tenant counts as a person.
type person struct {
	UserID   string   `json:"user_id"`
	TenantID string   `json:"tenant_id,omitempty"` // empty if the sessions have several
	Names    []string `json:"names,omitempty"`
	Emails   []string `json:"emails,omitempty"`
	Apps     []string `json:"apps,omitempty"`
	Sessions int      `json:"sessions"`

	tenants  []string // sorted, with "" for the sessions without one
	hasKey   *bool    // nil unless the node has said it
	sessions []sessionView
}

// target returns the target of a logout that reaches all of the person's sessions, and nobody else's.
func (p *person) target() target {
	switch {
	case p.hasKey != nil && *p.hasKey:
		return target{User: p.UserID, Tenant: p.TenantID}
	case p.hasKey != nil:
		return target{User: p.UserID, Keyless: true}
	}
	return target{User: p.UserID}
}

func comparePeople(a, b *person) int {
	return cmp.Or(cmp.Compare(a.UserID, b.UserID), slices.Compare(a.tenants, b.tenants))
}

// RevokePeople finds the person with each email address, prints whom it found, and revokes all sessions of those people. It revokes
// nothing unless each address finds exactly one person. The login name is optional. To search by name only, pass one empty address.
func RevokePeople(ctx context.Context, r *remote.Remote, c output.Console, addresses []string, name string, o Logout) error {
	sessions, err := searchAddresses(ctx, r, c, addresses, name)
	if err != nil {
		return fmt.Errorf("nothing was revoked, because the search didn't finish: %w", err)
	}
	matches, doubts := make([]*person, len(addresses)), make([]error, len(addresses))
	_, err = forEach(ctx, r, c, "look up", len(addresses), func(ctx context.Context, r *remote.Remote, c output.Console, i int) (err error) {
		filter := ProfileFilter{Email: addresses[i], Name: name}
		matches[i], err = revoking.findPerson(ctx, r, c, filter, o.Tenant, sessions)
		if _, doubtful := errors.AsType[doubtError](err); doubtful {
			doubts[i], err = err, nil
		}
		return err
	})
	if err != nil {
		return fmt.Errorf("nothing was revoked, because the search didn't finish: %w", err)
	}
	if err := errors.Join(doubts...); err != nil {
		return err
	}
	byTarget, addressOf := make(map[target]*person), make(map[target]string)
	for i, match := range matches {
		byTarget[match.target()], addressOf[match.target()] = match, addresses[i]
	}
	people := slices.SortedFunc(maps.Values(byTarget), comparePeople)
	if r.Output != output.JSON {
		writePeople(c.Out, people)
	}
	var targets []target
	for _, p := range people {
		targets = append(targets, p.target())
	}
	results, err := revokeEach(ctx, r, c, targets, byTarget, o)
	var left []string
	for i, result := range results {
		if result.isLeft() {
			left = append(left, addressOf[targets[i]])
		}
	}
	if len(left) > 0 && len(targets) > 1 { // the whole list would now fail, because some addresses match nobody
		return errors.Join(err, fmt.Errorf("to continue, run the command with these addresses, "+
			"and remove any that no session has anymore: --email %s", typed(strings.Join(left, ";"))))
	}
	_, unsure := checkEmpty(ctx, r, c, targets, results)
	return errors.Join(err, unsure)
}

// doubtError means that a complete search hasn't found exactly one person.
type doubtError struct{ error }

// purpose is the command for which a search finds a person.
type purpose struct {
	verb    string
	outcome string // if the search fails
	noMatch string // the advice if no session has the address
}

const (
	whoHasAddress = "a session has an address only if the identity provider has verified it, " +
		"or the app's store sends a profile"
	findLoggedOut = "A person who is logged out is found only by the user ID, which your app knows"
	passUserID    = findLoggedOut + ". Also, " + whoHasAddress + ". Check the spelling, or pass the user ID instead"
	notAnAddress  = "holdfast: USER is a user ID; to find a logged-in person by email address, use --email. " +
		findLoggedOut
)

var (
	revoking = purpose{"revoke-user", "nothing was revoked", "The person may still be logged in: " + whoHasAddress +
		". Check the spelling, or pass --name or the user ID instead"}
	erasing        = purpose{"erase-user", "nothing was erased", passUserID}
	readingHistory = purpose{"history", "no history is shown", passUserID}
)

func (u purpose) doubt(format string, args ...any) error {
	return doubtError{fmt.Errorf(u.outcome+", because "+format, args...)}
}

// findByEmail returns the only person who is logged in with an address, and says who that is.
func (u purpose) findByEmail(
	ctx context.Context, r *remote.Remote, c output.Console, address string, scope Scope,
) (target, error) {
	sessions, err := searchAddresses(ctx, r, c, []string{address}, "")
	if err != nil {
		return target{}, fmt.Errorf("%s, because the search didn't finish: %w", u.outcome, err)
	}
	match, err := u.findPerson(ctx, r, c, ProfileFilter{Email: address}, CleanName(scope.Tenant), sessions)
	if err != nil {
		return target{}, err
	}
	writePeople(c.Err, []*person{match})
	return match.target(), nil
}

// findPerson returns the only person who matches the filter among the results of a search, in the tenant unless it's empty. If there
// are several, it prints them and returns an error.
func (u purpose) findPerson(
	ctx context.Context, r *remote.Remote, c output.Console, filter ProfileFilter, tenant string, results []sessionView,
) (*person, error) {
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
	isElsewhere := func(s sessionView) bool { return !session.InTenant(tenant, s.TenantID) }
	everywhere := peopleOf(matching)
	people := peopleOf(slices.DeleteFunc(matching, isElsewhere))
	if len(people) == 0 && len(everywhere) > 0 {
		writePeople(c.Err, everywhere)
		return nil, u.doubt("%s matches nobody%s, only elsewhere: check the tenant's spelling", wanted, inTenant(tenant))
	}
	wanted += tenantFlag(tenant)
	if len(people) == 0 && filter.Email != "" {
		return nil, u.doubt("no session has %s. %s", wanted, u.noMatch)
	}
	if len(people) == 0 {
		return nil, u.doubt("nobody is logged in with %s: check the spelling, or pass the user ID instead", wanted)
	}
	if len(people) > 1 {
		writePeople(c.Err, people)
		if people[0].hasKey == nil && tenant == "" && people[0].UserID == people[1].UserID {
			return nil, u.doubt(`%s matches %d people: pick the right one, and run "holdfast sessions %s USER `+
				`--tenant-id TENANT" with the user ID and the tenant%s`, wanted, len(people), u.verb, everyTenant)
		}
		if people[0].hasKey == nil {
			return nil, u.doubt(`%s matches %d people: pick the right one, and run "holdfast sessions %s USER%s" `+
				`with the user ID`, wanted, len(people), u.verb, tenantFlag(tenant))
		}
		var commands string
		for _, p := range people {
			who := p.target()
			if tenant != "" {
				who = target{User: p.UserID, Tenant: tenant}
			}
			commands += who.command(u.verb, "")
		}
		return nil, u.doubt("%s matches %d people: run the command for the right one:%s", wanted, len(people), commands)
	}

	// The search has found only the sessions that have the address or the name.
	sessions, err := readSessions(ctx, r, url.Values{"user_id": {people[0].UserID}}, nil)
	if err != nil {
		return nil, err
	}
	match, withSameID := people[0], peopleOf(slices.DeleteFunc(sessions, isElsewhere))
	isMatch := func(p *person) bool { return p.sessions[0].personsTenant() == match.sessions[0].personsTenant() }
	isShared := slices.ContainsFunc(withSameID, func(p *person) bool { return !isMatch(p) })
	if i := slices.IndexFunc(withSameID, isMatch); i >= 0 { // otherwise the sessions have just ended
		match = withSameID[i]
	}
	switch {
	case tenant != "":
		match.hasKey = new(true) // limits the logout to that tenant, whether it has a key or not
	case match.hasKey == nil && slices.ContainsFunc(withSameID, func(p *person) bool { return p.hasKey != nil }):
		match.hasKey = new(false) // the only tenant key has left the keys file, so the node has marked only its sessions
	case match.hasKey == nil && isShared:
		writePeople(c.Err, withSameID)
		return nil, u.doubt("the user ID that %s matches also has sessions in another tenant, "+
			"where it may be somebody else: "+
			`for all tenants, run "holdfast sessions %s USER" with that ID; for one, add --tenant-id`, wanted, u.verb)
	}
	return match, nil
}

// isOf reports whether the session's user has the filter's address and name. The profile of an impersonation doesn't count,
// because it may describe either the user or the staff member.
func (s *sessionView) isOf(filter ProfileFilter) bool {
	return s.UserID != "" && s.Act.Sub == "" && filter.Matches(&session.Profile{Email: s.Email, Name: s.Name})
}

// personsTenant returns the tenant that identifies a person together with the user ID, or "" for the person in all other tenants.
func (s *sessionView) personsTenant() string {
	if s.TenantHasKey != nil && !*s.TenantHasKey {
		return ""
	}
	return s.TenantID
}

// peopleOf groups sessions by person, sorted by user ID and tenant.
func peopleOf(sessions []sessionView) []*person {
	people := make(map[[2]string]*person)
	for _, s := range sessions {
		key := [2]string{s.UserID, s.personsTenant()}
		people[key] = cmp.Or(people[key], &person{UserID: s.UserID, TenantID: s.TenantID, hasKey: s.TenantHasKey})
		people[key].add(&s)
	}
	return slices.SortedFunc(maps.Values(people), comparePeople)
}

func (p *person) add(s *sessionView) {
	p.sessions = append(p.sessions, *s)
	p.Sessions++
	p.Apps = withText(p.Apps, s.App)
	if s.Act.Sub == "" {
		p.Names, p.Emails = withText(p.Names, s.Name), withText(p.Emails, s.Email)
	}
	p.tenants = session.SortedKeys(append(slices.Clone(p.tenants), s.TenantID))
	if len(p.tenants) > 1 {
		p.TenantID = ""
	}
}

// withText adds a text to a sorted set, unless the text is empty.
func withText(set []string, text string) []string {
	i, there := slices.BinarySearch(set, text)
	if there || text == "" {
		return set
	}
	return slices.Insert(set, i, text)
}

// writePeople prints a row for each person and tenant. It quotes names and escapes invisible characters, so that no
// user can pose as another.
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
		for _, tenant := range p.tenants {
			there := &person{}
			for _, s := range p.sessions {
				if s.TenantID == tenant {
					there.add(&s)
				}
			}
			rows = append(rows, []any{
				quoted(p.UserID), quoted(there.Names...), quoted(there.Emails...), quoted(tenant), quoted(there.Apps...), there.Sessions,
			})
		}
	}
	output.WriteTable(w, []any{"user", "name", "email", "tenant", "apps", "sessions"}, rows)
}
