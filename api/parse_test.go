package api

import (
	"crypto/tls"
	"encoding/json"
	"errors"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/session"
)

func TestConfig_ReportsAllErrors(t *testing.T) {
	err := Config{
		CallConfig: CallConfig{NodeID: "a b", RequestTimeout: -1, RatePerAddress: -1, TrustedProxies: []netip.Prefix{{}}, TrustedOrigins: []string{"example.com"}},
		MaxConns:   -1, AccessLog: "some", Hosts: []string{""}, TLS: &tls.Config{},
	}.Validate()
	if err == nil {
		t.Fatal("accepted")
	}
	for _, part := range []string{"node-id", "request-timeout", "max-conns", "rate-per-address", "access-log", "trusted-proxies", "hosts", "trusted-origins", "tls"} {
		if !strings.Contains(err.Error(), part) {
			t.Errorf("%q does not say %q", err, part)
		}
	}
}

func FuzzParseCreate(f *testing.F) {
	f.Add([]byte(`{"user_id":"u","tenant_id":null,"data":{"a":1},"idle_timeout":"30m","absolute_timeout":"24h","auth":{"issuer":"i","time":"2026-03-01T10:00:00Z"},"carry":["cart"]}`))
	f.Add([]byte(`{"auth":{"time":"0001-01-01T00:00:00Z"},"idle_timeout":"9223372036854775807ns"}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		request, err := parseCreate(body)
		if err != nil {
			if code := session.CodeOf(err); code != session.CodeInvalidRequest {
				t.Errorf("%q: %s", body, code)
			}
			return
		}
		if request.IdleTimeout < 0 || request.AbsoluteTimeout < 0 || request.Data.Bytes() != nil && !json.Valid(request.Data.Bytes()) {
			t.Errorf("%q became %+v", body, request)
		}
		for _, text := range append(request.Carry, request.UserID, request.TenantID, request.Auth.Issuer, request.Auth.Subject, request.Auth.SID, request.Auth.Method) {
			if !utf8.ValidString(text) {
				t.Errorf("%q brought %q", body, text)
			}
		}
	})
}

func FuzzQuery(f *testing.F) {
	f.Add("user_id=a&limit=1&cursor=x")
	f.Add("user_id=%ff;limit=%zz")
	f.Fuzz(func(t *testing.T, query string) {
		c := &request.Call{Request: &http.Request{URL: &url.URL{RawQuery: query}, Header: http.Header{}}}
		c.Caller.Credential = request.CredentialKey
		request, err := listRequest(c)
		if err != nil && session.CodeOf(err) != session.CodeInvalidRequest {
			t.Errorf("%q: %v", query, err)
		}
		if err == nil && (request.Limit < 1 || request.Limit > session.MaxListLimit || session.ValidUserID(request.UserID) != nil) {
			t.Errorf("%q became %+v", query, request)
		}
	})
}

func FuzzLoggable(f *testing.F) {
	f.Add("/api/hfs_0191.secret\r\n\x1b[31m\u2028\u202e\xff")
	f.Fuzz(func(t *testing.T, text string) {
		line := loggable(text)
		if !utf8.ValidString(line) || len(line) > 4*maxLoggedPath || strings.ContainsAny(line, "\r\n\x1b\x00\u2028\u2029\u202e") {
			t.Errorf("%q is logged as %q", text, line)
		}
		if strings.Contains(strings.ToLower(line), "hfk_") {
			t.Errorf("%q is logged as %q", text, line)
		}
	})
}

func TestParseOrigin_NormalizesLikeBrowsers(t *testing.T) {
	var table struct {
		Valid   map[string]string
		Invalid []string
	}
	file, err := os.ReadFile("../client/testdata/origins.json") // as in the tests of the clients
	if err := errors.Join(err, json.Unmarshal(file, &table)); err != nil || len(table.Valid) == 0 {
		t.Fatalf("no cases: %v", err)
	}
	for _, text := range table.Invalid {
		if got, err := request.NormalizeOrigin(text); err == nil {
			t.Errorf("%q is read as %q", text, got)
		}
	}
	for text, want := range table.Valid {
		if got, err := request.NormalizeOrigin(text); got != want || err != nil {
			t.Errorf("%s is read as %q, %v", text, got, err)
		}
	}
}

func TestParseHost_NormalizesLikeClients(t *testing.T) {
	for text, want := range map[string]string{
		"Sessions.example.com": "sessions.example.com", "other.example.com:8443": "other.example.com:8443", "[::1]": "::1", "::1": "::1",
		"[::1]:8080": "[::1]:8080", "my_app": "my_app", "müller.example": "xn--mller-kva.example",
	} {
		if got, err := parseHost(text); err != nil || got != want {
			t.Errorf("%q is read as %q, %v", text, got, err)
		}
	}
}
