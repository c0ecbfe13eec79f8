package api

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/holdfastdb/holdfast/session"
)

func ttl(seconds int) string { return fmt.Sprintf("Holdfast-TTL: %d", seconds) }

func (a answer) wantHeader(name, want string) answer {
	a.t.Helper()
	if got := a.header.Get(name); got != want {
		a.t.Errorf("%s is %q, want %q", name, got, want)
	}
	return a
}

func TestAnItemIsKeptAsItWasGiven(t *testing.T) {
	n := newNode(t, nil)
	key := bearer(n.service)
	bytes := "\x00\xff not JSON"
	put := n.do("PUT", "/api/items/sess/a/", bytes, key, ttl(60), "Content-Type: application/vnd.django; v=1").want(201).wantHeader("Holdfast-TTL", "60")
	etag := put.header.Get("ETag")
	got := n.do("GET", "/api/items/sess/a", "", key).want(200).wantHeader("Content-Type", "application/vnd.django; v=1").wantHeader("ETag", etag)
	if got.body != bytes {
		t.Errorf("got %q", got.body)
	}
	n.do("HEAD", "/api/items/sess/a", "", key).want(200).wantHeader("Content-Length", fmt.Sprint(len(bytes))).wantHeader("ETag", etag)
	n.sessions.pass(30 * time.Second)
	n.do("GET", "/api/items/sess/a", "", key, "If-None-Match: "+etag).want(304).wantHeader("Holdfast-TTL", "29")
	n.do("GET", "/api/items/sess/a", "", key, `If-None-Match: "7"`).want(200)
	index := n.do("PUT", "/api/items/sess/a", "", key, ttl(1)).want(200).header.Get("Holdfast-Index")
	n.do("GET", "/api/items/sess/a", "", key, "Holdfast-Consistency: strong", "Holdfast-Index: "+index).want(200).
		wantHeader("Content-Type", "application/octet-stream").wantHeader("Content-Length", "0")
	if _, _, at := n.sessions.last(); !at.Strong || at.AtLeast.String() != index {
		t.Errorf("the item was read with the consistency %+v", at)
	}
	n.sessions.pass(time.Second)
	n.do("GET", "/api/items/sess/a", "", key).wantCode(404, "not_found")
}

func TestWhatAnItemsConditionsMean(t *testing.T) {
	n := newNode(t, nil)
	put := func(headers ...string) answer {
		return n.do("PUT", "/api/items/sess/a/", "x", append(headers, bearer(n.service), ttl(60))...)
	}
	put("If-Match: *").wantCode(412, "version_conflict")
	first := put("If-None-Match: *").want(201).header.Get("ETag")
	put("If-None-Match: *").wantCode(412, "version_conflict")
	second := put("If-Match: " + first).want(200).header.Get("ETag")
	put("If-Match: "+first).wantCode(412, "version_conflict")
	put("If-Match: W/"+second).wantCode(412, "version_conflict") // a weak ETag never matches If-Match
	put("If-Match: *").want(200)
	put("If-Match: *", "If-None-Match: *").wantCode(412, "version_conflict")
	put(`If-Match: "1", "2"`).wantCode(412, "version_conflict")
	put(`If-Match: "01a2107d-e875-7345-bf7a-f438f86568d3.`+strings.Trim(second, `"`)+`"`).wantCode(412, "version_conflict")
	for _, action := range []string{"touch", "increment", "take"} { // "take" is last, because it deletes the item
		now := n.do("PUT", "/api/items/sess/b/", "1", bearer(n.service), ttl(60)).header.Get("ETag")
		if a := n.do("POST", "/api/items/sess/b/"+action, "", bearer(n.service), ttl(60), "If-Match: "+first+", "+now); a.status >= 300 {
			t.Errorf("%s got %d %s", action, a.status, a.body)
		}
	}
	now := n.do("PUT", "/api/items/sess/b/", "1", bearer(n.service), ttl(60)).header.Get("ETag")
	n.do("PUT", "/api/items/sess/b/", "2", bearer(n.service), ttl(60), "If-Match: "+now+", "+first).want(200)
	n.do("DELETE", "/api/items/sess/b/", "", bearer(n.service), "If-Match: "+now+", "+first).wantCode(412, "version_conflict")
	for _, wrong := range []string{`If-None-Match: "1"`, "If-None-Match: ", "If-Match: 1", `If-Match: "1" "2"`} {
		put(wrong).wantCode(400, "invalid_request")
	}
	for _, action := range []string{"touch", "take", "increment"} {
		n.do("POST", "/api/items/sess/a/"+action, "", bearer(n.service), ttl(60), "If-Match: "+first).wantCode(412, "version_conflict")
	}
	n.do("DELETE", "/api/items/sess/a", "", bearer(n.service), "If-Match: "+first).wantCode(412, "version_conflict")
	n.do("DELETE", "/api/items/sess/a", "", bearer(n.service)).want(204)
	n.do("DELETE", "/api/items/sess/a", "", bearer(n.service)).want(204)
	n.do("DELETE", "/api/items/sess/a", "", bearer(n.service), "If-Match: *").wantCode(412, "version_conflict")
}

// The router matches the escaped path. A key may therefore contain an escaped slash, and may be equal to the name of an
// action, such as "take".
func TestAKeyIsOneSegmentWhateverIsInIt(t *testing.T) {
	n := newNode(t, nil)
	key := bearer(n.service)
	keys := map[string]string{
		"a/b": "a%2Fb", "a/": "a%2F", "/": "%2F", "a/touch": "a%2ftouch", "touch": "touch", "take": "take", "%2F": "%252F", "%": "%25", "a b+c": "a%20b+c",
		"ü?#": "%C3%BC%3F%23", "a": "%61", "…": "%E2%80%A6", `"<>`: "%22%3C%3E", "a;b=c,d": "a;b=c,d", "...": "...", strings.Repeat("k", 512): strings.Repeat("%6b", 512),
	}
	for name, escaped := range keys {
		for _, slash := range []string{"", "/"} {
			n.do("PUT", "/api/items/sess/"+escaped+slash, name, key, ttl(60))
			if got := n.do("GET", "/api/items/sess/"+escaped+slash, "", key).want(200); got.body != name {
				t.Errorf("under %q is %q", name, got.body)
			}
			n.do("POST", "/api/items/sess/"+escaped+"/touch"+slash, "", key, ttl(60)).want(204)
		}
	}
	if list := n.do("GET", "/api/items/sess/?limit=200", "", key).want(200).get("keys").([]any); len(list) != len(keys) {
		t.Errorf("%d keys have become %q", len(keys), list)
	}
	n.do("POST", "/api/items/sess/touch/take", "", key).want(200)
	n.do("GET", "/api/items/sess/touch", "", key).wantCode(404, "not_found")
	n.do("POST", "/api/items/sess/a/touch", "", key, ttl(60)).want(204) // touches the key "a", not "a/touch"
	n.do("GET", "/api/items/sess/a/touch", "", key).wantCode(405, "method_not_allowed").wantHeader("Allow", "POST")
	n.do("POST", "/api/items/sess/a", "", key).wantCode(405, "method_not_allowed")
	n.do("GET", "/api/items/sess/a/b", "", key).wantCode(404, "not_found")
	for name, path := range map[string]string{
		"no key": "sess//", "dots": "sess/%2e%2e", "a dot": "sess/%2E", "too long": "sess/" + strings.Repeat("k", 513), "no text": "sess/%ff", "control": "sess/%00",
		"slash in namespace": "a%2Fb/c", "namespace": "a%20b/c", "long namespace": strings.Repeat("n", 65) + "/c", "dotted namespace": "%2e%2e/c", "no namespace": "/c",
	} {
		if got := n.do("PUT", "/api/items/"+path, "x", key, ttl(60)); got.status != 400 && got.status != 404 {
			t.Errorf("%s: %d %s", name, got.status, got.body)
		}
	}
}

func TestCountersCount(t *testing.T) {
	n := newNode(t, nil)
	add := func(body string, headers ...string) answer {
		return n.do("POST", "/api/items/rate/ip/increment/", body, append(headers, bearer(n.service), ttl(60))...)
	}
	add("").want(200).wantMember("value", 1.0).wantHeader("Holdfast-TTL", "60")
	n.sessions.pass(10 * time.Second)
	add(`{"by":41}`).want(200).wantMember("value", 42.0).wantHeader("Holdfast-TTL", "49")
	add(`{"by":-50}`, "Idempotency-Key: k").want(200).wantMember("value", -8.0)
	add(`{"by":-50}`, "Idempotency-Key: k").want(200).wantMember("value", -8.0)
	add(`{"by":1}`, "Idempotency-Key: k").wantCode(409, "idempotency_conflict")
	n.do("GET", "/api/items/rate/ip", "", bearer(n.service)).want(200).wantHeader("Content-Type", "application/json")
	for _, wrong := range []string{`{"by":1.5}`, `{"by":"1"}`, `{"by":9007199254740992}`, `{"by":99999999999999999999}`, `{"on":1}`, `[]`, `{"by":1e3}`} {
		add(wrong).wantCode(400, "invalid_request")
	}
	n.do("PUT", "/api/items/rate/ip", "text", bearer(n.service), ttl(60)).want(200)
	add("").wantCode(400, "invalid_request")
}

func TestATakeGivesAnItemAway(t *testing.T) {
	n := newNode(t, nil)
	n.do("PUT", "/api/items/state/s/", "secret", bearer(n.service), ttl(60), "Content-Type: text/plain").want(201)
	take := func(headers ...string) answer {
		return n.do("POST", "/api/items/state/s/take/", "", append(headers, bearer(n.service))...)
	}
	for range 2 {
		if got := take("Idempotency-Key: one").want(200).wantHeader("Content-Type", "text/plain"); got.body != "secret" {
			t.Errorf("got %q", got.body)
		}
	}
	take().wantCode(404, "not_found")
}

func TestTheItemsOfAnOwner(t *testing.T) {
	n := newNode(t, nil)
	for i := range 5 {
		n.do("PUT", fmt.Sprintf("/api/items/sess/k%d", i), "x", bearer(n.service), ttl(60), "Holdfast-Owner: "+[]string{"alice", "böb"}[i%2]).want(201)
	}
	page := n.do("GET", "/api/items/sess/?owner=alice&limit=2", "", bearer(n.service)).want(200).wantMember("next", "k2")
	if fmt.Sprint(page.get("keys")) != "[k0 k2]" {
		t.Errorf("got %s", page.body)
	}
	if page = n.do("GET", "/api/items/sess/?owner=alice&limit=2&cursor=k2", "", bearer(n.service)).want(200); page.body != `{"keys":["k4"]}`+"\n" {
		t.Errorf("got %s", page.body)
	}
	n.do("GET", "/api/items/sess/?limit=201", "", bearer(n.service)).wantCode(400, "invalid_request")
	n.do("DELETE", "/api/items/sess/", "", bearer(n.service)).wantCode(400, "invalid_request")
	n.do("DELETE", "/api/items/sess/?owner=b%C3%B6b", "", bearer(n.service), "If-Match: *").wantCode(400, "invalid_request")
	n.do("DELETE", "/api/items/sess/?owner=b%C3%B6b", "", bearer(n.service)).want(200).wantMember("deleted", 2.0)
	n.do("GET", "/api/items/other/", "", bearer(n.service)).want(200)
}

func TestWhatAPutMustBring(t *testing.T) {
	n := newNode(t, nil)
	put := func(body string, headers ...string) answer {
		return n.do("PUT", "/api/items/sess/a", body, append(headers, bearer(n.service))...)
	}
	put("x", ttl(60)).want(201)
	for _, wrong := range []string{"X: ", "Holdfast-TTL: ", "Holdfast-TTL: 0", "Holdfast-TTL: -1", "Holdfast-TTL: 1.5", "Holdfast-TTL: 34560001", "Holdfast-TTL: 99999999999999999999", "Holdfast-TTL: 60s"} {
		put("x", wrong).wantCode(400, "invalid_request")
		n.do("POST", "/api/items/sess/a/touch", "", bearer(n.service), wrong).wantCode(400, "invalid_request")
		n.do("POST", "/api/items/sess/a/increment", "", bearer(n.service), wrong).wantCode(400, "invalid_request")
	}
	put("x", ttl(1), ttl(2)).wantCode(400, "invalid_request")
	put("x", ttl(60), "Holdfast-Owner: "+strings.Repeat("o", 257)).wantCode(400, "invalid_request")
	put("x", ttl(60), "Content-Type: "+strings.Repeat("t", 257)).wantCode(400, "invalid_request")
	put("x", ttl(60), "Content-Encoding: gzip").wantCode(415, "unsupported_media_type")
	put(strings.Repeat("x", session.MaxItemBytes+1), ttl(60)).wantCode(413, "payload_too_large")
	put(strings.Repeat("x", MaxBodyBytes+1), ttl(60)).wantCode(413, "payload_too_large")
	put(strings.Repeat("x", session.MaxItemBytes), ttl(34560000)).want(200)
	n.sessions.failWith(session.ErrUpgradePending)
	put("x", ttl(60)).wantCode(503, "upgrade_pending").wantHeader("Retry-After", "5")
	n.sessions.failWith(session.ErrDiskLow)
	put("x", ttl(60)).wantCode(http.StatusInsufficientStorage, "disk_low")
}

// owners are different owners, although some look alike. Each must be stored as a different text.
var owners = []string{
	"ada", "ada ", " ada", " ada ", "  ", "ada\n", "ada\r\n", "ada\t", "ada\x00", "a\nda", "ada\u0085", "ada\u00a0", "\ufeffada", "ADA", "a%20b&c+d=e#", "žofie ",
	"\ufdd0", storedOwner("ada\n"), strings.Repeat("o", 256), strings.Repeat("o", 255) + "\n", strings.Repeat("o", 254) + " ",
}

func TestAnOwnerIsWhoTheCallerNames(t *testing.T) {
	n := newNode(t, nil)
	for i, name := range owners {
		query := "?owner=" + url.QueryEscape(name)
		n.do("PUT", fmt.Sprintf("/api/items/sess/put%02d/%s", i, query), "x", bearer(n.service), ttl(60), "Holdfast-Owner: ada").want(201)
		n.do("POST", fmt.Sprintf("/api/items/sess/sum%02d/increment%s", i, query), "", bearer(n.service), ttl(60), "Holdfast-Owner: ada").want(200)
		n.putMany(fmt.Sprintf(`{"items":[{"key":"many%02d","owner":%s,"value":"","ttl":60}]}`, i, must(json.Marshal(name))))
	}
	for i, name := range owners {
		path := "/api/items/sess/?owner=" + url.QueryEscape(name)
		want := fmt.Sprintf("[many%02d put%02d sum%02d]", i, i, i)
		if got := fmt.Sprint(n.do("GET", path, "", bearer(n.service)).want(200).get("keys")); got != want {
			t.Errorf("%q owns %s, want %s", name, got, want)
		}
		n.do("DELETE", path, "", bearer(n.service)).want(200).wantMember("deleted", 3.0)
	}
}

func TestAnOwnerMayStandInTheHeaderAlone(t *testing.T) {
	n := newNode(t, nil)
	n.do("PUT", "/api/items/sess/a/", "x", bearer(n.service), ttl(60), "Holdfast-Owner: žofie ").want(201)
	// The empty ?owner= takes precedence over the header, so the item has no owner.
	n.do("PUT", "/api/items/sess/b/?owner=", "x", bearer(n.service), ttl(60), "Holdfast-Owner: žofie").want(201)
	n.do("DELETE", "/api/items/sess/?owner=%C5%BEofie", "", bearer(n.service)).want(200).wantMember("deleted", 1.0)
}

func TestWhatIsNoOwner(t *testing.T) {
	n := newNode(t, nil)
	long := strings.Repeat("o", 257)
	for _, query := range []string{"?owner=" + long, "?owner=" + long + "%0A", "?owner=%ff", "?owner=a&owner=b"} {
		n.do("PUT", "/api/items/sess/a/"+query, "x", bearer(n.service), ttl(60)).wantCode(400, "invalid_request")
		n.do("POST", "/api/items/sess/a/increment/"+query, "", bearer(n.service), ttl(60)).wantCode(400, "invalid_request")
	}
}

func TestLinkItem_ShowsTheSessionButNotTheItem(t *testing.T) {
	n := newNode(t, nil)
	key := bearer(n.service)
	for _, wrong := range []string{"ada", "user=", "user=a&user=b", "user=%zz", "user=" + strings.Repeat("a", 257), "user=a&sid=%00", "user=" + n.service} {
		n.do("PUT", "/api/items/shop/secret/", "v", key, ttl(600), "Holdfast-Login: "+wrong).wantCode(400, "invalid_request")
	}
	n.do("POST", "/api/items/shop/secret/link/", "", key).wantCode(404, "not_found")
	n.do("PUT", "/api/items/shop/secret/", "secret", key, ttl(600), "Holdfast-Owner: 7").want(201).wantHeader("Holdfast-Session-Id", "")
	id := n.do("POST", "/api/items/shop/secret/link/", "", key, "Holdfast-Login: user=ada").want(200).header.Get("Holdfast-Session-Id")
	n.do("GET", "/api/items/shop/secret/", "", key).want(200).wantHeader("Holdfast-Session-Id", id)
	for _, path := range []string{"/api/sessions/by-id/" + id, "/api/stats/?stores=true"} {
		if got := n.do("GET", path, "", key).want(200).body; !strings.Contains(got, `"shop"`) || strings.Contains(got, "secret") {
			t.Errorf("%s returns %s", path, got)
		}
	}
}
