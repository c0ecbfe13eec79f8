package main

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
)

func TestWebhooks_AcceptPastedIDsAndURLs(t *testing.T) {
	const url, id = "https://hook.example/x", "wh_7ecb15130c7e1f90"
	capitals := strings.ToUpper(id)
	for _, around := range []string{"%s\r", "\uFEFF%s\r\n", " %s", "“%s”", `"%s"`} {
		for _, c := range []struct {
			args []string
			want string
		}{
			{[]string{"create", fmt.Sprintf(around, url)}, `POST /cluster/webhooks/ {"url":"` + url + `"}`},
			{[]string{"update", fmt.Sprintf(around, capitals), "--url", fmt.Sprintf(around, url)}, `PATCH /cluster/webhooks/` + id + `/ {"url":"` + url + `"}`},
			{[]string{"redeliver", fmt.Sprintf(around, id), fmt.Sprintf(around, "7-0")}, `POST /cluster/webhooks/` + id + `/redeliver/ {"event_ids":["7-0"]}`},
		} {
			var asked string
			code, _, errs := verbAgainst(t, func(w http.ResponseWriter, r *http.Request) {
				body, _ := io.ReadAll(r.Body)
				asked = r.Method + " " + r.URL.Path + " " + string(body)
				responding(200, `{"status":{}}`)(w, r)
			}, append([]string{"webhooks"}, c.args...)...)
			if code != exitDone || asked != c.want {
				t.Errorf("%q: %d %s, asked %s, want %s", c.args, code, errs, asked, c.want)
			}
		}
	}
}

func TestWebhooks_SayWhatTheStateAllows(t *testing.T) {
	const waits = `"oldest_waiting_at":"2026-03-01T12:00:00Z"`
	for _, c := range []struct {
		args, status string
		queued       int
		want, not    string
	}{
		{"redeliver wh_1", `"state":"ok"`, 0, "no events are waiting or were given up", "now"},
		{"redeliver wh_1", `"state":"retrying"`, 0, "waiting events are being retried now", "given"},
		{"redeliver wh_1", `"state":"down",` + waits, 0, "one event is tried first", "now"},
		{"redeliver wh_1", `"state":"ok",` + waits, 0, "already being sent", "retried"},
		{"get wh_1", `"state":"ok","condition":"waiting_for_first_response"`, 0, "state          waiting for first response", "no events"},
		{"get wh_1", `"state":"down"`, 0, "state          down", "no events"}, // from release 0.21.0
		{"redeliver wh_1", `"state":"ok","failed_events":3`, 2, "queued 2 given-up events\ncan't send 1 given-up event", "now"},
		{"redeliver wh_1 7-0 7-0", `"state":"ok","failed_events":3`, 1, "queued 1 given-up event", "can't"},
		{"redeliver wh_1", `"state":"disabled",` + waits, 0, "resume where it stopped, run holdfast webhooks update wh_1 --enable", "now"},
		{"redeliver wh_1", `"state":"secret_unreadable"`, 0, "holdfast webhooks rotate-secret wh_1", "now"},
		{"get wh_1", `"state":"disabled","skips_events":true`, 0, "start with the next event", "resume"},
		{"get wh_1", `"state":"disabled",` + waits, 0, "users waiting  unknown", "next event"},
		{"get wh_1", `"state":"disabled","oldest_waiting_unknown":true`, 0, "oldest waits   unknown", "next event"},
		{"get wh_1", `"state":"down","waiting_users":2,` + waits, 0, "users waiting  2", "sends nothing"},
	} {
		node := responding(200, fmt.Sprintf(`{"id":"wh_1","status":{%s},"redelivered":%d}`, c.status, c.queued))
		code, out, errs := verbAgainst(t, node, strings.Fields("webhooks "+c.args)...)
		if code != exitDone || !strings.Contains(out, c.want) || strings.Contains(out, c.not) {
			t.Errorf("%s with %s: %d %s%s", c.args, c.status, code, out, errs)
		}
	}
}
