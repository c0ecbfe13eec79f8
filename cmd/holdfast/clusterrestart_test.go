package main

import (
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/holdfastdb/holdfast/cluster/clusterstatus"
	"github.com/holdfastdb/holdfast/internal/output"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
)

// restartable simulates a cluster of three nodes for `holdfast cluster restart`. The tests pass a --command that only
// writes the node's id to a file. Each line of this file counts as one restart.
type restartable struct {
	t      *testing.T
	file   string
	change func(*clusterstatus.Status) // may be nil
}

func newRestartable(t *testing.T) *restartable {
	return &restartable{t: t, file: filepath.Join(t.TempDir(), "restarts")}
}

func (c *restartable) command() string { return "echo {node} >> " + output.ShellQuote(c.file) }

func (c *restartable) restarts() []string {
	raw, err := os.ReadFile(c.file)
	if err != nil && !os.IsNotExist(err) {
		c.t.Error(err)
	}
	return strings.Fields(string(raw))
}

func (c *restartable) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	status := testkit.ClusterOf("n1", testkit.MemberIn("n1", "leader"), testkit.MemberIn("n2", "follower"), testkit.MemberIn("n3", "follower"))
	for i := range status.Members {
		m := &status.Members[i]
		m.ClusterAddr = "192.0.2." + m.ID[1:] + ":7000"
		m.Started = "2026-03-01T12:00:00.000Z"
		for range slices.DeleteFunc(c.restarts(), func(id string) bool { return id != m.ID }) {
			m.Started += "+"
		}
	}
	if c.change != nil {
		c.change(&status)
	}
	if err := json.NewEncoder(w).Encode(status); err != nil {
		c.t.Error(err)
	}
}

func (c *restartable) restart(args ...string) (code int, out, errs string) {
	return verbAgainst(c.t, c.ServeHTTP, append([]string{"cluster", "restart", "--pause", "0s"}, args...)...)
}

func TestClusterRestart_RestartsInTurnLeaderLast(t *testing.T) {
	c := newRestartable(t)
	command := c.command() + "; echo on {host}; echo oops >&2"
	code, out, errs := c.restart("--yes", "--command", command)
	if diff := cmp.Diff([]string{"n2", "n3", "n1"}, c.restarts()); code != exitDone || diff != "" {
		t.Fatalf("exit code %d: %s\n%s%s", code, diff, out, errs)
	}
	if want := "on 192.0.2.2\noops\non 192.0.2.3\noops\non 192.0.2.1\noops\n"; errs != want {
		t.Errorf("the commands said %q, want %q", errs, want)
	}
	for _, want := range []string{"n2  echo n2 >> " + output.ShellQuote(c.file), "restarting n1\nn1 is ready again after ", "done: healthy"} {
		if !strings.Contains(out, want) {
			t.Errorf("%q is missing in:\n%s", want, out)
		}
	}
}

func TestClusterRestart_SaysUntilWhenYouCanRollBack(t *testing.T) {
	for until, says := range map[string]bool{"2026-03-02T12:00:00.000Z": true, "": false} {
		c := newRestartable(t)
		c.change = func(s *clusterstatus.Status) { s.RollbackUntil = until }
		_, out, _ := c.restart("--yes", "--command", c.command())
		if _, end, _ := strings.Cut(out, "done: healthy"); strings.Contains(end, "roll back the upgrade until 2026-03-02 12:00 UTC") != says {
			t.Errorf("with the time %q:\n%s", until, out)
		}
	}
}

func TestClusterRestart_StopsAtFailureAndResumes(t *testing.T) {
	c := newRestartable(t)
	command := c.command()
	code, _, errs := c.restart("--yes", "--command", "test {node} != n3 && "+command)
	if code != exitFailed || !strings.Contains(errs, "stopped at n3: its command failed: exit status 1; ") || !strings.HasSuffix(errs, "run the same command for the remaining nodes: n3 n1\n") {
		t.Errorf("exit code %d: %s", code, errs)
	}
	code, out, errs := c.restart("--yes", "--command", command, "-o", "json", "n3", "n1")
	if diff := cmp.Diff([]string{"n2", "n3", "n1"}, c.restarts()); code != exitDone || diff != "" {
		t.Errorf("exit code %d: %s\n%s", code, diff, errs)
	}
	var done struct{ Restarted, Left []string }
	if err := json.Unmarshal([]byte(out), &done); err != nil || !slices.Equal(done.Restarted, []string{"n3", "n1"}) || done.Left == nil || len(done.Left) > 0 {
		t.Errorf("%v: %s", err, out)
	}
}

func TestClusterRestart_WaitsForHealthyNode(t *testing.T) {
	change := func(id string, f func(*clusterstatus.Member)) func(*clusterstatus.Status) {
		return func(s *clusterstatus.Status) {
			if i := slices.IndexFunc(s.Members, func(m clusterstatus.Member) bool { return m.ID == id }); strings.HasSuffix(s.Members[i].Started, "+") {
				f(&s.Members[i])
			}
		}
	}
	for _, test := range []struct {
		name, command, want string
		change              func(*clusterstatus.Status)
	}{
		{"not restarted", "true {node}", "stopped at n2: not healthy within 1s: it has not been restarted; ", nil},
		{"does not respond", "", "it does not respond", change("n2", func(m *clusterstatus.Member) { m.State, m.Healthy, m.Started = clusterstatus.StateDown, false, "" })},
		{"lags", "", "not healthy within 1s: 7 entries behind; ", change("n2", func(m *clusterstatus.Member) { m.Healthy, m.Detail = false, "7 entries behind" })},
		{"no vote", "", "it is not a voter yet", change("n2", func(m *clusterstatus.Member) { m.Voter = false })},
		{"no leader", "", "there is no leader", func(s *clusterstatus.Status) { change("n2", func(*clusterstatus.Member) { s.Leader = "" })(s) }},
		{"a command that hangs", ": {node}; exec sleep 30", "its command did not end in time", nil},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			c := newRestartable(t)
			c.change = test.change
			if test.command == "" {
				test.command = c.command()
			}
			code, _, errs := c.restart("--yes", "--wait", "1s", "--command", test.command)
			if code != exitFailed || !strings.Contains(errs, test.want) || !strings.HasSuffix(errs, "the remaining nodes: n2 n3 n1\n") || len(c.restarts()) > 1 {
				t.Errorf("exit code %d, restarts of %v: %s", code, c.restarts(), errs)
			}
		})
	}
}

func TestClusterRestart_SlowNode(t *testing.T) {
	reader := func(s *clusterstatus.Status) {
		s.Members[2].Voter = false
		s.Members = append(s.Members, testkit.MemberIn("n4", "follower"))
		s.FailureTolerance = 1
	}
	for _, test := range []struct {
		name     string
		slowFrom int // n3 is slow after this many restarts
		change   func(*clusterstatus.Status)
		want     []string
	}{
		{"without a vote", 0, reader, []string{"n2", "n3", "n1"}},
		{"a voter, from the start", 0, nil, nil},
		{"a voter, later", 1, nil, []string{"n2", "n3", "n1"}},
		{"a voter that lags", 1, func(s *clusterstatus.Status) { s.Members[2].Lag = 5000 }, []string{"n2", "n3"}},
		{"a voter that is stale", 1, func(s *clusterstatus.Status) { s.Members[2].LastContactMS = 9000 }, []string{"n2", "n3"}},
		{"one of two voters", 1, func(s *clusterstatus.Status) {
			s.Members[1].Voter = len(s.Members[2].Started) == len(s.Members[0].Started)
		}, []string{"n2", "n3"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			c := newRestartable(t)
			c.change = func(s *clusterstatus.Status) {
				if len(c.restarts()) < test.slowFrom {
					return
				}
				s.Members[2].Healthy, s.Members[2].Slow, s.FailureTolerance = false, clusterstatus.SlowDisk, 0
				if test.change != nil {
					test.change(s)
				}
			}
			code, _, errs := c.restart("--yes", "--wait", "1s", "--command", c.command(), "n1", "n2", "n3")
			if !slices.Equal(c.restarts(), test.want) || (code == exitDone) != (len(test.want) == 3) {
				t.Errorf("exit code %d, restarts of %v: %s", code, c.restarts(), errs)
			}
		})
	}
}

func TestClusterRestart_RequiresHealthyCluster(t *testing.T) {
	for _, test := range []struct {
		name, want string
		change     func(*clusterstatus.Status)
	}{
		{"another node is down", "n3 is not healthy: does not respond", func(s *clusterstatus.Status) { s.Members[2] = testkit.MemberIn("n3", clusterstatus.StateDown) }},
		{"no node may be lost", "writes would fail until it is back", func(s *clusterstatus.Status) { s.FailureTolerance = 0 }},
		{"there is no leader", "run holdfast doctor", func(s *clusterstatus.Status) { s.Leader = "" }},
	} {
		t.Run(test.name, func(t *testing.T) {
			c := newRestartable(t)
			c.change = test.change
			command := c.command()
			if code, _, errs := c.restart("--yes", "--command", command, "n2"); code != exitFailed || !strings.Contains(errs, test.want) || len(c.restarts()) > 0 {
				t.Errorf("exit code %d, restarts of %v: %s", code, c.restarts(), errs)
			}
			if code, _, errs := c.restart("--dry-run", "n2"); code != exitFailed || !strings.Contains(errs, "the restart would stop at n2: ") || !strings.Contains(errs, test.want) {
				t.Errorf("a dry run: exit code %d: %s", code, errs)
			}
			if c.restart("--yes", "--force", "--wait", "1s", "--command", command, "n2"); !slices.Equal(c.restarts(), []string{"n2"}) {
				t.Errorf("with --force: restarts of %v", c.restarts())
			}
		})
	}
}

func TestClusterRestart_ConfirmsAndValidatesArguments(t *testing.T) {
	for _, test := range []struct {
		args []string
		code int
		want string
	}{
		{nil, exitFailed, "nothing was changed: there is no terminal to ask for confirmation; add --yes"},
		{[]string{"--dry-run"}, exitDone, "n3  echo n3 >> "},
		{[]string{"--yes", "--command", "systemctl restart holdfast"}, exitFailed, "the command is the same for n2 and n3: use {node} or {host}"},
		{[]string{"--yes", "n9"}, exitFailed, "\"n9\" is not a member of the cluster; the members are n1 n2 n3"},
		{[]string{"--yes", "n2,n3"}, exitFailed, "\"n2,n3\" is not a member"},
		{[]string{"--yes", "--wait", "0"}, exitUsage, "wait 0s: must be at least 1s"},
	} {
		c := newRestartable(t)
		code, out, errs := c.restart(append([]string{"--command", c.command()}, test.args...)...)
		if code != test.code || !strings.Contains(out+errs, test.want) || len(c.restarts()) > 0 {
			t.Errorf("%v: exit code %d, restarts of %v\n%s%s", test.args, code, c.restarts(), out, errs)
		}
	}
}

func TestClusterRestart_WaitsForManualRestart(t *testing.T) {
	c := newRestartable(t)
	looks := 0
	handler := func(w http.ResponseWriter, r *http.Request) {
		if looks++; looks == 4 {
			if err := os.WriteFile(c.file, []byte("n2\n"), 0o600); err != nil {
				t.Error(err)
			}
		}
		c.ServeHTTP(w, r)
	}
	code, out, errs := verbAgainst(t, handler, "cluster", "restart", "n2")
	if code != exitDone || looks < 4 || !strings.Contains(out, "restart n2 at 192.0.2.2:7000 now\nn2 is ready") {
		t.Errorf("exit code %d after %d looks\n%s%s", code, looks, out, errs)
	}
}
