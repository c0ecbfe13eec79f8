package session

import (
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Limits of sessions and requests. A limit whose name ends in Bytes is a number of bytes.
// Any other limit is a number of elements.
const (
	MaxDataBytes      = 64 << 10
	MaxDepth          = 64 // levels of nested objects and arrays in data, the outermost included
	MaxUserIDBytes    = 256
	MaxTenantIDBytes  = 256
	MaxIssuerBytes    = 512
	MaxSubjectBytes   = 512
	MaxSIDBytes       = 512
	MaxMethodBytes    = 64  // auth.method, and each value of amr
	MaxMethods        = 16  // values of amr
	MaxLevelBytes     = 128 // acr
	MaxLabelBytes     = 128
	MaxUserAgentBytes = 512 // a longer one is cut
	MaxIPBytes        = 64
	MaxCarryKeys      = 64
	MaxWritableKeys   = 256
	MaxWritableBytes  = 8 << 10 // all writable keys of a session together
	MaxNetworks       = 8       // remembered by a session
	DefaultListLimit  = 50
	MaxListLimit      = 200
	MaxIntrospect     = 100 // tokens in one request
	DefaultEventLimit = 100
	MaxEventLimit     = 1000
)

// Bounds of the timeouts, which no setting can exceed. Browsers keep a cookie for
// at most 400 days (RFC 6265bis, 5.5).
const (
	MinIdle     = time.Second
	MaxIdle     = 90 * 24 * time.Hour
	MaxAbsolute = 400 * 24 * time.Hour
)

// Limits of items.
const (
	MaxItemBytes        = 512 << 10 // of the value
	SmallItemBytes      = 64 << 10  // the limit of a value below feature level 9
	MaxNamespaceBytes   = 64
	MaxItemKeyBytes     = 512
	MaxOwnerBytes       = 256
	MaxContentTypeBytes = 256
	MinTTL              = time.Second
	MaxTTL              = MaxAbsolute
	// MaxCount is the largest absolute value of a counter. Every JSON parser reads
	// integers up to it exactly (RFC 8259, section 6).
	MaxCount = 1<<53 - 1
)

// ValidUserID returns an error if s cannot be a user's id. An empty id is valid:
// the session is anonymous.
func ValidUserID(s string) error { return validName("user_id", s, MaxUserIDBytes) }

// ValidTenantID returns an error if s cannot be a tenant's id.
func ValidTenantID(s string) error { return validName("tenant_id", s, MaxTenantIDBytes) }

// ValidLabel returns an error if s cannot be a device's label.
func ValidLabel(s string) error { return validName("label", s, MaxLabelBytes) }

// ValidWritable returns an error if a session can't have this list of writable keys.
func ValidWritable(keys []string) error {
	size := 0
	for _, key := range keys {
		if size += len(key); !utf8.ValidString(key) {
			return ErrInvalidRequest.With("writable_keys has an entry that is not valid UTF-8")
		}
	}
	if len(keys) > MaxWritableKeys || size > MaxWritableBytes {
		return ErrInvalidRequest.With("writable_keys has %d entries with %d bytes; the limits are %d and %d: nest the fields under fewer top-level keys",
			len(keys), size, MaxWritableKeys, MaxWritableBytes)
	}
	return nil
}

// SortedKeys returns a sorted copy of a list without duplicates. It returns nil only for nil.
func SortedKeys(keys []string) []string {
	sorted := slices.Clone(keys)
	slices.Sort(sorted)
	return slices.Compact(sorted)
}

// ValidAuth returns an error if one of the fields is not valid.
func ValidAuth(a Auth) error {
	for _, f := range []struct {
		name, value string
		limit       int
	}{
		{"auth.issuer", a.Issuer, MaxIssuerBytes},
		{"auth.subject", a.Subject, MaxSubjectBytes},
		{"auth.sid", a.SID, MaxSIDBytes},
		{"auth.method", a.Method, MaxMethodBytes},
		{"auth.acr", a.Level, MaxLevelBytes},
	} {
		if err := validName(f.name, f.value, f.limit); err != nil {
			return err
		}
	}
	return validMethods(a.Methods)
}

// validName returns an error if s is too long, is not UTF-8 or contains a control
// character.
func validName(field, s string, limit int) error {
	switch {
	case len(s) > limit:
		return ErrInvalidRequest.With("%s is %d bytes long; the limit is %d", field, len(s), limit)
	case !utf8.ValidString(s):
		return ErrInvalidRequest.With("%s is not valid UTF-8", field)
	case strings.ContainsFunc(s, unicode.IsControl):
		return ErrInvalidRequest.With("%s contains a control character", field)
	}
	return nil
}

// Trimmed returns the client's data as a session can store it: without control
// characters, and cut to the limits. No request is rejected because of its address or user
// agent.
func (c Client) Trimmed() Client {
	return Client{IP: trimmed(c.IP, MaxIPBytes), UserAgent: trimmed(c.UserAgent, MaxUserAgentBytes)}
}

// trimmed returns s without control characters and invalid UTF-8, cut to the given limit
// in bytes.
func trimmed(s string, limit int) string {
	s = strings.Map(func(r rune) rune {
		if r == utf8.RuneError || unicode.IsControl(r) {
			return -1
		}
		return r
	}, s)
	if len(s) <= limit {
		return s
	}
	for limit > 0 && !utf8.RuneStart(s[limit]) {
		limit--
	}
	return s[:limit]
}

// ListLimit returns the length of a page. The default applies if none was asked for.
func ListLimit(asked int) (int, error) {
	switch {
	case asked < 0:
		return 0, ErrInvalidRequest.With("the limit must not be negative, and it is %d", asked)
	case asked == 0:
		return DefaultListLimit, nil
	}
	return min(asked, MaxListLimit), nil
}
