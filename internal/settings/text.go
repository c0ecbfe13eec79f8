package settings

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"
)

// quotes are the pairs of quotes that the function clean removes from around a value. Word processors replace straight
// quotes with the curved ones.
var quotes = []struct{ open, close string }{{`"`, `"`}, {`'`, `'`}, {"“", "”"}, {"„", "“"}, {"‘", "’"}}

// clean removes characters around a value that are not part of it: white space, the carriage returns and byte-order marks
// of files that were saved on Windows, and quotes that systemd, Docker or Kubernetes pass on.
func clean(text string) string {
	for {
		before := text
		text = trimSpace(text)
		for _, q := range quotes {
			inner, opened := strings.CutPrefix(text, q.open)
			inner, closed := strings.CutSuffix(inner, q.close)
			if opened && closed && !strings.Contains(inner, q.open) && !strings.Contains(inner, q.close) {
				text = inner
				break
			}
		}
		if text == before {
			return text
		}
	}
}

// unquote returns the value of a variable as a shell or systemd would have read it from a file: without the white space and the
// carriage return around it, and without one pair of quotes. Docker passes these on from an --env-file. Other quotes are a part
// of the value.
func unquote(text string) string {
	text = trimSpace(text)
	for _, quote := range []string{`"`, "'"} {
		inner, opened := strings.CutPrefix(text, quote)
		inner, closed := strings.CutSuffix(inner, quote)
		if opened && closed && !strings.Contains(inner, quote) {
			return inner
		}
	}
	return text
}

// trimSpace is like strings.TrimSpace, but also removes byte-order marks and other invisible characters. It removes bytes
// that are not valid UTF-8, too: they are the byte-order mark of a UTF-16 file that a shell has read into a variable.
func trimSpace(text string) string {
	return strings.TrimFunc(text, func(r rune) bool {
		return unicode.IsSpace(r) || r == '\uFEFF' || r == '\u200B' || r == 0 || r == utf8.RuneError
	})
}

// synonyms maps other spellings to the documented words. Tools that rewrite YAML turn "off" into "false".
var synonyms = map[string]string{"warning": "warn", "err": "error", "false": "off", "no": "off"}

// word returns text in lower case, or the documented word if text is a synonym of one.
func word(text string) string {
	text = strings.ToLower(text)
	return cmp.Or(synonyms[text], text)
}

// parseSwitch parses a switch: true, yes, on and the like, or their opposites.
func parseSwitch(text string) (bool, error) {
	switch strings.ToLower(clean(text)) {
	case "true", "yes", "on", "1", "t", "y", "enabled":
		return true, nil
	case "false", "no", "off", "0", "f", "n", "disabled":
		return false, nil
	}
	return false, fmt.Errorf("%q is not a boolean: write yes or no", text)
}

// thousands matches whole numbers with points between the thousands, as in German or Spanish: 10.000 is ten thousand
// there.
var thousands = regexp.MustCompile(`^[1-9][0-9]{0,2}(\.[0-9]{3})+$`)

var pointed = regexp.MustCompile(`[0-9.]+`)

// withoutPoints removes the points between thousands from the numbers in a text.
func withoutPoints(text string) string {
	return pointed.ReplaceAllStringFunc(text, func(number string) string {
		if thousands.MatchString(number) {
			return strings.ReplaceAll(number, ".", "")
		}
		return number
	})
}

var errThousands = errors.New("is ambiguous, a fraction or thousands: write the number without a point")

// parseWhole parses a whole number: 8192, 8_192, 0x2000, or 1e4, which YAML allows. Leading zeros are ignored; they do
// not make the number octal.
func parseWhole(text string) (int64, error) {
	if digits := strings.TrimLeft(text, "0"); digits != text && isDigits(digits) {
		text = "0" + digits
		if digits != "" {
			text = digits
		}
	}
	n, err := strconv.ParseInt(text, 0, 64)
	if err == nil {
		return n, nil
	}
	if errors.Is(err, strconv.ErrRange) {
		return 0, fmt.Errorf("%s is too large", text)
	}
	if thousands.MatchString(text) {
		return 0, fmt.Errorf("%q %w", text, errThousands)
	}
	if f, err := strconv.ParseFloat(text, 64); err == nil && f == math.Trunc(f) && math.Abs(f) < 1<<53 {
		return int64(f), nil
	}
	return 0, fmt.Errorf("%q is not a whole number", text)
}

func isDigits(text string) bool {
	return strings.Trim(text, "0123456789") == ""
}

func parseNumber(text string) (float64, error) {
	text = clean(text)
	n, err := strconv.ParseFloat(text, 64)
	if err != nil {
		return 0, fmt.Errorf("%q is not a number", text)
	}
	return n, nil
}
