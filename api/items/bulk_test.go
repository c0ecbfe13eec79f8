package items_test

import (
	"context"
	"encoding/base64"
	"fmt"
	"strconv"
	"strings"
	"testing"

	. "github.com/holdfastdb/holdfast/api/internal/apitest"
	"github.com/holdfastdb/holdfast/api/items"
	"github.com/holdfastdb/holdfast/session"
)

func putMany(n *Node, body string, headers ...string) Response {
	return n.Do("POST", "/api/items/sess/", body, append(headers, Bearer(n.Service))...)
}

func TestPutMany_WritesAll(t *testing.T) {
	n := NewNode(t, nil)
	n.Do("PUT", "/api/items/sess/old", "1", TTL(60), Bearer(n.Service)).Want(201)
	body := `{"items":[
		{"key":"a/ä","value":"AP8=","ttl":60,"owner":"ada","content_type":"image/png"},
		{"key":"old","value":"Mg==","ttl":7},
		{"ttl":1,"key":"empty","value":null}]}`
	for range 2 { // the second call repeats the first
		a := putMany(n, body, "Idempotency-Key: k").Want(200)
		if got := statuses(a); got != "[201 200 201]" {
			t.Errorf("got %s", got)
		}
	}
	got := n.Do("GET", "/api/items/sess/a%2F%C3%A4/", "", Bearer(n.Service)).Want(200).WantHeader("Content-Type", "image/png")
	if seconds := Must(strconv.Atoi(got.Header.Get("Holdfast-TTL"))); got.Body != "\x00\xff" || seconds < 50 || seconds > 60 {
		t.Errorf("got %q for %d seconds", got.Body, seconds)
	}
	if got := n.Do("GET", "/api/items/sess/?owner=ada", "", Bearer(n.Service)).Want(200); fmt.Sprint(got.Get("keys")) != "[a/ä]" {
		t.Errorf("got %s", got.Body)
	}
	if got := n.Do("GET", "/api/items/sess/empty", "", Bearer(n.Service)).Want(200); got.Body != "" {
		t.Errorf("got %q", got.Body)
	}

	a := putMany(n, `{"items":[{"key":"old","value":"Mw==","ttl":7},{"key":"new","value":"Mw==","ttl":7}]}`, "If-None-Match: *")
	if got := statuses(a.Want(200)); got != "[412 201]" {
		t.Errorf("got %s", got)
	}
	n.Do("GET", "/api/items/sess/new", "", Bearer(n.Service)).Want(200).WantHeader("ETag", a.Get("results").([]any)[1].(map[string]any)["etag"].(string))
	a = putMany(n, `{"items":[{"key":"old","value":"Mw==","ttl":7},{"key":"newer","value":"Mw==","ttl":7}]}`, "If-Match: *")
	if got := statuses(a.Want(200)); got != "[200 412]" {
		t.Errorf("got %s", got)
	}
}

func statuses(a Response) string {
	var all []any
	for _, result := range a.Get("results").([]any) {
		all = append(all, result.(map[string]any)["status"])
	}
	return fmt.Sprint(all)
}

func TestPutMany_OneBadItemWritesNone(t *testing.T) {
	n := NewNode(t, nil)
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
		a := putMany(n, `{"items":[`+good+`,`+c.second+`]}`).WantCode(400, "invalid_request")
		if !strings.Contains(a.Body, c.says) {
			t.Errorf("%s: got %s", c.second, a.Body)
		}
	}
	large := base64.StdEncoding.EncodeToString(make([]byte, session.MaxItemBytes+1))
	putMany(n, `{"items":[`+good+`,{"key":"k","ttl":60,"value":"`+large+`"}]}`).WantCode(413, "payload_too_large")
	for _, wrong := range []string{"", "[]", "{}", `{"items":null}`, `{"items":{}}`, `{"items":[]}`, `{"items":[` + good + `]`, `{"things":[]}`} {
		putMany(n, wrong).WantCode(400, "invalid_request")
	}
	putMany(n, `{"items":[`+good+`]}`, `If-Match: "1"`).WantCode(400, "invalid_request")
	putMany(n, `{"items":[`+good+`]}`, `If-None-Match: "1"`).WantCode(400, "invalid_request")
	n.Do("POST", "/api/items/sess/", `{"items":[`+good+`]}`, Bearer(n.JWT("u1", nil))).WantCode(403, "forbidden")
	n.Do("GET", "/api/items/sess/good", "", Bearer(n.Service)).WantCode(404, "not_found")
}

func TestPutMany_Limits(t *testing.T) {
	n := NewNode(t, nil)
	body := func(items, size int) string {
		value := base64.StdEncoding.EncodeToString(make([]byte, size))
		var all []string
		for i := range items {
			all = append(all, fmt.Sprintf(`{"key":"k%d","ttl":60,"value":"%s"}`, i, value))
		}
		return `{"items":[` + strings.Join(all, ",") + `]}`
	}
	putMany(n, body(items.MaxItems+1, 0)).WantCode(413, "payload_too_large")
	putMany(n, body(17, 48<<10)).WantCode(413, "payload_too_large")
	n.Do("GET", "/api/items/sess/k0", "", Bearer(n.Service)).WantCode(404, "not_found")
	putMany(n, body(items.MaxItems, 1<<10)).Want(200)
	n.Do("GET", fmt.Sprintf("/api/items/sess/k%d", items.MaxItems-1), "", Bearer(n.Service)).Want(200)
}

// failingPuts is an Items that writes only the first items of a call. The field "left" says how many. The other items fail
// with ErrNoLeader.
type failingPuts struct {
	items.Store
	left int
}

func (s *failingPuts) PutItems(ctx context.Context, puts []session.PutItem) ([]session.PutResult, error) {
	able := min(s.left, len(puts))
	results, err := s.Store.PutItems(ctx, puts[:able])
	for range puts[able:] {
		results = append(results, session.PutResult{Err: session.ErrNoLeader})
	}
	return results, err
}

func TestPutMany_PartialFailureIsUnknown(t *testing.T) {
	n := NewNode(t, nil)
	service := &failingPuts{Store: n.Sessions.ItemService.Store}
	n.Sessions.ItemService.Store = service
	body := `{"items":[{"key":"a","ttl":60},{"key":"b","ttl":60},{"key":"c","ttl":60}]}`
	putMany(n, body, "Idempotency-Key: k").WantCode(503, "no_leader")
	service.left = 2
	putMany(n, body, "Idempotency-Key: k").WantCode(503, "outcome_unknown")
	service.left = 3
	if got := statuses(putMany(n, body, "Idempotency-Key: k").Want(200)); got != "[201 201 201]" {
		t.Errorf("got %s", got)
	}
}

// If the Idempotency-Key was used for other items before, the response is a conflict. It must not be outcome_unknown,
// because clients would then repeat a call that always fails.
func TestPutMany_ReusedKeyConflicts(t *testing.T) {
	n := NewNode(t, nil)
	putMany(n, `{"items":[{"key":"a","ttl":60}]}`, "Idempotency-Key: k").Want(200)
	putMany(n, `{"items":[{"key":"a","ttl":60},{"key":"b","ttl":60}]}`, "Idempotency-Key: k").WantCode(409, "idempotency_conflict")
}

// broken is an Items that panics if the second item of a call has the key b.
type broken struct{ items.Store }

func (s broken) PutItems(ctx context.Context, puts []session.PutItem) ([]session.PutResult, error) {
	if len(puts) > 1 && puts[1].Name.Key == "b" {
		panic("never")
	}
	return s.Store.PutItems(ctx, puts)
}

func TestPutMany_PanicEndsOnlyTheCall(t *testing.T) {
	n := NewNode(t, nil)
	n.Sessions.ItemService.Store = broken{n.Sessions.ItemService.Store}
	putMany(n, `{"items":[{"key":"a","ttl":60},{"key":"b","ttl":60}]}`).WantCode(500, "internal")
	putMany(n, `{"items":[{"key":"a","ttl":60}]}`).Want(200)
}
