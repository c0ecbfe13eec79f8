package web_test

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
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

// canceling is a transport that calls cancel after the cluster has executed a login, and before the response arrives.
type canceling struct {
	*twin.Twin
	cancel context.CancelFunc
}

func (t canceling) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := t.Twin.RoundTrip(r)
	if r.URL.Path == "/api/sessions/create/" {
		t.cancel()
	}
	if canceled := r.Context().Err(); canceled != nil {
		return nil, canceled
	}
	return response, err
}

func TestSignIn_SecondClickCancelsFirstRequest(t *testing.T) {
	cluster := twin.New(twin.Config{})
	guest := logIn(t, cluster, "", holdfast.NewSession{Data: map[string]int{"cart": 1}})
	login := holdfast.NewSession{UserID: "ada", Carry: []string{"cart"}}
	first := &canceling{Twin: cluster}
	hf := must.Get(holdfast.New(holdfast.Config{Addresses: []string{"twin.invalid"}, Key: twin.Key, Transport: first}))(t)
	defer hf.Close()
	sessions := web.New(hf, web.Config{})
	requestState(t, sessions, guest, func(w http.ResponseWriter, r *http.Request) error {
		var ctx context.Context
		ctx, first.cancel = context.WithCancel(r.Context())
		_, _ = sessions.SignIn(w, r.WithContext(ctx), login)
		return nil
	})
	second := hf.Session(tokenIn(logIn(t, cluster, guest, login)))
	if data := string(must.Get(second.Get(t.Context()))(t).Data); data != `{"cart":1}` {
		t.Errorf("the second login has the data %s", data)
	}
}
