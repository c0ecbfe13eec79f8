package frameworks

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/client/internal/must"
)

type body map[string]any

// transport leaves compressed responses as they are, so that tests see their headers.
var transport = &http.Transport{DisableCompression: true, DisableKeepAlives: true}

// browser keeps cookies by name. It ignores their attributes, except for deletions.
type browser struct {
	t       *testing.T
	shop    *shop
	cookies map[string]string
}

func (s *shop) browser(t *testing.T) *browser {
	return &browser{t, s, map[string]string{"csrftoken": strings.Repeat("a", 32)}} // as from an earlier page of Django
}

func (s *shop) loggedIn(t *testing.T, user string, headers ...string) *browser {
	t.Helper()
	b := s.browser(t)
	b.post("/login", body{"user": user}, headers...).want(200)
	return b
}

// guest returns a browser whose anonymous session has a cart.
func (s *shop) guest(t *testing.T) *browser {
	t.Helper()
	b := s.browser(t)
	b.patch("cart", "tea").want(200)
	return b
}

// copy returns a browser with the cookies that b has now. It stands for a request that is already on its way, or for a thief.
func (b *browser) copy() *browser { return b.at(b.shop) }

// at returns a copy that visits another process.
func (b *browser) at(s *shop) *browser { return &browser{b.t, s, maps.Clone(b.cookies)} }

func (b *browser) token() string { return b.cookies[b.shop.cookie] }

func (b *browser) get(path string, headers ...string) *response {
	b.t.Helper()
	return b.send(http.MethodGet, path, nil, headers...)
}

func (b *browser) post(path string, content body, headers ...string) *response {
	b.t.Helper()
	return b.send(http.MethodPost, path, content, headers...)
}

func (b *browser) patch(key string, value any, headers ...string) *response {
	b.t.Helper()
	return b.post("/data", body{"patch": body{key: value}}, headers...)
}

// request returns a request of a script. Each header is a line such as "Origin: null", and replaces the usual one.
func (b *browser) request(method, path string, content []byte, headers ...string) *http.Request {
	r := must.Get(http.NewRequest(method, b.shop.url+path, bytes.NewReader(content)))(b.t)
	for name, value := range b.cookies {
		r.AddCookie(&http.Cookie{Name: name, Value: value})
	}
	usual := []string{"Content-Type: application/json", "Accept-Encoding: gzip", "X-CSRFToken: " + b.cookies["csrftoken"]}
	for _, line := range append(usual, headers...) {
		name, value, _ := strings.Cut(line, ": ")
		r.Header.Set(name, value)
	}
	return r
}

func (b *browser) send(method, path string, content body, headers ...string) *response {
	b.t.Helper()
	var encoded []byte
	if method != http.MethodGet {
		given := body{}
		maps.Copy(given, content)
		maps.DeleteFunc(given, func(_ string, value any) bool { return value == nil })
		encoded = must.Get(json.Marshal(given))(b.t)
	}
	return b.receive(transport.RoundTrip(b.request(method, path, encoded, headers...)))
}

// receive reads a response and keeps its cookies.
func (b *browser) receive(got *http.Response, err error) *response {
	b.t.Helper()
	must.Do(b.t, err)
	defer got.Body.Close()
	for _, cookie := range got.Cookies() {
		if b.cookies[cookie.Name] = cookie.Value; cookie.MaxAge < 0 || cookie.Value == "" {
			delete(b.cookies, cookie.Name)
		}
	}
	var content io.Reader = got.Body
	if got.Header.Get("Content-Encoding") == "gzip" {
		content = must.Get(gzip.NewReader(content))(b.t)
	}
	r := &response{Response: got, browser: b, text: string(must.Get(io.ReadAll(content))(b.t))}
	_ = json.Unmarshal([]byte(r.text), &r.Page) // error pages may be text
	return r
}

type response struct {
	*http.Response
	Page
	browser *browser
	text    string
}

func (r *response) failf(format string, args ...any) {
	r.browser.t.Helper()
	r.browser.t.Logf("%s %s: %s\n%v\n%.300s", r.Request.Method, r.Request.URL.Path, r.Status, r.Header, strings.ReplaceAll(r.text, "xxxxxxxxxx", ""))
	r.browser.t.Fatalf(format, args...)
}

func (r *response) want(status int) *response {
	r.browser.t.Helper()
	if r.StatusCode != status {
		r.failf("want status %d", status)
	}
	return r
}

func (r *response) wantUser(user string) *response {
	r.browser.t.Helper()
	if r.want(200).User != user {
		r.failf("want the user %q", user)
	}
	return r
}

func (r *response) wantData(want string) *response {
	r.browser.t.Helper()
	got := string(must.Get(json.Marshal(r.Data))(r.browser.t))
	if strings.Replace(got, "null", "{}", 1) != want {
		r.failf("want the data %s", want)
	}
	return r
}

// cookie returns the last cookie with this name that the response sets, or nil. The default is the session cookie.
func (r *response) cookie(name ...string) (last *http.Cookie) {
	for _, each := range r.Cookies() {
		if each.Name == cmp.Or(append(name, r.browser.shop.cookie)...) {
			last = each
		}
	}
	return last
}

func (r *response) wantNoCookie() *response {
	r.browser.t.Helper()
	if r.cookie() != nil {
		r.failf("want no session cookie")
	}
	return r
}
