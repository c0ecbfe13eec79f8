package main

import (
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

func TestRevokeUser_FindsExactlyOnePerson(t *testing.T) {
	n := startLoneNode(t)
	shop := regexp.MustCompile(`hfk_[\w-]{43}`).FindString(n.says(exitDone, strings.Fields("keys create --role service --name shop --tenant shop --same-app-as dev-service")))
	tokens := map[string]string{}
	for name, body := range map[string]string{
		"ada's wiki": `{"user_id":"u1","app":"wiki","email":"ada@example.com","name":"ada"}`,
		"ada's blog": `{"user_id":"u1","app":"blog"}`,
		"ada's twin": `{"user_id":"u2","email":"eve@example.com","name":"Ada"}`,
		"bob":        `{"user_id":"u3","email":"bob@example.com","name":"bob\u202e"}`,
		"sam":        `{"user_id":"u4","email":"sam@example.com"}`,
		"admin of a": `{"user_id":"1","tenant_id":"a","name":"admin"}`,
		"admin of b": `{"user_id":"1","tenant_id":"b","name":"admin"}`,
		"lee":        `{"user_id":"dev|lee","email":"lee@example.com"}`,
		"max":        `{"user_id":"u6","email":"max@example.com"}`,
		"joe":        `{"user_id":"joe@example.com"}`,
		"kim":        `{"user_id":"u5","name":"kim"}`,
	} {
		tokens[name] = n.logIn(n.Cluster.Service, body)
	}
	tokens["forged"] = n.logIn(shop, `{"user_id":"u3","email":"gone@example.com"}`)
	tokens["sam as kim"] = n.Ask("POST", "/api/sessions/impersonate/", "Bearer "+n.Cluster.Service, `{"user_id":"u5","reason":"r","email":"sam@example.com"}`,
		"Holdfast-Session", tokens["sam"]).Member(t, "token").(string)

	for _, c := range []struct {
		args string
		code int
		says string // a pattern
		ends []string
	}{
		{"list --name ADA", exitDone, `u2 +Ada +eve@example.com`, nil},
		{"list --email nobody@example.com", exitDone, "found no sessions", nil},
		{"list u1 --email=", exitUsage, "must not be empty", nil},
		{"revoke-user", exitUsage, "usage", nil},
		{"revoke-user --email=", exitUsage, "must not be empty", nil},
		{"revoke-user --email= --name kim", exitUsage, "must not be empty", nil},
		{"revoke-user u1 --name kim", exitUsage, "u1", nil},
		{"revoke-user --name " + tokens["kim"], exitFailed, "nothing was sent", nil},
		{"revoke-user ada@example.com", exitFailed, `(?s)revoked 0 session.*use --email or --name`, nil},
		{"revoke-user LEE", exitFailed, `did you mean 'dev\|lee'\?`, nil},
		{"revoke-user joe", exitFailed, `did you mean joe@example.com\?`, nil},
		{"revoke-user auth0|u6", exitDone, "found no sessions", nil},
		{"revoke-user max@example.com", exitFailed, `did you mean u6\?`, nil},
		{"list kim", exitDone, `did you mean u5\?`, nil},
		{"revoke-user Lee<lee@example.com>;Max<max@example.com>", exitFailed, "pass the list to --email", nil},
		{"erase-user Lee<lee@example.com>;Max<max@example.com> --dry-run", exitFailed, "one address at a time", nil},
		{"revoke-user --email Lee<lee@example.com>;Max<mx@example.com>;N<n@example.com>", exitFailed, `(?s)has --email mx@.*has --email n@`, nil},
		{"revoke-user --email Lee<lee@example.com>;kim@example.com<max@example.com>;LEE@example.com", exitDone, `(?s)lee': revoked 1 .*u6: revoked 1 `, []string{"lee", "max"}},
		{"revoke-user --email nobody@example.com", exitFailed, "only if the identity provider has verified it", nil},
		{"revoke-user --name ada", exitFailed, `(?s)u1 +ada .*u2 +Ada .*matches 2 people`, nil},
		{"revoke-user --name admin --tenant-id a", exitDone, `admin +a +1 *\nrevoked 1 `, []string{"admin of a"}},
		{"revoke-user --email bob@example.com", exitDone, `\$'bob\\u202e' +bob@example.com +1 *\nrevoked 1 `, []string{"bob"}},
		{"revoke-user --email gone@example.com --key " + shop, exitDone, "revoked 1 session", []string{"forged"}},
		{"revoke-user --email sam@example.com -o json", exitDone, `"found": {\s+"user_id": "u4"`, []string{"sam", "sam as kim"}},
		{"revoke-user --name ada --email ADA@example.com", exitDone, `u1 +ada +ada@example.com +blog, wiki +2 *\nrevoked 2 session`, []string{"ada's wiki", "ada's blog"}},
	} {
		if said := n.says(c.code, strings.Fields("sessions "+c.args)); !regexp.MustCompile(c.says).MatchString(said) {
			t.Errorf("%s: want %s in\n%s", c.args, c.says, said)
		}
		for _, name := range c.ends {
			if n.accepts(tokens[name]) {
				t.Errorf("%s left the session %q", c.args, name)
			}
			delete(tokens, name)
		}
		for name, token := range tokens {
			if !n.accepts(token) {
				t.Fatalf("%s revoked the session %q", c.args, name)
			}
		}
	}

	for _, variables := range [][]string{{"HOLDFAST_NAME=kim", "HOLDFAST_EMAIL=bob@example.com"}, {"HOLDFAST_NAME=", "HOLDFAST_EMAIL="}} {
		environ := append(variables, "HOLDFAST_KEY="+n.Cluster.Service, "HOLDFAST_ADDR="+n.URL)
		token := n.logIn(n.Cluster.Service, `{"user_id":"u9"}`)
		_, listed, _ := holdfast(t, environ, "sessions", "list", "u9")
		withID, _, errs := holdfast(t, environ, "sessions", "revoke-user", "u9")
		without, _, _ := holdfast(t, environ, "sessions", "revoke-user")
		if !strings.Contains(listed, "u9") || withID != exitDone || errs != "" || without != exitUsage || n.accepts(token) || !n.accepts(tokens["kim"]) {
			t.Errorf("with %q: exit codes %d and %d: %s%s", variables, withID, without, listed, errs)
		}
	}
}

// The balancer asks for pages of one session.
func TestRevokeUser_SearchesOnceForAListOfAddresses(t *testing.T) {
	n := startLoneNode(t)
	node := httputil.NewSingleHostReverseProxy(must.Get(url.Parse(n.URL))(t))
	for name, c := range map[string]struct {
		last, says string // the last address, and the output
		code       int
	}{
		"known addresses":    {"c@example.com", "revoked 1 session(s)", exitDone},
		"an unknown address": {"d@example.com", "no session has --email d@example.com", exitFailed},
	} {
		for _, user := range []string{"a", "b", "c"} {
			n.says(exitDone, []string{"sessions", "revoke-user", user})
			n.logIn(n.Cluster.Service, fmt.Sprintf(`{"user_id":"%s","email":"%[1]s@example.com"}`, user))
		}
		searches, logouts := map[string]bool{}, 0
		balancer := func(w http.ResponseWriter, r *http.Request) {
			switch query := r.URL.Query(); {
			case r.URL.Path == "/api/sessions/search/":
				searches["list"] = true
				query.Set("limit", "1")
				r.URL.RawQuery = query.Encode()
			case query.Has("email"):
				searches[query.Get("email")] = true
			case r.Method == http.MethodPost:
				logouts++
			}
			r.Header.Set("Authorization", "Bearer "+n.Cluster.Service)
			node.ServeHTTP(w, r)
		}
		code, out, errs := verbAgainst(t, balancer, "sessions", "revoke-user", "--email", "A@example.com,b@example.com,"+c.last)
		if want := map[int]int{exitDone: 3}[c.code]; code != c.code || logouts != want || len(searches) != 1 || !strings.Contains(out+errs, c.says) {
			t.Errorf("%s: exit code %d after %d logouts and the searches %v: %s%s", name, code, logouts, searches, out, errs)
		}
	}
}

func TestRevokeUser_SuggestsAPrefixBehindManyUsers(t *testing.T) {
	n := startLoneNode(t)
	requests := 0
	for i := range 450 {
		n.logIn(n.Cluster.Service, fmt.Sprintf(`{"user_id":"auth0|%d"}`, i))
	}
	n.logIn(n.Cluster.Service, `{"user_id":"google|ada"}`)
	node := httputil.NewSingleHostReverseProxy(must.Get(url.Parse(n.URL))(t))
	counting := func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/api/users/" && !r.URL.Query().Has("prefix") {
			requests++
		}
		r.Header.Set("Authorization", "Bearer "+n.Cluster.Service)
		node.ServeHTTP(w, r)
	}
	if code, _, errs := verbAgainst(t, counting, "sessions", "revoke-user", "ada"); code != exitFailed || !strings.Contains(errs, "'google|ada'") || requests != 2 {
		t.Errorf("exit code %d after %d pages: %s", code, requests, errs)
	}
}

func TestRevokeUser_RevokesNothingAfterADoubtfulSearch(t *testing.T) {
	const ada = `{"user_id":"u1","email":"ada@example.com"}`
	for name, c := range map[string]struct {
		status         int // of the last page
		lastPage, says string
	}{
		"a second person on the last page": {200, `{"sessions":[{"user_id":"u3","email":"ada@example.com"}]}`, "matches 2 people"},
		"a page fails":                     {500, `{}`, "500"},
	} {
		node := func(w http.ResponseWriter, r *http.Request) {
			switch cursor := r.URL.Query().Get("cursor"); {
			case r.Method != http.MethodGet:
				t.Errorf("%s: got %s %s", name, r.Method, r.URL)
			case cursor == "":
				fmt.Fprintf(w, `{"sessions":[%s],"next":"empty"}`, ada)
			case cursor == "empty":
				fmt.Fprint(w, `{"sessions":[],"next":"last"}`)
			default:
				responding(c.status, c.lastPage)(w, r)
			}
		}
		if code, _, errs := verbAgainst(t, node, "sessions", "revoke-user", "--email", "ada@example.com"); code != exitFailed || !strings.Contains(errs, c.says) {
			t.Errorf("%s: exit code %d: %s", name, code, errs)
		}
	}
}

func TestRevokeUser_RejectsASecondEmailFlag(t *testing.T) {
	node := func(http.ResponseWriter, *http.Request) { t.Error("the command has called the node") }
	code, _, errs := verbAgainst(t, node, "sessions", "revoke-user", "--email", "ada@example.com", "--email", "bob@example.com")
	if code == exitDone || !strings.Contains(errs, "only once") {
		t.Errorf("exit code %d: %s", code, errs)
	}
}
