package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/testkit"
)

func eventJSON(id int, user string) string {
	quoted, _ := json.Marshal(user) // marshalling a string cannot fail
	return fmt.Sprintf(`{"id":"%d-0","type":"revoked","time":"2026-03-01T12:00:00.000Z","session_id":"0195-x","user_id":%s,"tenant_id":null,"version":1,"reason":"logout"}`, id, quoted)
}

func TestEvents_ListsStoredEventsOfUser(t *testing.T) {
	handler := func(w http.ResponseWriter, r *http.Request) {
		q := r.URL.Query()
		switch {
		case q.Get("user_id") != "alice" || q.Get("type") != "revoked":
			w.WriteHeader(400)
		case q.Get("after") == "5-0":
			fmt.Fprintf(w, `{"events":[%s,%s],"next":"7-0"}`, eventJSON(6, "alice"), eventJSON(7, "evil\x1b[2J"))
		case q.Get("after") == "7-0":
			fmt.Fprintf(w, `{"events":[%s]}`, eventJSON(8, "alice"))
		}
	}
	for _, verb := range []string{"events", "events tail --no-follow"} {
		args := append(strings.Fields(verb), "--since", "5-0", "--user-id", "alice", "--type", "revoked")
		code, out, errs := verbAgainst(t, handler, args...)
		if code != exitDone || strings.Count(out, "\n") != 3 || strings.Contains(out, "\x1b") || !strings.Contains(out, "8-0") {
			t.Errorf("%s: %d %q %q", verb, code, out, errs)
		}
		code, out, _ = verbAgainst(t, handler, append(args, "-o", "json")...)
		if lines := strings.Split(strings.TrimSpace(out), "\n"); code != exitDone || len(lines) != 3 || lines[0] != eventJSON(6, "alice") {
			t.Errorf("%s: %d %q", verb, code, out)
		}
	}
}

// If a stream breaks, `holdfast events tail` continues at the next node, after the last event that it has received.
func TestEventsTail_ResumesOnNextNode(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	var calls atomic.Int32
	handler := func(w http.ResponseWriter, r *http.Request) {
		resumed := r.Header.Get("Last-Event-ID")
		say := func(ids ...int) {
			for _, id := range ids {
				fmt.Fprintf(w, "id: %d-0\nevent: revoked\ndata: %s\n\n:\n\n", id, eventJSON(id, "alice"))
			}
		}
		switch n := calls.Add(1); {
		case n == 1 && resumed == "":
			fmt.Fprint(w, "id: 3-9\nretry: 1000\n\n") // the stream breaks before the first event
		case n == 2 && resumed == "3-9":
			say(4, 5)
			// The stream breaks in the middle of an event, which must be sent again.
			fmt.Fprintf(w, "id: 6-0\nevent: revoked\ndata: %s\n", eventJSON(6, "alice")[:40])
		case n == 3 && resumed == "5-0":
			w.WriteHeader(503)
		case n == 4 && resumed == "5-0":
			say(6)
		case n == 5 && resumed == "6-0":
			cancel() // as if the user pressed Ctrl-C
		default:
			t.Errorf("call %d resumes after %q", n, resumed)
			cancel()
		}
	}
	node := httptest.NewServer(http.HandlerFunc(handler))
	defer node.Close()
	var out, errs bytes.Buffer
	p := &program{environ: []string{"HOLDFAST_KEY=hfk_secret", "HOLDFAST_ADDR=" + testkit.DeadAddr(t) + "," + node.URL}, stdout: &out, stderr: &errs}
	if code := p.main(ctx, []string{"events", "tail", "-o", "json"}); code != exitDone {
		t.Errorf("%d %s", code, &errs)
	}
	if want := eventJSON(4, "alice") + "\n" + eventJSON(5, "alice") + "\n" + eventJSON(6, "alice") + "\n"; out.String() != want {
		t.Errorf("got %s\nwant %s", &out, want)
	}
}

// The first node responds that the outcome is unknown, and the second node does not find the session. So the first node has
// ended it, and the command must succeed.
func TestSessionsRevoke_SucceedsAfterUnknownOutcome(t *testing.T) {
	var calls atomic.Int32
	handler := func(w http.ResponseWriter, r *http.Request) {
		if calls.Add(1) == 1 {
			w.WriteHeader(503)
			fmt.Fprint(w, `{"code":"outcome_unknown"}`)
			return
		}
		w.WriteHeader(404)
		fmt.Fprint(w, `{"code":"not_found"}`)
	}
	node := httptest.NewServer(http.HandlerFunc(handler))
	defer node.Close()
	code, out, errs := holdfast(t, []string{"HOLDFAST_KEY=hfk_secret", "HOLDFAST_ADDR=" + node.URL + "," + node.URL}, "sessions", "revoke", sessionA)
	if code != exitDone || !strings.HasPrefix(out, "revoked 1 ") {
		t.Errorf("%d %s %s", code, out, errs)
	}
}

// Without a majority, a node responds only after some seconds. So the command must not send thousands of requests one after
// the other.
func TestSessionsRevoke_StopsWithoutLeader(t *testing.T) {
	const sessions = 500
	var ids []string
	for i := range sessions {
		ids = append(ids, fmt.Sprintf("01950000-0000-7000-8000-%012d", i))
	}
	var asked atomic.Int32
	code, out, errs := verbAgainst(t, func(w http.ResponseWriter, _ *http.Request) {
		if asked.Add(1) > 100 {
			w.WriteHeader(http.StatusServiceUnavailable)
			fmt.Fprint(w, `{"code":"no_leader"}`)
		}
	}, append([]string{"sessions", "revoke", "-o", "json"}, ids...)...)
	var result struct {
		Revoked []string
		Failed  map[string]string
	}
	if err := json.Unmarshal([]byte(out), &result); err != nil || code != exitFailed || len(result.Revoked) != 100 || len(result.Failed) != sessions-100 {
		t.Errorf("%d: %d revoked, %d failed: %v", code, len(result.Revoked), len(result.Failed), err)
	}
	if n := asked.Load(); n > 150 || !strings.Contains(errs, "no_leader") || !strings.Contains(errs, "not tried") || len(errs) > 2000 {
		t.Errorf("%d requests: %s", n, errs)
	}
}

const (
	sessionA = "01950000-0000-7000-8000-00000000000a"
	sessionB = "01950000-0000-7000-8000-00000000000b"
	secretA  = "k9S113ifqLF2hij3Jq1PKRRDEdGpsI7t9e4-NFd4aUw"
)

const aSession = `{"id":"` + sessionA + `","user_id":"alice","tenant_id":null,"version":3,"created_at":"2026-03-01T12:00:00.000Z","last_active_at":"2026-03-01T12:00:00.000Z","expires_in":90,"device":{"ip":"192.0.2.1","name":"Firefox on Linux","label":null}}`

func TestSessionsVerbs_ListGetAndRevoke(t *testing.T) {
	var ended []string
	handler := func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Method == "GET" && r.URL.Path == "/api/sessions/" && r.URL.Query().Get("user_id") == "a&b":
			if r.URL.Query().Get("cursor") == "" {
				fmt.Fprintf(w, `{"sessions":[%s],"next":"c1"}`, aSession)
			} else {
				fmt.Fprintf(w, `{"sessions":[%s]}`, strings.Replace(aSession, sessionA, sessionB, 1))
			}
		case r.Method == "GET" && r.URL.RawQuery == "address=192.0.2.1&label=tv&limit=50":
			fmt.Fprintf(w, `{"sessions":[%s]}`, aSession)
		case r.Method == "GET" && r.URL.Path == "/api/sessions/by-id/"+sessionA+"/":
			fmt.Fprintf(w, `{"session":%s}`, aSession)
		case r.Method == "DELETE" && r.URL.Path == "/api/sessions/by-id/"+sessionA+"/":
			ended = append(ended, "a")
			w.WriteHeader(204)
		case r.Method == "POST" && r.URL.Path == "/api/sessions/invalidate-all/" && r.Header.Get("Content-Type") == "application/json":
			fmt.Fprint(w, `{"revoked":2,"index":9,"applied_on":["n1","n2"],"missing":["n3"]}`)
		default:
			w.WriteHeader(404)
			fmt.Fprint(w, `{"code":"not_found","detail":"there is no such session"}`)
		}
	}
	for _, c := range []struct {
		args string
		code int
		out  []string
		errs string
	}{
		{"sessions list --user-id a&b", exitDone, []string{sessionA, "Firefox on Linux", "1m30s"}, ""},
		{"sessions list --user-id a&b --all", exitDone, []string{sessionA, sessionB}, ""},
		{"sessions list --user-id a&b --all -o json", exitDone, []string{sessionA, sessionB, `"version": 3`}, ""},
		{"sessions list a&b", exitDone, []string{sessionA, sessionB}, ""},
		{"sessions list --address 192.0.2.1 --label tv", exitDone, []string{sessionA}, ""},
		{"sessions list", exitUsage, nil, `"holdfast sessions list USER"`},
		{"sessions --user-id a", exitUsage, nil, `"holdfast sessions list --user-id ada"`},
		{"events a", exitUsage, nil, `"holdfast events --user-id USER"`},
		{"sessions list a b", exitUsage, nil, `"holdfast sessions list USER"`},
		{"sessions list a --limit -1", exitUsage, nil, "limit must not be"},
		{"sessions get " + sessionA, exitDone, []string{"alice"}, ""},
		{"sessions get", exitUsage, nil, "usage: holdfast sessions get ID"},
		{"sessions get " + sessionB, exitFailed, nil, "not_found"},
		{"sessions get nothing", exitFailed, nil, "nothing: contains no session ID"},
		{"sessions revoke " + sessionB + " " + sessionA, exitFailed, []string{"revoked 1 session(s)"}, sessionB + ": "},
		{"sessions revoke " + sessionA, exitDone, []string{"revoked 1 session(s)"}, ""},
		{"sessions revoke-user alice", exitFailed, []string{"revoked 2 session(s)"}, "n3"},
		{"sessions revoke-user alice --wait", exitFailed, []string{"applied on: n1, n2"}, "not yet applied on: n3"},
	} {
		code, out, errs := verbAgainst(t, handler, strings.Fields(c.args)...)
		if code != c.code || !strings.Contains(errs, c.errs) {
			t.Errorf("%s: %d %q %q", c.args, code, out, errs)
		}
		for _, want := range c.out {
			if !strings.Contains(out, want) {
				t.Errorf("%s: %q is missing in %s", c.args, want, out)
			}
		}
	}
	if len(ended) != 2 {
		t.Errorf("%d sessions were ended", len(ended))
	}
}
