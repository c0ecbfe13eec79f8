package twin

import (
	"cmp"
	"net/http"
	"net/url"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	holdfast "github.com/holdfastdb/holdfast/client"
)

// itemLogin returns the fields of the header Holdfast-Login.
func (c *call) itemLogin() url.Values {
	login, _ := url.ParseQuery(c.Header.Get("Holdfast-Login"))
	return login
}

// move stores an item that continues the login of another key. "there" is the item under the new key, or nil.
func (c *call) move(name itemName, there, made *item, ttl time.Duration) (reply, error) {
	login := c.itemLogin()
	from, id := itemName{name.namespace, login.Get("replaces")}, login.Get("session")
	before, at := c.twin.item(from), from
	if id != "" {
		before, at = c.twin.itemOfSession(name.namespace, id)
	}
	status := http.StatusCreated
	switch {
	case there != nil && (id == "" || there == before): // the put is repeated
		status = c.keep(name, there, made, ttl)
	case before == nil:
		return reply{}, notFound()
	case there != nil:
		return reply{}, conflict()
	case at != from: // another request has moved the login first
		c.keep(name, nil, made, ttl)
		if first := before.session; first.UserID == made.session.UserID {
			made.session.Auth = cmp.Or(made.session.Auth, first.Auth)
			if !hasProfile(login) {
				made.session.Email, made.session.Name = first.Email, first.Name
			}
		}
	case id != "":
		c.keep(name, before, made, ttl)
		delete(c.twin.items, from)
	default: // the old item stays for at most a minute, unlinked
		c.keep(name, before, made, ttl)
		now := c.twin.log.now()
		before.session, before.expires = nil, now.Add(min(before.expires.Sub(now), time.Minute))
	}
	header := c.itemHeader(made)
	if id != "" {
		header["Holdfast-Moved"] = "true"
	}
	return reply{status: status, header: header, body: []byte{}}, nil
}

// itemOfSession returns the live item that is linked to a session, or nil.
func (t *Twin) itemOfSession(namespace, id string) (*item, itemName) {
	for name, each := range t.items {
		if name.namespace == namespace && each.session != nil && each.session.ID == id {
			return t.item(name), name
		}
	}
	return nil, itemName{}
}

func hasProfile(login url.Values) bool { return login.Has("email") || login.Has("name") }

// profileField returns an email address or a name, or "" if it's invalid.
func profileField(text string) string {
	text = strings.TrimSpace(text)
	if len(text) > 256 || !utf8.ValidString(text) || strings.ContainsFunc(text, unicode.IsControl) {
		return ""
	}
	return text
}

// link keeps, ends, or creates the session of an item that a put has stored in place of "before", which may be nil.
func (c *call) link(name itemName, before, made *item) {
	login := c.itemLogin()
	user := login.Get("user")
	switch {
	case before == nil || before.session == nil:
	case before.owner == made.owner && (user == "" || user == before.session.UserID):
		made.session = before.session
	case user == "":
		c.twin.sessions.end(before.session, holdfast.EventRevoked, "logout")
	default:
		c.twin.sessions.end(before.session, holdfast.EventRevoked, "replaced")
	}
	if made.session == nil && user != "" {
		want := &newSession{UserID: user, Data: map[string]any{}, store: name.namespace}
		if before != nil && before.owner == made.owner && before.session == nil {
			want.why = "adopted"
		}
		made.session = c.twin.sessions.create(want, c.client, nil)
	}
	if made.session != nil && login.Get("iss") != "" {
		made.session.Auth = holdfast.Auth{Issuer: login.Get("iss"), Subject: login.Get("sub"), SID: login.Get("sid")}
	}
	if made.session != nil && hasProfile(login) {
		made.session.Email, made.session.Name = profileField(login.Get("email")), profileField(login.Get("name"))
	}
	c.followItem(made)
}

// followItem records a use of an item's session, and gives it the item's expiry.
func (c *call) followItem(i *item) {
	if s := i.session; s != nil {
		c.twin.sessions.touch(s, c.client)
		s.AbsoluteExpiresAt, s.idle = i.expires, i.expires.Sub(s.LastActiveAt)
	}
}

// removeItem deletes an item, and ends its session.
func (c *call) removeItem(name itemName, reason string) {
	if found := c.twin.item(name); found != nil {
		c.twin.sessions.end(found.session, holdfast.EventRevoked, reason)
	}
	delete(c.twin.items, name)
}
