package api

import (
	"context"
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/holdfastdb/holdfast/session"
)

func (n *node) putMany(body string, headers ...string) answer {
	return n.do("POST", "/api/items/sess/", body, append(headers, bearer(n.service))...)
}

func TestManyItemsArePutAtOnce(t *testing.T) {
	n := newNode(t, nil)
	n.do("PUT", "/api/items/sess/old", "1", ttl(60), bearer(n.service)).want(201)
	body := `{"items":[
		{"key":"a/ä","value":"AP8=","ttl":60,"owner":"ada","content_type":"image/png"},
		{"key":"old","value":"Mg==","ttl":7},
		{"ttl":1,"key":"empty","value":null}]}`
	for range 2 { // the second call repeats the first
		a := n.putMany(body, "Idempotency-Key: k").want(200)
		if got := a.statuses(); got != "[201 200 201]" {
			t.Errorf("got %s", got)
		}
	}
	got := n.do("GET", "/api/items/sess/a%2F%C3%A4/", "", bearer(n.service)).want(200).wantHeader("Content-Type", "image/png")
	if seconds := must(strconv.Atoi(got.header.Get("Holdfast-TTL"))); got.body != "\x00\xff" || seconds < 50 || seconds > 60 {
		t.Errorf("got %q for %d seconds", got.body, seconds)
	}
	if got := n.do("GET", "/api/items/sess/?owner=ada", "", bearer(n.service)).want(200); fmt.Sprint(got.get("keys")) != "[a/ä]" {
		t.Errorf("got %s", got.body)
	}
	if got := n.do("GET", "/api/items/sess/empty", "", bearer(n.service)).want(200); got.body != "" {
		t.Errorf("got %q", got.body)
	}

	a := n.putMany(`{"items":[{"key":"old","value":"Mw==","ttl":7},{"key":"new","value":"Mw==","ttl":7}]}`, "If-None-Match: *")
	if got := a.want(200).statuses(); got != "[412 201]" {
		t.Errorf("got %s", got)
	}
	n.do("GET", "/api/items/sess/new", "", bearer(n.service)).want(200).wantHeader("ETag", a.get("results").([]any)[1].(map[string]any)["etag"].(string))
	a = n.putMany(`{"items":[{"key":"old","value":"Mw==","ttl":7},{"key":"newer","value":"Mw==","ttl":7}]}`, "If-Match: *")
	if got := a.want(200).statuses(); got != "[200 412]" {
		t.Errorf("got %s", got)
	}
}

func (a answer) statuses() string {
	var all []any
	for _, result := range a.get("results").([]any) {
		all = append(all, result.(map[string]any)["status"])
	}
	return fmt.Sprint(all)
}

func TestOfManyItemsOneThatIsWrongHasNoneWritten(t *testing.T) {
	n := newNode(t, nil)
	good := `{"key":"good","value":"MQ==","ttl":60}`
	for _, c := range []struct{ second, says string }{
		{`1`, "item 2 of the call: it must be an object"},
		{`{"key":"good","value":"MQ==","ttl":60}`, "an earlier item has the same key"},
		{`{"value":"MQ==","ttl":60}`, "an item needs a key"},
		{`{"key":"..","value":"MQ==","ttl":60}`, "is not allowed"},
		{`{"key":"k","value":"MQ==","ttl":0}`, "an item lives for"},
		{`{"key":"k","value":"MQ==","ttl":9223372036854775807}`, "an item lives for"},
		{`{"key":"k","value":"MQ==","ttl":-9223372036854775807}`, "an item lives for"},
		{`{"key":"k","value":"MQ==","ttl":"60"}`, "must be an integer"},
		{`{"key":"k","value":"MQ==","TTL":60}`, `unknown member \"TTL\"`},
		{`{"key":"k","value":"MQ","ttl":60}`, "base64"},
		{`{"key":"k","value":"M!==","ttl":60}`, "base64"},
		{`{"key":"k","value":1,"ttl":60}`, "must be a string"},
		{`{"key":"k","ttl":60,"owner":"` + strings.Repeat("o", 257) + `"}`, "owner"},
		{`{"key":"k","key":"l","ttl":60}`, "appears twice"},
		{`{"key":"k",}`, "at byte 60"},
	} {
		a := n.putMany(`{"items":[`+good+`,`+c.second+`]}`).wantCode(400, "invalid_request")
		if !strings.Contains(a.body, c.says) {
			t.Errorf("%s: got %s", c.second, a.body)
		}
	}
	large := base64.StdEncoding.EncodeToString(make([]byte, session.MaxItemBytes+1))
	n.putMany(`{"items":[`+good+`,{"key":"k","ttl":60,"value":"`+large+`"}]}`).wantCode(413, "payload_too_large")
	for _, wrong := range []string{"", "[]", "{}", `{"items":null}`, `{"items":{}}`, `{"items":[]}`, `{"items":[` + good + `]`, `{"things":[]}`} {
		n.putMany(wrong).wantCode(400, "invalid_request")
	}
	n.putMany(`{"items":[`+good+`]}`, `If-Match: "1"`).wantCode(400, "invalid_request")
	n.putMany(`{"items":[`+good+`]}`, `If-None-Match: "1"`).wantCode(400, "invalid_request")
	n.do("POST", "/api/items/sess/", `{"items":[`+good+`]}`, bearer(n.jwt("u1", nil))).wantCode(403, "forbidden")
	n.do("GET", "/api/items/sess/good", "", bearer(n.service)).wantCode(404, "not_found")
}

func TestHowManyItemsOneCallPuts(t *testing.T) {
	n := newNode(t, nil)
	body := func(items, size int) string {
		value := base64.StdEncoding.EncodeToString(make([]byte, size))
		var all []string
		for i := range items {
			all = append(all, fmt.Sprintf(`{"key":"k%d","ttl":60,"value":"%s"}`, i, value))
		}
		return `{"items":[` + strings.Join(all, ",") + `]}`
	}
	n.putMany(body(MaxItems+1, 0)).wantCode(413, "payload_too_large")
	n.putMany(body(17, 48<<10)).wantCode(413, "payload_too_large")
	n.do("GET", "/api/items/sess/k0", "", bearer(n.service)).wantCode(404, "not_found")
	n.putMany(body(MaxItems, 1<<10)).want(200)
	n.do("GET", fmt.Sprintf("/api/items/sess/k%d", MaxItems-1), "", bearer(n.service)).want(200)
}

// failingPuts is an Items that writes only the first items of a call. The field "left" says how many. The other items fail
// with ErrNoLeader.
type failingPuts struct {
	Items
	left int
}

func (s *failingPuts) PutItems(ctx context.Context, puts []session.PutItem) ([]session.PutResult, error) {
	able := min(s.left, len(puts))
	results, err := s.Items.PutItems(ctx, puts[:able])
	for range puts[able:] {
		results = append(results, session.PutResult{Err: session.ErrNoLeader})
	}
	return results, err
}

func TestPutsThatFailWithoutALeaderMayHaveWrittenSome(t *testing.T) {
	n := newNode(t, nil)
	service := &failingPuts{Items: n.server.services.Items}
	n.server.services.Items = service
	body := `{"items":[{"key":"a","ttl":60},{"key":"b","ttl":60},{"key":"c","ttl":60}]}`
	n.putMany(body, "Idempotency-Key: k").wantCode(503, "no_leader")
	service.left = 2
	n.putMany(body, "Idempotency-Key: k").wantCode(503, "outcome_unknown")
	service.left = 3
	if got := n.putMany(body, "Idempotency-Key: k").want(200).statuses(); got != "[201 201 201]" {
		t.Errorf("got %s", got)
	}
}

// If the Idempotency-Key was used for other items before, the answer is a conflict. It must not be outcome_unknown,
// because clients would then repeat a call that always fails.
func TestManyItemsUnderAKeyThatWasUsedForOthersAreAConflict(t *testing.T) {
	n := newNode(t, nil)
	n.putMany(`{"items":[{"key":"a","ttl":60}]}`, "Idempotency-Key: k").want(200)
	n.putMany(`{"items":[{"key":"a","ttl":60},{"key":"b","ttl":60}]}`, "Idempotency-Key: k").wantCode(409, "idempotency_conflict")
}

// broken is an Items that panics if the second item of a call has the key b.
type broken struct{ Items }

func (s broken) PutItems(ctx context.Context, puts []session.PutItem) ([]session.PutResult, error) {
	if len(puts) > 1 && puts[1].Name.Key == "b" {
		panic("never")
	}
	return s.Items.PutItems(ctx, puts)
}

func TestAPanicAtOneOfManyItemsEndsTheCallAlone(t *testing.T) {
	n := newNode(t, nil)
	n.server.services.Items = broken{n.server.services.Items}
	n.putMany(`{"items":[{"key":"a","ttl":60},{"key":"b","ttl":60}]}`).wantCode(500, "internal")
	n.putMany(`{"items":[{"key":"a","ttl":60}]}`).want(200)
}
