package console

import (
	"cmp"
	_ "embed"
	"errors"
	"fmt"
	"html/template"
	"math"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/api/auth"
	"github.com/holdfastdb/holdfast/api/sso"
	"github.com/holdfastdb/holdfast/session"
)

// maxFormBytes limits the body of a login.
const maxFormBytes = 4 << 10

//go:embed login/login.html
var loginHTML string

var loginTemplate = template.Must(template.New("login").Parse(loginHTML))

// loginPage is what the login page shows.
type loginPage struct {
	Failure *failedLogin // why the last login failed
	Choose  bool         // the next login at the provider lets the person choose an account
	Notice  string
	Name    string // who is logged in already, or ""
	Next    string // path of the page to show after the login
	Code    string // code of the link that has led here, or ""

	Company string // host of the company's provider, or ""
	Keys    bool   // logins with keys are possible
	Node    string
	Styles  []string
	Icon    string
}

// failedLogin is the reason why a login failed, as the login page shows it.
type failedLogin = sso.Failure

var (
	errNoRights = &failedLogin{Status: http.StatusForbidden, Problem: "Your key or group no longer has access.", Remedy: "Ask the cluster's operators."}
	errOutage   = &failedLogin{
		Status:  http.StatusServiceUnavailable,
		Problem: "This node has lost contact with the other nodes, so it can't tell whether your key was revoked.",
		Remedy:  "Try the console of another node, or wait until the cluster is back. Operator keys that this node already knew still work.",
	}
)

// showPage responds with the login page.
func (s *Server) showPage(w http.ResponseWriter, r *http.Request, status int, page loginPage) {
	page.Keys, page.Company, page.Node = s.cfg.Keys != nil, s.company.host(), s.cfg.NodeID
	page.Next = cmp.Or(page.Next, nextPage(r.FormValue("next")))
	page.Styles, page.Icon = s.styles, s.icon
	w.Header().Set("Content-Type", "text/html; charset=utf-8")
	w.WriteHeader(status)
	if err := loginTemplate.Execute(w, page); err != nil {
		s.cfg.Logger.Debug("sending the login page failed", "error", err)
	}
}

// showFailure responds with the login page and the reason why a login failed.
func (s *Server) showFailure(w http.ResponseWriter, r *http.Request, err error) {
	failed, ok := errors.AsType[*failedLogin](err)
	if !ok {
		s.cfg.Logger.Error("a console login failed", "error", err)
		failed = &failedLogin{Status: http.StatusInternalServerError, Problem: "This node could not log you in.", Remedy: "Its log has the reason. Try another node."}
	}
	if ok && failed.Status >= http.StatusInternalServerError {
		s.faults.Do(func() { s.cfg.Logger.Warn("a console login failed", "error", failed.Problem, "remedy", failed.Remedy) })
	}
	_, other := errors.AsType[*otherAccount](err)
	s.showPage(w, r, failed.Status, loginPage{Failure: failed, Choose: other})
}

// showLogin serves GET /login. If the address contains the code of a link, the page only has a button, which logs in. Opening the
// link must not log in by itself, because chat programs open links to show a preview.
func (s *Server) showLogin(w http.ResponseWriter, r *http.Request) {
	query := r.URL.Query()
	l, staff, ok := s.identify(r)
	page := loginPage{Code: query.Get("code")}
	switch {
	case page.Code != "": // the page has nothing but a button
	case ok && query.Has("late"):
		http.Redirect(w, r, firstPage(staff, "/"), http.StatusSeeOther)
		return
	case ok:
		page.Name, page.Next = nameOf(staff), firstPage(staff, nextPage(query.Get("next")))
	case query.Has("late"):
		s.showFailure(w, r, errNotBegun)
		return
	case query.Get("ended") == "company" && s.company != nil:
		page.Notice = fmt.Sprintf("You are logged out. You may still be logged in at %s, so the next login in this browser might not ask for a password. On a shared computer, log out there too.", s.company.host())
	case query.Has("ended"):
		page.Notice = "You are logged out."
	case l == nil: // the remaining cases say why a login no longer works
	case s.hasEnded(l):
		page.Notice = "Your login has ended."
	case s.awaitsCluster(l):
		page.Failure = errOutage
	default:
		page.Failure = errNoRights
	}
	s.showPage(w, r, http.StatusOK, page)
}

// logIn serves POST /login. The form contains a key, or the code of a link from `holdfast console`.
func (s *Server) logIn(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, maxFormBytes)
	if err := r.ParseForm(); err != nil {
		s.showFailure(w, r, &failedLogin{Status: http.StatusBadRequest, Problem: "The form could not be read.", Remedy: "Paste only the key."})
		return
	}
	if code := r.PostForm.Get("code"); code != "" {
		s.followLink(w, r, code)
		return
	}
	key, err := s.findKey(strings.TrimSpace(r.PostForm.Get("key")))
	if err != nil {
		err = s.countFailure(w, r, err, session.CodeKeyInvalid, "key")
	} else {
		err = s.begin(w, r, loginOf(key), "key", nextPage(r.PostForm.Get("next")))
	}
	if err != nil {
		s.showFailure(w, r, err)
	}
}

// countFailure counts a failed login and records it. It returns the error to show, which differs if too many logins from
// the same address have failed.
func (s *Server) countFailure(w http.ResponseWriter, r *http.Request, err error, code session.Code, method string) error {
	if wait, ok := s.failures.Allow(s.cfg.ClientIP(r), time.Now()); !ok {
		w.Header().Set("Retry-After", strconv.Itoa(int(math.Ceil(wait.Seconds()))))
		return &failedLogin{Status: http.StatusTooManyRequests, Problem: "Too many logins from your address have failed.", Remedy: "Wait a few seconds and try again."}
	}
	if s.rejected.Allow() {
		s.record(r, record{Action: "console.login", Failure: code, Method: method}, auth.Staff{})
	}
	return err
}

// findKey returns the key with this text, if it opens the console.
func (s *Server) findKey(text string) (auth.Key, error) {
	if s.cfg.Keys == nil {
		return auth.Key{}, &failedLogin{Status: http.StatusForbidden, Problem: "This node accepts no keys.", Remedy: "Use single sign-on, or start the node with --keys-file."}
	}
	key, ok := s.cfg.Keys.Find(text)
	if !ok {
		key, ok = s.cfg.Keys.FindLastKnown(text)
	}
	switch {
	case text == "":
		return key, &failedLogin{Status: http.StatusBadRequest, Problem: "The key is missing.", Remedy: "Paste an operator key (hfo_…) or a support key (hfp_…)."}
	case !ok && strings.HasPrefix(text, "hfs_"):
		return key, &failedLogin{Status: http.StatusUnauthorized, Problem: "This is a session token, not a key.", Remedy: "Log in with your own key, then search for the token on the Sessions page."}
	case !ok && s.cfg.Keys.Revoked(text):
		return key, &failedLogin{Status: http.StatusUnauthorized, Problem: "This key was revoked.", Remedy: "Ask the cluster's operators for a new one."}
	case !ok && s.cfg.Keys.Outdated():
		return key, errOutage
	case !ok:
		return key, &failedLogin{Status: http.StatusUnauthorized, Problem: "This node does not know the key.", Remedy: "Check that you have copied all of it. If you have, ask the cluster's operators whether they removed it."}
	case !opensConsole(key):
		return key, &failedLogin{Status: http.StatusForbidden, Problem: "This is a backend's key, which can't open the console.", Remedy: "Create a key for a person: holdfast keys create --role support, or --role operator."}
	}
	return key, nil
}

func opensConsole(key auth.Key) bool {
	return key.Role == auth.RoleOperator || key.Role == auth.RoleSupport
}

// loginOf returns a login with a key.
func loginOf(key auth.Key) *login { return &login{Key: key.Name, KeySum: key.State().Sum} }

// logout serves POST /logout.
func (s *Server) logout(w http.ResponseWriter, r *http.Request) {
	next := "/login?ended"
	if l, staff, ok := s.identify(r); ok {
		if l.Key == "" {
			next += "=company"
		}
		ended := endedLogin{l.ID, l.Begun}
		s.ended.endHere(ended)
		s.record(r, record{Action: "console.logout", Ended: &ended}, staff)
	}
	for _, name := range s.loginCookies() {
		s.setCookie(w, name, "", 0, http.SameSiteStrictMode)
	}
	http.Redirect(w, r, next, http.StatusSeeOther)
}

// nextPage returns the page to show after a login. The text is the parameter "next" of the login page, which anybody can put
// into a link. If it is not a page of the console, for example because it leads to another site, nextPage returns the first page.
func nextPage(text string) string {
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "" || u.Host != "" || path.Clean("/"+u.Path) != u.Path {
		return "/"
	}
	if slices.Contains(pages, u.Path) || slices.Contains(lists, path.Dir(u.Path)) {
		return (&url.URL{Path: u.Path, RawQuery: u.RawQuery}).String()
	}
	return "/"
}

// firstPage returns the page to show to somebody who has logged in. The overview is for operators only.
func firstPage(staff auth.Staff, next string) string {
	if next == "/" && staff.Role == auth.RoleSupport {
		return "/sessions"
	}
	return next
}
