package settings

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// splitList splits a list into its entries, which are separated by commas or line breaks. White space around an entry
// is removed. An entry in quotes may contain commas. A comma and a line break after it are one separator. The result
// has at least one entry, and entries may be empty.
func splitList(text string) ([]string, error) {
	text = trimSpace(text)
	if inner := clean(text); !isQuoted(text) || isQuoted(inner) {
		text = inner // there were quotes around a list whose entries have quotes, too
	}
	text = unbracket(text)
	var entries []string
	for {
		text = strings.TrimPrefix(strings.TrimLeft(text, " \t"), "- ") // "- " begins an entry of a YAML list
		entry, rest, err := cutEntry(text)
		if err != nil {
			return nil, err
		}
		entries = append(entries, entry)
		if rest == "" {
			return entries, nil
		}
		separator := rest[0]
		text = strings.TrimLeft(rest[1:], " \t\r")
		if separator == ',' {
			text = strings.TrimPrefix(text, "\n")
		}
	}
}

// cutEntry returns the first entry of a list, and the rest of the text, which begins with the separator.
func cutEntry(text string) (entry, rest string, err error) {
	if isQuoted(text) {
		entry, rest, closed := strings.Cut(text[1:], text[:1])
		rest = strings.TrimLeft(rest, " \t\r")
		if !closed || rest != "" && rest[0] != ',' && rest[0] != '\n' {
			return "", "", fmt.Errorf("%s: a closing quote is missing", text)
		}
		if isQuoted(entry) {
			entry = clean(entry)
		}
		return entry, rest, nil
	}
	end := strings.IndexAny(text, ",\n")
	if end < 0 {
		end = len(text)
	}
	return clean(text[:end]), text[end:], nil
}

// isQuoted reports whether a text begins with a quote that may enclose commas.
func isQuoted(text string) bool { return strings.HasPrefix(text, `"`) || strings.HasPrefix(text, "'") }

// ldapName matches the name of a group in LDAP, such as CN=Admins,DC=example.
var ldapName = regexp.MustCompile(`^\s*[\w.-]+=(\\.|[^\\,=])+(,\s*[\w.-]+=(\\.|[^\\,=])+)+$`)

// quotedGroups returns the text of a list of groups whose variable had quotes around the whole value. Docker passes on the quotes
// around a list such as "platform,ops", which then counts as a list and as one name. A name from LDAP and a text with a space after
// a comma, such as "Sales, EMEA", stay one name: splitting it could give a group named EMEA the rights of operators.
func quotedGroups(text string) string {
	switch {
	case !strings.Contains(text, ",") || strings.Contains(text, `"`):
		return text
	case strings.Contains(text, ", "), ldapName.MatchString(text):
		return `"` + text + `"`
	}
	return text + `,"` + text + `"`
}

// comment matches a comment in a value. Some programs do not remove comments when they read a .env file, and YAML does not remove
// them from a block of text.
var comment = regexp.MustCompile(`(\s#|^#\s).*`)

// wordComment is like comment, but leaves a number such as #1 alone.
var wordComment = regexp.MustCompile(`(\s#(\D|$)|^#\s).*`)

// quotedHash matches a text whose first # has quotes before and after it.
var quotedHash = regexp.MustCompile(`^[^#]*["'][^#]*#.*["']`)

// errComment is returned for a value that contains a comment.
var errComment = errors.New("comments are not possible here: the text after # would be a part of the value")

// unbracket removes the brackets around a list that is written as in JSON. Brackets around an IPv6 address stay.
func unbracket(text string) string {
	inner, opened := strings.CutPrefix(text, "[")
	inner, closed := strings.CutSuffix(inner, "]")
	if !opened || !closed || strings.ContainsAny(inner, "[]") || strings.Contains(inner, "::") {
		return text
	}
	return inner
}
