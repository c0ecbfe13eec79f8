package web_test

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/twin"
	"github.com/holdfastdb/holdfast/client/web"
)

func TestSignIn_WarnsOnceOverPlainHTTP(t *testing.T) {
	var table struct {
		Cases []struct {
			About   string
			Warns   bool
			Headers map[string]string
		}
	}
	text, err := os.ReadFile("../testdata/plainhttp.json") // as in the tests of other clients
	if err == nil {
		err = json.Unmarshal(text, &table)
	}
	if err != nil || len(table.Cases) == 0 {
		t.Fatalf("%d cases, %v", len(table.Cases), err)
	}
	usual, log := slog.Default(), &bytes.Buffer{}
	defer slog.SetDefault(usual)
	slog.SetDefault(slog.New(slog.NewTextHandler(log, nil)))
	hf := twin.New(twin.Config{}).Client()
	defer hf.Close()
	for _, c := range table.Cases {
		log.Reset()
		for _, insecure := range []bool{true, false} {
			sessions := web.New(hf, web.Config{InsecureCookies: insecure})
			logIn := sessions.Handler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if _, err := sessions.SignIn(w, r, holdfast.NewSession{}); err != nil {
					t.Error(err)
				}
			}))
			for range 2 {
				request := httptest.NewRequest("GET", "/login", nil)
				for name, value := range c.Headers {
					request.Header.Set(name, value)
				}
				request.Host = c.Headers["Host"]
				logIn.ServeHTTP(httptest.NewRecorder(), request)
			}
		}
		if got := strings.Count(log.String(), "InsecureCookies"); got != 1 && c.Warns || got != 0 && !c.Warns {
			t.Errorf("%s: logged %q", c.About, log)
		}
	}
}
