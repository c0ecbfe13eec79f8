package web_test

import (
	"bytes"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/internal/must"
	"github.com/holdfastdb/holdfast/client/web"
)

// serve sends a request with headers such as "Origin: null" to a site.
func (s *site) serve(method, path string, headers ...string) *httptest.ResponseRecorder {
	r, w := httptest.NewRequestWithContext(s.t.Context(), method, "https://shop.example"+path, nil), httptest.NewRecorder()
	for _, header := range headers {
		name, value, _ := strings.Cut(header, ": ")
		r.Header.Add(name, value)
	}
	s.server.Config.Handler.ServeHTTP(w, r)
	return w
}

func (s *site) wantUser(want, method string, headers ...string) {
	s.t.Helper()
	if got := s.serve(method, "/user", headers...).Body.String(); got != want {
		s.t.Errorf("%s with %q runs as %q, want %q", method, headers, got, want)
	}
}

func newUserSite(t *testing.T, config web.Config) *site {
	s, _ := newSite(t, config)
	s.mux.HandleFunc("/user", func(w http.ResponseWriter, r *http.Request) {
		if session := web.FromContext(r.Context()); session != nil {
			_, _ = w.Write([]byte(session.UserID))
		}
	})
	return s
}

const handshake = "Sec-WebSocket-Key: x"

func TestHandler_ActingCookieGivesWritesNoSession(t *testing.T) {
	s := newUserSite(t, web.Config{Cookie: web.Cookie{FormerName: "old"}})
	for name, ending := range map[string]string{"__Host-holdfast-acting": "/out", "old-acting": "/in?user=ada"} {
		staff := must.Get(s.hf.Create(t.Context(), holdfast.NewSession{UserID: "staff"}))(t).Token
		own := "Cookie: __Host-holdfast=" + staff
		both := own + "; " + name + "=ended"
		s.wantUser("", "POST", both)
		s.wantUser("", "GET", both, handshake)
		if guest := s.serve("POST", "/in", both); guest.Code != 200 || guest.Header()["Set-Cookie"] != nil {
			t.Errorf("a guest's session: status %d, cookies %q", guest.Code, guest.Header()["Set-Cookie"])
		}
		s.wantUser("staff", "GET", both)
		s.wantUser("staff", "POST", own)

		if w := s.serve("POST", ending, both); w.Code != 200 || !strings.HasPrefix(w.Header().Get("Set-Cookie"), "__Host-holdfast=") {
			t.Errorf("%s: status %d, %s, cookies %q", ending, w.Code, w.Body, w.Header()["Set-Cookie"])
		}
		if _, err := s.hf.Session(staff).Get(t.Context()); !errors.Is(err, holdfast.ErrSessionInvalid) {
			t.Errorf("after %s, reading the staff member's session returns %v", ending, err)
		}
	}
}

func TestHandler_ForeignSocketGetsNoSession(t *testing.T) {
	var log bytes.Buffer
	defer slog.SetDefault(slog.Default())
	slog.SetDefault(slog.New(slog.NewTextHandler(&log, nil)))
	origins := http.NewCrossOriginProtection()
	must.Do(t, origins.AddTrustedOrigin("https://admin.example"))
	s := newUserSite(t, web.Config{Origins: origins})
	cookie := "Cookie: __Host-holdfast=" + must.Get(s.hf.Create(t.Context(), holdfast.NewSession{UserID: "ada"}))(t).Token
	for origin, user := range map[string]string{
		"https://shop.example": "ada", "https://admin.example": "ada", "https://blog.shop.example": "", "null": "",
	} {
		s.wantUser(user, "GET", cookie, handshake, "Origin: "+origin)
		s.wantUser("ada", "GET", cookie, "Origin: "+origin)
	}
	s.wantUser("ada", "GET", cookie, handshake) // not a browser
	if strings.Count(log.String(), "web.Config.Origins") != 1 || !strings.Contains(log.String(), `Host \"shop.example\"`) {
		t.Errorf("want one warning, got %q", &log)
	}
}
