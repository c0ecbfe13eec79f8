package checks

import (
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
	"github.com/holdfastdb/holdfast/server/health"
)

func TestCheck_ExaminesHTTPSCertificates(t *testing.T) {
	node := httptest.NewTLSServer(testkit.Pages{Leads: true})
	t.Cleanup(node.Close)
	got := probe(t.Context(), []string{node.URL})[0]
	// The request must fail because the client does not trust the test server's certificate.
	if got.alive || !strings.Contains(got.problem, "certificate") {
		t.Fatalf("%+v", got)
	}
	f := new(limits).figures()
	for _, n := range []probed{{addr: "a", tlsUntil: 1000}, {addr: "b", tlsUntil: 900}, {addr: "c", tlsUntil: 950}} {
		f.addMetrics(n, time.Unix(800, 0))
	}
	if first := f[certificate]; first.value != 100 || !strings.Contains(first.who, "of b") {
		t.Errorf("%+v", first)
	}
}

func TestCheck_CriticalIfRestartLosesSessions(t *testing.T) {
	lost := testkit.MemberIn("n1", "leader")
	lost.Healthy, lost.StorageLost = false, "raft.db is gone"
	for _, c := range []struct {
		name   string
		status clusterstatus.Status
		want   []string
	}{
		{"a majority has its data on disk", testkit.ClusterOf("n1", lost, testkit.MemberIn("n2", "follower"), testkit.MemberIn("n3", "follower")), nil},
		{"a single node", testkit.ClusterOf("n1", lost), []string{"A RESTART OF THE NODES WILL LOSE ALL SESSIONS"}},
	} {
		found, _ := new(limits).judge(nil, &c.status, time.Now())
		var got []string
		for _, f := range found {
			if f.Subject == "storage" && f.Level == health.Bad {
				got = append(got, f.Text)
			}
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: %q, want %q", c.name, got, c.want)
		}
	}
}
