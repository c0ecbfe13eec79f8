package request

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/session"
	"github.com/holdfastdb/holdfast/session/duration"
)

func IsNull(value json.RawMessage) bool { return string(value) == "null" }

// Members maps the names of the members that a JSON object may have to the variables for their values. Each entry is a pointer
// to the variable, or a function that reads the value. The value null leaves a variable as it is, like a missing member.
type Members map[string]any

// ReadObject reads a JSON object. Any member that is not among the known ones is an error.
func ReadObject(body []byte, known Members) error { return session.EachMember(body, known.Read) }

// Read stores the value of one member.
func (m Members) Read(name string, value json.RawMessage) error {
	return ReadMember(name, value, m[name])
}

// ReadMember stores the value of a member. The target is like an entry of "members", or nil if the member is unknown.
func ReadMember(name string, value json.RawMessage, target any) error {
	wanted := ""
	switch into := target.(type) {
	case nil:
		// Clients match this text to detect a node that doesn't know a new field.
		return session.ErrInvalidRequest.With("unknown member %q", Truncate(name))
	case func(name string, value json.RawMessage) error:
		return into(name, value)
	case *json.RawMessage:
		if !IsNull(value) {
			*into = value
		}
		return nil
	case *time.Duration:
		return readDuration(name, value, into)
	case *[]byte:
		return readBytes(name, value, into)
	case *string:
		if value[0] == '"' && bytes.IndexByte(value, '\\') < 0 {
			*into = string(value[1 : len(value)-1])
			return nil
		}
		wanted = "a string"
	case **string:
		wanted = "a string"
	case *bool, **bool:
		wanted = "true or false"
	case *time.Time:
		wanted = "a time in RFC 3339 format, such as 2025-01-31T12:00:00.000Z"
	case *int64:
		wanted = "an integer"
	case *[]string, **[]string:
		wanted = "an array of strings"
		var elements []*string
		if json.Unmarshal(value, &elements) == nil && slices.Contains(elements, nil) {
			return session.ErrInvalidRequest.With("the field %q must be %s: it contains null", name, wanted)
		}
	case *[]*string: // nil stands for null
		wanted = "an array of strings"
	case *[]json.RawMessage:
		wanted = "an array"
	}
	if json.Unmarshal(value, target) != nil {
		return session.ErrInvalidRequest.With("the field %q must be %s", name, wanted)
	}
	return nil
}

// Clearable returns a function that reads a string into a new variable. The value null becomes the empty string.
func Clearable(into **string) func(string, json.RawMessage) error {
	return func(name string, value json.RawMessage) error {
		*into = new(string)
		return ReadMember(name, value, *into)
	}
}

// readDuration reads a duration, such as "24h" or "30m".
func readDuration(name string, value json.RawMessage, into *time.Duration) error {
	if IsNull(value) {
		return nil
	}
	written := ""
	wrongType := json.Unmarshal(value, &written)
	d, err := duration.Parse(written)
	if wrongType != nil || err != nil || d <= 0 {
		return session.ErrInvalidRequest.With("the field %q must be a duration greater than zero, such as \"30m\", \"24h\", or \"30d\"", name)
	}
	*into = d
	return nil
}

// readBytes reads bytes in base64 (RFC 4648, section 4).
func readBytes(name string, value json.RawMessage, into *[]byte) error {
	written := ""
	wrongType := json.Unmarshal(value, &written)
	decoded, err := base64.StdEncoding.Strict().DecodeString(written)
	if wrongType != nil || err != nil {
		return session.ErrInvalidRequest.With("the field %q must be a string in padded base64", name)
	}
	*into = decoded
	return nil
}

// maxQuotedBytes limits how much of an invalid request an error quotes.
const maxQuotedBytes = 64

func Truncate(text string) string {
	if len(text) <= maxQuotedBytes {
		return text
	}
	return strings.ToValidUTF8(text[:maxQuotedBytes], "") + "…"
}

func AppendInt(dst []byte, n int64) []byte { return strconv.AppendInt(dst, n, 10) }

// AppendString appends a JSON string. It replaces invalid UTF-8 by U+FFFD.
func AppendString(dst []byte, text string) []byte {
	return session.AppendString(dst, strings.ToValidUTF8(text, "\ufffd"))
}

// AppendTexts appends a JSON array of strings.
func AppendTexts(dst []byte, texts []string) []byte {
	dst = append(dst, '[')
	for i, text := range texts {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = AppendString(dst, text)
	}
	return append(dst, ']')
}

// WholeSeconds returns a duration in seconds, for the member expires_in. It rounds down, so that no client relies on an
// expired session. A negative duration becomes 0.
func WholeSeconds(d time.Duration) int64 { return max(0, int64(d/time.Second)) }

// Limiting reads a member that narrows a request. It rejects null, "", and [], which an unset variable in a script would send.
func Limiting[T string | []string](into *T) func(string, json.RawMessage) error {
	return func(name string, value json.RawMessage) error {
		err := Members{name: into}.Read(name, value)
		if err == nil && len(*into) == 0 {
			err = session.ErrInvalidRequest.With("the field %q is empty: omit it if you want no limit", name)
		}
		return err
	}
}
