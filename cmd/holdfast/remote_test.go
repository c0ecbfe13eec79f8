package main

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/testkit"
)

// verbAgainst runs a holdfast command with the addresses of two nodes. No node listens at the first address. A fake node
// with the given handler listens at the second.
func verbAgainst(t *testing.T, handler http.HandlerFunc, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/livez" || args[0] != "snapshot" { // a transfer probes the node first
			handler(w, r)
		}
	}))
	t.Cleanup(node.Close)
	code, stdout, stderr = holdfast(t, []string{"HOLDFAST_KEY=hfo_secret", "HOLDFAST_ADDR=" + testkit.DeadAddr(t) + "," + node.URL}, args...)
	if strings.Contains(stdout+stderr, "hfo_secret") {
		t.Error("the key is printed")
	}
	return code, stdout, stderr
}

func responding(status int, body string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") != "Bearer hfo_secret" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		w.WriteHeader(status)
		_, _ = io.WriteString(w, body)
	}
}

func TestCommands_PrintNodeResponses(t *testing.T) {
	headless := strings.Replace(statusResponse, `"leader":"n1"`, `"leader":""`, 1)
	const (
		problem  = `{"type":"/errors/forbidden","title":"Forbidden","status":403,"code":"forbidden","detail":"This needs an operator key."}`
		hostile  = `{"code":"forbid\u001b[2Jden","detail":"\u001b[2Jno\u202e"}`
		archives = `{"newest":"2026-03-01T12:00:00Z","archives":[{"node":"n1","name":"holdfast-a.archive","at":"2026-03-01T12:00:00Z","bytes":9,"index":"a.1"}],` +
			`"nodes":[{"node":"n1","dir":"/b"},{"node":"n2","error":"does not respond"}]}`
		secret = `{"id":"wh_7ecb15130c7e1f90","secret":"whsec_new"}`
		rotate = "webhooks rotate-secret wh_7ecb15130c7e1f90"
	)
	for _, c := range []struct {
		args     string
		status   int
		response string
		code     int
		says     []string
	}{
		{"cleanup", 200, `{"expired":3}`, exitDone, []string{"removed 3 expired session(s) and item(s)\n"}},
		{"sessions stats", 200, `{"sessions":5,"users":4,"database_bytes":1048576}`, exitDone, []string{"1.0 MiB"}},
		{"cleanup", 403, problem, exitFailed, []string{"responds: This needs an operator key (403 forbidden)\n"}},
		{"cleanup", 500, "<html>", exitFailed, []string{"Internal Server Error (500)"}},
		{"cleanup", 200, "<html>", exitFailed, []string{"not JSON"}},
		{"events tail", 403, hostile, exitFailed, []string{"forbid"}},
		{"events tail", 403, problem, exitFailed, []string{"forbidden"}},
		{"events tail --type nothing --since x --session-id 1", 200, "", exitUsage, []string{"type", "since", "session-id"}},
		{"cluster watch", 403, problem, exitFailed, []string{"403 forbidden"}},
		{"cluster status --wide", 200, statusResponse, exitDone, []string{"leader", "12ms", "99:ab", "no: does not respond", "term 7, leader n1", "\nNOT healthy: \"n2\\x1b[2J is down\"; run holdfast doctor\n"}},
		{"cluster status -o json", 200, statusResponse, exitDone, []string{`"failure_tolerance": 1`}},
		{"cluster status --fail", 200, statusResponse, exitDone, []string{"00000000000000aa"}},
		{"cluster status", 200, headless, exitDone, []string{"00000000000000aa"}},
		{"cluster status --fail", 200, headless, exitFailed, []string{"00000000000000aa"}},
		{"cluster status --fail --wide", 200, headless, exitFailed, []string{"00000000000000aa"}},
		{"cluster status --fail -o json", 200, headless, exitFailed, []string{"00000000000000aa"}},
		{"snapshot list", 200, archives, exitDone, []string{"2026-03-01T12:00:00Z", "holdfast-a.archive", "n2: does not respond"}},
		{"snapshot list -o json", 200, archives, exitDone, []string{`"newest"`}},
		{rotate, 200, secret, exitDone, []string{"whsec_new\n", "the last 3 keep their 24 hours, and any others stop working now."}},
	} {
		code, out, errs := verbAgainst(t, responding(c.status, c.response), strings.Fields(c.args)...)
		for _, want := range c.says {
			if !strings.Contains(out+errs, want) {
				t.Errorf("%s: %q is missing in\n%s%s", c.args, want, out, errs)
			}
		}
		if code != c.code || c.status != 200 && out != "" || strings.ContainsAny(out+errs, "\x1b\u202e") {
			t.Errorf("%s: exit code %d, or the output is one of an error, or moves the cursor:\n%s%s", c.args, code, out, errs)
		}
	}
}

func TestCommands_SkipUnavailableNode(t *testing.T) {
	serve := func(handler http.HandlerFunc) string {
		node := httptest.NewServer(handler)
		t.Cleanup(node.Close)
		return node.URL
	}
	draining := serve(responding(503, `{"code":"draining","detail":"This node is going away."}`))
	unfinished := serve(responding(503, `{"code":"outcome_unknown"}`))
	dying := serve(func(http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	well := serve(responding(200, `{"expired":1,"tenants":["shop"]}`))
	const logout = "sessions revoke-user ada --tenant-id shop"
	for _, c := range []struct {
		args, first string
		tooLow      bool // whether the count may lack the first node's work
	}{
		{"cleanup", draining, false},
		{"cleanup", unfinished, true},
		{logout, testkit.DeadAddr(t), false},
		{logout, dying, true},
		{"sessions revoke-user ada", dying, false}, // one command, whose count a retry gets again
	} {
		code, _, errs := holdfast(t, []string{"HOLDFAST_KEY=hfo_secret", "HOLDFAST_ADDR=" + c.first + "," + well}, strings.Fields(c.args)...)
		if code != exitDone || strings.Contains(errs, "may be too low") != c.tooLow || c.tooLow && strings.Contains(errs, "found no") {
			t.Errorf("%+v: exit code %d: %s", c, code, errs)
		}
	}
}

func TestAPIKey_IsNotSentToRedirect(t *testing.T) {
	code, _, errs := verbAgainst(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/elsewhere" {
			t.Error("the redirect was followed")
		}
		http.Redirect(w, r, "/elsewhere", http.StatusTemporaryRedirect)
	}, "cleanup")
	if code != exitFailed || !strings.Contains(errs, "307") {
		t.Error(code, errs)
	}
}

func TestAPIKey_RejectsExtraTextLocally(t *testing.T) {
	for _, key := range []string{"Bearer hfo_secret", "hfo_secret\nhfo_other", `{"keys": []}`} {
		code, _, errs := verbAgainst(t, func(http.ResponseWriter, *http.Request) { t.Error("a node was asked") }, "cleanup", "--key", key)
		if code != exitUsage || !strings.Contains(errs, "use only the text that begins with hfk_ or hfo_") {
			t.Errorf("%q: %d %s", key, code, errs)
		}
	}
}
