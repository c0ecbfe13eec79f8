package operator_test

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/api"
	. "github.com/holdfastdb/holdfast/api/internal/apitest"
	"github.com/holdfastdb/holdfast/api/operator"
	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/service/figures"
	"github.com/holdfastdb/holdfast/service/timeline"
	"github.com/holdfastdb/holdfast/session"
)

func TestFinishUpgrade_NeedsEveryMember(t *testing.T) {
	n := NewNode(t, nil) // whose cluster is at level 2
	upgraded := clusterstatus.Member{ID: "n2", Configured: true, FeatureLevel: 3}
	older := clusterstatus.Member{ID: "n3", Configured: true, FeatureLevel: 2}
	down := clusterstatus.Member{ID: "n4", Configured: true, State: clusterstatus.StateDown}
	for _, c := range []struct {
		members []clusterstatus.Member
		status  int
		says    string
	}{
		{[]clusterstatus.Member{upgraded, older}, 409, "n3 runs an older release"},
		{[]clusterstatus.Member{upgraded, down}, 409, "n4 is down"},
		{[]clusterstatus.Member{upgraded, {ID: "not admitted", FeatureLevel: 1}}, 200, `"feature_level":3`},
		{[]clusterstatus.Member{older, down}, 200, `"feature_level":2`},
	} {
		n.Cluster.Others = c.members
		if got := n.Do("POST", "/cluster/finish-upgrade/", "", Bearer(n.Operator)).Want(c.status); !strings.Contains(string(got.Body), c.says) {
			t.Errorf("%s, want %s", got.Body, c.says)
		}
	}
}

func TestMembership_Changes(t *testing.T) {
	n := NewNode(t, nil)
	asOperator := Bearer(n.Operator)
	for _, c := range []struct {
		method, path string
		body         string
		want         operator.MembershipChange
	}{
		{"POST", "/cluster/nodes/n4/promote", "", operator.MembershipChange{Action: operator.ActionPromote, Node: "n4"}},
		{"POST", "/cluster/nodes/n4/demote/?dry_run=true", "", operator.MembershipChange{Action: operator.ActionDemote, Node: "n4", DryRun: true}},
		{"POST", "/cluster/nodes/n4/demote/?dry-run=true", "", operator.MembershipChange{Action: operator.ActionDemote, Node: "n4", DryRun: true}},
		{"POST", "/cluster/nodes/n4/drain/?force", "", operator.MembershipChange{Action: operator.ActionDrain, Node: "n4", Force: true}},
		{"DELETE", "/cluster/nodes/n4?force=true", "", operator.MembershipChange{Action: operator.ActionRemove, Node: "n4", Force: true}},
		{"POST", "/cluster/transfer-leadership", "", operator.MembershipChange{Action: operator.ActionTransfer}},
		{"POST", "/cluster/transfer-leadership/", `{"to":"n2"}`, operator.MembershipChange{Action: operator.ActionTransfer, Node: "n2"}},
	} {
		a := n.Do(c.method, c.path, c.body, asOperator).Want(200)
		if n.Cluster.LastChange != c.want {
			t.Errorf("%s %s asked for %+v, want %+v", c.method, c.path, n.Cluster.LastChange, c.want)
		}
		if a.Text("action") != string(c.want.Action) {
			t.Errorf("%s %s answers %s", c.method, c.path, a.Text("action"))
		}
	}
	n.Do("POST", "/cluster/nodes/n4/promote?force=perhaps", "", asOperator).WantCode(400, "invalid_request")
	n.Do("POST", "/cluster/transfer-leadership", `{"from":"n2"}`, asOperator).WantCode(400, "invalid_request")
	n.Do("POST", "/cluster/transfer-leadership", `{"to":7}`, asOperator).WantCode(400, "invalid_request")
	for code, rejection := range map[string]*session.Error{
		"quorum_at_risk": session.ErrQuorumAtRisk, "change_refused": session.ErrChangeRefused,
	} {
		n.Cluster.Reject = rejection
		n.Do("DELETE", "/cluster/nodes/n4", "", asOperator).WantCode(409, code)
	}
	n.Cluster.Reject = session.ErrNotFound
	n.Do("DELETE", "/cluster/nodes/n9", "", asOperator).WantCode(404, "not_found")
}

func TestRotateKey_Steps(t *testing.T) {
	n := NewNode(t, nil)
	key := strings.Repeat("5e", 32)
	for _, step := range []string{"install", "use", "remove"} {
		path := "/cluster/key/" + step
		n.Do("POST", path+"/", "", Bearer(n.Operator)).Want(200).WantMember("step", step)
		n.Do("POST", path, "{}", Bearer(n.Operator)).Want(200).WantMember("key", "7f52ebefae1bd2b8")
		n.Do("POST", path, `{"kee":1}`, Bearer(n.Operator)).WantCode(400, "invalid_request")
		n.Do("GET", path, "", Bearer(n.Operator)).WantCode(405, "method_not_allowed")
	}
	n.Do("POST", "/cluster/key/install", `{"key":"`+key+`"}`, Bearer(n.Operator)).Want(200)
	if n.Cluster.Key != key {
		t.Errorf("the key came as %q", n.Cluster.Key)
	}
	for _, body := range []string{`{"key":1}`, `{"key":"` + key + `","x":1}`, `{"key":"` + key} {
		if a := n.Do("POST", "/cluster/key/install", body, Bearer(n.Operator)); a.Status != 400 || strings.Contains(a.Body, key) {
			t.Errorf("%s: %d %s", body, a.Status, a.Body)
		}
	}
	n.Do("POST", "/cluster/key/use", `{"key":"`+key+`"}`, Bearer(n.Operator)).WantCode(400, "invalid_request")
	n.Do("POST", "/cluster/key/burn", "", Bearer(n.Operator)).WantCode(404, "not_found")
	if strings.Contains(n.Log.String(), key) {
		t.Error("the key is in the log")
	}
	n.Cluster.Reject = session.ErrChangeRefused.With("n3 does not respond")
	a := n.Do("POST", "/cluster/key/use", "", Bearer(n.Operator)).WantCode(409, "change_refused")
	if !strings.Contains(a.Body, "n3 does not respond") {
		t.Error(a.Body)
	}
}

func TestFindings_ForOperators(t *testing.T) {
	var fail error
	n := NewNode(t, func(c *api.Config) {
		c.Findings = func(context.Context) (operator.Findings, error) {
			return operator.Findings{Level: clusterstatus.Warn, Summary: "n2 is down.", Findings: []clusterstatus.Finding{
				{Level: clusterstatus.Warn, Subject: "member", Text: "n2 is down", Remedy: "start it", Steps: []string{"systemctl start holdfast"}},
				{Level: clusterstatus.OK, Subject: "disk", Text: "all have space"},
			}}, fail
		}
	})
	got := n.Do("GET", "/cluster/findings/", "", Bearer(n.Operator)).Want(200).WantMember("summary", "n2 is down.").WantMember("level", "warn")
	if all := got.Get("findings").([]any); len(all) != 2 || all[0].(map[string]any)["remedy"] != "start it" {
		t.Error(got.Body)
	}
	fail = session.ErrDraining
	n.Do("GET", "/cluster/findings/", "", Bearer(n.Operator)).WantCode(503, "draining")
	operatorGets(NewNode(t, nil), t, "/cluster/findings/", 404)
}

// operatorGets checks the status of a GET with the operator key.
func operatorGets(n *Node, t *testing.T, path string, status int) Response {
	t.Helper()
	return n.Do("GET", path, "", Bearer(n.Operator)).Want(status)
}

func TestTimeline_ForOperators(t *testing.T) {
	// Later releases must read this document.
	const stored = `{"since":1772366400000,"state":{"cluster":"c1","term":3,"members":{"n1":{"voter":true}}},"events":[` +
		`{"at":1772366400000,"kind":"start","node":"n1","cause":"formed"},` +
		`{"at":1772370000000,"kind":"election","node":"n2","from":"n1","pause_ms":612},` +
		`{"at":1772373600000,"kind":"archive","node":"n2","until":1772380800000,"count":3,"bytes":1048576,"by":"ada"}]}`
	store := NewMemory(t)
	if _, err := store.PutDocument(t.Context(), session.PutDocument{Name: "timeline", Value: []byte(stored)}); err != nil {
		t.Fatal(err)
	}
	n := NewNode(t, func(c *api.Config) {
		c.Timeline = timeline.New(store, func(context.Context) *timeline.Outage { return nil }, slog.New(slog.DiscardHandler))
	})
	const election = `{"at":"2026-03-01T13:00:00.000Z","kind":"election","level":"warn","node":"n2",` +
		`"text":"n2 took over from n1, which stopped responding. Writes paused for 0.6 s.","pause_ms":612,"count":1}`
	const archive = `{"at":"2026-03-01T16:00:00.000Z","kind":"archive","level":"info","node":"n2",` +
		`"text":"n2 saved 3 backups; the latest is 1.0 MiB.","count":3,"since":"2026-03-01T14:00:00.000Z","by":"ada"}`
	const rest = `,"complete_since":"2026-03-01T12:00:00.000Z","elections":1,"longest_pause_ms":612}`
	for _, c := range []struct {
		path, key string
		status    int
		body      string
	}{
		{"/cluster/timeline/?since=2026-03-01T12:30:00Z", n.Operator, 200, `{"events":[` + archive + "," + election + "]" + rest},
		{"/cluster/timeline?since=2026-03-01T13:30:00%2B01:00&limit=1", n.Operator, 200, `{"events":[` + archive + "]" + rest},
		{"/cluster/timeline/?since=yesterday", n.Operator, 400, ""},
		{"/cluster/timeline/?limit=0", n.Operator, 400, ""},
		{"/cluster/timeline/", n.Service, 403, ""},
	} {
		a := n.Do("GET", c.path, "", Bearer(c.key)).Want(c.status)
		if c.body != "" && strings.TrimSpace(a.Body) != c.body {
			t.Errorf("%s:\n got %s\nwant %s", c.path, a.Body, c.body)
		}
	}
	NewNode(t, nil).Do("GET", "/cluster/timeline/", "").Want(401)
}

func TestFigures_CountOnlyApplications(t *testing.T) {
	history, requests := new(figures.History), new(figures.Requests)
	n := NewNode(t, func(c *api.Config) { c.Figures, c.Requests = history, requests })
	at := time.UnixMilli(1_772_366_400_000)
	add := func() {
		counters := requests.Counters()
		history.Add(at, clusterstatus.Status{Leader: "n1", Members: []clusterstatus.Member{{ID: "n1", State: "leader", Counters: &counters}}})
		at = at.Add(figures.Step)
	}
	add()
	n.Login(`{"user_id":"alice"}`)
	n.Do("GET", "/api/sessions/?user_id=alice", "", Bearer(n.Service)).Want(200)
	n.Do("GET", "/cluster/status/", "", Bearer(n.Operator)).Want(200)
	n.Do("GET", "/readyz", "").Want(200)
	n.Do("POST", "/api/sessions/create/", `{"user_id":`, Bearer(n.Service)).Want(400)
	n.Sessions.Mu.Lock()
	n.Sessions.Fail = session.ErrNoLeader
	n.Sessions.Mu.Unlock()
	n.Do("POST", "/api/sessions/create/", `{"user_id":"bob"}`, Bearer(n.Service)).Want(503)
	add()
	a := n.Do("GET", "/cluster/figures/?since=1772366400000", "", Bearer(n.Operator)).Want(200)
	if !strings.Contains(a.Body, `"points":[{"at":1772366402000,"requests":2,"writes":0.5,"errors":0.5,`) {
		t.Error(a.Body)
	}
	n.Do("GET", "/cluster/figures/?since=now", "", Bearer(n.Operator)).Want(400)
	n.Do("GET", "/cluster/figures/", "", Bearer(n.Service)).Want(403)
	NewNode(t, nil).Do("GET", "/cluster/figures/", "").Want(401)
}
