package world

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strings"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
	"github.com/holdfastdb/holdfast/internal/testing/chaos/traffic"
	"github.com/holdfastdb/holdfast/internal/testing/harness"
)

// forwardAuthArgs turn forward authentication on for sessions that a backend creates.
var forwardAuthArgs = []string{"--auth-apps", "wiki=https://wiki.example.com", "--trusted-proxies", "127.0.0.1," + clientAddr}

// newCheck returns the request with which a proxy checks a visitor's cookie.
func (d *Transport) newCheck(ctx context.Context, node int, r *traffic.Request) (*http.Request, error) {
	request, err := http.NewRequestWithContext(ctx, "GET", "http://"+d.addrs[node]+"/auth/check?app=wiki", nil)
	if err != nil {
		return nil, err
	}
	request.Header = http.Header{"Cookie": {"__Host-holdfast=" + r.Token}, "X-Forwarded-Method": {"GET"}, "X-Forwarded-Uri": {"/"}}
	if r.AtLeast != "" {
		request.Header["Cookie"][0] += "; __Host-holdfast-index=" + r.AtLeast
	}
	return request, nil
}

// ReplaceKeys creates and revokes API keys until ctx ends. A new key must work through every node that can respond, and no node may
// accept a key after its revocation was acknowledged. Violations are among the transport's unexpected responses.
func (w *World) ReplaceKeys(ctx context.Context) {
	d := w.Transport
	for n := 0; harness.Pause(ctx, time.Second) == nil; n++ {
		key := newKey()
		hash := fmt.Sprintf("%x", sha256.Sum256([]byte(key)))
		create := fmt.Sprintf(`{"name":"chaos-%d","role":"service","sha256":%q}`, n, hash)
		if d.status(ctx, n%d.Nodes(), "POST", "/cluster/keys/?same_app_as=service", d.operator, create) != http.StatusCreated {
			continue
		}
		d.tryKey(ctx, key, http.StatusOK, "a new API key")
		if d.status(ctx, (n+1)%d.Nodes(), "DELETE", "/cluster/keys/"+hash+"/", d.operator, "") == http.StatusOK {
			d.tryKey(ctx, key, http.StatusUnauthorized, "a revoked API key")
		}
	}
}

func newKey() string {
	secret := make([]byte, 32)
	rand.Read(secret)
	return "hfk_" + base64.RawURLEncoding.EncodeToString(secret)
}

// tryKey uses a key through every node.
func (d *Transport) tryKey(ctx context.Context, key string, want int, what string) {
	for node := range d.Nodes() {
		switch got := d.status(ctx, node, "GET", "/api/stats/", key, ""); got {
		case 0, http.StatusServiceUnavailable:
		case want:
			d.count("api_keys")
		default:
			d.note(fmt.Sprintf("%s got status %d", what, got))
		}
	}
}

// status sends a request with an API key, and returns the status of the response, or 0 if there is none.
func (d *Transport) status(ctx context.Context, node int, method, path, key, body string) int {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, "http://"+d.addrs[node]+path, strings.NewReader(body))
	if err != nil {
		return 0
	}
	setHeaders(request, &traffic.Request{}, "Bearer "+key, body != "")
	response, err := d.clients[node].RoundTrip(request)
	if err != nil {
		return 0
	}
	defer response.Body.Close()
	_, _ = io.Copy(io.Discard, response.Body) // so that the connection can be reused
	return response.StatusCode
}

// countFeature adds a response to the total of the feature that it tests, such as the Redis port. Failed requests don't count.
func (d *Transport) countFeature(r *traffic.Request, a *traffic.Response) {
	switch {
	case a.Outcome == history.Unknown || a.Outcome == history.Rejected:
	case r.Redis:
		d.count("redis")
	case linked(r):
		d.count("linked")
	case r.Kind == history.Issue && r.Proxied:
		d.count("forward_auth")
	case r.Kind == history.RevokeAll && r.Tenant:
		d.count("revoke_all")
	}
}

func (d *Transport) count(feature string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.byFeature[feature]++
}

// ByFeature returns how many responses were checked for some features.
func (d *Transport) ByFeature() map[string]int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return maps.Clone(d.byFeature)
}
