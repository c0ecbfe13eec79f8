package apitest

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// Response is an HTTP response that a test has received.
type Response struct {
	T      *testing.T
	Status int
	Header http.Header
	Body   string
	Closes bool // the server closes the connection after this response
}

func (a Response) Want(status int) Response {
	a.T.Helper()
	if a.Status != status {
		a.T.Fatalf("got %d %s, want %d", a.Status, a.Body, status)
	}
	return a
}

// WantCode checks that the response is a problem document with this status and code.
func (a Response) WantCode(status int, code string) Response {
	a.T.Helper()
	if got := a.Get("code"); a.Status != status || got != code || a.Header.Get("Content-Type") != "application/problem+json" {
		a.T.Errorf("got %d %v %s, want %d %s", a.Status, got, a.Body, status, code)
	}
	return a
}

// Get returns a member of the JSON body. A path such as "session.data.a" selects a member of nested objects.
func (a Response) Get(path string) any {
	a.T.Helper()
	var value any
	if err := json.Unmarshal([]byte(a.Body), &value); err != nil {
		a.T.Fatalf("the body %q is no JSON", a.Body)
	}
	for _, name := range strings.Split(path, ".") {
		object, _ := value.(map[string]any)
		value = object[name]
	}
	return value
}

func (a Response) Text(path string) string {
	a.T.Helper()
	text, _ := a.Get(path).(string)
	return text
}

func (a Response) WantMember(path string, want any) Response {
	a.T.Helper()
	if got := a.Get(path); got != want {
		a.T.Errorf("%s is %v, want %v, in %s", path, got, want, a.Body)
	}
	return a
}

// Has checks that the body contains a text.
func (a Response) Has(text string) Response {
	a.T.Helper()
	if !strings.Contains(a.Body, text) {
		a.T.Errorf("%q is not in %s", text, a.Body)
	}
	return a
}

func Same(t *testing.T, want, got any) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func (a Response) WantHeader(name, want string) Response {
	a.T.Helper()
	if got := a.Header.Get(name); got != want {
		a.T.Errorf("%s is %q, want %q", name, got, want)
	}
	return a
}
