package items_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	. "github.com/holdfastdb/holdfast/api/internal/apitest"
	"github.com/holdfastdb/holdfast/api/internal/request"
	"github.com/holdfastdb/holdfast/api/items"
	"github.com/holdfastdb/holdfast/session"
)

func TestPut_KeepsTheValue(t *testing.T) {
	n := NewNode(t, nil)
	key := Bearer(n.Service)
	bytes := "\x00\xff not JSON"
	put := n.Do("PUT", "/api/items/sess/a/", bytes, key, TTL(60), "Content-Type: application/vnd.django; v=1").Want(201).WantHeader("Holdfast-TTL", "60")
	etag := put.Header.Get("ETag")
	got := n.Do("GET", "/api/items/sess/a", "", key).Want(200).WantHeader("Content-Type", "application/vnd.django; v=1").WantHeader("ETag", etag)
	if got.Body != bytes {
		t.Errorf("got %q", got.Body)
	}
	n.Do("HEAD", "/api/items/sess/a", "", key).Want(200).WantHeader("Content-Length", fmt.Sprint(len(bytes))).WantHeader("ETag", etag)
	n.Sessions.Pass(30 * time.Second)
	n.Do("GET", "/api/items/sess/a", "", key, "If-None-Match: "+etag).Want(304).WantHeader("Holdfast-TTL", "29")
	n.Do("GET", "/api/items/sess/a", "", key, `If-None-Match: "7"`).Want(200)
	index := n.Do("PUT", "/api/items/sess/a", "", key, TTL(1)).Want(200).Header.Get("Holdfast-Index")
	n.Do("GET", "/api/items/sess/a", "", key, "Holdfast-Consistency: strong", "Holdfast-Index: "+index).Want(200).
		WantHeader("Content-Type", "application/octet-stream").WantHeader("Content-Length", "0")
	if _, _, at := n.Sessions.Last(); !at.Strong || at.AtLeast.String() != index {
		t.Errorf("the item was read with the consistency %+v", at)
	}
	n.Sessions.Pass(time.Second)
	n.Do("GET", "/api/items/sess/a", "", key).WantCode(404, "not_found")
}

func TestPut_Conditions(t *testing.T) {
	n := NewNode(t, nil)
	put := func(headers ...string) Response {
		return n.Do("PUT", "/api/items/sess/a/", "x", append(headers, Bearer(n.Service), TTL(60))...)
	}
	put("If-Match: *").WantCode(412, "version_conflict")
	first := put("If-None-Match: *").Want(201).Header.Get("ETag")
	put("If-None-Match: *").WantCode(412, "version_conflict")
	second := put("If-Match: " + first).Want(200).Header.Get("ETag")
	put("If-Match: "+first).WantCode(412, "version_conflict")
	put("If-Match: W/"+second).WantCode(412, "version_conflict") // a weak ETag never matches If-Match
	put("If-Match: *").Want(200)
	put("If-Match: *", "If-None-Match: *").WantCode(412, "version_conflict")
	put(`If-Match: "1", "2"`).WantCode(412, "version_conflict")
	put(`If-Match: "01a2107d-e875-7345-bf7a-f438f86568d3.`+strings.Trim(second, `"`)+`"`).WantCode(412, "version_conflict")
	for _, action := range []string{"touch", "increment", "take"} { // "take" is last, because it deletes the item
		now := n.Do("PUT", "/api/items/sess/b/", "1", Bearer(n.Service), TTL(60)).Header.Get("ETag")
		if a := n.Do("POST", "/api/items/sess/b/"+action, "", Bearer(n.Service), TTL(60), "If-Match: "+first+", "+now); a.Status >= 300 {
			t.Errorf("%s got %d %s", action, a.Status, a.Body)
		}
	}
	now := n.Do("PUT", "/api/items/sess/b/", "1", Bearer(n.Service), TTL(60)).Header.Get("ETag")
	n.Do("PUT", "/api/items/sess/b/", "2", Bearer(n.Service), TTL(60), "If-Match: "+now+", "+first).Want(200)
	n.Do("DELETE", "/api/items/sess/b/", "", Bearer(n.Service), "If-Match: "+now+", "+first).WantCode(412, "version_conflict")
	for _, wrong := range []string{`If-None-Match: "1"`, "If-None-Match: ", "If-Match: 1", `If-Match: "1" "2"`} {
		put(wrong).WantCode(400, "invalid_request")
	}
	for _, action := range []string{"touch", "take", "increment"} {
		n.Do("POST", "/api/items/sess/a/"+action, "", Bearer(n.Service), TTL(60), "If-Match: "+first).WantCode(412, "version_conflict")
	}
	n.Do("DELETE", "/api/items/sess/a", "", Bearer(n.Service), "If-Match: "+first).WantCode(412, "version_conflict")
	n.Do("DELETE", "/api/items/sess/a", "", Bearer(n.Service)).Want(204)
	n.Do("DELETE", "/api/items/sess/a", "", Bearer(n.Service)).Want(204)
	n.Do("DELETE", "/api/items/sess/a", "", Bearer(n.Service), "If-Match: *").WantCode(412, "version_conflict")
}

// The router matches the escaped path. A key may therefore contain an escaped slash, and may be equal to the name of an
// action, such as "take".
func TestKey_IsOneSegment(t *testing.T) {
	n := NewNode(t, nil)
	key := Bearer(n.Service)
	keys := map[string]string{
		"a/b": "a%2Fb", "a/": "a%2F", "/": "%2F", "a/touch": "a%2ftouch", "touch": "touch", "take": "take", "%2F": "%252F", "%": "%25", "a b+c": "a%20b+c",
		"ü?#": "%C3%BC%3F%23", "a": "%61", "…": "%E2%80%A6", `"<>`: "%22%3C%3E", "a;b=c,d": "a;b=c,d", "...": "...", strings.Repeat("k", 512): strings.Repeat("%6b", 512),
	}
	for name, escaped := range keys {
		for _, slash := range []string{"", "/"} {
			n.Do("PUT", "/api/items/sess/"+escaped+slash, name, key, TTL(60))
			if got := n.Do("GET", "/api/items/sess/"+escaped+slash, "", key).Want(200); got.Body != name {
				t.Errorf("under %q is %q", name, got.Body)
			}
			n.Do("POST", "/api/items/sess/"+escaped+"/touch"+slash, "", key, TTL(60)).Want(204)
		}
	}
	if list := n.Do("GET", "/api/items/sess/?limit=200", "", key).Want(200).Get("keys").([]any); len(list) != len(keys) {
		t.Errorf("%d keys have become %q", len(keys), list)
	}
	n.Do("POST", "/api/items/sess/touch/take", "", key).Want(200)
	n.Do("GET", "/api/items/sess/touch", "", key).WantCode(404, "not_found")
	n.Do("POST", "/api/items/sess/a/touch", "", key, TTL(60)).Want(204) // touches the key "a", not "a/touch"
	n.Do("GET", "/api/items/sess/a/touch", "", key).WantCode(405, "method_not_allowed").WantHeader("Allow", "POST")
	n.Do("POST", "/api/items/sess/a", "", key).WantCode(405, "method_not_allowed")
	n.Do("GET", "/api/items/sess/a/b", "", key).WantCode(404, "not_found")
	for name, path := range map[string]string{
		"no key": "sess//", "dots": "sess/%2e%2e", "a dot": "sess/%2E", "too long": "sess/" + strings.Repeat("k", 513), "no text": "sess/%ff", "control": "sess/%00",
		"slash in namespace": "a%2Fb/c", "namespace": "a%20b/c", "long namespace": strings.Repeat("n", 65) + "/c", "dotted namespace": "%2e%2e/c", "no namespace": "/c",
	} {
		if got := n.Do("PUT", "/api/items/"+path, "x", key, TTL(60)); got.Status != 400 && got.Status != 404 {
			t.Errorf("%s: %d %s", name, got.Status, got.Body)
		}
	}
}

func TestIncrement_Counts(t *testing.T) {
	n := NewNode(t, nil)
	add := func(body string, headers ...string) Response {
		return n.Do("POST", "/api/items/rate/ip/increment/", body, append(headers, Bearer(n.Service), TTL(60))...)
	}
	add("").Want(200).WantMember("value", 1.0).WantHeader("Holdfast-TTL", "60")
	n.Sessions.Pass(10 * time.Second)
	add(`{"by":41}`).Want(200).WantMember("value", 42.0).WantHeader("Holdfast-TTL", "49")
	add(`{"by":-50}`, "Idempotency-Key: k").Want(200).WantMember("value", -8.0)
	add(`{"by":-50}`, "Idempotency-Key: k").Want(200).WantMember("value", -8.0)
	add(`{"by":1}`, "Idempotency-Key: k").WantCode(409, "idempotency_conflict")
	n.Do("GET", "/api/items/rate/ip", "", Bearer(n.Service)).Want(200).WantHeader("Content-Type", "application/json")
	for _, wrong := range []string{`{"by":1.5}`, `{"by":"1"}`, `{"by":9007199254740992}`, `{"by":99999999999999999999}`, `{"on":1}`, `[]`, `{"by":1e3}`} {
		add(wrong).WantCode(400, "invalid_request")
	}
	n.Do("PUT", "/api/items/rate/ip", "text", Bearer(n.Service), TTL(60)).Want(200)
	add("").WantCode(400, "invalid_request")
}

func TestTake_DeletesTheItem(t *testing.T) {
	n := NewNode(t, nil)
	n.Do("PUT", "/api/items/state/s/", "secret", Bearer(n.Service), TTL(60), "Content-Type: text/plain").Want(201)
	take := func(headers ...string) Response {
		return n.Do("POST", "/api/items/state/s/take/", "", append(headers, Bearer(n.Service))...)
	}
	for range 2 {
		if got := take("Idempotency-Key: one").Want(200).WantHeader("Content-Type", "text/plain"); got.Body != "secret" {
			t.Errorf("got %q", got.Body)
		}
	}
	take().WantCode(404, "not_found")
}

func TestOwner_ListAndDelete(t *testing.T) {
	n := NewNode(t, nil)
	for i := range 5 {
		n.Do("PUT", fmt.Sprintf("/api/items/sess/k%d", i), "x", Bearer(n.Service), TTL(60), "Holdfast-Owner: "+[]string{"alice", "böb"}[i%2]).Want(201)
	}
	page := n.Do("GET", "/api/items/sess/?owner=alice&limit=2", "", Bearer(n.Service)).Want(200).WantMember("next", "k2")
	if fmt.Sprint(page.Get("keys")) != "[k0 k2]" {
		t.Errorf("got %s", page.Body)
	}
	if page = n.Do("GET", "/api/items/sess/?owner=alice&limit=2&cursor=k2", "", Bearer(n.Service)).Want(200); page.Body != `{"keys":["k4"]}`+"\n" {
		t.Errorf("got %s", page.Body)
	}
	n.Do("GET", "/api/items/sess/?limit=201", "", Bearer(n.Service)).WantCode(400, "invalid_request")
	n.Do("DELETE", "/api/items/sess/", "", Bearer(n.Service)).WantCode(400, "invalid_request")
	n.Do("DELETE", "/api/items/sess/?owner=b%C3%B6b", "", Bearer(n.Service), "If-Match: *").WantCode(400, "invalid_request")
	n.Do("DELETE", "/api/items/sess/?owner=b%C3%B6b", "", Bearer(n.Service)).Want(200).WantMember("deleted", 2.0)
	n.Do("GET", "/api/items/other/", "", Bearer(n.Service)).Want(200)
}

func TestList_ReturnsValuesInBoundedPages(t *testing.T) {
	n := NewNode(t, nil)
	key := Bearer(n.Service)
	put := n.Do("PUT", "/api/items/sess/a", "\x00\xff", key, TTL(60), "Content-Type: image/png", "Holdfast-Login: user=ada")
	for _, name := range []string{"b", "c", "d"} {
		n.Do("PUT", "/api/items/sess/"+name, strings.Repeat("x", 512<<10), key, TTL(60)).Want(201)
	}
	values := n.Do("GET", "/api/items/sess/?values=true", "", key).Want(200).WantMember("next", "c").Get("values").([]any)
	got := values[0].(map[string]any)
	want := []any{3, "AP8=", "image/png", put.Header.Get("ETag"), put.Header.Get("Holdfast-Session-Id"), true}
	if got := []any{len(values), got["value"], got["content_type"], got["etag"], got["session_id"], got["ttl"].(float64) > 0}; fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("got %v, want %v", got, want)
	}
	if page := n.Do("GET", "/api/items/sess/", "", key).Want(200); page.Body != `{"keys":["a","b","c","d"]}`+"\n" {
		t.Errorf("without values, got %.100s", page.Body)
	}
}

func TestDeleteAll_EmptiesOneNamespaceOnce(t *testing.T) {
	n := NewNode(t, nil)
	key := Bearer(n.Service)
	n.Do("PUT", "/api/items/sess/guest", "x", key, TTL(60)).Want(201)
	n.Do("PUT", "/api/items/sess/login", "x", key, TTL(60), "Holdfast-Owner: ada", "Holdfast-Login: user=ada").Want(201)
	n.Do("PUT", "/api/items/sess2/guest", "x", key, TTL(60)).Want(201)
	for _, query := range []string{"all=false", "all=maybe", "all=true&owner=ada", "all=true&owner=", "all=true&tenant_id=shop"} {
		n.Do("DELETE", "/api/items/sess/?"+query, "", key).WantCode(400, "invalid_request")
	}
	n.Do("GET", "/api/items/sess/login", "", key).Want(200)
	for _, want := range []int{201, 200} { // the retry spares the item that was put after the first call
		n.Do("DELETE", "/api/items/sess/?all=true", "", key, "Idempotency-Key: k").Want(200)
		n.Do("PUT", "/api/items/sess/later", "x", key, TTL(60)).Want(want)
	}
	if page := n.Do("GET", "/api/items/sess/", "", key).Want(200); fmt.Sprint(page.Get("keys")) != "[later]" {
		t.Errorf("got %s", page.Body)
	}
	n.Do("GET", "/api/items/sess2/guest", "", key).Want(200)
}

func TestPut_RejectsBadInput(t *testing.T) {
	n := NewNode(t, nil)
	put := func(body string, headers ...string) Response {
		return n.Do("PUT", "/api/items/sess/a", body, append(headers, Bearer(n.Service))...)
	}
	put("x", TTL(60)).Want(201)
	for _, wrong := range []string{"X: ", "Holdfast-TTL: ", "Holdfast-TTL: 0", "Holdfast-TTL: -1", "Holdfast-TTL: 1.5", "Holdfast-TTL: 34560001", "Holdfast-TTL: 99999999999999999999", "Holdfast-TTL: 60s"} {
		put("x", wrong).WantCode(400, "invalid_request")
		n.Do("POST", "/api/items/sess/a/touch", "", Bearer(n.Service), wrong).WantCode(400, "invalid_request")
		n.Do("POST", "/api/items/sess/a/increment", "", Bearer(n.Service), wrong).WantCode(400, "invalid_request")
	}
	put("x", TTL(1), TTL(2)).WantCode(400, "invalid_request")
	put("x", TTL(60), "Holdfast-Owner: "+strings.Repeat("o", 257)).WantCode(400, "invalid_request")
	put("x", TTL(60), "Content-Type: "+strings.Repeat("t", 257)).WantCode(400, "invalid_request")
	put("x", TTL(60), "Content-Encoding: gzip").WantCode(415, "unsupported_media_type")
	put(strings.Repeat("x", session.MaxItemBytes+1), TTL(60)).WantCode(413, "payload_too_large")
	put(strings.Repeat("x", request.MaxBodyBytes+1), TTL(60)).WantCode(413, "payload_too_large")
	put(strings.Repeat("x", session.MaxItemBytes), TTL(34560000)).Want(200)
	n.Sessions.FailWith(session.ErrUpgradePending)
	put("x", TTL(60)).WantCode(503, "upgrade_pending").WantHeader("Retry-After", "5")
	n.Sessions.FailWith(session.ErrDiskLow)
	put("x", TTL(60)).WantCode(http.StatusInsufficientStorage, "disk_low")
}

// owners are different owners, although some look alike. Each must be stored as a different text.
var owners = []string{
	"ada", "ada ", " ada", " ada ", "  ", "ada\n", "ada\r\n", "ada\t", "ada\x00", "a\nda", "ada\u0085", "ada\u00a0", "\ufeffada", "ADA", "a%20b&c+d=e#", "žofie ",
	"\ufdd0", items.StoredOwner("ada\n"), strings.Repeat("o", 256), strings.Repeat("o", 255) + "\n", strings.Repeat("o", 254) + " ",
}

func TestOwner_AnyName(t *testing.T) {
	n := NewNode(t, nil)
	for i, name := range owners {
		query := "?owner=" + url.QueryEscape(name)
		n.Do("PUT", fmt.Sprintf("/api/items/sess/put%02d/%s", i, query), "x", Bearer(n.Service), TTL(60), "Holdfast-Owner: ada").Want(201)
		n.Do("POST", fmt.Sprintf("/api/items/sess/sum%02d/increment%s", i, query), "", Bearer(n.Service), TTL(60), "Holdfast-Owner: ada").Want(200)
		putMany(n, fmt.Sprintf(`{"items":[{"key":"many%02d","owner":%s,"value":"","ttl":60}]}`, i, Must(json.Marshal(name))))
	}
	for i, name := range owners {
		path := "/api/items/sess/?owner=" + url.QueryEscape(name)
		want := fmt.Sprintf("[many%02d put%02d sum%02d]", i, i, i)
		if got := fmt.Sprint(n.Do("GET", path, "", Bearer(n.Service)).Want(200).Get("keys")); got != want {
			t.Errorf("%q owns %s, want %s", name, got, want)
		}
		n.Do("DELETE", path, "", Bearer(n.Service)).Want(200).WantMember("deleted", 3.0)
	}
}

func TestOwner_InTheHeader(t *testing.T) {
	EachProtocol(t, nil, func(_ *testing.T, n *Node) {
		n.Do("PUT", "/api/items/sess/a/", "x", Bearer(n.Service), TTL(60), "Holdfast-Owner: žofie ").Want(201)
		// The empty ?owner= takes precedence over the header, so the item has no owner.
		n.Do("PUT", "/api/items/sess/b/?owner=", "x", Bearer(n.Service), TTL(60), "Holdfast-Owner: žofie").Want(201)
		n.Do("DELETE", "/api/items/sess/?owner=%C5%BEofie", "", Bearer(n.Service)).Want(200).WantMember("deleted", 1.0)
	})
}

func TestOwner_RejectsBadInput(t *testing.T) {
	n := NewNode(t, nil)
	long := strings.Repeat("o", 257)
	for _, query := range []string{"?owner=" + long, "?owner=" + long + "%0A", "?owner=%ff", "?owner=a&owner=b"} {
		n.Do("PUT", "/api/items/sess/a/"+query, "x", Bearer(n.Service), TTL(60)).WantCode(400, "invalid_request")
		n.Do("POST", "/api/items/sess/a/increment/"+query, "", Bearer(n.Service), TTL(60)).WantCode(400, "invalid_request")
	}
}

func TestPut_MovesALoginWithItsProfile(t *testing.T) {
	n := NewNode(t, nil)
	put := func(key, login string) Response {
		return n.Do("PUT", "/api/items/sess/"+key+"/", "v", Bearer(n.Service), TTL(60), "Holdfast-Login: user=7&"+login)
	}
	id := put("a", "email=ada%40example.com&name=Ada+L.").Want(201).WantHeader("Holdfast-Moved", "").Header.Get("Holdfast-Session-Id")
	put("b", "session="+id).WantCode(400, "invalid_request")
	put("b", "replaces=a&session=a").WantCode(400, "invalid_request")
	put("b", "replaces=a&session="+id).Want(201).WantHeader("Holdfast-Moved", "true").WantHeader("Holdfast-Session-Id", id)
	n.Do("GET", "/api/items/sess/a/", "", Bearer(n.Service)).Want(404)
	if found := n.Do("GET", "/api/sessions/?email=Ada@example.com", "", Bearer(n.Service)).Want(200).Body; !strings.Contains(found, `"name":"Ada L."`) {
		t.Errorf("the search found %s", found)
	}
}

func TestLinkItem_ShowsTheSessionButNotTheItem(t *testing.T) {
	n := NewNode(t, nil)
	key := Bearer(n.Service)
	for _, wrong := range []string{"ada", "user=", "user=a&user=b", "user=%zz", "user=" + strings.Repeat("a", 257), "user=a&sid=%00", "user=" + n.Service} {
		n.Do("PUT", "/api/items/shop/secret/", "v", key, TTL(600), "Holdfast-Login: "+wrong).WantCode(400, "invalid_request")
	}
	n.Do("POST", "/api/items/shop/secret/link/", "", key).WantCode(404, "not_found")
	n.Do("PUT", "/api/items/shop/secret/", "secret", key, TTL(600), "Holdfast-Owner: 7").Want(201).WantHeader("Holdfast-Session-Id", "")
	id := n.Do("POST", "/api/items/shop/secret/link/", "", key, "Holdfast-Login: user=ada").Want(200).Header.Get("Holdfast-Session-Id")
	n.Do("GET", "/api/items/shop/secret/", "", key).Want(200).WantHeader("Holdfast-Session-Id", id)
	for _, path := range []string{"/api/sessions/by-id/" + id, "/api/stats/?stores=true"} {
		if got := n.Do("GET", path, "", key).Want(200).Body; !strings.Contains(got, `"shop"`) || strings.Contains(got, "secret") {
			t.Errorf("%s returns %s", path, got)
		}
	}
}
