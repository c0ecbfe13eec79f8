package redis

import (
	"bytes"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/session"
)

// options are the optional arguments of SET and GETEX.
type options struct {
	words   []string // the accepted words that occur
	expires bool     // EX, PX, EXAT or PXAT occurs
	expiry  session.ValueExpiry
}

func (o *options) has(word string) bool { return slices.Contains(o.words, word) }

var expiryOptions = map[string]struct {
	unit     time.Duration
	absolute bool
}{"ex": {time.Second, false}, "px": {time.Millisecond, false}, "exat": {time.Second, true}, "pxat": {time.Millisecond, true}}

// options parses the arguments from a position on. At most one of them may concern the expiry.
func (st *step) options(from int, accepted ...string) (o options, fault string) {
	var value []byte
	var kind string
	for i := from; i < len(st.args); i++ {
		word := strings.ToLower(string(st.args[i]))
		_, expires := expiryOptions[word]
		expires = expires && i+1 < len(st.args)
		if !expires && !slices.Contains(accepted, word) || kind != "" && (expires || word == "keepttl" || word == "persist") {
			return o, errSyntax
		}
		switch {
		case expires:
			i++
			kind, value, o.expires = word, st.args[i], true
		case word == "keepttl" || word == "persist":
			kind = word
			fallthrough
		default:
			o.words = append(o.words, word)
		}
	}
	if o.expires {
		o.expiry, fault = st.expiry(value, expiryOptions[kind].unit, expiryOptions[kind].absolute)
	}
	return o, fault
}

// expiry parses an expiry that must be positive.
func (st *step) expiry(text []byte, unit time.Duration, absolute bool) (session.ValueExpiry, string) {
	n, ok := parseInt(text)
	if !ok {
		return session.ValueExpiry{}, errNotInteger
	}
	if n <= 0 {
		return session.ValueExpiry{}, st.invalidExpiry()
	}
	return st.anyExpiry(n, unit, absolute)
}

// anyExpiry returns the expiry for a number of seconds or milliseconds, which may be in the past.
func (st *step) anyExpiry(n int64, unit time.Duration, absolute bool) (session.ValueExpiry, string) {
	now := time.Now()
	perUnit := unit.Milliseconds()
	if n > math.MaxInt64/perUnit || n < math.MinInt64/perUnit || !absolute && n*perUnit > math.MaxInt64-now.UnixMilli() {
		return session.ValueExpiry{}, st.invalidExpiry()
	}
	if absolute {
		return expiryAt(n*perUnit, st.srv.cfg.ClockGap()), ""
	}
	return expiryAfter(n*perUnit, now), ""
}

func (st *step) invalidExpiry() string {
	return "ERR invalid expire time in '" + st.cmd.name + "' command"
}

// parseInt parses an integer as Redis does: without spaces, plus sign and leading zeros.
func parseInt(text []byte) (int64, bool) {
	digits := bytes.TrimPrefix(text, []byte("-"))
	if len(digits) == 0 || len(digits) > 19 || digits[0] == '0' && len(text) > 1 {
		return 0, false
	}
	n := uint64(0)
	for _, c := range digits {
		if c < '0' || c > '9' {
			return 0, false
		}
		n = 10*n + uint64(c-'0')
	}
	switch negative := len(digits) < len(text); {
	case negative && n <= 1<<63:
		return -int64(n), true
	case !negative && n <= math.MaxInt64:
		return int64(n), true
	}
	return 0, false
}
