package webhooks_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	standardwebhooks "github.com/standard-webhooks/standard-webhooks/libraries/go"

	"github.com/holdfastdb/holdfast/client/internal/must"
	"github.com/holdfastdb/holdfast/client/webhooks"
)

const (
	secret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSwMfKQ9r8GKYo="
	other  = "whsec_AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA="
)

// deliver sends a webhook that is signed with these secrets, and returns the status.
func deliver(t *testing.T, handler http.Handler, at time.Time, body string, secrets ...string) int {
	t.Helper()
	var signatures []string
	for _, each := range secrets {
		signer := must.Get(standardwebhooks.NewWebhook(each))(t)
		signature := must.Get(signer.Sign("7-0", at, []byte(body)))(t)
		signatures = append(signatures, signature)
	}
	request := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(body))
	request.Header.Set("webhook-id", "7-0")
	request.Header.Set("webhook-timestamp", strconv.FormatInt(at.Unix(), 10))
	request.Header.Set("webhook-signature", strings.Join(signatures, " "))
	answer := httptest.NewRecorder()
	handler.ServeHTTP(answer, request)
	return answer.Code
}

func TestReceiver_AcceptsOnlySignedEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		receiver := must.Get(webhooks.New(secret + "\r\n"))(t)
		var got *webhooks.Event
		var fault error
		handler := receiver.Handler(func(_ context.Context, event *webhooks.Event) error {
			got = event
			return fault
		})
		now := time.Now()
		body := `{"type":"session.revoked","timestamp":"2026-01-01T12:00:00.000Z","data":{"session_id":"s","user_id":"ada","tenant_id":"acme","reason":"logout"}}`
		want := webhooks.Event{
			ID: "7-0", Type: webhooks.TypeRevoked, Time: time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC), SessionID: "s", UserID: "ada", TenantID: "acme", Reason: "logout",
		}
		if status := deliver(t, handler, now, body, secret); status != 204 || got == nil || *got != want {
			t.Errorf("status %d, got %+v", status, got)
		}
		for _, each := range []struct {
			name    string
			status  int
			at      time.Time
			body    string
			secrets []string
		}{
			{"two signatures while the secret changes", 204, now, body, []string{other, secret}},
			{"another secret", 400, now, body, []string{other}},
			{"no signature", 400, now, body, nil},
			{"an old request", 400, now.Add(-6 * time.Minute), body, []string{secret}},
			{"no JSON", 400, now, "<html>", []string{secret}},
			{"too much", 400, now, `{"type":"` + strings.Repeat("a", 64<<10) + `"}`, []string{secret}},
		} {
			if status := deliver(t, handler, each.at, each.body, each.secrets...); status != each.status {
				t.Errorf("%s: status %d", each.name, status)
			}
		}
		fault = errors.New("the database is down")
		if status := deliver(t, handler, now, body, secret); status != 500 {
			t.Errorf("status %d", status)
		}
	})
}

func TestNew_RejectsBadSecretWithoutQuoting(t *testing.T) {
	for _, text := range []string{"", "hfk_key", "whsec_", "whsec_not base64", "MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"} {
		_, err := webhooks.New(text)
		if err == nil || strings.Contains(err.Error(), "base64") {
			t.Errorf("%q: %v", text, err)
		}
	}
}
