package holdfast

import (
	"net/netip"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/client/internal/secret"
)

// Option is an option of a call. Options given to Session, User, ByID or Login apply to all calls of the returned
// value. Calls ignore options that do not apply to them.
type Option func(*terms)

// terms has the values that the options of a call have set.
type terms struct {
	index       string
	strong      bool
	ip, agent   string
	authority   string
	touch       bool
	noTouch     bool
	maxAge      time.Duration
	idempotency string
	match       string // If-Match
	absent      bool
	contentType string
	owner       string
	hasOwner    bool // even an empty one
	linked      bool
	profile     string // the fields email and name of Holdfast-Login
	limit       int
	after       string
	keepCurrent bool
	waitAll     bool
	rotate      bool
	replaces    secret.Text
	force       string // "true" or ""
	dryRun      string // "true" or ""
}

// with returns a copy of t to which more options have been applied.
func (t terms) with(options []Option) terms {
	for _, option := range options {
		option(&t)
	}
	return t
}

// WithIndex makes a read include all writes up to this log index. The index may come from another process or from the
// browser's index cookie.
func WithIndex(index string) Option {
	return func(t *terms) { t.index = later(t.index, index) }
}

// Strong makes a read include all writes by any client that were acknowledged before the read began. For this, the node
// asks the leader, which takes longer.
func Strong() Option {
	return func(t *terms) { t.strong = true }
}

// ForClient sets the IP address and the user agent of the browser or app on whose behalf a call is made. They appear in
// the user's list of devices, and the cluster uses them to detect that a session is used from elsewhere. An invalid
// address and an empty user agent are ignored.
func ForClient(ip, userAgent string) Option {
	return func(t *terms) {
		t.ip = ""
		if address, err := netip.ParseAddr(ip); err == nil {
			t.ip = address.WithZone("").Unmap().String()
		}
		t.agent = strings.TrimSpace(strings.Map(func(r rune) rune {
			if r < ' ' || r == 0x7f {
				return '?'
			}
			return r
		}, userAgent[:min(len(userAgent), 512)])) // nodes store no more
	}
}

// SessionAuthority gives a call only the rights of the session, not those of the service key. If the call tries to
// change data that needs a service key, it returns ErrProtectedKey. Use this option to forward a patch that a browser
// has sent.
func SessionAuthority() Option {
	return func(t *terms) { t.authority = "session" }
}

// NoTouch makes a read or a write not count as activity, so that it does not extend the session.
func NoTouch() Option {
	return func(t *terms) { t.noTouch = true }
}

// Touch makes Introspect count as activity, and also Items.Get if the item is a linked login.
func Touch() Option {
	return func(t *terms) { t.touch = true }
}

// MaxAge lets Get return a session from memory if this process has read it within the given time, which is at most one
// second. The result includes all writes by this process and all writes up to the index in WithIndex. A session that
// has expired since is not returned. Calls share a result only if ForClient gives them the same address and user agent.
func MaxAge(age time.Duration) Option {
	return func(t *terms) { t.maxAge = min(age, time.Second) }
}

// IdempotencyKey makes the cluster execute a write only once, even if several calls or processes send it. Without this
// option, each call generates its own key, which covers only the attempts of that call.
func IdempotencyKey(key string) Option {
	return func(t *terms) { t.idempotency = key }
}

// IfVersion changes a session only if its data has this version. Otherwise the call returns ErrVersionConflict.
func IfVersion(version uint64) Option {
	return IfMatch(`"` + strconv.FormatUint(version, 10) + `"`)
}

// IfMatch changes an item only if the item has this ETag. IfMatch("*") changes an item only if it exists. If the
// condition does not hold, the call returns ErrVersionConflict. An empty ETag sets no condition.
func IfMatch(etag string) Option {
	return func(t *terms) { t.match = etag }
}

// IfAbsent sets an item only if it does not exist. Otherwise the call returns ErrVersionConflict.
func IfAbsent() Option {
	return func(t *terms) { t.absent = true }
}

// ContentType sets the media type of an item. Default: application/octet-stream.
func ContentType(media string) Option {
	return func(t *terms) { t.contentType = media }
}

// Owner sets the owner of the item that Set stores or Increment creates. As an option of Keys, it selects the items of
// this owner, who must not be empty.
func Owner(owner string) Option {
	return func(t *terms) { t.owner, t.hasOwner = validText(owner), true }
}

// LinkSession makes Set link an item with an Owner to a session of that user. Whatever ends one then ends the other.
// ForClient describes the device.
func LinkSession() Option {
	return func(t *terms) { t.linked = true }
}

// Profile sets the email address and the name of a linked session, by which operators find its user. Send only an address that you
// have verified: otherwise, someone could enter another person's address, and an operator would take them for that person. Invalid
// values count as empty. Without this option, the session keeps its profile.
func Profile(email, name string) Option {
	field := func(text string) string {
		if len(text) > 1024 {
			return "" // nodes would drop it, unless it made them reject the whole header
		}
		return url.QueryEscape(text)
	}
	return func(t *terms) { t.profile = "&email=" + field(email) + "&name=" + field(name) }
}

// Limit sets the maximum number of entries in a page.
func Limit(n int) Option {
	return func(t *terms) { t.limit = n }
}

// After sets the position after which a page or an event stream begins: the field Next of the previous page, or the ID
// of an event.
func After(place string) Option {
	return func(t *terms) { t.after = place }
}

// KeepCurrent makes UserSession.RevokeAll end only the user's other sessions.
func KeepCurrent() Option {
	return func(t *terms) { t.keepCurrent = true }
}

// WaitAll makes RevokeAll also return which members have applied the logout, and which have not.
func WaitAll() Option {
	return func(t *terms) { t.waitAll = true }
}

// Rotate makes Refresh replace the session's token, unless the token is younger than 30 s.
func Rotate() Option {
	return func(t *terms) { t.rotate = true }
}

// Replaces makes Client.Create end the browser's previous session, to which this token belongs.
func Replaces(token string) Option {
	return func(t *terms) { t.replaces = secret.Hide(token) }
}
