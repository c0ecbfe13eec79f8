package web_test

import (
	"context"
	"crypto/sha256"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/internal/must"
	"github.com/holdfastdb/holdfast/client/twin"
	"github.com/holdfastdb/holdfast/client/web"
)

// logIn sends a login with these cookies to a new process of the application, and returns the cookies of the answer.
func logIn(t *testing.T, cluster *twin.Twin, cookies string, session holdfast.NewSession) string {
	t.Helper()
	hf := cluster.Client()
	defer hf.Close()
	return logInThrough(t, hf, cookies, session)
}

func logInThrough(t *testing.T, hf *holdfast.Client, cookies string, session holdfast.NewSession) string {
	t.Helper()
	sessions := web.New(hf, web.Config{})
	answer := requestState(t, sessions, cookies, func(w http.ResponseWriter, r *http.Request) error {
		_, err := sessions.SignIn(w, r, session)
		return err
	})
	return sent(answer)
}

func sent(answer *httptest.ResponseRecorder) string {
	var pairs []string
	for _, cookie := range answer.Result().Cookies() {
		pairs = append(pairs, cookie.Name+"="+cookie.Value)
	}
	return strings.Join(pairs, "; ")
}

// tokenIn returns the value of the first cookie, which contains the token.
func tokenIn(cookies string) string {
	first, _, _ := strings.Cut(cookies, ";")
	_, token, _ := strings.Cut(first, "=")
	return token
}

func TestSignIn_OldTokenSetsNoCookieForFiveSeconds(t *testing.T) {
	const second = time.Second
	for name, c := range map[string]struct {
		slowLogin, pause, slowGuest time.Duration
		repeated, getsCookie        bool
	}{
		"at once":                 {},
		"after five seconds":      {pause: 5 * second},
		"later":                   {pause: 5*second + time.Millisecond, getsCookie: true},
		"a slow request":          {pause: 4 * second, slowGuest: 30 * second},
		"after a slow login":      {slowLogin: 10 * second, pause: 4 * second},
		"long after a slow login": {slowLogin: 10 * second, pause: 6 * second, getsCookie: true},
		"after a repeated login":  {repeated: true, pause: 4 * second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster, ada := twin.New(twin.Config{}), holdfast.NewSession{UserID: "ada"}
				hf := cluster.Client()
				defer hf.Close()
				sessions, old := web.New(hf, web.Config{}), logInThrough(t, hf, "", holdfast.NewSession{})
				if c.repeated {
					logInThrough(t, hf, old, ada)
					time.Sleep(10 * second)
				}
				requestState(t, sessions, old, func(w http.ResponseWriter, r *http.Request) error {
					_, err := sessions.SignIn(w, r, ada)
					time.Sleep(c.slowLogin)
					return err
				})
				time.Sleep(c.pause)
				response := requestState(t, sessions, old, func(w http.ResponseWriter, r *http.Request) error {
					time.Sleep(c.slowGuest)
					_, err := sessions.SignIn(w, r, holdfast.NewSession{})
					return err
				})
				if cookies := sent(response); (cookies != "") != c.getsCookie {
					t.Errorf("got the cookies %q", cookies)
				}
			})
		})
	}
}

// withKey is a transport that replaces the service key of each request.
type withKey struct {
	*twin.Twin
	key string
}

func (t withKey) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.Header.Set("Authorization", "Bearer "+t.key)
	return t.Twin.RoundTrip(r)
}

func TestSignIn_StoredTokenNeedsServiceKey(t *testing.T) {
	cluster := twin.New(twin.Config{})
	guest := logIn(t, cluster, "", holdfast.NewSession{})
	login := holdfast.NewSession{UserID: "ada"}
	first := tokenIn(logIn(t, cluster, guest, login))

	other, err := holdfast.New(holdfast.Config{
		Addresses: []string{"twin.invalid"}, Key: "hfk_other", Transport: withKey{cluster, twin.Key},
	})
	if err != nil {
		t.Fatal(err)
	}
	defer other.Close()
	if got := tokenIn(logInThrough(t, other, guest, login)); got == "" || got == first {
		t.Errorf("with another service key, the login got %q; the stored token is %q", got, first)
	}
	if got := tokenIn(logIn(t, cluster, guest, login)); got != first {
		t.Errorf("with the same service key, the login got %q, want %q", got, first)
	}
}

// hooked is a transport that calls a function after the cluster has executed a request, and before the response arrives.
type hooked struct {
	*twin.Twin
	after func(*http.Request)
}

func (t hooked) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := t.Twin.RoundTrip(r)
	t.after(r)
	if canceled := r.Context().Err(); canceled != nil {
		if err == nil {
			response.Body.Close()
		}
		return nil, canceled
	}
	return response, err
}

// cancelLogin sends a login that the browser cancels during the first call whose method and path begin with "at", or before any
// call if "at" is empty. The function "then" runs right after the cancellation.
func cancelLogin(t *testing.T, cluster *twin.Twin, cookies string, login holdfast.NewSession, at string, then func()) {
	t.Helper()
	var cancel func()
	transport := hooked{cluster, func(r *http.Request) {
		if cancel != nil && strings.HasPrefix(r.Method+" "+r.URL.Path, at) {
			cancel()
		}
	}}
	hf := must.Get(holdfast.New(holdfast.Config{Addresses: []string{"twin.invalid"}, Key: twin.Key, Transport: transport}))(t)
	defer hf.Close()
	sessions := web.New(hf, web.Config{})
	requestState(t, sessions, cookies, func(w http.ResponseWriter, r *http.Request) error {
		ctx, stop := context.WithCancel(r.Context())
		defer stop()
		cancel = sync.OnceFunc(func() { stop(); then() })
		if at == "" {
			cancel()
		}
		_, _ = sessions.SignIn(w, r.WithContext(ctx), login)
		return nil
	})
}

func wantCart(t *testing.T, cluster *twin.Twin, cookies string) {
	t.Helper()
	hf := cluster.Client()
	defer hf.Close()
	if data := string(must.Get(hf.Session(tokenIn(cookies)).Get(t.Context()))(t).Data); data != `{"cart":1}` {
		t.Errorf("the browser's session has the data %s", data)
	}
}

var (
	guestWithCart = holdfast.NewSession{Data: map[string]int{"cart": 1}}
	loginWithCart = holdfast.NewSession{UserID: "ada", Carry: []string{"cart"}}
)

func TestSignIn_SecondClickCancelsFirstRequest(t *testing.T) {
	for name, at := range map[string]string{"before": "", "at the claim": "PUT /api/items/", "at the login": "POST /api/sessions/create/"} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster, began := twin.New(twin.Config{}), time.Now()
				guest, second := logIn(t, cluster, "", guestWithCart), make(chan string, 1)
				cancelLogin(t, cluster, guest, loginWithCart, at, func() {
					go func() { second <- logIn(t, cluster, guest, loginWithCart) }()
					synctest.Wait()
				})
				wantCart(t, cluster, <-second)
				if waited := time.Since(began); waited > time.Second {
					t.Errorf("the second login waited for %s", waited)
				}
				if late := logIn(t, cluster, guest, holdfast.NewSession{}); late != "" {
					t.Errorf("a late request overwrites the login with the cookies %q", late)
				}
			})
		})
	}
}

// The browser can't get the cookie of a request that it has canceled.
func TestSignIn_CanceledRequestKeepsGuestSession(t *testing.T) {
	for name, c := range map[string]struct {
		at          string
		afterOthers bool // the item of an earlier login is still empty
	}{
		"before the login": {},
		"at the claim":     {at: "PUT /api/items/"},
		"while it waits":   {at: "GET /api/items/", afterOthers: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := twin.New(twin.Config{})
				hf, guest := cluster.Client(), logIn(t, cluster, "", guestWithCart)
				defer hf.Close()
				if c.afterOthers {
					name := fmt.Sprintf("%x", sha256.Sum256([]byte(tokenIn(guest))))
					must.Get(hf.Items("holdfast.sign-ins").Set(t.Context(), name, nil, time.Minute))(t)
				}
				cancelLogin(t, cluster, guest, loginWithCart, c.at, func() {})
				wantCart(t, cluster, guest)
			})
		})
	}
}
