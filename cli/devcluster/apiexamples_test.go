package devcluster

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"net/url"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/golang-jwt/jwt/v5"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// Runs the example of every operation in docs/openapi.yaml, and compares docs/api with the result.
func TestManual_HTTPReferenceIsUpToDate(t *testing.T) {
	t.Parallel()
	s, spec := newStage(t, "--forward-auth"), readAPISpec(t)
	s.env["APP"] = "http://" + s.at(devAppPort)
	pages := map[string]string{"README": spec.indexPage(), "objects": spec.objectsPage(t)}
	missing := maps.Clone(spec.operations)
	for _, tag := range spec.Tags {
		var contents, sections string
		for _, id := range tag.Order {
			op := spec.operations[id]
			s.logIn()
			contents += tableRow("["+strings.TrimSuffix(op.Summary, ".")+"](#"+anchor(op.Summary)+")", "`"+op.method+" "+op.path+"`")
			sections += spec.section(t, sections, op, s.shown(condensed(t, s.runExample(spec, op))))
			delete(missing, id)
		}
		pages[tag.Name] = generatedAPI + "# " + tag.Title + "\n\n" + tag.Description + " The [overview](README.md) explains credentials, errors, and the " +
			"examples' variables.\n\n| Operation | Request |\n|---|---|\n" + contents + sections
	}
	for id := range missing {
		t.Errorf("%s isn't in the x-order of a tag", id)
	}
	for name, page := range pages {
		comparePage(t, "api/"+name+".md", page, outlineResponses)
	}
}

// runExample prepares and runs an operation's example, and returns the response with its headers.
func (s *stage) runExample(spec *apiSpec, op *operation) string {
	source := op.Samples[0].Source
	if op.After != "" {
		before := s.runExample(spec, spec.operations[op.After])
		if op.After == "beginLogin" {
			callback := s.find("curl -si '"+location.FindStringSubmatch(before)[1]+"&user=bob'", location.String())
			query := must.Get(url.Parse(location.FindStringSubmatch(callback)[1]))(s.T).Query()
			s.env["CODE"], s.env["STATE"] = query.Get("code"), query.Get("state")
		}
	}
	for variable, prepare := range map[string]func() string{
		"WEBHOOK": func() string { s.addWebhook(); return s.env["WEBHOOK"] },
		"BACKUP": func() string {
			return s.find("holdfast snapshot list | grep ' n1 '", `holdfast-\S+`)
		},
		"SHA256": func() string { return s.find(`holdfast keys list -o json | grep -A4 '"alice"'`, `[0-9a-f]{64}`) },
		"LEADER": func() string {
			return s.find("curl -s -w '%{url}%{http_code}' "+s.nodes()+"/leaderz", `127[\d.:]+/leaderz200`)
		},
		"LOGOUT_TOKEN": s.logoutToken,
	} {
		if strings.Contains(source, "$"+variable) && !strings.Contains(source, variable+"=$(") {
			s.env[variable] = strings.TrimSuffix(prepare(), "/leaderz200")
		}
	}
	return s.run(`curl() { command curl -sS -D - "$@"; }; `+source, func(response string, code int) bool {
		status := statusLine.FindStringSubmatch(response)
		streamEnded := code == 28 && strings.Contains(source, "--max-time")
		return (code == 0 || streamEnded) && status != nil && op.Responses[status[1]].Description+op.Responses[status[1]].Ref != ""
	})
}

// nodes returns a pattern for curl that matches each node.
func (s *stage) nodes() string { return fmt.Sprintf("'127.0.0.1:[%d-%d]'", s.port+1, s.port+3) }

// logoutToken returns the token with which the provider of `--forward-auth` logs a user out.
func (s *stage) logoutToken() string {
	token := jwt.NewWithClaims(jwt.SigningMethodEdDSA, jwt.MapClaims{
		"iss": "http://" + s.at(devProviderPort), "aud": "demo", "sub": "ada", "jti": "1", "iat": time.Now().Unix(), "exp": time.Now().Add(time.Minute).Unix(),
		"events": map[string]any{"http://schemas.openid.net/event/backchannel-logout": struct{}{}},
	})
	token.Header["kid"] = devKid
	return must.Get(token.SignedString(must.Get(Files{Dir: s.dir + "/.holdfast-dev"}.readLogin())(s.T)))(s.T)
}

var (
	statusLine  = regexp.MustCompile(`HTTP/1.1 ([2-5]\d\d)[^\r\n]*`)
	location    = regexp.MustCompile(`Location: (\S+)`)
	shownHeader = regexp.MustCompile(`(?mi)^(?:Location|ETag|Holdfast-TTL|X-Auth-Request-\w+|Authorization|Content-Type): [^\r\n]+`)
	curlMessage = regexp.MustCompile(`curl: \(\d+\).*\n`)
)

// condensed returns a response with few headers, and with a body that fits on a page.
func condensed(t *testing.T, response string) string {
	status := statusLine.FindStringIndex(response)
	head, body, _ := strings.Cut(response[status[0]:], "\r\n\r\n")
	lines := []string{response[status[0]:status[1]]}
	for _, header := range shownHeader.FindAllString(head, -1) {
		if !strings.HasPrefix(header, "Content-Type: application/json") {
			lines = append(lines, strings.Replace(header, "Etag:", "ETag:", 1))
		}
	}
	body = strings.TrimSpace(curlMessage.ReplaceAllString(body, ""))
	if strings.Contains(head, "text/html") {
		body = ""
	} else if strings.HasPrefix(body, "{") {
		body = indented(t, json.RawMessage(body), "")
	} else if all := strings.Split(body, "\n"); len(all) > 8 {
		body = strings.Join(all[:6], "\n") + "\n…"
	}
	return strings.TrimSpace(strings.Join(lines, "\n") + "\n\n" + body)
}

// indented formats JSON. A short value stays on one line, and a long array shows only its first element.
func indented(t *testing.T, value json.RawMessage, margin string) string {
	decoder := json.NewDecoder(bytes.NewReader(value))
	opening, nested := must.Get(decoder.Token())(t).(json.Delim)
	if !nested {
		return string(value)
	}
	var members []string
	for decoder.More() {
		var name string
		if opening == '{' {
			name = fmt.Sprintf("%q: ", must.Get(decoder.Token())(t))
		}
		var member json.RawMessage
		must.Do(t, decoder.Decode(&member))
		members = append(members, name+indented(t, member, margin+"  "))
	}
	closing := must.Get(decoder.Token())(t)
	if line := fmt.Sprint(opening.String()+strings.Join(members, ", "), closing); len(members) == 0 || margin != "" && len(margin+line) < 100 && !strings.Contains(line, "\n") {
		return line
	}
	if opening == '[' && len(members) > 1 {
		members = []string{members[0], "…"}
	}
	return fmt.Sprintf("%s\n%s  %s\n%s%s", opening, margin, strings.Join(members, ",\n  "+margin), margin, closing)
}

var (
	shownResponse = regexp.MustCompile("(?s)```http\n(HTTP[^\n]*)(.*?)\n```")
	topLevelField = regexp.MustCompile(`(?m)^  "\w+":`)
)

// outlineResponses keeps only the status and the names of the top-level fields of each response on a page.
func outlineResponses(page string) string {
	return shownResponse.ReplaceAllStringFunc(page, func(block string) string {
		fields := slices.DeleteFunc(topLevelField.FindAllString(block, -1), func(field string) bool { return strings.Contains(field, `"next"`) })
		return fmt.Sprint(shownResponse.FindStringSubmatch(block)[1], fields)
	})
}
