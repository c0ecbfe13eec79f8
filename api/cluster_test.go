package api

import (
	"context"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/api/figures"
	"github.com/holdfastdb/holdfast/api/timeline"
	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/session"
)

func TestOperatorsChangeTheMembership(t *testing.T) {
	n := newNode(t, nil)
	operator := bearer(n.operator)
	for _, c := range []struct {
		method, path string
		body         string
		want         MembershipChange
	}{
		{"POST", "/cluster/nodes/n4/promote", "", MembershipChange{Action: ActionPromote, Node: "n4"}},
		{"POST", "/cluster/nodes/n4/demote/?dry_run=true", "", MembershipChange{Action: ActionDemote, Node: "n4", DryRun: true}},
		{"POST", "/cluster/nodes/n4/demote/?dry-run=true", "", MembershipChange{Action: ActionDemote, Node: "n4", DryRun: true}},
		{"POST", "/cluster/nodes/n4/drain/?force", "", MembershipChange{Action: ActionDrain, Node: "n4", Force: true}},
		{"DELETE", "/cluster/nodes/n4?force=true", "", MembershipChange{Action: ActionRemove, Node: "n4", Force: true}},
		{"POST", "/cluster/transfer-leadership", "", MembershipChange{Action: ActionTransfer}},
		{"POST", "/cluster/transfer-leadership/", `{"to":"n2"}`, MembershipChange{Action: ActionTransfer, Node: "n2"}},
	} {
		a := n.do(c.method, c.path, c.body, operator).want(200)
		if n.cluster.change != c.want {
			t.Errorf("%s %s asked for %+v, want %+v", c.method, c.path, n.cluster.change, c.want)
		}
		if a.text("action") != string(c.want.Action) {
			t.Errorf("%s %s answers %s", c.method, c.path, a.text("action"))
		}
	}
	n.do("POST", "/cluster/nodes/n4/promote?force=perhaps", "", operator).wantCode(400, "invalid_request")
	n.do("POST", "/cluster/transfer-leadership", `{"from":"n2"}`, operator).wantCode(400, "invalid_request")
	n.do("POST", "/cluster/transfer-leadership", `{"to":7}`, operator).wantCode(400, "invalid_request")
	for code, refusal := range map[string]*session.Error{
		"quorum_at_risk": session.ErrQuorumAtRisk, "change_refused": session.ErrChangeRefused,
	} {
		n.cluster.refuse = refusal
		n.do("DELETE", "/cluster/nodes/n4", "", operator).wantCode(409, code)
	}
	n.cluster.refuse = session.ErrNotFound
	n.do("DELETE", "/cluster/nodes/n9", "", operator).wantCode(404, "not_found")
}

func TestOperatorsTakeTheStepsOfAKeyRotation(t *testing.T) {
	n := newNode(t, nil)
	key := strings.Repeat("5e", 32)
	for _, step := range []string{"install", "use", "remove"} {
		path := "/cluster/key/" + step
		n.do("POST", path+"/", "", bearer(n.operator)).want(200).wantMember("step", step)
		n.do("POST", path, "{}", bearer(n.operator)).want(200).wantMember("key", "7f52ebefae1bd2b8")
		n.do("POST", path, `{"kee":1}`, bearer(n.operator)).wantCode(400, "invalid_request")
		n.do("GET", path, "", bearer(n.operator)).wantCode(405, "method_not_allowed")
	}
	n.do("POST", "/cluster/key/install", `{"key":"`+key+`"}`, bearer(n.operator)).want(200)
	if n.cluster.key != key {
		t.Errorf("the key came as %q", n.cluster.key)
	}
	for _, body := range []string{`{"key":1}`, `{"key":"` + key + `","x":1}`, `{"key":"` + key} {
		if a := n.do("POST", "/cluster/key/install", body, bearer(n.operator)); a.status != 400 || strings.Contains(a.body, key) {
			t.Errorf("%s: %d %s", body, a.status, a.body)
		}
	}
	n.do("POST", "/cluster/key/use", `{"key":"`+key+`"}`, bearer(n.operator)).wantCode(400, "invalid_request")
	n.do("POST", "/cluster/key/burn", "", bearer(n.operator)).wantCode(404, "not_found")
	if strings.Contains(n.log.String(), key) {
		t.Error("the key is in the log")
	}
	n.cluster.refuse = session.ErrChangeRefused.With("n3 does not respond")
	a := n.do("POST", "/cluster/key/use", "", bearer(n.operator)).wantCode(409, "change_refused")
	if !strings.Contains(a.body, "n3 does not respond") {
		t.Error(a.body)
	}
}

func TestOperatorsSeeWhatIsWrongWithTheCluster(t *testing.T) {
	var fail error
	n := newNode(t, func(c *Config) {
		c.Findings = func(context.Context) (Findings, error) {
			return Findings{Level: clusterstatus.Warn, Summary: "n2 is down.", Findings: []clusterstatus.Finding{
				{Level: clusterstatus.Warn, Subject: "member", Text: "n2 is down", Remedy: "start it", Steps: []string{"systemctl start holdfast"}},
				{Level: clusterstatus.OK, Subject: "disk", Text: "all have space"},
			}}, fail
		}
	})
	got := n.do("GET", "/cluster/findings/", "", bearer(n.operator)).want(200).wantMember("summary", "n2 is down.").wantMember("level", "warn")
	if all := got.get("findings").([]any); len(all) != 2 || all[0].(map[string]any)["remedy"] != "start it" {
		t.Error(got.body)
	}
	fail = session.ErrDraining
	n.do("GET", "/cluster/findings/", "", bearer(n.operator)).wantCode(503, "draining")
	newNode(t, nil).operatorGets(t, "/cluster/findings/", 404)
}

// operatorGets checks the status of a GET with the operator key.
func (n *node) operatorGets(t *testing.T, path string, status int) answer {
	t.Helper()
	return n.do("GET", path, "", bearer(n.operator)).want(status)
}

func TestTheTimelineIsListedForOperators(t *testing.T) {
	// Later releases must read this document.
	const stored = `{"since":1772366400000,"state":{"cluster":"c1","term":3,"members":{"n1":{"voter":true}}},"events":[` +
		`{"at":1772366400000,"kind":"start","node":"n1","cause":"formed"},` +
		`{"at":1772370000000,"kind":"election","node":"n2","from":"n1","pause_ms":612},` +
		`{"at":1772373600000,"kind":"archive","node":"n2","until":1772380800000,"count":3,"bytes":1048576,"by":"ada"}]}`
	store := newMemory(t)
	if _, err := store.PutDocument(t.Context(), session.PutDocument{Name: "timeline", Value: []byte(stored)}); err != nil {
		t.Fatal(err)
	}
	n := newNode(t, func(c *Config) {
		c.Timeline = timeline.New(store, func() (time.Time, bool) { return time.Time{}, false }, slog.New(slog.DiscardHandler))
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
		{"/cluster/timeline/?since=2026-03-01T12:30:00Z", n.operator, 200, `{"events":[` + archive + "," + election + "]" + rest},
		{"/cluster/timeline?since=2026-03-01T13:30:00%2B01:00&limit=1", n.operator, 200, `{"events":[` + archive + "]" + rest},
		{"/cluster/timeline/?since=yesterday", n.operator, 400, ""},
		{"/cluster/timeline/?limit=0", n.operator, 400, ""},
		{"/cluster/timeline/", n.service, 403, ""},
	} {
		a := n.do("GET", c.path, "", bearer(c.key)).want(c.status)
		if c.body != "" && strings.TrimSpace(a.body) != c.body {
			t.Errorf("%s:\n got %s\nwant %s", c.path, a.body, c.body)
		}
	}
	newNode(t, nil).do("GET", "/cluster/timeline/", "").want(401)
}

func TestTheFiguresCountRequestsOfApplications(t *testing.T) {
	history, requests := new(figures.History), new(figures.Requests)
	n := newNode(t, func(c *Config) { c.Figures, c.Requests = history, requests })
	at := time.UnixMilli(1_772_366_400_000)
	add := func() {
		counters := requests.Counters()
		history.Add(at, clusterstatus.Status{Leader: "n1", Members: []clusterstatus.Member{{ID: "n1", State: "leader", Counters: &counters}}})
		at = at.Add(figures.Step)
	}
	add()
	n.login(`{"user_id":"alice"}`)
	n.do("GET", "/api/sessions/?user_id=alice", "", bearer(n.service)).want(200)
	n.do("GET", "/cluster/status/", "", bearer(n.operator)).want(200)
	n.do("GET", "/readyz", "").want(200)
	n.sessions.mu.Lock()
	n.sessions.fail = session.ErrNoLeader
	n.sessions.mu.Unlock()
	n.do("POST", "/api/sessions/create/", `{"user_id":"bob"}`, bearer(n.service)).want(503)
	add()
	a := n.do("GET", "/cluster/figures/?since=1772366400000", "", bearer(n.operator)).want(200)
	if !strings.Contains(a.body, `"points":[{"at":1772366402000,"requests":1.5,"writes":1,"errors":0.5,`) {
		t.Error(a.body)
	}
	n.do("GET", "/cluster/figures/?since=now", "", bearer(n.operator)).want(400)
	n.do("GET", "/cluster/figures/", "", bearer(n.service)).want(403)
	newNode(t, nil).do("GET", "/cluster/figures/", "").want(401)
}
