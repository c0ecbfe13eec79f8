package main

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/ed25519"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/http/httptest"
	"path/filepath"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/api/sso/devprovider"
	"github.com/holdfastdb/holdfast/internal/load"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
)

// checkCells lists the measurements of forward authentication.
var checkCells = []cell{{name: "check-64", profile: load.Get, clients: 64}}

// measureCheck compares /auth/check on three nodes with /oauth2/auth on one oauth2-proxy and one redis-server. The same users log in
// to both, and the same client asks both.
func (b *bench) measureCheck(ctx context.Context) error {
	chosen := b.chosen(checkCells)
	if len(chosen) == 0 {
		return nil
	}
	server := httptest.NewUnstartedServer(nil)
	provider := devprovider.New("http://"+server.Listener.Addr().String(), ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)))
	provider.AccessLifetime, server.Config.Handler = time.Hour, provider
	server.Start()
	defer server.Close()

	sites, err := harness.OnLoopback(filepath.Join(b.work, "check"), nodeCount)
	if err != nil {
		return err
	}
	app := "http://" + sites[0].HTTPAddr
	c, err := b.startCluster(ctx, 0, harness.ClusterConfig{Sites: sites, Args: []string{
		"--auth-apps", "wiki=" + app, "--auth-allow", "staff", "--auth-groups", "admins", "--auth-oidc-issuer", provider.Issuer, "--auth-oidc-client-id", "bench",
		"--trusted-proxies", "127.0.0.0/8", "--insecure-cookies", "--create-rate", "0",
	}})
	if err != nil {
		return err
	}
	stores := []store{c.store("Holdfast")}
	if stores[0].options, err = b.checks(ctx, app+"/auth/login", "/auth/check?app=wiki", c.Addrs()); err != nil {
		return err
	}
	if _, err := oauth2Proxy(); err != nil {
		b.say("NOT COMPARED with oauth2-proxy: %v", err)
	} else {
		other, err := b.startOAuth2Proxy(ctx, provider.Issuer)
		if err != nil {
			return fmt.Errorf("oauth2-proxy: %w", err)
		}
		stores = append(stores, other)
	}
	for _, cell := range chosen {
		if err := b.compare(ctx, cell, stores); err != nil {
			return err
		}
	}
	return c.stop()
}

// oauth2Proxy finds the program in PATH, or where `scripts/ci-packages proxies` installs it.
func oauth2Proxy() (string, error) {
	if path, err := harness.Program("oauth2-proxy"); err == nil {
		return path, nil
	}
	return harness.Program(harness.FromCondaForge("proxies", "oauth2-proxy"))
}

func (b *bench) startOAuth2Proxy(ctx context.Context, issuer string) (store, error) {
	addrs, err := harness.FreeAddrs(2)
	if err != nil {
		return store{}, err
	}
	program, _ := oauth2Proxy() // the caller has checked
	b.noteVersion(ctx, "oauth2-proxy", program, "--version")
	host, port, _ := net.SplitHostPort(addrs[0])
	n := &peerNodes{dir: b.work, name: "oauth2-proxy", children: &b.children}
	listens := func(addr string) error {
		return n.await(ctx, func(ctx context.Context) error {
			conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
			if err != nil {
				return err
			}
			return conn.Close()
		})
	}
	if err := cmp.Or(n.run("", "redis-server", "--bind", host, "--port", port, "--save", "", "--protected-mode", "no"), listens(addrs[0])); err != nil {
		return store{}, n.withLogs(err)
	}
	err = n.run("", program, "--http-address", addrs[1], "--provider", "oidc", "--oidc-issuer-url", issuer, "--client-id", "bench", "--client-secret", "secret",
		"--code-challenge-method", "S256", "--redirect-url", "http://"+addrs[1]+"/oauth2/callback", "--cookie-secret", strings.Repeat("s", 32), "--cookie-secure=false",
		"--email-domain", "*", "--set-xauthrequest", "--set-authorization-header", "--request-logging=false", "--auth-logging=false", "--upstream", "static://200",
		"--session-store-type", "redis", "--redis-connection-url", "redis://"+addrs[0])
	if err = cmp.Or(err, listens(addrs[1])); err != nil {
		return store{}, n.withLogs(err)
	}
	options, err := b.checks(ctx, "http://"+addrs[1]+"/oauth2/start", "/oauth2/auth", addrs[1:])
	return store{name: "oauth2-proxy", options: options, pids: n.pids()}, err
}

// checks logs users in, and returns the options for a load that checks their cookies at random.
func (b *bench) checks(ctx context.Context, login, path string, addrs []string) (load.Options, error) {
	requests := make([][]byte, b.few/10)
	for i := range requests {
		cookies, err := logIn(ctx, login)
		if err != nil {
			return load.Options{}, err
		}
		requests[i] = fmt.Appendf(nil, "GET %s HTTP/1.1\r\nHost: nodes\r\nCookie: %s\r\nX-Forwarded-Method: GET\r\nX-Forwarded-Uri: /\r\n\r\n", path, cookies)
	}
	conns := make([]*bufio.ReadWriter, peerClients)
	return load.Options{Send: func(ctx context.Context, client int, _ string) error {
		if conns[client] == nil {
			conn, err := new(net.Dialer).DialContext(ctx, "tcp", addrs[client%len(addrs)])
			if err != nil {
				return err
			}
			conns[client] = bufio.NewReadWriter(bufio.NewReader(conn), bufio.NewWriter(conn)) // it ends with the server
		}
		err := askCheck(conns[client], requests[rand.IntN(len(requests))])
		if err != nil {
			conns[client] = nil
		}
		return err
	}}, nil
}

// askCheck sends a request, and reads a response without a body. It's much cheaper than http.Client, which shares the cores.
func askCheck(conn *bufio.ReadWriter, request []byte) error {
	_, _ = conn.Write(request) // Flush reports the error
	if err := conn.Flush(); err != nil {
		return err
	}
	status, err := conn.ReadSlice('\n')
	if err == nil && !bytes.HasPrefix(status, []byte("HTTP/1.1 20")) {
		return fmt.Errorf("the check has responded with %q", status)
	}
	for line := status; err == nil && len(line) > len("\r\n"); {
		line, err = conn.ReadSlice('\n')
	}
	return err
}

// logIn follows a login as a new browser, and returns its header Cookie.
func logIn(ctx context.Context, login string) (string, error) {
	jar, err := cookiejar.New(nil)
	if err != nil {
		return "", err
	}
	browser := http.Client{Jar: jar, Timeout: load.DefaultTimeout, CheckRedirect: func(next *http.Request, _ []*http.Request) error {
		if next.URL.Path == "/authorize" {
			next.URL.RawQuery += "&user=ada"
		}
		return nil
	}}
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, login, nil)
	if err != nil {
		return "", err
	}
	response, err := browser.Do(request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	if response.Request.URL.Path != "/" {
		return "", fmt.Errorf("a login has ended with %s at %s", response.Status, response.Request.URL.Path)
	}
	var cookies []string
	for _, cookie := range jar.Cookies(response.Request.URL) {
		cookies = append(cookies, cookie.String())
	}
	return strings.Join(cookies, "; "), nil
}
