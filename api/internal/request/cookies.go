package request

import (
	"bytes"
	"iter"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/session"
)

// indexCookieSeconds is how long a browser keeps the index of its last write. By then every node that serves reads has
// applied the write, so the index is no longer needed.
const indexCookieSeconds = 60

// cookieJar holds the names and attributes of the token cookie and the index cookie.
type cookieJar struct {
	token, index string        // cookie names
	formerToken  string        // Config.Cookie.FormerName: a second name under which the token is still read; may be empty
	attributes   string        // appended after the value and Max-Age
	maxAge       time.Duration // how long browsers may keep the token; 0: no limit, negative: until the browser is closed
	// ofHost is set if the cookie names have the prefix __Host-, so that no other host can have set these cookies.
	ofHost bool
	// uniqueNames is set if ofHost is, and the cookies are not partitioned. Then a browser sends at most one cookie with
	// each name. With partitions, it also sends the one that was set before they were configured.
	uniqueNames bool
	// special is set if the cookies are partitioned, or have a domain or a path other than /. They do not overwrite a
	// cookie that was set before that was configured.
	special bool
	// deletions are Set-Cookie lines that delete token cookies set under another configuration.
	deletions []string
	// acting are the names of the cookie in which a JavaScript frontend keeps an impersonation.
	acting []string
}

// newCookieJar returns the cookie names and attributes for a configuration. The prefix __Host- makes a browser require
// Secure, Path=/ and no Domain, so that another host of the same domain cannot set the cookie. For development over
// http (insecure = true), the default name has no prefix.
func newCookieJar(k Cookie, insecure bool) cookieJar {
	k = k.withDefaults(insecure)
	rest := "; HttpOnly; Secure; SameSite="
	if insecure {
		rest = "; HttpOnly; SameSite="
	}
	rest += strings.ToUpper(k.SameSite[:1]) + k.SameSite[1:]
	ofHost := "; Path=/" + rest
	own := "; Path=" + k.Path + rest
	if k.Domain != "" {
		own = "; Path=" + k.Path + "; Domain=" + k.Domain + rest
	}
	if k.Partitioned {
		own += partitioned
	}
	j := cookieJar{
		token: k.Name, index: k.Name + indexSuffix, formerToken: k.FormerName, attributes: own, maxAge: k.MaxAge,
		ofHost: hasPrefixFold(k.Name, hostPrefix), special: own != ofHost,
	}
	j.uniqueNames = j.ofHost && !k.Partitioned
	j.acting = []string{k.Name + actingSuffix}
	if j.special {
		j.deletions = append(j.deletions, cookieLine(k.Name, "", 0, ofHost))
	}
	if k.FormerName != "" {
		j.acting = append(j.acting, k.FormerName+actingSuffix)
		j.deletions = append(j.deletions, cookieLine(k.FormerName, "", 0, ofHost))
		isShared := k.Domain != "" || k.Path != "/"
		if j.special && !(isShared && hasPrefixFold(k.FormerName, hostPrefix)) {
			j.deletions = append(j.deletions, cookieLine(k.FormerName, "", 0, own))
		}
	}
	return j
}

// partitioned is the attribute of cookies that browsers keep separately for each site whose pages have frames.
const partitioned = "; Partitioned"

// indexSuffix is appended to the token cookie's name to form the index cookie's name.
const indexSuffix = "-index"

// actingSuffix turns the session cookie's name into that of an impersonation's cookie.
const actingSuffix = "-acting"

func (j *cookieJar) line(name, value string, maxAge int64) string {
	return cookieLine(name, value, maxAge, j.attributes)
}

// cookieLine returns a Set-Cookie line. With a negative maxAge the cookie lasts until the browser is closed.
func cookieLine(name, value string, maxAge int64, attributes string) string {
	if maxAge < 0 {
		return name + "=" + value + attributes
	}
	return name + "=" + value + "; Max-Age=" + strconv.FormatInt(maxAge, 10) + attributes
}

// addCookie adds a Set-Cookie line to the response.
func (c *Call) addCookie(line string) {
	h := c.w.Header()
	h[headerSetCookie] = append(h[headerSetCookie], line)
}

// SetToken sets the token cookie. The browser keeps it for the given lifetime, which Cookie.MaxAge can shorten.
// The user's choice decides whether the cookie outlives the browser.
func (c *Call) SetToken(token string, lifetime time.Duration, remember session.Remember) {
	jar := &c.node.cookies
	seconds := WholeSeconds(lifetime)
	switch {
	case remember == session.RememberNo, remember == session.RememberUnset && jar.maxAge < 0:
		seconds = -1
	case jar.maxAge > 0:
		seconds = min(seconds, WholeSeconds(jar.maxAge))
	}
	c.clearStaleCookies()
	c.addCookie(jar.line(jar.token, token, seconds))
}

// ReportWrite puts the index of a write into the header Holdfast-Index and into the index cookie. With either, the
// client's next read sees the write on every node.
func (c *Call) ReportWrite(at session.Index) {
	c.Index = at
	if !at.IsZero() {
		c.addCookie(c.node.cookies.line(c.node.cookies.index, at.String(), indexCookieSeconds))
	}
}

func (c *Call) ClearToken() {
	c.clearStaleCookies()
	c.addCookie(c.node.cookies.line(c.node.cookies.token, "", 0))
}

// clearStaleCookies deletes the browser's other token cookies. Call it before adding the new token cookie. Some clients
// confuse these cookies and obey only the last Set-Cookie line, which must therefore set the new token.
func (c *Call) clearStaleCookies() {
	if c.staleCookies {
		for _, line := range c.node.cookies.deletions {
			c.addCookie(line)
		}
	}
}

func (c *Call) clearIndexCookie() { c.addCookie(c.node.cookies.line(c.node.cookies.index, "", 0)) }

// cookies returns the values of all cookies with this name. It does not parse the other cookies, because that would take longer
// than reading the session.
func cookies(lines []string, name string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for _, line := range lines {
			for pair := range strings.SplitSeq(line, ";") {
				pair = strings.Trim(pair, " \t")
				named := len(pair) > len(name) && pair[len(name)] == '=' && pair[:len(name)] == name
				if named && !yield(pair[len(name)+1:]) {
					return
				}
			}
		}
	}
}

// cookie returns the value of the last cookie with this name, and the number of cookies with this name.
func cookie(lines []string, name string) (value string, count int) {
	for value = range cookies(lines, name) {
		count++
	}
	return value, count
}

// tokenCookie returns the session token from the browser's cookies. Without the prefix __Host- there may be several,
// for example one for the host and one for its domain, or one with the name Cookie.FormerName. Then the newest session
// is used, because it belongs to the user's last login.
func (c *Call) tokenCookie() (value string, there bool, err error) {
	lines, jar := c.Request.Header[HeaderCookie], &c.node.cookies
	if len(lines) == 0 {
		return "", false, nil
	}
	value, count := cookie(lines, jar.token)
	if jar.uniqueNames && count > 1 {
		return "", true, c.sentTwice(jar.token, count)
	}
	formerly := 0
	if jar.formerToken != "" {
		_, formerly = cookie(lines, jar.formerToken)
	}
	if count <= 1 && formerly == 0 {
		// This cookie may have been set before the operator changed the cookies' domain, path or partitions. A new cookie
		// then does not overwrite it, so it must be deleted. Otherwise the browser would also send the old token, and using
		// a replaced token ends the session.
		c.staleCookies = count == 1 && jar.special
		return value, count == 1, nil
	}
	c.staleCookies = true
	if jar.ofHost {
		if own := newestToken(lines, jar.token); own != "" {
			return own, true, nil
		}
	}
	return newestToken(lines, jar.formerToken, jar.token), true, nil
}

// newestToken returns the token of the newest session in the cookies with these names, or "". Session ids begin with
// the creation time, so the newest session has the greatest id. Of two tokens of one session the last is used, because
// browsers send older cookies first.
func newestToken(lines []string, names ...string) (text string) {
	var newest session.Token
	for _, name := range names {
		for value := range cookies(lines, name) {
			if token, err := session.ParseToken(value); err == nil && bytes.Compare(token.ID[:], newest.ID[:]) >= 0 {
				text, newest = value, token
			}
		}
	}
	return text
}

// maxOtherTokens limits the additional sessions that one logout ends, because each costs a write.
const maxOtherTokens = 8

// otherTokens returns the browser's session tokens, except those of the session with this id.
func (c *Call) otherTokens(id session.ID) (others []session.Token) {
	for _, name := range [...]string{c.node.cookies.token, c.node.cookies.formerToken} {
		for value := range cookies(c.Request.Header[HeaderCookie], name) {
			if token, err := session.ParseToken(value); err == nil && token.ID != id && len(others) < maxOtherTokens {
				others = append(others, token)
			}
		}
	}
	return others
}

// indexCookie returns the index from the browser's cookie, or the latest if there are several.
func (c *Call) indexCookie() (value string, there bool, err error) {
	lines, jar := c.Request.Header[HeaderCookie], &c.node.cookies
	value, count := cookie(lines, jar.index)
	switch {
	case count <= 1:
		return value, count == 1, nil
	case jar.uniqueNames:
		return "", true, c.sentTwice(jar.index, count)
	}
	var latest session.Index
	for text := range cookies(lines, jar.index) {
		index, err := session.ParseIndex(text)
		if err == nil && (index.Cluster != latest.Cluster || index.Index >= latest.Index) {
			value, latest = text, index
		}
	}
	return value, true, nil
}

// sentTwice rejects a cookie that browsers send only once, unless partitions were configured earlier. So it also deletes
// the partitioned cookie, and the browser's next request is accepted.
func (c *Call) sentTwice(name string, count int) error {
	c.addCookie(cookieLine(name, "", 0, "; Path=/; HttpOnly; Secure; SameSite=None"+partitioned))
	return session.ErrInvalidRequest.With("the cookie %s was sent %d times instead of once", name, count)
}

// IsOwnCookie reports whether a cookie has a session's token or index.
func (c *Call) IsOwnCookie(name string) bool {
	jar := &c.node.cookies
	return name == jar.token || name == jar.index || name == jar.formerToken && name != "" || slices.Contains(jar.acting, name)
}

// HasActingCookie reports whether the browser has the cookie in which a JavaScript frontend keeps an impersonation. The
// token cookie is then the staff member's, while a write was meant for the user's account.
func (c *Call) HasActingCookie() bool {
	return slices.ContainsFunc(c.node.cookies.acting, func(name string) bool {
		value, _ := cookie(c.Request.Header[HeaderCookie], name)
		return value != ""
	})
}

// IsWrite reports whether a browser's request may change something. A WebSocket's handshake counts, because its page
// can send messages with the user's session.
func IsWrite(method string, h http.Header) bool {
	isRead := method == http.MethodGet || method == http.MethodHead || method == http.MethodOptions
	return !isRead || h["Sec-Websocket-Key"] != nil || h["Sec-Websocket-Version"] != nil
}

// CookieConsistency is like Consistency, but reads only the cookie. It ignores an invalid one, because a proxy's check can't delete it.
func (c *Call) CookieConsistency() session.Consistency {
	at := session.Consistency{InvalidTokens: c.invalidTokens()}
	if text, _ := cookie(c.Request.Header[HeaderCookie], c.node.cookies.index); text != "" {
		at.AtLeast, _ = session.ParseIndex(text)
	}
	return at
}
