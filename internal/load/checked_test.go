package load

import (
	"io"
	"net/http"
	"strings"
	"testing"
)

// requestsOfALife is the number of requests for one session with profile Checked: each write is followed by a read.
const requestsOfALife = 2 * (1 + checkedPatches + 1)

// checkOne runs profile Checked with one client for a number of requests. It returns the result and all responses.
func checkOne(t *testing.T, requests int, before func(w http.ResponseWriter, r *http.Request, number int) bool) (Result, []Outcome) {
	t.Helper()
	node := newFakeNode(t, before)
	var responses []Outcome
	result := mustRun(t, Options{
		Addrs: []string{node.addr()}, Profile: Checked, Clients: 1, Count: uint64(requests), Key: "hfk_test",
		Responded: func(a Outcome) { responses = append(responses, a) },
	})
	return result, responses
}

func TestChecked_ReadsEachWriteAtItsIndex(t *testing.T) {
	keys := map[string]bool{}
	var asked []string // the index that each read asks for, or "strong"
	result, responses := checkOne(t, 2*requestsOfALife, func(_ http.ResponseWriter, r *http.Request, number int) bool {
		key, index, strong := r.Header.Get("Idempotency-Key"), r.Header.Get("Holdfast-Index"), r.Header.Get("Holdfast-Consistency")
		if (number%2 == 0) != (key != "") || keys[key] && key != "" {
			t.Errorf("request %d is a %s with the key %q", number, r.Method, key)
		}
		keys[key] = true
		if r.Method == http.MethodGet {
			asked = append(asked, strings.TrimPrefix(index, "00000000000000aa.")+strong)
		}
		return false
	})
	if result.Operations != 2*requestsOfALife || result.Errors != 0 || result.Kinds["create"] != 2 || result.Kinds["read after logout"] != 2 {
		t.Errorf("result %+v", result)
	}
	if got, want := strings.Join(asked, " "), "0 2 4 6 8 strong 12 14 16 18 20 22"; got != want {
		t.Errorf("the reads ask for %s, want %s", got, want)
	}
	for i, a := range responses {
		if !a.OK || a.Write != (i%2 == 0) || a.Received.Before(a.Sent) {
			t.Errorf("answer %d is %+v", i, a)
		}
	}
}

func TestChecked_DetectsEveryViolation(t *testing.T) {
	reply := func(method, body string) func(http.ResponseWriter, *http.Request, int) bool {
		return func(w http.ResponseWriter, r *http.Request, _ int) bool {
			if r.Method == method {
				w.Header().Set("Holdfast-Node", "n7")
				_, _ = io.WriteString(w, body)
			}
			return r.Method == method
		}
	}
	for _, test := range []struct {
		name, code, detail string
		before             func(w http.ResponseWriter, r *http.Request, number int) bool
	}{
		{"a write that cannot be read", Stale, "node n7 shows write 0 after write 2 was acknowledged", reply(http.MethodGet, `{"session":{"data":{}}}`)},
		{"a session that is served after its logout", Stale, "node n7 serves a session that was logged out", func(w http.ResponseWriter, r *http.Request, number int) bool {
			return number == requestsOfALife-1 && reply(http.MethodGet, `{"session":{"data":{}}}`)(w, r, number)
		}},
		{"a rejected write", "no_leader", "node n7 responds with 503 instead of 200: no_leader why no_leader", func(w http.ResponseWriter, r *http.Request, _ int) bool {
			if r.Method != http.MethodPatch {
				return false
			}
			w.Header().Set("Holdfast-Node", "n7")
			problem(w, http.StatusServiceUnavailable, "no_leader")
			return true
		}},
		{"a write without an index", "malformed_response", "node n7 responds without Holdfast-Index", reply(http.MethodPatch, `{}`)},
		{"a read that is no JSON", "malformed_response", "node n7: invalid character", reply(http.MethodGet, `<html>`)},
	} {
		t.Run(test.name, func(t *testing.T) {
			result, responses := checkOne(t, requestsOfALife, test.before)
			if len(result.ErrorKinds) != 1 || result.ErrorKinds[0].Code != test.code || !strings.Contains(result.MostFrequentError(), test.detail) {
				t.Errorf("error kinds %+v", result.ErrorKinds)
			}
			for _, a := range responses {
				if !a.OK {
					if a.Code != test.code || !strings.Contains(a.Detail, test.detail) {
						t.Errorf("answer %+v", a)
					}
					return
				}
			}
			t.Error("no answer is reported as wrong")
		})
	}
}

func TestChecked_StartsNewSessionAfterFailure(t *testing.T) {
	result, _ := checkOne(t, 5*3, func(w http.ResponseWriter, r *http.Request, _ int) bool {
		if r.Method == http.MethodPatch {
			problem(w, http.StatusServiceUnavailable, "no_leader")
		}
		return r.Method == http.MethodPatch
	})
	if result.Kinds["create"] != 5 || result.Kinds["read"] != 5 || result.Errors != 5 {
		t.Errorf("result %+v", result)
	}
}

func TestChecked_LoginsReplaceKeyAndUser(t *testing.T) {
	var logins []string
	node := newFakeNode(t, func(w http.ResponseWriter, r *http.Request, _ int) bool {
		body, _ := io.ReadAll(r.Body)
		if strings.Contains(string(body), "user_id") {
			t.Errorf("the body names a user: %s", body)
		}
		logins = append(logins, r.Header.Get("Authorization"))
		problem(w, http.StatusUnauthorized, "invalid_login")
		return true
	})
	mustRun(t, Options{
		Addrs: []string{node.addr()}, Profile: Checked, Clients: 1, Count: 1, Logins: []string{"Bearer ada", "Bearer bob"},
	})
	if len(logins) != 1 || logins[0] != "Bearer ada" {
		t.Errorf("logins %q", logins)
	}
}
