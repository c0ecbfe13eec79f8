package api

import "testing"

func TestRevokeAllAndErase_DryRunsChangeNothing(t *testing.T) {
	n := newStaffNode(t)
	operator, phone := bearer(n.operator), "/api/sessions/by-id/"+n.phone.id+"/"
	n.do("POST", "/cluster/sessions/revoke-all/?dry_run", "", operator).want(200).wantMember("exact", true)
	n.do("POST", "/cluster/users/erase/?dry_run", `{"user_id":"ada"}`, operator).want(200).wantMember("done", true)
	n.do("POST", "/cluster/sessions/revoke-all/", `{"created_before":"2001-01-01 00:00+01:00"}`, operator).want(200).has(`"revoked":0`)
	n.do("POST", "/cluster/sessions/revoke-all/", "", bearer(n.service)).want(403)
	n.do("GET", phone, "", operator).want(200)
	n.do("POST", "/cluster/sessions/revoke-all/", "", operator).want(200)
	n.do("GET", phone, "", operator).want(404)
}
