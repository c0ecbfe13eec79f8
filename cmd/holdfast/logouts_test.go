package main

import (
	"crypto/rand"
	"crypto/rsa"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/golang-jwt/jwt/v5"

	"github.com/holdfastdb/holdfast/internal/testing/must"
	"github.com/holdfastdb/holdfast/internal/testing/testkit"
	"github.com/holdfastdb/holdfast/server/node/nodetest"
)

// Ory Hydra's logout tokens name only a sid, and it sends each only once.
func TestBackChannelLogout_SIDOnlyLogoutIsNotLost(t *testing.T) {
	const issuer = "https://sso.shop.example"
	key := must.Get(rsa.GenerateKey(rand.Reader, 2048))(t)
	standIn(t, key, map[string]string{
		issuer + "/.well-known/openid-configuration": `{"issuer": "` + issuer + `", "jwks_uri": "` + issuer + `/keys"}`,
		issuer + "/keys": `{"keys": [{{key}}]}`,
	})
	c := nodetest.NewCluster(t, 2, "--jwt-issuer", issuer, "--jwt-audience", "shop-web")
	operated(c)
	first, second := c.Nodes[0], c.Nodes[1]
	login := func(auth string) string {
		t.Helper()
		body := fmt.Sprintf(`{"user_id": "ada", "auth": {"issuer": "%s", "subject": "ada"%s}}`, issuer, auth)
		created := first.Ask("POST", "/api/sessions/create/", "Bearer "+c.Service, body)
		if created.Status != http.StatusCreated {
			t.Fatal(created)
		}
		return "Session " + created.Member(t, "token").(string)
	}
	logOut := func(want int) {
		t.Helper()
		claims := `{"iss": "` + issuer + `", "aud": ["shop-web"], "sid": "d1ba5224", "iat": 1755540757, ` + backchannelEvent + `}`
		token := issue(t, key, "{}", claims, jwt.MapClaims{"jti": rand.Text()})
		got := first.Ask("POST", "/api/backchannel-logout/", "", url.Values{"logout_token": {token}}.Encode(), "Content-Type", "application/x-www-form-urlencoded")
		if got.Status != want || want == http.StatusOK && got.Member(t, "revoked") != 0.0 {
			t.Fatal(got)
		}
	}
	status := func(n *nodetest.Node, session string) int {
		return n.Ask("GET", "/api/sessions/current/", session, "").Status
	}

	live := login("")
	logOut(http.StatusOK)
	testkit.Eventually(t, "the other node says that the logout could end nothing", func() bool {
		return strings.Contains(second.Ask("GET", "/cluster/findings/", "Bearer "+c.Operator, "").Body, "end no sessions")
	})

	over := login(`, "sid": "d1ba5224"`)
	second.Stop()
	logOut(http.StatusServiceUnavailable)
	if got := status(first, over); got != http.StatusUnauthorized {
		t.Errorf("without a majority: %d", got)
	}
	second.Start()
	second.AwaitReady()
	testkit.Eventually(t, "the logout holds on both nodes", func() bool {
		return status(second, over) == http.StatusUnauthorized && status(first, over) == http.StatusUnauthorized
	})
	if got := status(second, live); got != http.StatusOK {
		t.Errorf("the session without a sid: %d", got)
	}
}
