package forward_test

import (
	"bufio"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"

	. "github.com/holdfastdb/holdfast/api/internal/apitest"
)

// rawCheck sends a request with the browser's cookie, but without a client, which would correct it. "|" separates the headers.
func (b *browser) rawCheck(method, query, headers string) *http.Response {
	conn := Must(new(net.Dialer).DialContext(b.T.Context(), "tcp", b.Addr))
	defer conn.Close()
	Must(fmt.Fprintf(conn, "%s /auth/check?%s HTTP/1.1\r\nCookie: __Host-holdfast=%s\r\n%s\r\n\r\n", method, query, b.token(), strings.ReplaceAll(headers, "|", "\r\n")))
	response := Must(http.ReadResponse(bufio.NewReader(conn), &http.Request{Method: method}))
	response.Body.Close()
	return response
}

func TestCheck_ReadsOnlyTheNamedProxy(t *testing.T) {
	const (
		ingress = "app=wiki&proxy=ingress-nginx"
		get     = "Host: holdfast|X-Auth-Request-Redirect: /|X-Original-Method: GET|X-Original-URL: "
		post    = "Host: holdfast|X-Original-Method: POST|X-Original-URL: " + wikiURL + "/"
		envoy   = "app=wiki&proxy=envoy&uri="
		admins  = "app=wiki&groups=admins&proxy=envoy&uri="
		wiki    = "Host: wiki.example"
		// A visitor can send each of these.
		forwarded = "|X-Forwarded-Method: GET|X-Forwarded-Uri: /|X-Forwarded-Host: wiki.example"
		original  = "|X-Original-Method: GET|X-Original-URL: " + wikiURL + "/"
		crossSite = "|Sec-Fetch-Site: cross-site"
	)
	bob := newSite(t, nil).loggedIn("bob")
	for _, test := range []struct {
		method, query, headers string
		status                 int
	}{
		{"GET", ingress, get + wikiURL + "/100%?next=/../a", 200},
		{"GET", ingress, get + wikiURL + "/|X-Forwarded-Host: blog.example|X-Forwarded-Uri: /../a", 200},
		{"GET", ingress, get + "https://blog.example/" + forwarded, 400},
		{"GET", ingress, get + wikiURL + "/a/../b" + forwarded, 403},
		{"GET", ingress, get + wikiURL + "?/a/../b", 403},
		{"GET", ingress, get + wikiURL + "/%2561dmin", 403},
		{"GET", ingress, get + wikiURL + "/|X-Auth-Request-Claim-1: forged", 403},
		{"GET", ingress, post, 200},
		{"GET", ingress, post + crossSite + forwarded, 403},
		{"GET", ingress, post + original, 400},
		{"GET", ingress, wiki + forwarded, 400},
		{"GET", ingress + "&emails=bob:example.com", post, 200},
		{"GET", ingress + "&emails=:example.org", post, 403},
		{"GET", ingress + "&preflight=allow", post, 400},
		{"POST", ingress, post, 405},

		{"GET", envoy + "/100%?app=blog&groups=admins&x;y#", wiki, 200},
		{"HEAD", envoy + "/", wiki + "|X-Forwarded-Host: blog.example", 200},
		{"PROPFIND", envoy + "/", wiki + "|Content-Length: 0", 200},
		{"POST", envoy + "/", wiki + crossSite + forwarded + original, 403},
		{"POST", envoy + "/", wiki + "|Origin: https://other.example", 403},
		{"GET", envoy + "/", wiki + crossSite + "|Sec-WebSocket-Version: 13", 403},
		{"GET", envoy + "/", "Host: blog.example" + forwarded + original, 400},
		{"GET", envoy + "/", wiki + "|X-Auth-Request-Redirect: /", 403},
		{"GET", envoy + "/a/%2e%2e/b", wiki + forwarded + original, 403},
		{"GET", envoy + "//x/admin", wiki, 403},
		{"OPTIONS", envoy + "*", wiki, 403},
		{"GET", envoy, wiki, 400},
		{"GET", admins + "/,staff", wiki, 403},
		{"GET", admins + "/&groups=staff&proxy=envoy&uri=/", wiki, 403},
		{"GET", admins + "/%26groups=staff?app=wiki&proxy=ingress-nginx", wiki + original, 403},
		{"OPTIONS", admins + "/&preflight=allow", wiki + "|Origin: https://other.example|Access-Control-Request-Method: PUT", 403},
		{"GET", "app=wiki&groups=admins" + "/,staff&proxy=envoy&uri=/", wiki, 400}, // the operator has left the marker out
		{"GET", "proxy=envoy&app=wiki&groups=admins" + "/,staff", wiki, 400},

		{"GET", "app=wiki", wiki + original, 400},
		{"GET", "app=wiki", wiki + forwarded + "|X-Auth-Request-Redirect: /", 403},
		{"GET", "app=wiki&proxy=nginx", wiki + forwarded, 400},
		{"POST", "app=wiki", wiki + forwarded, 405},
	} {
		if got := bob.rawCheck(test.method, test.query, test.headers); got.StatusCode != test.status {
			t.Errorf("%s %s with %s: %s, want %d", test.method, test.query, test.headers, got.Status, test.status)
		}
	}
}

func TestCheck_RejectionNamesOriginAndHost(t *testing.T) {
	bob := newSite(t, nil).loggedIn("bob")
	const query = "app=wiki&proxy=ingress-nginx"
	bob.check(query, "X-Original-Method: POST", "X-Original-URL: "+wikiURL+"/", "Origin: "+wikiURL+":8443").
		Want(403).Has(`(Origin \"https://wiki.example:8443\", Host \"wiki.example\")`)
}

func TestCheck_EnvoyRedirectsOnlyNavigations(t *testing.T) {
	b := newSite(t, nil).browser()
	const query, page = "app=wiki&proxy=envoy&uri=/page?a=1&b=%26", "Host: wiki.example|Accept: text/html"
	got := b.rawCheck("GET", query, page)
	Same(t, 302, got.StatusCode)
	Same(t, wikiURL+"/auth/login?rd=%2Fpage%3Fa%3D1%26b%3D%2526", got.Header.Get("Location"))
	Same(t, 401, b.rawCheck("POST", query, page).StatusCode)
}

func TestLogin_IngressNginxLeavesNoCookieInTheBackground(t *testing.T) {
	b := newSite(t, nil).browser()
	b.check("app=wiki&proxy=ingress-nginx", "Accept: text/html", "X-Original-Method: GET", "X-Original-URL: "+wikiURL+"/").Want(401)
	const signIn = "/auth/login?proxy=ingress-nginx&rd=%2Fpage%3Fa%3D1"
	b.send("GET", signIn, "Sec-Fetch-Mode: cors").Want(401)
	Same(t, 0, len(b.cookies))
	b.logIn("ada", signIn).WantHeader("Location", wikiURL+"/page?a=1")
}
