package session

import (
	"cmp"
	"strings"
	"time"
)

// Linked reports whether the session stands for a login that a framework keeps in an item. Such a session has no token and no
// timeouts of its own: AbsoluteExpiresAt follows the item's expiry, and whatever ends one of the two ends the other.
func (s *Session) Linked() bool { return s.Item.Namespace != "" }

// ReplacedItemTTL limits the life of an item after its login has moved to another key. Adoption skips items that expire this
// soon, because Django leaves a marker under the old key.
const ReplacedItemTTL = time.Minute

// ItemLogin says whose login an item contains.
type ItemLogin struct {
	UserID               string // in an adoption, empty means the item's owner
	Issuer, Subject, SID string // the claims of the identity provider, for back-channel logout
	Replaces             string // the key that had this login until now, or empty
	// Session is the session that Replaces had when the caller read it, or zero. The put then fails if that session has ended, and
	// otherwise deletes the old key.
	Session ID
	Profile *Profile // the user's address and name; nil keeps those that the session has
}

// LoginProfile returns the profile of a linked login. It drops invalid values, because they must not fail the login.
func LoginProfile(email, name string) *Profile {
	valid := func(text string, limit int) string {
		text = strings.TrimSpace(text)
		if cmp.Or(validName("", text, limit), NoCredential("", text)) != nil {
			return ""
		}
		return text
	}
	return &Profile{Email: valid(email, MaxEmailBytes), Name: valid(name, MaxNameBytes)}
}

// Valid returns ErrInvalidRequest if a field exceeds its limit.
func (l *ItemLogin) Valid() error {
	return cmp.Or(ValidUserID(l.UserID), ValidAuth(Auth{Issuer: l.Issuer, Subject: l.Subject, SID: l.SID}),
		validName("replaces", l.Replaces, MaxItemKeyBytes))
}

// Store is a namespace whose items are linked to sessions of a tenant.
type Store struct {
	Namespace string `json:"namespace"`
	TenantID  string `json:"tenant_id,omitempty"`
}
