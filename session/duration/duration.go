// Package duration parses the durations that people write in settings and requests, and formats those in messages.
package duration

import (
	"fmt"
	"math"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const (
	day  = 24 * time.Hour
	week = 7 * day
)

// timeUnits maps the names of time units, in lower case, to durations. A day has 24 hours.
var timeUnits = map[string]time.Duration{
	"ns": time.Nanosecond, "us": time.Microsecond, "µs": time.Microsecond, "μs": time.Microsecond,
	"ms": time.Millisecond, "msec": time.Millisecond, "millisecond": time.Millisecond, "milliseconds": time.Millisecond,
	"s": time.Second, "sec": time.Second, "secs": time.Second, "second": time.Second, "seconds": time.Second,
	"m": time.Minute, "min": time.Minute, "mins": time.Minute, "minute": time.Minute, "minutes": time.Minute,
	"h": time.Hour, "hr": time.Hour, "hrs": time.Hour, "hour": time.Hour, "hours": time.Hour,
	"d": day, "day": day, "days": day,
	"w": week, "week": week, "weeks": week,
}

// amount matches a number with its unit, and a comma or space after it. \pZ includes the non-breaking spaces of web
// pages.
var amount = regexp.MustCompile(`^([0-9]+(?:\.[0-9]*)?|\.[0-9]+)[\s\pZ]*(\pL*)[\s\pZ]*,?[\s\pZ]*`)

// Parse parses a duration in Go's format (1h30m) or in words: 30 min, 1 hour, 7 days, 1 day 12 hours. Every
// number except 0 needs a unit.
func Parse(text string) (time.Duration, error) {
	if d, err := time.ParseDuration(text); err == nil {
		return d, nil
	}
	rest, negative := strings.CutPrefix(text, "-")
	var sum float64
	for first := true; first || rest != ""; first = false {
		found := amount.FindStringSubmatch(rest)
		if found == nil || found[2] == "" && len(found[0]) < len(rest) {
			return 0, fmt.Errorf("%q is not a duration: write it as 90s, 30m, 1h30m or 7d", text)
		}
		number, word := found[1], found[2]
		unit, known := timeUnits[strings.ToLower(word)]
		switch {
		case word == "" && first && strings.Trim(number, "0.") == "":
			return 0, nil
		case word == "":
			return 0, fmt.Errorf("%q has no unit: write %ss for seconds, %[2]sm for minutes or %[2]sh for hours", text, number)
		case word == "M":
			return 0, fmt.Errorf("%q may mean minutes or months: write %smin or a number of days", text, number)
		case !known:
			return 0, fmt.Errorf("%q has the unknown unit %q: the units are s, m, h, d and w", text, word)
		}
		n, err := strconv.ParseFloat(number, 64)
		if err != nil {
			return 0, fmt.Errorf("%q is not a number", number)
		}
		sum += n * float64(unit)
		rest = rest[len(found[0]):]
	}
	if sum >= math.MaxInt64 {
		return 0, fmt.Errorf("%q is too long: the maximum is 292 years", text)
	}
	if negative {
		sum = -sum
	}
	return time.Duration(sum), nil
}

// Format returns a duration as people write it, without the units that are zero: 90ms, 1h30m, 24h, or 400d. It uses days
// from 48 hours on. Parse accepts the result.
func Format(d time.Duration) string {
	if d.Abs() < time.Minute {
		return d.String()
	}
	if d < 0 {
		return "-" + Format(d.Abs())
	}
	text := ""
	if d >= 2*day {
		text, d = fmt.Sprintf("%dd", d/day), d%day
	}
	if d >= time.Hour {
		text, d = fmt.Sprintf("%s%dh", text, d/time.Hour), d%time.Hour
	}
	if d >= time.Minute {
		text, d = fmt.Sprintf("%s%dm", text, d/time.Minute), d%time.Minute
	}
	if d > 0 {
		text += d.String()
	}
	return text
}
