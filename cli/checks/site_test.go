package checks

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/server/health"
)

// faultyProxy protects /admin, shows the request's headers on all other pages, and has one fault.
func faultyProxy(fault string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		path := r.URL.Path
		if !strings.HasPrefix(fault, "case") {
			path = strings.ToLower(path)
		}
		forged := r.Header.Get("X-Auth-Request-Tenant") != "" || fault != "underscores" && r.Header.Get("X_Auth_Request_Tenant") != ""
		for name := range r.Header {
			forged = forged || name != fault && regexp.MustCompile("-(User|Email|Groups)$").MatchString(name)
		}
		dots := strings.Contains(path, "..")
		if fault == "encoded dots" {
			dots = strings.Contains(r.RequestURI, "/../")
		}
		switch {
		case fault == "down":
			w.WriteHeader(http.StatusServiceUnavailable)
		case fault == "resolves dots" && dots:
			http.Redirect(w, r, "/admin/x", http.StatusTemporaryRedirect)
		case forged && fault != "removes headers", dots:
			w.WriteHeader(http.StatusBadRequest)
		case path == "/auth/login" && fault != "login":
			http.Redirect(w, r, "https://id.example/authorize?code_challenge=x", http.StatusSeeOther)
		case path == "/auth/login", strings.HasPrefix(path, "/admin"):
			http.Redirect(w, r, "/auth/login?rd=x", http.StatusFound)
		case fault == "case, application down":
			w.WriteHeader(http.StatusBadGateway)
		case fault != "removes headers":
			fmt.Fprint(w, r.Header)
		}
	}
}

func TestDoctorURL_FindsUnsafeProxies(t *testing.T) {
	for _, c := range []struct {
		fault, path string
		want        []string
	}{
		{"", "/admin", nil},
		{"resolves dots", "/admin", nil},
		{"", "", []string{"warn site"}},
		{"down", "/admin", []string{"fail site"}},
		{"login", "/admin", []string{"fail login"}},
		{"case", "/admin", []string{"fail paths"}},
		{"case, application down", "/admin", []string{"warn paths"}},
		{"encoded dots", "/admin", []string{"fail paths"}},
		{"underscores", "/public", []string{"warn site", "fail headers"}},
		{"X-Forwarded-User", "/public", []string{"warn site", "fail headers"}},
		{"Remote-Groups", "/public", []string{"warn site", "fail headers"}},
		{"removes headers", "/public", []string{"warn site", "warn headers"}},
	} {
		proxy := httptest.NewServer(faultyProxy(c.fault))
		var got []string
		for _, f := range (&Doctor{URL: proxy.URL + c.path}).ExamineSite(t.Context()) {
			if f.Level != health.OK {
				got = append(got, f.Level.String()+" "+f.Subject)
			}
		}
		proxy.Close()
		if !slices.Equal(got, c.want) {
			t.Errorf("%q at %q: got %q, want %q", c.fault, c.path, got, c.want)
		}
	}
}

func TestDoctorURL_RejectsOtherAddresses(t *testing.T) {
	for _, text := range []string{"wiki.example.com", "ftp://wiki.example.com", "https://ada:secret@wiki.example.com"} {
		if err := (&Doctor{URL: text}).Check(); err == nil || !strings.Contains(err.Error(), "url: write") {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestDoctorURL_AdvisesNoRetryForUntrustedCertificate(t *testing.T) {
	proxy := httptest.NewTLSServer(faultyProxy(""))
	defer proxy.Close()
	said := fmt.Sprint((&Doctor{URL: proxy.URL + "/admin"}).ExamineSite(t.Context()))
	if !strings.Contains(said, "SSL_CERT_FILE") || strings.Contains(said, "again") {
		t.Error(said)
	}
}
