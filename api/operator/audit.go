package operator

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/session"
)

// HandleAudited runs the handler of a call that has an entry in the audit trail. It writes the entry before, so that no change
// goes unrecorded, and another one if the handler fails.
func (s *Server) HandleAudited(c *request.Call, entry session.AuditEntry) error {
	err := c.CheckStaff()
	if check := c.Route.Audit.Check; err == nil && check != nil {
		err = check(c)
	}
	rejected := err != nil || c.LacksOperator()
	var targets []string
	var reasons map[int]error
	if !rejected {
		if list := c.Route.Audit.Targets; list != nil {
			targets, reasons = list(c), skipped(c)
		}
		if err := forTargets(entry, targets, func(_ int, one session.AuditEntry) error { return s.auditFirst(c, one) }); err != nil {
			return notAudited(err)
		}
	}
	if err == nil {
		err = s.runAudited(c, entry)
	}
	if late := lateEntryOf(c); late != nil && !late.written {
		s.LateAudit.Add(entry)
	}
	if !rejected || err != nil && c.MayNote(cmp.Or(entry.Key, entry.UserID)+" "+entry.Action) {
		_ = forTargets(entry, targets, func(i int, one session.AuditEntry) error {
			if reason := cmp.Or(reasons[i], err); reason != nil {
				s.auditFailure(c, one, reason)
			}
			return nil
		})
	}
	return err
}

// runAudited runs the handler, and records a failure if it aborts the response, as a broken download does.
func (s *Server) runAudited(c *request.Call, entry session.AuditEntry) error {
	defer func() {
		if broken := recover(); broken != nil {
			s.auditFailure(c, entry, session.ErrOutcomeUnknown)
			panic(broken)
		}
	}()
	return c.Run()
}

type skippedKey struct{}

// skipped returns the map in which a handler that succeeds notes why it has left out some of AuditRule.Targets, by their position.
// It's in the context, because a larger Call would cost every request.
func skipped(c *request.Call) map[int]error {
	reasons, ok := c.Ctx.Value(skippedKey{}).(map[int]error)
	if !ok {
		reasons = make(map[int]error)
		c.Ctx = context.WithValue(c.Ctx, skippedKey{}, reasons)
	}
	return reasons
}

// forTargets calls "write" with a copy of the entry for each target, all at once. Without targets, it passes the entry itself.
func forTargets(entry session.AuditEntry, targets []string, write func(position int, entry session.AuditEntry) error) error {
	if len(targets) == 0 {
		return write(0, entry)
	}
	var writers errgroup.Group
	for i, target := range targets {
		one := entry
		one.Target = auditedTarget(target)
		writers.Go(func() error { return write(i, one) })
	}
	return writers.Wait()
}

// remedyAuditTimeout is how long a remedy for a sick leader waits for its audit entry.
const remedyAuditTimeout = 500 * time.Millisecond

// lateEntry is the entry of a remedy that a sick leader has approved, but not committed. It's a value of the call's context.
type lateEntry struct {
	session.AuditEntry
	leader  string
	written bool
}

type lateEntryKey struct{}

// lateEntryOf returns the entry that a call still owes, or nil.
func lateEntryOf(c *request.Call) *lateEntry {
	late, _ := c.Ctx.Value(lateEntryKey{}).(*lateEntry)
	return late
}

// auditFirst writes the entry of a call before its change. If a remedy's entry isn't committed in time, the leader's approval is
// enough. The first attempt may still be committed, so the trail can have the request twice.
func (s *Server) auditFirst(c *request.Call, entry session.AuditEntry) error {
	ctx, remedy := c.Ctx, c.Route.Audit.Remedy && s.LateAudit != nil
	if remedy {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, remedyAuditTimeout)
		defer cancel()
	}
	err := s.Admin.Audit(ctx, entry)
	switch code := session.CodeOf(err); {
	case err == nil, code == session.CodeUpgradePending:
		return nil
	case !remedy, !slices.Contains(leaderTrouble, code):
		return err
	}
	if c.Staff != nil { // only this node can check a login to the console, and a strong read does
		if _, err := s.Admin.ListAudit(c.Ctx, session.ListAudit{Limit: 1, Consistency: session.Consistency{Strong: true}}); err != nil {
			return err
		}
	}
	leader, err := s.LateAudit.Approve(c.Ctx, entry)
	if err == nil {
		c.Ctx = context.WithValue(c.Ctx, lateEntryKey{}, &lateEntry{AuditEntry: entry, leader: leader})
	}
	return err
}

// leaderTrouble are the errors that a sick leader causes.
var leaderTrouble = []session.Code{session.CodeOutcomeUnknown, session.CodeNoLeader, session.CodeStaleNode, session.CodeOverloaded}

// notAudited returns the error of a change that was not tried, because its entry could not be written.
func notAudited(err error) error {
	if session.CodeOf(err) == session.CodeOutcomeUnknown {
		return session.ErrNoLeader.With("nothing was changed, because the audit trail could not be written: try again")
	}
	return err
}

func (s *Server) auditFailure(c *request.Call, entry session.AuditEntry, reason error) {
	entry.Failure = session.CodeOf(reason)
	ctx, cancel := c.ContextForRecord()
	defer cancel()
	err := s.Admin.Audit(ctx, entry)
	if err != nil && c.Route.Audit.Remedy && s.LateAudit != nil && c.IsOperator() {
		s.LateAudit.Add(entry)
		return
	}
	if err != nil && session.CodeOf(err) != session.CodeUpgradePending {
		c.Log().Warn("a failed change could not be recorded in the audit trail", "action", entry.Action, "request_id", entry.RequestID,
			"code", string(entry.Failure), "error", err)
	}
}

// AuditEntry returns the entry for a call, or nil if the call is not recorded. Calls without a valid key are not recorded. They
// change nothing, and anybody could fill the audit trail with them.
func (s *Server) AuditEntry(c *request.Call) (*session.AuditEntry, error) {
	rule := c.Route.Audit
	if rule == nil || c.Request.Method == http.MethodHead { // HEAD downloads nothing
		return nil, nil
	}
	key := auditedKey(c, rule.StaffOnly)
	if key == nil {
		return nil, nil
	}
	if rule.DryRun {
		if dry, err := c.Flag("dry_run"); dry || err != nil {
			return nil, err
		}
	}
	entry := &session.AuditEntry{
		Key: key.Name, Role: string(key.Role), TenantID: session.TenantOf(key.Tenant), Action: rule.Action, IP: c.Address(), Node: s.NodeID, RequestID: c.ID,
	}
	members, err := auditedMembers(c, rule)
	if err != nil {
		return nil, err
	}
	if err := s.addPerson(c, entry); err != nil {
		return nil, err
	}
	entry.Target = auditedTarget(auditedValue(c, rule.Target, members))
	if rule.Named != nil {
		entry.Target = auditedTarget(rule.Named(c))
	}
	if entry.Target == "" && rule.StaffOnly && !entry.SessionID.IsZero() {
		entry.Target = entry.SessionID.String()
	}
	details := map[string]any{}
	for _, name := range rule.Details {
		if value := auditedValue(c, name, members); value != nil {
			details[strings.TrimLeft(name, ":?")] = value
		}
	}
	if rule.KeySelects && entry.TenantID == "" {
		details["tenant_has_key"] = false
	}
	if rule.ChangedKeys {
		details["changed"] = changedKeys(members)
	}
	if rule.StaffOnly && (rule.Target == "" || rule.Target == ":id") { // the target is a session
		s.addOwner(c.Ctx, entry.Target, details)
	}
	if len(details) > 0 {
		entry.Details, err = auditedDetails(details)
	}
	return entry, err
}

// ownerTimeout is how long a call waits to learn whose session it changes.
const ownerTimeout = 500 * time.Millisecond

// addOwner adds a session's user and tenant to the details, because its ID says nothing once its events have expired. A failed
// lookup must not block a logout, so it only leaves them out.
func (s *Server) addOwner(ctx context.Context, sessionID string, details map[string]any) {
	id, err := session.FindID(sessionID)
	if err != nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, ownerTimeout)
	defer cancel()
	view, err := s.Sessions.ByID(ctx, id, session.Consistency{})
	if err != nil {
		return
	}
	for name, value := range map[string]string{"user_id": view.Session.UserID, "tenant_id": view.Session.TenantID} {
		if value != "" {
			details[name] = value
		}
	}
}

// auditedKey returns the key of the request, or nil. If StaffOnly is set, it returns operator and support keys only, and does not look
// for others.
func auditedKey(c *request.Call, staffOnly bool) *auth.Key {
	if c.Staff != nil {
		return c.Caller.Key
	}
	scheme, text, err := c.Authorization()
	if err != nil || staffOnly && strings.EqualFold(scheme, "Bearer") && !auth.IsStaffKeyText(text) {
		return nil
	}
	return c.FindKey(scheme, text)
}

// addPerson adds the person who is logged in to the console, or the user whose session token was sent with the key. If a
// member of the staff acts for that user, the person is the member of the staff. It returns an error if this node cannot find
// out who that is.
func (s *Server) addPerson(c *request.Call, entry *session.AuditEntry) error {
	if c.Staff != nil {
		entry.UserID = c.Staff.Person
		return nil
	}
	text, _, err := c.HeaderValue(request.HeaderSession)
	if err != nil || text == "" {
		return nil
	}
	token, err := session.ParseToken(text)
	if err != nil {
		return nil // the handler rejects the token
	}
	view, err := s.Sessions.Get(c.Ctx, token, session.Client{}, false, session.Consistency{})
	switch {
	case err == nil:
		entry.UserID, entry.SessionID = cmp.Or(view.Session.Impersonator.UserID, view.Session.UserID), view.Session.ID
	case session.CodeOf(err) != session.CodeSessionInvalid: // the handler rejects an invalid token
		return err
	}
	return nil
}

// auditedMembers returns the fields of the JSON body, if the audit rule needs them. The body stays readable for the handler,
// which rejects it if it's malformed.
func auditedMembers(c *request.Call, rule *request.AuditRule) (map[string]json.RawMessage, error) {
	inBody := func(name string) bool { return name != "" && name[0] != ':' && name[0] != '?' }
	if c.Request.ContentLength == 0 || !rule.ChangedKeys && !inBody(rule.Target) && !slices.ContainsFunc(rule.Details, inBody) {
		return nil, nil
	}
	body, err := c.ReadAll()
	if err != nil {
		return nil, err
	}
	c.Unread(body)
	members := map[string]json.RawMessage{}
	_ = session.EachMember(bytes.TrimPrefix(body, request.ByteOrderMark), func(name string, value json.RawMessage) error {
		members[name] = value
		return nil
	})
	return members, nil
}

// auditedValue returns the value that a name in an AuditRule stands for, or nil.
func auditedValue(c *request.Call, name string, members map[string]json.RawMessage) any {
	switch {
	case strings.HasPrefix(name, ":"):
		text := c.Param(name[1:])
		if id, err := session.FindID(text); err == nil {
			return id.String() // also if the path has a whole token
		}
		return text
	case strings.HasPrefix(name, "?"):
		text, there, err := c.Query(name[1:])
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
	return request.Secrets.ReplaceAllString(text, "***")
}

// maxChangedBytes limits the names of changed keys in the details of an entry.
const maxChangedBytes = 1 << 10

// auditedDetails encodes the details of an entry, and masks secrets in them. It decodes the values from the body first: in
// the body, escapes such as \u0068 can hide a secret and make a text six times as long.
func auditedDetails(details map[string]any) ([]byte, error) {
	for name, value := range details {
		raw, ok := value.(json.RawMessage)
		if !ok {
			continue
		}
		var decoded any
		if json.Unmarshal(raw, &decoded) != nil {
			delete(details, name) // the handler rejects the value
			continue
		}
		if text, ok := decoded.(string); ok {
			decoded = request.Clip(text)
		}
		details[name] = decoded
	}
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)
	if err := encoder.Encode(details); err != nil {
		return nil, err
	}
	return request.Secrets.ReplaceAll(bytes.TrimSuffix(text.Bytes(), []byte("\n")), []byte("***")), nil
}

// ChangedKeys returns the names of the members that a patch changes. If they are too long for an entry, the last text says
// how many are missing.
func changedKeys(members map[string]json.RawMessage) []string {
	names := slices.Sorted(maps.Keys(members))
	room := maxChangedBytes
	for i, name := range names {
		names[i] = request.Clip(name)
		text, err := json.Marshal(names[i])
		if room -= len(text) + len(","); err != nil || room < 0 {
			return append(names[:i], fmt.Sprintf("… and %d more", len(names)-i))
		}
	}
	return names
}
