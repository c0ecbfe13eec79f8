package world

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/internal/testing/chaos/history"
)

func TestReceiver_RecordsAcceptedEvents(t *testing.T) {
	to := history.NewRecorder(time.Second, "n1")
	for _, c := range []struct {
		id, body string
		want     int
	}{
		{"4711-0", `{"type":"session.created","data":{"user_id":"u"}}`, http.StatusNoContent},
		{"58c0a1d2e3f49b67-4712-3", `{"type":"session.revoked","data":{}}`, http.StatusNoContent},
		{"", `{"type":"session.revoked","data":{}}`, http.StatusBadRequest},
		{"4713-0", `{`, http.StatusBadRequest},
	} {
		r := httptest.NewRequest(http.MethodPost, "/", strings.NewReader(c.body))
		r.Header.Set("webhook-id", c.id)
		response := httptest.NewRecorder()
		receive(to)(response, r)
		if response.Code != c.want {
			t.Errorf("id %q with %s: status %d, want %d", c.id, c.body, response.Code, c.want)
		}
	}
	want := []history.Delivery{{Index: 4711, User: "u"}, {Index: 4712, Ordinal: 3}}
	if got := to.History().Deliveries; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
