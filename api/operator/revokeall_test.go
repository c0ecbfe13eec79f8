package operator_test

import (
	"testing"

	. "github.com/holdfastdb/holdfast/api/internal/apitest"
)

func TestRevokeAllAndErase_DryRunsChangeNothing(t *testing.T) {
	n := NewStaffNode(t)
	operator, phone := Bearer(n.Operator), "/api/sessions/by-id/"+n.Phone.ID+"/"
	n.Do("POST", "/cluster/sessions/revoke-all/?dry_run", "", operator).Want(200).WantMember("exact", true)
	n.Do("POST", "/cluster/users/erase/?dry_run", `{"user_id":"ada"}`, operator).Want(200).WantMember("done", true)
	n.Do("POST", "/cluster/sessions/revoke-all/", `{"created_before":"2001-01-01 00:00+01:00"}`, operator).Want(200).Has(`"revoked":0`)
	n.Do("POST", "/cluster/sessions/revoke-all/", "", Bearer(n.Service)).Want(403)
	n.Do("GET", phone, "", operator).Want(200)
	n.Do("POST", "/cluster/sessions/revoke-all/", "", operator).Want(200)
	n.Do("GET", phone, "", operator).Want(404)
}
