package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

const (
	listed      = 400 // users in these tests' lists: u000 to u399
	listWorkers = 16
)

// eachListed formats a text for each user in a range, and joins the texts.
func eachListed(format string, from, to int) string {
	var all strings.Builder
	for i := from; i < to; i++ {
		fmt.Fprintf(&all, format, fmt.Sprintf("u%03d", i))
	}
	return all.String()
}

// revokeListed runs revoke-user with a list on standard input. The first node rejects everything, and must be asked at most once
// by each worker. The second node knows one session of each user, and passes logouts to "logOut".
func revokeListed(t *testing.T, list string, logOut func(http.ResponseWriter, *http.Request, string), args ...string) (code int, out, errs string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "list")
	must.Do(t, os.WriteFile(path, []byte(list), 0o600))
	defer func(stdin *os.File) { os.Stdin = stdin }(os.Stdin)
	os.Stdin = must.Get(os.Open(path))(t)
	defer os.Stdin.Close()

	var skipped, logouts atomic.Int32
	down := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		skipped.Add(1)
		w.WriteHeader(http.StatusServiceUnavailable)
	}))
	defer down.Close()
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		const session = `{"user_id":"%[1]s","email":"%[1]s@x"}`
		switch r.URL.Path {
		case "/api/sessions/invalidate-all/":
			var body map[string]string
			_ = json.NewDecoder(r.Body).Decode(&body)
			logouts.Add(1)
			logOut(w, r, body["user_id"])
		case "/api/sessions/search/":
			fmt.Fprintf(w, `{"sessions":[%s{}]}`, eachListed(session+",", 0, listed))
		case "/api/users/":
			if n := logouts.Load(); n < listed {
				t.Errorf("a search for similar IDs came after only %d logouts", n)
			}
			fmt.Fprint(w, `{}`)
		default:
			fmt.Fprintf(w, `{"sessions":[`+session+`]}`, r.FormValue("user_id"))
		}
	}))
	defer node.Close()
	environ := []string{"HOLDFAST_KEY=hfo_secret", "HOLDFAST_ADDR=" + down.URL + "," + node.URL}
	code, out, errs = holdfast(t, environ, append([]string{"sessions", "revoke-user"}, args...)...)
	if n := skipped.Load(); n > listWorkers {
		t.Errorf("the node that is down got %d requests", n)
	}
	return code, out, errs
}

func TestRevokeUser_ListRunsInParallelAndPrintsInOrder(t *testing.T) {
	for _, c := range []struct {
		args, line, prints string
		revoked            int
	}{
		{"-", "%s\n", "%s: revoked 1 session(s)\n", 1},
		{"-", "%s\n", "%s: revoked 0 session(s)\n", 0},
		{"--email -", "%s@x\n", "%s: revoked 1 session(s)\n", 1},
	} {
		var mu sync.Mutex
		calls, connections, lastArrived := 0, make(map[string]bool), make(chan struct{})
		code, out, errs := revokeListed(t, strings.Repeat(eachListed(c.line, 0, listed), 2), func(w http.ResponseWriter, r *http.Request, user string) {
			mu.Lock()
			connections[r.RemoteAddr] = true
			if calls++; calls == listed {
				close(lastArrived)
			}
			mu.Unlock()
			if user == "u000" {
				select {
				case <-lastArrived:
				case <-r.Context().Done():
				}
			}
			fmt.Fprintf(w, `{"revoked":%d}`, c.revoked)
		}, strings.Fields(c.args)...)
		if code != exitDone || !strings.HasSuffix(out, eachListed(c.prints, 0, listed)) || calls != listed || len(connections) > listed/4 {
			t.Errorf("%s: exit code %d after %d logouts on %d connections: %s%s", c.args, code, calls, len(connections), out, errs)
		}
	}
}

func TestRevokeUser_StoppedListSaysWhoIsLeft(t *testing.T) {
	const done, tried = 100, 100 + listWorkers
	for _, c := range []struct {
		args, line, remedy string
		ctrlC              bool
	}{
		{"-", "%s\n", "safe to run the command again", false},
		{"-", "%s\n", "safe to run the command again", true},
		{"--email -", "%s@x\n", "--email '" + eachListed("%s@x;", done, listed-1) + "u399@x'", true},
	} {
		var held atomic.Int32
		allHeld := make(chan struct{})
		code, out, errs := revokeListed(t, eachListed(c.line, 0, listed), func(w http.ResponseWriter, r *http.Request, user string) {
			if user < "u100" {
				fmt.Fprint(w, `{"revoked":1}`)
				return
			}
			last := held.Add(1) == listWorkers
			switch {
			case last && c.ctrlC:
				_ = syscall.Kill(os.Getpid(), syscall.SIGINT)
			case last:
				close(allHeld)
			}
			select {
			case <-allHeld:
				w.WriteHeader(http.StatusUnauthorized)
			case <-r.Context().Done():
			}
		}, strings.Fields(c.args)...)
		rows := eachListed("%s: revoked 1 session(s)\n", 0, done) + eachListed("%s: failed\n", done, tried)
		if code != exitFailed || !strings.HasSuffix(out, rows) || !strings.Contains(errs, "284 users: from u116 to the end") || !strings.Contains(errs, c.remedy) {
			t.Errorf("%s, Ctrl-C %t: exit code %d: %s%s", c.args, c.ctrlC, code, out, errs)
		}
	}
}
