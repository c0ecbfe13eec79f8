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
	// namedAddress matches "Ada <ada@example.com>". The name may look like somebody else's address.
	namedAddress = regexp.MustCompile(`^[^<>]*<(?:mailto:)?([^<>\s]+@[^<>\s]+)>$`)
	bareAddress  = regexp.MustCompile(`^(?:mailto:)?([^<>\s"]+@[^<>\s"]+)$`)
	// tableRule matches the line below the header of a table from psql.
	tableRule = regexp.MustCompile(`(?m)^-{3,}(\+-+)*\r?$`)
)

const psqlRemedy = "this looks like a table from psql, whose lines have padding and other columns: select only one column, with psql -At"

// ReadAddresses returns the email addresses in the value of --email, or in stdin for "-". The text may be a list from a mail
// program. A single word is taken literally.
func ReadAddresses(text string, stdin io.Reader) (addresses []string, err error) {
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
	for entry := range strings.SplitSeq(text, "\n") {
		if entry = trimBlanks(entry); bareAddress.MatchString(strings.Trim(entry, `"`)) { // a line of CSV
			entry = strings.Trim(entry, `"`)
		}
		for group := range strings.SplitSeq(quotedName.ReplaceAllString(entry, "name"), ";") {
			found, ok := addressesIn(group)
			if !ok {
				return nil, fmt.Errorf("nothing was revoked: %s has an entry that isn't one email address: separate addresses with semicolons or lines", typed(clipped(entry)))
			}
			addresses = append(addresses, found...)
		}
	}
	if addresses = slices.Compact(slices.Sorted(slices.Values(addresses))); len(addresses) == 0 || len(addresses) > session.MaxSearchedEmails {
		return nil, fmt.Errorf("nothing was revoked: --email takes 1 to %d addresses, got %d", session.MaxSearchedEmails, len(addresses))
	}
	return addresses, nil
}

// addressesIn returns the addresses in a text with commas, and reports whether every entry has one. A comma can also be part of a
// name, as in "Lovelace, Ada <ada@example.com>".
func addressesIn(text string) (addresses []string, ok bool) {
	inName := false
	for entry := range strings.SplitSeq(text, ",") {
		entry = trimBlanks(entry)
		named, bare := namedAddress.FindStringSubmatch(entry), bareAddress.FindStringSubmatch(entry)
		switch {
		case named != nil:
			addresses, inName = append(addresses, named[1]), false
		case bare != nil && !inName:
			addresses = append(addresses, bare[1])
		case strings.Contains(entry, "@"):
			return nil, false
		case entry != "":
			inName = true
		}
	}
	return addresses, !inName
}

// explainPaste says what to pass instead if user IDs look like a table, or like a list from a mail program.
func explainPaste(w io.Writer, users []string, listRemedy string) {
	text := strings.Join(users, "\n")
	addresses, _ := ReadAddresses(text, strings.NewReader(""))
	switch {
	case tableRule.MatchString(text):
		fmt.Fprintln(w, "holdfast: "+psqlRemedy+", and pass - as USER")
	case len(addresses) > 0 && strings.ContainsAny(text, "<;,"):
		fmt.Fprintln(w, "holdfast: this looks like a list of email addresses, but each line counts as one user ID: "+listRemedy)
	}
}
