package operator_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfastdb/holdfast/api"
	. "github.com/holdfastdb/holdfast/api/internal/apitest"
	"github.com/holdfastdb/holdfast/api/operator"
	"github.com/holdfastdb/holdfast/session"
)

func TestAuditLog_HasEveryOperatorRequest(t *testing.T) {
	n := NewNode(t, func(c *api.Config) { c.AccessLog = api.AccessLogErrors })
	n.Do("GET", "/cluster/status/", "", Bearer(n.Operator)).Want(200)
	n.Do("GET", "/api/stats/", "", Bearer(n.Operator)).Want(200)
	n.Do("GET", "/api/sessions/by-id/nothing/", "", Bearer(n.Operator)).Want(404)
	n.Do("GET", "/api/stats/", "", Bearer(n.Service)).Want(200)
	n.Do("GET", "/cluster/status/", "", Bearer(n.Service)).Want(403)
	var audited []string
	for line := range strings.Lines(n.Log.String()) {
		if strings.Contains(line, `"msg":"audit"`) {
			audited = append(audited, line)
		}
	}
	for i, want := range []string{`"path":"/cluster/status/"`, `"path":"/api/stats/"`, `"status":404`} {
		if len(audited) != 3 || !strings.Contains(audited[i], want) || !strings.Contains(audited[i], `"key":"ops"`) {
			t.Fatalf("the audit log is %q", audited)
		}
	}
}

func TestAudit_ReasonInAnySpelling(t *testing.T) {
	n := NewNode(t, nil)
	staff, _ := n.Login(`{"user_id":"agent"}`)
	long, quotes := strings.Repeat("a", session.MaxReasonBytes), strings.Repeat(`\"`, session.MaxReasonBytes)
	for _, c := range []struct{ body, want string }{
		{`"reason":"` + strings.Repeat(`\u0061`, session.MaxReasonBytes) + `"`, `{"reason":"` + long + `"}`},
		{`"reason":"` + strings.Repeat("<", session.MaxReasonBytes) + `"`, `{"reason":"` + strings.Repeat("<", session.MaxReasonBytes) + `"}`},
		{`"reason":"` + quotes + `","tenant_id":"` + quotes + `"`, `{"reason":"` + quotes + `","tenant_id":"` + quotes + `"}`},
		{`"reason":"\u0068fk_SECRET"`, `{"reason":"***"}`},
		{`"reason":"hfk_a+b/SECRET"`, `{"reason":"***"}`},
		{`"reason":"the key \u0068\u0066k\u005fSECRET"`, `{"reason":"the key ***"}`},
	} {
		n.Do("POST", "/api/sessions/impersonate/", `{"user_id":"u1",`+c.body+`}`, Bearer(n.Service), Beside(staff)).Want(201)
		Same(t, []string{"web(agent) session.impersonate u1 " + c.want}, n.Entries())
	}
}

func TestAudit_ManyChangedKeysAreCut(t *testing.T) {
	n := NewNode(t, nil)
	_, id := n.Login(`{"user_id":"alice"}`)
	var members []string
	for i := range 200 {
		members = append(members, fmt.Sprintf(`"key%03d":1`, i))
	}
	n.Do("PATCH", "/api/sessions/by-id/"+id+"/", "{"+strings.Join(members, ",")+"}", Bearer(n.Operator)).Want(200)
	if got := n.Entries(); len(got) != 1 || !strings.Contains(got[0], `{"changed":["key000","key001",`) || !strings.HasSuffix(got[0], `"key112","… and 87 more"],"user_id":"alice"}`) {
		t.Error(got)
	}
}

func TestAudit_RejectedImpersonationsAreLimited(t *testing.T) {
	n := NewNode(t, nil)
	staff, _ := n.Login(`{"user_id":"agent"}`)
	ended, _ := n.Login(`{"user_id":"agent"}`)
	n.Do("DELETE", "/api/sessions/current/", "", Token(ended)).Want(204)
	for range 3 {
		n.Do("POST", "/api/sessions/impersonate/", `{"user_id":"u1","reason":"r"}`, Bearer(n.Service), Beside(ended)).WantCode(401, "session_invalid")
		n.Do("POST", "/api/sessions/impersonate/", `{"user_id":"u1"}`, Bearer(n.Service), Beside(staff)).WantCode(400, "invalid_request")
	}
	Same(t, []string{`web() session.impersonate u1 {"reason":"r"} session_invalid`}, n.Entries())
}

func TestAudit_UnknownPersonBlocksChange(t *testing.T) {
	n := NewNode(t, nil)
	admin, _ := n.Login(`{"user_id":"admin"}`)
	n.Sessions.Fail = session.ErrNoLeader
	n.Do("DELETE", "/cluster/nodes/n4/", "", Bearer(n.Operator), Beside(admin)).WantCode(503, "no_leader")
	n.Do("POST", "/api/sessions/impersonate/", `{"user_id":"u1","reason":"r"}`, Bearer(n.Service), Beside(admin)).WantCode(503, "no_leader")
	if got := n.Entries(); got != nil || n.Cluster.LastChange != (operator.MembershipChange{}) {
		t.Errorf("recorded %q and changed %+v", got, n.Cluster.LastChange)
	}
}

func TestAudit_HasEveryChange(t *testing.T) {
	n := NewNode(t, nil)
	alice, id := n.Login(`{"user_id":"alice"}`)
	_, phone := n.Login(`{"user_id":"alice","tenant_id":"shop"}`)
	for _, c := range []struct {
		method, path, body string
		status             int
		want               []string
	}{
		{"DELETE", "/cluster/nodes/n4/?force", "", 200, []string{`ops() node.remove n4 {"force":true}`}},
		{"POST", "/cluster/nodes/n4/promote/?dry_run", "", 200, nil},
		{"POST", "/cluster/transfer-leadership/", `{"to":"n2"}`, 200, []string{"ops() leadership.transfer n2"}},
		{"POST", "/cluster/transfer-leadership/", "\ufeff" + `{"to":"n3"}`, 200, []string{"ops() leadership.transfer n3"}},
		{"POST", "/cluster/transfer-leadership/", "", 200, []string{"ops() leadership.transfer"}},
		{"POST", "/cluster/key/install/", `{"key":"` + strings.Repeat("ab", 32) + `"}`, 200, []string{"ops() cluster_key.rotate install"}},
		{"POST", "/cluster/sweep/", "", 200, []string{"ops() cluster.sweep"}},
		{"GET", "/cluster/status/", "", 200, nil},
		{"PATCH", "/api/sessions/by-id/" + id + "/", `{"plan":"pro","a":"secret"}`, 200, []string{"ops() session.update " + id + ` {"changed":["a","plan"],"user_id":"alice"}`}},
		{"PATCH", "/api/sessions/?user_id=alice", `{"user_id":"mallory"}`, 200, []string{`ops() user.update alice {"changed":["user_id"]}`}},
		{"DELETE", "/api/sessions/by-id/" + phone + "/", "", 204, []string{"ops() session.end " + phone + ` {"tenant_id":"shop","user_id":"alice"}`}},
		{"DELETE", "/api/sessions/by-id/" + phone + "/", "", 404, []string{"ops() session.end " + phone, "ops() session.end " + phone + "  not_found"}},
		{"DELETE", "/api/sessions/by-id/" + alice + "/", "", 204, []string{"ops() session.end " + id + ` {"user_id":"alice"}`}},
		{"POST", "/api/sessions/invalidate-all/", `{"user_id":"alice"}`, 200, []string{"ops() user.logout alice"}},
		{"POST", "/api/sessions/create/", `{"user_id":"bob"}`, 201, []string{"ops() session.create bob"}},
		{"POST", "/api/sessions/create/", `{"user_id":`, 400, []string{"ops() session.create", "ops() session.create   invalid_request"}},
	} {
		n.Do(c.method, c.path, c.body, Bearer(n.Operator)).Want(c.status)
		if diff := cmp.Diff(c.want, n.Entries()); diff != "" {
			t.Errorf("%s %s: %s", c.method, c.path, diff)
		}
	}
}

func TestAudit_NamesThePerson(t *testing.T) {
	n := NewNode(t, nil)
	admin, id := n.Login(`{"user_id":"admin"}`)
	n.Do("POST", "/cluster/nodes/n4/drain/", "", Bearer(n.Operator), Beside(admin)).Want(200)
	n.Do("DELETE", "/api/sessions/current/", "", Bearer(n.Operator), Beside(admin)).Want(204)
	Same(t, []string{"ops(admin) node.drain n4", "ops(admin) session.end " + id + ` {"user_id":"admin"}`}, n.Entries())
}

func TestAudit_TargetFindsChangesToUsersSessions(t *testing.T) {
	n := NewNode(t, nil)
	alice, id := n.Login(`{"user_id":"alice"}`)
	n.Login(`{"user_id":"bob"}`)
	n.Do("POST", "/api/sessions/refresh/", "", Bearer(n.Operator), Beside(alice)).Want(200)
	n.Do("POST", "/api/sessions/step-up/", `{}`, Bearer(n.Operator), Beside(alice)).Want(400) // two entries
	n.Do("DELETE", "/api/sessions/by-id/"+id+"/", "", Bearer(n.Operator)).Want(204)
	for target, want := range map[string]int{"alice": 4, id: 4, "ali": 0, "bob": 0} {
		if all := n.Do("GET", "/api/audit/?target="+target, "", Bearer(n.Operator)).Want(200).Get("entries").([]any); len(all) != want {
			t.Errorf("%s finds %d entries, want %d", target, len(all), want)
		}
	}
}

func TestAudit_HangingLookupDoesNotBlockLogout(t *testing.T) {
	n := NewNode(t, nil)
	_, id := n.Login(`{"user_id":"alice"}`)
	n.Sessions.HangByID = true
	n.Do("DELETE", "/api/sessions/by-id/"+id+"/", "", Bearer(n.Operator)).Want(204)
	Same(t, []string{"ops() session.end " + id}, n.Entries())
}

func TestAudit_ServiceKeysOnlyIfRejected(t *testing.T) {
	n := NewNode(t, nil)
	_, id := n.Login(`{"user_id":"alice"}`)
	n.Do("DELETE", "/api/sessions/by-id/"+id+"/", "", Bearer(n.Service)).Want(204)
	if got := n.Entries(); got != nil {
		t.Errorf("normal work is recorded: %q", got)
	}
	for range 3 {
		n.Do("DELETE", "/cluster/nodes/n4/", "", Bearer(n.Service)).WantCode(403, "forbidden")
	}
	n.Do("POST", "/cluster/sweep/", "", Bearer(n.Service)).WantCode(403, "forbidden")
	Same(t, []string{"web() node.remove n4  forbidden", "web() cluster.sweep   forbidden"}, n.Entries())
	n.Do("DELETE", "/cluster/nodes/n4/", "").WantCode(401, "key_invalid")
	n.Do("DELETE", "/cluster/nodes/n4/", "", Bearer("hfo_"+strings.Repeat("A", 43))).WantCode(401, "key_invalid")
	if got := n.Entries(); got != nil {
		t.Errorf("calls without a valid key are recorded: %q", got)
	}
}

func TestAudit_FailureBlocksChange(t *testing.T) {
	n := NewNode(t, nil)
	for _, c := range []struct {
		fault  *session.Error
		status int
		code   string
	}{{session.ErrNoLeader, 503, "no_leader"}, {session.ErrOutcomeUnknown, 503, "no_leader"}, {session.ErrOverloaded, 503, "overloaded"}} {
		n.Sessions.FailAudit = c.fault
		n.Do("DELETE", "/cluster/nodes/n4/", "", Bearer(n.Operator)).WantCode(c.status, c.code)
		if n.Cluster.LastChange != (operator.MembershipChange{}) {
			t.Fatalf("after %v: %+v", c.fault, n.Cluster.LastChange)
		}
	}
	n.Sessions.FailAudit = session.ErrUpgradePending
	n.Do("DELETE", "/cluster/nodes/n4/", "", Bearer(n.Operator)).Want(200)
}

func TestAudit_List(t *testing.T) {
	n := NewNode(t, nil)
	admin, id := n.Login(`{"user_id":"admin"}`)
	n.Do("DELETE", "/cluster/nodes/n4/?force", "", Bearer(n.Operator), Beside(admin)).Want(200)
	n.Cluster.Reject = session.ErrQuorumAtRisk
	n.Do("DELETE", "/cluster/nodes/n5/", "", Bearer(n.Operator)).Want(409)

	first := n.Do("GET", "/api/audit/?limit=1", "", Bearer(n.Operator)).Want(200)
	entry := first.Get("entries").([]any)[0].(map[string]any)
	want := map[string]any{
		"action": "node.remove", "target": "n4", "details": map[string]any{"force": true}, "failure": nil, "ip": "127.0.0.1", "node": "n1",
		"actor": map[string]any{"key": "ops", "role": "operator", "tenant_id": nil, "user_id": "admin", "session_id": id},
		"id":    entry["id"], "time": entry["time"], "request_id": entry["request_id"],
	}
	Same(t, want, entry)
	rest := n.Do("GET", "/api/audit/?after="+first.Text("next"), "", Bearer(n.Operator)).Want(200)
	if all := rest.Get("entries").([]any); len(all) != 2 || all[1].(map[string]any)["failure"] != "quorum_at_risk" || rest.Get("next") != nil {
		t.Error(rest.Body)
	}
	for query, found := range map[string]int{"action=node.": 3, "action=node.drain": 0, "key=ops": 3, "user_id=admin": 1, "target=n5": 2} {
		if all := n.Do("GET", "/api/audit/?"+query, "", Bearer(n.Operator)).Want(200).Get("entries").([]any); len(all) != found {
			t.Errorf("%s finds %d entries, want %d", query, len(all), found)
		}
	}
	n.Do("GET", "/api/audit/?after=x", "", Bearer(n.Operator)).WantCode(400, "invalid_request")
	n.Do("GET", "/api/audit/?user_id=", "", Bearer(n.Operator)).WantCode(400, "invalid_request")
	n.Do("GET", "/api/audit/?limit=0", "", Bearer(n.Operator)).WantCode(400, "invalid_request")
}
