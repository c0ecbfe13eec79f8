package main

import (
	"net/http"
	"testing"
)

func TestConsole_PrintsOnlyLink(t *testing.T) {
	respond := func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodPost || r.URL.Path != "/login/links/" {
			t.Errorf("asked %s %s", r.Method, r.URL)
		}
		responding(http.StatusCreated, `{"url":"http://127.0.0.1:7610/login?code=X","expires_at":"2026-01-01T00:00:00Z"}`)(w, r)
	}
	code, out, errs := verbAgainst(t, respond, "console")
	if code != exitDone || out != "http://127.0.0.1:7610/login?code=X\n" || errs != "" {
		t.Error(code, out, errs)
	}
}

func TestConsole_SuggestsTunnelForRemoteLoopback(t *testing.T) {
	for _, c := range []struct{ link, addr, want string }{
		{"http://127.0.0.1:7610/login?code=X", "n1.example.com:8080", "ssh -N -L 7610:127.0.0.1:7610 n1.example.com"},
		{"http://[::1]:7610/login?code=X", "https://n1.example.com", "ssh -N -L 7610:[::1]:7610 n1.example.com"},
		{"http://127.0.0.1:7610/login?code=X", "localhost:8080", ""},
		{"https://console.example.com/login?code=X", "n1.example.com:8080", ""},
	} {
		if got := tunnelFor(c.link, c.addr); got != c.want {
			t.Errorf("%s by %s: %q, want %q", c.link, c.addr, got, c.want)
		}
	}
}
