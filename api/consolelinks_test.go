package api_test

import (
	"testing"

	"github.com/holdfastdb/holdfast/api"
	. "github.com/holdfastdb/holdfast/api/internal/apitest"
)

func TestConsoleLinks_RequireStaffKey(t *testing.T) {
	n := NewNode(t, func(cfg *api.Config) { cfg.ConsoleLinks = LinkForTests })
	n.Do("POST", "/login/links/", "", Bearer(n.Operator)).Want(201).WantMember("url", "https://"+n.Addr+"/login?code=ops").WantMember("expires_at", "2027-01-15T08:00:00Z")
	n.Do("POST", "/login/links/", "", Bearer(n.Service)).WantCode(403, "forbidden")
	n.Do("POST", "/login/links/", "").WantCode(401, "key_invalid")
	without := NewNode(t, nil)
	without.Do("POST", "/login/links/", "", Bearer(without.Operator)).WantCode(404, "not_found")
}
