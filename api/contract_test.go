package api_test

import (
	"bytes"
	"encoding/json"
	"flag"
	"net/http"
	"os"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v4"

	"github.com/holdfastdb/holdfast/api"
	. "github.com/holdfastdb/holdfast/api/internal/apitest"
	"github.com/holdfastdb/holdfast/api/internal/request"
)

var update = flag.Bool("update", false, "write api/openapi.json from docs/openapi.yaml")

func TestContract_DetectsInvalidResponse(t *testing.T) {
	request := Must(http.NewRequest("GET", "http://any/api/sessions/current", nil))
	header := http.Header{
		"Content-Type": {"application/json"}, "Etag": {`"1"`}, "Holdfast-Expires-In": {"5"}, "Holdfast-Node": {"n1"},
		"Holdfast-Index": {"1122334455667788.1"}, "Holdfast-Request-Id": {strings.Repeat("0", 24)},
	}
	n := NewNode(t, nil)
	text, _ := n.Login(`{"user_id":"u1"}`)
	good := []byte(n.Do("GET", "/api/sessions/current/", "", Token(text)).Body)
	check := func(header http.Header, body []byte) error {
		return CheckResponse(request, &http.Response{StatusCode: 200, Header: header}, body)
	}
	if err := check(header, good); err != nil {
		t.Fatalf("a good answer: %v", err)
	}
	for name, change := range map[string]func(h http.Header) []byte{
		"a member is missing": func(http.Header) []byte { return bytes.Replace(good, []byte(`"version":1,`), nil, 1) },
		"a member is added": func(http.Header) []byte {
			return bytes.Replace(good, []byte(`"version":1,`), []byte(`"version":1,"x":1,`), 1)
		},
		"a member is of another type": func(http.Header) []byte {
			return bytes.Replace(good, []byte(`"version":1,`), []byte(`"version":"1",`), 1)
		},
		"a time has no milliseconds": func(http.Header) []byte { return bytes.Replace(good, []byte(`12:00:00.000Z`), []byte(`12:00:00Z`), 1) },
		"the ETag is missing":        func(h http.Header) []byte { delete(h, "Etag"); return good },
		"the ETag is weak":           func(h http.Header) []byte { h.Set("Etag", `W/"1"`); return good },
		"the index is missing":       func(h http.Header) []byte { delete(h, "Holdfast-Index"); return good },
	} {
		changed := header.Clone()
		body := change(changed)
		if err := check(changed, body); err == nil {
			t.Errorf("%s: is not noticed", name)
		}
	}
}

func TestContract_DetectsInvalidProblem(t *testing.T) {
	header := http.Header{
		"Content-Type": {"application/problem+json"}, "Holdfast-Node": {"n1"}, "Holdfast-Index": {"1122334455667788.1"},
		"Holdfast-Request-Id": {strings.Repeat("0", 24)}, "Retry-After": {"1"},
	}
	good := `{"type":"/errors/not_leader","title":"Title","status":429,"code":"not_leader","detail":"Detail.","request_id":"id"}`
	leader := strings.Replace(good, "}", `,"leader":false}`, 1)
	for _, c := range []struct {
		name, path, body string
		ok               bool
	}{
		{"a good one", "/livez", good, true},
		{"a member is missing", "/livez", strings.Replace(good, `"status":429,`, "", 1), false},
		{"a member is added", "/livez", leader, false},
		{"a status of success", "/livez", strings.Replace(good, "429", "200", 1), false},
		{"the other node of leaderz", "/leaderz", leader, true},
		{"the other node of leaderz does not say so", "/leaderz", good, false},
		{"a check of readyz", "/readyz", strings.Replace(good, "}", `,"checks":[{"name":"a","ok":false}]}`, 1), true},
		{"a check of readyz without its name", "/readyz", strings.Replace(good, "}", `,"checks":[{"ok":false}]}`, 1), false},
	} {
		request := Must(http.NewRequest("GET", "http://any"+c.path, nil))
		err := CheckResponse(request, &http.Response{StatusCode: 429, Header: header}, []byte(c.body))
		if (err == nil) != c.ok {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

func TestOpenAPI_JSONMatchesYAML(t *testing.T) {
	raw := Must(os.ReadFile("../docs/openapi.yaml"))
	var document any
	if err := yaml.Unmarshal(raw, &document); err != nil {
		t.Fatal(err)
	}
	want := append(Must(json.Marshal(document)), '\n')
	if *update {
		if err := os.WriteFile("openapi.json", want, 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if diff := cmp.Diff(string(want), string(Must(os.ReadFile("openapi.json")))); diff != "" {
		t.Errorf("api/openapi.json is not docs/openapi.yaml: run go generate ./api\n%s", diff[:min(len(diff), 2000)])
	}
}

func TestOpenAPI_MatchesRouteTable(t *testing.T) {
	document := Must(openapi3.NewLoader().LoadFromFile("../docs/openapi.yaml"))
	described := make(map[string]bool)
	for path, item := range document.Paths.Map() {
		for method := range item.Operations() {
			described[method+" "+path] = true
		}
	}
	for _, rt := range api.RouteTable() {
		path := rt.Path
		for _, param := range []string{"id", "code", "step", "namespace", "key", "node", "name", "sha256"} {
			path = strings.Replace(path, ":"+param, "{"+param+"}", 1)
		}
		if !described[rt.Method+" "+path] {
			t.Errorf("%s %s is not in docs/openapi.yaml", rt.Method, path)
		}
		delete(described, rt.Method+" "+path)
	}
	for left := range described {
		t.Errorf("docs/openapi.yaml describes %s, which no route takes", left)
	}
}

func TestProblemTypes_AreCompleteAndDocumented(t *testing.T) {
	text := string(Must(os.ReadFile("../docs/openapi.yaml")))
	for code, look := range request.ProblemTypes {
		if look.Title == "" || look.Help == "" || http.StatusText(look.Status) == "" {
			t.Errorf("%s: %+v", code, look)
		}
		if (look.Status == 401) != (look.Challenge != "") {
			t.Errorf("%s: a 401 needs a challenge, and nothing else does", code)
		}
		if !strings.Contains(text, "`"+string(code)+"`") {
			t.Errorf("%s is not in docs/openapi.yaml", code)
		}
	}
}

func TestRoutes_LargestBodiesFitNginxLimit(t *testing.T) {
	configuration := Must(os.ReadFile("../deploy/lb/nginx.conf"))
	found := regexp.MustCompile(`(?m)^\s*client_max_body_size (\d+)m;`).FindSubmatch(configuration)
	if found == nil {
		t.Fatal("nginx.conf has no client_max_body_size in MiB")
	}
	limit := int64(Must(strconv.Atoi(string(found[1])))) << 20
	for _, r := range api.RouteTable() {
		// nginx must accept larger bodies than the node does. Otherwise nginx would reject a large body, and the client
		// would not get the node's problem document.
		if most := max(r.MaxBody, request.MaxBodyBytes); most >= limit {
			t.Errorf("%s %s accepts %d bytes, nginx lets %d pass", r.Method, r.Path, most, limit)
		}
	}
}

// A new route that changes something must say how it appears in the audit trail, or stand here.
func TestRoutes_EveryWriteHasAuditRule(t *testing.T) {
	for _, rt := range api.RouteTable() {
		exempt := strings.HasPrefix(rt.Path, "/api/items/")
		if rt.Writes && !exempt && rt.Audit == nil {
			t.Errorf("%s %s has no rule for the audit trail", rt.Method, rt.Path)
		}
	}
}
