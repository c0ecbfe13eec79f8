package holdfast

import (
	"context"
	"encoding/json"
	"net/http"
	"time"
)

const stepUpPath = sessionsPath + "step-up/"

// StepUp records that the user has authenticated again. The time in auth must be later than that of the session's
// last login. The session keeps its id and data, and gets a new token, which later calls of this UserSession use. It
// needs a service key.
func (s *UserSession) StepUp(ctx context.Context, auth Auth, options ...Option) (*Refreshed, error) {
	w := writeRequest{method: http.MethodPost, path: stepUpPath, subject: s.subject()}
	stepped, err := decode[Refreshed](s.caller.writeJSON(ctx, w, map[string]Auth{"auth": auth}, s.caller.terms.with(options)))
	if err == nil && stepped.Token != "" {
		s.caller.setToken(stepped.Token)
	}
	return stepped, err
}

// StepUp records in the session with this token that its user has authenticated again. The login JWT must be from the
// same user, with a later auth_time than that of the session's last login. The session keeps its id and data, and gets
// a new token.
func (l *Login) StepUp(ctx context.Context, token string, options ...Option) (*Refreshed, error) {
	w := writeRequest{method: http.MethodPost, path: stepUpPath, subject: sessionID(token)}
	w.header = http.Header{"Holdfast-Session": {headerValue(token)}}
	return decode[Refreshed](l.caller.writeJSON(ctx, w, struct{}{}, l.caller.terms.with(options)))
}

// Impersonation is a session that a staff member gets in the name of a user.
type Impersonation struct {
	UserID   string // the user for whom the staff member acts
	Reason   string // why; up to 256 bytes
	TenantID string
	Data     any           // must encode as a JSON object; nil means an empty one
	Lifetime time.Duration // 0: one hour, which is also the maximum
	// WritableKeys is as in NewSession. It is a pointer so that values of this type stay comparable.
	WritableKeys *[]string
}

// MarshalJSON returns the body of the request.
func (i Impersonation) MarshalJSON() ([]byte, error) {
	return json.Marshal(struct {
		UserID       string    `json:"user_id"`
		Reason       string    `json:"reason"`
		TenantID     string    `json:"tenant_id,omitempty"`
		Data         any       `json:"data,omitempty"`
		Lifetime     string    `json:"lifetime,omitempty"`
		WritableKeys *[]string `json:"writable_keys,omitempty"`
	}{i.UserID, i.Reason, i.TenantID, i.Data, duration(i.Lifetime), i.WritableKeys})
}

// Impersonate creates a session as another user. This UserSession must be the staff member's own session. It stays as
// it is, and when it ends, the new one ends too. The application decides who may impersonate whom. It needs a service
// key.
func (s *UserSession) Impersonate(ctx context.Context, i Impersonation, options ...Option) (*Created, error) {
	w := writeRequest{method: http.MethodPost, path: sessionsPath + "impersonate/", subject: s.subject()}
	return s.caller.begin(ctx, w, i, s.caller.terms.with(options))
}
