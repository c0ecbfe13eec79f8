package twin

import (
	"net/url"

	holdfast "github.com/holdfastdb/holdfast/client"
)

// link keeps, ends, or creates the session of an item that a put has stored in place of "before", which may be nil.
func (c *call) link(name itemName, before, made *item) {
	login, _ := url.ParseQuery(c.Header.Get("Holdfast-Login"))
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
		made.session = c.twin.sessions.create(&newSession{UserID: user, Data: map[string]any{}, store: name.namespace}, c.client, nil)
	}
	c.followItem(made)
}

// followItem gives an item's session the item's expiry.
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
