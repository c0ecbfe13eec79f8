package holdfast_test

import (
	"bytes"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	holdfast "github.com/holdfastdb/holdfast/client"
	"github.com/holdfastdb/holdfast/client/internal/must"
	"github.com/holdfastdb/holdfast/client/internal/nodes"
	"github.com/holdfastdb/holdfast/client/twin"
)

// Runs examples/gateway, which must refuse a short token once the webhook has told it that the session has
// ended.
func TestGuide_GatewayRejectsEndedSessions(t *testing.T) {
	source := must.Get(os.ReadFile("examples/gateway/main.go"))(t)
	cluster := httptest.NewServer(twin.New(twin.Config{}))
	defer cluster.Close()
	address := nodes.FreeAddresses(t, 1)[0]
	secret := bytes.Repeat([]byte("s"), 32)
	gateway := exec.Command(build(t, strings.ReplaceAll(string(source), "127.0.0.1:8000", address)))
	gateway.Env = append(os.Environ(), "HOLDFAST_ADDR="+cluster.URL, "HOLDFAST_WEBHOOK_SECRET=whsec_"+base64.StdEncoding.EncodeToString(secret))
	gateway.Stderr = os.Stderr
	must.Do(t, gateway.Start())
	defer func() {
		_ = gateway.Process.Kill() // fails only if the process has ended
		_ = gateway.Wait()         // always returns an error, because the process was killed
	}()

	hf := must.Get(holdfast.New(holdfast.Config{Addresses: []string{cluster.URL}, Key: twin.Key}))(t)
	created := must.Get(hf.Create(t.Context(), holdfast.NewSession{UserID: "ada"}))(t)
	token := must.Get(hf.Session(created.Token).ShortToken(t.Context(), holdfast.TokenRequest{Audience: "orders"}))(t)
	orders := func() int {
		request := must.Get(http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+address+"/orders", nil))(t)
		request.Header.Set("Authorization", "Bearer "+token.Token)
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return 0
		}
		defer response.Body.Close()
		_, _ = io.Copy(io.Discard, response.Body)
		return response.StatusCode
	}
	eventually(t, "the gateway to accept the token", func() bool { return orders() == http.StatusOK })

	body := fmt.Sprintf(`{"type":"session.revoked","timestamp":"2026-01-01T12:00:00.000Z","data":{"session_id":%q}}`, created.Session.ID)
	if got := deliver(t, "http://"+address+"/hook", []byte("another secret"), body); got != http.StatusBadRequest || orders() != http.StatusOK {
		t.Errorf("a wrong signature is answered with %d", got)
	}
	if got := deliver(t, "http://"+address+"/hook", secret, body); got != http.StatusNoContent {
		t.Errorf("the event is answered with %d", got)
	}
	if got := orders(); got != http.StatusUnauthorized {
		t.Errorf("after the end of the session: %d", got)
	}
}

// deliver sends an event as the cluster does, and returns the status of the answer.
func deliver(t *testing.T, url string, secret []byte, body string) int {
	t.Helper()
	request := must.Get(http.NewRequestWithContext(context.Background(), http.MethodPost, url, strings.NewReader(body)))(t)
	timestamp := strconv.FormatInt(time.Now().Unix(), 10)
	mac := hmac.New(sha256.New, secret)
	mac.Write([]byte("4711-0." + timestamp + "." + body))
	request.Header.Set("webhook-id", "4711-0")
	request.Header.Set("webhook-timestamp", timestamp)
	request.Header.Set("webhook-signature", "v1,b2xk v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)))
	response := must.Get(http.DefaultClient.Do(request))(t)
	response.Body.Close()
	return response.StatusCode
}
