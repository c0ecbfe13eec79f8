package operator

import (
	"net/http"

	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/session"
)

// erasedByApp is the response of POST /api/users/erase/. It has no counts or names, because they could
// describe what the key can't read.
type erasedByApp struct {
	Done    bool     `json:"done"`
	Missing []string `json:"missing,omitempty"`
}

// EraseByApp returns the handler of POST /api/users/erase/. The key selects the person, and limits the items.
// storedOwner converts an owner as the routes of items do.
func (s *Server) EraseByApp(storedOwner func(string) string) func(*request.Call) error {
	return func(c *request.Call) error {
		req, err := readErasureByApp(c)
		if err != nil {
			return err
		}
		for i, owner := range req.Owners {
			req.Owners[i] = storedOwner(owner)
		}
		results, err := s.erase(c, eraseRequest{EraseUser: req}, []string{req.UserID})
		if err != nil {
			return err
		}
		if reason := skipped(c)[0]; reason != nil {
			return reason
		}
		return c.RespondJSON(http.StatusOK, erasedByApp{Done: results[0].Done, Missing: results[0].Missing})
	}
}

// CheckErasureByApp rejects an invalid request before the audit trail records it.
func CheckErasureByApp(c *request.Call) error {
	if err := c.Authorize(); err != nil {
		return err
	}
	_, err := readErasureByApp(c)
	return err
}

// readErasureByApp parses the request, and puts its body back.
func readErasureByApp(c *request.Call) (req session.EraseUser, err error) {
	if !c.Caller.KeyAlone() {
		return req, session.ErrForbidden.With("an erasure needs a service key without Holdfast-Session")
	}
	if ignored := c.IgnoredParameters(); ignored != "" { // ignoring ?dry_run would erase the user
		return req, session.ErrInvalidRequest.With(
			"unknown parameter %q: this call takes no tenant and no other parameter", request.Truncate(ignored))
	}
	body, err := c.ReadBody(false)
	if err != nil {
		return req, err
	}
	c.Unread(body)
	if err := request.ReadObject(body, request.Members{"user_id": &req.UserID, "owners": &req.Owners}); err != nil {
		return req, err
	}
	if req.Owners == nil {
		req.Owners = []string{req.UserID}
	}
	key := c.Caller.Key
	req.TenantID = session.TenantOf(key.Tenant)
	req.Rest, req.OnlyOwners = req.TenantID == "", true
	req.Key = &session.ErasingKey{Plain: key.Tenant == "", Namespaces: key.Namespaces}
	return req, session.ValidErasedUser(req.UserID)
}
