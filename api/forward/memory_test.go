package forward_test

import (
	"fmt"
	"testing"

	"github.com/holdfastdb/holdfast/api"
	"github.com/holdfastdb/holdfast/api/budget"
)

func TestLogout_DoesNotWaitForLargeReads(t *testing.T) {
	memory := budget.New()
	s := newSite(t, func(cfg *api.Config) { cfg.ForwardAuth.LogoutAtProvider, cfg.Budget = true, memory })
	b := s.loggedIn("ada")
	for range 2 {
		s.Login(fmt.Sprintf(`{"user_id":"ada","data":{"cart":"%040000d"}}`, 1))
	}
	for free := true; free; {
		free = (&budget.Share{Budget: memory, Kind: budget.Results}).Fits(100_000)
	}
	b.send("POST", "/auth/logout")
	b.check("app=wiki").Want(401)
}
