package sessionops

import (
	"cmp"
	"context"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"github.com/holdfastdb/holdfast/cli/remote"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/session/spelling"
)

// lookup returns the IDs that look like the given one, which may be among them.
type lookup func(id string) ([]string, error)

// hintAtUser is called by a command that has found none of "what" for a user, and says so. If another user may have been meant, it
// returns an error that names that user. If the given user exists, it only prints the name, because the command has found all
// that there is.
func hintAtUser(ctx context.Context, r *remote.Remote, c output.Console, what string, who target) error {
	if err := who.checkTenant(ctx, r); err != nil {
		return err
	}
	like := func(id string) ([]string, error) { return usersLike(ctx, r, id, who.Tenant) }
	return hint(c, what+" of "+who.String(), who.User, like)
}

// hintAtNearby is like hintAtUser, but also names a user whose address, login name, or longer ID was given.
func hintAtNearby(ctx context.Context, r *remote.Remote, c output.Console, what string, who target) error {
	if err := hintAtUser(ctx, r, c, what, who); err != nil {
		return err
	}
	guess := checkNearby(ctx, r, c, []string{who.User}, userSet{tenant: who.Tenant, loggedOut: true})
	if guess != nil { // the empty list is right all the same
		fmt.Fprintf(c.Err, "holdfast: %v\n", guess)
	}
	return nil
}

// hintAtTenant is like hintAtUser, for a tenant.
func hintAtTenant(ctx context.Context, r *remote.Remote, c output.Console, what, tenant string) error {
	return hint(c, what+" of "+typed(tenant), tenant, func(id string) ([]string, error) { return tenantsLike(ctx, r, id) })
}

func hint(c output.Console, what, wanted string, like lookup) error {
	ids, err := like(wanted)
	if err == nil && !slices.Contains(ids, wanted) {
		if err := cmp.Or(didYouMean(wanted, ids), misread(wanted, like)); err != nil {
			return err
		}
	}
	if err = cmp.Or(err, didYouMean(wanted, ids)); err != nil {
		fmt.Fprintf(c.Err, "holdfast: %v\n", err)
		return nil
	}
	sayNone(c, what)
	return nil
}

// sayNone prints the last line of a run that has matched nothing.
func sayNone(c output.Console, what string) { fmt.Fprintf(c.Err, "holdfast: found no %s\n", what) }

// sayUnmatched prints the last line of a run for a list of users, some of whom have none of "what".
func sayUnmatched(c output.Console, what, tenant string, unmatched, users []string) {
	switch {
	case len(unmatched) == 1:
		sayNone(c, what+" of "+typed(unmatched[0])+inTenant(tenant))
	case len(unmatched) > 1:
		sayNone(c, fmt.Sprintf("%s of %d of the %d users%s, such as %s",
			what, len(unmatched), len(users), inTenant(tenant), typed(unmatched[0])))
	}
}

// checkMeant is called for a user who has matched nothing. It returns an error if another user may have been meant.
func checkMeant(user string, like lookup) error {
	ids, err := like(user)
	if err = cmp.Or(err, didYouMean(user, ids)); err != nil || slices.Contains(ids, user) {
		return err
	}
	return misread(user, like)
}

// explainInvalid adds a hint to err if the line isn't a valid user ID, for example because it's a whole JSON array of IDs.
func explainInvalid(err error, line string, like lookup) error {
	if session.ValidUserID(line) == nil {
		return err
	}
	return errors.Join(err, misread(line, like))
}

// misread returns an error if a line that is nobody's ID contains somebody's, or a number that has lost its digits.
func misread(line string, like lookup) error {
	parts := readings(line)
	if scientific.MatchString(line) || slices.ContainsFunc(parts, scientific.MatchString) {
		return fmt.Errorf("nothing was found for %s: a spreadsheet has probably rounded this ID, "+
			"so export the list again with the column formatted as text", typed(clipped(line)))
	}
	for _, id := range parts {
		ids, err := like(id)
		if err != nil {
			return err
		}
		ids = slices.DeleteFunc(ids, func(other string) bool { return spelling.Fold(other) != spelling.Fold(id) })
		if len(ids) > 0 {
			return fmt.Errorf("nothing was found for %s: did you mean %s? IDs are taken literally, so give one per line, without quotes, other columns, or JSON",
				typed(clipped(line)), alternatives(ids))
		}
	}
	return nil
}

var (
	// jsonValue matches a string or a number in a line of JSON, which may be a part of a larger document.
	jsonValue = regexp.MustCompile(`"(?:\\.|[^"\\])*"(?:\s*:)?|-?\d+`)
	// scientific matches 1.08235E+20, but no hexadecimal ID such as 1e20.
	scientific = regexp.MustCompile(`^\d(?:[.,]\d+[eE]\+?|[eE]\+)\d+$`)
	// formattedNumber matches 4711.0 and 4,712. Its group is the part before the decimals.
	formattedNumber = regexp.MustCompile(`^(\d{1,3}(?:[,.'’ \x{a0}\x{202f}]\d{3})+|\d+)(?:[.,]0+)?$`)
	nonDigit        = regexp.MustCompile(`\D`)
)

// readings returns the first IDs that a line has if it's quoted, CSV, JSON, a row of a table, or a spreadsheet's number.
func readings(line string) (ids []string) {
	const most = 32
	add := func(id string) {
		if len(ids) < most && trimBlanks(id) != "" && id != line && session.ValidUserID(id) == nil && !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	addCell := func(cell string) {
		cell = strings.Trim(cell, ` "'“”‘’[]<>,;=`)
		if number := formattedNumber.FindStringSubmatch(cell); number != nil {
			add(nonDigit.ReplaceAllString(number[1], ""))
		}
		add(cell)
	}
	text := trimBlanks(line)
	addCell(text)
	if strings.IndexAny(text, `"[{`) == 0 {
		for _, value := range jsonValue.FindAllString(text, 4*most) {
			if !strings.HasSuffix(value, ":") { // the name of a field
				_ = json.Unmarshal([]byte(value), &value) // a number stays as it is
				add(value)
			}
		}
	}
	for _, separator := range ",;\t" {
		columns := csv.NewReader(strings.NewReader(text))
		columns.Comma, columns.LazyQuotes = separator, true
		fields, _ := columns.Read() // a line that isn't CSV has no such reading
		for _, field := range fields {
			addCell(field)
		}
	}
	for word := range strings.FieldsFuncSeq(text, func(r rune) bool { return unicode.IsSpace(r) || strings.ContainsRune("<>│", r) }) {
		addCell(word)
	}
	// A bar usually ends the prefix of an ID, and github|42 isn't 42. But no prefix is empty or an address.
	first, _, _ := strings.Cut(text, "|")
	if first == "" && !strings.Contains(text, "| ") || strings.Contains(first, "@") {
		for cell := range strings.SplitSeq(text, "|") {
			addCell(cell)
		}
	}
	return ids
}

// usersLike returns the users whose ids look like the given one, in a tenant or in all. The user with this id may be among them.
func usersLike(ctx context.Context, r *remote.Remote, user, tenant string) ([]string, error) {
	query := url.Values{"prefix": {user}, "whole": {"true"}}
	if tenant != "" {
		query.Set("tenant_id", tenant)
	}
	return fullPageOfUsers(ctx, r, query)
}

// fullPageOfUsers returns the first page of user IDs, even if the node's throttle splits it.
func fullPageOfUsers(ctx context.Context, r *remote.Remote, query url.Values) ([]string, error) {
	var all []string
	for {
		ids, next, err := listUsers(ctx, r, query)
		all = append(all, ids...)
		if err != nil || next == "" || len(all) >= session.MaxListLimit {
			return all, err
		}
		query.Set("cursor", next)
	}
}

// listUsers returns one page of user IDs, and the cursor of the next.
func listUsers(ctx context.Context, r *remote.Remote, query url.Values) (ids []string, next string, err error) {
	query.Set("limit", strconv.Itoa(session.MaxListLimit))
	var found struct {
		Next  string `json:"next"`
		Users []struct {
			ID string `json:"user_id"`
		} `json:"users"`
	}
	if err := askForSimilar(ctx, r, "/api/users/?"+query.Encode(), &found); err != nil {
		return nil, "", err
	}
	for _, u := range found.Users {
		ids = append(ids, u.ID)
	}
	return ids, found.Next, nil
}

// tenantsLike is like usersLike, for a tenant.
func tenantsLike(ctx context.Context, r *remote.Remote, tenant string) ([]string, error) {
	var found struct {
		Tenants []string `json:"tenants"`
	}
	err := askForSimilar(ctx, r, "/api/tenants/?"+url.Values{"like": {tenant}}.Encode(), &found)
	return found.Tenants, err
}

// askForSimilar looks for similar ids.
func askForSimilar(ctx context.Context, r *remote.Remote, path string, out any) error {
	if err := r.Ask(ctx, http.MethodGet, path, out); err != nil {
		return fmt.Errorf("nothing was found, and the search for similar IDs failed: %w", err)
	}
	return nil
}

// didYouMean returns an error that names those of the ids that look like the wanted one, or nil if there are none.
func didYouMean(wanted string, ids []string) error {
	alike := spelling.Alike(wanted, ids)
	if len(alike) == 0 {
		return nil
	}
	return fmt.Errorf("nothing was found for %s: did you mean %s? IDs must match exactly", typed(wanted), alternatives(alike))
}

// alternatives joins the first few IDs with "or".
func alternatives(ids []string) string {
	const named = 5
	var words []string
	for _, id := range ids[:min(len(ids), named)] {
		words = append(words, typed(id))
	}
	return strings.Join(words, " or ")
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
