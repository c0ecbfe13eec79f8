package redis

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/client/internal/must"
)

// page is the answer of a shop.
type page struct {
	User  string   `json:"user"` // empty if nobody is logged in
	Cart  int      `json:"cart"`
	Users []string `json:"users"` // of /users only
}

// browser keeps the cookies of one visitor of a shop.
type browser struct {
	servers []string // the URLs of the shop's processes
	client  http.Client
}

func newBrowser(t *testing.T, s *openShop) *browser {
	t.Helper()
	jar := must.Get(cookiejar.New(nil))(t)
	return &browser{s.servers, http.Client{Jar: jar, Timeout: 15 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}}
}

// do sends a request to one of the shop's processes.
func (b *browser) do(method, path string) (p page, err error) {
	request, err := http.NewRequest(method, b.servers[rand.IntN(len(b.servers))]+path, nil)
	if err != nil {
		return p, err
	}
	response, err := b.client.Do(request)
	if err != nil {
		return p, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return p, err
	}
	if response.StatusCode != http.StatusOK {
		return p, fmt.Errorf("%s %s: status %d: %.80q", method, path, response.StatusCode, body)
	}
	return p, json.Unmarshal(body, &p)
}

// want sends a request that must be answered with this user and this number of things in the cart.
func (b *browser) want(t *testing.T, method, path, user string, cart int) {
	t.Helper()
	switch p, err := b.do(method, path); {
	case err != nil:
		t.Fatal(err)
	case p.User != user || p.Cart != cart:
		t.Errorf("%s %s: %q has %d things in the cart, want %q and %d", method, path, p.User, p.Cart, user, cart)
	}
}

// copy returns another browser with the same cookies.
func (b *browser) copy(t *testing.T) *browser {
	t.Helper()
	site := must.Get(url.Parse(b.servers[0]))(t)
	other := newBrowser(t, &openShop{servers: b.servers})
	other.client.Jar.SetCookies(site, b.client.Jar.Cookies(site))
	return other
}

// begin sends a POST request without the last byte of its body, and waits until the shop expects the body. The returned function
// sends that byte and returns the status of the answer.
func (b *browser) begin(t *testing.T, path string) (finish func() (status int)) {
	t.Helper()
	site := must.Get(url.Parse(b.servers[0]))(t)
	conn := must.Get(net.Dial("tcp", site.Host))(t)
	t.Cleanup(func() { conn.Close() })
	must.Do(t, conn.SetDeadline(time.Now().Add(b.client.Timeout)))
	in := bufio.NewReader(conn)
	send := func(text string) int {
		if _, err := io.WriteString(conn, text); err != nil {
			t.Fatal(err)
		}
		response := must.Get(http.ReadResponse(in, nil))(t)
		return response.StatusCode
	}
	var cookies []string
	for _, cookie := range b.client.Jar.Cookies(site) {
		cookies = append(cookies, cookie.String())
	}
	head := "POST " + path + " HTTP/1.1\r\nHost: " + site.Host + "\r\nCookie: " + strings.Join(cookies, "; ") +
		"\r\nExpect: 100-continue\r\nContent-Length: 1\r\n\r\n"
	if status := send(head); status != http.StatusContinue {
		t.Fatalf("POST %s: status %d before the body was sent", path, status)
	}
	return func() int { return send(".") }
}
