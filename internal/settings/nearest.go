package settings

import (
	"slices"
	"strings"

	"github.com/agnivade/levenshtein"
)

// folded returns a name in lower case and without separators, so that idle-timeout, idle_timeout and idleTimeout are
// equal.
func folded(name string) string {
	return strings.Map(func(r rune) rune {
		if strings.ContainsRune("-_. ", r) {
			return -1
		}
		return r
	}, strings.ToLower(name))
}

func sorted(text string) string {
	letters := []byte(text)
	slices.Sort(letters)
	return string(letters)
}

// Nearest returns the existing name that was probably meant by a misspelt one, or "" if there is none. It prefers a name
// that differs by a few letters. Otherwise it returns the name that contains the misspelt one, if there is only one such
// name.
func Nearest(written string, names []string) string {
	written = folded(written)
	if written == "" {
		return ""
	}
	best, least := "", min(3, 2+len(written)/6)
	containing, contained := "", 0
	for _, name := range names {
		plain := folded(name)
		distance := levenshtein.ComputeDistance(written, plain)
		if distance == 2 && sorted(written) == sorted(plain) {
			distance = 1 // two letters in the wrong order
		}
		if distance < least && distance < len(plain)/2+1 {
			best, least = name, distance
		}
		if len(written) >= 4 && strings.Contains(plain, written) {
			containing, contained = name, contained+1
		}
	}
	if best == "" && contained == 1 {
		return containing
	}
	return best
}

// didYouMean returns the end of an error message about an unknown name, which suggests the nearest existing name. If
// there is none, it returns "".
func didYouMean(prefix, nearest string) string {
	if nearest == "" {
		return ""
	}
	return ": did you mean " + prefix + nearest + "?"
}
