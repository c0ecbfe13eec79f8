package console

import (
	"fmt"
	"net/http"
	"strings"
	"time"
)

// Names of the cookies. If browsers use HTTPS, "__Host-" precedes them, so that no other host can set them.
const (
	loginCookie = "holdfast-console"
	// companyCookie begins the names of the cookies with logins at the company's provider that have begun, one for each.
	companyCookie = "holdfast-console-sso"
)

// forLogin is the purpose for which the login cookie is encrypted.
const forLogin = "login v1"

func (s *Server) cookieName(name string) string {
	if s.secure {
		return "__Host-" + name
	}
	return name
}

// loginCookies returns the names of the cookies that may have a login. New logins get the first one.
//
// Browsers send a cookie to all ports of a host, so the name includes the cluster's ID. Otherwise, the consoles of two clusters at
// 127.0.0.1 would log each other out. The name omits the ID if the node doesn't know it yet. It also omits the ID with an https
// --console-url, because all nodes behind that URL must use the same name, even during an upgrade.
func (s *Server) loginCookies() []string {
	cluster := s.cfg.Cluster()
	if cluster == 0 || strings.HasPrefix(s.cfg.URL, "https:") {
		return []string{loginCookie}
	}
	return []string{fmt.Sprintf("%s-%016x", loginCookie, cluster), loginCookie}
}

func (s *Server) setCookie(w http.ResponseWriter, name, value string, life time.Duration, sameSite http.SameSite) {
	seconds := int(life / time.Second)
	if value == "" {
		seconds = -1 // delete it
	}
	http.SetCookie(w, &http.Cookie{
		Name: s.cookieName(name), Value: value, Path: "/", MaxAge: seconds, Secure: s.secure, HttpOnly: true, SameSite: sameSite,
	})
}

func (s *Server) setLogin(w http.ResponseWriter, l *login) error {
	value, err := s.seals.Seal(forLogin, l)
	if err != nil {
		return err
	}
	s.setCookie(w, s.loginCookies()[0], value, idleLife, http.SameSiteStrictMode)
	return nil
}
