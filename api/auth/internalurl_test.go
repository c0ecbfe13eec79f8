package auth

import (
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/must"
)

// Providers build the addresses in their discovery document in different ways.
func TestInternalURL_UsedForProviderCalls(t *testing.T) {
	const public = "https://sso.example.com"
	shared := http.DefaultTransport.(*http.Transport)
	defer func(proxy func(*http.Request) (*url.URL, error)) { shared.Proxy = proxy }(shared.Proxy)
	shared.Proxy = func(*http.Request) (*url.URL, error) { return nil, errors.New("HTTP_PROXY is used") }
	for provider, base := range map[string]func(*http.Request) string{
		"Keycloak with a fixed host name": func(*http.Request) string { return public },
		"one that believes the headers of a reverse proxy": func(r *http.Request) string {
			return r.Header.Get("X-Forwarded-Proto") + "://" + r.Header.Get("X-Forwarded-Host")
		},
		"one that only reads the Host header": func(r *http.Request) string { return "http://" + r.Host },
		"one that only knows its own address": func(r *http.Request) string {
			return "http://" + r.Context().Value(http.LocalAddrContextKey).(fmt.Stringer).String()
		},
	} {
		t.Run(provider, func(t *testing.T) {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				switch r.URL.Path {
				case "/realms/shop" + discoveryPath:
					fmt.Fprintf(w, `{"issuer":"%[1]s/realms/shop","jwks_uri":"%[2]s/keys","authorization_endpoint":"%[2]s/auth?a=b","token_endpoint":"%[2]s/token"}`, public, base(r))
				case "/keys":
					w.Write(allKeys())
				case "/token":
					fmt.Fprint(w, r.Host)
				default:
					http.NotFound(w, r)
				}
			}))
			defer server.Close()
			urls := must.Get(ParseInternalURLs([]string{"https://other.example.com=http://other", public + "/=" + server.URL}))(t)
			l := must.Get(OpenLogins(LoginConfig{
				Issuers: []Issuer{{Issuer: public + "/realms/shop", Audiences: []string{testAudience}}}, InternalURLs: urls, Now: func() time.Time { return testNow },
			}))(t)
			defer l.Close()
			if _, err := l.Verify(t.Context(), signFrom(t, public+"/realms/shop")); err != nil {
				t.Error(err)
			}
			console := must.Get(OpenProvider(LoginConfig{Issuers: []Issuer{{Issuer: public + "/realms/shop"}}, InternalURLs: urls}, "console"))(t)
			defer console.Close()
			endpoints, err := console.Endpoints(t.Context())
			if err != nil || endpoints.Authorization != public+"/auth?a=b" || endpoints.Token != public+"/token" {
				t.Fatalf("%+v, %v", endpoints, err)
			}
			response, err := (&http.Client{Transport: console.Transport()}).Post(endpoints.Token, "text/plain", strings.NewReader("code"))
			if err != nil || response.StatusCode != http.StatusOK {
				t.Errorf("the token endpoint: %+v, %v", response, err)
			}
			response.Body.Close()
		})
	}
}

func TestProviderTransport_ProxiesOnlyHTTPS(t *testing.T) {
	shared := http.DefaultTransport.(*http.Transport)
	defer func(proxy func(*http.Request) (*url.URL, error)) { shared.Proxy = proxy }(shared.Proxy)
	shared.Proxy = http.ProxyURL(&url.URL{Scheme: "http", Host: "proxy.example.com"})
	for address, want := range map[string]string{"http://sso.example.com/token": "<nil>", "https://sso.example.com/token": "http://proxy.example.com"} {
		proxy, err := newProviderTransport(nil).Proxy(httptest.NewRequest(http.MethodPost, address, nil))
		if fmt.Sprint(proxy) != want || err != nil {
			t.Errorf("%s goes through %v, want %s; %v", address, proxy, want, err)
		}
	}
}

// The certificate of httptest is for example.com and 127.0.0.1.
func TestInternalURL_CertificateMayHaveEitherName(t *testing.T) {
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	port := server.URL[strings.LastIndexByte(server.URL, ':'):]
	for _, c := range []struct {
		public, internal string
		want             string // part of the error
	}{
		{"https://example.com", "https://localhost" + port, ""},
		{"https://sso.example.net", "https://127.0.0.1" + port, ""},
		{"https://sso.example.net", "https://localhost" + port, "not localhost"},
	} {
		for _, trusted := range []bool{true, false} {
			transport := newProviderTransport([]InternalURL{{c.public, c.internal}})
			if !trusted {
				c.want = "unknown authority"
			} else {
				transport.internal[0].TLSClientConfig.RootCAs = server.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs
			}
			response, err := (&http.Client{Transport: transport}).Get(c.public + "/keys")
			if err == nil {
				response.Body.Close()
			}
			if c.want == "" != (err == nil) || err != nil && !strings.Contains(err.Error(), c.want) {
				t.Errorf("%s at %s, trusted %t: %v", c.public, c.internal, trusted, err)
			}
			transport.CloseIdleConnections()
		}
	}
}

func TestInternalURL_RequiresPublicInternalPair(t *testing.T) {
	for text, want := range map[string]string{
		"https://a=http://b:8080":               "",
		"https://a/x/=http://b/y/":              "",
		"http://keycloak:8080":                  "must be PUBLIC=INTERNAL",
		"https://a=keycloak:8080":               "must be PUBLIC=INTERNAL",
		"https://a=http://user:secret@b":        "must be PUBLIC=INTERNAL",
		"https://a=http://b/?realm=shop":        "must be PUBLIC=INTERNAL",
		"https://a=http://b https://a=http://c": "https://a already has an internal address",
	} {
		urls, err := ParseInternalURLs(strings.Fields(text))
		if want == "" && (err != nil || slices.ContainsFunc(urls, func(u InternalURL) bool { return strings.HasSuffix(u.Public+u.Internal, "/") })) ||
			want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: %v, %v", text, urls, err)
		}
	}
}

func TestInternalURL_ErrorsSayWhatToFix(t *testing.T) {
	server := httptest.NewUnstartedServer(http.NotFoundHandler())
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	urls := []InternalURL{{"https://sso.example.com", server.URL}}
	client := newKeysClient(urls)
	defer client.CloseIdleConnections()
	get := func() error {
		_, err := fetcher{client, fetchTimeout, urls}.get(t.Context(), "https://sso.example.com/keys", nil, 1)
		return err
	}
	if err := get(); err == nil || !strings.Contains(err.Error(), "SSL_CERT_DIR") {
		t.Errorf("a certificate of an unknown authority: %v", err)
	}
	client.Transport.(*providerTransport).internal[0].TLSClientConfig.RootCAs = server.Client().Transport.(*http.Transport).TLSClientConfig.RootCAs
	if err := get(); err == nil || !strings.Contains(err.Error(), server.URL+"/keys (host name sso.example.com) responded with 404") {
		t.Errorf("a proxy that does not know the public name: %v", err)
	}
}
