package output

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/session/duration"
)

// TimeFormat is the format of times in tables. It shows the time zone.
const TimeFormat = "2006-01-02 15:04:05Z07:00"

// OneLine joins errors with semicolons into one error without line breaks.
func OneLine(faults []error) error {
	var texts []string
	for _, err := range faults {
		if err != nil {
			texts = append(texts, strings.ReplaceAll(err.Error(), "\n", "; "))
		}
	}
	return errors.New(strings.Join(texts, "; "))
}

// ShellQuote quotes text, if necessary, so that a POSIX shell reads it as one word.
func ShellQuote(text string) string {
	plain := func(r rune) bool {
		return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("/._-+:@%,", r)
	}
	if text != "" && strings.IndexFunc(text, func(r rune) bool { return !plain(r) }) < 0 {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

func Plural(n int, word string) string {
	if n == 1 {
		return word
	}
	return word + "s"
}

// Count returns a number with its noun, such as "1 session" or "2 sessions".
func Count(n int, word string) string { return strconv.Itoa(n) + " " + Plural(n, word) }

// Days formats a duration for people. From 48 hours on it returns whole days.
func Days(d time.Duration) string {
	if d < 0 {
		return "the past"
	}
	if d < 48*time.Hour {
		return duration.Format(d.Round(time.Minute))
	}
	return fmt.Sprintf("%d days", int(d.Hours())/24)
}

// ErrReported is returned by a command that has already printed what is wrong. The program then ends with exit code 1 and
// prints nothing more.
var ErrReported = errors.New("reported")
