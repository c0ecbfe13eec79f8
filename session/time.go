package session

import (
	"fmt"
	"strings"
	"time"
)

// Time is a time in milliseconds since the Unix epoch. It comes from the timestamps of
// log entries, which are the same on all nodes. Compare two times with < and ==.
type Time int64

// FromStd returns t, truncated to milliseconds.
func FromStd(t time.Time) Time { return Time(t.UnixMilli()) }

// Std returns t in UTC.
func (t Time) Std() time.Time { return time.UnixMilli(int64(t)).UTC() }

// Add returns t+d, with d truncated to milliseconds.
func (t Time) Add(d time.Duration) Time { return t + Time(d.Milliseconds()) }

// Sub returns t-u.
func (t Time) Sub(u Time) time.Duration { return time.Duration(t-u) * time.Millisecond }

// AppendRFC3339 appends t in UTC and in the form of RFC 3339, always with
// milliseconds: 2026-01-31T09:08:07.006Z.
func (t Time) AppendRFC3339(dst []byte) []byte {
	at := t.Std()
	// AppendFormat has a fast path for RFC3339, but that layout has no milliseconds. So
	// they are inserted before the final Z.
	dst = at.AppendFormat(dst, time.RFC3339)
	ms := at.Nanosecond() / int(time.Millisecond)
	return append(dst[:len(dst)-1], '.', byte('0'+ms/100), byte('0'+ms/10%10), byte('0'+ms%10), 'Z')
}

// String returns the form of AppendRFC3339.
func (t Time) String() string { return string(t.AppendRFC3339(nil)) }

// MarshalJSON returns the form of AppendRFC3339 as a JSON string.
func (t Time) MarshalJSON() ([]byte, error) {
	return append(t.AppendRFC3339([]byte{'"'}), '"'), nil
}

// ParseTime parses a time that a person has written: RFC 3339, with or without the seconds, and with a T or a space before the
// hour. The time zone is required, because a guess could be wrong by hours.
func ParseTime(text string) (Time, error) {
	normal := strings.Replace(strings.ToUpper(strings.TrimSpace(text)), " ", "T", 1)
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04Z07:00", "2006-01-02T15:04:05Z0700", "2006-01-02T15:04Z0700"} {
		if at, err := time.Parse(layout, normal); err == nil && FromStd(at) > 0 {
			return FromStd(at), nil
		}
	}
	return 0, fmt.Errorf("%.64q is not a time with a zone, after 1970: write it as 2026-12-24T18:00Z or 2026-12-24T19:00+01:00", text)
}
