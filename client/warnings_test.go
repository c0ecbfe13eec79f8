package holdfast_test

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"reflect"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gorilla/sessions"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/gorillastore"
	"github.com/holdfastdb/holdfast/client/internal/must"
	"github.com/holdfastdb/holdfast/client/scsstore"
	"github.com/holdfastdb/holdfast/client/tokens"
	"github.com/holdfastdb/holdfast/client/twin"
	"github.com/holdfastdb/holdfast/client/web"
	"github.com/holdfastdb/holdfast/client/webhooks"
)

// logLines collects log lines. It is safe for concurrent use.
type logLines struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *logLines) Write(line []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(line)
}

// take returns the lines since the last call.
func (l *logLines) take() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer l.text.Reset()
	return l.text.String()
}

// logged returns a function that returns the lines that have been logged since its last call. The lines have no time.
func logged(t *testing.T) func() string {
	usual, lines := slog.Default(), &logLines{}
	t.Cleanup(func() { slog.SetDefault(usual) })
	slog.SetDefault(slog.New(slog.NewTextHandler(lines, &slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey {
			return slog.Attr{}
		}
		return a
	}})))
	return lines.take
}

func TestWarnings_NameMissingKey(t *testing.T) {
	t.Setenv("HOLDFAST_KEY", "")
	log := logged(t)
	script := &script{answers: []func() (*http.Response, error){problem(401, "login_invalid")}}
	hf := must.Get(holdfast.New(holdfast.Config{Transport: script}))(t)
	defer hf.Close()
	if got := log(); got != "" {
		t.Errorf("a service that only verifies tokens needs no key, but New logs %s", got)
	}
	web.New(hf, web.Config{})
	hf.Items("shop")
	if got := log(); strings.Count(got, "\n") != 1 || !strings.Contains(got, "WARN") || !strings.Contains(got, "HOLDFAST_KEY is not set") {
		t.Errorf("logged %s", got)
	}
	_, err := hf.Create(t.Context(), holdfast.NewSession{UserID: "ada"})
	wantError(t, err, holdfast.ErrKeyInvalid)
	if !strings.Contains(err.Error(), "HOLDFAST_KEY is not set") {
		t.Error(err)
	}
}

// outage is a transport that gives every request the same answer, or none.
type outage func() (*http.Response, error)

func (o outage) RoundTrip(r *http.Request) (*http.Response, error) {
	if o == nil {
		<-r.Context().Done()
		return nil, r.Context().Err()
	}
	return o()
}

func TestWarnings_LogOutageOncePerMinute(t *testing.T) {
	const line = `level=WARN msg="no response from Holdfast for a second" addresses=http://a.invalid`
	for name, nodes := range map[string]struct {
		answer func() (*http.Response, error) // nil: none
		want   string
	}{
		"refuses connections": {refused, line + ` error="holdfast: unreachable: http://a.invalid cannot be reached`},
		"never answers":       {nil, line},
		"has no leader":       {problem(503, "no_leader"), line + ` error="holdfast: no_leader: what to do"`},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				log := logged(t)
				hf := must.Get(holdfast.New(holdfast.Config{Addresses: []string{"a.invalid"}, Key: someKey, Transport: outage(nodes.answer)}))(t)
				defer hf.Close()
				for _, call := range []func(){
					func() { _, _ = hf.Stats(t.Context()) },
					func() {
						for range hf.Events(t.Context(), holdfast.EventFilter{}) { // it ends with the test
						}
					},
				} {
					go call()
					time.Sleep(999 * time.Millisecond)
					synctest.Wait()
					if got := log(); got != "" {
						t.Errorf("logged too early: %s", got)
					}
					time.Sleep(time.Millisecond)
					synctest.Wait()
					if got := log(); !strings.HasPrefix(got, nodes.want) || strings.Count(got, "\n") != 1 {
						t.Errorf("logged %s", got)
					}
					_, _ = hf.Stats(t.Context())
					synctest.Wait()
					if got := log(); got != "" {
						t.Errorf("logged again: %s", got)
					}
					time.Sleep(time.Minute)
				}
			})
		})
	}
}

func TestWarnings_NoneForCallThatIsMeantToWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := logged(t)
		hf := must.Get(holdfast.New(holdfast.Config{Addresses: []string{"a.invalid"}, Key: someKey, Transport: outage(nil)}))(t)
		defer hf.Close()
		_, err := hf.User("ada").RevokeAll(t.Context())
		if got := log(); got != "" || !errors.Is(err, holdfast.ErrUnavailable) {
			t.Errorf("logged %q, and returned %v", got, err)
		}
	})
}

// The proxy variables are read once per process, so the test runs itself with them.
func TestTransport_UsesProxyOnlyForHTTPS(t *testing.T) {
	if os.Getenv("HTTPS_PROXY") != "http://proxy.example.com:3129" {
		again := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		again.Env = append(os.Environ(), "HTTPS_PROXY=http://proxy.example.com:3129", "NO_PROXY=")
		if out, err := again.CombinedOutput(); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
		return
	}
	t.Setenv("HTTP_PROXY", "http://proxy.example.com:3128") // package must drops an inherited one
	for address, want := range map[string]string{"http://node.example.com": "<nil>", "https://node.example.com": "http://proxy.example.com:3129"} {
		request := must.Get(http.NewRequest(http.MethodGet, address, nil))(t)
		if got := fmt.Sprint(must.Get(holdfast.Proxy(request))(t)); got != want {
			t.Errorf("%s goes through %s, want %s", address, got, want)
		}
	}
}

func TestWarnings_NameUnconfirmedNodes(t *testing.T) {
	log := logged(t)
	for missing, warnings := range map[string]int{``: 0, `,"missing":["n3"]`: 2} {
		hf, _ := open(t, says(200, "application/json", `{"revoked":1,"deleted":1`+missing+`}`, "Holdfast-Index", strings.Repeat("a", 16)+".7"))
		revoked := must.Get(hf.Session(someToken).RevokeAll(t.Context()))(t)
		must.Get(hf.Items("shop").DeleteOwned(t.Context(), "ada"))(t)
		must.Get(hf.User("ada").RevokeAll(t.Context(), holdfast.WaitAll()))(t) // also lists nodes that are known to be down
		if got := log(); strings.Count(got, "WARN") != warnings || strings.Count(got, "n3") != warnings || len(revoked.Missing) != warnings/2 {
			t.Errorf("with %s: returned %+v, and logged %s", missing, revoked, got)
		}
	}
}

// printed returns what fmt, slog, and encoding/json make of a pointer and of its target, also in fields of other values.
func printed(pointer any) string {
	type holder struct{ Exported, unexported any }
	var out strings.Builder
	for _, bare := range []any{pointer, reflect.ValueOf(pointer).Elem().Interface()} {
		for _, value := range []any{bare, holder{bare, bare}} {
			for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%q"} {
				fmt.Fprintf(&out, verb, value)
			}
			slog.New(slog.NewTextHandler(&out, nil)).Info("", "value", value)
			slog.New(slog.NewJSONHandler(&out, nil)).Info("", "value", value)
			fmt.Fprint(&out, json.NewEncoder(&out).Encode(value))
		}
	}
	return out.String()
}

func TestPrinting_ShowsNoSecrets(t *testing.T) {
	ctx, hf := t.Context(), twin.New(twin.Config{}).Client()
	defer hf.Close()
	token := must.Get(hf.Create(ctx, holdfast.NewSession{UserID: "ada"}))(t).Token
	session := hf.Session(token)
	must.Get(session.Get(ctx, holdfast.MaxAge(time.Second)))(t)
	source := holdfast.NewTokenSource(holdfast.TokenRequest{Audience: "orders"})
	short := must.Get(source.Token(ctx, session))(t)
	_, rejection := hf.Session(token + "x").Get(ctx)

	scs := scsstore.New(hf.Items("scs"))
	must.Do(t, scs.Commit("scs-token", []byte("x"), time.Now().Add(time.Hour)))

	// A request that deletes a login that has already ended gets its next ID from the store.
	gorilla, request := gorillastore.New(hf.Items("gorilla")), httptest.NewRequest("GET", "/", nil)
	gorilla.LinkSessions, gorilla.Owner = true, func(s *sessions.Session) string { return s.Values["user"].(string) }
	login := must.Get(gorilla.New(request, "session"))(t)
	login.Values["user"] = "bob"
	must.Do(t, gorilla.Save(request, httptest.NewRecorder(), login))
	ended := login.ID
	must.Get(hf.User("bob").RevokeAll(ctx))(t)
	for _, maxAge := range []int{-1, 60} {
		login.Options.MaxAge = maxAge
		must.Do(t, gorilla.Save(request, httptest.NewRecorder(), login))
		login.Values["user"] = "eve"
	}

	hookKey := []byte("the key of the webhook")
	receiver := must.Get(webhooks.New("whsec_" + base64.StdEncoding.EncodeToString(hookKey)))(t)

	secrets := []string{twin.Key, token, short, "login-jwt", "scs-token", ended, login.ID, string(hookKey), fmt.Sprint(hookKey)}
	for _, value := range []any{
		hf, session, session.Device("1"), hf.Login("login-jwt", holdfast.Replaces(token)), hf.User("ada"), hf.Items("shop"), hf.Cluster(),
		source, rejection, scs, gorilla, receiver, web.New(hf, web.Config{}), tokens.New(hf, tokens.Config{Audience: "orders"}),
	} {
		text := printed(value)
		for _, secret := range secrets {
			if strings.Contains(text, secret) {
				t.Errorf("%T shows %s", value, secret)
			}
		}
	}
}
