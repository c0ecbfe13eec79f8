package operator

import (
	"cmp"
	"encoding/json"
	"net/http"
	"slices"

	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/session"
)

// auditPage is the body of GET /api/audit/.
type auditPage struct {
	Entries      []auditView `json:"entries"`
	Next         string      `json:"next,omitempty"`
	KeyedTenants []string    `json:"keyed_tenants,omitzero"`
}

type auditView struct {
	ID        string          `json:"id"`
	Time      string          `json:"time"`
	Action    string          `json:"action"`
	Target    *string         `json:"target"`
	Actor     auditActor      `json:"actor"`
	Details   json.RawMessage `json:"details"`
	Failure   *string         `json:"failure"`
	IP        *string         `json:"ip"`
	Node      string          `json:"node"`
	RequestID *string         `json:"request_id"`
}

type auditActor struct {
	Key       *string `json:"key"`
	Role      *string `json:"role"`
	TenantID  *string `json:"tenant_id"`
	UserID    *string `json:"user_id"`
	SessionID *string `json:"session_id"`
}

// ListAudit serves GET /api/audit/.
func (s *Server) ListAudit(c *request.Call) (err error) {
	var q session.ListAudit
	if q.Consistency, err = c.Consistency(); err != nil {
		return err
	}
	for name, value := range map[string]*string{"action": &q.Action, "key": &q.Key, "user_id": &q.UserID, "target": &q.Target} {
		if *value, err = c.Filter(name, "remove it to get all entries"); err != nil {
			return err
		}
	}
	if err := c.Caller.NeedOperator(); err != nil {
		return err
	}
	if q.After, err = request.ParseQuery(c, "after", session.ParseAuditID); err != nil {
		return err
	}
	if q.Limit, err = c.Limit(session.DefaultEventLimit, session.MaxEventLimit); err != nil {
		return err
	}
	found, err := s.Admin.ListAudit(c.Ctx, q)
	if err != nil {
		return err
	}
	c.Index = found.Index
	response := auditPage{Entries: make([]auditView, len(found.Entries)), KeyedTenants: keyedTenants(c.KeyedTenants(), found.Entries)}
	for i := range found.Entries {
		response.Entries[i] = viewAudit(&found.Entries[i])
	}
	if found.More {
		response.Next = found.Next.String()
	}
	return c.RespondJSON(http.StatusOK, response)
}

// keyedTenants returns the tenants of the entries that have or had a key, which tells the people with one user ID apart.
// It returns nil in a cluster without tenant keys.
func keyedTenants(keys session.KeyLimits, entries []session.AuditEntry) []string {
	if !keys.HasTenants() {
		return nil
	}
	tenants := []string{}
	for _, a := range entries {
		var details struct {
			TenantID string `json:"tenant_id"`
		}
		_ = json.Unmarshal(a.Details, &details) // many entries have no details
		if tenant := cmp.Or(details.TenantID, a.TenantID); keys.Has(tenant) && !slices.Contains(tenants, tenant) {
			tenants = append(tenants, tenant)
		}
	}
	return tenants
}

func viewAudit(a *session.AuditEntry) auditView {
	optional := func(text string) *string {
		if text == "" {
			return nil
		}
		return &text
	}
	v := auditView{
		ID: a.ID.String(), Time: string(a.Time.AppendRFC3339(nil)), Action: a.Action, Target: optional(a.Target), Details: a.Details,
		Actor:   auditActor{Key: optional(a.Key), Role: optional(a.Role), TenantID: optional(a.TenantID), UserID: optional(a.UserID)},
		Failure: optional(string(a.Failure)), IP: optional(a.IP), Node: a.Node, RequestID: optional(a.RequestID),
	}
	if !a.SessionID.IsZero() {
		v.Actor.SessionID = optional(a.SessionID.String())
	}
	return v
}
