package request

import (
	"cmp"
	"errors"
	"log/slog"
	"maps"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/session"
)

// noteLimiter limits what is written about rejected calls, in the log and in the audit trail. Otherwise somebody could replace
// the whole audit trail by repeating a call that a service key may not make.
type noteLimiter struct {
	mu   sync.Mutex
	last map[string]time.Time // time of the last note by its kind: who has called, and the action
}

const (
	noteInterval = time.Minute
	maxNoteKinds = 10_000 // kinds in memory; further ones are not written about
)

// allow reports whether this is the first note of its kind within a minute.
func (l *noteLimiter) allow(kind string, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if last, there := l.last[kind]; there && now.Sub(last) < noteInterval {
		return false
	}
	if len(l.last) >= maxNoteKinds {
		maps.DeleteFunc(l.last, func(_ string, last time.Time) bool { return now.Sub(last) >= noteInterval })
		if len(l.last) >= maxNoteKinds {
			return false
		}
	}
	if l.last == nil {
		l.last = make(map[string]time.Time)
	}
	l.last[kind] = now
	return true
}

// MayNote reports whether a log line or an audit entry is the first of its kind within a minute.
func (c *Call) MayNote(kind string) bool { return c.node.notes.allow(kind, c.Started) }

// Log returns the node's logger.
func (c *Call) Log() *slog.Logger { return c.node.cfg.Logger }

const (
	// rejectedLoginRate and rejectedLoginBurst limit how many rejected logins this node adds to the histories of users,
	// a second and at once.
	rejectedLoginRate  = 1
	rejectedLoginBurst = 60
)

// NoteRejectedLogin says in the node's log and in the history of the user why a login was rejected. It does nothing for
// other errors. At most one rejection a minute is noted for each user and reason.
//
// The user is unknown unless a trusted issuer has signed the login JWT, or a service key has named the user. Anybody
// can cause such rejections, so only the log has them, and only one a minute.
func (c *Call) NoteRejectedLogin(err error) {
	rejected, ok := errors.AsType[*session.Error](err)
	if !ok || !c.rejectsLogin(rejected.Code) {
		return
	}
	rejection := session.Rejection{Client: c.Client, Reason: cmp.Or(rejected.Detail, ProblemTypes[rejected.Code].Title)}
	kind, reason := "login", rejection.Reason
	if rejected.Code == session.CodeProtectedKey { // the detail quotes a key that the user has chosen
		reason = "protected_key: the login sets a field that users may not write, which the user's history names"
	}
	if c.Applicant != nil && c.Applicant.UserID != "" {
		rejection.UserID, rejection.TenantID = c.Applicant.UserID, c.Applicant.TenantID
		kind += " " + rejection.TenantID + " " + rejection.UserID + " " + reason
	}
	if !c.MayNote(kind) {
		return
	}
	c.Log().Warn("a login was refused", "user_id", Clip(rejection.UserID), "reason", reason, "request_id", c.ID)
	if rejection.UserID == "" || !c.node.rejectedLogins.AllowN(c.Started, 1) {
		return
	}
	ctx, cancel := c.ContextForRecord()
	defer cancel()
	if err := c.node.services.Events.RecordRejection(ctx, rejection); err != nil {
		c.Log().Debug("a rejected login could not be recorded in the user's history", "request_id", c.ID, "error", err)
	}
}

// rejectsLogin reports whether an error with this code means that a user cannot log in. Errors that soon pass do not
// count.
func (c *Call) rejectsLogin(code session.Code) bool {
	if code == session.CodeLoginInvalid || code == session.CodeSessionLimit && c.Applicant != nil {
		return true
	}
	status := ProblemTypes[code].Status
	return (c.Route.EndsSession || c.Route.WithLogin) && status >= 400 && status < 500 && status != http.StatusTooManyRequests
}

// maxAuditedBytes limits a caller's text in a note. Every valid value is shorter.
const maxAuditedBytes = 256

// Secrets matches keys, tokens and JWTs that a caller has put in the wrong place.
var Secrets = regexp.MustCompile(`(?i:hf[skorpb]_)[\w.+/-]*|eyJ[\w-]+\.[\w-]+\.[\w-]*|[\da-f-]{36}\.[\w-]{43}`)

// Clip masks the secrets in a text, and then cuts the text. In the other order, it could leave a part of a secret
// that is no longer recognized.
func Clip(text string) string {
	text = Secrets.ReplaceAllString(text, "***")
	if len(text) <= maxAuditedBytes {
		return text
	}
	return strings.ToValidUTF8(text[:maxAuditedBytes], "") + "…"
}
