package sessionops

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/storage/textfile"
)

// maxInputBytes limits the size of standard input. It is enough for about 190,000 tokens, or twice as many ids.
const maxInputBytes = 16 << 20

var (
	// idText matches a session id, also at the beginning of a token.
	idText = regexp.MustCompile(`(?i)(?:\bhfs_|\b)([\da-f]{8}-[\da-f]{4}-7[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12})\b`)
	// jsonStart matches the beginning of a JSON object or of an array of texts, objects or arrays.
	jsonStart = regexp.MustCompile(`\{\s*["}]|\[\s*["{\[]`)
)

// GivenIDs is the result of ReadIDs.
type GivenIDs struct {
	IDs []session.ID // each id once, in the order of the text
	// Others are the lines that contain no id, except the header of a table. Credentials in them are masked.
	Others []string
}

// ReadIDs finds the session ids in arguments. The argument "-" stands for the contents of stdin. Ids and tokens may stand
// anywhere in a text, such as a table or a log. In JSON, only the ids of sessions count: a session's data may contain
// the ids of other sessions.
func ReadIDs(args []string, stdin io.Reader) (*GivenIDs, error) {
	given := &GivenIDs{}
	seen := make(map[session.ID]bool)
	for _, arg := range args {
		if arg == "-" {
			var err error
			if arg, err = readInput(stdin); err != nil {
				return nil, err
			}
		}
		text, err := replaceJSON(arg)
		if err != nil {
			return nil, err
		}
		for i, line := range strings.Split(trimBlanks(text), "\n") {
			found := idText.FindAllStringSubmatch(line, -1)
			isHeader := i == 0 && !strings.ContainsAny(line, "0123456789") && idText.MatchString(text)
			if line = trimBlanks(line); len(found) == 0 && line != "" && !isHeader {
				given.Others = append(given.Others, output.WithoutCredentials(line))
			}
			for _, match := range found {
				id, err := session.FindID(match[1])
				if err != nil {
					return nil, err
				}
				if !seen[id] {
					seen[id] = true
					given.IDs = append(given.IDs, id)
				}
			}
		}
	}
	if len(given.IDs)+len(given.Others) == 0 {
		return nil, errors.New("no session ID was given")
	}
	return given, nil
}

func readInput(stdin io.Reader) (string, error) {
	raw, err := io.ReadAll(io.LimitReader(stdin, maxInputBytes+1))
	if err == nil && len(raw) > maxInputBytes {
		err = fmt.Errorf("more than %d bytes: split the IDs into several calls", maxInputBytes)
	}
	if err == nil {
		raw, err = textfile.Decode(raw)
	}
	if err != nil {
		return "", fmt.Errorf("standard input: %w", err)
	}
	return string(raw), nil
}

// ReadUsers returns the user ID in an argument. For "-", it returns those in stdin, one per line.
func ReadUsers(arg string, stdin io.Reader) (users []string, err error) {
	if CleanName(arg) == "" {
		return nil, errors.New("nothing was done: the user ID is empty")
	}
	if arg != "-" {
		return []string{CleanName(arg)}, noCredential("the user ID", arg)
	}
	text, err := readInput(stdin)
	if err != nil {
		return nil, err
	}
	seen := make(map[string]bool)
	for i, line := range strings.Split(text, "\n") {
		if err := noCredential(fmt.Sprintf("line %d", i+1), line); err != nil {
			return nil, err
		}
		if user := CleanName(line); trimBlanks(user) != "" && !seen[user] {
			seen[user], users = true, append(users, user)
		}
	}
	if len(users) == 0 {
		return nil, errors.New("nothing was done: standard input has no user ID")
	}
	return users, nil
}

// noCredential returns an error if a text that should be a user ID has a credential, which must not be sent or printed.
func noCredential(what, text string) error {
	if session.NoCredential(what, text) == nil {
		return nil
	}
	return fmt.Errorf("nothing was sent: %s contains a session token, an API key, or a JWT; to find the user of a token, pass it to holdfast sessions get", what)
}

// ReadUser is ReadUsers for a command that takes exactly one user.
func ReadUser(arg string, stdin io.Reader) (string, error) {
	users, err := ReadUsers(arg, stdin)
	switch {
	case err != nil:
		return "", err
	case len(users) > 1:
		return "", fmt.Errorf("expected one user ID, got %d", len(users))
	}
	return users[0], nil
}

// replaceJSON replaces each JSON object and array in a text with the session ids in it.
func replaceJSON(text string) (string, error) {
	var replaced strings.Builder
	for rest := text; ; {
		start := jsonStart.FindStringIndex(rest)
		if start == nil {
			replaced.WriteString(rest)
			return replaced.String(), nil
		}
		replaced.WriteString(rest[:start[0]])
		rest = rest[start[0]:]
		decoder := json.NewDecoder(strings.NewReader(rest))
		var value any
		if err := decoder.Decode(&value); err != nil {
			line := 1 + strings.Count(text[:len(text)-len(rest)], "\n")
			return "", fmt.Errorf("nothing was sent: the JSON that begins in line %d is damaged or incomplete: %w", line, err)
		}
		ids := sessionIDs(value, "")
		if len(ids) == 0 {
			ids = []string{"JSON"}
		}
		replaced.WriteString(strings.Join(ids, " "))
		rest = rest[decoder.InputOffset():]
	}
}

// sessionIDs returns the texts in a JSON value that stand where a session has its id. The name is that of the member that
// has the value; it is empty at the top.
func sessionIDs(value any, name string) (ids []string) {
	switch v := value.(type) {
	case string:
		if (name == "" || name == "id" || name == "session_id") && idText.MatchString(v) {
			return []string{v}
		}
	case []any:
		for _, element := range v {
			ids = append(ids, sessionIDs(element, name)...)
		}
	case map[string]any:
		// Users, events and log entries have an "id", too.
		_, refersToSession := v["session_id"]
		isSession := !refersToSession && (name == "" || name == "session" || name == "sessions")
		for _, member := range slices.Sorted(maps.Keys(v)) {
			if member != "act" && member != "data" && (member != "id" || isSession) {
				ids = append(ids, sessionIDs(v[member], member)...)
			}
		}
	}
	return ids
}

// readID reads exactly one id.
func readID(args []string, stdin io.Reader) (id session.ID, err error) {
	given, err := ReadIDs(args, stdin)
	switch {
	case err != nil:
		return id, err
	case len(given.IDs) > 1:
		return id, fmt.Errorf("expected one session ID, got %d", len(given.IDs))
	case len(given.IDs) == 0:
		return id, given.fault()
	}
	return given.IDs[0], nil
}

// fault returns one error for all lines without an id, or nil.
func (g *GivenIDs) fault() error {
	if len(g.Others) == 0 {
		return nil
	}
	text := output.Printable(clipped(g.Others[0]))
	if more := len(g.Others) - 1; more > 0 {
		text += fmt.Sprintf(" and %d more %s", more, output.Plural(more, "line"))
	}
	return fmt.Errorf("%s: %w", text, errNoID)
}

// clipped returns as much of a line as an error quotes.
func clipped(line string) string {
	const longest = 60
	if characters := []rune(line); len(characters) > longest {
		return string(characters[:longest]) + "…"
	}
	return line
}

var errNoID = errors.New("contains no session ID: a session ID has 36 characters, and holdfast sessions list USER prints them")

// CleanName removes a byte-order mark and control characters around the name of a user or a node, such as the line end of
// the file that it was copied from. Names contain no control characters, but may contain other white space.
func CleanName(text string) string {
	return strings.TrimFunc(strings.TrimPrefix(text, "\uFEFF"), unicode.IsControl)
}

// trimBlanks removes white space and invisible characters around a text.
func trimBlanks(text string) string {
	return strings.TrimFunc(text, func(r rune) bool { return unicode.IsSpace(r) || !unicode.IsGraphic(r) })
}
