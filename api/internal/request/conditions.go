package request

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/holdfastdb/holdfast/session"
)

// These versions are the result of IfMatch if none of the ETags can match. No session or item ever has them, so the write
// fails with a version conflict.
const (
	impossibleVersion = math.MaxUint64     // no ETag is valid for the resource
	weakVersion       = math.MaxUint64 - 1 // a weak ETag would be valid if it were strong
)

// errWeak is the version conflict for weakVersion. Nodes send only strong ETags.
var errWeak = session.ErrVersionConflict.With("a weak ETag (W/) in If-Match never matches: a proxy has weakened it, usually because it compressed the response; " +
	"turn off compression there, or read with Accept-Encoding: identity")

// anyVersion is the result of IfMatch for a write without a condition. Commands accept any version if the required one
// is 0.
var anyVersion = []uint64{0}

// maxMatches limits the versions in If-Match. The node tries a write with each of them in turn until one succeeds.
const maxMatches = 16

// ETagForms are the forms of ETag that are valid for a resource.
type ETagForms struct {
	Bare bool       // `"7"` is valid
	Of   session.ID // `"<id>.7"` is valid for this session; zero for none
}

// version returns the version in a strong ETag, or 0 if the ETag is not valid for the resource. Proxies that compress a
// response append the encoding to its ETag: `"7-gzip"`. It still stands for version 7.
func (e ETagForms) version(tag string) uint64 {
	text := tag[1 : len(tag)-1]
	if id, rest, found := strings.Cut(text, "."); found {
		if e.Of.IsZero() || id != e.Of.String() {
			return 0
		}
		text = rest
	} else if !e.Bare {
		return 0
	}
	if end := strings.IndexAny(text, "-;"); end >= 0 {
		text = text[:end]
	}
	version, err := strconv.ParseUint(text, 10, 64)
	if err != nil || strconv.FormatUint(version, 10) != text {
		return 0
	}
	return version
}

// IfMatch reads If-Match (RFC 9110, section 13.1.1) of a write. It returns the accepted versions in ascending order, or
// anyVersion if the request has no If-Match.
func (c *Call) IfMatch(form ETagForms) (versions []uint64, err error) {
	lines := c.Request.Header[HeaderIfMatch]
	if lines == nil {
		return anyVersion, nil
	}
	tags, any, ok := ParseTags(strings.Join(lines, ","))
	if !ok {
		return nil, session.ErrInvalidRequest.With("the header If-Match must be * or a list of quoted ETags, such as \"3\"")
	}
	if any {
		return anyVersion, nil
	}
	none := uint64(impossibleVersion)
	for _, tag := range tags {
		strong, weak := strings.CutPrefix(tag, "W/")
		switch version := form.version(strong); {
		case version == 0:
		case weak: // it never matches: RFC 9110 requires the strong comparison
			none = weakVersion
		default:
			versions = append(versions, version)
		}
	}
	slices.Sort(versions)
	versions = slices.Compact(versions)
	switch {
	case len(versions) > maxMatches:
		return nil, session.ErrInvalidRequest.With("the header If-Match names %d versions; the limit is %d", len(versions), maxMatches)
	case len(versions) == 0:
		return []uint64{none}, nil
	}
	return versions, nil
}

// TryVersions tries a write with each version in If-Match until one matches, because a command can require only one
// version. The versions must be in ascending order: the resource's version only increases, so it never becomes one that
// was already tried.
func TryVersions[T any](versions []uint64, write func(version uint64) (T, error)) (result T, err error) {
	for _, version := range versions {
		if result, err = write(version); session.CodeOf(err) != session.CodeVersionConflict {
			break
		}
		if version == weakVersion {
			err = session.AsOf(errWeak, session.IndexOf(err))
		}
	}
	return result, err
}

// NoIfMatch rejects If-Match on a write to several sessions. Each has its own version, and ignoring the header could
// overwrite data that the caller wants to protect.
func (c *Call) NoIfMatch() error {
	if c.Request.Header[HeaderIfMatch] == nil {
		return nil
	}
	return session.ErrInvalidRequest.With("the header If-Match is not allowed on a write to several resources")
}

// IfNoneMatch reports whether If-None-Match of a read lists this version. It uses the weak comparison, as RFC 9110
// requires.
func (c *Call) IfNoneMatch(form ETagForms, version uint64) (bool, error) {
	lines := c.Request.Header[HeaderIfNoneMatch]
	if lines == nil {
		return false, nil
	}
	tags, any, ok := ParseTags(strings.Join(lines, ","))
	if !ok {
		return false, session.ErrInvalidRequest.With("the header If-None-Match must be * or a list of quoted ETags, such as \"3\"")
	}
	return any || slices.ContainsFunc(tags, func(tag string) bool {
		return form.version(strings.TrimPrefix(tag, "W/")) == version
	}), nil
}

// ParseTags returns the entity tags in a list, with their quotes and the prefix W/. For "*", which matches every
// version, it returns no tags, and any = true. It returns ok = false if the list is empty or malformed.
func ParseTags(text string) (tags []string, any, ok bool) {
	text = strings.Trim(text, " \t")
	if text == "*" {
		return nil, true, true
	}
	for {
		text = strings.TrimLeft(text, " \t,")
		if text == "" {
			return tags, false, len(tags) > 0
		}
		start := 0
		if strings.HasPrefix(text, "W/") {
			start = 2
		}
		if start >= len(text) || text[start] != '"' {
			return nil, false, false
		}
		end := strings.IndexByte(text[start+1:], '"')
		if end < 0 {
			return nil, false, false
		}
		end += start + 2
		tags = append(tags, text[:end])
		text = strings.TrimLeft(text[end:], " \t")
		if text != "" && text[0] != ',' {
			return nil, false, false
		}
	}
}

// Consistency returns how fresh the response must be. It reads Holdfast-Index from the header or the cookie, and the
// consistency level from Holdfast-Consistency or ?consistency=. Writes call it too, only to reject malformed values.
func (c *Call) Consistency() (session.Consistency, error) {
	at := session.Consistency{InvalidTokens: c.invalidTokens()}
	text, there, err := c.HeaderValue(HeaderIndex)
	if err != nil {
		return at, err
	}
	if there {
		if at.AtLeast, err = session.ParseIndex(text); err != nil {
			return at, err
		}
	}
	// Ignore the cookies of a request with a service key: a backend's cookie jar may hold cookies of several users.
	if c.Caller.Credential != CredentialKey && len(c.Request.Header[HeaderCookie]) > 0 {
		if err := c.cookieIndex(&at, there); err != nil {
			return at, err
		}
	}
	level, there, err := c.HeaderValue(HeaderConsistency)
	if err != nil {
		return at, err
	}
	inQuery, asked, err := c.Query("consistency")
	if err != nil {
		return at, err
	}
	if there && asked && inQuery != level {
		return at, session.ErrInvalidRequest.With("the header Holdfast-Consistency and ?consistency= differ")
	}
	if asked {
		level = inQuery
	}
	switch {
	case !there && !asked, level == "local":
	case level == "strong":
		at.Strong = true
	default:
		return at, session.ErrInvalidRequest.With("the consistency must be local or strong")
	}
	return at, nil
}

// cookieIndex adds the index from the browser's cookie to the required consistency. If the request also has the header
// Holdfast-Index, the later index is used. An invalid cookie is rejected and also deleted, because otherwise the browser
// would send it with every request.
func (c *Call) cookieIndex(at *session.Consistency, hasHeader bool) error {
	text, there, err := c.indexCookie()
	if err == nil && !there {
		return nil
	}
	var index session.Index
	if err == nil {
		index, err = session.ParseIndex(text)
	}
	if err != nil {
		c.clearIndexCookie()
		return err
	}
	if !hasHeader || index.Cluster == at.AtLeast.Cluster && index.Index > at.AtLeast.Index {
		at.AtLeast = index
	}
	return nil
}

// Touch reads Holdfast-Touch and reports whether this request counts as activity.
func (c *Call) Touch() (bool, error) {
	text, there, err := c.HeaderValue(HeaderTouch)
	switch {
	case err != nil:
		return false, err
	case !there, strings.EqualFold(text, "yes"):
		return true, nil
	case strings.EqualFold(text, "no"):
		return false, nil
	}
	return false, session.ErrInvalidRequest.With("the header Holdfast-Touch must be yes or no")
}
