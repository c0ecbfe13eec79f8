package operator

import (
	"encoding/json"

	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/session"
)

// This file rejects an erasure whose tenant seems to be mistyped, because its caller would take the person for erased.

// knowsTenant reports whether an erasure's tenant is empty, has or had a key, or has a session.
func (s *Server) knowsTenant(c *request.Call, keys session.KeyLimits, tenant string) (bool, error) {
	if tenant == "" || keys.Has(tenant) {
		return true, nil
	}
	query := session.List{TenantID: tenant, Limit: 1, Consistency: session.Consistency{Strong: true}}
	for {
		page, err := s.Sessions.List(c.Ctx, query)
		if err != nil || len(page.Sessions) > 0 || page.Next == "" {
			return len(page.Sessions) > 0, err
		}
		query.Cursor = page.Next
	}
}

// skipMistyped adds the users at the given positions to skipped(c), unless the request repeats their erasure.
func (s *Server) skipMistyped(c *request.Call, req session.EraseUser, users []string, positions []int) error {
	if len(positions) == 0 {
		return nil
	}
	erasures, err := s.countErasures(c, req.TenantID)
	if err != nil {
		return err
	}
	own := 1 // this request is already in the audit trail
	if req.DryRun {
		own = 0
	}
	for _, i := range positions {
		if erasures[auditedTarget(users[i])] <= own {
			skipped(c)[i] = session.ErrChangeRefused.With("the tenant %q has no key and no sessions, but this ID has "+
				"data elsewhere: check the tenant's spelling", req.TenantID)
		}
	}
	return nil
}

// countErasures returns how many erasures in a tenant haven't failed, by their audited target. Once the last user of a
// tenant without a key is erased, only the audit trail shows that the tenant existed.
func (s *Server) countErasures(c *request.Call, tenant string) (map[string]int, error) {
	counts := map[string]int{}
	query := session.ListAudit{
		Action: "user.erase", Limit: session.MaxEventLimit, Consistency: session.Consistency{Strong: true},
	}
	for {
		page, err := s.Admin.ListAudit(c.Ctx, query)
		if err != nil {
			return nil, err
		}
		for _, entry := range page.Entries {
			var details struct {
				Tenant string `json:"tenant_id"`
			}
			switch {
			case json.Unmarshal(entry.Details, &details) != nil || details.Tenant != tenant:
			case entry.Failure == "":
				counts[entry.Target]++
			default: // a failure follows the entry of its attempt
				counts[entry.Target]--
			}
		}
		if !page.More {
			return counts, nil
		}
		query.After = page.Next
	}
}
