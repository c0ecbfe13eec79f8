package api

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/session"
)

// AuditTrail is the replicated record of administrative changes.
type AuditTrail interface {
	// Audit adds an entry. It returns session.ErrUpgradePending while a member runs a release without the audit trail.
	Audit(ctx context.Context, a session.AuditEntry) error
	// ListAudit returns entries, the oldest first.
	ListAudit(ctx context.Context, q session.ListAudit) (session.AuditPage, error)
}

// auditRule says how the calls of a route appear in the audit trail.
//
// Names in a rule say where a value comes from: ":id" is a part of the path, "?force" a parameter, and "reason" a member of
// the body, which is then a small JSON object. No value may be a secret.
type auditRule struct {
	action string // such as "node.remove"
	target string // name of the value that says what is changed
	// named returns the target if no value has the name that people know. It may return "".
	named   func(*Server, *call) string
	details []string
	// changedKeys records the names of the body's members, without their values.
	changedKeys bool
	// staffOnly is set if service keys make the same call in normal work: then only calls of operators and support staff are
	// recorded. If there is no target, it is the session of the request.
	staffOnly bool
	// check refuses a call that would change nothing, before it is recorded. It is needed for calls that service keys make:
	// otherwise a backend that repeats a refused call would replace the whole audit trail.
	check func(*Server, *call) error
	// dryRun is set if ?dry_run makes the call change nothing. Such a call is not recorded.
	dryRun bool
}

// auditSession returns the rule for a call about sessions that service keys make in normal work.
func auditSession(action, target string) *auditRule {
	return &auditRule{action: action, target: target, staffOnly: true}
}

// auditPatch is like auditSession, and also records which keys of the data change.
func auditPatch(action, target string) *auditRule {
	return &auditRule{action: action, target: target, staffOnly: true, changedKeys: true}
}

// auditMember returns the rule for a change of the cluster's membership.
func auditMember(action, target string) *auditRule {
	return &auditRule{action: action, target: target, details: []string{"?force"}, dryRun: true}
}

// handleAudited runs the handler of a call that has an entry in the audit trail. It writes the entry before, so that no change
// goes unrecorded, and another one if the handler fails.
func (s *Server) handleAudited(c *call, entry session.AuditEntry) error {
	err := c.checkStaff()
	if check := c.route.Audit.check; err == nil && check != nil {
		err = check(s, c)
	}
	refused := err != nil || c.route.needsOperator() && !c.operator
	if !refused {
		if err := s.services.Admin.Audit(c.ctx, entry); err != nil && session.CodeOf(err) != session.CodeUpgradePending {
			return notAudited(err)
		}
	}
	if err == nil {
		err = s.runHandler(c)
	}
	if err != nil && (!refused || s.notes.allow(cmp.Or(entry.Key, entry.UserID)+" "+entry.Action, c.started)) {
		s.auditFailure(c, entry, err)
	}
	return err
}

// notAudited returns the error of a change that was not tried, because its entry could not be written.
func notAudited(err error) error {
	if session.CodeOf(err) == session.CodeOutcomeUnknown {
		return session.ErrNoLeader.With("nothing was changed, because the audit trail could not be written: try again")
	}
	return err
}

// auditFailureTimeout limits how long a failed call waits for the entry about its failure.
const auditFailureTimeout = time.Second

// contextForRecord returns the context in which this node records why a request has failed. It outlasts the request, and lacks
// its credential, which may be the reason.
func (c *call) contextForRecord() (context.Context, context.CancelFunc) {
	return context.WithTimeout(session.WithCredential(context.WithoutCancel(c.r.Context()), nil), auditFailureTimeout)
}

func (s *Server) auditFailure(c *call, entry session.AuditEntry, reason error) {
	entry.Failure = session.CodeOf(reason)
	ctx, cancel := c.contextForRecord()
	defer cancel()
	if err := s.services.Admin.Audit(ctx, entry); err != nil && session.CodeOf(err) != session.CodeUpgradePending {
		s.log.Warn("a failed change could not be recorded in the audit trail", "action", entry.Action, "request_id", entry.RequestID,
			"code", string(entry.Failure), "error", err)
	}
}

// auditEntry returns the entry for a call, or nil if the call is not recorded. Calls without a valid key are not recorded. They
// change nothing, and anybody could fill the audit trail with them.
func (s *Server) auditEntry(c *call) (*session.AuditEntry, error) {
	rule := c.route.Audit
	if rule == nil || c.r.Method == http.MethodHead { // HEAD downloads nothing
		return nil, nil
	}
	key, ok := c.auditedKey(rule.staffOnly)
	if !ok {
		return nil, nil
	}
	if rule.dryRun {
		if dry, err := c.flag("dry_run"); dry || err != nil {
			return nil, err
		}
	}
	entry := &session.AuditEntry{
		Key: key.Name, Role: string(key.Role), TenantID: session.TenantOf(key.Tenant), Action: rule.action, IP: s.proxies.clientIP(c.r), Node: s.cfg.NodeID, RequestID: c.requestID,
	}
	members, err := c.auditedMembers(rule)
	if err != nil {
		return nil, err
	}
	if err := s.addPerson(c, entry); err != nil {
		return nil, err
	}
	entry.Target = auditedTarget(c.auditedValue(rule.target, members))
	if rule.named != nil {
		entry.Target = auditedTarget(rule.named(s, c))
	}
	if entry.Target == "" && rule.staffOnly && !entry.SessionID.IsZero() {
		entry.Target = entry.SessionID.String()
	}
	details := map[string]any{}
	for _, name := range rule.details {
		if value := c.auditedValue(name, members); value != nil {
			details[strings.TrimLeft(name, ":?")] = value
		}
	}
	if rule.changedKeys {
		details["changed"] = changedKeys(members)
	}
	if len(details) > 0 {
		entry.Details, err = auditedDetails(details)
	}
	return entry, err
}

// auditedKey returns the key of the request. If staffOnly is set, it returns operator and support keys only, and does not look
// for others.
func (c *call) auditedKey(staffOnly bool) (auth.Key, bool) {
	if c.staff != nil {
		return c.staff.Credential(), true
	}
	authorization, _, err := c.header(headerAuth)
	scheme, text, _ := strings.Cut(authorization, " ")
	text = strings.Trim(text, " ")
	if err != nil || staffOnly && strings.EqualFold(scheme, "Bearer") && !auth.IsStaffKeyText(text) {
		return auth.Key{}, false
	}
	return c.findKey(scheme, text)
}

// addPerson adds the person who is logged in to the console, or the user whose session token was sent with the key. If a
// member of the staff acts for that user, the person is the member of the staff. It returns an error if this node cannot find
// out who that is.
func (s *Server) addPerson(c *call, entry *session.AuditEntry) error {
	if c.staff != nil {
		entry.UserID = c.staff.Person
		return nil
	}
	text, _, err := c.header(headerSession)
	if err != nil || text == "" {
		return nil
	}
	token, err := session.ParseToken(text)
	if err != nil {
		return nil // the handler refuses the token
	}
	view, err := s.sessions.Get(c.ctx, token, session.Client{}, false, session.Consistency{})
	switch {
	case err == nil:
		entry.UserID, entry.SessionID = cmp.Or(view.Session.Impersonator.UserID, view.Session.UserID), view.Session.ID
	case session.CodeOf(err) != session.CodeSessionInvalid: // the handler refuses an invalid token
		return err
	}
	return nil
}

// unread makes the body of the request readable again.
func (c *call) unread(body []byte) { c.r.Body = io.NopCloser(bytes.NewReader(body)) }

// auditedMembers returns the members of the body, if the rule needs them. The handler can read the body again, and refuses
// a malformed one.
func (c *call) auditedMembers(rule *auditRule) (map[string]json.RawMessage, error) {
	inBody := func(name string) bool { return name != "" && name[0] != ':' && name[0] != '?' }
	if c.r.ContentLength == 0 || !rule.changedKeys && !inBody(rule.target) && !slices.ContainsFunc(rule.details, inBody) {
		return nil, nil
	}
	body, err := c.readAll()
	if err != nil {
		return nil, err
	}
	c.unread(body)
	members := map[string]json.RawMessage{}
	_ = session.EachMember(bytes.TrimPrefix(body, byteOrderMark), func(name string, value json.RawMessage) error {
		members[name] = value
		return nil
	})
	return members, nil
}

// auditedValue returns the value that a name in an auditRule stands for, or nil.
func (c *call) auditedValue(name string, members map[string]json.RawMessage) any {
	switch {
	case strings.HasPrefix(name, ":"):
		text, err := c.param(name[1:])
		if err != nil {
			return nil
		}
		if id, err := session.FindID(text); err == nil {
			return id.String() // also if the path has a whole token
		}
		return text
	case strings.HasPrefix(name, "?"):
		text, there, err := c.query(name[1:])
		if !there || err != nil {
			return nil
		}
		if yes, err := strconv.ParseBool(text); err == nil || text == "" {
			return yes || text == "" // a flag without a value is true
		}
		return text
	default:
		if value, there := members[name]; there {
			return value
		}
	}
	return nil
}

// auditedTarget returns the text of a target.
func auditedTarget(value any) string {
	text, _ := value.(string)
	if raw, ok := value.(json.RawMessage); ok && json.Unmarshal(raw, &text) != nil {
		return ""
	}
	return secretInAudit.ReplaceAllString(text, "***")
}

// noteLimiter limits what is written about refused calls, in the log and in the audit trail. Otherwise somebody could replace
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
