package holdfast

import (
	"encoding/json"
	"fmt"
	"time"
)

// Session is a session without its token.
type Session struct {
	ID                string          `json:"id"`      // public id, which gives no access
	UserID            string          `json:"user_id"` // "" for an anonymous session
	TenantID          string          `json:"tenant_id"`
	Data              json.RawMessage `json:"data"`    // the application's data, a JSON object; Decode decodes it
	Version           uint64          `json:"version"` // increases with changes of Data only; for IfVersion
	CreatedAt         time.Time       `json:"created_at"`
	UpdatedAt         time.Time       `json:"updated_at"`
	LastActiveAt      time.Time       `json:"last_active_at"`
	IdleExpiresAt     time.Time       `json:"idle_expires_at"`
	AbsoluteExpiresAt time.Time       `json:"absolute_expires_at"`
	ExpiresAt         time.Time       `json:"expires_at"` // the earlier of idle and absolute expiry
	ExpiresIn         int             `json:"expires_in"` // seconds until ExpiresAt, by the cluster's clock
	Auth              Auth            `json:"auth"`
	Device            Device          `json:"device"`
	Impersonator      *Impersonator   `json:"act,omitempty"` // the staff member who acts for the user, or nil
	IsCurrent         bool            `json:"is_current"`    // whether it is the session of the token in the request

	WritableKeys []string `json:"writable_keys,omitzero"` // the only fields of Data that the user may write; nil if there is no list
	Remember     *bool    `json:"remember,omitempty"`     // whether the cookie outlives the browser; nil if the login made no choice
	Confined     bool     `json:"confined,omitempty"`     // whether a tenant key created the session
	Store        string   `json:"store,omitempty"`        // in a linked session, the namespace of its item

	// These fields are for forward authentication. See NewSession. A linked session gets Email and Name from the option Profile.
	App    string   `json:"app,omitempty"`
	Email  string   `json:"email,omitempty"`
	Name   string   `json:"name,omitempty"`
	Groups []string `json:"groups,omitempty"`
}

// Decode decodes Data into v, like json.Unmarshal.
func (s *Session) Decode(v any) error {
	if err := json.Unmarshal(s.Data, v); err != nil {
		return fmt.Errorf("holdfast: decode the data of session %s: %w", s.ID, err)
	}
	return nil
}

// Lifetime returns the time until the absolute expiry, by the cluster's clock. A browser may keep the token for this
// long.
func (s *Session) Lifetime() time.Duration {
	return s.AbsoluteExpiresAt.Sub(s.ExpiresAt) + time.Duration(s.ExpiresIn)*time.Second
}

// Device is the client that last used a session.
type Device struct {
	IP        string `json:"ip"`
	UserAgent string `json:"user_agent"`
	Name      string `json:"name"` // derived from the user agent, for example "Firefox on Linux"
	FirstIP   string `json:"first_ip"`
	Label     string `json:"label"` // name chosen by the user
}

// NewSession is a session to create.
type NewSession struct {
	UserID          string // "" creates an anonymous session
	TenantID        string
	Data            any           // must encode as a JSON object; nil means an empty one
	IdleTimeout     time.Duration // 0: the operator's default
	AbsoluteTimeout time.Duration // 0: the operator's default
	Auth            *Auth
	Carry           []string // keys of Data to copy from the anonymous session that the new one replaces (option Replaces)
	// WritableKeys lists the only top-level fields of Data that the user may write. An empty list allows none, and nil
	// allows those in the nodes' --writable-keys.
	WritableKeys []string
	// Remember is the user's choice whether the cookie outlives the browser. It doesn't change the timeouts. If it is
	// nil, the cookie's settings decide.
	Remember *bool
	// App is the application that the session opens behind forward authentication, which passes Email and Groups on to it.
	App, Email string
	Groups     []string
	// Name is the login name that the application gets.
	Name string
}

// MarshalJSON returns the body of the create request.
func (n NewSession) MarshalJSON() ([]byte, error) { return json.Marshal(n.body()) }

// body returns what MarshalJSON encodes. Passing that to json.Marshal saves a second pass over the data.
func (n NewSession) body() any {
	return struct {
		UserID          string   `json:"user_id,omitempty"`
		TenantID        string   `json:"tenant_id,omitempty"`
		Data            any      `json:"data,omitempty"`
		IdleTimeout     string   `json:"idle_timeout,omitempty"`
		AbsoluteTimeout string   `json:"absolute_timeout,omitempty"`
		Auth            *Auth    `json:"auth,omitempty"`
		Carry           []string `json:"carry,omitempty"`
		WritableKeys    []string `json:"writable_keys,omitzero"`
		Remember        *bool    `json:"remember,omitempty"`
		App             string   `json:"app,omitempty"`
		Email           string   `json:"email,omitempty"`
		Name            string   `json:"name,omitempty"`
		Groups          []string `json:"groups,omitempty"`
	}{n.UserID, n.TenantID, n.Data, duration(n.IdleTimeout), duration(n.AbsoluteTimeout), n.Auth, n.Carry, n.WritableKeys, n.Remember, n.App, n.Email, n.Name, n.Groups}
}

func duration(d time.Duration) string {
	if d == 0 {
		return ""
	}
	return d.String()
}

// Created is a new session and its token. Store the token: the cluster cannot return it again.
type Created struct {
	Token   string   `json:"token"`
	Session *Session `json:"session"`
	Index   string   `json:"-"` // index of the write; a read with WithIndex(Index) includes the write
}

// Refreshed is a refreshed session. If the token was rotated, Token is the new one and must be stored.
type Refreshed struct {
	Token   string   `json:"token"`
	Session *Session `json:"session"`
}

// SessionPage is a page of sessions, newest first. If there may be more sessions, Next is the position to pass to
// After.
type SessionPage struct {
	Sessions []*Session `json:"sessions"`
	Next     string     `json:"next"`
}

// Revoked is the result of ending several sessions.
type Revoked struct {
	Count     int      `json:"revoked"`
	Index     string   `json:"-"`          // index of the write; a read with WithIndex(Index) includes the write
	AppliedOn []string `json:"applied_on"` // with WaitAll: the members that have applied the write
	Missing   []string `json:"missing"`    // the members that may still accept the sessions; with WaitAll, also those that are down
}

// Updated is the result of one patch for all sessions of a user.
type Updated struct {
	Count int    `json:"updated"`
	Index string `json:"-"` // index of the write; a read with WithIndex(Index) includes the write
}
