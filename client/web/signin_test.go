package web_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	holdfast "github.com/holdfastdb/holdfast/client"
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

func TestTheOldTokenDoesNotOpenTheStoredTokenWithoutTheServiceKey(t *testing.T) {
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
