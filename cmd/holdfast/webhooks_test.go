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
