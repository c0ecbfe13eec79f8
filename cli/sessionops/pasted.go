package sessionops

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/holdfastdb/holdfast/session"
)

var (
	quotedName = regexp.MustCompile(`"(?:\\.|[^"\\\n])*"|\([^()\n]*\)`)
	// listEntry matches an entry and the separator after it.
	listEntry = regexp.MustCompile(`((?:` + quotedName.String() + `|[^,;])*)([,;])`)
	// namedAddress matches "Ada <ada@example.com>". The name may look like somebody else's address.
	namedAddress = regexp.MustCompile(`^((?:` + quotedName.String() + `|[^<>])*)<(?:mailto:)?([^<>\s]+@[^<>\s]+)>$`)
	bareAddress  = regexp.MustCompile(`^(?:mailto:)?([^<>\s"]+@[^<>\s"]+)$`)
	anyAddress   = regexp.MustCompile(`[^<>\s"(]+@[^<>\s")]+`)
	// missingSeparator matches the name in "ada@example.com Bob <bob@example.com>".
	missingSeparator = regexp.MustCompile(`^("[^\s"]+@[^\s"]+"|[^\s"]+@\S+)\s+\S`)
	// tableRule matches the line below the header of a table from psql.
	tableRule = regexp.MustCompile(`(?m)^-{3,}(\+-+)*\r?$`)
)

const psqlRemedy = "this looks like a table from psql, whose lines have padding and other columns: select only one column, with psql -At"

// ReadAddresses returns the email addresses in the value of --email, or in stdin for "-". The text may be a list from a mail
// program. A single word is taken literally. Entries that could stand for two people get a warning on stderr.
func ReadAddresses(text string, stdin io.Reader, stderr io.Writer) (addresses []string, err error) {
	if text == "-" {
		text, err = readInput(stdin)
	} else if !strings.ContainsAny(text, "<;,\n") {
		return []string{text}, nil
	}
	if err = errors.Join(err, noCredential("--email", text)); err != nil {
		return nil, err
	}
	if tableRule.MatchString(text) {
		return nil, errors.New("nothing was revoked: " + psqlRemedy)
	}
	for line := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == '\n' || r == '\r' }) {
		if line = trimBlanks(line); bareAddress.MatchString(strings.Trim(line, `"`)) { // a line of CSV
			line = strings.Trim(line, `"`)
		}
		found, ok := addressesIn(line, stderr)
		if !ok {
			return nil, fmt.Errorf("nothing was revoked: %s has an entry that isn't one email address: separate addresses with semicolons or lines", typed(clipped(line)))
		}
		addresses = append(addresses, found...)
	}
	if addresses = slices.Compact(slices.Sorted(slices.Values(addresses))); len(addresses) == 0 || len(addresses) > session.MaxSearchedEmails {
		return nil, fmt.Errorf("nothing was revoked: --email takes 1 to %d addresses, got %d", session.MaxSearchedEmails, len(addresses))
	}
	return addresses, nil
}

// addressesIn returns the addresses in a line, and reports whether every entry has one. A comma can also be part of a
// name, as in "Lovelace, Ada <ada@example.com>".
func addressesIn(line string, stderr io.Writer) (addresses []string, ok bool) {
	surname := ""
	for _, match := range listEntry.FindAllStringSubmatch(line+";", -1) {
		entry, separator := trimBlanks(match[1]), match[2]
		named, bare := namedAddress.FindStringSubmatch(entry), bareAddress.FindStringSubmatch(strings.Trim(entry, `"`))
		switch {
		case named != nil:
			name, address := named[1], named[2]
			namesOther := slices.ContainsFunc(anyAddress.FindAllString(name, -1), func(a string) bool { return !strings.EqualFold(strings.Trim(a, "'"), address) })
			if namesOther && missingSeparator.MatchString(name) {
				return nil, false
			}
			if namesOther || surname != "" {
				fmt.Fprintf(stderr, "warning: reading %s as the name of %s: if it includes another person, revoke them separately\n", typed(trimBlanks(surname+name)), typed(address))
			}
			addresses, surname = append(addresses, address), ""
		case bare != nil && surname == "":
			addresses = append(addresses, bare[1])
		case strings.Contains(entry, "@"), separator == ";" && surname+entry != "":
			return nil, false
		case entry != "":
			surname += entry + ", "
		}
	}
	return addresses, true
}

// explainPaste says what to pass instead if user IDs look like a table, or like a list from a mail program.
func explainPaste(w io.Writer, users []string, listRemedy string) {
	text := strings.Join(users, "\n")
	addresses, _ := ReadAddresses(text, strings.NewReader(""), io.Discard)
	switch {
	case tableRule.MatchString(text):
		fmt.Fprintln(w, "holdfast: "+psqlRemedy+", and pass - as USER")
	case len(addresses) > 0 && strings.ContainsAny(text, "<;,"):
		fmt.Fprintln(w, "holdfast: this looks like a list of email addresses, but each line counts as one user ID: "+listRemedy)
	}
}
