package web_test

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"net/netip"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/internal/must"
	"github.com/holdfastdb/holdfast/client/twin"
	"github.com/holdfastdb/holdfast/client/web"
)

// site is an application with https, and a browser that sends requests to it.
type site struct {
	t       *testing.T
	cluster *twin.Twin
	hf      *holdfast.Client
	server  *httptest.Server
	browser *http.Client
	mux     *http.ServeMux
}

func newSite(t *testing.T, config web.Config) (*site, *web.Sessions) {
	t.Helper()
	cluster := twin.New(twin.Config{})
	s := &site{t: t, cluster: cluster, hf: cluster.Client(), mux: http.NewServeMux()}
	t.Cleanup(s.hf.Close)
	sessions := web.New(s.hf, config)
	s.server = httptest.NewTLSServer(sessions.Handler(s.mux))
	t.Cleanup(s.server.Close)
	s.browser = s.newBrowser()

	s.handle("GET /who", func(w http.ResponseWriter, r *http.Request) error {
		if session := web.FromContext(r.Context()); session != nil {
			_, err := io.WriteString(w, session.UserID+string(session.Data))
			return err
		}
		_, err := io.WriteString(w, "nobody")
		return err
	})
	s.handle("POST /in", func(w http.ResponseWriter, r *http.Request) error {
		_, err := sessions.SignIn(w, r, holdfast.NewSession{UserID: r.FormValue("user"), Carry: []string{"cart"}})
		return err
	})
	s.handle("POST /set", func(w http.ResponseWriter, r *http.Request) error {
		_, err := sessions.Update(w, r, map[string]string{r.FormValue("key"): r.FormValue("value")})
		return err
	})
	s.handle("POST /out", func(w http.ResponseWriter, r *http.Request) error { return sessions.SignOut(w, r) })
	s.handle("POST /out/everywhere", func(w http.ResponseWriter, r *http.Request) error { return sessions.SignOutEverywhere(w, r) })
	return s, sessions
}

// handle registers a handler. If the handler returns an error, the text of the error is sent as the answer.
func (s *site) handle(pattern string, handler func(http.ResponseWriter, *http.Request) error) {
	s.mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		if err := handler(w, r); err != nil {
			http.Error(w, err.Error(), http.StatusTeapot)
		}
	})
}

func (s *site) newBrowser() *http.Client {
	jar := must.Get(cookiejar.New(nil))(s.t)
	return &http.Client{Transport: s.server.Client().Transport, Jar: jar, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
}

// want sends a request with the browser's cookies, and checks the status and the beginning of the answer.
func (s *site) want(browser *http.Client, status int, begins, method, path string, form ...string) *http.Response {
	s.t.Helper()
	values := url.Values{}
	for i := 0; i < len(form); i += 2 {
		values.Set(form[i], form[i+1])
	}
	request := must.Get(http.NewRequestWithContext(s.t.Context(), method, s.server.URL+path, strings.NewReader(values.Encode())))(s.t)
	request.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	response := must.Get(browser.Do(request))(s.t)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != status || !strings.HasPrefix(string(body), begins) {
		s.t.Fatalf("%s %s: status %d, %q, %v; want %d, %q", method, path, response.StatusCode, body, err, status, begins)
	}
	return response
}

func TestHandler_OutageLogsNobodyOut(t *testing.T) {
	var seen error
	s, _ := newSite(t, web.Config{Failed: func(w http.ResponseWriter, _ *http.Request, err error) {
		seen = err
		w.WriteHeader(http.StatusServiceUnavailable)
	}})
	s.want(s.browser, 200, "", "POST", "/in", "user", "ada")
	s.cluster.SetOutage(true)
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond) // otherwise the client would retry for 10 s
	defer cancel()
	request := httptest.NewRequestWithContext(ctx, "GET", s.server.URL+"/who", nil)
	for _, cookie := range s.browser.Jar.Cookies(request.URL) {
		request.AddCookie(cookie)
	}
	answer := httptest.NewRecorder()
	s.server.Config.Handler.ServeHTTP(answer, request)
	if answer.Code != 503 || answer.Header()["Set-Cookie"] != nil || !errors.Is(seen, holdfast.ErrUnavailable) {
		t.Errorf("status %d, cookies %v, error %v", answer.Code, answer.Header()["Set-Cookie"], seen)
	}
	s.cluster.SetOutage(false)
	s.want(s.browser, 200, "ada", "GET", "/who")
}

func TestUpdate_RevokedSessionSetsNoCookie(t *testing.T) {
	s, sessions := newSite(t, web.Config{})
	s.handle("POST /slow", func(w http.ResponseWriter, r *http.Request) error {
		if _, err := s.hf.User("ada").RevokeAll(r.Context()); err != nil {
			return err
		}
		_, err := sessions.Update(w, r, map[string]int{"n": 1})
		if !errors.Is(err, holdfast.ErrSessionInvalid) || web.FromContext(r.Context()) != nil {
			t.Errorf("update: %v, session %v", err, web.FromContext(r.Context()))
		}
		return nil
	})
	s.want(s.browser, 200, "", "POST", "/in", "user", "ada")
	over := s.want(s.browser, 200, "", "POST", "/slow")
	for _, cookie := range over.Cookies() {
		if cookie.Name == "__Host-holdfast" {
			t.Errorf("it set %v, and might undo a sign-in that was made meanwhile", cookie)
		}
	}
	s.want(s.browser, 200, "nobody", "GET", "/who")
}

func TestHandler_RejectsCrossOriginWrites(t *testing.T) {
	own := http.NewCrossOriginProtection()
	own.SetDenyHandler(http.RedirectHandler("/why", http.StatusSeeOther))
	for _, c := range []struct {
		origins *http.CrossOriginProtection
		site    string
		want    int
	}{{nil, "cross-site", 403}, {nil, "same-site", 403}, {nil, "same-origin", 200}, {nil, "", 200}, {own, "cross-site", 303}} {
		_, sessions := newSite(t, web.Config{Origins: c.origins})
		request, answer, passed := httptest.NewRequest("POST", "https://shop.example/in", nil), httptest.NewRecorder(), false
		request.Header.Set("Sec-Fetch-Site", c.site)
		sessions.Handler(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { passed = true })).ServeHTTP(answer, request)
		if answer.Code != c.want || passed != (c.want == 200) || answer.Header().Get("Vary") != "Cookie" || (answer.Header().Get("Location") == "/why") != (c.want == 303) {
			t.Errorf("from %q: status %d, want %d; passed %t, %v", c.site, answer.Code, c.want, passed, answer.Header())
		}
	}
}

func TestHandler_RejectionNamesOriginAndHost(t *testing.T) {
	_, sessions := newSite(t, web.Config{})
	for origin, want := range map[string]string{
		"http://shop.example:8080":      `(Origin "http://shop.example:8080", Host "shop.example")`,
		`"` + strings.Repeat("a", 5000): `(Origin "\"` + strings.Repeat("a", 99) + `", Host "shop.example")`,
	} {
		request, response := httptest.NewRequest("POST", "http://shop.example/in", nil), httptest.NewRecorder()
		request.Header.Set("Origin", origin)
		sessions.Handler(http.NotFoundHandler()).ServeHTTP(response, request)
		isText := strings.HasPrefix(response.Header().Get("Content-Type"), "text/plain")
		if response.Code != 403 || !isText || !strings.Contains(response.Body.String(), want) {
			t.Errorf("%d %v %s, want %s", response.Code, response.Header(), response.Body, want)
		}
	}
}

// RFC 9110 requires the header WWW-Authenticate in answers with status 401. It also requires that HEAD works wherever
// GET does.
func TestProtect_SendsWWWAuthenticate(t *testing.T) {
	s, sessions := newSite(t, web.Config{})
	s.mux.Handle("GET /account", sessions.Protect(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Header().Set("Account", "ada") })))
	for _, method := range []string{"GET", "HEAD"} {
		if out := s.want(s.browser, 401, "", method, "/account"); out.Header.Get("WWW-Authenticate") != "Session" {
			t.Errorf("%s: %v", method, out.Header)
		}
	}
	s.want(s.browser, 200, "", "POST", "/in", "user", "ada")
	if in := s.want(s.browser, 200, "", "HEAD", "/account"); in.Header.Get("Account") != "ada" {
		t.Errorf("HEAD is answered with %v", in.Header)
	}
}

func TestBehindProxies_FindsClientAddress(t *testing.T) {
	// The table of cases is shared with the tests of the nodes and of the JavaScript and Django clients.
	var table struct {
		Proxies   []netip.Prefix
		Addresses []struct {
			Name, Connection, Client string
			Forwarded                []string
		}
	}
	text, err := os.ReadFile("../testdata/addresses.json")
	if err == nil {
		err = json.Unmarshal(text, &table)
	}
	if err != nil || len(table.Addresses) == 0 {
		t.Fatalf("%d cases, %v", len(table.Addresses), err)
	}
	behind := web.BehindProxies(table.Proxies...)
	for _, c := range table.Addresses {
		request := httptest.NewRequest("GET", "/", nil)
		request.RemoteAddr = "@" // a Unix socket
		if c.Connection != "" {
			request.RemoteAddr = net.JoinHostPort(c.Connection, "1234")
		}
		request.Header["X-Forwarded-For"] = c.Forwarded
		if got := behind(request); got != c.Client {
			t.Errorf("%s: got %q, want %q", c.Name, got, c.Client)
		}
		if got, want := web.BehindProxies()(request), strings.TrimPrefix(c.Connection, "::ffff:"); got != want {
			t.Errorf("%s: without proxies got %q, want %q", c.Name, got, want)
		}
	}
	s, _ := newSite(t, web.Config{})
	s.want(s.browser, 200, "", "POST", "/in", "user", "ada")
	if list, err := s.hf.User("ada").List(t.Context()); err != nil || list.Sessions[0].Device.IP != "127.0.0.1" || !strings.HasPrefix(list.Sessions[0].Device.UserAgent, "Go-http-client") {
		t.Errorf("%+v, %v", list, err)
	}
}
