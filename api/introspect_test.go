package api_test

import (
	"encoding/json"
	"testing"

	. "github.com/holdfastdb/holdfast/api/internal/apitest"
)

func TestIntrospect_ReportsEachTokenToBackends(t *testing.T) {
	n := NewNode(t, nil)
	mine, id := n.Login(`{"user_id":"u1"}`)
	dead, _ := n.Login(`{"user_id":"u1"}`)
	n.Do("DELETE", "/api/sessions/current/", "", Token(dead)).Want(204)
	body := string(Must(json.Marshal(map[string]any{"tokens": []string{dead, mine, "garbage"}, "touch": true})))
	a := n.Do("POST", "/api/introspect/", body, Bearer(n.Service), "Holdfast-Consistency: strong").Want(200)
	results := a.Get("results").([]any)
	if len(results) != 3 || results[0].(map[string]any)["active"] != false || results[2].(map[string]any)["active"] != false {
		t.Fatalf("the answer is %s", a.Body)
	}
	if one := results[1].(map[string]any); one["active"] != true || one["session"].(map[string]any)["id"] != id {
		t.Errorf("the answer is %s", a.Body)
	}
	if _, touched, at := n.Sessions.Last(); !touched || !at.Strong {
		t.Errorf("touched %v, %+v", touched, at)
	}
	many := string(Must(json.Marshal(map[string]any{"tokens": make([]string, 101)})))
	for _, bad := range []string{"", `{}`, `{"tokens":null}`, `{"tokens":"x"}`, `{"tokens":[1]}`, `{"tokens":[],"other":1}`, many} {
		n.Do("POST", "/api/introspect/", bad, Bearer(n.Service)).WantCode(400, "invalid_request")
	}
	n.Do("POST", "/api/introspect/", `{"tokens":[]}`, Bearer(n.Service)).Want(200)
	if a := n.Do("POST", "/api/introspect/", `{"tokens":[null]}`, Bearer(n.Service)).Want(200); a.Body != `{"results":[{"active":false}]}`+"\n" {
		t.Errorf("a missing token is answered with %s", a.Body)
	}
	n.Do("POST", "/api/introspect/", body).WantCode(401, "key_invalid")
	n.Do("POST", "/api/introspect/", body, Token(mine)).WantCode(403, "forbidden")
	n.Do("POST", "/api/introspect/", body, Bearer(n.Service), Beside(mine)).WantCode(403, "forbidden")
}
