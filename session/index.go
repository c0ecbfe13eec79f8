package session

import (
	"strconv"
	"strings"
)

// Index is a position in the log of one cluster: the value of the header
// Holdfast-Index. Its text is the cluster's id in 16 lower-case hexadecimal digits,
// a dot, and the log index in decimal.
type Index struct {
	Cluster uint64
	Index   uint64
}

// Consistency is what a read requires: a state that includes the log up to AtLeast
// and, if Strong is set, all writes that were acknowledged before the read began.
type Consistency struct {
	AtLeast Index
	Strong  bool
	// InvalidTokens limits reads with invalid tokens; nil means no limit.
	InvalidTokens InvalidTokenLimiter
}

// InvalidTokenLimiter limits how often one client may make this node confirm an invalid
// token with the leader. A valid token needs no confirmation, so the limit does not apply
// to it. The function is called with invalid=false before the confirmation. If it then
// returns an error, the request is rejected. It is called with invalid=true to count a
// token that proved to be invalid. A nil InvalidTokenLimiter sets no limit.
type InvalidTokenLimiter func(invalid bool) error

// Check returns an error if the client has reached its limit.
func (l InvalidTokenLimiter) Check() error {
	if l == nil {
		return nil
	}
	return l(false)
}

// Count counts one invalid token.
func (l InvalidTokenLimiter) Count() {
	if l != nil {
		_ = l(true) // ignore the error: the next Check rejects the client
	}
}

// IsZero reports whether i is the zero Index. A read with this Index as
// Consistency.AtLeast does not wait.
func (i Index) IsZero() bool { return i == Index{} }

// String returns the text form.
func (i Index) String() string {
	b, _ := i.AppendText(make([]byte, 0, 37))
	return string(b)
}

// AppendText appends the text form; the error is always nil.
func (i Index) AppendText(dst []byte) ([]byte, error) {
	for shift := 60; shift >= 0; shift -= 4 {
		dst = append(dst, hexDigits[i.Cluster>>shift&15])
	}
	return strconv.AppendUint(append(dst, '.'), i.Index, 10), nil
}

// ParseIndex parses the text form of an Index. It returns ErrInvalidRequest for any
// other text.
func ParseIndex(s string) (Index, error) {
	i, ok := parseIndex(s)
	if !ok {
		return Index{}, ErrInvalidRequest.With("an index is 16 lowercase hexadecimal digits, a dot, and a decimal number, from an earlier response")
	}
	return i, nil
}

func parseIndex(s string) (i Index, ok bool) {
	cluster, index, _ := strings.Cut(s, ".")
	var errCluster, errIndex error
	i.Cluster, errCluster = strconv.ParseUint(cluster, 16, 64)
	i.Index, errIndex = strconv.ParseUint(index, 10, 64)
	canonical, _ := i.AppendText(make([]byte, 0, 37))
	return i, errCluster == nil && errIndex == nil && string(canonical) == s
}

// parseDecimal parses a decimal number without a sign or leading zeros, so that
// each number has one form.
func parseDecimal(s string, bits int) (uint64, bool) {
	if len(s) > 1 && s[0] == '0' {
		return 0, false
	}
	n, err := strconv.ParseUint(s, 10, bits)
	return n, err == nil
}
