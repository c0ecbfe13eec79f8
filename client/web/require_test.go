package web_test

import (
	"encoding/json"
	"io"
	"net/http"
	"strconv"
	"testing"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/web"
)

// newGuardedSite has pages that need a recent login, a strong one, and the user.
func newGuardedSite(t *testing.T, config web.Config) *site {
	t.Helper()
	s, sessions := newSite(t, config)
	s.handle("POST /imported", func(w http.ResponseWriter, r *http.Request) error { // the time of this login is unknown
		_, err := sessions.SignIn(w, r, holdfast.NewSession{UserID: "ada", Auth: &holdfast.Auth{Method: "import"}})
		return err
	})
	s.handle("POST /again", func(w http.ResponseWriter, r *http.Request) error {
		_, err := sessions.StepUp(w, r, holdfast.Auth{Time: time.Now(), Level: "aal2", Methods: "pwd otp"})
		return err
	})
	page := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "welcome") })
	s.mux.Handle("GET /fresh", sessions.RequireFresh(15*time.Minute)(page))
	s.mux.Handle("GET /strong", sessions.RequireLevel("aal2", "aal3")(page))
	s.mux.Handle("GET /both", sessions.RequireFresh(15*time.Minute, "aal2")(page))
	s.mux.Handle("GET /own", sessions.RefuseImpersonation(page))
	return s
}

func TestRequire_DemandsFreshOrStrongLogin(t *testing.T) {
	s := newGuardedSite(t, web.Config{})
	s.want(s.browser, 401, "Sign in", "GET", "/fresh")
	s.want(s.browser, 200, "", "POST", "/in", "user", "ada")
	s.want(s.browser, 200, "welcome", "GET", "/fresh")
	s.want(s.browser, 200, "", "POST", "/imported")
	fresh := s.want(s.browser, 403, `{"code":"step_up_required"`, "GET", "/fresh")
	if got := fresh.Header.Get("WWW-Authenticate"); got != `Session error="insufficient_user_authentication", max_age=900` {
		t.Errorf("got %s", got)
	}
	strong := s.want(s.browser, 403, `{"acr_values":"aal2 aal3","code":"step_up_required"`, "GET", "/strong")
	if got := strong.Header.Get("WWW-Authenticate"); got != `Session error="insufficient_user_authentication", acr_values="aal2 aal3"` {
		t.Errorf("got %s", got)
	}
	both := s.want(s.browser, 403, `{"acr_values":"aal2","code":"step_up_required"`, "GET", "/both")
	if got := both.Header.Get("WWW-Authenticate"); got != `Session error="insufficient_user_authentication", max_age=900, acr_values="aal2"` {
		t.Errorf("got %s", got)
	}
	s.want(s.browser, 200, "", "POST", "/again")
	s.want(s.browser, 200, "welcome", "GET", "/both")
	s.want(s.browser, 200, "welcome", "GET", "/fresh")
	s.want(s.browser, 200, "welcome", "GET", "/strong")
	s.cluster.Advance(14 * time.Minute)
	s.want(s.browser, 200, "welcome", "GET", "/fresh")
	s.cluster.Advance(2 * time.Minute)
	s.want(s.browser, 403, `{"auth_time":`, "GET", "/fresh")
	s.want(s.browser, 403, `{"acr_values":"aal2","auth_time":`, "GET", "/both")
	s.want(s.browser, 200, "welcome", "GET", "/strong")
}

func TestRequire_UsesCustomStepUpHandler(t *testing.T) {
	s := newGuardedSite(t, web.Config{StepUp: func(w http.ResponseWriter, _ *http.Request, need web.StepUpRequired) {
		w.WriteHeader(http.StatusTeapot)
		_ = json.NewEncoder(w).Encode(need)
	}})
	s.want(s.browser, 200, "", "POST", "/imported")
	s.want(s.browser, 418, `{"MaxAge":900000000000,"Levels":null}`, "GET", "/fresh")
}

func TestRequire_PanicsOnInvalidLevel(t *testing.T) {
	_, sessions := newSite(t, web.Config{})
	for _, level := range []string{"", " ", "aal2 aal3", `"aal2"`} {
		for name, require := range map[string]func(){
			"RequireFresh": func() { sessions.RequireFresh(15*time.Minute, level) },
			"RequireLevel": func() { sessions.RequireLevel("aal2", level) },
		} {
			func() {
				defer func() {
					if recover() == nil {
						t.Errorf("%s accepts the level %q", name, level)
					}
				}()
				require()
			}()
		}
	}
}

func TestFail_TellsRejectionFromOutage(t *testing.T) {
	s, sessions := newSite(t, web.Config{})
	s.mux.HandleFunc("POST /act", func(w http.ResponseWriter, r *http.Request) {
		_, err := sessions.User(r).Impersonate(r.Context(), holdfast.Impersonation{UserID: "ada", Reason: r.FormValue("reason")})
		sessions.Fail(w, r, err)
	})
	s.mux.HandleFunc("POST /fail", func(w http.ResponseWriter, r *http.Request) {
		status, err := strconv.Atoi(r.FormValue("status"))
		if err != nil {
			t.Error(err)
		}
		sessions.Fail(w, r, &holdfast.Error{Code: holdfast.Code(r.FormValue("code")), Status: status})
	})
	s.want(s.browser, 200, "", "POST", "/in", "user", "grace")
	s.want(s.browser, 400, `{"code":"invalid_request","detail":"`, "POST", "/act")
	s.want(s.browser, 409, `{"code":"version_conflict"`, "POST", "/fail", "status", "409", "code", "version_conflict")
	s.want(s.browser, 503, "The session store", "POST", "/fail", "status", "401", "code", "key_invalid")
	s.want(s.browser, 503, "The session store", "POST", "/fail", "status", "404", "code", "unexpected_answer")
}
