package web_test

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/internal/must"
	"github.com/holdfastdb/holdfast/client/twin"
	"github.com/holdfastdb/holdfast/client/web"
)

// requestState sends a request with these cookies to a page that uses the session, and returns the answer.
func requestState(t *testing.T, sessions *web.Sessions, cookies string, page func(http.ResponseWriter, *http.Request) error) *httptest.ResponseRecorder {
	t.Helper()
	request, answer := httptest.NewRequest("GET", "https://shop.example.com/", nil), httptest.NewRecorder()
	request.Header.Set("Cookie", cookies)
	sessions.Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := page(w, r); err != nil {
			t.Error(err)
		}
	})).ServeHTTP(answer, request)
	return answer
}

// wantUser sends a request with these cookies, and checks that it has the session of this user.
func wantUser(t *testing.T, sessions *web.Sessions, cookies, user string) {
	t.Helper()
	requestState(t, sessions, cookies, func(_ http.ResponseWriter, r *http.Request) error {
		if session := web.FromContext(r.Context()); session == nil || session.UserID != user {
			return fmt.Errorf("with %s the session is %+v, want that of %s", cookies, session, user)
		}
		return nil
	})
}

func TestCookie_FollowsConfig(t *testing.T) {
	for _, c := range []struct {
		cookie web.Cookie
		want   string // name and attributes
	}{
		{web.Cookie{}, "__Host-holdfast; Path=/; Max-Age=86400; HttpOnly; Secure; SameSite=Lax"},
		{
			web.Cookie{Name: "__Secure-login", Domain: "example.com", Path: "/app", SameSite: http.SameSiteStrictMode, MaxAge: time.Hour},
			"__Secure-login; Path=/app; Domain=example.com; Max-Age=3600; HttpOnly; Secure; SameSite=Strict",
		},
		{web.Cookie{MaxAge: web.UntilBrowserCloses}, "__Host-holdfast; Path=/; HttpOnly; Secure; SameSite=Lax"},
		{
			web.Cookie{SameSite: http.SameSiteNoneMode, Partitioned: true},
			"__Host-holdfast; Path=/; Max-Age=86400; HttpOnly; Secure; SameSite=None; Partitioned",
		},
	} {
		sessions := web.New(twin.New(twin.Config{}).Client(), web.Config{Cookie: c.cookie})
		in := requestState(t, sessions, "", func(w http.ResponseWriter, r *http.Request) error {
			_, err := sessions.SignIn(w, r, holdfast.NewSession{UserID: "ada"})
			return err
		}).Header()["Set-Cookie"]
		token, attributes, _ := strings.Cut(in[0], "; ")
		name, _, _ := strings.Cut(token, "=")
		if got := strings.Replace(name+"; "+attributes, "=86399", "=86400", 1); got != c.want || len(in) != 2 {
			t.Errorf("got  %q\nwant %q and the index", in, c.want)
		}
		wantUser(t, sessions, token, "ada")
		out := requestState(t, sessions, token, func(w http.ResponseWriter, r *http.Request) error { return sessions.SignOut(w, r) }).Result().Cookies()
		if c.cookie.Domain != "" || c.cookie.Partitioned { // a cookie from before that was configured must be deleted too
			if out[0].Name != name || out[0].MaxAge != -1 || out[0].Domain != "" || out[0].Path != "/" || out[0].Partitioned {
				t.Errorf("a log out leaves the cookie of the host alone: %v", out)
			}
			out = out[1:]
		}
		if len(out) != 2 || out[0].Name != name || out[1].Name != name+"-index" || out[0].MaxAge != -1 || out[1].MaxAge != -1 || out[0].Domain != c.cookie.Domain || out[0].Partitioned != c.cookie.Partitioned {
			t.Errorf("a log out sets %v", out)
		}
	}
}

func TestCookie_RejectsInvalidConfig(t *testing.T) {
	for _, c := range []struct {
		config web.Config
		want   string
	}{
		{web.Config{Cookie: web.Cookie{Domain: "example.com"}}, "choose a name without __Host-"},
		{web.Config{Cookie: web.Cookie{Path: "/app"}}, "choose a name without __Host-"},
		{web.Config{Cookie: web.Cookie{Name: "__Host-x"}, InsecureCookies: true}, "without Secure"},
		{web.Config{Cookie: web.Cookie{SameSite: http.SameSiteNoneMode}, InsecureCookies: true}, "SameSite=None"},
		{web.Config{Cookie: web.Cookie{Partitioned: true}}, "SameSiteNoneMode"},
		{web.Config{Cookie: web.Cookie{Name: "a b"}}, "cannot be set"},
		{web.Config{Cookie: web.Cookie{Name: "x", Domain: "https://example.com"}}, "cannot be set"},
		{web.Config{Cookie: web.Cookie{Name: "x", Path: "app"}}, "must begin with /"},
		{web.Config{Cookie: web.Cookie{FormerName: "__Host-holdfast"}}, "former name"},
	} {
		if err := c.config.Validate(); err == nil || !strings.Contains(err.Error(), c.want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%+v: got %v, want one fault with %q", c.config.Cookie, err, c.want)
		}
	}
	if err := (web.Config{Cookie: web.Cookie{Domain: "example.com"}, InsecureCookies: true}).Validate(); err != nil {
		t.Errorf("a name without __Host- may have a domain: %v", err)
	}
}

func TestCookie_LoginsSurviveConfigChange(t *testing.T) {
	cluster := twin.New(twin.Config{})
	hf := cluster.Client()
	defer hf.Close()
	logIn := func(user string) string {
		cluster.Advance(time.Second)
		created := must.Get(hf.Create(t.Context(), holdfast.NewSession{UserID: user}))(t)
		return created.Token
	}
	older, newer := logIn("ada"), logIn("bob")
	shared := web.New(hf, web.Config{Cookie: web.Cookie{Name: "login", Domain: "example.com", FormerName: "__Host-holdfast"}})
	for cookies, user := range map[string]string{
		"__Host-holdfast=" + older:                             "ada",
		"login=" + older + "; login=" + newer:                  "bob",
		"login=" + newer + "; login=" + older:                  "bob",
		"login=" + older + "; __Host-holdfast=" + newer:        "bob",
		"login=" + newer + "; __Host-holdfast=" + older:        "bob",
		"login=rubbish; login=; __Host-holdfast=" + older:      "ada",
		"login=" + older + "; login=hfs_rubbish.x":             "ada",
		"login-index=x; login=" + older + "; login-index=also": "ada",
	} {
		wantUser(t, shared, cookies, user)
	}
	// Another host can set the cookie "login", but no cookie with the prefix __Host-. So the token in "login" must not be
	// used, although it is newer.
	safe := web.New(hf, web.Config{Cookie: web.Cookie{FormerName: "login"}})
	wantUser(t, safe, "login="+newer+"; __Host-holdfast="+older, "ada")
	// Browsers keep a partitioned cookie next to one that was set before Partitioned was configured.
	wantUser(t, safe, "__Host-holdfast="+older+"; __Host-holdfast="+newer, "bob")

	out := requestState(t, shared, "__Host-holdfast="+older, func(w http.ResponseWriter, r *http.Request) error { return shared.SignOut(w, r) })
	var gone []string
	for _, cookie := range out.Result().Cookies() {
		if cookie.MaxAge == -1 {
			gone = append(gone, cookie.Name+" "+cookie.Domain)
		}
	}
	if want := []string{"login ", "__Host-holdfast ", "login example.com", "login-index example.com"}; !slices.Equal(gone, want) {
		t.Errorf("a log out takes away %q, want %q", gone, want)
	}
}
