package main

import (
	"net/http"
	"strings"
	"testing"
)

func TestEmptyResult_SuggestsSimilarID(t *testing.T) {
	const trail = `{"entries":[{"target":"N2","actor":{"key":"Ops","user_id":"Ada@Example.com"}}]}`
	node := func(w http.ResponseWriter, r *http.Request) {
		query := r.URL.Query()
		switch {
		case r.URL.Path == "/api/users/":
			responding(200, `{"users":[{"user_id":"Ada@Example.com"},{"user_id":"ADA@example.com"},{"user_id":"ada@example.community"}]}`)(w, r)
		case r.URL.Path == "/api/tenants/":
			responding(200, `{"tenants":["Acme"]}`)(w, r)
		case r.URL.Path == "/api/audit/" && query.Get("key")+query.Get("user_id")+query.Get("target") == "":
			responding(200, trail)(w, r)
		default:
			responding(200, "{}")(w, r)
		}
	}
	const both, other = "did you mean Ada@Example.com or ADA@example.com?", "did you mean ADA@example.com?"
	for _, c := range []struct {
		args string
		code int
		says string
	}{
		{"sessions revoke-user ada@example.com", exitFailed, both},
		{"sessions revoke-user ada@example.com -o json", exitFailed, both},
		{"sessions revoke-user Ada@Example.com", exitFailed, other},
		{"sessions list ada@example.com", exitFailed, both},
		{"sessions list Ada@Example.com", exitDone, other}, // it exists
		{"sessions list --tenant-id ACME", exitFailed, "did you mean Acme?"},
		{"sessions history ada@example.com", exitFailed, both},
		{"events --user-id ada@example.com", exitFailed, both},
		{"events --user-id Ada@Example.com --since 7-0", exitDone, other},
		{"audit --by-user ada@example.com", exitFailed, "did you mean Ada@Example.com?"},
		{"audit --by-key ops", exitFailed, "did you mean Ops?"},
		{"audit --target n2", exitFailed, "did you mean N2?"},
		{"sessions revoke-user bob", exitDone, "found no sessions of bob"},
		{"audit --by-key bob", exitDone, "found no audit entries"},
	} {
		if code, _, errs := verbAgainst(t, node, strings.Fields(c.args)...); code != c.code || !strings.Contains(errs, c.says) {
			t.Errorf("%s: exit code %d: %s, want %s", c.args, code, errs, c.says)
		}
	}
}

func TestUserID_MayBeginWithHyphen(t *testing.T) {
	var asked string
	node := func(w http.ResponseWriter, r *http.Request) {
		asked = r.URL.Query().Get("user_id")
		responding(200, `{"sessions":[{}]}`)(w, r)
	}
	for args, want := range map[string]string{
		"sessions revoke-user -ada":    `put "--" before it: holdfast sessions revoke-user -- -ada`,
		"sessions list --user-id -ada": `write --user-id=-ada`,
	} {
		if code, _, errs := verbAgainst(t, node, strings.Fields(args)...); code != exitUsage || !strings.Contains(errs, want) {
			t.Errorf("%s: exit code %d: %s", args, code, errs)
		}
	}
	for _, args := range []string{"sessions list -- -ada", "sessions list --user-id=-ada"} {
		if code, _, errs := verbAgainst(t, node, strings.Fields(args)...); code != exitDone || asked != "-ada" {
			t.Errorf("%s: exit code %d, asked for %q: %s", args, code, asked, errs)
		}
	}
}
