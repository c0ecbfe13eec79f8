package health

import (
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/service/webhooks"
)

func TestWebhooksFound_ReportsFailingWebhooks(t *testing.T) {
	for name, tt := range map[string]struct {
		hook webhooks.Webhook
		want []string // what the findings mention
	}{
		"well":         {webhooks.Webhook{Status: &webhooks.Status{State: webhooks.StateOK}}, nil},
		"switched off": {webhooks.Webhook{Status: &webhooks.Status{State: webhooks.StateDisabled}}, nil},
		"gone":         {webhooks.Webhook{DisabledReason: "410 Gone", Status: &webhooks.Status{State: webhooks.StateDisabled}}, []string{"410 Gone"}},
		"down":         {webhooks.Webhook{Status: &webhooks.Status{State: webhooks.StateDown, LastProblem: "connection refused"}}, []string{"connection refused"}},
		"last failed":  {webhooks.Webhook{Status: &webhooks.Status{Condition: webhooks.StateLastFailed}}, []string{"its last event"}},
		"timeout": {
			webhooks.Webhook{Status: &webhooks.Status{State: webhooks.StateRetrying, LastProblem: "no response within 15s"}},
			[]string{"the webhook https://shop.example/hook can't deliver some events: no response within 15s"},
		},
		"described": {
			webhooks.Webhook{Description: "Gateway", Status: &webhooks.Status{State: webhooks.StateDown}},
			[]string{`the webhook "Gateway" is failing`},
		},
		"no secret": {webhooks.Webhook{Status: &webhooks.Status{State: webhooks.StateNoSecret}}, []string{"delivers nothing"}},
		"full": {
			webhooks.Webhook{Status: &webhooks.Status{State: webhooks.StateRetrying, WaitingUsers: webhooks.MaxWaiting}},
			[]string{"new events of all users wait"},
		},
		"failed": {
			webhooks.Webhook{Status: &webhooks.Status{State: webhooks.StateRetrying, LastProblem: "status 500", FailedEvents: 3}},
			[]string{"status 500", "3 events"},
		},
	} {
		tt.hook.ID, tt.hook.URL = "wh_1", "https://shop.example/hook?token=secret"
		found := webhooksFound([]webhooks.Webhook{tt.hook})
		if len(tt.want) == 0 {
			if len(found) != 1 || found[0].Level != OK {
				t.Errorf("%s: %+v", name, found)
			}
			continue
		}
		if len(found) != len(tt.want) {
			t.Errorf("%s: %+v", name, found)
			continue
		}
		for i, f := range found {
			if f.Level != Warn || !strings.Contains(f.Text, tt.want[i]) || !strings.Contains(f.Remedy, "wh_1") || f.Webhook != "wh_1" {
				t.Errorf("%s: %+v", name, f)
			}
		}
	}
	if found := webhooksFound(nil); found != nil {
		t.Errorf("without webhooks: %+v", found)
	}
}
